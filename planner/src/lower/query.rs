//! Queries around their SELECT.

use datafusion::sql::sqlparser::ast as sql;
use datafusion::sql::sqlparser::ast::helpers::attached_token::AttachedToken;
use datafusion::sql::{parser, resolve::resolve_table_references};
use genomdb_grammar::Span;
use genomdb_grammar::ast::{Cte, Limit, OrderBy, OrderItem, OrderOptions, Query, QueryBody, Values};

use super::{Lower, LowerError, Result, scope::Scope};
use crate::WarningCode;

/// A query that is nothing but its body.
pub(super) fn plain_query(body: sql::SetExpr) -> sql::Query {
    sql::Query {
        with: None,
        body: Box::new(body),
        order_by: None,
        limit_clause: None,
        fetch: None,
        locks: Vec::new(),
        for_clause: None,
        settings: None,
        format_clause: None,
        pipe_operators: Vec::new(),
    }
}

/// Returns the tables that a query names, without those that it defines itself.
pub(super) fn tables_of(query: sql::Query) -> Vec<datafusion::common::TableReference> {
    let statement = parser::Statement::Statement(Box::new(sql::Statement::Query(Box::new(query))));
    resolve_table_references(&statement, true).map(|(tables, _)| tables).unwrap_or_default()
}

