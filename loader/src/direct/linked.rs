//! Reads the files of a linked table. Each is opened only when a scan reaches it.

use std::{collections::BTreeSet, sync::Arc, time::UNIX_EPOCH};

use genomdb_genome::RegionSet;
use genomdb_layout::{
    block::Field,
    catalog::{Attachment, TableEntry},
};

use super::{FileLocation, FileOptions, FileParts, OnBytes, OnWarning, Stopped, data_file::DataFile, parts};
use crate::{Config, Database, LoadError, redacted, stored::source_link};

/// Finds the file of an address.
pub type FindFile = Arc<dyn Fn(&str) -> Result<FileLocation, LoadError> + Send + Sync>;

/// A table of linked files.
#[derive(Clone, derive_more::Debug)]
#[debug("LinkedTable({:?})", self.entry.name)]
pub struct LinkedTable {
    entry: Arc<TableEntry>,
    database: Database,
    config: Config,
    find: FindFile,
    on_bytes: OnBytes,
}

/// Returns the text by which a change of a file is noticed; `None` if there is none.
pub(super) fn version(location: &FileLocation) -> Option<String> {
    let time =
        || Some(location.changed()?.duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos().to_string());
    location.version().map(str::to_owned).or_else(time)
}

/// Opens a file with the rights of whoever links it.
pub(super) fn open(
    database: &Database,
    config: &Config,
    location: FileLocation,
    reference: Option<&str>,
) -> Result<DataFile, LoadError> {
    let mut settings = FileOptions::default().settings(database, config, &location);
    settings.options.reference = reference.map(Into::into);
    DataFile::open(location, settings, &(Arc::new(|| false) as Stopped), None)
}

impl LinkedTable {
    /// Returns the table, without opening a file.
    #[doc(hidden)]
    pub fn in_database(
        entry: Arc<TableEntry>,
        (database, config): (Database, Config),
        find: FindFile,
    ) -> Self {
        Self { entry, database, config, find, on_bytes: Arc::new(drop) }
    }

    /// Returns the same table, but one that reports the bytes which it reads.
    #[doc(hidden)]
    #[must_use]
    pub fn reporting(&self, on_bytes: OnBytes) -> Self {
        Self { on_bytes, ..self.clone() }
    }

    /// Returns its entry in the catalog.
    pub const fn entry(&self) -> &Arc<TableEntry> {
        &self.entry
    }

    /// Reads some sources in turn, as [`FileTable::read_sources`](super::FileTable::read_sources) does. A scan that
    /// `has_all_tags` is warned of those that the table lacks.
    pub fn read_sources(
        &self,
        sources: Vec<usize>,
        (fields, has_all_tags): (&BTreeSet<Field>, bool),
        regions: Option<&RegionSet>,
        warn: OnWarning,
    ) -> FileParts {
        let (table, fields, regions) = (self.clone(), fields.clone(), regions.cloned());
        Box::new(sources.into_iter().flat_map(move |source| {
            let reports = (Arc::clone(&warn), Arc::clone(&table.on_bytes));
            let read = |file| parts::open(&Arc::new(file), &fields, (regions.as_ref(), None), reports);
            let parts = table.file(source, has_all_tags).and_then(read);
            let parts = parts.unwrap_or_else(|error| Box::new(std::iter::once(Err(error))));
            parts.map(move |part| Ok((source, part?)))
        }))
    }

    /// Opens the file of a source, unless it differs from the one that was linked.
    fn file(&self, source: usize, has_all_tags: bool) -> Result<DataFile, LoadError> {
        let name = &self.entry.name;
        // Its owner has chosen the paths, which the reader of an attachment may have no right to.
        let source = self.entry.sources.get(source).filter(|_| !Attachment::has_table(self.entry.id));
        let source = source.ok_or_else(|| {
            LoadError::refused(format!("the attached table `{name}` has linked files; link them yourself"))
        })?;
        let (entry, link) = source_link(&self.database, self.entry.id, source)?;
        let refused = |fault: &str| {
            LoadError::refused(format!(
                "{}, which is linked in `{name}`, {fault}; `genomdb load --link --replace` links it again, and DROP SOURCE \
                 '{}' FROM {name} removes it",
                redacted(&link.address),
                source.name
            ))
        };
        let location =
            (self.find)(&link.address).map_err(|error| refused(&format!("cannot be read: {error}")))?;
        match version(&location) {
            None => return Err(refused("is missing")),
            Some(now) if now != link.version || location.size() != source.data_bytes() => {
                return Err(refused("has changed"));
            }
            Some(_) => {}
        }
        let mut file = open(&self.database, &self.config, location, link.reference.as_deref())?;
        if file.has_stale_index()? {
            return Err(refused("has an index that does not match its records, and needs a new one"));
        }
        if !file.is_indexed() || file.header.contigs.len() != entry.contigs.len() {
            return Err(refused("has lost its index"));
        }
        (file.ids, file.tags.table) = (entry.contigs, Some(Arc::clone(&self.entry)));
        file.tags.shows_all = has_all_tags;
        Ok(file)
    }
}
