//! The one interface through which immutable values are read, wherever they are.

use std::fmt;

use crate::{Key, Storage, StorageError, Value};

/// A store of values by key: the replicated store, packs in a directory or an object store, or several of these.
///
/// Readers of table data use nothing else, so a new tier needs no change to them.
pub trait ValueStore: fmt::Debug + Send + Sync {
    /// Returns the values of `keys` in their order, `None` for an absent one. Blocks.
    ///
    /// # Errors
    ///
    /// If the store cannot be reached, or a value is damaged: damaged bytes are never returned.
    fn values(&self, keys: &[Key]) -> Result<Vec<Option<Value>>, StorageError>;
}

impl ValueStore for Storage {
    fn values(&self, keys: &[Key]) -> Result<Vec<Option<Value>>, StorageError> {
        self.batch_get_blocking(keys)
    }
}
