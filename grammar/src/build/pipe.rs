//! Builds `|> …`, the steps after a query.

use super::{Build, Result, query::set_operator};
use crate::ast::{Limit, Pipe, QueryBody};
use crate::parser::{Node, Rule};

impl Build<'_> {
    /// Builds the rule `pipe`.
    pub(super) fn pipe(&self, node: Node<'_>) -> Result<Pipe> {
        let mut kids = node.clone().into_inner();
        let Some(first) = kids.next() else { return self.confused(&node) };
        Ok(match first.as_rule() {
            Rule::where_clause => Pipe::Where(self.only_expr(first)?),
            Rule::order_by => Pipe::OrderBy(self.order_by(first)?),
            Rule::limit => {
                let mut limit = Limit::default();
                for kid in [first].into_iter().chain(kids) {
                    self.limit(kid, &mut limit)?;
                }
                Pipe::Limit(limit)
            }
            Rule::set_operator => {
                let queries = kids.map(|kid| match self.query_operand(kid)? {
                    QueryBody::Nested(query) => Ok(*query),
                    _ => self.confused(&node),
                });
                Pipe::Set(set_operator(first), queries.collect::<Result<_>>()?)
            }
            Rule::join => Pipe::Join(self.join(first)?),
            Rule::kw_as => Pipe::As(self.first_ident(&node)?),
            Rule::kw_select => Pipe::Select(self.items(&node)?),
            Rule::kw_extend => Pipe::Extend(self.items(&node)?),
            _ => {
                let group = kids.find(|kid| kid.as_rule() == Rule::pipe_group);
                let group = group.map(|kid| self.items(&kid)).transpose()?;
                Pipe::Aggregate(self.items(&node)?, group.unwrap_or_default())
            }
        })
    }

    /// Builds the items of a step.
    fn items(&self, node: &Node<'_>) -> Result<Vec<crate::ast::SelectItem>> {
        let items = node.clone().into_inner().find(|kid| kid.as_rule() == Rule::projection);
        items.map_or_else(|| Ok(Vec::new()), |kid| self.projection(kid))
    }
}
