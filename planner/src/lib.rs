//! Turns GQL's syntax tree and a catalog into a logical plan, and its regions into a list of gets; no I/O.

pub mod alleles;
mod bind;
mod call_errors;
mod column_metadata;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
mod conditions;
mod context;
mod contig_names;
mod contigs;
mod diagnostics;
mod expressions;
#[doc(hidden)]
pub mod function_list;
pub mod functions;
mod genotype_functions;
pub mod genotypes;
mod insert;
#[deny(dead_code, reason = "a table function that is not in the list")]
mod interval_node;
mod lineage;
mod lints;
pub mod lower;
pub mod macros;
mod materialized;
mod names;
mod packed_genotypes;
mod parameters;
mod plan_size;
mod pruning;
mod purpose;
mod record_plan;
mod relation;
mod rules;
mod stack;
#[deny(dead_code, reason = "a table function that is not in the list")]
pub mod table_functions;
mod table_sample;
mod tables;
mod traversal;

pub use bind::Meanings;
pub use bind::order::depends_on_order;
pub use bind::result_names::deduplicate_names;
pub use bind::tag_views::TagViewPlanner;
pub use call_errors::accepted_types::usage_of;
pub use call_errors::wrong_call::explain_call;
pub use column_metadata::{ColumnMetadata, TableMetadata, stored_metadata};
#[expect(deprecated)]
pub use compat::{Place, RangeFrameRule, distinguish, know_contigs, know_contigs_and_warn, written};
#[doc(hidden)]
pub use conditions::guard::safe_and_guarded;
pub use conditions::guard::{GuardRule, can_fail};
pub use conditions::samples::SampleRule;
pub use context::{Bound, bind, columns, plan};
pub use contig_names::{ContigNames, ReadHeaders, suggest_contig};
pub use contigs::equality::check_contig_equality;
pub use contigs::known::{
    TableContigs, bind_contigs, bind_contigs_and_warn, needs_contigs, needs_parameter_types,
};
pub use diagnostics::error::PlanError;
pub use diagnostics::location::location;
pub use diagnostics::messages::in_plain_words;
pub use diagnostics::type_name::type_name;
pub use diagnostics::warning::{Warning, WarningCode, WarningLevels, Warnings};
pub use expressions::rewrite_expressions;
pub use functions::consequences::narrow::ConsequencePartsRule;
pub use functions::pattern::PatternError;
pub use functions::pick_samples::PickSamples;
pub use functions::references::{ReferenceLocus, References, may_read_fasta, reads_reference};
pub use genomdb_grammar::ast::{ColumnDefinition, Name, Query};
pub use genotype_functions::count_samples::CountSamples;
pub use insert::{check_insert, column_index, fit_insert, insert_warnings, name_insert, types_of_cells};
pub use names::file_call::FileCall;
pub use names::header_table::HeaderTable;
pub use names::table_name::{CATALOG, DEFAULT_DATASET, FILES, TableName, did_you_mean, quote_identifier};
pub use parameters::{Parameters, check_whole};
pub use plan_size::PlanSize;
pub use pruning::get_plan::{BlockGet, GetCounts, count_gets};
pub use pruning::zone::{Zone, ZoneMap};
pub use pruning::{FilteredTable, Pruning, is_coordinate_filter, pruning};
pub use purpose::Purpose;
pub use record_plan::{
    Arrangement, PARTITION, RecordPlan, RecordTable, of_source, value_of_track, with_score,
};
pub use relation::Relation;
pub use rules::arithmetic::{ArithmeticRule, FloatGuard, WideKeysRule};
pub use rules::contig_numbers::ContigNumberRule;
pub use rules::decorrelate::DecorrelateRule;
pub use rules::dictionary_equality::SameTextRule;
pub use rules::distinct_tuples::DistinctTuplesRule;
pub use rules::existence::ExistenceRule;
pub use rules::filter_pushdown::FilterPushdownRule;
pub use rules::lateral_unnest::LateralUnnestRule;
pub use rules::leaf_pushdown::LeafPushdownRule;
#[doc(hidden)]
pub use rules::nested_subqueries::NestedSubqueryRule;
pub use rules::overlap_count::{OVERLAP_COUNT, OVERLAP_COUNT_REFUSED, OverlapCountRule};
#[doc(hidden)]
pub use rules::plannable::plannable;
pub use rules::seq_length::SeqLengthRule;
pub use rules::single_distinct::SingleDistinctRule;
pub use rules::stored_calls::StoredCallsRule;
pub use rules::table_order::{TABLE_ORDER, aggregate_in_table_order, result_in_table_order};
pub use rules::whole_numbers::WholeNumberRule;
pub use stack::{LARGE_STACK_BYTES, with_large_stack};
pub use tables::Tables;
