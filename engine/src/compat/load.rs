//! The released entry points of a load.

use std::{path::Path, sync::Arc};

use genomdb_formats::Source;
pub use genomdb_loader::LoadOptions;

use crate::{
    CancelToken, FileLoad, LoadError, LoadReport, LoadRequest, Node, Observer, QueryError, RunningQuery,
    Session, load::check_file_names,
};

/// Checks that no two of the files of one command have the same name, if they replace sources.
///
/// # Errors
///
/// With the message for the user.
pub fn check_names<'a>(
    files: impl IntoIterator<Item = &'a Path>,
    options: &LoadOptions,
) -> Result<(), String> {
    check_file_names(files, &options.clone().added_to(FileLoad::default()))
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
    node.load(request, observer, cancel).await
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
    node.load_from(request, source, observer, cancel).await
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
        self.authorize_file_load(query, &request.into()).await
    }

    /// Loads the bytes of `source`, or else the file of the request, with further options.
    ///
    /// # Errors
    ///
    /// As [`Node::load`].
    pub async fn load_with(
        &self,
        (request, options): (&LoadRequest, LoadOptions),
        source: Option<Source>,
        observer: &Arc<dyn Observer>,
        cancel: &CancelToken,
    ) -> Result<LoadReport, LoadError> {
        self.load_file(&options.added_to(request.into()), source, observer, cancel).await
    }

    /// As [`Node::load_with`], in the transaction of a session if it has one.
    ///
    /// # Errors
    ///
    /// As [`Node::load`]; the transaction is then aborted.
    pub async fn load_in(
        &self,
        session: &Session,
        (request, options): (&LoadRequest, LoadOptions),
        source: Option<Source>,
        observer: &Arc<dyn Observer>,
        cancel: &CancelToken,
    ) -> Result<LoadReport, QueryError> {
        self.load_file_in(session, &options.added_to(request.into()), source, observer, cancel).await
    }
}
