//! The statements that no client may send, because they reach files of the server beyond the allowed directories.

use genomdb_engine::Statement;
use genomdb_grammar::{
    ast::{self, CopyTarget},
    statement::StatementKind,
};

/// Returns the reason for which a statement is refused, if it is.
pub(crate) fn refusal(statement: &Statement) -> Option<&'static str> {
    match statement.kind() {
        StatementKind::Copy(ast::Copy { target: CopyTarget::From(_), .. }) => None,
        StatementKind::Copy(_) => Some("COPY … TO writes files of the server, which clients may not do"),
        _ => statement
            .loads()
            .then_some("CREATE REFERENCE and ARCHIVE access files of the server, which clients may not do"),
    }
}
