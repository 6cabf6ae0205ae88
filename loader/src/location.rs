//! The data directory of a store, by which a copy is distinguished from a directory that has moved.

use std::{
    fs, io,
    os::unix::fs::{DirEntryExt as _, MetadataExt as _},
    path::Path,
    time::UNIX_EPOCH,
};

use genomdb_layout::pack::Location;
use genomdb_storage::host_name;

use crate::TieredStorage;

/// Notes that a store was opened through a directory, which may not exist yet.
pub(crate) fn set(storage: &TieredStorage, directory: &Path) {
    let absolute = || std::path::absolute(directory).unwrap_or_else(|_| directory.to_owned());
    storage.site.directory.get_or_init(absolute);
}

/// Returns the directory of a store; `None` for a cluster.
pub(crate) fn current(storage: &TieredStorage) -> Option<Location> {
    find(storage.site.directory.get().filter(|directory| !storage.has_peers(directory))?).ok()
}

pub(crate) fn is_at_its_path(location: &Location) -> bool {
    find(Path::new(&location.path)).is_ok_and(|found| found.is_same_directory(location))
}

/// Looks for a directory at its path, and under another name beside it or beside the store's own. Returns `None` if
/// that is not possible, as on another machine.
pub(crate) fn exists(storage: &TieredStorage, location: &Location) -> Option<bool> {
    let is_it = |path: &Path| find(path).map(|found| found.is_same_directory(location));
    match (location.host == host_name()).then(|| is_it(Path::new(&location.path)))? {
        Ok(true) => return Some(true),
        Err(error) if error.kind() != io::ErrorKind::NotFound => return None,
        _ => {}
    }
    let paths = [Some(location.path.clone()), current(storage).map(|own| own.path)];
    let parents = paths.iter().flatten().filter_map(|path| fs::read_dir(Path::new(path).parent()?).ok());
    let mut neighbours = parents.flatten().flatten().filter(|entry| entry.ino() == location.inode);
    Some(neighbours.any(|entry| is_it(&entry.path()).unwrap_or(false)))
}

fn find(directory: &Path) -> io::Result<Location> {
    let (path, mut location) = (fs::canonicalize(directory)?, Location::default());
    let metadata = fs::metadata(&path)?;
    let created = metadata.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    (location.host, location.path) = (host_name().to_owned(), path.to_string_lossy().into_owned());
    (location.inode, location.created_ns) =
        (metadata.ino(), created.map_or(0, |time| time.as_nanos() as u64));
    Ok(location)
}
