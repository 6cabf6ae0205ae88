//! Files of the server that a client may load: those in directories that the operator allowed.

use std::path::PathBuf;

use genomdb_engine::file_within;

use crate::http::{App, problem::Problem};

/// Returns the file at a path, with links and dots resolved.
///
/// The error for a path that is not allowed does not tell whether the file exists.
pub(super) async fn find(app: &App, path: &str) -> Result<PathBuf, Problem> {
    let directories = app.node.load_directories().to_vec();
    let named = PathBuf::from(path);
    let found = tokio::task::spawn_blocking(move || file_within(&directories, &named)).await;
    found.map_err(|_| Problem::internal("the path could not be accessed"))?.ok_or_else(|| {
        let detail =
            format!("`{}` is not a file in a directory that loads are allowed from", path.escape_debug());
        Problem::forbidden(detail).with_hint("genomdb serve --allow-load-from DIR")
    })
}
