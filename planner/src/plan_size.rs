//! The size of a plan. Views and the queries of WITH multiply what the grammar limits in one text.

use datafusion::{
    common::{
        Result, plan_err,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    logical_expr::{BinaryExpr, Expr, LogicalPlan, Operator},
};

use crate::stack::with_stack;

/// The most levels of operators and expressions above each other.
pub(crate) const LEVELS_MAX: usize = 4_000;
/// The most operators of a plan, and the most uses of tables in a text.
pub(crate) const OPERATORS_MAX: usize = 50_000;

/// The most subqueries in the expressions of each other. DataFusion checks the innermost twice for each.
const SUBQUERIES_MAX: usize = 20;

/// The size of a plan, with each use of a view or a named query written out.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct PlanSize {
    /// The number of operators.
    pub operators: usize,
    /// The most operators and expressions on a path from the result to a table.
    pub levels: usize,
    /// The number of AND and OR, which also count as operators. DataFusion may turn their balanced trees into chains.
    pub connectives: usize,
    /// The most subqueries in the expressions of each other.
    pub(crate) subqueries: usize,
}

impl PlanSize {
    /// Measures a plan; stops soon after the most operators that a query may have.
    pub fn of(plan: &LogicalPlan) -> Self {
        let mut size = Self::default();
        size.add(plan, 0, 0);
        size
    }

    fn add(&mut self, node: &LogicalPlan, above: usize, outer_queries: usize) {
        let outer_queries = outer_queries + usize::from(matches!(node, LogicalPlan::Subquery(_)));
        self.subqueries = self.subqueries.max(outer_queries);
        let mut own = 1;
        let _infallible = node.apply_expressions(|expr| {
            own = own.max(self.add_expr(expr));
            Ok(TreeNodeRecursion::Continue)
        });
        (self.operators, self.levels) = (self.operators + 1, self.levels.max(above + own));
        if self.operators > OPERATORS_MAX {
            return;
        }
        let mut add = |input: &LogicalPlan| {
            with_stack(|| self.add(input, above + own, outer_queries));
            Ok(TreeNodeRecursion::Continue)
        };
        let _infallible = node.apply_subqueries(&mut add).and(node.apply_children(add));
    }

    /// Returns the levels of the expression.
    fn add_expr(&mut self, expr: &Expr) -> usize {
        if let Expr::BinaryExpr(BinaryExpr { op: Operator::And | Operator::Or, .. }) = expr {
            (self.operators, self.connectives) = (self.operators + 1, self.connectives + 1);
        }
        let mut below = 0;
        let _infallible = expr.apply_children(|operand| {
            below = below.max(with_stack(|| self.add_expr(operand)));
            Ok(TreeNodeRecursion::Continue)
        });
        below + 1
    }

    pub(crate) fn check(self) -> Result<Self> {
        match self {
            Self { operators, .. } if operators > OPERATORS_MAX => too_large(),
            Self { levels, .. } if levels > LEVELS_MAX => too_deep(),
            Self { subqueries, .. } if subqueries > SUBQUERIES_MAX => {
                plan_err!("subqueries in expressions are nested more than {SUBQUERIES_MAX} deep")
            }
            _ => Ok(self),
        }
    }
}

pub(crate) fn too_large<T>() -> Result<T> {
    plan_err!(
        "with its views and named queries, the query has more than {OPERATORS_MAX} operators; store a part as a table"
    )
}

pub(crate) fn too_deep<T>() -> Result<T> {
    plan_err!(
        "with its views and named queries, the query has more than {LEVELS_MAX} levels; store a part as a table"
    )
}
