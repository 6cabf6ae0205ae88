//! `INSERT … ON CONFLICT`.

use super::{Expr, Ident};
use crate::span::At;

/// The treatment of inserted rows whose key is taken.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OnConflict {
    /// The columns of the key; none if the statement names no key.
    pub key: Vec<Ident>,
    /// The treatment.
    pub action: ConflictAction,
    /// The span in the text.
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
