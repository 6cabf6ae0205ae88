//! A load that replaces the source with its name, in the transaction that makes it visible.

use genomdb_formats::{FormatWarning, RecordLocation};
use genomdb_layout::{
    catalog::Catalog,
    key::{SourceId, TableId},
};
use genomdb_storage::Storage;
use parking_lot::Mutex;

use crate::{
    Garbage, LoadError,
    catalog::{read_catalog, source_numbered},
    load::{LoadSettings, input::Input},
    people::{has_samples, names::Predecessor},
};

/// The kind of the warning for a file whose name another source has.
pub(crate) const NAME_TAKEN: &str = "name of the source";

/// Returns the warning for a file that is stored beside a source of its name, however it came.
pub(crate) fn name_taken(name: &str) -> String {
    format!(
        "the table keeps its other source '{name}'; if this is a new version of it, DROP SOURCE removes the old one, as a \
         load with --replace does"
    )
}

/// The source that a load replaces, once it is found.
#[derive(Debug)]
pub(crate) struct Replaced {
    old: Mutex<Option<(TableId, SourceId)>>,
    /// Whether the user has named the source.
    is_named: bool,
}

impl Replaced {
    pub(crate) fn new(is_named: bool) -> Self {
        Self { old: Mutex::default(), is_named }
    }

    /// Returns the source with its samples, if it can have any.
    pub(crate) fn predecessor(
        &self,
        storage: &Storage,
        catalog: &Catalog,
    ) -> Result<Option<Predecessor>, LoadError> {
        let Some((table, source)) = *self.old.lock() else { return Ok(None) };
        let entry = catalog.tables.iter().find(|known| known.id == table && has_samples(known));
        let old = entry.zip(source_numbered(catalog, table, source));
        old.map(|(table, source)| Predecessor::read(storage, catalog, (table, source))).transpose()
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
    pub(crate) fn garbage(&self, storage: &Storage) -> Option<Garbage> {
        self.old.lock().map(|_| Garbage::new(storage, crate::latest_catalog(storage).catalog.version))
    }
}

impl LoadSettings {
    /// Finds the source that the load replaces, if the table has one of its name.
    pub(crate) fn find_replaced(&self, storage: &Storage) -> Result<(), LoadError> {
        let Some((replaced, name)) = self.replaced.as_ref().zip(self.name.as_ref()) else { return Ok(()) };
        let catalog = read_catalog(storage)?;
        if let Some(table) = catalog.table(&self.dataset, &self.table) {
            let numbered = format!("{name}#");
            if !replaced.is_named && table.sources.iter().any(|source| source.name.starts_with(&numbered)) {
                return Err(LoadError::SeveralOfName { name: name.clone() });
            }
            let old = table.sources.iter().find(|source| source.name == *name);
            *replaced.old.lock() = old.map(|old| (table.id, old.id));
        }
        Ok(())
    }

    /// Returns the name of the source if it is known before the load is published.
    pub(crate) fn replaced_name(&self) -> Option<String> {
        self.name.clone().filter(|_| self.replaced.is_some())
    }

    /// Warns that a file got another `name` than its own: it may be a new version of a loaded one.
    pub(crate) fn warning_of_name(&self, input: &Input, name: &str) -> Option<FormatWarning> {
        let own = input.name();
        // Pipes and uploads share a default name.
        let is_file = matches!(input, Input::File(_)) || input.path().contains("://");
        (is_file && self.name.is_none() && !self.force && name != own).then(|| FormatWarning {
            kind: NAME_TAKEN,
            first: RecordLocation::Header(None),
            reason: name_taken(&own),
            count: 1,
        })
    }
}
