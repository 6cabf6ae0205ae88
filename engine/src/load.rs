//! The load path: one file, from its bytes to rows that every later query sees.

pub(crate) mod ingest;

use std::{
    collections::HashSet,
    path::{Path, PathBuf},
    sync::Arc,
    time::Instant,
};

use genomdb_formats::{Aliases, OnBadRecord, Source, Tolerance};
use genomdb_loader::{CancelToken, LoadError, LoadOptions, LoadReport, Progress};
use genomdb_planner::DEFAULT_DATASET;

use crate::{
    Identity, Node, QueryError, RunningQuery, Session,
    catalog::value_indexes,
    files::redacted,
    runtime::blocking::ended,
    session::{Access, authorize::name_in},
    statement::bind::Need,
};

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

/// Checks that no two of the files of one command have the same name: with `replace`, the second would take the place
/// of the first.
///
/// # Errors
///
/// With the message for the user.
pub fn check_names<'a>(
    files: impl IntoIterator<Item = &'a Path>,
    options: &LoadOptions,
) -> Result<(), String> {
    let mut names = HashSet::new();
    match files.into_iter().filter_map(Path::file_name).find(|name| options.replace && !names.insert(*name)) {
        Some(name) => Err(format!(
            "several files are called `{}`; replace one at a time, each with a name",
            name.display()
        )),
        None => Ok(()),
    }
}

/// An observer of loads; called about ten times a second, from any thread.
pub trait Observer: Send + Sync {
    /// Receives the progress of a load of `source`.
    fn loading(&self, source: &str, progress: &Progress);
}

/// An observer that does nothing.
#[derive(Clone, Copy, Debug)]
pub struct Silent;

impl Observer for Silent {
    fn loading(&self, _: &str, _: &Progress) {}
}

/// Loads one file.
///
/// Dropping the future cancels the load; [`Node::close`] waits until the rows written so far are removed.
///
/// # Errors
///
/// If the file is damaged, contradicts the table, or cannot be stored, or the load was cancelled; the table
/// is then as it was.
pub async fn run(
    node: &Node,
    request: &LoadRequest,
    observer: &Arc<dyn Observer>,
    cancel: &CancelToken,
) -> Result<LoadReport, LoadError> {
    run_with((node, None), (request, LoadOptions::default()), None, observer, cancel).await
}

/// Loads one file from any source of bytes, whatever path the request names.
///
/// # Errors
///
/// As [`run`].
pub async fn run_from(
    node: &Node,
    request: &LoadRequest,
    source: Source,
    observer: &Arc<dyn Observer>,
    cancel: &CancelToken,
) -> Result<LoadReport, LoadError> {
    run_with((node, None), (request, LoadOptions::default()), Some(source), observer, cancel).await
}

/// Loads the bytes of `source`, or else the file that the request names.
pub(crate) async fn run_with(
    (node, user): (&Node, Option<&Identity>),
    (request, options): (&LoadRequest, LoadOptions),
    source: Option<Source>,
    observer: &Arc<dyn Observer>,
    cancel: &CancelToken,
) -> Result<LoadReport, LoadError> {
    let source = match (source, request.path.clone()) {
        (Some(source), _) => source,
        (None, None) => Source::Stdin,
        (None, Some(path)) => {
            let files = node.files().clone();
            let found = ended(tokio::task::spawn_blocking(move || files.source(path))).await;
            found.ok_or(LoadError::Cancelled)??
        }
    };
    let load = request.to_loader(source, node.loader_config());
    let label = request.label();
    let (observer, metrics) = (observer.clone(), node.queries().metrics());
    let (_counted, began) = (metrics.load_begins(), Instant::now());
    let executor = node.executor().clone();
    let work = node.run_writer(user, cancel, move |storage, cancel| {
        let report = |progress| observer.loading(&label, &progress);
        let (report, replaced) = genomdb_loader::load_with(storage, load, options, &report, cancel)?;
        replaced.into_iter().for_each(crate::catalog::retain);
        value_indexes::update((&executor, storage), &|table| table.id == report.table, cancel);
        Ok(report)
    });
    let result = work.await;
    metrics.load_ended(began.elapsed(), &result);
    result
}

impl LoadRequest {
    /// Returns the name of the source in messages.
    fn label(&self) -> String {
        self.name.clone().unwrap_or_else(|| match &self.path {
            Some(path) => {
                let path = PathBuf::from(redacted(&path.to_string_lossy()));
                path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned()
            }
            None => "standard input".to_owned(),
        })
    }

    fn to_loader(&self, source: Source, config: genomdb_loader::Config) -> genomdb_loader::LoadRequest {
        let dataset = if self.dataset.is_empty() { DEFAULT_DATASET } else { &self.dataset };
        let mut load = genomdb_loader::LoadRequest::new(source, dataset, &self.table);
        load.name = self.name.clone();
        load.sample = self.sample.clone();
        load.reference = self.reference.clone();
        load.assembly = self.assembly.clone();
        load.header = self.header;
        load.force = self.force;
        load.tolerance = Tolerance { strict: self.strict, on_bad_record: self.on_bad_record };
        load.config = config;
        load.config.threads = self.threads.unwrap_or(load.config.threads);
        load
    }
}

impl Node {
    /// Refuses a load that the user of a query may not make.
    ///
    /// # Errors
    ///
    /// If a right is missing, or the catalog cannot be read.
    pub async fn authorize_load(
        &self,
        query: &RunningQuery,
        request: &LoadRequest,
    ) -> Result<(), QueryError> {
        let table = name_in(&request.dataset, &request.table);
        // Rejected records get a table of their own.
        let creates = request.table.is_empty() || request.on_bad_record != OnBadRecord::default();
        self.require(query, &[if creates { Need::Define(table) } else { Need::Write(table) }]).await
    }

    /// Loads one file.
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
        run(self, request, observer, cancel).await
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
        run_from(self, request, source, observer, cancel).await
    }

    /// Loads the bytes of `source`, or else the file of the request, with further options.
    ///
    /// # Errors
    ///
    /// As [`Node::load`].
    pub async fn load_with(
        &self,
        request: (&LoadRequest, LoadOptions),
        source: Option<Source>,
        observer: &Arc<dyn Observer>,
        cancel: &CancelToken,
    ) -> Result<LoadReport, LoadError> {
        run_with((self, None), request, source, observer, cancel).await
    }

    /// As [`Node::load_with`], in the transaction of a session if it has one.
    ///
    /// # Errors
    ///
    /// As [`Node::load`]; the transaction is then aborted.
    pub async fn load_in(
        &self,
        session: &Session,
        request: (&LoadRequest, LoadOptions),
        source: Option<Source>,
        observer: &Arc<dyn Observer>,
        cancel: &CancelToken,
    ) -> Result<LoadReport, QueryError> {
        let scope = session.enter(self, Access::Write, None).await?;
        session.expect_stored(&request.0.dataset, &request.0.table)?;
        let loaded =
            run_with((scope.node(), Some(&session.identity())), request, source, observer, cancel).await;
        scope.end(loaded.map_err(QueryError::from), None)
    }
}
