//! Walking and taking apart expressions, as several rules do.

use std::{ops::ControlFlow, sync::Arc};

use arrow::datatypes::DataType;
use datafusion::{
    common::{
        Column, DFSchema, DFSchemaRef, Result, plan_datafusion_err,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{
        Expr, ExprSchemable as _, Join, LogicalPlan, Operator, Projection, Subquery,
        expr_rewriter::{NamePreserver, normalize_col},
        utils::merge_schema,
    },
    sql::sqlparser::ast as sql,
};

/// Shows every expression of a clause to `look`, the inner ones first, until `look` fails.
///
/// Each kind of visitor makes the compiler write out the walk over the whole syntax tree once more: thousands
/// of functions. So there is a single kind of visitor, which all callers share.
pub(crate) fn each_expression<E>(
    place: &mut impl sql::VisitMut,
    mut look: impl FnMut(&mut sql::Expr) -> Result<(), E>,
) -> Result<(), E> {
    let mut failed = None;
    let look: &mut dyn FnMut(&mut sql::Expr) -> ControlFlow<()> = &mut |expr| match look(expr) {
        Ok(()) => ControlFlow::Continue(()),
        Err(error) => {
            failed = Some(error);
            ControlFlow::Break(())
        }
    };
    let _end = sql::visit_expressions_mut(place, look);
    failed.map_or(Ok(()), Err)
}

/// Returns the columns that the expressions of a node refer to.
pub(crate) fn input_schema(node: &LogicalPlan) -> Result<DFSchemaRef> {
    Ok(match (node, &node.inputs()[..]) {
        (LogicalPlan::TableScan(scan), _) if !scan.filters.is_empty() => {
            Arc::new(DFSchema::try_from_qualified_schema(scan.table_name.clone(), &scan.source.schema())?)
        }
        (_, [input]) => Arc::clone(input.schema()),
        (_, inputs) => Arc::new(merge_schema(inputs)),
    })
}

/// Whether a part of the expressions of a node passes a test.
pub(crate) fn has_expr(node: &LogicalPlan, test: &dyn Fn(&Expr) -> bool) -> Result<bool> {
    let visit =
        |expr: &Expr| Ok(if test(expr) { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue });
    Ok(node.apply_expressions(|root| root.apply(visit))? == TreeNodeRecursion::Stop)
}

/// Returns the type of an expression's values; NULL for an invalid expression, which DataFusion reports later.
pub(crate) fn value_type(expr: &Expr, schema: &DFSchema) -> DataType {
    match expr.get_type(schema) {
        Ok(DataType::Dictionary(_, values)) => *values,
        known => known.unwrap_or(DataType::Null),
    }
}

pub(crate) fn unaliased(expr: &Expr) -> &Expr {
    if let Expr::Alias(alias) = expr { unaliased(&alias.expr) } else { expr }
}

/// Returns all columns of a plan.
pub(crate) fn columns_of(plan: &LogicalPlan) -> Vec<Expr> {
    plan.schema().columns().into_iter().map(Expr::Column).collect()
}

/// Returns the first column of a name.
pub(crate) fn column_named(plan: &LogicalPlan, name: &str) -> Result<Expr> {
    let index = plan.schema().inner().index_of(name);
    let index = index.map_err(|_| plan_datafusion_err!("the rows have no column `{name}`"))?;
    Ok(Column::from(plan.schema().qualified_field(index)).into())
}

pub(crate) const fn is_ordering(operator: Operator) -> bool {
    matches!(operator, Operator::Lt | Operator::LtEq | Operator::Gt | Operator::GtEq)
}

pub(crate) fn string_literal(expr: &Expr) -> Option<&str> {
    expr.as_literal()?.try_as_str()?
}

/// Reads `x = 'a'`, `x <> 'a'` or `x IN ('a', 'b')`: returns `x` and the strings.
pub(crate) fn compared_strings(expr: &Expr) -> Option<(&Expr, Vec<&str>)> {
    match expr {
        Expr::BinaryExpr(test) if matches!(test.op, Operator::Eq | Operator::NotEq) => {
            let mut orders = [(&test.left, &test.right), (&test.right, &test.left)].into_iter();
            orders.find_map(|(operand, string)| Some((&**operand, vec![string_literal(string)?])))
        }
        Expr::InList(test) => Some((&test.expr, test.list.iter().filter_map(string_literal).collect())),
        _ => None,
    }
}

pub(crate) const fn subquery_of(expr: &Expr) -> Option<&Subquery> {
    match expr {
        Expr::ScalarSubquery(subquery) => Some(subquery),
        Expr::Exists(test) => Some(&test.subquery),
        Expr::InSubquery(test) => Some(&test.subquery),
        Expr::SetComparison(test) => Some(&test.subquery),
        _ => None,
    }
}

/// Returns the column name of a function that the planner adds: that of its argument, so that results keep theirs.
pub(crate) fn name_of_first(arguments: &[Expr]) -> String {
    arguments.first().map(|first| first.schema_name().to_string()).unwrap_or_default()
}

/// Replaces parts of a node's expressions by ones that print alike.
///
/// Windows and aggregates print their ORDER BY and FILTER in another way, so they get their names back.
///
/// # Errors
///
/// If `rewrite` fails.
pub fn rewrite_expressions(
    node: LogicalPlan,
    rewrite: &dyn Fn(Expr) -> Result<Transformed<Expr>>,
) -> Result<Transformed<LogicalPlan>> {
    node.map_expressions(|expr| {
        if !matches!(expr, Expr::AggregateFunction(_) | Expr::WindowFunction(_)) {
            return rewrite(expr);
        }
        let name = NamePreserver::new_for_projection().save(&expr);
        Ok(rewrite(expr)?.update_data(|expr| name.restore(expr)))
    })
}

/// Rewrites each expression of a node, and each key of a grouping set, so that the columns keep their names.
pub(crate) fn rewrite_named(
    node: LogicalPlan,
    mut rewrite: impl FnMut(Expr) -> Result<Transformed<Expr>>,
) -> Result<Transformed<LogicalPlan>> {
    rewrite_named_by(node, &mut rewrite)
}

/// Not generic, so that the traversal is compiled once.
fn rewrite_named_by(
    node: LogicalPlan,
    rewrite: &mut dyn FnMut(Expr) -> Result<Transformed<Expr>>,
) -> Result<Transformed<LogicalPlan>> {
    let names = NamePreserver::new(&node);
    let mut named = |expr| {
        let name = names.save(&expr);
        Ok(rewrite(expr)?.update_data(|expr| name.restore(expr)))
    };
    node.map_expressions(|expr| match expr {
        Expr::GroupingSet(_) => expr.map_children(&mut named),
        _ => named(expr),
    })
}

/// The prefix of the columns in which the leaf pushdown of DataFusion extracts fields.
pub(crate) const EXTRACTED: &str = "__datafusion_extracted";

/// Qualifies the columns that the leaf pushdown of DataFusion leaves in join keys: a computed key is later found by its qualified text.
pub(crate) fn qualify_keys(join: &mut Join) -> Result<()> {
    for (key, input) in join.on.iter_mut().flat_map(|(a, b)| [(a, &join.left), (b, &join.right)]) {
        *key = normalize_col(std::mem::take(key), input)?;
    }
    Ok(())
}

/// The character that tells a conversion, which the binder adds, from its operand.
pub(crate) const CONVERSION_MARK: char = '\u{2060}';

/// Returns the name of a conversion: for results that of its operand, for DataFusion another.
pub(crate) fn name_of_conversion(arguments: &[Expr]) -> String {
    format!("{}{CONVERSION_MARK}", name_of_first(arguments))
}

pub(crate) fn project(exprs: Vec<Expr>, input: LogicalPlan) -> Result<LogicalPlan> {
    Projection::try_new(exprs, input.into()).map(LogicalPlan::Projection)
}
