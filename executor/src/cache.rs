//! The caches of a node: parts of indexes, and decoded columns.

pub(crate) mod columns;
pub(crate) mod index;

use self::{columns::ColumnCache, index::IndexCache};

/// The caches of a node.
#[derive(Debug)]
pub(crate) struct Cache {
    pub(crate) index: IndexCache,
    pub(crate) columns: ColumnCache,
}
