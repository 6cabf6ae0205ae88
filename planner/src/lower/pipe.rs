//! `|> …`, the steps after a query.

use datafusion::sql::sqlparser::ast as sql;
use genomdb_grammar::{
    Span,
    ast::{OrderBy, Pipe, SelectItem},
};

use super::{
    Lower, LowerError, Result,
    set_operation::{set_operator, set_quantifier},
};

impl Lower<'_> {
    pub(super) fn pipe(&self, pipe: &Pipe, span: Span) -> Result<sql::PipeOperator> {
        use sql::PipeOperator as To;
        Ok(match pipe {
            Pipe::Where(expr) => To::Where { expr: self.expr(expr)? },
            Pipe::OrderBy(OrderBy::Items(items)) => {
                To::OrderBy { exprs: items.iter().map(|item| self.order_item(item)).collect::<Result<_>>()? }
            }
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
            Pipe::Join(join) => To::Join(self.join(join, None)?),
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
