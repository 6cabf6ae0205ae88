//! SELECT and its clauses.

use std::{
    collections::{BTreeSet, HashSet},
    convert::Infallible,
};

use datafusion::sql::sqlparser::ast as sql;
use datafusion::sql::sqlparser::ast::helpers::attached_token::AttachedToken;
use genomdb_grammar::Span;
use genomdb_grammar::ast::{
    Distinct, Expr, ExprKind, GroupBy, Grouping, Name, Select, SelectItem, StarOptions,
};

use super::{Lower, LowerError, Result};
use crate::expressions::each_expression;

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

/// A SELECT of nothing.
pub(super) fn empty_select() -> sql::Select {
    sql::Select {
        select_token: AttachedToken::empty(),
        optimizer_hints: Vec::new(),
        distinct: None,
        select_modifiers: None,
        top: None,
        top_before_distinct: false,
        projection: Vec::new(),
        exclude: None,
        into: None,
        from: Vec::new(),
        lateral_views: Vec::new(),
        prewhere: None,
        selection: None,
        connect_by: Vec::new(),
        group_by: sql::GroupByExpr::Expressions(Vec::new(), Vec::new()),
        cluster_by: Vec::new(),
        distribute_by: Vec::new(),
        sort_by: Vec::new(),
        having: None,
        named_window: Vec::new(),
        qualify: None,
        window_before_qualify: false,
        value_table_mode: None,
        flavor: sql::SelectFlavor::Standard,
    }
}

/// `SELECT * FROM …`
pub(super) fn all_of(relation: sql::TableFactor) -> sql::Select {
    let mut select = empty_select();
    select.projection = vec![sql::SelectItem::Wildcard(sql::WildcardAdditionalOptions::default())];
    select.from = vec![sql::TableWithJoins { relation, joins: Vec::new() }];
    select
}

impl Lower<'_> {
    /// `SELECT * FROM table`
    pub(super) fn whole_table(&self, table: &Name) -> sql::Select {
        all_of(self.plain_table(table))
    }

    pub(super) fn select(&self, select: &Select) -> Result<sql::Select> {
        let outside = self.names_windows.replace(false);
        let mut lowered = empty_select();
        lowered.flavor = match (select.from_first, select.select_word) {
            (false, _) => sql::SelectFlavor::Standard,
            (true, true) => sql::SelectFlavor::FromFirst,
            (true, false) => sql::SelectFlavor::FromFirstNoSelect,
        };
        self.merged_keys.take();
        lowered.from = select.from.iter().map(|table| self.joined(table)).collect::<Result<_>>()?;
        let with_source = self.add_sources(&mut lowered.from, select.at.0)?;
        lowered.distinct = match &select.distinct {
            None => None,
            Some(Distinct::All) => Some(sql::Distinct::All),
            Some(Distinct::Distinct) => Some(sql::Distinct::Distinct),
            Some(Distinct::On(keys)) => Some(sql::Distinct::On(self.exprs(keys)?)),
        };
        lowered.projection = self.projection(select, &lowered.from, &with_source)?;
        if !with_source.is_empty() || self.has_outer_keys() {
            lowered.flavor = sql::SelectFlavor::Standard;
        }
        lowered.selection = select.predicate.as_ref().map(|expr| self.expr(expr)).transpose()?;
        // DataFusion itself finds aliases in the other clauses.
        self.items.take();
        if let Some(group_by) = &select.group_by {
            lowered.group_by = self.group_by(group_by, select.at.0)?;
        }
        lowered.having = select.having.as_ref().map(|expr| self.expr(expr)).transpose()?;
        lowered.qualify = select.qualify.as_ref().map(|expr| self.expr(expr)).transpose()?;
        lowered.window_before_qualify = select.windows_first;
        lowered.named_window = self.named_windows(&select.windows, select.at.0)?;
        if self.names_windows.replace(outside) {
            let (known, span) = (std::mem::take(&mut lowered.named_window), select.at.0);
            self.write_windows_out(&mut lowered.projection, &known, span)?;
            self.write_windows_out(&mut lowered.qualify, &known, span)?;
            self.write_windows_out(&mut lowered.distinct, &known, span)?;
            lowered.named_window = known;
        }
        Ok(lowered)
    }

    /// The items of a SELECT. No star stands for the `source` that the tables `with_source` were given.
    fn projection(
        &self,
        select: &Select,
        from: &[sql::TableWithJoins],
        with_source: &[String],
    ) -> Result<Vec<sql::SelectItem>> {
        let is_written_out =
            |options: &StarOptions| *options != StarOptions::default() || !with_source.is_empty();
        let has_keys = self.has_outer_keys();
        // The planner would make `FROM t` a table without columns.
        if select.from_first
            && !select.select_word
            && let Some(scope) = &self.scope
        {
            return match with_source {
                [] if !has_keys => {
                    Ok(vec![sql::SelectItem::Wildcard(sql::WildcardAdditionalOptions::default())])
                }
                _ => self.star(scope, None, (&StarOptions::default(), with_source), (from, select.at.0)),
            };
        }
        let mut items = Vec::with_capacity(select.items.len());
        let mut aliases = self.aliases(select, from)?.into_iter();
        for item in &select.items {
            let alias = aliases.next().flatten();
            match (item, &self.scope) {
                (SelectItem::Star(options, at), Some(scope)) if has_keys || is_written_out(options) => {
                    items.extend(self.star(scope, None, (options, with_source), (from, at.0))?);
                }
                (SelectItem::QualifiedStar(name, options), Some(scope)) if is_written_out(options) => {
                    items.extend(self.star(scope, Some(name), (options, with_source), (from, name.at.0))?);
                }
                (SelectItem::Expr(expr, own), _) => {
                    let lowered = self.for_each_column((expr, own.as_ref()), from, || match alias {
                        Some(alias) => {
                            let alias = self.made(&alias, expr.at.0);
                            Ok(sql::SelectItem::ExprWithAlias { expr: self.expr(expr)?, alias })
                        }
                        None => self.select_item(item),
                    })?;
                    lowered.iter().filter(|_| own.is_some()).for_each(|item| self.note_alias(item));
                    items.extend(lowered);
                }
                _ => items.push(self.select_item(item)?),
            }
        }
        // A star may stand for no column next to other items.
        if items.is_empty() && !select.items.is_empty() {
            return Err(LowerError::EmptyStar { span: select.at.0 });
        }
        Ok(items)
    }

    pub(super) fn select_item(&self, item: &SelectItem) -> Result<sql::SelectItem> {
        Ok(match item {
            SelectItem::Expr(expr, None) => match &expr.kind {
                // A pseudo-column keeps its name.
                ExprKind::Column(parts) if self.pseudo_interval(parts).is_some() => {
                    let alias = self.made("interval", expr.at.0);
                    sql::SelectItem::ExprWithAlias { expr: self.expr(expr)?, alias }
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
