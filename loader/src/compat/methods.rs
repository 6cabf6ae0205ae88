//! The released methods that take a store. Each calls a method that takes the database in it.

use std::sync::Arc;

use arrow_array::RecordBatch;
use genomdb_layout::catalog::{Catalog, SourceSummary, StoredCatalog, TableEntry};
use genomdb_storage::Storage;

use crate::{
    CancelToken, CatalogTransaction, Config, Conversion, Database, Draft, EditedRows, FileLocation,
    FileOptions, FileTable, FindFile, Garbage, IngestReport, IngestRequest, LinkedTable, LoadError, Rewrite,
    Stopped, StoredHeader, VersionPin,
    ingest::{merged::MergedInserts, rewrite::Step},
};

impl VersionPin {
    /// Pins the last version that this process has seen, and so the one that it is about to read.
    pub fn before_reading(storage: &Storage) -> Self {
        Database::in_store(storage).pin_before_reading()
    }

    /// Pins the version of a catalog that a query reads.
    pub fn of(storage: &Storage, catalog: &Catalog) -> Self {
        Database::in_store(storage).pin(catalog)
    }

    /// Reads the catalog, and pins it for all processes. Blocks, also when it is dropped.
    pub fn newest(storage: &Storage) -> Result<(Self, Arc<Catalog>), LoadError> {
        Database::in_store(storage).pin_newest()
    }

    /// Gives back the lease of readers that have ended, before the store is closed. Blocks.
    pub fn release(storage: &Storage) {
        Database::in_store(storage).release_pins();
    }
}

impl Draft {
    /// Takes a snapshot of the catalog; returns the draft, and the handle of the store that works on it.
    pub fn begin(storage: &Storage) -> Result<(Arc<Self>, Storage), LoadError> {
        let (draft, database) = Database::in_store(storage).begin_draft()?;
        Ok((draft, database.storage().clone()))
    }

    /// Returns the handle that works on the stored catalog. Does not block.
    pub fn outside(storage: &Storage) -> &Storage {
        Self::of(storage).map_or(storage, |draft| draft.database.storage())
    }
}

impl CatalogTransaction {
    /// Begins a transaction on a catalog that was read.
    pub fn begin(storage: &Storage, read: StoredCatalog) -> Self {
        Self::new(&Database::in_store(storage), read)
    }
}

impl StoredHeader {
    /// Reads the header of a source of records. Blocks.
    pub fn of(storage: &Storage, table: &TableEntry, source: &SourceSummary) -> Result<Self, LoadError> {
        Self::read(&Database::in_store(storage), table, source)
    }
}

impl FileTable {
    /// Opens files as the table `name`. Those whose headers do not tell their contigs or columns are read once for
    /// these.
    pub fn open(
        name: &str,
        locations: Vec<FileLocation>,
        storage: &Storage,
        config: &Config,
        stopped: &Stopped,
    ) -> Result<Self, LoadError> {
        Self::open_with(name, locations, storage, config, stopped, &FileOptions::default())
    }

    /// Opens files as [`FileTable::open`] does, with options.
    pub fn open_with(
        name: &str,
        locations: Vec<FileLocation>,
        storage: &Storage,
        config: &Config,
        stopped: &Stopped,
        options: &FileOptions,
    ) -> Result<Self, LoadError> {
        Self::open_files(name, locations, &Database::in_store(storage), config, stopped, options)
    }
}

impl LinkedTable {
    /// Returns the table, without opening a file.
    pub fn new(entry: Arc<TableEntry>, (storage, config): (Storage, Config), find: FindFile) -> Self {
        Self::in_database(entry, (Database::in_store(&storage), config), find)
    }
}

impl Conversion<'_> {
    /// Converts the table and appends rows as [`ingest`](crate::ingest()) does: both or neither. Blocks.
    pub fn append(
        self,
        storage: &Storage,
        request: &IngestRequest,
        next: &mut dyn FnMut() -> Result<Option<RecordBatch>, LoadError>,
        cancel: &CancelToken,
    ) -> Result<IngestReport, LoadError> {
        self.append_rows(&Database::in_store(storage), request, next, cancel)
    }
}

/// A step of a [`Rewrite`], which goes through the sources in their order.
#[derive(Debug)]
pub enum Rewritten {
    /// Rows of the current source.
    Rows(RecordBatch),
    /// The rows since the last end replace the source.
    Changed,
    /// The source stays, whatever rows were given for it.
    Unchanged,
}

impl Rewrite {
    /// Writes the copies and makes them visible, all or none; returns the data of the old sources. Blocks.
    ///
    /// A copy keeps the index and the name of its source; one without rows removes it.
    ///
    /// # Errors
    ///
    /// [`LoadError::TableChanged`] if another client has changed the table; if the rows repeat a key; if `next` or
    /// the storage fails; if cancelled.
    pub fn run(
        &self,
        storage: &Storage,
        next: &mut dyn FnMut() -> Result<Rewritten, LoadError>,
        cancel: &CancelToken,
    ) -> Result<Option<Garbage>, LoadError> {
        let mut next = |source: Option<&SourceSummary>| {
            Ok(match source.map(|_| next()).transpose()? {
                Some(Rewritten::Rows(batch)) => Step::Rows(batch),
                Some(Rewritten::Changed) => Step::Changed(MergedInserts::default()),
                Some(Rewritten::Unchanged) | None => Step::Unchanged,
            })
        };
        self.run_steps(&Database::in_store(storage), (&mut next, false), cancel)
    }

    /// As [`Rewrite::run`], from all rows of the table in their order. Sources without a chosen row stay.
    pub fn edit(
        &self,
        storage: &Storage,
        next: &mut dyn FnMut() -> Result<Option<EditedRows>, LoadError>,
        cancel: &CancelToken,
    ) -> Result<Option<Garbage>, LoadError> {
        self.edit_rows(&Database::in_store(storage), next, cancel)
    }

    /// As [`Rewrite::edit`]; [`finish_archiving`](crate::finish_archiving) then archives the copies of archived sources.
    pub fn edit_in_place(
        &self,
        storage: &Storage,
        next: &mut dyn FnMut() -> Result<Option<EditedRows>, LoadError>,
        cancel: &CancelToken,
    ) -> Result<Option<Garbage>, LoadError> {
        self.edit_rows_in_place(&Database::in_store(storage), next, cancel)
    }
}
