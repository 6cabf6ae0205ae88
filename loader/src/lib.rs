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
#[doc(hidden)]
pub mod archives;
#[doc(hidden)]
pub mod archiving;
#[doc(hidden)]
pub mod attached;
#[doc(hidden)]
pub mod backup;
mod cancel;
#[doc(hidden)]
pub mod catalog;
mod clock;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
mod config;
#[doc(hidden)]
pub mod direct;
#[doc(hidden)]
pub mod drop;
mod erasures;
mod error;
#[doc(hidden)]
pub mod history;
#[doc(hidden)]
pub mod ingest;
mod journal;
mod lease;
#[doc(hidden)]
pub mod leftovers;
#[doc(hidden)]
pub mod load;
mod location;
mod mounts;
mod packs;
mod pages;
#[doc(hidden)]
pub mod people;
mod random;
#[doc(hidden)]
pub mod read;
#[doc(hidden)]
pub mod references;
#[doc(hidden)]
pub mod samples;
mod sort;
#[doc(hidden)]
pub mod source_file;
#[doc(hidden)]
pub mod stored;
mod tiered;
mod warned;
mod write;

pub use address::{is_url, redacted};
pub use archiving::Sources;
pub use backup::targets::ArchiveUse;
pub use backup::{
    BackupInfo, BackupRequest, Pruned, Published, RestoreRequest, Watch, check_backups, has_backups,
    list_backups, prune_backups, prune_backups_with,
};
pub use cancel::CancelToken;
pub use catalog::draft::{CommitError, Draft, DraftReader};
pub use catalog::history::history_since;
pub use catalog::pins::VersionPin;
pub use catalog::policy::{expect_own_dataset, expect_stored};
pub use catalog::{CatalogTransaction, Garbage};
pub use config::Config;
pub use direct::{
    Fetch, FileLocation, FileOptions, FilePart, FileParts, FileTable, FindFile, LinkRequest, Linked,
    LinkedTable, OnBytes, OnWarning, RemoteFile, Stopped,
};
pub use erasures::{Erasures, lineages};
pub use error::{ColumnMismatch, ContigMismatch, LoadError, OtherKind};
pub use history::{Expired, RetainedSource, RetentionReason};
pub use ingest::{
    Conversion, EditedRows, IngestMode, IngestReport, IngestRequest, Rewrite, RowsFile, small_sources,
};
pub use load::progress::{Phase, Progress};
pub use load::rejected::has_rejected_records;
pub use load::request::{FileLoad, LoadReport, RejectedRecords};
pub use load::{QueryRecords, RecordsFile, load_file};
pub use packs::{ObjectInfo, Objects, OpenUrl, Target, is_target};
pub use pages::values_with_prefix;
pub use read::SourceReader;
pub use read::export::{
    Export, ExportError, Recipient, SourceForm, Written, indexed, lines_of, named_header,
    named_header_within, packed_lines_of, sites_of,
};
pub use references::PathCheck;
pub use samples::DropSamples;
pub use source_file::Adopted;
pub use stored::StoredHeader;
pub use tiered::CheckNodes;
pub use warned::Warned;
#[doc(hidden)]
pub use {
    backup::{learn_from_target, nested_targets, take_over_publication},
    catalog::database::Database,
    people::forget::forget_departed,
    tiered::TieredStorage,
};

#[expect(deprecated)]
pub use crate::compat::{
    DistantFile, Holder, Kept, Place, SetAsideRows,
    database::{CheckChange, TieredStore, check_archives_with, check_changes_with},
    drop_samples, erase_samples,
    functions::*,
    has_set_aside_records,
    load::{LoadOptions, LoadRequest, load, load_with},
    methods::Rewritten,
    replace_catalog, replace_catalog_as,
};
