//! Loads files into storage as sorted column blocks, all or nothing.
//!
//! [`load()`] is the path: open a file, check its contigs, read, sort if need be, encode, write, publish.
//! Nothing is visible before the last write, and that is one change of the catalog. The journal of a load
//! names its data, and [`collect_leftovers`] removes data that was never published.
//!
//! [`ingest()`] does the same with record batches, for tables of rows. Records that a load sets aside go into
//! such a table, and appear with the load.
//!
//! Every change of the catalog is recorded, and dropped data is erased when its history expires ([`expire_history`]).
//! [`backup()`] and [`archive()`] write sources as packs.
//!
//! [`FileTable`] reads files for queries, and stores nothing of them.
//!
//! Everything here blocks: an async caller runs it on a thread that may.

mod address;
mod archive;
mod backup;
mod batch;
mod cancel;
mod catalog;
mod checksum;
mod collect;
mod columns;
mod config;
mod conflicts;
mod contigs;
mod cut;
mod drop;
mod encode;
mod error;
mod export;
mod fields;
mod history;
mod in_place;
mod ingest;
mod input;
mod intake;
mod journal;
mod kind;
mod lease;
mod leftovers;
mod live;
mod load;
mod location;
mod mark;
mod packs;
mod pages;
mod pipeline;
mod progress;
mod publish;
mod read;
mod records;
mod references;
mod replace;
mod request;
mod reserve;
mod samples;
mod set_aside;
mod sheet;
mod sort;
mod stored;
mod target;
mod upgrade;
mod warned;

pub use address::{is_url, redacted};
pub use archive::{
    CheckNodes, Sources, TieredStore, apply_archive_rules, archive, archives, check_archives_with,
    clean_archives, configure_archives, create_archive, expect_archive, note_directory,
    shared_archive_warning, take_over_archive, unarchive,
};
pub use backup::{
    BackupInfo, BackupRequest, Pruned, RestoreRequest, Watch, backup, backup_with, check_backups,
    forget_packs, has_backups, list_backups, prune_backups, prune_backups_with, restore, restore_with,
};
pub use cancel::CancelToken;
pub use catalog::{
    change_catalog, latest_catalog, note_catalog, read_catalog, replace_catalog, replace_catalog_as,
};
pub use columns::ColumnMismatch;
pub use config::Config;
pub use contigs::ContigMismatch;
pub use drop::{Garbage, drop_source, drop_table};
pub use error::{LoadError, OtherKind};
pub use export::{
    Export, ExportError, SourceForm, Written, indexed, lines_of, named_header, used_names, write_source,
};
pub use history::{
    Expired, Holder, Kept, VersionPin, catalog_at_time, catalog_at_version, create_snapshot, drop_snapshot,
    expire_history, history_since, purge_history, read_snapshot, undrop_source, undrop_table, undrop_view,
};
pub use in_place::{
    DistantFile, Fetch, FileOptions, FilePart, FileParts, FileTable, OnWarning, Place, Stopped,
};
pub use ingest::{
    Conversion, EditedRows, IngestMode, IngestReport, IngestRequest, Rewrite, Rewritten, RowsFile, compact,
    ingest, small_sources,
};
pub use leftovers::collect_leftovers;
pub use load::{QueryRecords, RecordsFile, load, load_records, load_with};
pub use packs::{ObjectInfo, Objects, OpenUrl, Target, is_target};
pub use progress::{Phase, Progress};
pub use read::{SourceReader, read_source};
pub use references::{PathCheck, known_references};
pub use request::{LoadOptions, LoadReport, LoadRequest, SetAsideRows};
pub use samples::{DropSamples, drop_samples, rename_samples};
pub use stored::{check_source, count_blocks, summarize_indexes};
pub use upgrade::is_held_back;
pub use warned::Warned;
