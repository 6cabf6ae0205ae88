//! Loads files into storage as sorted column blocks, all or nothing.
//!
//! [`load()`] is the path: open a file, check its contigs, read, sort if need be, encode, write, publish.
//! Nothing is visible before the last write, and that is one change of the catalog. The journal of a load
//! names its data, and [`collect_leftovers`] removes data that was never published.
//!
//! [`ingest()`] does the same with record batches, for tables of rows. Records that a load rejects go into
//! such a table, and appear with the load.
//!
//! Every change of the catalog is recorded, and dropped data is erased when its history expires ([`expire_history`]).
//! [`backup()`], [`archive()`] and [`publish()`] write sources as packs, which [`attached()`] and [`adopt()`] read.
//!
//! [`FileTable`] reads files for queries, and stores nothing of them.
//!
//! Everything here blocks: an async caller runs it on a thread that may.

mod address;
mod archives;
mod archiving;
mod attached;
mod backup;
mod cancel;
mod catalog;
mod clock;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
mod config;
mod direct;
mod drop;
mod erasures;
mod error;
mod history;
mod ingest;
mod journal;
mod lease;
mod leftovers;
mod load;
mod location;
mod mounts;
mod packs;
mod pages;
#[doc(hidden)]
pub mod people;
mod random;
mod read;
mod references;
mod samples;
mod sort;
mod source_file;
mod stored;
mod warned;
mod write;

pub use address::{is_url, redacted};
pub use archives::{
    CheckNodes, archives, check_archives_with, configure_archives, create_archive, expect_archive,
};
pub use archiving::{
    Sources, apply_archive_rules, archive, clean_archives, finish_archiving, note_directory,
    shared_archive_warning, take_over_archive, unarchive,
};
pub use attached::{attached, configure_attachments};
pub use backup::targets::{ArchiveUse, archive_uses, backup_targets, publication_targets};
pub use backup::{
    BackupInfo, BackupRequest, Pruned, Published, RestoreRequest, Watch, backup, backup_with, check_backups,
    forget_packs, has_backups, list_backups, prune_backups, prune_backups_with, publish, restore,
    restore_for_erasures, restore_with,
};
pub use cancel::CancelToken;
pub use catalog::draft::{CommitError, Draft, DraftReader};
pub use catalog::history::history_since;
pub use catalog::pins::VersionPin;
pub use catalog::policy::{expect_own_dataset, expect_stored};
pub use catalog::upgrade::{all_read_layout_16, expect_layout_16, is_held_back};
pub use catalog::{
    CatalogTransaction, CheckChange, Garbage, change_catalog, check_changes_with, latest_catalog,
    note_catalog, read_catalog, summarize_indexes,
};
#[expect(deprecated)]
pub use compat::load::{LoadOptions, LoadRequest, load, load_with};
pub use config::Config;
pub use direct::{
    Fetch, FileLocation, FileOptions, FilePart, FileParts, FileTable, FindFile, LinkRequest, Linked,
    LinkedTable, OnWarning, RemoteFile, Stopped, link,
};
pub use drop::{drop_source, drop_table};
pub use erasures::{Erasures, lineages};
pub use error::{ColumnMismatch, ContigMismatch, LoadError, OtherKind};
pub use history::{
    Expired, RetainedSource, RetentionReason, catalog_at_time, catalog_at_version, create_snapshot,
    drop_snapshot, expire_history, note_purge, purge_history, read_snapshot, undrop_source, undrop_table,
    undrop_view,
};
pub use ingest::{
    Conversion, EditedRows, IngestMode, IngestReport, IngestRequest, Rewrite, Rewritten, RowsFile, compact,
    ingest, rows_of, small_sources,
};
pub use leftovers::collect_leftovers;
pub use load::progress::{Phase, Progress};
pub use load::rejected::has_rejected_records;
pub use load::request::{FileLoad, LoadReport, RejectedRecords};
pub use load::{QueryRecords, RecordsFile, load_file, load_records};
pub use packs::{ObjectInfo, Objects, OpenUrl, Target, is_target};
pub use pages::values_with_prefix;
pub use read::export::{
    Export, ExportError, Recipient, SourceForm, Written, indexed, lines_of, named_header,
    named_header_within, packed_lines_of, used_names, write_source, write_with_notes,
};
pub use read::{SourceReader, read_source};
pub use references::{PathCheck, known_references};
pub use samples::{DropSamples, erase_samples, rename_samples};
pub use source_file::{Adopted, adopt, write_source_file};
pub use stored::{StoredHeader, TieredStore, check_source, count_blocks, source_entry};
pub use warned::Warned;
#[doc(hidden)]
pub use {
    backup::{learn_from_target, nested_targets, take_over_publication},
    load::rename_read_groups,
    people::forget::forget_departed,
    samples::remove_samples,
};
#[doc(hidden)]
pub use {catalog::upgrade::expect_layout_18, ingest::columns_of};

#[expect(deprecated)]
pub use crate::compat::{
    DistantFile, Holder, Kept, Place, SetAsideRows, drop_samples, has_set_aside_records, replace_catalog,
    replace_catalog_as,
};
