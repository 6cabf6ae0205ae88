//! The errors of a load, a drop or a read of a source.

mod mismatch;

use std::path::PathBuf;

use genomdb_formats::FormatError;
use genomdb_layout::{LayoutError, catalog::TableKind};
use genomdb_storage::StorageError;

pub use mismatch::{ColumnMismatch, ContigMismatch};

const ERASED_FILE_REMEDY: &str = "only a load with --force stores it again";

/// A load or a change of the catalog failed; nothing of it is visible.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// The file cannot be read.
    #[error(transparent)]
    Format(#[from] FormatError),
    /// A file of rows cannot be read; rows are not rejected.
    #[error(transparent)]
    Rows(FormatError),
    /// A record cannot be stored.
    #[error("{file}: record {record}: {source}")]
    Record {
        /// The file.
        file: String,
        /// The number of the record, from 1.
        record: u64,
        /// The reason why the record cannot be stored.
        source: LayoutError,
    },
    /// The file had to be read twice, and was another one the second time.
    #[error("{file}: its header changed while it was being read")]
    FileChanged {
        /// The file.
        file: String,
    },
    /// One name was given for several samples.
    #[error("{file} has {count} samples; a name can be given to the sample of a file that has one")]
    SeveralSamples {
        /// The file.
        file: String,
        /// The number of its samples.
        count: usize,
    },
    /// The file's contigs contradict the table's.
    #[error(
        "{file} does not fit table `{dataset}.{table}`: {source}; load it into another table (--into NAME)"
    )]
    Contigs {
        /// The file.
        file: String,
        /// The dataset.
        dataset: String,
        /// The table.
        table: String,
        /// The contigs that contradict each other.
        source: Box<ContigMismatch>,
    },
    /// The table has the same content already.
    #[error(
        "table `{dataset}.{table}` has the content of {file} already, as source `{existing}`; use FORCE (or \
         --force) to load it again, or REPLACE (--replace) to replace a source"
    )]
    Duplicate {
        /// The file.
        file: String,
        /// The dataset.
        dataset: String,
        /// The table.
        table: String,
        /// The source that has the same content.
        existing: String,
    },
    /// Another source of the table has the name that the user gave.
    #[error("table `{dataset}.{table}` has a source `{name}` already; give another name")]
    NameTaken {
        /// The dataset.
        dataset: String,
        /// The table.
        table: String,
        /// The name.
        name: String,
    },
    /// A load is to replace the source with its file's name, which several loaded files had.
    #[error(
        "several sources come from files called `{name}`, or did; give the one to replace with NAME (or --name), \
         as SHOW SOURCES has it"
    )]
    SeveralOfName {
        /// The name of the file.
        name: String,
    },
    /// The lease of the process expired, and others may have removed its data.
    #[error(
        "this process lost its lease, and others may have removed what it wrote: it was stopped or cut off for \
         too long; try again"
    )]
    LeaseLost,
    /// Another process drops the source.
    #[error("source {source_id} is being dropped by another process; try again in a minute")]
    SourceBusy {
        /// The number of the source.
        source_id: u32,
    },
    /// The dataset does not exist.
    #[error("there is no dataset `{dataset}`")]
    UnknownDataset {
        /// The name.
        dataset: String,
    },
    /// The table does not exist.
    #[error("there is no table `{dataset}.{table}`")]
    UnknownTable {
        /// The dataset.
        dataset: String,
        /// The name.
        table: String,
    },
    /// The table has no such source.
    #[error("table `{dataset}.{table}` has no source `{name}`; it has {}", list(known))]
    UnknownSource {
        /// The dataset.
        dataset: String,
        /// The table.
        table: String,
        /// The name.
        name: String,
        /// The names of the table's sources.
        known: Vec<String>,
    },
    /// No file has the name that a query gives.
    #[error("there is no file `{name}`")]
    NoFile {
        /// The name, in which `*` may stand for any characters.
        name: String,
    },
    /// Files that a query reads as one table hold records of several kinds.
    #[error("{} holds {}, and {} {}: query files of one kind", files[0], kinds[0].name(), files[1], kinds[1].name())]
    SeveralKinds {
        /// Two of the files.
        files: [String; 2],
        /// Their kinds.
        kinds: [TableKind; 2],
    },
    /// Files that a query reads as one table have other contigs.
    #[error("{file} does not fit the files before it: {source}")]
    FilesDiffer {
        /// The file.
        file: String,
        /// The contigs that contradict each other.
        source: Box<ContigMismatch>,
    },
    /// The header of a file that a query reads does not tell the columns of its variants.
    #[error(
        "{file}: {reason}, so that its columns are not known before it is loaded: `genomdb load` does so"
    )]
    UnknownColumns {
        /// The file.
        file: String,
        /// The field, and the mistake.
        reason: String,
    },
    /// Records cannot be loaded into a view, or into a table of another kind.
    #[error("`{dataset}.{table}` is {found}, {} cannot be loaded into it", loaded.name())]
    WrongKind {
        /// The dataset.
        dataset: String,
        /// The table or view.
        table: String,
        /// The kind of the table or view.
        found: OtherKind,
        /// The kind of the records.
        loaded: TableKind,
    },
    /// Rows cannot be added to a view, or to a table of another kind.
    #[error("`{dataset}.{table}` is {found}, rows cannot be added to it")]
    NotRows {
        /// The dataset.
        dataset: String,
        /// The table or view.
        table: String,
        /// The kind of the table or view.
        found: OtherKind,
    },
    /// A table that is to be created exists already.
    #[error("table `{dataset}.{table}` exists already")]
    TableExists {
        /// The dataset.
        dataset: String,
        /// The name.
        table: String,
    },
    /// The columns of rows contradict the table's.
    #[error("the rows do not fit table `{dataset}.{table}`: {source}")]
    Columns {
        /// The dataset.
        dataset: String,
        /// The table.
        table: String,
        /// The columns that contradict each other.
        source: Box<ColumnMismatch>,
    },
    /// A row takes more bytes than a table can hold in one block.
    #[error("row {row} cannot be stored: {source}")]
    Row {
        /// The number of the row, from 1.
        row: u64,
        /// The reason why the row cannot be stored.
        source: LayoutError,
    },
    /// The table was dropped, made anew or given contradicting contigs while the load ran.
    #[error("table `{dataset}.{table}` was changed by another client during the load; load again")]
    TableChanged {
        /// The dataset.
        dataset: String,
        /// The table.
        table: String,
    },
    /// Others changed the catalog again and again.
    #[error("the catalog changed {attempts} times while this change was being made; try again")]
    CatalogBusy {
        /// The number of attempts.
        attempts: u32,
    },
    /// The directory for sorting and for rejected records cannot be used: it is full, or may not be written.
    #[error("cannot keep records in {}: {source}", folder.display())]
    Spill {
        /// The directory of the spill files.
        folder: PathBuf,
        /// The system's error.
        source: std::io::Error,
    },
    /// The storage failed, as on a full disk.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// Stored bytes are damaged.
    #[error(transparent)]
    Layout(#[from] LayoutError),
    /// A key that the catalog or an index names is absent.
    #[error("source {source_id} of table {table_id}: the value of {what} is missing")]
    MissingValue {
        /// The number of the table.
        table_id: u32,
        /// The number of the source.
        source_id: u32,
        /// The structure to which the value belongs.
        what: String,
    },
    /// The history, an archive or a backup cannot do what was requested.
    #[error("{reason}")]
    Refused {
        /// The reason.
        reason: String,
    },
    /// The tables of a user or tenant would exceed its quota.
    #[error(
        "quota bytes_stored of {holder} exceeded: {used} of {limit} bytes are in use, and the new rows do not fit"
    )]
    Quota {
        /// The user or tenant.
        holder: String,
        /// The quota in bytes.
        limit: u64,
        /// The bytes in use.
        used: u64,
    },
    /// The load was cancelled.
    #[error("cancelled")]
    Cancelled,
}

