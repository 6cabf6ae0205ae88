//! The request for a load, and its report.

use std::{path::PathBuf, time::Duration};

use genomdb_formats::{Aliases, Format, FormatWarning, ReadOptions, Source, Tolerance};
use genomdb_layout::key::{SourceId, TableId};

use crate::{Config, PathCheck, load::replace::NAME_TAKEN};

/// The file to load, its table, and the options.
#[derive(Debug)]
pub struct LoadRequest {
    /// The file; its content tells its format.
    pub source: Source,
    /// The dataset of the table.
    pub dataset: String,
    /// The table, which is created if there is none; empty for `reads`, `variants`, `features`
    /// or the name of a file of rows, by what the file holds.
    pub table: String,
    /// The name of the source. Default: the file's, without its directory, made unique in the table.
    pub name: Option<String>,
    /// Whether the file is loaded even if the table has the same content already.
    pub force: bool,
    /// The sample of every record, whatever the read groups state.
    pub sample: Option<String>,
    /// FASTA with the reference sequences of a CRAM.
    pub reference: Option<PathBuf>,
    /// For a FASTA that becomes a reference, whose pieces have coordinates: other names of its sequences.
    pub assembly: Option<Aliases>,
    /// Whether the first row of a tabular file has the names of its columns; by default, its rows tell.
    pub header: Option<bool>,
    /// The treatment of mistakes in the file.
    pub tolerance: Tolerance,
    /// The limits.
    pub config: Config,
}

impl LoadRequest {
    /// Requests a load with every default.
    pub fn new(source: Source, dataset: impl Into<String>, table: impl Into<String>) -> Self {
        Self {
            source,
            dataset: dataset.into(),
            table: table.into(),
            name: None,
            force: false,
            sample: None,
            reference: None,
            assembly: None,
            header: None,
            tolerance: Tolerance::default(),
            config: Config::default(),
        }
    }
}

/// Further options of a load.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct LoadOptions {
    /// What is not to be detected of the file.
    pub read: ReadOptions,
    /// Whether the file replaces the table's source with the same name, if there is one.
    pub replace: bool,
    /// Decides which files the header of the file may name.
    pub check: Option<PathCheck>,
}

impl std::fmt::Debug for LoadOptions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LoadOptions")
            .field("read", &self.read)
            .field("replace", &self.replace)
            .finish_non_exhaustive()
    }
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
