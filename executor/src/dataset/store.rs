//! The store as queries read it.

use std::sync::Arc;

use genomdb_layout::{catalog::Attachment, key::TableId};
use genomdb_storage::{Storage, ValueStore};

use super::files::{LinesOf, OpenLinked};
use crate::cache::Cache;

/// The store, with all that reading its tables takes.
#[derive(Clone, Debug)]
pub(crate) struct Store {
    /// Has the catalog, the indexes and the headers.
    pub(crate) storage: Storage,
    /// Has the blocks, wherever they are, and all values of attached tables.
    pub(crate) blocks: Arc<dyn ValueStore>,
    pub(crate) cache: Arc<Cache>,
    pub(crate) lines: LinesOf,
    /// Replaces `lines` where only the encoder of a file sees them.
    pub(crate) packed_lines: Option<LinesOf>,
    /// Replaces `packed_lines` where the encoder takes no call from them.
    pub(crate) sites: Option<LinesOf>,
    pub(crate) linked: Option<OpenLinked>,
}

impl Store {
    /// Returns the store that has the indexes and the headers of a table.
    pub(crate) fn of_indexes(&self, table: TableId) -> &dyn ValueStore {
        if Attachment::has_table(table) { self.blocks.as_ref() } else { &self.storage }
    }
}
