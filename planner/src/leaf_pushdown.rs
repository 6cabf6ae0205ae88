//! Safeguards for the rules of DataFusion that move the access to a field, such as `info.DP`, towards the scan.

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TreeNodeRecursion},
    },
    logical_expr::{Expr, LogicalPlan, expr_rewriter::normalize_col},
    optimizer::{OptimizerConfig, OptimizerRule},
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
            LogicalPlan::Projection(projection) if projection.expr.iter().any(changes_only_qualifier) => {
                Ok(TreeNodeRecursion::Stop)
            }
            _ => Ok(TreeNodeRecursion::Continue),
        })?;
        if search == TreeNodeRecursion::Stop {
            return Ok(Transformed::no(plan));
        }
        let pushed = match self.0.apply_order() {
            Some(_) => plan.transform_down_with_subqueries(|node| self.0.rewrite(node, config))?,
            None => self.0.rewrite(plan, config)?,
        };
        match pushed.transformed {
            true => pushed.map_data(|plan| Ok(plan.transform_up_with_subqueries(qualify_join_keys)?.data)),
            false => Ok(pushed),
        }
    }
}

/// Whether an expression is like `a.x AS b.x`, which the rules take for `a.x`.
fn changes_only_qualifier(expr: &Expr) -> bool {
    let Expr::Alias(alias) = expr else { return false };
    let Expr::Column(column) = alias.expr.as_ref() else { return false };
    alias.relation.is_some() && alias.name == column.name && alias.relation != column.relation
}

/// The rules leave unqualified columns in join keys, but a computed key is later found by its qualified text.
fn qualify_join_keys(mut plan: LogicalPlan) -> Result<Transformed<LogicalPlan>> {
    let LogicalPlan::Join(join) = &mut plan else { return Ok(Transformed::no(plan)) };
    for (key, input) in join.on.iter_mut().flat_map(|(a, b)| [(a, &join.left), (b, &join.right)]) {
        if key.try_as_col().is_none() {
            *key = normalize_col(std::mem::take(key), input)?;
        }
    }
    Ok(Transformed::yes(plan))
}
