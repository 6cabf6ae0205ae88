//! `--data :memory:`: a node without a data directory.

use std::{fs::Permissions, io, os::unix::fs::PermissionsExt as _, sync::Arc};

use genomdb_server::cluster::{MemoryDisk, NodeConfig};
use tempfile::TempDir;

use super::{membership_note, settings::half_of_memory};

const MEMORY: &str = ":memory:";
/// The capacity where the system does not report its memory.
const BYTES_USUAL: u64 = 1 << 30;

/// Moves the store into memory, if that is requested. Returns the directory to which loads and queries then spill.
pub(super) fn prepare(node: &mut NodeConfig) -> io::Result<Option<TempDir>> {
    if node.folder.as_os_str() != MEMORY {
        return Ok(None);
    }
    // Earlier releases created a directory of that name.
    if !membership_note::is_new(&node.folder) {
        eprintln!(
            "warning: serving the existing data directory `./{MEMORY}`; rename it to keep data in memory"
        );
        return Ok(None);
    }
    let spills =
        tempfile::Builder::new().prefix("genomdb-").permissions(Permissions::from_mode(0o700)).tempdir()?;
    spills.path().clone_into(&mut node.folder);
    // Queries may take one half.
    node.storage.disk = Arc::new(MemoryDisk::new(half_of_memory().map_or(BYTES_USUAL, |half| half / 2)));
    node.placement.replicas = 1;
    Ok(Some(spills))
}
