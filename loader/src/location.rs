//! The data directory of a store, by which a copy is told from a directory that has moved.

use std::{
    env, fs, io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::OnceLock,
    time::UNIX_EPOCH,
};

use genomdb_layout::pack::Location;
use genomdb_storage::Storage;

#[derive(Debug, Default)]
struct Directory(OnceLock<PathBuf>);

/// Notes that a store is the whole content of a directory, which may not exist yet.
pub(crate) fn set(storage: &Storage, directory: &Path) {
    let absolute = || std::path::absolute(directory).unwrap_or_else(|_| directory.to_owned());
    storage.companion::<Directory>().0.get_or_init(absolute);
}

/// Returns the directory of a store; `None` for a cluster.
pub(crate) fn of(storage: &Storage) -> Option<Location> {
    find(storage.companion::<Directory>().0.get()?).ok()
}

/// Tells whether a directory is known to be no longer at its path. On another machine, it cannot be looked for.
pub(crate) fn is_gone(location: &Location) -> bool {
    location.host == host()
        && match find(Path::new(&location.path)) {
            Ok(found) => !found.is_same_directory(location),
            Err(error) => error.kind() == io::ErrorKind::NotFound,
        }
}

fn find(directory: &Path) -> io::Result<Location> {
    let (path, mut location) = (fs::canonicalize(directory)?, Location::default());
    let metadata = fs::metadata(&path)?;
    let created = metadata.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    (location.host, location.path) = (host(), path.to_string_lossy().into_owned());
    (location.inode, location.created_ns) =
        (metadata.ino(), created.map_or(0, |time| time.as_nanos() as u64));
    Ok(location)
}

fn host() -> String {
    let name = fs::read_to_string("/proc/sys/kernel/hostname").ok().or_else(|| env::var("HOSTNAME").ok());
    name.unwrap_or_default().trim().to_owned()
}
