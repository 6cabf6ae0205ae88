//! Errors between redb and the state, before the path of the file is added to them.

use crate::kv::Key;

/// A failure while the tables are read or changed.
#[derive(Debug, derive_more::From)]
pub(super) enum Fault {
    /// An error of redb.
    Redb(Box<redb::Error>),
    /// A page could not be read, while keys from this one on were read or changed.
    Unreadable(Box<redb::Error>, Key),
    /// A damaged row or entry.
    Corrupt(String),
    /// An error that the caller gets as it is.
    #[from]
    Other(crate::error::StorageError),
}

macro_rules! from_redb {
    ($($error:ident)*) => {
        $(impl From<redb::$error> for Fault {
            fn from(error: redb::$error) -> Self {
                Self::Redb(Box::new(error.into()))
            }
        })*
    };
}

from_redb!(StorageError TableError TransactionError CommitError SetDurabilityError CompactionError DatabaseError);

impl From<redb::CursorError> for Fault {
    fn from(error: redb::CursorError) -> Self {
        match error {
            redb::CursorError::Storage(error) => error.into(),
            other => Self::Corrupt(other.to_string()),
        }
    }
}

impl Fault {
    /// Adds to a failed read of the file where its search can begin. Later calls get another error from redb.
    pub(super) fn near(self, key: &[u8]) -> Self {
        match self {
            Self::Redb(error) if matches!(*error, redb::Error::Io(_)) => {
                Self::Unreadable(error, Key::copy_from_slice(key))
            }
            other => other,
        }
    }

    /// A row that does not decode.
    pub(super) fn row(table: &'static str) -> impl Fn(&'static str) -> Self {
        move |reason| Self::Corrupt(format!("a row of `{table}`: {reason}"))
    }
}
