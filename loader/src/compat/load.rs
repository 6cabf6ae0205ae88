//! The released request for a load, and its further options.

use std::path::PathBuf;

use genomdb_formats::{Aliases, ReadOptions, Source, Tolerance};
use genomdb_storage::Storage;

use crate::{CancelToken, Config, FileLoad, Garbage, LoadError, LoadReport, PathCheck, Progress, load_file};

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
    /// The properties of the file that are given, and not detected.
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

/// Loads a file into a table: all of it at once, or nothing. Blocks.
///
/// # Errors
///
/// If the file is damaged, contradicts the table, or is loaded already; if the storage fails; if cancelled.
pub fn load(
    storage: &Storage,
    request: LoadRequest,
    on_progress: &(dyn Fn(Progress) + Sync),
    cancel: &CancelToken,
) -> Result<LoadReport, LoadError> {
    load_with(storage, request, LoadOptions::default(), on_progress, cancel).map(|(report, _)| report)
}

/// Loads a file as [`load`] does, with further options; also returns the data of a source that it has replaced.
///
/// # Errors
///
/// As [`load`].
pub fn load_with(
    storage: &Storage,
    request: LoadRequest,
    options: LoadOptions,
    on_progress: &(dyn Fn(Progress) + Sync),
    cancel: &CancelToken,
) -> Result<(LoadReport, Option<Garbage>), LoadError> {
    let LoadRequest {
        source,
        dataset,
        table,
        name,
        force,
        sample,
        reference,
        assembly,
        header,
        tolerance,
        config,
    } = request;
    let Tolerance { strict, on_bad_record } = tolerance;
    let mut own = FileLoad {
        dataset,
        table,
        name,
        force,
        sample,
        reference,
        assembly,
        strict,
        on_bad_record,
        ..FileLoad::default()
    };
    own.read.header = header;
    load_file(&crate::Database::in_store(storage), source, options.added_to(own), config, on_progress, cancel)
}

impl LoadOptions {
    /// Returns a request with these options.
    #[doc(hidden)]
    pub fn added_to(self, request: FileLoad) -> FileLoad {
        let Self { mut read, replace, check } = self;
        read.header = read.header.or(request.read.header);
        FileLoad { read, replace, check, ..request }
    }
}
