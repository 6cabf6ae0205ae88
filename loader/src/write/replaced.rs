//! The source that a new one replaces, in the transaction that makes that visible.

use genomdb_layout::{
    catalog::Catalog,
    key::{SourceId, TableId},
};
use parking_lot::Mutex;

use crate::{
    Database, Garbage, LoadError, catalog::source_numbered, people::names::Predecessor, stored::has_samples,
};

/// The source that a load replaces, once it is found.
#[derive(Debug)]
pub(crate) struct Replaced {
    pub(crate) old: Mutex<Option<(TableId, SourceId)>>,
    /// Whether the user has named the source.
    pub(crate) is_named: bool,
}

impl Replaced {
    pub(crate) fn new(is_named: bool) -> Self {
        Self { old: Mutex::default(), is_named }
    }

    /// Returns the source with its samples, if it can have any.
    pub(crate) fn predecessor(
        &self,
        database: &Database,
        catalog: &Catalog,
    ) -> Result<Option<Predecessor>, LoadError> {
        let Some((table, source)) = *self.old.lock() else { return Ok(None) };
        let entry = catalog.tables.iter().find(|known| known.id == table && has_samples(known));
        let old = entry.zip(source_numbered(catalog, table, source));
        old.map(|(table, source)| Predecessor::read(database, catalog, (table, source))).transpose()
    }

    /// Removes the source in the transaction that publishes its successor.
    pub(crate) fn remove(&self, catalog: &mut Catalog) {
        if let Some((table, source)) = *self.old.lock()
            && let Some(table) = catalog.tables.iter_mut().find(|known| known.id == table)
        {
            std::sync::Arc::make_mut(table).remove_source(source);
        }
    }

    /// Returns the data of the source after the load has become visible.
    pub(crate) fn garbage(&self, database: &Database) -> Option<Garbage> {
        self.old
            .lock()
            .map(|_| Garbage::new(database, crate::catalog::latest_catalog(database).catalog.version))
    }
}
