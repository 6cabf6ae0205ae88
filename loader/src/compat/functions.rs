//! The released functions that take a store. Each calls the function of its name that takes the database in it.

use std::{
    collections::{BTreeMap, HashMap},
    io::Write,
    path::{Path, PathBuf},
    sync::Arc,
};

use arrow_array::RecordBatch;
use genomdb_formats::{KnownSequences, UsedNames};
use genomdb_layout::{
    catalog::{Attachment, Catalog, SnapshotEntry, SourceEntry, SourceSummary, StoredCatalog, TableEntry},
    erasure::BackupTarget,
    key::{SourceId, TableId},
    pack::ArchiveEntry,
};
use genomdb_storage::{KeyId, Storage, StorageError, Transaction};

use crate::{
    Adopted, ArchiveUse, BackupInfo, BackupRequest, CancelToken, Config, Database, Erasures, Expired, Export,
    ExportError, FileLocation, Garbage, IngestReport, IngestRequest, LinkRequest, Linked, LoadError, OpenUrl,
    Published, QueryRecords, Recipient, RestoreRequest, SourceReader, Sources, Target, Warned, Watch,
    Written,
};

macro_rules! forward {
    ($($($module:ident)::+ => $name:ident($($argument:ident: $type:ty),*) $(-> $result:ty)?;)*) => {$(
        #[doc = concat!("Calls `", $(stringify!($module), "::",)+ stringify!($name), "` with the database in a store.")]
        pub fn $name(storage: &Storage, $($argument: $type),*) $(-> $result)? {
            crate::$($module::)+$name(&Database::in_store(storage), $($argument),*)
        }
    )*};
}

forward! {
    references => known_references() -> Arc<dyn KnownSequences>;
    attached => configure_attachments(open_url: OpenUrl, cache: Option<PathBuf>);
    attached => attached(attachment: (usize, &Attachment), refreshes: bool) -> Result<Arc<Catalog>, LoadError>;
    samples => rename_samples(table: (&str, &str), names: &HashMap<String, String>) -> Result<(), LoadError>;
    read => read_source(
        catalog: &Catalog, dataset: &str, table: &str, source: &str, config: Config
    ) -> Result<SourceReader, LoadError>;
    history => catalog_at_version(catalog: &Catalog, version: u64) -> Result<Option<Catalog>, LoadError>;
    history => catalog_at_time(catalog: &Catalog, time_ms: u64) -> Result<Option<Catalog>, LoadError>;
    history => note_purge() -> Result<(), LoadError>;
    backup => backup_with(
        target: &Arc<Target>, request: &BackupRequest, watch: Watch<'_>
    ) -> Result<Warned<(BackupInfo, u64)>, LoadError>;
    leftovers => collect_leftovers() -> Result<usize, LoadError>;
    archives => configure_archives(open_url: OpenUrl, cache: Option<PathBuf>);
    archives => archives(table: TableId) -> Result<HashMap<SourceId, ArchiveEntry>, LoadError>;
    stored => count_blocks(table: TableId, source: &SourceSummary) -> Result<u32, LoadError>;
    stored => source_entry(table: TableId, source: &SourceSummary) -> Result<SourceEntry, LoadError>;
    stored => check_source(table: &TableEntry, source: &SourceSummary) -> Result<(), LoadError>;
    catalog => read_catalog() -> Result<Arc<Catalog>, LoadError>;
    catalog => latest_catalog() -> StoredCatalog;
    catalog => note_catalog(stored: &StoredCatalog);
    ingest => ingest(
        request: &IngestRequest, next: &mut dyn FnMut() -> Result<Option<RecordBatch>, LoadError>, cancel: &CancelToken
    ) -> Result<IngestReport, LoadError>;
    drop => drop_source(dataset: &str, table: &str, source: &str) -> Result<Garbage, LoadError>;
    drop => drop_table(dataset: &str, table: &str) -> Result<Garbage, LoadError>;
    archiving => archive(sources: &Sources, target: &str, cancel: &CancelToken) -> Result<u64, LoadError>;
    archiving => shared_archive_warning(target: &str) -> Result<Option<String>, StorageError>;
    archiving => unarchive(sources: &Sources, cancel: &CancelToken) -> Result<u64, LoadError>;
    archiving => apply_archive_rules(cancel: &CancelToken) -> Result<u64, LoadError>;
    archiving => finish_archiving(table: &TableEntry, cancel: &CancelToken) -> Result<(), LoadError>;
    source_file => write_source_file(table: TableId, path: &Path, cancel: &CancelToken) -> Result<u64, LoadError>;
    catalog => summarize_indexes() -> Result<(), LoadError>;
    catalog::upgrade => is_held_back(stored: &StoredCatalog) -> bool;
    catalog::upgrade => all_read_layout_16() -> bool;
    catalog::upgrade => expect_layout_16(feature: &str) -> Result<(), LoadError>;
    direct => link(
        files: &[(String, FileLocation)], request: &LinkRequest, control: (&Config, Watch<'_>)
    ) -> Result<Warned<Linked>, LoadError>;
    history => create_snapshot(name: &str) -> Result<bool, LoadError>;
    history => drop_snapshot(name: &str) -> Result<bool, LoadError>;
    history => read_snapshot(snapshot: &SnapshotEntry) -> Result<Catalog, LoadError>;
    history => undrop_table(dataset: &str, name: &str) -> Result<(), LoadError>;
    history => undrop_view(dataset: &str, name: &str) -> Result<(), LoadError>;
    history => undrop_source(dataset: &str, table: &str, name: &str) -> Result<(), LoadError>;
    history => expire_history() -> Result<Expired, LoadError>;
    history => purge_history() -> Result<Expired, LoadError>;
    load => load_records(records: QueryRecords, cancel: &CancelToken) -> Result<Option<Garbage>, LoadError>;
    archives => expect_archive(target: (&str, Option<KeyId>), directory: Option<&Path>) -> Result<(), StorageError>;
    archives => create_archive(target: &str) -> Result<(), StorageError>;
    ingest => compact(config: &Config, cancel: &CancelToken) -> Result<(), LoadError>;
    read::export => used_names(catalog: &Catalog, source: (&str, &str, &str)) -> Result<UsedNames, LoadError>;
    read::export => write_with_notes(
        catalog: &Catalog, source: (&str, &str, &str), export: (&Export, Recipient), control: (&Config, &CancelToken), output: &mut dyn Write
    ) -> Result<Written, ExportError>;
    archiving => note_directory(directory: &Path) -> Result<(), LoadError>;
    archiving => clean_archives() -> Result<Warned<Vec<String>>, LoadError>;
    archiving => take_over_archive(address: &str) -> Result<bool, LoadError>;
    source_file => adopt(
        paths: &[PathBuf], table: (&str, Option<&str>), control: (&Config, Watch<'_>)
    ) -> Result<Warned<Adopted>, LoadError>;
    backup => forget_packs() -> Result<(), StorageError>;
    backup => publish(
        target: &Arc<Target>, chosen: &Catalog, watch: Watch<'_>
    ) -> Result<Warned<Published>, LoadError>;
    backup => restore_for_erasures(
        target: &Arc<Target>, request: (&RestoreRequest, &Config), watch: Watch<'_>
    ) -> Result<(Warned<(BackupInfo, bool)>, Erasures), LoadError>;
    backup::targets => archive_uses(reads_keys: bool) -> Result<BTreeMap<String, ArchiveUse>, LoadError>;
    backup::targets => backup_targets() -> Result<Vec<BackupTarget>, LoadError>;
    backup::targets => publication_targets() -> Result<Vec<BackupTarget>, LoadError>;
}

/// Calls `catalog::change_catalog` with the database in a store.
pub fn change_catalog<T>(
    storage: &Storage,
    change: impl FnMut(&mut Catalog, &mut Transaction) -> Result<T, LoadError>,
) -> Result<(Arc<Catalog>, T), LoadError> {
    crate::catalog::change_catalog(&Database::in_store(storage), change)
}

/// Calls `ingest::rows_of` with the database in a store.
pub fn rows_of<'a>(
    storage: &Storage,
    table: &'a TableEntry,
) -> Result<impl Iterator<Item = Result<RecordBatch, LoadError>> + use<'a>, LoadError> {
    crate::ingest::rows_of(&Database::in_store(storage), table)
}

