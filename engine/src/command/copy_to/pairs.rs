//! Rows with two intervals as the columns of a BEDPE.

use datafusion::{
    functions::core::expr_fn::coalesce,
    logical_expr::{Expr, LogicalPlan, LogicalPlanBuilder, lit},
};

use crate::QueryError;

/// The columns of BEDPE, each with its name in the manual of bedtools. The first six are mandatory.
const COLUMNS: [[&str; 2]; 10] = [
    ["chrom", "chrom1"],
    ["start", "start1"],
    ["end", "end1"],
    ["chrom2", "chrom2"],
    ["start2", "start2"],
    ["end2", "end2"],
    ["name", "name"],
    ["score", "score"],
    ["strand", "strand1"],
    ["strand2", "strand2"],
];
const MANDATORY: usize = 6;
const STRAND: usize = 8;

/// Puts the columns of a query into the order of BEDPE; any others follow the tenth.
pub(super) fn in_order(query: LogicalPlan) -> Result<LogicalPlan, QueryError> {
    let mut others = query.schema().columns();
    let mut own = Vec::from_iter(COLUMNS.iter().map(|names| {
        let index = others.iter().position(|column| names.contains(&column.name.as_str()))?;
        Some(Expr::Column(others.remove(index)))
    }));
    if let Some(([name, _], _)) =
        COLUMNS.iter().zip(&own).take(MANDATORY).find(|(_, column)| column.is_none())
    {
        let message = format!("BEDPE needs the columns chrom, start, end, chrom2, start2, end2: no `{name}`");
        return Err(QueryError::invalid(message).with_hint("name, score, strand and strand2 are optional"));
    }
    // bedtools refuses one strand without the other.
    let has_strand = own.get(STRAND).is_some_and(Option::is_some);
    while others.is_empty() && !has_strand && own.pop_if(|last| last.is_none()).is_some() {}
    let own =
        own.into_iter().zip(COLUMNS).map(|(column, [name, _])| match (column.unwrap_or(lit(".")), name) {
            // The second interval may be unknown.
            (position, "start2" | "end2") => coalesce(vec![position, lit(-1)]).alias(name),
            (column, _) => column.alias(name),
        });
    Ok(LogicalPlanBuilder::from(query).project(own.chain(others.into_iter().map(Expr::Column)))?.build()?)
}
