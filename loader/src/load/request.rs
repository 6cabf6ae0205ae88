//! The request for a load, and its report.

use std::{path::PathBuf, time::Duration};

use genomdb_formats::{Aliases, Format, FormatWarning, OnBadRecord, ReadOptions};
use genomdb_layout::key::{SourceId, TableId};

use crate::{PathCheck, load::replace::NAME_TAKEN};

/// The request for the load of one file, from the command line or a statement down to the loader.
#[doc(hidden)]
#[derive(Clone, Default)]
pub struct FileLoad {
    /// The file; `None` is standard input, or bytes that the caller provides.
    pub path: Option<PathBuf>,
    /// The dataset of the table; the engine takes an empty name for the default one.
    pub dataset: String,
    /// The table, which is created if there is none. An empty name means `reads`, `variants`, `features` or the name
    /// of a tabular file, by the content.
    pub table: String,
    /// The name of the source. Default: that of the file, made unique in the table.
    pub name: Option<String>,
    /// The sample of every record, whatever the read groups say.
    pub sample: Option<String>,
    /// FASTA with the reference sequences of a CRAM.
    pub reference: Option<PathBuf>,
    /// For a FASTA that becomes a reference: other names of its sequences.
    pub assembly: Option<Aliases>,
    /// The properties of the file that are given, and not detected.
    pub read: ReadOptions,
    /// Whether the file replaces the table's source of the same name, if there is one.
    pub replace: bool,
    /// Whether the file is loaded even if the table has the same content already.
    pub force: bool,
    /// Whether all that the specification forbids is refused, and not only what would be lost or changed.
    pub strict: bool,
    pub on_bad_record: OnBadRecord,
    /// The number of threads that read and encode, instead of that of the configuration.
    pub threads: Option<usize>,
    /// Decides which files the header of the file may name.
    pub check: Option<PathCheck>,
}

/// The result of a load.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoadReport {
    /// The table.
    pub table: TableId,
    /// Its name.
    pub table_name: String,
    /// The source that the file became.
    pub source: SourceId,
    /// Its name.
    pub name: String,
    /// The format of the file.
    pub format: Format,
    /// Its records.
    pub records: u64,
    /// The blocks that they became.
    pub blocks: u32,
    /// The bytes of all values written, with index and header.
    pub stored_bytes: u64,
    /// Bytes of the file, as it is stored, that were read.
    pub bytes_read: u64,
    /// Breaches of the specification that were read all the same, one for each kind.
    pub slips: Vec<FormatWarning>,
    /// The records that could not be read, if there are any.
    pub set_aside: Option<RejectedRecords>,
    /// Whether the records had to be sorted.
    pub sorted_here: bool,
    /// The duration of the load.
    pub duration: Duration,
}

impl LoadReport {
    /// Returns the warnings for the user who loads the file, in one line each.
    pub fn warnings(&self) -> Vec<String> {
        let line = |warning: &FormatWarning| match warning.kind {
            NAME_TAKEN => format!("{}: {}", self.name, warning.reason),
            _ => format!("{}: {warning}", self.name),
        };
        let mut lines: Vec<_> = self.slips.iter().map(line).collect();
        if let Some(RejectedRecords { records, table }) = &self.set_aside {
            let count = if *records == 1 { "one record".to_owned() } else { format!("{records} records") };
            lines.push(format!("{}: {count} rejected, see table `{table}`", self.name));
        }
        lines
    }
}

/// The records that a load has rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RejectedRecords {
    /// The number of records; the truncated end of a file counts as one.
    pub records: u64,
    /// The table that has these records, in the same dataset as the table of the load.
    pub table: String,
}