impl LoadError {
    #[doc(hidden)]
    pub fn refused(reason: impl ToString) -> Self {
        Self::Refused { reason: reason.to_string() }
    }

    pub(crate) fn erased_file(file: &str, table: &str) -> Self {
        Self::refused(format!(
            "{file}: a sample of this file was erased from `{table}`; {ERASED_FILE_REMEDY}"
        ))
    }

    /// Tells whether a file was refused because it was erased. The released variants have none for that.
    #[doc(hidden)]
    pub fn is_of_erased_file(&self) -> bool {
        matches!(self, Self::Refused { reason } if reason.ends_with(ERASED_FILE_REMEDY))
    }

    /// Tells whether the file would load if bad records were rejected.
    pub fn is_of_bad_record(&self) -> bool {
        use FormatError::{Container, Record, Truncated};
        matches!(self, Self::Format(Record { .. } | Truncated { .. } | Container { .. }))
    }

    /// Tells whether the error may be a mere warning, which only a strict load refuses.
    pub fn may_be_warning(&self) -> bool {
        use FormatError::{Header, Record};
        matches!(self, Self::Format(Header { .. } | Record { .. }) | Self::Rows(Record { .. }))
    }
}

/// A view or a table where a table of another kind is needed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
pub enum OtherKind {
    /// A table of another kind.
    #[display("a table of {}", _0.name())]
    Table(TableKind),
    /// A view.
    #[display("a view")]
    View,
}

fn list(names: &[String]) -> String {
    /// The most names that are listed.
    const NAMES_MAX: usize = 10;
    match names {
        [] => "none".to_owned(),
        names => {
            let shown: Vec<_> = names.iter().take(NAMES_MAX).map(|name| format!("`{name}`")).collect();
            let more = if names.len() > NAMES_MAX { ", …" } else { "" };
            format!("{}{more}", shown.join(", "))
        }
    }
}