/// As [`backup_with`], with a name and whether it verifies; warnings go to the log.
///
/// # Errors
///
/// As [`backup_with`].
pub fn backup(
    storage: &Storage,
    target: &Arc<Target>,
    (name, verifies): (&str, bool),
    watch: Watch<'_>,
) -> Result<(BackupInfo, u64), LoadError> {
    let request = BackupRequest { name: name.to_owned(), verifies, takes_over: false };
    backup_with(storage, target, &request, watch).map(Warned::logged)
}

/// As [`restore_with`]; warnings go to the log.
///
/// # Errors
///
/// As [`restore_with`].
pub fn restore(
    storage: &Storage,
    target: &Arc<Target>,
    request: (&RestoreRequest, &Config),
    watch: Watch<'_>,
) -> Result<BackupInfo, LoadError> {
    restore_with(storage, target, request, watch).map(|restored| restored.logged().0)
}

/// Restores a backup, or one table of it; returns the summary of that part, and false if the database had it. Blocks.
///
/// # Errors
///
/// If a name is taken, a file is damaged, or the storage or the target fails. The same call then goes on with the first
/// source that is missing.
pub fn restore_with(
    storage: &Storage,
    target: &Arc<Target>,
    (request, config): (&RestoreRequest, &Config),
    watch: Watch<'_>,
) -> Result<Warned<(BackupInfo, bool)>, LoadError> {
    restore_for_erasures(storage, target, (request, config), watch).map(|(mut restored, erasures)| {
        restored.warnings.extend((!erasures.is_empty()).then(|| {
            "later erasures are not applied yet; VACUUM applies those of a whole backup".to_owned()
        }));
        restored
    })
}

/// Writes the header and the records of a source, in the order of its file. Blocks.
///
/// # Errors
///
/// If there is no such source, it has no text, or it cannot be read; if the output refuses the bytes; if cancelled.
pub fn write_source(
    storage: &Storage,
    catalog: &Catalog,
    source: (&str, &str, &str),
    export: &Export,
    control: (&Config, &CancelToken),
    output: &mut dyn Write,
) -> Result<Written, ExportError> {
    write_with_notes(storage, catalog, source, (export, Recipient::User), control, output)
}
