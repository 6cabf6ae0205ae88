//! `|> …`, the steps after a query.

use std::sync::Arc;

use datafusion::{
    common::DFSchemaRef,
    logical_expr::{LogicalPlan, builder::subquery_alias},
    sql::sqlparser::ast as sql,
};
use genomdb_grammar::{
    Span,
    ast::{OrderBy, Pipe, SelectItem},
};

use super::{
    Lower, LowerError, Result, mentions_in,
    scope::{Scope, unplanned},
    set_operation::{set_operator, set_quantifier},
    syntax::{IntoQuery as _, all_of, alone},
};
use crate::{
    bind::Mentions,
    expressions::{columns_of, each_expression, project},
    functions::internal::Internal,
    lineage::descend,
};

/// The most select lists that DataFusion may merge into one. It needs cubic time for the depth of their expressions.
const MERGED_MAX: usize = 16;

/// Returns the same rows in a plan whose expressions get into neither the next select list nor a condition above it.
fn unmergeable(rows: LogicalPlan) -> datafusion::common::Result<LogicalPlan> {
    let numbered = columns_of(&rows).into_iter().enumerate().map(|(index, own)| {
        let opaque = Internal::new("opaque", |batch| batch.column(0).cloned()).volatile();
        let is_computed = matches!(descend(&rows, index).0, LogicalPlan::Projection(_));
        if is_computed { opaque.call([own]) } else { own }.alias(index.to_string())
    });
    let named = subquery_alias(project(numbered.collect(), rows.clone())?, "__steps")?;
    let columns = columns_of(&named).into_iter().zip(rows.schema().iter());
    project(
        columns.map(|(own, (table, field))| own.alias_qualified(table.cloned(), field.name())).collect(),
        named,
    )
}

impl Lower<'_> {
    /// Adds steps to a query.
    pub(super) fn pipes(&self, mut query: sql::Query, pipes: &[Pipe], span: Span) -> Result<sql::Query> {
        let Some(scope) = &self.scope else {
            query.pipe_operators = pipes.iter().map(|pipe| self.pipe(pipe, span)).collect::<Result<_>>()?;
            return Ok(query);
        };
        // The columns of the query, which are planned again only after a step that changes them.
        let mut known: Option<DFSchemaRef> = None;
        let mut selections = 0;
        for pipe in &self.with_joined_extensions(pipes) {
            if !matches!(pipe, Pipe::Where(_) | Pipe::OrderBy(_) | Pipe::Limit(_)) {
                let mut input = scope.plan(query, span)?;
                selections =
                    if matches!(pipe, Pipe::Select(_) | Pipe::Extend(_)) { selections + 1 } else { 0 };
                if selections > MERGED_MAX {
                    (input, selections) = (unmergeable(input).map_err(unplanned(span))?, 1);
                }
                (query, known) = (self.with_other_columns(scope, input, pipe, span)?, None);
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

    /// Makes one step of a long pipe's consecutive EXTENDs that do not read each other: each step lists all columns.
    fn with_joined_extensions(&self, pipes: &[Pipe]) -> Vec<Pipe> {
        if pipes.len() <= MERGED_MAX {
            return pipes.to_vec();
        }
        let (mut joined, mut added) = (Vec::<Pipe>::new(), None::<Vec<String>>);
        for pipe in pipes {
            let own = if let Pipe::Extend(items) = pipe { self.plain_extension(items) } else { None };
            match (joined.last_mut(), pipe, added.as_mut().zip(own.as_ref())) {
                (Some(Pipe::Extend(before)), Pipe::Extend(items), Some((added, (names, read))))
                    if added.iter().all(|name| read.count(name) == 0 && !names.contains(name)) =>
                {
                    before.extend(items.iter().cloned());
                    added.extend(names.iter().cloned());
                }
                _ => {
                    joined.push(pipe.clone());
                    added = own.map(|(names, _)| names);
                }
            }
        }
        joined
    }

    /// Returns the columns that some items add and those that they read, if they have aliases and keep the rows.
    fn plain_extension(&self, items: &[SelectItem]) -> Option<(Vec<String>, Mentions)> {
        let mut keeps_rows = false;
        let read = mentions_in(self.text, |lower| {
            let unnests = |expr: &mut sql::Expr| matches!(expr, sql::Expr::Function(call) if call.name.to_string().eq_ignore_ascii_case("unnest"));
            keeps_rows =
                each_expression(
                    &mut lower.items(items)?,
                    |expr| if unnests(expr) { Err(()) } else { Ok(()) },
                )
                .is_ok();
            Ok(())
        });
        let names = items.iter().map(|item| {
            if let SelectItem::Expr(_, Some(alias)) = item { Some(alias.folded()) } else { None }
        });
        Some((names.collect::<Option<_>>().filter(|_| keeps_rows)?, read))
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
        Ok(select.into_query())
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
