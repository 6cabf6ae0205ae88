//! The load as programs that embed the engine request it. Its fields are released, so new options go into `FileLoad`.

use std::{path::PathBuf, sync::Arc};

use genomdb_formats::{Aliases, OnBadRecord, Source};
use genomdb_loader::{CancelToken, FileLoad, LoadError, LoadReport};

use super::Observer;
use crate::Node;

/// The file to load, and its destination.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LoadRequest {
    /// The file; `None` is standard input.
    pub path: Option<PathBuf>,
    /// The dataset of the table; empty is the default one.
    pub dataset: String,
    /// The table; created if there is none. Empty is `reads`, `features` or the name of
    /// a tabular file, by what the file holds.
    pub table: String,
    /// The name of the source, instead of the file's.
    pub name: Option<String>,
    /// The sample of every read, whatever its read group says.
    pub sample: Option<String>,
    /// FASTA with the reference sequences of a CRAM.
    pub reference: Option<PathBuf>,
    /// For a FASTA that becomes a reference: other names of its sequences.
    pub assembly: Option<Aliases>,
    /// Whether the first row of a tabular file has the names of its columns; by default, its rows tell.
    pub header: Option<bool>,
    /// Whether to load the file even if the table has the same content already.
    pub force: bool,
    /// The number of threads that read and encode, instead of the node's setting.
    pub threads: Option<usize>,
    /// Whether to refuse all that the specification of the format forbids, and not only what would be lost or
    /// changed.
    pub strict: bool,
    /// The treatment of records that cannot be read.
    pub on_bad_record: OnBadRecord,
}

impl From<&LoadRequest> for FileLoad {
    fn from(request: &LoadRequest) -> Self {
        let request = request.clone();
        let LoadRequest { path, dataset, table, name, sample, reference, assembly, .. } = request;
        let LoadRequest { header, force, threads, strict, on_bad_record, .. } = request;
        let named = Self { path, dataset, table, name, sample, reference, assembly, ..Self::default() };
        let mut load = Self { force, threads, strict, on_bad_record, ..named };
        load.read.header = header;
        load
    }
}

impl Node {
    /// Loads one file.
    ///
    /// Dropping the future cancels the load; [`Node::close`] waits until the rows written so far are removed.
    ///
    /// # Errors
    ///
    /// If the file is damaged, contradicts the table, or cannot be stored, or the load was cancelled; the
    /// table is then as it was.
    pub async fn load(
        &self,
        request: &LoadRequest,
        observer: &Arc<dyn Observer>,
        cancel: &CancelToken,
    ) -> Result<LoadReport, LoadError> {
        self.load_file(&request.into(), None, observer, cancel).await
    }

    /// Loads bytes that come from anywhere, such as from a client.
    ///
    /// # Errors
    ///
    /// As [`Node::load`].
    pub async fn load_from(
        &self,
        request: &LoadRequest,
        source: Source,
        observer: &Arc<dyn Observer>,
        cancel: &CancelToken,
    ) -> Result<LoadReport, LoadError> {
        self.load_file(&request.into(), Some(source), observer, cancel).await
    }
}
