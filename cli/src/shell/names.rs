//! The names that Tab suggests: looked up when first needed, and kept until a statement may change them.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use arrow::array::RecordBatch;
use genomdb_engine::completion::{CompletionItem, NameKind};
use tokio::runtime::Handle;

use crate::connection::Connection;

/// The longest time that Tab waits for names.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// The names that Tab suggests.
pub(super) struct Names {
    connection: Arc<Connection>,
    runtime: Handle,
    /// The rows with names, by the statement that lists them.
    known: Mutex<BTreeMap<String, Vec<RecordBatch>>>,
}

impl Names {
    pub(super) fn new(connection: Arc<Connection>, runtime: Handle) -> Self {
        Self { connection, runtime, known: Mutex::default() }
    }

    /// Forgets all names, as a statement may have changed them.
    pub(super) fn forget(&self) {
        self.known.lock().unwrap_or_else(PoisonError::into_inner).clear();
    }

    /// Returns all names of a kind.
    pub(super) fn completions(&self, wanted: &NameKind, prefix: &str) -> Vec<CompletionItem> {
        let rows: Vec<_> = wanted.statements().iter().flat_map(|text| self.rows(text)).collect();
        wanted.items(&rows, prefix)
    }

    /// Returns the rows of a statement. If it fails, there are none: an error message would disturb the line that
    /// is being typed.
    fn rows(&self, text: &str) -> Vec<RecordBatch> {
        if let Some(known) = self.known.lock().unwrap_or_else(PoisonError::into_inner).get(text) {
            return known.clone();
        }
        let lookup = async { tokio::time::timeout(LOOKUP_TIMEOUT, self.connection.rows(text)).await };
        let Ok(Ok(rows)) = self.runtime.block_on(lookup) else { return Vec::new() };
        self.known.lock().unwrap_or_else(PoisonError::into_inner).insert(text.to_owned(), rows.clone());
        rows
    }
}
