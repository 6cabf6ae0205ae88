//! A query in WITH that calls a function such as `random()` has the same rows in each use.

use std::collections::{BTreeMap, BTreeSet};

use datafusion::{
    common::{Result, tree_node::TreeNodeRecursion},
    logical_expr::{Expr, LogicalPlan, MaterializedCtePlan},
};
use genomdb_grammar::Span;

use super::Binder;
use crate::{Warning, WarningCode};

/// The queries in WITH of one attempt to plan a statement.
#[derive(Debug, Default)]
pub(super) struct Ctes {
    spans: BTreeMap<String, Option<Span>>,
    /// The plans that ran during planning, such as lists of samples. They share no rows with the statement.
    early: Vec<LogicalPlan>,
}

impl Binder {
    /// Registers a query in WITH; returns whether it must be materialized.
    pub(crate) fn add_cte(&self, name: String, span: Option<Span>) -> bool {
        let is_shared = self.known.shared_ctes.contains(&name);
        self.state.lock().ctes.spans.insert(name, span);
        is_shared
    }

    pub(crate) fn add_early_plan(&self, plan: &LogicalPlan) {
        let early = &mut self.state.lock().ctes.early;
        if !early.contains(plan) {
            early.push(plan.clone());
        }
    }

    /// Returns the names of the volatile queries that a plan uses several times, and warns of those that cannot be
    /// materialized.
    pub(super) fn shared_ctes(&self, plan: &LogicalPlan) -> Result<BTreeSet<String>> {
        let (ctes, mut shared) = (&self.state.lock().ctes, BTreeSet::new());
        let (own, early) =
            (ctes.volatile_uses(std::slice::from_ref(plan))?, ctes.volatile_uses(&ctes.early)?);
        for (name, span) in &ctes.spans {
            let [own, early] = [&own, &early].map(|uses| uses.get(name).copied().unwrap_or(0));
            if own + early < 2 {
                continue;
            }
            // DataFusion repeats a query with outer columns, even if it is told to materialize it.
            if early == 0 && !self.known.shared_ctes.contains(name) {
                shared.insert(name.clone());
                continue;
            }
            let message = format!("`{name}` is random, and has other rows in each of its uses");
            let warning = Warning::new(WarningCode::RepeatedRandom, message).at(*span);
            self.warnings.report(warning.with_hint("store its rows first, with CREATE TEMP TABLE … AS"))?;
        }
        Ok(shared)
    }
}

impl Ctes {
    /// Counts the uses of each volatile query that is not materialized.
    fn volatile_uses(&self, plans: &[LogicalPlan]) -> Result<BTreeMap<String, usize>> {
        let mut uses = BTreeMap::new();
        for plan in plans {
            if self.spans.is_empty() || !is_volatile(plan)? {
                continue;
            }
            let mut materialized = Vec::new();
            plan.apply_with_subqueries(|node| {
                if let LogicalPlan::MaterializedCte(MaterializedCtePlan::Cte(with)) = node {
                    materialized.push(with.name.clone());
                }
                if let LogicalPlan::SubqueryAlias(alias) = node
                    && self.spans.contains_key(alias.alias.table())
                    && !materialized.iter().any(|name| name == alias.alias.table())
                    && is_volatile(node)?
                {
                    *uses.entry(alias.alias.table().to_owned()).or_default() += 1;
                }
                Ok(TreeNodeRecursion::Continue)
            })?;
        }
        Ok(uses)
    }
}

fn is_volatile(plan: &LogicalPlan) -> Result<bool> {
    let stop = |expr: &Expr| {
        Ok(if expr.is_volatile() { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    };
    Ok(plan.apply_with_subqueries(|node| node.apply_expressions(stop))? == TreeNodeRecursion::Stop)
}
