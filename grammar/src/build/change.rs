//! Builds the statements that change the rows or the columns of a table.

use super::{Build, Result, has};
use crate::ast::{self, ConflictAction, Expr, Ident, LiteralKind, OnConflict};
use crate::parser::{Node, Rule};
use crate::statement::{Change, ChangeKind, Insert};

impl Build<'_> {
    /// Builds one of the rules of `change`.
    pub(super) fn change(&self, node: Node<'_>) -> Result<Change> {
        let (at, alias) = (self.at(&node), self.idents(node.clone()).pop());
        let (mut table, mut assignments, mut predicate, mut kind) =
            (None, Vec::new(), None, ChangeKind::Delete);
        let mut from = Vec::new();
        for kid in node.into_inner() {
            match kid.as_rule() {
                Rule::name => table = Some(self.name(kid)),
                Rule::assignment => assignments.push(self.assignment(kid)?),
                Rule::from => {
                    let tables = kid.into_inner().filter(|kid| kid.as_rule() == Rule::joined_table);
                    from = tables.map(|kid| self.joined_table(kid)).collect::<Result<_>>()?;
                    self.check_chain("tables", from.len(), at.0)?;
                }
                Rule::where_clause => predicate = Some(self.only_expr(kid)?),
                Rule::add_column
                | Rule::drop_column
                | Rule::rename_column
                | Rule::set_type
                | Rule::set_default => {
                    kind = self.change_of_column(&kid)?;
                }
                _ => {}
            }
        }
        if !assignments.is_empty() {
            kind = ChangeKind::Update(assignments);
        }
        Ok(Change {
            table: table.ok_or_else(|| self.missing(at.0, "a table"))?,
            alias,
            kind,
            from,
            predicate,
            at,
        })
    }

    fn change_of_column(&self, node: &Node<'_>) -> Result<ChangeKind> {
        let (kids, column) = (node.clone().into_inner(), self.first_ident(node)?);
        let data_type = kids.clone().find(|kid| kid.as_rule() == Rule::data_type);
        let (data_type, value) =
            (data_type.map(|kid| self.data_type(kid)).transpose()?, self.exprs(node.clone())?.pop());
        let last = kids.clone().next_back().and_then(|value| value.into_inner().next_back());
        if let Some(last) = last.filter(|last| {
            has(&last.clone().into_inner(), Rule::kw_not) && last.as_rule() == Rule::null_suffix
        }) && node.as_rule() == Rule::add_column
        {
            return self.invalid(self.span(&last), "an added column allows NULL; leave NOT NULL out");
        }
        Ok(match (node.as_rule(), data_type) {
            (Rule::set_default, _) => {
                ChangeKind::SetDefault(column, value.unwrap_or_else(|| LiteralKind::Null.into()))
            }
            (Rule::add_column, Some(data_type)) => {
                let if_not_exists = has(&kids, Rule::if_not_exists);
                ChangeKind::AddColumn { if_not_exists, column, data_type, default: value }
            }
            (_, Some(data_type)) => ChangeKind::SetType(column, data_type, value),
            (Rule::rename_column, _) if let Some(new) = self.idents(node.clone()).pop() => {
                ChangeKind::RenameColumn(column, new)
            }
            _ => ChangeKind::DropColumn(column, has(&kids, Rule::if_exists)),
        })
    }

    pub(super) fn insert(&self, node: Node<'_>) -> Result<Insert> {
        let at = self.at(&node);
        let (mut table, mut columns, mut query, mut on_conflict) = (None, Vec::new(), None, None);
        for kid in node.clone().into_inner() {
            match kid.as_rule() {
                Rule::name => table = Some(self.name(kid)),
                Rule::column_list => columns = self.idents(kid),
                Rule::query => query = Some(Box::new(self.query(kid)?)),
                Rule::insert_or | Rule::on_conflict => on_conflict = Some(self.on_conflict(kid)?),
                _ => {}
            }
        }
        match (table, query) {
            (Some(table), Some(query)) => {
                let by_name = has(&node.into_inner(), Rule::kw_by);
                Ok(Insert { rows: ast::Insert { table, columns, query, at }, by_name, on_conflict })
            }
            _ => self.confused(&node),
        }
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

    fn assignment(&self, node: Node<'_>) -> Result<(Ident, Expr)> {
        Ok((self.first_ident(&node)?, self.only_expr(node)?))
    }
}
