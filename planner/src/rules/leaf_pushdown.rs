//! Safeguards for the rules of DataFusion that move the access to a field, such as `info.DP`, towards the scan.

use std::sync::Arc;

use arrow::datatypes::DataType;
use datafusion::{
    common::{
        Column, DFSchema, Result,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    logical_expr::{Expr, ExpressionPlacement, Extension, Join, JoinType, LogicalPlan, Projection},
    optimizer::{OptimizerConfig, OptimizerRule},
};

use crate::{
    expressions::EXTRACTED,
    interval_node::IntervalNode,
    traversal::{Traversal as _, has_node},
};

/// One of these rules, which runs only on plans that it handles correctly.
#[derive(Debug)]
pub struct LeafPushdownRule(pub Arc<dyn OptimizerRule + Send + Sync>);

impl LeafPushdownRule {
    /// The names of the rules to wrap.
    pub const NAMES: [&str; 2] = ["extract_leaf_expressions", "push_down_leaf_projections"];
}

impl OptimizerRule for LeafPushdownRule {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn rewrite(&self, plan: LogicalPlan, config: &dyn OptimizerConfig) -> Result<Transformed<LogicalPlan>> {
        let search = plan.apply_with_subqueries(|node| match node {
            LogicalPlan::Projection(projection) if projection.expr.iter().any(loses_qualifier) => {
                Ok(TreeNodeRecursion::Stop)
            }
            // The mark takes its qualifier from the columns that the join reads, and an extracted field has none.
            LogicalPlan::Join(Join { join_type: JoinType::LeftMark | JoinType::RightMark, .. }) => {
                node.apply_expressions(|expr| expr.apply(stop_at_field))
            }
            _ => Ok(TreeNodeRecursion::Continue),
        })?;
        if search == TreeNodeRecursion::Stop {
            return Ok(Transformed::no(plan));
        }
        if self.0.apply_order().is_none() {
            return self.0.rewrite(plan, config);
        }
        let needs_care = has_node(&plan, computes_fields_of_changed_rows)?;
        plan.rewrite_down(|node| {
            if needs_care && would_move_computation(&node)? {
                return Ok(Transformed::no(node));
            }
            let schema = Arc::clone(node.schema());
            let pushed = self.0.rewrite(node, config)?;
            if pushed.transformed { pushed.map_data(|node| in_order_of(&schema, node)) } else { Ok(pushed) }
        })
    }
}

/// Whether a push from this node could take a computed struct or map along, to below a node that changes its arguments.
///
/// The rule replaces a computed column with its definition, and then moves `coalesce(b.info, …).DP` as it would move
/// `b.info.DP`. Below an outer join, that expression would no longer see the NULL of a row without a match.
fn would_move_computation(node: &LogicalPlan) -> Result<bool> {
    if let LogicalPlan::Projection(Projection { expr, input, .. }) = node
        && expr.iter().any(|own| is_extracted(own) && is_computed(own))
        && has_node(input, changes_rows)?
    {
        return Ok(true);
    }
    for input in node.inputs() {
        if has_node(input, computes_fields_of_changed_rows)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Whether a node computes a struct or a map, or a field of one, above a node that [`changes_rows`].
fn computes_fields_of_changed_rows(node: &LogicalPlan) -> bool {
    let LogicalPlan::Projection(Projection { expr, input, schema, .. }) = node else { return false };
    let computes_fields = expr.iter().zip(schema.fields()).any(|(own, field)| {
        is_computed(own)
            && (is_extracted(own) || matches!(field.data_type(), DataType::Struct(_) | DataType::Map(..)))
    });
    computes_fields && has_node(input, changes_rows).unwrap_or(true)
}

/// Whether a column of a node can have another value than the input's column of the same name.
fn changes_rows(node: &LogicalPlan) -> bool {
    match node {
        LogicalPlan::Join(join) => join.join_type.is_outer(),
        LogicalPlan::Extension(Extension { node }) => {
            node.as_any().downcast_ref::<IntervalNode>().is_some_and(IntervalNode::changes_rows)
        }
        _ => false,
    }
}

fn is_extracted(expr: &Expr) -> bool {
    matches!(expr, Expr::Alias(alias) if alias.name.starts_with(EXTRACTED))
}

/// Whether an expression is more than a column or a field of a column.
fn is_computed(expr: &Expr) -> bool {
    !matches!(expr.placement(), ExpressionPlacement::Column | ExpressionPlacement::MoveTowardsLeafNodes)
}

fn stop_at_field(expr: &Expr) -> Result<TreeNodeRecursion> {
    let is_field = expr.placement() == ExpressionPlacement::MoveTowardsLeafNodes;
    Ok(if is_field { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
}

/// Whether the rules would drop the qualifier of an alias. They take `a.x AS b.x` for `a.x`, and the NULL that replaces
/// an extracted field of an empty side of a join for an extraction of their own.
fn loses_qualifier(expr: &Expr) -> bool {
    let Expr::Alias(alias) = expr else { return false };
    let is_same_name = |column: &Column| alias.name == column.name && alias.relation != column.relation;
    alias.relation.is_some()
        && (alias.name.starts_with(EXTRACTED) || alias.expr.try_as_col().is_some_and(is_same_name))
}

/// Restores the order of the columns, which the rules may change although the nodes above count on it.
fn in_order_of(schema: &DFSchema, plan: LogicalPlan) -> Result<LogicalPlan> {
    let is_same =
        |(old, new): (&Column, &Column)| old == new || (old.relation.is_none() && old.name == new.name);
    let (old, new) = (schema.columns(), plan.schema().columns());
    if old.len() == new.len() && old.iter().zip(&new).all(is_same) {
        return Ok(plan);
    }
    Projection::try_new(old.into_iter().map(Expr::Column).collect(), Arc::new(plan))
        .map(LogicalPlan::Projection)
}
