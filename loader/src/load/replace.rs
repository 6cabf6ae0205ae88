//! A load that replaces the source with its name, in the transaction that makes it visible.

use genomdb_formats::{FormatWarning, RecordLocation};

use crate::{
    Database, LoadError,
    catalog::{names::name_taken, read_catalog},
    load::{LoadSettings, input::Input},
};

/// The kind of the warning for a file whose name another source has.
pub(crate) const NAME_TAKEN: &str = "name of the source";

impl LoadSettings {
    /// Finds the source that the load replaces, if the table has one of its name.
    pub(crate) fn find_replaced(&self, database: &Database) -> Result<(), LoadError> {
        let Some((replaced, name)) = self.replaced.as_ref().zip(self.name.as_ref()) else { return Ok(()) };
        let catalog = read_catalog(database)?;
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
