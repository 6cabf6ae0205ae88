//! The columns that the names in a view mean, to be compared before and after a change of its tables.

use std::collections::{BTreeMap, BTreeSet};

use datafusion::{
    common::{JoinConstraint, Result, plan_err, tree_node::TreeNodeRecursion},
    logical_expr::{Distinct, Expr, LogicalPlan},
};
use genomdb_grammar::Span;

use super::Binder;

/// The meanings of the column names in a query. Case does not matter.
#[derive(Clone, Debug, Default)]
pub struct Meanings {
    /// The expressions of each name, by its offset and its text.
    names: BTreeMap<(usize, String), BTreeSet<String>>,
    /// The names without a table that mean a column of an outer query.
    outer: BTreeSet<String>,
    /// The keys of NATURAL joins and of USING.
    keys: BTreeSet<String>,
    has_natural_join: bool,
    /// Names with the columns that they may take by position: aliases, or those of a numbered operand of UNION.
    aliases: BTreeSet<(String, (usize, String))>,
    operands: usize,
    /// The columns that are arguments of expressions.
    arguments: BTreeSet<String>,
}

impl Meanings {
    /// Returns a name that meant another column before.
    pub fn changed_since<'a>(&'a self, before: &'a Self) -> Option<&'a str> {
        let name =
            self.names.iter().find(|(name, now)| before.names.get(name).is_some_and(|then| then != *now));
        // An alias follows a column that was renamed.
        let is_moved = |(_, column): &&(String, _)| {
            self.aliases.difference(&before.aliases).any(|(_, other)| other == column)
        };
        let alias = before.aliases.difference(&self.aliases).find(is_moved).map(|(alias, _)| alias);
        let key = before.keys.symmetric_difference(&self.keys).next();
        name.map(|((_, name), _)| name).or(key).or(alias).map(String::as_str)
    }

    /// Returns a name without a table that means a column of an outer query, and did not before.
    pub fn new_outer_name<'a>(&'a self, before: &'a Self) -> Option<&'a str> {
        self.outer.difference(&before.outer).next().map(String::as_str)
    }

    /// Whether the columns of its tables decide the keys of a join.
    pub const fn has_natural_join(&self) -> bool {
        self.has_natural_join
    }

    /// Returns the columns that values of the result are computed from, as those of UNPIVOT are; not the planner's own.
    pub fn arguments(&self) -> impl Iterator<Item = &String> {
        self.arguments.iter().filter(|name| !name.starts_with("__") && !name.contains('('))
    }

    fn add_node(&mut self, node: &LogicalPlan) {
        let name = |expr: &Expr| Some(expr.try_as_col()?.name.to_lowercase());
        match node {
            LogicalPlan::Join(join) if join.join_constraint == JoinConstraint::Using => {
                self.keys.extend(join.on.iter().filter_map(|(key, _)| name(key)));
            }
            LogicalPlan::Projection(projection) => {
                let computed =
                    projection.expr.iter().filter(|expr| Expr::clone(expr).unalias().try_as_col().is_none());
                self.arguments
                    .extend(computed.flat_map(Expr::column_refs).map(|column| column.name.to_lowercase()));
                let aliases = projection.expr.iter().filter_map(|expr| match expr {
                    // The planner numbers its own aliases.
                    Expr::Alias(alias) if !alias.name.starts_with("__") => {
                        Some((alias.name.to_lowercase(), (0, name(&alias.expr)?)))
                    }
                    _ => None,
                });
                self.aliases.extend(aliases.filter(|(_, (_, column))| !column.starts_with("__")));
            }
            LogicalPlan::Union(union) => {
                for input in &union.inputs {
                    self.operands += 1;
                    let pairs = union.schema.fields().iter().zip(input.schema().fields());
                    self.aliases.extend(pairs.map(|(result, own)| {
                        (result.name().to_lowercase(), (self.operands, own.name().to_lowercase()))
                    }));
                }
            }
            _ => {}
        }
    }
}

impl Binder {
    pub(super) fn note_meaning(&self, name: String, span: Span, expr: &Expr) {
        let meanings = &mut self.state.lock().meanings;
        if matches!(expr, Expr::OuterReferenceColumn(..)) && !name.contains('.') {
            meanings.outer.insert(name.clone());
        }
        meanings.names.entry((span.range().start, name)).or_default().insert(expr.to_string().to_lowercase());
    }

    pub(crate) fn note_natural_join(&self) {
        self.state.lock().meanings.has_natural_join = true;
    }

    /// Notes the columns that a plan takes without naming them; returns all meanings so far.
    pub(crate) fn meanings_with(&self, plan: &LogicalPlan) -> Result<Meanings> {
        let meanings = &mut self.state.lock().meanings;
        plan.apply_with_subqueries(|node| {
            meanings.add_node(node);
            Ok(TreeNodeRecursion::Continue)
        })?;
        Ok(meanings.clone())
    }
}

/// Refuses `x IN (SELECT x FROM t)` in a view whose `t` has lost that column. No change of the catalog precedes this
/// if `t` is a file or a temporary table.
pub(super) fn check_list(condition: &Expr) -> Result<()> {
    let Expr::InSubquery(test) = condition else { return Ok(()) };
    let rows = match &*test.subquery.subquery {
        LogicalPlan::Distinct(Distinct::All(rows)) => rows,
        rows => rows,
    };
    match rows {
        LogicalPlan::Projection(listed)
            if let [only] = &listed.expr[..]
                && let Expr::OuterReferenceColumn(_, column) = only.clone().unalias()
                && test.expr.try_as_col() == Some(&column) =>
        {
            plan_err!(
                "in a view, `{}` is compared with itself: the tables of the subquery after IN have no such column",
                column.name
            )
        }
        _ => Ok(()),
    }
}
