//! Released items that the product no longer uses. They only convert and forward.

#![allow(deprecated, reason = "they take the released types of other crates")]

use genomdb_grammar::{ast, statement::StatementKind};

use crate::{Node, QueryError, Session, Statement, query::ParameterTypes};

impl Statement {
    /// Returns the syntax tree of the statement, without its [further clauses](ast::Clauses).
    pub const fn ast(&self) -> &ast::Statement {
        &self.released
    }
}

/// Returns the parameters of an `INSERT`, without changing anything.
///
/// # Errors
///
/// If the statement is wrong.
pub async fn parameters_of_insert(
    node: &Node,
    session: &Session,
    statement: &Statement,
    insert: &ast::Insert,
) -> Result<ParameterTypes, QueryError> {
    let (by_name, on_conflict) = match statement.kind() {
        StatementKind::Insert(own) => (own.by_name, own.on_conflict.clone()),
        _ => (false, None),
    };
    let insert = genomdb_grammar::statement::Insert { rows: insert.clone(), by_name, on_conflict };
    node.insert_parameters(session, statement, &insert).await
}

/// Returns the parameters of an `UPDATE` or `DELETE`, without changing anything.
///
/// # Errors
///
/// If the statement is wrong.
pub async fn parameters_of_change(
    node: &Node,
    session: &Session,
    statement: &Statement,
    change: &ast::Change,
) -> Result<ParameterTypes, QueryError> {
    let from = if let StatementKind::Change(own) = statement.kind() { &own.from[..] } else { &[] };
    node.change_parameters(session, statement, &change.with_from(from)).await
}
