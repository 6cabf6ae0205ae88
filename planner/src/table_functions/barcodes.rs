//! The tags of single-cell reads, as arguments of table functions.

use datafusion::{
    common::{
        DFSchema, Result,
        tree_node::{Transformed, TreeNode as _},
    },
    functions::core::expr_fn::nullif,
    logical_expr::{Expr, ExprSchemable as _, LogicalPlan, lit},
};

use super::{Arguments, reads::chooses_samples};
use crate::{Warning, WarningCode, expressions::string_literal, traversal::Traversal as _};

/// The tags in which STARsolo writes `-` if a read has no cell, UMI or gene.
const WITH_DASHES: [&str; 6] = ["CB", "UB", "GX", "GN", "gx", "gn"];

/// Returns the name of the tag or the column that an expression reads.
fn name_of(expr: &Expr) -> Option<&str> {
    match expr {
        Expr::Column(column) => Some(&column.name),
        Expr::ScalarFunction(call) if call.name() == "get_field" => string_literal(call.args.last()?),
        _ => None,
    }
}

/// Returns a string that is NULL where it is `-`; a value of another type stays.
pub(super) fn without_dash(value: Expr, schema: &DFSchema) -> Expr {
    if value.get_type(schema).is_ok_and(|own| own.is_string()) { nullif(value, lit("-")) } else { value }
}

/// Returns an expression in which the tags of STARsolo are NULL where they are `-`.
pub(super) fn without_dashes(key: Expr, schema: &DFSchema) -> Result<Expr> {
    let key = key.rewrite_up(|part| match name_of(&part).is_some_and(|name| WITH_DASHES.contains(&name)) {
        true => Ok(Transformed::yes(without_dash(part, schema))),
        false => Ok(Transformed::no(part)),
    });
    Ok(key?.data)
}

/// Warns if `by` is the cell barcode alone, and the reads may be of several samples.
pub(super) fn check_cells(arguments: &Arguments, reads: &LogicalPlan) -> Result<()> {
    let Some(key) = arguments.column("by") else { return Ok(()) };
    let is_cell = key.exists(|part| Ok(matches!(name_of(part), Some("CB" | "CR" | "XC"))))?;
    let has_sample =
        key.exists(|part| Ok(matches!(name_of(part), Some("sample" | "source" | "read_group" | "RG"))))?;
    let Some(contigs) = arguments.contigs(reads).ok().filter(|_| is_cell && !has_sample) else {
        return Ok(());
    };
    let sources = &contigs.table().sources;
    let mut samples = sources.iter().flat_map(|source| &source.samples);
    let unnamed = sources.iter().filter(|source| source.samples.is_empty()).count();
    let (has_several, column) = match samples.next() {
        Some(first) if unnamed == 0 => (samples.any(|other| other != first), "sample"),
        _ => (sources.len() > 1, "source"),
    };
    let message =
        format!("`{}` takes equal barcodes of different {column}s for one cell", arguments.function());
    let warning = Warning::new(WarningCode::AssumedInput, message)
        .with_hint(format!("write by => {column} || '_' || tags.CB"));
    arguments.report((has_several && !chooses_samples(reads)?).then_some(warning))
}
