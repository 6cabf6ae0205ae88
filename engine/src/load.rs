//! The load path: one file, from its bytes to rows that every later query sees.

mod embedding;
pub(crate) mod ingest;

use std::{
    collections::HashSet,
    path::{Path, PathBuf},
    sync::Arc,
    time::Instant,
};

use genomdb_formats::{OnBadRecord, Source};
use genomdb_loader::{CancelToken, FileLoad, LoadError, LoadReport, Progress};
use genomdb_planner::DEFAULT_DATASET;

pub use self::embedding::LoadRequest;
#[expect(deprecated)]
pub use crate::compat::load::{check_names, run, run_from};
use crate::{
    Identity, Node, QueryError, RunningQuery, Session,
    catalog::value_indexes,
    files::redacted,
    runtime::blocking::ended,
    session::{Access, authorize::name_in},
    statement::bind::Need,
};

/// Checks that no two of the files of one command have the same name: with `replace`, the second would take the place
/// of the first.
///
/// # Errors
///
/// With the message for the user.
#[doc(hidden)]
pub fn check_file_names<'a>(
    files: impl IntoIterator<Item = &'a Path>,
    request: &FileLoad,
) -> Result<(), String> {
    let mut names = HashSet::new();
    match files.into_iter().filter_map(Path::file_name).find(|name| request.replace && !names.insert(*name)) {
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

/// Loads the bytes of `source`, or else the file that the request names.
pub(crate) async fn run_as(
    (node, user): (&Node, Option<&Identity>),
    request: &FileLoad,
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
    let (mut load, label, config) = (request.clone(), label(request), node.loader_config());
    if load.dataset.is_empty() {
        DEFAULT_DATASET.clone_into(&mut load.dataset);
    }
    let (observer, metrics) = (observer.clone(), node.queries().metrics());
    let (_counted, began) = (metrics.load_begins(), Instant::now());
    let executor = node.executor().clone();
    let work = node.run_writer(user, cancel, move |database, cancel| {
        let report = |progress| observer.loading(&label, &progress);
        let (report, replaced) = genomdb_loader::load_file(database, source, load, config, &report, cancel)?;
        replaced.into_iter().for_each(crate::catalog::retain);
        value_indexes::update((&executor, database), &|table| table.id == report.table, cancel);
        Ok(report)
    });
    let result = work.await;
    metrics.load_ended(began.elapsed(), &result);
    result
}

/// Returns the name of the source in messages.
fn label(request: &FileLoad) -> String {
    request.name.clone().unwrap_or_else(|| match &request.path {
        Some(path) => {
            let path = PathBuf::from(redacted(&path.to_string_lossy()));
            path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned()
        }
        None => "standard input".to_owned(),
    })
}

impl Node {
    /// Refuses a load that the user of a query may not make.
    ///
    /// # Errors
    ///
    /// If a right is missing, or the catalog cannot be read.
    #[doc(hidden)]
    pub async fn authorize_file_load(
        &self,
        query: &RunningQuery,
        request: &FileLoad,
    ) -> Result<(), QueryError> {
        let table = name_in(&request.dataset, &request.table);
        // Rejected records get a table of their own.
        let creates = request.table.is_empty() || request.on_bad_record != OnBadRecord::default();
        self.require(query, &[if creates { Need::Define(table) } else { Need::Write(table) }]).await
    }

    /// Loads the bytes of `source`, or else the file of the request.
    ///
    /// # Errors
    ///
    /// As [`Node::load`].
    #[doc(hidden)]
    pub async fn load_file(
        &self,
        request: &FileLoad,
        source: Option<Source>,
        observer: &Arc<dyn Observer>,
        cancel: &CancelToken,
    ) -> Result<LoadReport, LoadError> {
        run_as((self, None), request, source, observer, cancel).await
    }

    /// As [`Node::load_file`], in the transaction of a session if it has one.
    ///
    /// # Errors
    ///
    /// As [`Node::load`]; the transaction is then aborted.
    #[doc(hidden)]
    pub async fn load_file_in(
        &self,
        session: &Session,
        request: &FileLoad,
        source: Option<Source>,
        observer: &Arc<dyn Observer>,
        cancel: &CancelToken,
    ) -> Result<LoadReport, QueryError> {
        let scope = session.enter(self, Access::Write, None).await?;
        session.expect_stored(&request.dataset, &request.table)?;
        let loaded =
            run_as((scope.node(), Some(&session.identity())), request, source, observer, cancel).await;
        scope.end(loaded.map_err(QueryError::from), None)
    }
}
