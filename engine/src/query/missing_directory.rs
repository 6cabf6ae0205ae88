//! Statements on a node without a data directory: those that need its content fail, and say that there is none.

use genomdb_grammar::{
    ast::{ShowObject, ShowWhat},
    statement::StatementKind,
};
use genomdb_storage::Storage;

use crate::{QueryError, error::ErrorClass};

/// Refuses to list the objects of a missing data directory: an empty list would look like an empty directory.
pub(crate) fn check(storage: &Storage, statement: &StatementKind) -> Result<(), QueryError> {
    let StatementKind::Show(show) = statement else { return Ok(()) };
    match &show.what {
        ShowWhat::Objects { object: ShowObject::Functions | ShowObject::Queries, .. } => Ok(()),
        ShowWhat::Objects { .. } => Ok(storage.expect_directory()?),
        ShowWhat::AllSettings(_) | ShowWhat::Setting(..) => Ok(()),
    }
}

/// Replaces the error of an unknown name by that of the missing data directory, if the directory is missing.
pub(crate) fn explain(storage: &Storage, error: QueryError) -> QueryError {
    match storage.expect_directory() {
        Err(absent) if error.class() == ErrorClass::NotFound => {
            QueryError::from(absent).for_lack_of(error.missing_table())
        }
        _ => error,
    }
}
