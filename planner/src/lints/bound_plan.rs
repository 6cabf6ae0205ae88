//! A planned statement, as lints read it.

use std::{cell::OnceCell, collections::HashMap};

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
    /// The spans of the marked expressions. Their columns are unqualified, because a plan has qualified them since.
    spans: OnceCell<HashMap<Expr, Span>>,
}

impl<'a> BoundPlan<'a> {
    pub(super) fn new(plan: &'a LogicalPlan, binder: &'a Binder, purpose: &'a Purpose) -> Self {
        Self { plan, binder, purpose, record: binder.take_record(), spans: OnceCell::new() }
    }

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
        let entry = |marked: &Marked| Some((unnormalize_col(marked.expr.clone()), marked.span?));
        let spans = || self.record.marked.iter().filter_map(entry).collect();
        self.spans.get_or_init(spans).get(&unnormalize_col(expr.clone())).copied()
    }
}
