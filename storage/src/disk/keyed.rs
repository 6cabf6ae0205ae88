//! A disk together with the keys of its files. The log, the state and snapshots each encrypt their own format.

use std::{io, path::Path, sync::Arc};

use genomdb_encryption::Keyring;

use super::{Disk, DiskFile};

/// Returns the same disk with other keys, or with none.
pub(crate) fn with_keys(disk: Arc<dyn Disk>, keys: Option<Keyring>) -> Arc<dyn Disk> {
    Arc::new(KeyedDisk { disk, keys })
}

#[derive(Debug)]
struct KeyedDisk {
    disk: Arc<dyn Disk>,
    keys: Option<Keyring>,
}

impl Disk for KeyedDisk {
    fn keys(&self) -> Option<&Keyring> {
        self.keys.as_ref()
    }

    fn is_read_only(&self) -> bool {
        self.disk.is_read_only()
    }

    fn is_volatile(&self) -> bool {
        self.disk.is_volatile()
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        self.disk.create_dir(path)
    }

    fn open(&self, path: &Path, create: bool) -> io::Result<Arc<dyn DiskFile>> {
        self.disk.open(path, create)
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>> {
        self.disk.read_dir(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.disk.remove(path)
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        self.disk.remove_dir(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.disk.sync_dir(path)
    }

    fn total_bytes(&self, path: &Path) -> io::Result<u64> {
        self.disk.total_bytes(path)
    }

    fn free_bytes(&self, path: &Path) -> io::Result<u64> {
        self.disk.free_bytes(path)
    }
}
