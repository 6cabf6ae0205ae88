//! `chrom = 20`: a number compared with the name of a contig is a name.
//!
//! GRCh37 calls its contigs `1` to `22`, `X`, `Y` and `MT`. DataFusion would read them all as numbers, and fail at `X`.

use arrow::datatypes::DataType;
use datafusion::{
    common::{DFSchema, ExprSchema, Result, ScalarValue, config::ConfigOptions, tree_node::Transformed},
    logical_expr::{
        BinaryExpr, Cast, Expr, ExprSchemable, Join, LogicalPlan, Operator,
        expr::{Case, InList, InSubquery},
        expr_schema::cast_subquery,
    },
    optimizer::AnalyzerRule,
};

use crate::{
    expressions::{input_schema, rewrite_named},
    traversal::Traversal as _,
};

/// Compares contigs and other names of alignments with whole numbers as text, in tests for equality.
///
/// Other columns of text keep the meaning that DataFusion gives them: `'007' = 7`.
#[derive(Debug, Default)]
pub struct ContigNumberRule;

impl AnalyzerRule for ContigNumberRule {
    fn name(&self) -> &str {
        "contig_numbers"
    }

    fn analyze(&self, plan: LogicalPlan, _: &ConfigOptions) -> Result<LogicalPlan> {
        Ok(plan.rewrite_up(rewrite)?.data)
    }
}

fn rewrite(plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let schema = input_schema(&plan)?;
    let rewritten = rewrite_named(plan, |expr| expr.rewrite_up(|expr| compare_names(expr, &schema)))?;
    rewritten.transform_data(|plan| match plan {
        LogicalPlan::Join(join) => join_names(join, &schema),
        plan => Ok(Transformed::no(plan)),
    })
}

/// Rewrites the conditions of `USING (chrom)`, which a join keeps apart from the others.
fn join_names(mut join: Join, schema: &DFSchema) -> Result<Transformed<LogicalPlan>> {
    let mut changed = false;
    for (left, right) in &mut join.on {
        changed |= compare(left, right, schema)?;
    }
    let join = LogicalPlan::Join(join);
    Ok(if changed { Transformed::yes(join) } else { Transformed::no(join) })
}

fn compare_names(mut expr: Expr, schema: &DFSchema) -> Result<Transformed<Expr>> {
    let changed = match &mut expr {
        Expr::BinaryExpr(BinaryExpr {
            left,
            op: Operator::Eq | Operator::NotEq | Operator::IsDistinctFrom | Operator::IsNotDistinctFrom,
            right,
        }) => compare(left, right, schema)?,
        Expr::InList(InList { expr, list, .. }) if is_name(expr, schema) => {
            as_names(list.iter_mut(), schema)?
        }
        Expr::InList(InList { expr, list, .. }) if list.iter().any(|item| is_name(item, schema)) => {
            as_name(expr, schema)?
        }
        Expr::Case(Case { expr: Some(expr), when_then_expr, .. }) if is_name(expr, schema) => {
            as_names(when_then_expr.iter_mut().map(|(when, _)| &mut **when), schema)?
        }
        Expr::InSubquery(InSubquery { expr, subquery, .. }) => {
            let listed = subquery.subquery.schema().field(0).data_type().clone();
            if listed.is_integer() && is_name(expr, schema) {
                *subquery = cast_subquery(subquery.clone(), &DataType::Utf8)?;
                true
            } else {
                false
            }
        }
        _ => false,
    };
    Ok(if changed { Transformed::yes(expr) } else { Transformed::no(expr) })
}

/// Turns the number of a comparison into a name, if the other side is one.
fn compare(left: &mut Expr, right: &mut Expr, schema: &DFSchema) -> Result<bool> {
    if is_name(left, schema) {
        as_name(right, schema)
    } else if is_name(right, schema) {
        as_name(left, schema)
    } else {
        Ok(false)
    }
}

/// Whether an expression names something: a column of few distinct strings of a table of alignments, or a `chrom` of
/// any table.
fn is_name(expr: &Expr, schema: &DFSchema) -> bool {
    let (column, field) = match expr {
        Expr::Alias(alias) => return is_name(&alias.expr, schema),
        Expr::Column(column) => (column, schema.field_from_column(column).ok()),
        Expr::OuterReferenceColumn(field, column) => (column, Some(field)),
        _ => return false,
    };
    field.is_some_and(|field| {
        let data_type = field.data_type();
        let is_chrom = matches!(column.name.as_str(), "chrom" | "mate_chrom");
        *data_type == genomdb_genome::schema::alignment::dictionary() || is_chrom && data_type.is_string()
    })
}

fn as_names<'e>(exprs: impl Iterator<Item = &'e mut Expr>, schema: &DFSchema) -> Result<bool> {
    let mut changed = false;
    for expr in exprs {
        changed |= as_name(expr, schema)?;
    }
    Ok(changed)
}

/// Turns a whole number into text; anything else stays.
fn as_name(expr: &mut Expr, schema: &DFSchema) -> Result<bool> {
    if !expr.get_type(schema).is_ok_and(|data_type| data_type.is_integer()) {
        return Ok(false);
    }
    let number = std::mem::take(expr);
    *expr = match number {
        Expr::Literal(value, metadata) => {
            let name = if value.is_null() { None } else { Some(value.to_string()) };
            Expr::Literal(ScalarValue::Utf8(name), metadata)
        }
        number => Expr::Cast(Cast::new(Box::new(number), DataType::Utf8)),
    };
    Ok(true)
}
