//! The checks and the clean-up with which a process begins to use a data directory.

use std::{io, path::Path, sync::Arc};

use genomdb_loader::Database;
use genomdb_storage::StorageError;

use crate::{
    Node,
    files::{is_url, redacted},
};

/// Refuses a path that must not become a data directory: a URL, or the target of backups or archives.
///
/// # Errors
///
/// If it is one of these, and no data directory yet.
pub fn check_data_directory(path: &Path) -> Result<(), StorageError> {
    let text = path.to_string_lossy();
    let reason = if path.join("FORMAT").is_file() {
        return Ok(());
    } else if is_url(&text) {
        "a data directory is local; use --host or --connect for a server, and backups or archives for a bucket"
    } else if genomdb_loader::is_target(path) {
        "it holds backups or an archive, and is no data directory; `genomdb restore` reads backups"
    } else {
        return Ok(());
    };
    let source = Arc::new(io::Error::new(io::ErrorKind::InvalidInput, reason));
    Err(StorageError::Io { operation: "open", path: redacted(&text).into(), source })
}

impl Node {
    /// Finds out whether the data directory is a copy, which must not delete from the archives of the original.
    /// [`Node::open`] and [`Node::share`] do so; after [`Node::within`], it is for the only node of a cluster. Blocks.
    pub fn note_directory(&self, directory: &Path) {
        if let Err(error) = genomdb_loader::archiving::note_directory(self.database(), directory) {
            tracing::warn!(%error, "the location of the data directory was not noted");
        }
    }

    /// Notes the directory, and only then removes leftovers, which may be in archives.
    pub(crate) fn in_directory(self, directory: &Path) -> Self {
        self.note_directory(directory);
        if !self.database().is_read_only() {
            collect_leftovers(self.database());
        }
        self
    }
}

pub(crate) fn collect_leftovers(database: &Database) {
    if let Err(error) = genomdb_loader::leftovers::collect_leftovers(database) {
        // A full disk must not keep anybody from reading.
        tracing::warn!(%error, "leftovers of an unfinished load were not removed");
    }
}
