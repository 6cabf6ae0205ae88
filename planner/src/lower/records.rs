//! Table functions that write the records of variants anew: `normalize(t, reference => 'r')` and
//! `split_multiallelic(t)`.
//!
//! Each becomes a query on its table, so that it reads only the columns that are asked for:
//!
//! | function | query |
//! |---|---|
//! | `normalize` | `SELECT …, r.ref, r.alt FROM (SELECT *, left_aligned('r', chrom, start, "end", ref, alt) AS r FROM t)` |
//! | `split_multiallelic` | `SELECT …, alt[n:n], split_fields(info, n, …) FROM (SELECT *, unnest(generate_series(1, cardinality(alt))) AS n FROM t)` |

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::{
    Span,
    ast::{Argument, ArgumentValue, TableFactor, TableKind},
};

use super::{
    Lower, LowerError, Result, ScopeColumn, call::cast, column_name::all_columns, query::plain_query,
    scope::Scope, select::empty_select,
};
use crate::{
    WarningCode,
    column_metadata::field_numbers::FieldNumbers,
    functions::{left_aligned::LEFT_ALIGNED, split_fields::SPLIT_FIELDS},
};

/// The column that the inner query adds: the record anew, or the number of the allele.
const ADDED: &str = "__added";

impl Lower<'_> {
    /// Lowers one of these table functions; `None` for any other table.
    pub(super) fn records_anew(&self, factor: &TableFactor) -> Result<Option<sql::TableFactor>> {
        let TableKind::Function(name, arguments, false) = &factor.kind else { return Ok(None) };
        let [function] = name.parts.as_slice() else { return Ok(None) };
        let normalizes = function.is("normalize");
        if factor.lateral || !(normalizes || function.is("split_multiallelic")) {
            return Ok(None);
        }
        let span = factor.at.0;
        let [table, rest @ ..] = arguments.as_slice() else {
            return Err(LowerError::unsupported(usage(normalizes), span));
        };
        let named = match (&table.value, &table.name) {
            (ArgumentValue::Expr(expr), None) => TableFactor::of_argument(expr),
            _ => None,
        };
        let Some(table) = named else {
            return Err(LowerError::unsupported(usage(normalizes), table.at.0));
        };
        let table = self.factor(&table)?;
        // Without the columns, the names of the tables are all that is asked for.
        let Some(scope) = &self.scope else {
            self.note_reference(rest.first());
            return Ok(Some(table));
        };
        let select = match rest {
            [reference] if normalizes && is_reference(reference) => {
                self.normalized(table, reference, scope, span)?
            }
            [] if !normalizes => self.split(table, scope, span)?,
            _ => return Err(LowerError::unsupported(usage(normalizes), span)),
        };
        let alias = match &factor.alias {
            Some(alias) => self.alias(alias)?,
            None => {
                sql::TableAlias { explicit: true, name: self.ident(function), columns: Vec::new(), at: None }
            }
        };
        Ok(Some(derived(select, Some(alias))))
    }

    fn normalized(
        &self,
        table: sql::TableFactor,
        reference: &Argument,
        scope: &Scope<'_>,
        span: Span,
    ) -> Result<sql::Select> {
        let ArgumentValue::Expr(reference) = &reference.value else {
            return Err(LowerError::unsupported(usage(true), span));
        };
        let arguments = ["chrom", "start", "end", "ref", "alt"].map(|name| self.column_named(name, span));
        let arguments = std::iter::once(self.expr(reference)?).chain(arguments).collect();
        let (columns, inner) =
            self.with_added(table, self.call(LEFT_ALIGNED, arguments, span), scope, span)?;
        let field = |name: &str| {
            let name = sql::Expr::Value(self.text_value(name, span));
            self.call("get_field", vec![self.column_named(ADDED, span), name], span)
        };
        let mut select = empty_select();
        select.from = vec![sql::TableWithJoins { relation: inner, joins: Vec::new() }];
        select.projection = columns
            .iter()
            .map(|column| {
                let expr = match column.name.as_str() {
                    name @ ("start" | "end" | "pos" | "ref" | "alt") => field(name),
                    name => self.column_named(name, span),
                };
                sql::SelectItem::ExprWithAlias { expr, alias: self.made(&column.name, span) }
            })
            .collect();
        Ok(select)
    }

    fn split(&self, table: sql::TableFactor, scope: &Scope<'_>, span: Span) -> Result<sql::Select> {
        self.watch(WarningCode::FieldLength, span);
        let one = || sql::Expr::Value(sql::Value::Number("1".to_owned(), false).into());
        let count = || {
            cast(
                self.call("cardinality", vec![self.column_named("alt", span)], span),
                sql::DataType::BigInt(None),
            )
        };
        // A record without other alleles stays.
        let places = self.call(
            "generate_series",
            vec![one(), self.call("greatest", vec![count(), one()], span)],
            span,
        );
        let (columns, inner) =
            self.with_added(table, self.call("unnest", vec![places], span), scope, span)?;
        let mut select = empty_select();
        select.from = vec![sql::TableWithJoins { relation: inner, joins: Vec::new() }];
        let place = || self.column_named(ADDED, span);
        let has_source = columns.iter().any(|column| column.name == "source");
        for column in &columns {
            let value = self.column_named(&column.name, span);
            let numbers = numbers(column, scope)
                .map_err(|error| LowerError::Unplanned { error: error.into(), span })?;
            let expr = match numbers {
                Some(numbers) => {
                    let text = sql::Expr::Value(self.text_value(&numbers.to_string(), span));
                    let mut arguments = vec![value, place(), count(), text];
                    arguments.extend(
                        (has_source && numbers.depend_on_source()).then(|| self.column_named("source", span)),
                    );
                    self.call(SPLIT_FIELDS, arguments, span)
                }
                None if column.name == "alt" => self.call("array_slice", vec![value, place(), place()], span),
                None => value,
            };
            select
                .projection
                .push(sql::SelectItem::ExprWithAlias { expr, alias: self.made(&column.name, span) });
        }
        Ok(select)
    }

    /// Returns the columns of a table of variants, and the table with one more.
    fn with_added(
        &self,
        table: sql::TableFactor,
        added: sql::Expr,
        scope: &Scope<'_>,
        span: Span,
    ) -> Result<(Vec<ScopeColumn>, sql::TableFactor)> {
        let mut select = empty_select();
        select.from = vec![sql::TableWithJoins { relation: table, joins: Vec::new() }];
        let columns = self.columns_of(scope, all_columns(&select.from), span)?;
        if !["chrom", "start", "end", "pos", "ref", "alt"]
            .iter()
            .all(|name| columns.iter().any(|column| column.name == *name))
        {
            return Err(LowerError::unsupported(
                "a table here that lacks one of chrom, start, end, pos, ref and alt",
                span,
            ));
        }
        let all =
            columns.iter().map(|column| sql::SelectItem::UnnamedExpr(self.column_named(&column.name, span)));
        let added = sql::SelectItem::ExprWithAlias { expr: added, alias: self.made(ADDED, span) };
        select.projection = all.chain([added]).collect();
        Ok((columns, derived(select, None)))
    }

    pub(super) fn column_named(&self, name: &str, span: Span) -> sql::Expr {
        sql::Expr::Identifier(self.made(name, span))
    }
}

