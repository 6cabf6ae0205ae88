//! Notes about the folders that were nodes of a cluster with others, kept outside of these folders.
//!
//! Such a folder is empty while its volume is not mounted. A node that founded a cluster there would answer
//! that nothing is stored, and take writes that are gone when the volume is back.

use std::{
    fs, io,
    path::{Path, PathBuf},
    time::Duration,
};

use genomdb_server::cluster::ClusterNode;

/// The file that says which node a data folder is; a new folder has none.
const NODE: &str = "NODE";
/// The time between two looks of a lone node for others that have joined.
const LOOK_EVERY: Duration = Duration::from_secs(2);

/// A folder that was a node of a cluster is empty.
#[derive(Debug, thiserror::Error)]
#[error(
    "`{}` was {was} with others, and is empty: its volume may not be mounted. If its data is lost, --join takes it back into the cluster; `genomdb cluster init --data {0}` begins a new one",
    .folder.display()
)]
pub(crate) struct Emptied {
    folder: PathBuf,
    was: String,
}

/// Returns the path of the note about a folder; `None` if the user has no place for such notes.
fn note(folder: &Path) -> Option<PathBuf> {
    let folder = std::path::absolute(folder).ok()?;
    Some(crate::state::directory()?.join("nodes").join(folder.strip_prefix("/").ok()?).join(NODE))
}

/// Returns whether a directory belongs to no node yet.
pub(super) fn is_new(folder: &Path) -> bool {
    matches!(folder.join(NODE).try_exists(), Ok(false))
}

/// Refuses to found a cluster in a folder that had one.
pub(crate) fn check(folder: &Path) -> Result<(), Emptied> {
    let was = note(folder).filter(|_| is_new(folder)).and_then(|note| fs::read_to_string(note).ok());
    match was {
        Some(was) => Err(Emptied { folder: folder.to_owned(), was: was.trim().to_owned() }),
        None => Ok(()),
    }
}

/// Removes the note about a folder, so that a cluster can be founded there.
pub(crate) fn forget(folder: &Path) -> io::Result<()> {
    match note(folder).map(fs::remove_file) {
        Some(Err(error))
            if !matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) =>
        {
            Err(error)
        }
        _ => Ok(()),
    }
}

/// Waits until another node has joined, and writes the note.
pub(crate) async fn remember(node: &ClusterNode, folder: &Path) {
    while !node.has_others() {
        tokio::time::sleep(LOOK_EVERY).await;
    }
    record(folder, &format!("node {} of cluster {:016x}", node.id(), node.cluster()));
}

/// Writes the note of what a folder was.
pub(crate) fn record(folder: &Path, was: &str) {
    let Some(note) = note(folder) else { return };
    if let Err(error) = write(&note, &format!("{was}\n")) {
        tracing::warn!(%error, note = %note.display(), "cannot record that this directory is a node");
    }
}

fn write(note: &Path, text: &str) -> io::Result<()> {
    let folder = note.parent().unwrap_or(note);
    fs::create_dir_all(folder)?;
    let draft = tempfile::NamedTempFile::new_in(folder)?;
    fs::write(draft.path(), text)?;
    draft.persist(note)?;
    Ok(())
}
