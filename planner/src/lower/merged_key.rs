//! The one column that USING or NATURAL makes of the keys of a join.
//!
//! DataFusion takes the left table's column for its name, and for `*` that of the table whose name sorts first. In a row
//! without a match, either may be NULL. It also finds no type for the name, and so refuses `key = 1` as ambiguous.

use std::{
    cell::{Ref, RefMut},
    slice,
};

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::{
    Span,
    ast::{Join, JoinKind},
};

use super::{
    Lower, Result,
    resolve::folded,
    syntax::{all_columns, alone, binary},
};
use crate::bind::scope_column::ScopeColumn;

#[derive(Clone)]
pub(super) struct MergedKey {
    pub(super) name: String,
    /// The columns of the tables that it stands for.
    members: Vec<ScopeColumn>,
    value: sql::Expr,
    /// Whether the value is not that of the first table, so that joins on it need ON.
    is_computed: bool,
    /// Whether its members may differ.
    is_outer: bool,
}

impl MergedKey {
    fn has(&self, column: &ScopeColumn) -> bool {
        self.name == column.name && self.members.iter().any(|member| member.table == column.table)
    }
}

impl Lower<'_> {
    /// Notes the keys of a join, and returns its constraint.
    pub(super) fn merge_keys(
        &self,
        join: &Join,
        (left, right): (Option<&sql::TableWithJoins>, &sql::TableFactor),
        constraint: sql::JoinConstraint,
    ) -> Result<sql::JoinConstraint> {
        use JoinKind::{Full, Inner, Left, LeftOuter, Plain, Right, RightAnti, RightOuter, RightSemi};
        let (span, keeps_right) = (join.table.at.0, matches!(join.kind, Right | RightOuter | Full));
        let is_outer = keeps_right || matches!(join.kind, Left | LeftOuter);
        if !matches!(constraint, sql::JoinConstraint::Using(_) | sql::JoinConstraint::Natural)
            || (!is_outer && !matches!(join.kind, Plain | Inner) && self.from.borrow().merged_keys.is_empty())
        {
            return Ok(constraint);
        }
        let pairs = self.key_pairs((left, right), &constraint, span)?;
        let (mut keys, mut terms, mut needs_on) =
            (RefMut::map(self.from.borrow_mut(), |from| &mut from.merged_keys), Vec::new(), keeps_right);
        for pair in pairs {
            let [left, right] = pair.map(|column| {
                let earlier = keys.extract_if(.., |key| key.has(&column)).next();
                let (name, value) = (column.name.clone(), self.scope_column(&column, span));
                earlier.unwrap_or(MergedKey {
                    name,
                    members: vec![column],
                    value,
                    is_computed: false,
                    is_outer,
                })
            });
            needs_on |= left.is_computed || right.is_computed;
            terms.push(binary(left.value.clone(), sql::BinaryOperator::Eq, right.value.clone()));
            let value = match join.kind {
                Full => self.call("coalesce", vec![left.value, right.value], span),
                Right | RightOuter | RightSemi | RightAnti => right.value,
                _ => left.value,
            };
            let is_outer = is_outer || left.is_outer || right.is_outer;
            keys.push(MergedKey { members: [left.members, right.members].concat(), value, is_outer, ..left });
        }
        keys.iter_mut().rev().take(terms.len()).for_each(|key| key.is_computed = needs_on);
        let on = terms.into_iter().reduce(|all, next| binary(all, sql::BinaryOperator::And, next));
        Ok(on.filter(|_| needs_on).map_or(constraint, sql::JoinConstraint::On))
    }

    /// Returns the columns that a constraint compares; none if one is unknown, which the planner reports.
    fn key_pairs(
        &self,
        (left, right): (Option<&sql::TableWithJoins>, &sql::TableFactor),
        constraint: &sql::JoinConstraint,
        span: Span,
    ) -> Result<Vec<[ScopeColumn; 2]>> {
        let Some((scope, left)) = self.scope.as_ref().zip(left) else { return Ok(Vec::new()) };
        let right = alone(right.clone());
        let [left, right] =
            [left, &right].map(|side| self.columns_of(scope, all_columns(slice::from_ref(side)), span));
        let (left, right) = (left?, right?);
        let pair = |name: &str| {
            let [left, right] =
                [&left, &right].map(|side| side.iter().find(|column| column.name == name).cloned());
            Some([left?, right?])
        };
        Ok(match constraint {
            sql::JoinConstraint::Using(names) => {
                let pairs = names.iter().map(|name| pair(&folded(name.0.last()?.as_ident()?)));
                pairs.collect::<Option<_>>().unwrap_or_default()
            }
            _ => right.iter().filter_map(|column| pair(&column.name)).collect(),
        })
    }

    /// Whether `*` must be written out.
    pub(super) fn has_outer_keys(&self) -> bool {
        self.from.borrow().merged_keys.iter().any(|key| key.is_outer)
    }

    /// Returns the value of a name without a table, if it is that of such a key.
    pub(super) fn merged_value(&self, name: &sql::Ident) -> Option<sql::Expr> {
        let keys = Ref::map(self.from.borrow(), |from| &from.merged_keys);
        let is_named = |key: &&MergedKey| {
            key.name == folded(name)
                || (name.quote_style.is_none() && key.name.to_lowercase() == folded(name))
        };
        keys.iter().find(is_named).map(|key| key.value.clone())
    }

    /// Returns the columns of `*` with their values: each key once, in the position of its first member.
    pub(super) fn with_merged_keys(
        &self,
        columns: Vec<ScopeColumn>,
        span: Span,
    ) -> Vec<(ScopeColumn, sql::Expr)> {
        let (keys, mut shown) =
            (Ref::map(self.from.borrow(), |from| &from.merged_keys), std::collections::HashSet::new());
        let with_value = |column: ScopeColumn| {
            let value = match keys.iter().enumerate().find(|(_, key)| key.has(&column)) {
                Some((index, key)) => shown.insert(index).then(|| key.value.clone())?,
                None => self.scope_column(&column, span),
            };
            Some((column, value))
        };
        columns.into_iter().filter_map(with_value).collect()
    }

    /// Returns an item of a SELECT, with the name of the key if it is the value of a FULL JOIN's.
    pub(super) fn named_if_merged(&self, expr: sql::Expr, span: Span) -> sql::SelectItem {
        let keys = Ref::map(self.from.borrow(), |from| &from.merged_keys);
        match keys.iter().find(|key| matches!(expr, sql::Expr::Function(_)) && key.value == expr) {
            Some(key) => sql::SelectItem::ExprWithAlias { expr, alias: self.made(&key.name, span) },
            None => sql::SelectItem::UnnamedExpr(expr),
        }
    }

    /// Keeps the keys that ORDER BY can name: there, an item of the SELECT hides a column of its tables.
    pub(super) fn keep_keys_for_order(&self, items: &[sql::SelectItem]) {
        self.from.borrow_mut().merged_keys.retain(|key| {
            let hides = |item: &sql::SelectItem| match item {
                sql::SelectItem::ExprWithAlias { alias, .. } => folded(alias) == key.name,
                sql::SelectItem::UnnamedExpr(sql::Expr::CompoundIdentifier(parts)) => {
                    parts.last().is_some_and(|last| folded(last) == key.name)
                }
                _ => false,
            };
            !items.iter().any(hides)
        });
    }
}
