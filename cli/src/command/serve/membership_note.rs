//! Notes about the directories that were nodes of a cluster with others, kept outside of these directories.
//!
//! Such a directory is empty while its volume is not mounted. A node that founded a cluster there would serve
//! that nothing is stored, and take writes that are gone when the volume is back.

use std::{
    fs, io,
    path::{Path, PathBuf},
    time::Duration,
};

use genomdb_server::cluster::ClusterNode;

/// The file that identifies the node of a data directory; a new directory has none.
const NODE: &str = "NODE";
/// The time between two looks of a lone node for others that have joined.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// A directory that was a node of a cluster is empty.
#[derive(Debug, thiserror::Error)]
#[error(
    "`{}` was {was} with others, and is empty: its volume may not be mounted. If its data is lost, --join takes it back into the cluster; `genomdb cluster init --data {0}` begins a new one",
    .directory.display()
)]
pub(crate) struct EmptyDirectoryError {
    directory: PathBuf,
    was: String,
}

/// Returns the path of the note about a directory; `None` if the user has no directory for such notes.
fn note(directory: &Path) -> Option<PathBuf> {
    let directory = std::path::absolute(directory).ok()?;
    Some(crate::state::directory()?.join("nodes").join(directory.strip_prefix("/").ok()?).join(NODE))
}

/// Returns whether a directory belongs to no node yet.
pub(super) fn is_new(directory: &Path) -> bool {
    matches!(directory.join(NODE).try_exists(), Ok(false))
}

/// Refuses to found a cluster in a directory that had one.
pub(crate) fn check(directory: &Path) -> Result<(), EmptyDirectoryError> {
    let was = note(directory).filter(|_| is_new(directory)).and_then(|note| fs::read_to_string(note).ok());
    match was {
        Some(was) => Err(EmptyDirectoryError { directory: directory.to_owned(), was: was.trim().to_owned() }),
        None => Ok(()),
    }
}

/// Removes the note about a directory, so that a cluster can be founded there.
pub(crate) fn forget(directory: &Path) -> io::Result<()> {
    match note(directory).map(fs::remove_file) {
        Some(Err(error))
            if !matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) =>
        {
            Err(error)
        }
        _ => Ok(()),
    }
}

/// Waits until another node has joined, and writes the note.
pub(crate) async fn remember(node: &ClusterNode, directory: &Path) {
    while !node.has_others() {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    record(directory, &format!("node {} of cluster {:016x}", node.id(), node.cluster()));
}

/// Writes the note of what a directory was.
pub(crate) fn record(directory: &Path, was: &str) {
    let Some(note) = note(directory) else { return };
    if let Err(error) = write(&note, &format!("{was}\n")) {
        tracing::warn!(%error, note = %note.display(), "cannot record that this directory is a node");
    }
}

fn write(note: &Path, text: &str) -> io::Result<()> {
    let directory = note.parent().unwrap_or(note);
    fs::create_dir_all(directory)?;
    let draft = tempfile::NamedTempFile::new_in(directory)?;
    fs::write(draft.path(), text)?;
    draft.persist(note)?;
    Ok(())
}
