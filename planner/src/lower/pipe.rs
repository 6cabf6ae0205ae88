//! `|> …`, the steps after a query.

use std::sync::Arc;

use datafusion::{common::DFSchemaRef, logical_expr::LogicalPlan, sql::sqlparser::ast as sql};
use genomdb_grammar::{
    Span,
    ast::{OrderBy, Pipe, SelectItem},
};

use super::{
    Lower, LowerError, Result,
    query::plain_query,
    scope::{Scope, alone},
    select::all_of,
    set_operation::{set_operator, set_quantifier},
};

impl Lower<'_> {
    /// Adds steps to a query.
    pub(super) fn pipes(&self, mut query: sql::Query, pipes: &[Pipe], span: Span) -> Result<sql::Query> {
        let Some(scope) = &self.scope else {
            query.pipe_operators = pipes.iter().map(|pipe| self.pipe(pipe, span)).collect::<Result<_>>()?;
            return Ok(query);
        };
        // The columns of the query, which are planned again only after a step that changes them.
        let mut known: Option<DFSchemaRef> = None;
        for pipe in pipes {
            if !matches!(pipe, Pipe::Where(_) | Pipe::OrderBy(_) | Pipe::Limit(_)) {
                (query, known) =
                    (self.with_other_columns(scope, scope.plan(query, span)?, pipe, span)?, None);
                continue;
            }
            let schema =
                known.map_or_else(|| Ok(Arc::clone(scope.plan(query.clone(), span)?.schema())), Ok)?;
            let frame = if matches!(pipe, Pipe::OrderBy(_)) {
                self.frame(&schema).open()
            } else {
                self.frame(&schema)
            };
            query.pipe_operators.push(self.within(|_| Ok(frame), || self.pipe(pipe, span))?);
            known = Some(schema);
        }
        Ok(query)
    }

    /// Returns the query of a step that changes the columns of its input.
    fn with_other_columns(
        &self,
        scope: &Scope<'_>,
        input: LogicalPlan,
        pipe: &Pipe,
        span: Span,
    ) -> Result<sql::Query> {
        let from = [alone(scope.binder().table_of(input.clone()))];
        if let Pipe::Join(join) = pipe {
            let [left] = from;
            return Ok(self.query_of(
                scope,
                scope.plan_from(&[self.join_to(left, join, false)?], span)?,
                span,
            ));
        }
        let step = match pipe {
            Pipe::Set(..) => self.pipe(pipe, span)?,
            _ => self.within_from((&from, span), || self.pipe(pipe, span))?,
        };
        self.from.take();
        let [rows] = from;
        let mut select = all_of(rows.relation);
        match step {
            sql::PipeOperator::Select { exprs } => select.projection = exprs,
            sql::PipeOperator::Extend { exprs } => select.projection.extend(exprs),
            step => {
                return Ok(sql::Query { pipe_operators: vec![step], ..self.query_of(scope, input, span) });
            }
        }
        Ok(plain_query(sql::SetExpr::Select(Box::new(select))))
    }

    fn pipe(&self, pipe: &Pipe, span: Span) -> Result<sql::PipeOperator> {
        use sql::PipeOperator as To;
        Ok(match pipe {
            Pipe::Where(expr) => To::Where { expr: self.expr(expr)? },
            Pipe::OrderBy(OrderBy::Items(items)) => To::OrderBy { exprs: self.order_keys(items)? },
            Pipe::OrderBy(OrderBy::All(_)) => return Err(LowerError::unsupported("|> ORDER BY ALL", span)),
            Pipe::Limit(limit) => match self.limit(limit, span)? {
                Some(sql::LimitClause::LimitOffset { limit: Some(expr), offset, .. }) => {
                    To::Limit { expr, offset: offset.map(|offset| offset.value) }
                }
                _ => return Err(LowerError::unsupported("|> LIMIT without a number", span)),
            },
            Pipe::Select(items) => To::Select { exprs: self.items(items)? },
            Pipe::Extend(items) => To::Extend { exprs: self.items(items)? },
            Pipe::As(name) => To::As { alias: self.ident(name) },
            Pipe::Set(operator, queries) => {
                let set_quantifier = set_quantifier(*operator);
                let queries = queries.iter().map(|query| self.query(query)).collect::<Result<_>>()?;
                match set_operator(operator.kind) {
                    sql::SetOperator::Union => To::Union { set_quantifier, queries },
                    sql::SetOperator::Intersect => To::Intersect { set_quantifier, queries },
                    sql::SetOperator::Except | sql::SetOperator::Minus => {
                        To::Except { set_quantifier, queries }
                    }
                }
            }
            Pipe::Aggregate(items, groups) => To::Aggregate {
                full_table_exprs: self.aggregated(items, span)?,
                group_by_expr: self.aggregated(groups, span)?,
            },
            Pipe::Join(join) => To::Join(self.join(join, None, false)?),
        })
    }

    fn items(&self, items: &[SelectItem]) -> Result<Vec<sql::SelectItem>> {
        items.iter().map(|item| self.select_item(item)).collect()
    }

    fn aggregated(&self, items: &[SelectItem], span: Span) -> Result<Vec<sql::ExprWithAliasAndOrderBy>> {
        let order_by = sql::OrderByOptions { sort: None, nulls_first: None };
        let items = items.iter().map(|item| match item {
            SelectItem::Expr(expr, alias) => Ok(sql::ExprWithAliasAndOrderBy {
                expr: sql::ExprWithAlias {
                    expr: self.expr(expr)?,
                    alias: alias.as_ref().map(|alias| self.ident(alias)),
                },
                order_by: order_by.clone(),
            }),
            SelectItem::Star(..) | SelectItem::QualifiedStar(..) => {
                Err(LowerError::unsupported("a star in |> AGGREGATE", span))
            }
        });
        items.collect()
    }
}
