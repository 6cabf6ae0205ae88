//! Builds the clauses that are parsed beside a statement.

use super::{Build, Result, has, run};
use crate::ast::{Clauses, ConflictAction, Expr, Ident, LiteralKind, OnConflict};
use crate::limits::Limits;
use crate::parser::{Node, Rule};
use crate::span::Span;

/// Parses the default of a column; all its parts get the span of its use.
pub(crate) fn default(text: &str, used: Span) -> Result<Expr> {
    let (build, root) = run(Rule::expression_text, text, Span::new(0, text.len()), &Limits::default())?;
    let is_refused = |kid: &Node<'_>| matches!(kid.as_rule(), Rule::query | Rule::placeholder);
    if let Some(kid) = root.clone().into_inner().flatten().find(is_refused) {
        return build.invalid(build.span(&kid), "a default has no query and no parameter");
    }
    Build { call_of_macro: Some(used), ..build }.only_expr(root)
}

impl Build<'_> {
    /// Adds the clauses of a statement, or of a part of it.
    pub(super) fn add_clauses(&self, node: &Node<'_>, clauses: &mut Clauses) -> Result<()> {
        let kids = node.clone().into_inner();
        let find = |rule| kids.clone().find(|kid| kid.as_rule() == rule);
        match node.as_rule() {
            Rule::show_create => clauses.shows_definition = true,
            Rule::update => {
                let tables = find(Rule::from).into_iter().flat_map(Node::into_inner);
                let tables = tables.filter(|kid| kid.as_rule() == Rule::joined_table);
                clauses.from = tables.map(|kid| self.joined_table(kid)).collect::<Result<_>>()?;
                self.check_chain("tables", clauses.from.len(), self.span(node))?;
            }
            Rule::insert => {
                clauses.by_name = has(&kids, Rule::kw_by);
                let conflict = find(Rule::insert_or).or_else(|| find(Rule::on_conflict));
                clauses.on_conflict = conflict.map(|kid| self.on_conflict(kid)).transpose()?;
            }
            Rule::column_definition if let Some(value) = find(Rule::default_value) => {
                clauses.defaults.push((self.first_ident(node)?, self.expr(value)?));
            }
            Rule::set_default => {
                let value = self.exprs(node.clone())?.pop().unwrap_or_else(|| LiteralKind::Null.into());
                clauses.defaults.push((self.first_ident(node)?, value));
            }
            Rule::explain
            | Rule::create
            | Rule::create_table
            | Rule::column_definitions
            | Rule::alter_column => {
                kids.clone().try_for_each(|kid| self.add_clauses(&kid, clauses))?;
            }
            _ => {}
        }
        Ok(())
    }

    fn on_conflict(&self, node: Node<'_>) -> Result<OnConflict> {
        let (at, mut key, mut assignments, mut condition) = (self.at(&node), Vec::new(), Vec::new(), None);
        let mut action = ConflictAction::Nothing;
        for kid in node.into_inner() {
            match kid.as_rule() {
                Rule::column_list => key = self.idents(kid),
                Rule::kw_replace => action = ConflictAction::Replace,
                Rule::assignment => assignments.push(self.assignment(kid)?),
                Rule::where_clause => condition = Some(self.only_expr(kid)?),
                _ => {}
            }
        }
        if !assignments.is_empty() {
            action = ConflictAction::Update(assignments, condition);
        }
        Ok(OnConflict { key, action, at })
    }

    pub(super) fn assignment(&self, node: Node<'_>) -> Result<(Ident, Expr)> {
        Ok((self.first_ident(&node)?, self.only_expr(node)?))
    }
}
