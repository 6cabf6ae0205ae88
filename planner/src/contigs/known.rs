//! Gives functions of regions and of contigs the table whose rows they look at.
//!
//! `HLA-A*01:01:01:01` is a contig in one table and nonsense in another, so region text is read with the contigs of
//! the table that the call's `chrom` comes from. That is done last, when the values of parameters are known and views
//! and subqueries are part of one plan. Text that appears in the query is read here, so that an unknown contig is an
//! error wherever it appears; other text is read by the function, row by row.

use std::sync::Arc;

use datafusion::{
    common::{
        Result, ScalarValue, plan_err,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan, TableSource, expr::ScalarFunction},
};

use super::{origin::table_of_contigs, table::contigs_of};
use crate::{
    ContigNames, Warnings,
    expressions::rewrite_named,
    functions::{self, Call, Knowledge, parse_region},
    traversal::Traversal as _,
};

/// Returns the contigs of a table; `None` if it has none of its own.
pub type TableContigs<'a> = dyn Fn(&Arc<dyn TableSource>) -> Option<Arc<ContigNames>> + 'a;

/// The contigs for calls of one kind, by the expression that is their first argument.
type Known = Vec<(Knowledge, Expr, Arc<ContigNames>)>;

/// Tells whether a plan calls a function that [`bind_contigs`] gives a table.
///
/// # Errors
///
/// None of its own.
pub fn needs_contigs(plan: &LogicalPlan) -> Result<bool> {
    let mut needed = false;
    plan.apply_with_subqueries(|node| {
        node.apply_expressions(|expr| {
            needed |= expr.exists(|expr| Ok(call(expr).is_some()))?;
            Ok(if needed { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
        })
    })?;
    Ok(needed)
}

/// Tells whether a plan has a parameter other than a region, which is text whatever its value is.
///
/// # Errors
///
/// None of its own.
pub fn needs_parameter_types(plan: &LogicalPlan) -> Result<bool> {
    let is_parameter = |expr: &Expr| matches!(expr, Expr::Placeholder(_));
    let (mut parameters, mut regions) = (0, 0);
    plan.apply_with_subqueries(|node| {
        node.apply_expressions(|expr| {
            expr.apply(|expr| {
                parameters += usize::from(is_parameter(expr));
                if let Some((function, call)) = call(expr)
                    && let Some(first) = call.first_region(function.args.len())
                {
                    regions += function.args.iter().skip(first).filter(|expr| is_parameter(expr)).count();
                }
                Ok(TreeNodeRecursion::Continue)
            })
        })
    })?;
    Ok(parameters > regions)
}

/// Gives each call in an optimised plan the contigs of its table, and reads the region text in the query with them.
///
/// Blocks on the store where another name of a contig (`AN`) may be meant.
///
/// # Errors
///
/// If a text is no region, can be read in two ways, or names a contig that its table does not have.
pub fn bind_contigs(plan: LogicalPlan, contigs: &TableContigs<'_>) -> Result<LogicalPlan> {
    bind_contigs_and_warn(plan, contigs, &Warnings::default())
}

/// Does the same as [`bind_contigs`], and reports regions that name a contig by an alias.
///
/// # Errors
///
/// As [`bind_contigs`], or if the warning has the level `error`.
pub fn bind_contigs_and_warn(
    plan: LogicalPlan,
    contigs: &TableContigs<'_>,
    warnings: &Warnings,
) -> Result<LogicalPlan> {
    let contigs = &|source: &Arc<dyn TableSource>| contigs_of(source, contigs);
    let only = only_table(&plan, contigs)?;
    let known = plan.rewrite_up(|node| {
        let tables = tables_of_calls(&node, contigs, only.as_ref())?;
        if tables.is_empty() {
            return Ok(Transformed::no(node));
        }
        rewrite_named(node, |expr| expr.rewrite_up(|expr| with_table(expr, &tables, warnings)))
    })?;
    Ok(known.data)
}

fn call(expr: &Expr) -> Option<(&ScalarFunction, &Call)> {
    let Expr::ScalarFunction(function) = expr else { return None };
    let call = function.func.inner().downcast_ref::<Call>()?;
    (call.knowledge() != Knowledge::None).then_some((function, call))
}

/// The contigs of the only table of the plan that has any.
fn only_table(plan: &LogicalPlan, contigs: &TableContigs<'_>) -> Result<Option<Arc<ContigNames>>> {
    let mut tables: Vec<Arc<ContigNames>> = Vec::new();
    plan.apply_with_subqueries(|node| {
        if let LogicalPlan::TableScan(scan) = node
            && let Some(names) = contigs(&scan.source)
            && !names.is_copy()
            && !tables.iter().any(|known| Arc::ptr_eq(known, &names))
        {
            tables.push(names);
        }
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(if tables.len() == 1 { tables.pop() } else { None })
}

/// Finds the tables of the calls of one node.
fn tables_of_calls(
    node: &LogicalPlan,
    contigs: &TableContigs<'_>,
    only: Option<&Arc<ContigNames>>,
) -> Result<Known> {
    let mut known = Known::new();
    node.apply_expressions(|expr| {
        expr.apply(|expr| {
            let Some((function, call)) = call(expr) else { return Ok(TreeNodeRecursion::Continue) };
            let Some(chrom) = function.args.first() else { return Ok(TreeNodeRecursion::Continue) };
            let own = table_of_contigs(chrom, node).and_then(|scan| contigs(&scan.source));
            let names = match call.knowledge() {
                // `genes.chrom` in a join with reads: the order is that of the reads.
                Knowledge::Order => match own.as_ref().filter(|own| !own.is_copy()).or(only).or(own.as_ref())
                {
                    Some(names) => Some(Arc::clone(names)),
                    None => return plan_err!("{}", functions::NO_ORDER),
                },
                Knowledge::OrderIfAny => own.or_else(|| only.cloned()),
                // Rows on other contigs may have been added to a copy.
                _ => own.filter(|own| !own.is_copy()),
            };
            if let Some(names) = names
                && !known.iter().any(|(kind, other, _)| *kind == call.knowledge() && other == chrom)
            {
                known.push((call.knowledge(), chrom.clone(), names));
            }
            Ok(TreeNodeRecursion::Continue)
        })
    })?;
    Ok(known)
}

fn with_table(expr: Expr, tables: &Known, warnings: &Warnings) -> Result<Transformed<Expr>> {
    let Some((function, call)) = call(&expr) else { return Ok(Transformed::no(expr)) };
    let names = tables
        .iter()
        .find(|(kind, chrom, _)| *kind == call.knowledge() && function.args.first() == Some(chrom));
    let Some((.., names)) = names else { return Ok(Transformed::no(expr)) };
    let first_region = call.first_region(function.args.len()).unwrap_or(usize::MAX);
    let mut arguments = function.args.clone();
    for argument in arguments.iter_mut().skip(first_region) {
        match argument {
            Expr::Literal(ScalarValue::Utf8(text), _) => {
                if let Some(written) = text {
                    let region = names.region_with_warnings(written, warnings)?;
                    // Text that means the same without a table stays as it was written.
                    if parse_region(written).ok().as_ref() != Some(&region) {
                        *text = Some(region.to_string());
                    }
                }
            }
            // The function must not wait for the store while the query runs.
            _ => {
                names.others()?;
            }
        }
    }
    let function = ScalarFunction::new_udf(Arc::new(call.with_contigs(Arc::clone(names))), arguments);
    Ok(Transformed::yes(Expr::ScalarFunction(function)))
}
