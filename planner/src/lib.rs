//! Turns GQL's syntax tree and a catalog into a logical plan, and its regions into a list of gets; no I/O.

pub mod alleles;
mod bind;
mod column_metadata;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
mod context;
mod contigs;
mod diagnostics;
mod expressions;
pub mod functions;
pub mod genotypes;
mod insert;
pub mod lower;
pub mod macros;
mod names;
mod parameters;
mod plan_size;
mod pruning;
mod record_plan;
mod rules;
mod stack;
pub mod table_functions;
mod table_sample;
mod traversal;

pub use bind::Meanings;
pub use bind::result_names::deduplicate_names;
pub use bind::tag_views::TagViewPlanner;
pub use column_metadata::{ColumnMetadata, TableMetadata, stored_metadata};
#[expect(deprecated)]
pub use compat::{Place, distinguish, know_contigs, know_contigs_and_warn, written};
pub use context::{Bound, bind, columns, plan};
pub use contigs::equality::check_contig_equality;
pub use contigs::known::{
    TableContigs, bind_contigs, bind_contigs_and_warn, needs_contigs, needs_parameter_types,
};
pub use contigs::names::{ContigNames, ReadHeaders};
pub use diagnostics::accepted_types::usage_of;
pub use diagnostics::error::PlanError;
pub use diagnostics::messages::in_plain_words;
pub use diagnostics::type_name::type_name;
pub use diagnostics::warning::{Warning, WarningCode, WarningLevels, Warnings};
pub use diagnostics::wrong_call::explain_call;
pub use expressions::rewrite_expressions;
pub use functions::consequences::narrow::ConsequencePartsRule;
pub use functions::pattern::PatternError;
pub use functions::pick_samples::PickSamples;
pub use functions::references::{ReferenceLocus, References, may_read_fasta, reads_reference};
pub use genomdb_grammar::ast::{ColumnDefinition, Name, Query};
pub use insert::{check_insert, column_index, fit_insert, insert_warnings, name_insert, types_of_cells};
pub use names::file_call::FileCall;
pub use names::header_table::HeaderTable;
pub use names::relation::Relation;
pub use names::table_name::{CATALOG, DEFAULT_DATASET, FILES, TableName, did_you_mean, quote_identifier};
pub use names::tables::{Purpose, Tables};
pub use parameters::{Parameters, check_whole};
pub use plan_size::PlanSize;
pub use pruning::get_plan::{BlockGet, GetCounts, count_gets};
pub use pruning::zone::{Zone, ZoneMap};
pub use pruning::{FilteredTable, Pruning, is_coordinate_filter, pruning, suggest_contig};
pub use record_plan::{
    Arrangement, PARTITION, RecordPlan, RecordTable, of_source, value_of_track, with_score,
};
pub use rules::arithmetic::{ArithmeticRule, FloatGuard, RangeFrameRule};
pub use rules::contig_numbers::ContigNumberRule;
pub use rules::count_samples::{CountSamples, SampleRule};
pub use rules::decorrelate::DecorrelateRule;
pub use rules::dictionary_equality::SameTextRule;
pub use rules::distinct_tuples::DistinctTuplesRule;
pub use rules::existence::ExistenceRule;
pub use rules::filter_pushdown::FilterPushdownRule;
pub use rules::guard::{GuardRule, can_fail};
pub use rules::lateral_unnest::LateralUnnestRule;
pub use rules::leaf_pushdown::LeafPushdownRule;
pub use rules::overlap_count::{OVERLAP_COUNT, OVERLAP_COUNT_REFUSED, OverlapCountRule};
pub use rules::seq_length::SeqLengthRule;
pub use rules::single_distinct::SingleDistinctRule;
pub use rules::stored_calls::StoredCallsRule;
pub use stack::{LARGE_STACK_BYTES, with_large_stack};
