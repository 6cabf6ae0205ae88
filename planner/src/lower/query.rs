//! Queries around their SELECT.

use datafusion::sql::sqlparser::ast as sql;
use datafusion::sql::{parser, resolve::resolve_table_references};
use genomdb_grammar::Span;
use genomdb_grammar::ast::{Limit, OrderBy, OrderItem, OrderOptions, Query, QueryBody, Values};

use super::{
    Lower, LowerError, Result,
    scope::Scope,
    syntax::{IntoQuery as _, all_of, number},
};
use crate::WarningCode;

/// Returns the tables that a query names, without those that it defines itself.
pub(super) fn tables_of(query: sql::Query) -> Vec<datafusion::common::TableReference> {
    let statement = parser::Statement::Statement(Box::new(sql::Statement::Query(Box::new(query))));
    resolve_table_references(&statement, true).map(|(tables, _)| tables).unwrap_or_default()
}

impl Lower<'_> {
    pub(super) fn query(&self, query: &Query) -> Result<sql::Query> {
        super::with_stack(|| {
            self.size.chain(query.pipes.len(), query.at.0, || self.apart(|| self.with(query)))
        })
    }

    /// Lowers a query without its WITH clause.
    pub(super) fn within_with(&self, query: &Query) -> Result<sql::Query> {
        let span = query.at.0;
        let mut lowered = match (&query.body, &query.order_by) {
            (QueryBody::Select(select), Some(OrderBy::Items(items))) => {
                let (select, order) = self.sorted_select(select, items)?;
                let order_by = sql::OrderBy { kind: sql::OrderByKind::Expressions(order), interpolate: None };
                sql::Query { order_by: Some(order_by), ..select.into_query() }
            }
            (body, order_by) => {
                let body = self.body(body, span)?;
                self.from.take();
                let order_by =
                    order_by.as_ref().map(|order_by| self.order_by(order_by, &body, span)).transpose()?;
                sql::Query { order_by, ..body.into_query() }
            }
        };
        self.from.take();
        lowered.limit_clause = self.limit(&query.limit, span)?;
        self.pipes(lowered, &query.pipes, span)
    }

    pub(super) fn body(&self, body: &QueryBody, span: Span) -> Result<sql::SetExpr> {
        Ok(match body {
            QueryBody::Select(select) => sql::SetExpr::Select(Box::new(self.select(select)?)),
            QueryBody::Values(values) => sql::SetExpr::Values(self.values(values)?),
            QueryBody::Nested(query) => sql::SetExpr::Query(Box::new(self.query(query)?)),
            QueryBody::Reshape(reshape) => sql::SetExpr::Select(Box::new(self.reshape(reshape)?)),
            QueryBody::Table(name) => sql::SetExpr::Select(Box::new(all_of(self.named_table(name)?))),
            QueryBody::Set { first, rest } => self.size.chain(rest.len(), span, || {
                let mut left = self.body(first, span)?;
                let others = rest.iter().map(|(operator, body)| Ok((*operator, self.body(body, span)?)));
                let mut others = others.collect::<Result<Vec<_>>>()?;
                self.unite_variants(&mut left, &mut others, span)?;
                others
                    .into_iter()
                    .try_fold(left, |left, (operator, right)| self.set_operation(left, operator, right, span))
            })?,
        })
    }

    fn values(&self, values: &Values) -> Result<sql::Values> {
        let rows = values.rows.iter().map(|row| Ok(sql::Parens::with_empty_span(self.exprs(row)?)));
        Ok(sql::Values {
            explicit_row: values.row_word,
            value_keyword: false,
            rows: rows.collect::<Result<_>>()?,
        })
    }

    fn order_by(&self, order_by: &OrderBy, body: &sql::SetExpr, span: Span) -> Result<sql::OrderBy> {
        let kind = match (order_by, &self.scope) {
            // ALL becomes the number of each column: the planner's own ALL orders by columns of tables, and
            // not at all after UNION.
            (OrderBy::All(options), Some(scope)) => {
                let columns = self.columns_of(scope, body.clone(), span)?;
                let items = (1..=columns.len()).map(|position| sql::OrderByExpr {
                    expr: number(position),
                    options: order_options(*options),
                    with_fill: None,
                });
                sql::OrderByKind::Expressions(items.collect())
            }
            (OrderBy::All(options), None) => sql::OrderByKind::All(order_options(*options)),
            (OrderBy::Items(items), _) => {
                let frame =
                    |scope: &Scope<'_>| Ok(self.frame(scope.plan(body.clone(), span)?.schema()).open());
                sql::OrderByKind::Expressions(self.within(frame, || self.order_keys(items))?)
            }
        };
        Ok(sql::OrderBy { kind, interpolate: None })
    }

    pub(super) fn order_keys(&self, items: &[OrderItem]) -> Result<Vec<sql::OrderByExpr>> {
        items.iter().map(|item| self.order_item(item)).collect()
    }

    pub(super) fn order_item(&self, item: &OrderItem) -> Result<sql::OrderByExpr> {
        if item.options == (OrderOptions { ascending: Some(false), nulls_first: None }) {
            self.watch(WarningCode::NullsFirst, item.expr.at.0);
        }
        Ok(sql::OrderByExpr {
            expr: self.expr(&item.expr)?,
            options: order_options(item.options),
            with_fill: None,
        })
    }

    pub(super) fn limit(&self, limit: &Limit, span: Span) -> Result<Option<sql::LimitClause>> {
        let count = match (&limit.limit, &limit.fetch) {
            (_, Some((_, true, _))) => {
                return Err(LowerError::unsupported("FETCH of a PERCENT of the rows", span));
            }
            (_, Some((.., true))) => return Err(LowerError::unsupported("FETCH … WITH TIES", span)),
            (Some(limit), _) | (None, Some((Some(limit), ..))) => Some(self.integer(limit)?),
            (None, Some((None, ..))) => Some(number(1)),
            (None, None) => None,
        };
        let offset = limit.offset.as_ref().map(|offset| self.integer(offset)).transpose()?;
        Ok(match (count, offset) {
            (None, None) => None,
            (Some(count), Some(offset)) if limit.comma => {
                Some(sql::LimitClause::OffsetCommaLimit { offset, limit: count })
            }
            (count, offset) => Some(sql::LimitClause::LimitOffset {
                limit: count,
                offset: offset.map(|value| sql::Offset {
                    value,
                    rows: match limit.offset_rows {
                        Some(true) => sql::OffsetRows::Rows,
                        Some(false) => sql::OffsetRows::Row,
                        None => sql::OffsetRows::None,
                    },
                }),
                limit_by: Vec::new(),
            }),
        })
    }
}

fn order_options(options: OrderOptions) -> sql::OrderByOptions {
    let sort = |ascending| if ascending { sql::OrderBySort::Asc } else { sql::OrderBySort::Desc };
    sql::OrderByOptions { sort: options.ascending.map(sort), nulls_first: options.nulls_first }
}