const fn usage(normalizes: bool) -> &'static str {
    if normalizes {
        "normalize without a table and a reference, as `normalize(t, reference => 'grch38')`,"
    } else {
        "split_multiallelic with anything but a table, as `split_multiallelic(t)`,"
    }
}

fn is_reference(argument: &Argument) -> bool {
    argument.name.as_ref().is_none_or(|(name, _)| name.is("reference"))
}

pub(super) fn derived(select: sql::Select, alias: Option<sql::TableAlias>) -> sql::TableFactor {
    let subquery = Box::new(plain_query(sql::SetExpr::Select(Box::new(select))));
    sql::TableFactor::Derived { lateral: false, subquery, alias, sample: None }
}

/// Returns the numbers of the fields of a column that holds INFO or FORMAT; `None` for any other column.
fn numbers(column: &ScopeColumn, scope: &Scope<'_>) -> datafusion::common::Result<Option<FieldNumbers>> {
    let origins = match &column.metadata {
        Some(metadata) if metadata.definitions.is_some() => vec![metadata.clone()],
        // A UNION of several tables has the metadata of none of them.
        _ if ["info", "format", "genotypes"].contains(&column.name.as_str()) => {
            scope.binder().metadata_by_name(&column.name)
        }
        _ => return Ok(None),
    };
    let mut text = String::new();
    for definitions in origins.iter().filter_map(|metadata| metadata.definitions.as_ref()) {
        text += &definitions.numbers()?.to_string();
    }
    Ok(Some(FieldNumbers::parse(&text).with_reserved()))
}
