//! `*` and `t.*` with EXCLUDE, REPLACE, RENAME and ILIKE: written out, column by column.

use arrow::{array::StringArray, compute::kernels::comparison::ilike};
use datafusion::{common::TableReference, sql::sqlparser::ast as sql};
use genomdb_grammar::{
    Span,
    ast::{Ident, Name, StarOptions},
};

use super::{Lower, LowerError, Result, resolve::dotted, scope::Scope, syntax::all_columns};
use crate::bind::scope_column::ScopeColumn;

impl Lower<'_> {
    /// The columns that a star stands for, in the order of their tables.
    pub(super) fn star(
        &self,
        scope: &Scope<'_>,
        table: Option<&Name>,
        (options, with_source): (&StarOptions, &[String]),
        (from, span): (&[sql::TableWithJoins], Span),
    ) -> Result<Vec<sql::SelectItem>> {
        let items = self.aliased_star(scope, table, (options, with_source), (from, span))?;
        // Without aliases, two tables may have columns of one name.
        let is_plain = *options == StarOptions::default();
        let plain = |item| match item {
            sql::SelectItem::ExprWithAlias { expr, .. } if is_plain => self.named_if_merged(expr, span),
            item => item,
        };
        Ok(items.into_iter().map(plain).collect())
    }

    /// As [`Self::star`], with the name of each column as its alias.
    pub(super) fn aliased_star(
        &self,
        scope: &Scope<'_>,
        table: Option<&Name>,
        (options, with_source): (&StarOptions, &[String]),
        (from, span): (&[sql::TableWithJoins], Span),
    ) -> Result<Vec<sql::SelectItem>> {
        let mut select = all_columns(from);
        if let Some(table) = table {
            let table = sql::SelectItemQualifiedWildcardKind::ObjectName(self.object_name(table));
            select.projection = vec![sql::SelectItem::QualifiedWildcard(table, Default::default())];
        }
        let mut columns = self.columns_of(scope, select, span)?;
        columns.retain(|ScopeColumn { name, table, .. }| {
            let is_given = |alias: &String| table.as_ref().is_some_and(|table| table.table() == alias);
            name != crate::FileCall::SOURCE || !with_source.iter().any(is_given)
        });
        let options = &resolved(options, &columns)?;
        let columns = match table {
            None => self.with_merged_keys(columns, span),
            Some(_) => {
                columns.iter().map(|column| (column.clone(), self.scope_column(column, span))).collect()
            }
        };
        let names = StringArray::from_iter_values(columns.iter().map(|(column, _)| column.name.as_str()));
        let like = match &options.ilike {
            Some(pattern) => ilike(&names, &StringArray::new_scalar(pattern.as_str())).ok(),
            None => None,
        };
        let is_like = |position: usize| like.as_ref().is_none_or(|like| like.value(position));
        let kept = columns
            .iter()
            .enumerate()
            .filter(|(position, (column, _))| is_like(*position) && !is_left_out(options, column));
        kept.map(|(_, column)| self.star_item(options, column, span)).collect()
    }

    fn star_item(
        &self,
        options: &StarOptions,
        (column, value): &(ScopeColumn, sql::Expr),
        span: Span,
    ) -> Result<sql::SelectItem> {
        let replaced = options.replace.iter().flatten().find(|(_, name, _)| is(name, column));
        let renamed = options.rename.iter().flat_map(|(names, _)| names).find(|(name, _)| is(name, column));
        let expr = match replaced {
            Some((expr, ..)) => self.expr(expr)?,
            None => value.clone(),
        };
        let alias = match renamed {
            Some((_, name)) => self.ident(name),
            None => self.made(&column.name, span),
        };
        Ok(sql::SelectItem::ExprWithAlias { expr, alias })
    }

    /// A column by its full name.
    pub(super) fn scope_column(&self, column: &ScopeColumn, span: Span) -> sql::Expr {
        self.full_name(column.table.as_ref(), &column.name, span)
    }

    pub(super) fn full_name(&self, table: Option<&TableReference>, name: &str, span: Span) -> sql::Expr {
        let parts = table.iter().flat_map(|table| [table.catalog(), table.schema(), Some(table.table())]);
        dotted(parts.flatten().chain([name]).map(|part| self.made(part, span)).collect())
    }
}

fn is(name: &Ident, column: &ScopeColumn) -> bool {
    name.folded() == column.name
}

fn is_left_out(options: &StarOptions, column: &ScopeColumn) -> bool {
    let excluded = options.exclude.iter().flat_map(|(names, _)| names);
    excluded.chain(options.except.iter().flatten()).any(|name| is(name, column))
}

/// Returns the options with the exact names of the star's columns; an unknown name is an error.
fn resolved(options: &StarOptions, columns: &[ScopeColumn]) -> Result<StarOptions> {
    let mut options = options.clone();
    let excluded =
        options.exclude.iter_mut().flat_map(|(names, _)| names).chain(options.except.iter_mut().flatten());
    let replaced = options.replace.iter_mut().flatten().map(|(_, name, _)| name);
    let renamed = options.rename.iter_mut().flat_map(|(names, _)| names).map(|(name, _)| name);
    for name in excluded.chain(replaced).chain(renamed) {
        let Some(column) = ScopeColumn::find(columns, name) else {
            return Err(LowerError::NotInStar { name: name.folded(), span: name.at.0 });
        };
        (name.value, name.quote) = (column.name.clone(), Some('"'));
    }
    Ok(options)
}
