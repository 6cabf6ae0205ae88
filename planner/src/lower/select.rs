//! SELECT and its clauses.

use std::{
    collections::{BTreeSet, HashSet},
    convert::Infallible,
};

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::Span;
use genomdb_grammar::ast::{
    Distinct, Expr, ExprKind, GroupBy, Grouping, OrderItem, Select, SelectItem, StarOptions,
};

use super::{
    Lower, LowerError, Result,
    resolve::folded,
    syntax::{all_columns, null},
};
use crate::{bind::Site, expressions::each_expression};

/// Whether two keys may be the same: they have the same names, in any case and of any table.
fn may_repeat(keys: &[Vec<sql::Expr>]) -> bool {
    let mut seen = HashSet::new();
    keys.iter().any(|key| {
        let mut names = BTreeSet::new();
        let Ok(()) = each_expression(&mut key.clone(), |expr| {
            match expr {
                sql::Expr::Identifier(name) => names.extend([name.value.to_lowercase()]),
                sql::Expr::CompoundIdentifier(parts) => {
                    names.extend(parts.last().map(|name| name.value.to_lowercase()));
                }
                _ => {}
            }
            Ok::<(), Infallible>(())
        });
        !seen.insert(names)
    })
}

/// Returns the expression of an item that is no star.
pub(super) const fn expr_of(item: &sql::SelectItem) -> Option<&sql::Expr> {
    match item {
        sql::SelectItem::UnnamedExpr(expr) | sql::SelectItem::ExprWithAlias { expr, .. } => Some(expr),
        _ => None,
    }
}

