//! The clauses for which the released [`Statement`](super::Statement) has no field. They are parsed beside it.

use super::{
    BinaryOperator, Change, ChangeKind, Expr, ExprKind, Ident, Name, TableFactor, TableKind, TableWithJoins,
};
use crate::span::At;

/// The further clauses of a statement, or of the one that it explains.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Clauses {
    /// `UPDATE … FROM tables`
    pub from: Vec<TableWithJoins>,
    /// `INSERT INTO t BY NAME …`
    pub by_name: bool,
    /// `INSERT … ON CONFLICT …`, `INSERT OR REPLACE`, `INSERT OR IGNORE`
    pub on_conflict: Option<OnConflict>,
    /// The columns of `CREATE TABLE` with their defaults. `ALTER COLUMN a SET DEFAULT 1` has one, and its statement renames
    /// the column to itself; `DROP DEFAULT` is a default of NULL.
    pub defaults: Vec<(Ident, Expr)>,
    /// `SHOW CREATE TABLE t`, whose statement is `DESCRIBE t`.
    pub shows_definition: bool,
}

/// The treatment of inserted rows whose key is taken.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OnConflict {
    /// The columns of the key; none if the statement names no key.
    pub key: Vec<Ident>,
    /// The treatment.
    pub action: ConflictAction,
    /// The place in the text.
    pub at: At,
}

/// The kinds of [`OnConflict`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConflictAction {
    /// `DO NOTHING`, `OR IGNORE`
    Nothing,
    /// `OR REPLACE`
    Replace,
    /// `DO UPDATE SET a = excluded.a WHERE …`
    Update(Vec<(Ident, Expr)>, Option<Expr>),
}

impl OnConflict {
    /// Returns the `UPDATE` of the rows of a table that have the `key` of an inserted row, and its FROM. `inserted` is the
    /// table of the inserted rows, and `given` are the columns that `OR REPLACE` sets.
    pub fn update(
        &self,
        table: &Name,
        inserted: TableKind,
        key: &[&str],
        given: &[&str],
    ) -> (Change, [TableWithJoins; 1]) {
        let (at, excluded) = (self.at, Ident::new("excluded", self.at.0));
        let column = |table: &Ident, name: &str| {
            Expr::new(ExprKind::Column(vec![table.clone(), Ident::quoted(name, at.0)]), at.0)
        };
        let (assignments, condition) = match &self.action {
            ConflictAction::Nothing => (Vec::new(), None),
            ConflictAction::Replace => (
                given.iter().map(|name| (Ident::quoted(*name, at.0), column(&excluded, name))).collect(),
                None,
            ),
            ConflictAction::Update(assignments, condition) => (assignments.clone(), condition.clone()),
        };
        let is_equal = |name: &&str| {
            let first = Box::new(column(table.last().unwrap_or(&excluded), name));
            Expr::new(
                ExprKind::Chain { first, rest: vec![(BinaryOperator::Symbol("="), column(&excluded, name))] },
                at.0,
            )
        };
        let condition = condition.map(|condition| Expr::new(ExprKind::Nested(Box::new(condition)), at.0));
        let predicate = Some(Expr::all(key.iter().map(is_equal).chain(condition)));
        let change = Change {
            table: table.clone(),
            alias: None,
            kind: ChangeKind::Update(assignments),
            predicate,
            at,
        };
        (
            change,
            [TableWithJoins { table: TableFactor::of(inserted, at).or_named(excluded), joins: Vec::new() }],
        )
    }
}
