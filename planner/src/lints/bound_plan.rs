//! A planned statement, as lints read it.

use datafusion::{
    common::{
        Result,
        tree_node::{TreeNode as _, TreeNodeRecursion::Continue},
    },
    logical_expr::{Expr, LogicalPlan, expr_rewriter::unnormalize_col},
};
use genomdb_grammar::Span;

use crate::{
    Purpose, Warning,
    bind::{
        Binder,
        record::{Marked, Record},
    },
};

pub(super) struct BoundPlan<'a> {
    pub(super) plan: &'a LogicalPlan,
    pub(super) binder: &'a Binder,
    pub(super) purpose: &'a Purpose,
    pub(super) record: Record,
}

impl BoundPlan<'_> {
    pub(super) fn report(&self, warning: Option<Warning>) -> Result<()> {
        self.binder.warnings.report_some(warning)
    }

    /// Reports the warning of each marked expression that has one, with the expression's span.
    pub(super) fn check_marked(&self, check: impl Fn(&Marked) -> Option<Warning>) -> Result<()> {
        let mut marked = self.record.marked.iter();
        marked.try_for_each(|marked| self.report(check(marked).map(|warning| warning.at(marked.span))))
    }

    /// Visits the nodes of all plans of the statement.
    pub(super) fn each_node(&self, visit: &mut dyn FnMut(&LogicalPlan) -> Result<()>) -> Result<()> {
        let mut plans = self.record.early_plans.iter().chain([self.plan]);
        plans.try_for_each(|plan| plan.apply_with_subqueries(|node| visit(node).map(|()| Continue)).map(drop))
    }

    /// Visits each part of the expressions of those nodes.
    pub(super) fn each_expr(&self, visit: &mut dyn FnMut(&Expr, &LogicalPlan) -> Result<()>) -> Result<()> {
        self.each_node(&mut |node| {
            node.apply_expressions(|root| root.apply(|expr| visit(expr, node).map(|()| Continue))).map(drop)
        })
    }

    /// Returns the span at which the statement has written an expression of a plan last.
    pub(super) fn span_of(&self, expr: &Expr) -> Option<Span> {
        self.record.marked.iter().rfind(|marked| marked.span.is_some() && is_same(&marked.expr, expr))?.span
    }
}

/// Whether a marked expression has become one of a plan, in which its columns are qualified.
pub(super) fn is_same(marked: &Expr, planned: &Expr) -> bool {
    std::mem::discriminant(marked) == std::mem::discriminant(planned)
        && unnormalize_col(marked.clone()) == unnormalize_col(planned.clone())
}