impl Lower<'_> {
    pub(super) fn query(&self, query: &Query) -> Result<sql::Query> {
        super::with_stack(|| {
            self.size.chain(query.pipes.len(), query.at.0, || self.apart(|| self.query_parts(query)))
        })
    }

    fn query_parts(&self, query: &Query) -> Result<sql::Query> {
        let with = self.with(query)?;
        let lowered = self.within_with(query);
        if with.is_some() {
            self.leave_with();
        }
        Ok(sql::Query { with, ..lowered? })
    }

    /// The WITH clause; what is lowered after it may name its queries.
    fn with(&self, query: &Query) -> Result<Option<sql::With>> {
        if query.ctes.is_empty() {
            return Ok(None);
        }
        let mut with = sql::With {
            with_token: AttachedToken::empty(),
            recursive: query.recursive,
            cte_tables: Vec::with_capacity(query.ctes.len()),
        };
        self.enter_with(with.clone());
        for cte in &query.ctes {
            let cte = self.cte(cte, query.recursive)?;
            self.add_to_with(&cte);
            with.cte_tables.push(cte);
        }
        Ok(Some(with))
    }

    /// A query without its WITH clause.
    fn within_with(&self, query: &Query) -> Result<sql::Query> {
        let mut lowered = plain_query(self.body(&query.body, query.at.0)?);
        self.keep_keys_for_order(&lowered.body);
        if let Some(order_by) = &query.order_by {
            lowered.order_by = Some(self.order_by(order_by, &lowered.body, query.at.0)?);
        }
        self.merged_keys.take();
        lowered.limit_clause = self.limit(&query.limit, query.at.0)?;
        let pipes = query.pipes.iter().map(|pipe| self.pipe(pipe, query.at.0));
        lowered.pipe_operators = pipes.collect::<Result<_>>()?;
        Ok(lowered)
    }

    fn cte(&self, cte: &Cte, recursive: bool) -> Result<sql::Cte> {
        let columns = cte.columns.iter();
        let columns =
            columns.map(|name| sql::TableAliasColumnDef { name: self.ident(name), data_type: None });
        let is_shared =
            |scope: &&Scope<'_>| scope.binder().add_cte(cte.name.folded(), scope.in_statement(cte.name.at.0));
        let materialized = self.scope.as_ref().filter(is_shared).map_or(cte.materialized, |_| Some(true));
        let query = || if recursive { self.recursive(cte) } else { self.query(&cte.query) };
        Ok(sql::Cte {
            alias: sql::TableAlias {
                explicit: false,
                name: self.ident(&cte.name),
                columns: columns.collect(),
                at: None,
            },
            query: Box::new(self.size.cte(&cte.name, materialized == Some(true), query)?),
            from: None,
            materialized: materialized.map(|materialized| {
                if materialized {
                    sql::CteAsMaterialized::Materialized
                } else {
                    sql::CteAsMaterialized::NotMaterialized
                }
            }),
            closing_paren_token: AttachedToken::empty(),
        })
    }

    /// Lowers a query of WITH RECURSIVE. Of a UNION there, the planner reads only the two sides.
    fn recursive(&self, cte: &Cte) -> Result<sql::Query> {
        let query = self.query(&cte.query)?;
        let has_more = query.with.is_some()
            || query.order_by.is_some()
            || query.limit_clause.is_some()
            || !query.pipe_operators.is_empty();
        if self.scope.is_none() || !has_more || !matches!(*query.body, sql::SetExpr::SetOperation { .. }) {
            return Ok(query);
        }
        let tables = tables_of(query.clone());
        let name = cte.name.folded();
        if tables.iter().any(|table| table.schema().is_none() && table.table() == name) {
            let what = "WITH, ORDER BY, LIMIT or OFFSET in a recursive query";
            return Err(LowerError::unsupported(what, cte.query.at.0));
        }
        Ok(plain_query(sql::SetExpr::Query(Box::new(query))))
    }

    fn body(&self, body: &QueryBody, span: Span) -> Result<sql::SetExpr> {
        Ok(match body {
            QueryBody::Select(select) => sql::SetExpr::Select(Box::new(self.select(select)?)),
            QueryBody::Values(values) => sql::SetExpr::Values(self.values(values)?),
            QueryBody::Nested(query) => sql::SetExpr::Query(Box::new(self.query(query)?)),
            QueryBody::Reshape(reshape) => sql::SetExpr::Select(Box::new(self.reshape(reshape)?)),
            QueryBody::Table(name) => {
                self.size.count_table(name)?;
                sql::SetExpr::Select(Box::new(self.whole_table(name)))
            }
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
                let items = (1..=columns.len()).map(|number| sql::OrderByExpr {
                    expr: sql::Expr::Value(sql::Value::Number(number.to_string(), false).into()),
                    options: order_options(*options),
                    with_fill: None,
                });
                sql::OrderByKind::Expressions(items.collect())
            }
            (OrderBy::All(options), None) => sql::OrderByKind::All(order_options(*options)),
            (OrderBy::Items(items), _) => {
                let names_windows = self.names_windows.replace(false);
                let items = items.iter().map(|item| self.order_item(item));
                let mut items = items.collect::<Result<Vec<_>>>()?;
                if let (true, sql::SetExpr::Select(select)) =
                    (self.names_windows.replace(names_windows), body)
                {
                    self.write_windows_out(&mut items, &select.named_window, span)?;
                }
                sql::OrderByKind::Expressions(items)
            }
        };
        Ok(sql::OrderBy { kind, interpolate: None })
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
        let number = match (&limit.limit, &limit.fetch) {
            (_, Some((_, true, _))) => {
                return Err(LowerError::unsupported("FETCH of a PERCENT of the rows", span));
            }
            (_, Some((.., true))) => return Err(LowerError::unsupported("FETCH … WITH TIES", span)),
            (Some(limit), _) | (None, Some((Some(limit), ..))) => Some(self.integer(limit)?),
            (None, Some((None, ..))) => {
                Some(sql::Expr::Value(sql::Value::Number("1".to_owned(), false).into()))
            }
            (None, None) => None,
        };
        let offset = limit.offset.as_ref().map(|offset| self.integer(offset)).transpose()?;
        Ok(match (number, offset) {
            (None, None) => None,
            (Some(number), Some(offset)) if limit.comma => {
                Some(sql::LimitClause::OffsetCommaLimit { offset, limit: number })
            }
            (number, offset) => Some(sql::LimitClause::LimitOffset {
                limit: number,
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
