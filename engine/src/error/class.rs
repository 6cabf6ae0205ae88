//! The class of an error, which HTTP tells as a status and gRPC as a code.

use std::io;

use datafusion::error::DataFusionError;
use genomdb_executor::NodeBusy;
use genomdb_loader::LoadError;
use genomdb_storage::StorageError;

use super::{Existence, QueryError, QueryErrorKind, remote::RemoteError};
use crate::Interruption;

/// The class of an error, from which a client can tell what to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum ErrorClass {
    /// A text that is not GQL.
    Syntax,
    /// A statement that is GQL, but cannot be carried out.
    Invalid,
    /// A name that does not exist.
    NotFound,
    /// A name that is taken.
    Exists,
    /// A feature that this version lacks.
    NotImplemented,
    /// A right that the user lacks.
    Forbidden,
    /// A query that somebody stopped.
    Cancelled,
    /// A query that took longer than its timeout.
    Timeout,
    /// A result that is larger than its limit.
    Limit,
    /// A node that has too much to do at the moment.
    Busy,
    /// A query that needs more resources than its limit.
    Resources,
    /// Data on which the query failed.
    Failed,
    /// A file that cannot be loaded.
    Load,
    /// A store that does not respond at the moment.
    Unavailable,
    /// A disk that is full.
    DiskFull,
    /// Stored bytes that are damaged.
    Corrupt,
    /// Another error of the store.
    Storage,
    /// An error in the program itself.
    Internal,
}

impl ErrorClass {
    /// Returns the name of the class in responses.
    pub const fn code(self) -> &'static str {
        match self {
            Self::Syntax => "syntax",
            Self::Invalid => "invalid",
            Self::NotFound => "not_found",
            Self::Exists => "exists",
            Self::NotImplemented => "not_implemented",
            Self::Forbidden => "forbidden",
            Self::Cancelled => "cancelled",
            Self::Timeout => "timeout",
            Self::Limit => "limit",
            Self::Busy => "busy",
            Self::Resources => "resources",
            Self::Failed => "failed",
            Self::Load => "load",
            Self::Unavailable => "unavailable",
            Self::DiskFull => "disk_full",
            Self::Corrupt => "corrupt",
            Self::Storage => "storage",
            Self::Internal => "internal",
        }
    }
}

/// An error that brings its class along.
#[derive(Debug, thiserror::Error)]
#[error("{1}")]
pub(super) struct Classified(pub(super) ErrorClass, pub(super) String);

impl ErrorClass {
    /// Returns the class of an error of a file or a connection; `None` if it is about the content.
    pub(super) fn of_io(error: &io::Error) -> Option<Self> {
        use io::ErrorKind as Kind;
        Some(match error.kind() {
            Kind::InvalidData | Kind::InvalidInput | Kind::Unsupported | Kind::Other => return None,
            Kind::StorageFull | Kind::QuotaExceeded => Self::DiskFull,
            Kind::NotFound => Self::NotFound,
            Kind::PermissionDenied | Kind::ReadOnlyFilesystem => Self::Forbidden,
            _ => Self::Storage,
        })
    }

    /// Returns the class of an error of the store.
    pub fn of_storage(error: &StorageError) -> Self {
        match error {
            StorageError::Unavailable { .. } | StorageError::Unknown { .. } | StorageError::Closed => {
                Self::Unavailable
            }
            StorageError::NodeFull { .. } | StorageError::DiskFull { .. } => Self::DiskFull,
            StorageError::Corrupt { .. } => Self::Corrupt,
            _ => Self::Storage,
        }
    }
}

impl QueryError {
    /// Returns the class of the error.
    pub fn class(&self) -> ErrorClass {
        match self.kind() {
            QueryErrorKind::Parse(_) => ErrorClass::Syntax,
            QueryErrorKind::Invalid { existence: Some(Existence::Missing), .. } => ErrorClass::NotFound,
            QueryErrorKind::Invalid { existence: Some(Existence::Taken), .. } => ErrorClass::Exists,
            QueryErrorKind::Invalid { existence: None, .. } => ErrorClass::Invalid,
            QueryErrorKind::Denied(_) => ErrorClass::Forbidden,
            QueryErrorKind::Engine(error) => of_engine(error),
            QueryErrorKind::Load(error) => of_load(error),
            QueryErrorKind::Storage(error) => ErrorClass::of_storage(error),
            QueryErrorKind::Layout(_) => ErrorClass::Corrupt,
        }
    }
}

fn of_load(error: &LoadError) -> ErrorClass {
    match error {
        LoadError::UnknownDataset { .. }
        | LoadError::UnknownTable { .. }
        | LoadError::UnknownSource { .. }
        | LoadError::NoFile { .. } => ErrorClass::NotFound,
        LoadError::TableExists { .. } => ErrorClass::Exists,
        LoadError::Quota { .. } => ErrorClass::Limit,
        LoadError::Refused { .. } => ErrorClass::Invalid,
        LoadError::Storage(error) => ErrorClass::of_storage(error),
        LoadError::CatalogBusy { .. } | LoadError::LeaseLost | LoadError::SourceBusy { .. } => {
            ErrorClass::Unavailable
        }
        LoadError::Layout(_) | LoadError::MissingValue { .. } => ErrorClass::Corrupt,
        _ => ErrorClass::Load,
    }
}

pub(crate) fn of_engine(error: &DataFusionError) -> ErrorClass {
    match error.find_root() {
        DataFusionError::ResourcesExhausted(_) => ErrorClass::Resources,
        DataFusionError::Internal(_) => ErrorClass::Internal,
        DataFusionError::Plan(_) | DataFusionError::SchemaError(..) | DataFusionError::Configuration(_) => {
            ErrorClass::Invalid
        }
        DataFusionError::NotImplemented(_) => ErrorClass::NotImplemented,
        DataFusionError::External(source) => {
            if let Some(error) = source.downcast_ref::<StorageError>() {
                ErrorClass::of_storage(error)
            } else if let Some(error) = source.downcast_ref::<LoadError>() {
                of_load(error)
            } else if let Some(error) = source.downcast_ref::<QueryError>() {
                error.class()
            } else if let Some(interruption) = source.downcast_ref::<Interruption>() {
                of_interruption(interruption)
            } else if let Some(Classified(class, _)) = source.downcast_ref() {
                *class
            } else if let Some(RemoteError { class, .. }) = source.downcast_ref() {
                *class
            } else if source.is::<NodeBusy>() {
                ErrorClass::Busy
            } else {
                ErrorClass::Failed
            }
        }
        _ => ErrorClass::Failed,
    }
}

const fn of_interruption(interruption: &Interruption) -> ErrorClass {
    match interruption {
        Interruption::Cancelled => ErrorClass::Cancelled,
        Interruption::Timeout(_) => ErrorClass::Timeout,
        Interruption::ResultRows(_) | Interruption::ResultBytes(_) => ErrorClass::Limit,
        Interruption::Busy(_) => ErrorClass::Busy,
    }
}
