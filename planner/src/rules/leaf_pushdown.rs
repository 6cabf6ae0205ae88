//! Safeguards for the rules of DataFusion that move the access to a field, such as `info.DP`, towards the scan.

use std::sync::Arc;

use datafusion::{
    common::{
        Column, DFSchema, Result,
        tree_node::{Transformed, TreeNode, TreeNodeRecursion},
    },
    logical_expr::{Expr, ExpressionPlacement, Join, JoinType, LogicalPlan, Projection},
    optimizer::{OptimizerConfig, OptimizerRule},
};

use crate::{expressions::EXTRACTED, traversal::Traversal as _};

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
        plan.rewrite_down(|node| {
            let schema = Arc::clone(node.schema());
            let pushed = self.0.rewrite(node, config)?;
            if pushed.transformed { pushed.map_data(|node| in_order_of(&schema, node)) } else { Ok(pushed) }
        })
    }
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