impl Lower<'_> {
    pub(super) fn select(&self, select: &Select) -> Result<sql::Select> {
        Ok(self.sorted_select(select, &[])?.0)
    }

    /// Lowers a SELECT and its ORDER BY, which may name the columns of its tables.
    pub(super) fn sorted_select(
        &self,
        select: &Select,
        order: &[OrderItem],
    ) -> Result<(sql::Select, Vec<sql::OrderByExpr>)> {
        let outside = self.names_windows.replace(false);
        let from = self.from(&select.from)?;
        let lowered = self.within_from((&from, select.at.0), || self.clauses(select, from.clone(), order));
        self.names_windows.set(outside);
        lowered
    }

    fn clauses(
        &self,
        select: &Select,
        from: Vec<sql::TableWithJoins>,
        order: &[OrderItem],
    ) -> Result<(sql::Select, Vec<sql::OrderByExpr>)> {
        let (mut lowered, span) = (sql::Select { from, ..all_columns(&[]) }, select.at.0);
        lowered.flavor = match (select.from_first && self.scope.is_none(), select.select_word) {
            (false, _) => sql::SelectFlavor::Standard,
            (true, true) => sql::SelectFlavor::FromFirst,
            (true, false) => sql::SelectFlavor::FromFirstNoSelect,
        };
        let sources;
        (lowered.projection, sources) = self.projection(select, &lowered.from)?.into_iter().unzip();
        lowered.selection = select.predicate.as_ref().map(|expr| self.expr(expr)).transpose()?;
        let windows = self.named_windows(&select.windows, span)?;
        if self.names_windows.get() {
            self.write_windows_out(&mut lowered.projection, &windows, span)?;
        }
        let list = self
            .scope
            .as_ref()
            .map(|scope| self.select_list(scope, select, &lowered, sources))
            .transpose()?;
        // DataFusion itself replaces aliases in the other clauses.
        self.items.take();
        lowered.distinct = match &select.distinct {
            None => None,
            Some(Distinct::All) => Some(sql::Distinct::All),
            Some(Distinct::Distinct) => Some(sql::Distinct::Distinct),
            Some(Distinct::On(keys)) => Some(sql::Distinct::On(self.exprs(keys)?)),
        };
        if let Some(group_by) = &select.group_by {
            lowered.group_by = self.group_by(group_by, span)?;
        }
        lowered.having = select.having.as_ref().map(|expr| self.expr(expr)).transpose()?;
        lowered.qualify = select.qualify.as_ref().map(|expr| self.expr(expr)).transpose()?;
        self.keep_keys_for_order(&lowered.projection);
        let mut keys = self.order_keys(order)?;
        if self.names_windows.get() {
            self.write_windows_out(&mut lowered.qualify, &windows, span)?;
            self.write_windows_out(&mut lowered.distinct, &windows, span)?;
            self.write_windows_out(&mut keys, &windows, span)?;
        }
        if let Some((scope, list)) = self.scope.as_ref().zip(list) {
            self.name_items(scope, (&list, order), &mut lowered.projection);
            self.mark_twins(&mut lowered, &mut keys, span);
        }
        Ok((
            sql::Select { named_window: windows, window_before_qualify: select.windows_first, ..lowered },
            keys,
        ))
    }

    /// Lowers the items of a SELECT. With each comes the index of the item that it is, unless that became several.
    fn projection(
        &self,
        select: &Select,
        from: &[sql::TableWithJoins],
    ) -> Result<Vec<(sql::SelectItem, Option<usize>)>> {
        // No star stands for the `source` that a tabular file was given.
        let with_source = &self.from.borrow().with_source.clone();
        let is_written_out =
            |options: &StarOptions| *options != StarOptions::default() || !with_source.is_empty();
        let has_keys = self.has_outer_keys();
        // The planner would make `FROM t` a table without columns.
        let star = [SelectItem::Star(Default::default(), select.at)];
        let is_implied = select.from_first && !select.select_word && self.scope.is_some();
        let mut items = Vec::with_capacity(select.items.len());
        for (index, item) in if is_implied { &star[..] } else { &select.items }.iter().enumerate() {
            let (lowered, is_several) = match (item, &self.scope) {
                (SelectItem::Star(options, at), Some(scope)) if has_keys || is_written_out(options) => {
                    (self.star(scope, None, (options, with_source), (from, at.0))?, true)
                }
                (SelectItem::QualifiedStar(name, options), Some(scope)) if is_written_out(options) => {
                    (self.star(scope, Some(name), (options, with_source), (from, name.at.0))?, true)
                }
                (SelectItem::Expr(expr, own), _) => {
                    let lowered =
                        self.for_each_column((expr, own.as_ref()), from, || self.select_item(item))?;
                    lowered.0.iter().filter(|_| own.is_some()).for_each(|item| self.note_alias(item));
                    lowered
                }
                _ => (vec![self.select_item(item)?], true),
            };
            items.extend(lowered.into_iter().map(|item| (item, (!is_several).then_some(index))));
        }
        // A star may stand for no column next to other items.
        if items.is_empty() && !select.items.is_empty() {
            return Err(LowerError::EmptyStar { span: select.at.0 });
        }
        Ok(items)
    }

    /// Marks the casts of a SELECT whose keys may print alike, as `f(x)` and `f(x)::TEXT` do.
    fn mark_twins(&self, select: &mut sql::Select, order: &mut Vec<sql::OrderByExpr>, span: Span) {
        let items = &select.projection;
        let is_called = |item: &sql::SelectItem, name: &sql::Ident| matches!(item, sql::SelectItem::ExprWithAlias { alias, .. } if folded(alias) == name.value);
        let item_of = |key: &sql::Expr| match key {
            sql::Expr::Value(number) => items.get(number.to_string().parse::<usize>().ok()?.checked_sub(1)?),
            sql::Expr::Identifier(name) => items.iter().find(|item| is_called(item, name)),
            _ => None,
        };
        let value_of = |key: &sql::Expr| item_of(key).and_then(expr_of).unwrap_or(key).clone();
        let mut keys: Vec<sql::Expr> = match &select.group_by {
            sql::GroupByExpr::All(_) => items.iter().filter_map(expr_of).cloned().collect(),
            sql::GroupByExpr::Expressions(keys, _) => {
                let sets = keys.iter().flat_map(|key| match key {
                    sql::Expr::Rollup(sets) | sql::Expr::Cube(sets) | sql::Expr::GroupingSets(sets) => {
                        sets.concat()
                    }
                    key => vec![key.clone()],
                });
                sets.map(|key| value_of(&key)).collect()
            }
        };
        keys.dedup();
        if !may_repeat(&Vec::from_iter(keys.into_iter().map(|key| vec![key]))) {
            return;
        }
        let mark = |expr: &mut sql::Expr| {
            if matches!(expr, sql::Expr::Cast { .. }) {
                *expr = self.mark(Site::Twin, std::mem::replace(expr, null()), span);
            }
            Ok::<(), Infallible>(())
        };
        let condition = select.selection.take();
        let (Ok(()), Ok(())) = (each_expression(select, mark), each_expression(order, mark));
        select.selection = condition;
    }

    pub(super) fn select_item(&self, item: &SelectItem) -> Result<sql::SelectItem> {
        Ok(match item {
            SelectItem::Expr(expr, None) => match &expr.kind {
                // A pseudo-column keeps its name.
                ExprKind::Column(parts) if self.pseudo_interval(parts).is_some() => {
                    self.item(self.expr(expr)?, "interval", expr.at.0)
                }
                // The key of a join is recognized before its value is marked.
                ExprKind::Column(_) => match self.named_if_merged(self.expr_kind(expr)?, expr.at.0) {
                    sql::SelectItem::UnnamedExpr(value) => {
                        sql::SelectItem::UnnamedExpr(self.marked(expr, value))
                    }
                    key => key,
                },
                _ => sql::SelectItem::UnnamedExpr(self.expr(expr)?),
            },
            SelectItem::Expr(expr, Some(alias)) => {
                sql::SelectItem::ExprWithAlias { expr: self.expr(expr)?, alias: self.ident(alias) }
            }
            SelectItem::Star(options, _) => sql::SelectItem::Wildcard(self.star_options(options)?),
            SelectItem::QualifiedStar(name, options) => sql::SelectItem::QualifiedWildcard(
                sql::SelectItemQualifiedWildcardKind::ObjectName(self.object_name(name)),
                self.star_options(options)?,
            ),
        })
    }

    fn star_options(&self, options: &StarOptions) -> Result<sql::WildcardAdditionalOptions> {
        let left_out =
            options.exclude.iter().flat_map(|(names, _)| names).chain(options.except.iter().flatten());
        let replaced = options.replace.iter().flatten().map(|(_, name, _)| name);
        let renamed = options.rename.iter().flat_map(|(names, _)| names).map(|(name, _)| name);
        left_out.chain(replaced).chain(renamed).for_each(|name| self.mention(&name.value));
        let one = |ident| sql::ObjectName::from(vec![self.ident(ident)]);
        let opt_exclude = match &options.exclude {
            Some((names, false)) => names.first().map(|name| sql::ExcludeSelectItem::Single(one(name))),
            Some((names, true)) => Some(sql::ExcludeSelectItem::Multiple(names.iter().map(one).collect())),
            None => None,
        };
        let opt_except = options.except.as_ref().and_then(|names| {
            let mut names = names.iter().map(|name| self.ident(name));
            Some(sql::ExceptSelectItem { first_element: names.next()?, additional_elements: names.collect() })
        });
        let replace = options.replace.as_ref().map(|items| {
            let items = items.iter().map(|(expr, name, explicit)| {
                let (expr, column_name) = (self.expr(expr)?, self.ident(name));
                Ok(Box::new(sql::ReplaceSelectElement { expr, column_name, as_keyword: *explicit }))
            });
            Ok(sql::ReplaceSelectItem { items: items.collect::<Result<_>>()? })
        });
        let opt_rename = options.rename.as_ref().and_then(|(items, parenthesised)| {
            let mut items = items
                .iter()
                .map(|(from, to)| sql::IdentWithAlias { ident: self.ident(from), alias: self.ident(to) });
            if *parenthesised {
                return Some(sql::RenameSelectItem::Multiple(items.collect()));
            }
            items.next().map(sql::RenameSelectItem::Single)
        });
        Ok(sql::WildcardAdditionalOptions {
            opt_ilike: options.ilike.clone().map(|pattern| sql::IlikeSelectItem { pattern }),
            opt_exclude,
            opt_except,
            opt_replace: replace.transpose()?,
            opt_rename,
            ..sql::WildcardAdditionalOptions::default()
        })
    }

    fn group_by(&self, group_by: &GroupBy, span: Span) -> Result<sql::GroupByExpr> {
        match group_by {
            GroupBy::All => Ok(sql::GroupByExpr::All(Vec::new())),
            GroupBy::Items(items) => {
                let mut items: Vec<_> =
                    items.iter().map(|item| self.grouping(item, span)).collect::<Result<_>>()?;
                // DataFusion merges repeated keys only where it multiplies sets; the empty set changes no product.
                if matches!(&items[..], [sql::Expr::Rollup(keys) | sql::Expr::Cube(keys)] if may_repeat(keys))
                {
                    items.push(sql::Expr::GroupingSets(vec![Vec::new()]));
                }
                Ok(sql::GroupByExpr::Expressions(items, Vec::new()))
            }
        }
    }

    fn grouping(&self, grouping: &Grouping, span: Span) -> Result<sql::Expr> {
        let sets = |items: &[Expr]| items.iter().map(|item| self.grouping_set(item)).collect::<Result<_>>();
        Ok(match grouping {
            Grouping::Expr(expr) => self.expr(expr)?,
            Grouping::Rollup(items) => sql::Expr::Rollup(sets(items)?),
            Grouping::Cube(items) => sql::Expr::Cube(sets(items)?),
            Grouping::Sets(items) => {
                let items = items.iter().map(|item| match item {
                    Grouping::Expr(expr) => self.grouping_set(expr),
                    _ => Err(LowerError::unsupported(
                        "ROLLUP, CUBE or GROUPING SETS within GROUPING SETS",
                        span,
                    )),
                });
                sql::Expr::GroupingSets(items.collect::<Result<_>>()?)
            }
        })
    }

    /// Lowers one grouping set: a list in parentheses, or one expression.
    fn grouping_set(&self, expr: &Expr) -> Result<Vec<sql::Expr>> {
        match &expr.kind {
            ExprKind::Row(items) => self.exprs(items),
            ExprKind::Nested(inner) => Ok(vec![self.expr(inner)?]),
            _ => Ok(vec![self.expr(expr)?]),
        }
    }
}
