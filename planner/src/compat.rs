//! Released items that the product no longer uses. They only convert and forward.

pub(crate) mod definitions;
pub(crate) mod operations;

use datafusion::{
    common::{Result, config::ConfigOptions},
    logical_expr::LogicalPlan,
    optimizer::AnalyzerRule,
    sql::sqlparser::ast as sql,
};
use genomdb_genome::variant::{FieldRule, Number, Section};
use genomdb_grammar::ast::{Expr, Query};

use crate::{
    TableContigs, TableName, Warnings, WideKeysRule,
    functions::CONTIG_RANK,
    interval_node::{
        analysis::FieldDefinitions,
        intervals::{COORDINATE_COLUMNS, SortedIntervals},
    },
    lower::{Lower, LowerError, names::Names},
};

pub use crate::ReferenceLocus as Place;

/// The former name of `COORDINATE_COLUMNS`.
#[deprecated(note = "renamed to `COORDINATE_COLUMNS`")]
pub const PLACE_COLUMNS: [&str; 4] = COORDINATE_COLUMNS;

/// The former name of `CONTIG_RANK`.
#[deprecated(note = "renamed to `CONTIG_RANK`")]
pub const PLACE_OF_CONTIG: &str = CONTIG_RANK;

/// The former name of `SortedIntervals`.
#[deprecated(note = "renamed to `SortedIntervals`")]
pub type Stretches = SortedIntervals;

/// Widens the keys of RANGE frames with an offset. The rule runs before type coercion, which converts the offsets.
#[derive(Debug, Default)]
pub struct RangeFrameRule;

impl AnalyzerRule for RangeFrameRule {
    fn name(&self) -> &str {
        "range_frames"
    }

    fn analyze(&self, plan: LogicalPlan, config: &ConfigOptions) -> Result<LogicalPlan> {
        WideKeysRule(|_| false).analyze(plan, config)
    }
}

/// The former name of `bind_contigs`.
#[deprecated(note = "renamed to `bind_contigs`")]
pub fn know_contigs(plan: LogicalPlan, contigs: &TableContigs<'_>) -> Result<LogicalPlan> {
    crate::bind_contigs(plan, contigs)
}

/// The former name of `bind_contigs_and_warn`.
#[deprecated(note = "renamed to `bind_contigs_and_warn`")]
pub fn know_contigs_and_warn(
    plan: LogicalPlan,
    contigs: &TableContigs<'_>,
    warnings: &Warnings,
) -> Result<LogicalPlan> {
    crate::bind_contigs_and_warn(plan, contigs, warnings)
}

/// The former name of `deduplicate_names`.
#[deprecated(note = "renamed to `deduplicate_names`")]
pub fn distinguish(names: &mut [String]) {
    crate::deduplicate_names(names);
}

/// The former name of `quote_identifier`.
#[deprecated(note = "renamed to `quote_identifier`")]
pub fn written(name: &str) -> String {
    crate::quote_identifier(name)
}

/// Lowers an expression on its own.
pub fn lower_expression(expr: &Expr, text: &str) -> Result<sql::Expr, LowerError> {
    Lower::new(text, Names::default(), None).expr(expr)
}

impl TableName {
    /// Returns the query of all rows of the table, and its text.
    ///
    /// # Errors
    ///
    /// Never.
    #[deprecated(note = "`Query::select_all` takes the result of `to_table`")]
    pub fn query_of_rows(&self) -> Result<(Box<Query>, String)> {
        let query = Query::select_all(self.to_table(), None);
        let text = query.to_string();
        Ok((Box::new(query), text))
    }
}

impl FieldDefinitions {
    /// Returns the fields whose values depend on the alleles; may block on the store.
    ///
    /// # Errors
    ///
    /// If a header cannot be read.
    #[deprecated(note = "`rules` also knows local alleles and annotations")]
    pub fn numbers(&self) -> Result<Vec<(String, Number)>> {
        let reserved = ["AC", "AD", "ADF", "ADR", "AF", "CIGAR", "EC", "GL", "GP", "PL", "PP"].into_iter();
        let reserved = reserved.filter_map(|id| {
            Some((id.to_owned(), FieldRule::Independent.or_reserved(Section::Info, id).number()?))
        });
        Ok(self.rules(Section::Info)?.declared.by_alleles().into_iter().chain(reserved).collect())
    }
}
