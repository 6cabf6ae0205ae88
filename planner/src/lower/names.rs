//! The names that a query defines. Without its tables, only these can hide GQL's own.

use std::collections::HashSet;

use genomdb_grammar::ast::{
    Access, ArgumentValue, Expr, ExprKind, Ident, LiteralKind, Query, QueryBody, Select, SelectItem,
    TableFactor, TableKind, TableWithJoins,
};

use super::{
    Lower,
    value::{FIELD_COLUMNS, has_fields},
};
use crate::{FileCall, functions::consequences::CONSEQUENCES, names::table_name::name_of_file};

/// The names that a query defines, folded.
#[derive(Debug, Default)]
pub(crate) struct Names {
    columns: HashSet<String>,
    tables: HashSet<String>,
    /// Fields that are columns without a name of their own, in their own case: `NM` of `tags.NM`.
    fields: HashSet<String>,
    /// The aliases of `UNNEST(consequences(…))`, whose fields keep their case.
    consequences: HashSet<String>,
}

impl Names {
    /// Collects the names of a query and of the queries in its WITH and FROM.
    pub(super) fn from_query(query: &Query) -> Names {
        let mut names = Names::default();
        names.query(query);
        names
    }

    /// Whether the query gives a column this name.
    pub(super) fn has_column(&self, name: &str) -> bool {
        self.columns.contains(name)
    }

    /// Whether the query has a table of that name.
    pub(super) fn has_table(&self, name: &str) -> bool {
        self.tables.contains(name)
    }

    /// Whether a name stands for the entries of an annotation.
    pub(super) fn has_consequences(&self, name: &str) -> bool {
        self.consequences.contains(name)
    }

    fn column(&mut self, name: &Ident) {
        self.columns.insert(name.folded());
    }

    fn query(&mut self, query: &Query) {
        for cte in &query.ctes {
            self.tables.insert(cte.name.folded());
            cte.columns.iter().for_each(|name| self.column(name));
            self.query(&cte.query);
        }
        self.body(&query.body);
    }

    fn body(&mut self, body: &QueryBody) {
        match body {
            QueryBody::Select(select) => self.select(select),
            QueryBody::Nested(query) => self.query(query),
            QueryBody::Set { first, rest } => {
                self.body(first);
                rest.iter().for_each(|(_, body)| self.body(body));
            }
            QueryBody::Reshape(reshape) => self.factor(&reshape.table),
            QueryBody::Values(_) | QueryBody::Table(_) => {}
        }
    }

    fn select(&mut self, select: &Select) {
        for item in &select.items {
            match item {
                SelectItem::Expr(_, Some(alias)) => self.column(alias),
                SelectItem::Expr(expr, None) => self.fields.extend(field(expr)),
                _ => {}
            }
        }
        select.from.iter().for_each(|table| self.joined(table));
    }

    fn joined(&mut self, table: &TableWithJoins) {
        self.factor(&table.table);
        table.joins.iter().for_each(|join| self.factor(&join.table));
    }

    fn factor(&mut self, factor: &TableFactor) {
        if let Some(alias) = &factor.alias {
            self.tables.insert(alias.name.folded());
            alias.columns.iter().for_each(|(name, _)| self.column(name));
        }
        match &factor.kind {
            TableKind::Table(name, _) | TableKind::AsOf(name, _) => {
                self.tables.extend(name.last().map(Ident::folded))
            }
            TableKind::Query(query) => self.query(query),
            TableKind::OfSamples(table, query) => {
                self.factor(table);
                self.query(query);
            }
            TableKind::Nested(table) => self.joined(table),
            TableKind::File(file) => {
                self.tables.insert(name_of_file(&file.value));
            }
            TableKind::Function(name, arguments, _) => {
                self.tables
                    .extend(FileCall::from_call(name, arguments).map(|call| name_of_file(&call.address)));
                let tables = arguments.iter().filter_map(|argument| match &argument.value {
                    ArgumentValue::Expr(expr) => TableFactor::of_argument(expr),
                    _ => None,
                });
                // A bare name may be a column instead of a table.
                for table in
                    tables.filter(|own| matches!(own.kind, TableKind::Query(_) | TableKind::Function(..)))
                {
                    self.factor(&table);
                }
            }
            TableKind::Unnest(arrays, _) => {
                let is_of_entries = |array: &Expr| matches!(&array.kind, ExprKind::Function(call) if call.name.parts.iter().all(|name| name.is(CONSEQUENCES)));
                let alias = factor.alias.as_ref().filter(|_| arrays.iter().any(is_of_entries));
                self.consequences.extend(
                    alias.map(|alias| alias.columns.first().map_or(&alias.name, |(name, _)| name).folded()),
                );
            }
        }
    }
}

/// Returns the field that an expression names: `NM` for `tags.NM` and `tags['NM']`.
fn field(expr: &Expr) -> Option<String> {
    match &expr.kind {
        ExprKind::Column(parts) => {
            parts.split_last().filter(|(_, before)| has_fields(before)).map(|(last, _)| last.value.clone())
        }
        ExprKind::Access(base, path) => match (&base.kind, path.last()?) {
            (ExprKind::Column(parts), Access::Index(Expr { kind: ExprKind::Literal(index), .. }))
                if has_fields(parts) =>
            {
                match &index.kind {
                    LiteralKind::String(name) => Some(name.clone()),
                    _ => None,
                }
            }
            _ => None,
        },
        _ => None,
    }
}

impl Lower<'_> {
    /// Quotes a name that stands for a selected field, to keep its case: a query that selects `tags.NM` may
    /// order by `NM`.
    pub(super) fn implied(&self, parts: &[Ident]) -> Option<Vec<Ident>> {
        let last = parts.last()?;
        let is_field = last.quote.is_none()
            && last.value != last.folded()
            && self.names.fields.contains(&last.value)
            && !FIELD_COLUMNS.iter().any(|name| self.names.has_table(name))
            && !self.names.has_column(&last.folded());
        let mut parts = parts.to_vec();
        parts.last_mut().filter(|_| is_field)?.quote = Some('"');
        Some(parts)
    }
}
