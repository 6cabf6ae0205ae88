//! Builds region predicates.

use super::operators::{Tokens, precedence};
use super::{Build, Result, has};
use crate::ast::{Expr, ExprKind, FunctionCall, Ident, Name, RegionOperator, RegionTarget, UnaryOperator};
use crate::parser::{Node, Rule};

impl Build<'_> {
    /// Builds `INTERSECTS`, `CONTAINS`, `WITHIN`, `WITHIN n OF` and `MATCHES`.
    pub(super) fn region(&self, left: Expr, node: Node<'_>, tokens: &mut Tokens<'_>) -> Result<Expr> {
        let words = node.clone().into_inner();
        let negated = has(&words, Rule::kw_not);
        if has(&words, Rule::kw_matches) {
            return self.matches(left, negated, &node, tokens);
        }
        let operator = if has(&words, Rule::kw_intersects) {
            RegionOperator::Intersects
        } else if has(&words, Rule::kw_contains) {
            RegionOperator::Contains
        } else {
            RegionOperator::Within
        };
        self.grow(self.span(&node))?;
        let mut target = self.region_target(tokens)?;
        let mut distance = None;
        if let Some(of) = tokens.nodes.next_if(|next| next.as_rule() == Rule::kw_of) {
            match (operator, target) {
                (RegionOperator::Within, RegionTarget::One(expr)) => distance = Some(expr),
                _ => return self.unexpected(&of),
            }
            target = self.region_target(tokens)?;
        }
        let end = match &target {
            RegionTarget::One(expr) => expr.at.0,
            RegionTarget::List(_, list) => list.last().map_or(left.at.0, |expr| expr.at.0),
            RegionTarget::Query(_, query) => query.at.0,
        };
        let span = left.at.0.to(end);
        Ok(Expr::new(ExprKind::Region { operand: Box::new(left), negated, operator, distance, target }, span))
    }

    /// Builds `a.variant MATCHES b.variant`, which is a call in other words.
    fn matches(&self, left: Expr, negated: bool, node: &Node<'_>, tokens: &mut Tokens<'_>) -> Result<Expr> {
        self.grow(self.span(node))?;
        let right = self.nest_operand(tokens, precedence::COMPARISON)?;
        let span = left.at.0.to(right.at.0);
        let name = Name { parts: vec![Ident::new("matches", self.span(node))], at: self.at(node) };
        let call = Expr::new(ExprKind::Function(Box::new(FunctionCall::new(name, [left, right]))), span);
        Ok(if negated { Expr::new(ExprKind::Unary(UnaryOperator::Not, Box::new(call)), span) } else { call })
    }

    fn region_target(&self, tokens: &mut Tokens<'_>) -> Result<RegionTarget> {
        match tokens.nodes.next_if(|next| next.as_rule() == Rule::quantified) {
            Some(node) => Ok(match self.quantified(node)? {
                (quantifier, Ok(list)) => RegionTarget::List(quantifier, list),
                (quantifier, Err(query)) => RegionTarget::Query(quantifier, query),
            }),
            None => Ok(RegionTarget::One(Box::new(self.nest_operand(tokens, precedence::COMPARISON)?))),
        }
    }
}
