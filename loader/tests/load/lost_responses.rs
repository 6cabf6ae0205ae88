//! A load that is not told whether it became visible: it does, or not, but never without its blocks (LOAD-1).

use std::{
    io::{self, IoSlice},
    path::Path,
    sync::{Arc, Condvar, Mutex},
    time::Duration,
};

use genomdb_loader::{CancelToken, Database, LoadError, Phase, Progress, leftovers::collect_leftovers, load};
use genomdb_storage::{ClusterNode, Config, Disk, DiskFile, LocalDisk, NodeConfig, Storage, StorageError};

use crate::fixture::{Order, check_dump, keys, load_text, request, sam, shown};

/// The system's disk, on which fsync waits as long as it is told to.
#[derive(Clone, Debug, Default)]
struct StallingDisk(Arc<(Mutex<bool>, Condvar)>);

impl StallingDisk {
    fn stall(&self, stalls: bool) {
        *self.0.0.lock().unwrap() = stalls;
        self.0.1.notify_all();
    }
}

impl Disk for StallingDisk {
    fn create_dir(&self, path: &Path) -> io::Result<()> {
        LocalDisk.create_dir(path)
    }

    fn open(&self, path: &Path, create: bool) -> io::Result<Arc<dyn DiskFile>> {
        Ok(Arc::new(StallingFile(LocalDisk.open(path, create)?, self.clone())))
    }

    fn read_dir(&self, path: &Path) -> io::Result<Vec<String>> {
        LocalDisk.read_dir(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        LocalDisk.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        LocalDisk.remove(path)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        LocalDisk.sync_dir(path)
    }

    fn total_bytes(&self, path: &Path) -> io::Result<u64> {
        LocalDisk.total_bytes(path)
    }

    fn free_bytes(&self, path: &Path) -> io::Result<u64> {
        LocalDisk.free_bytes(path)
    }
}

#[derive(Debug)]
struct StallingFile(Arc<dyn DiskFile>, StallingDisk);

impl DiskFile for StallingFile {
    fn len(&self) -> io::Result<u64> {
        self.0.len()
    }

    fn allocated_bytes(&self) -> io::Result<u64> {
        self.0.allocated_bytes()
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.0.set_len(length)
    }

    fn allocate(&self, length: u64) -> io::Result<()> {
        self.0.allocate(length)
    }

    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.0.read_exact_at(buffer, offset)
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.0.write_all_at(bytes, offset)
    }

    fn write_vectored_at(&self, slices: &[IoSlice<'_>], offset: u64) -> io::Result<()> {
        self.0.write_vectored_at(slices, offset)
    }

    fn sync_data(&self) -> io::Result<()> {
        let (stalls, changed) = &*self.1.0;
        drop(changed.wait_while(stalls.lock().unwrap(), |stalls| *stalls).unwrap());
        self.0.sync_data()
    }

    fn try_lock(&self) -> io::Result<bool> {
        self.0.try_lock()
    }
}

#[test]
fn a_load_that_becomes_visible_after_it_was_given_up() {
    let (directory, disk) = (tempfile::tempdir().unwrap(), StallingDisk::default());
    let config = NodeConfig {
        listen: "127.0.0.1:0".to_owned(),
        storage: Config { disk: Arc::new(disk.clone()), ..Config::default() },
        ..NodeConfig::new(directory.path())
    };
    let node = ClusterNode::start(config).unwrap();
    let patient =
        Database::unchecked(Storage::connect(&[node.address().to_string()], Config::default()).unwrap());
    // The first write waits until the node leads.
    load_text(&patient, &sam(50, Order::Sorted, 1), "earlier").unwrap();

    let config = Config { request_timeout: Duration::from_secs(3), ..Config::default() };
    let hasty = Database::unchecked(Storage::connect(&[node.address().to_string()], config).unwrap());
    let text = sam(300, Order::Sorted, 2);
    let stall = |progress: Progress| {
        if progress.phase == Phase::Publishing {
            disk.stall(true);
        }
    };
    let error = load(&hasty, request(&text, "late"), &stall, &CancelToken::new()).unwrap_err();
    assert!(matches!(error, LoadError::Storage(StorageError::Unknown { .. })), "{error}");
    disk.stall(false);

    // A later entry of the log takes effect later, so the lost change is decided when this load is done.
    load_text(&patient, &sam(50, Order::Sorted, 3), "later").unwrap();
    assert_eq!(shown(&patient), "reads: earlier late later");
    check_dump(&patient, "late", &text);
    collect_leftovers(&patient).unwrap();
    check_dump(&patient, "late", &text);
    assert!(keys(&patient).iter().all(|key| key[0] != 3), "a journal is left");
    node.stop().unwrap();
}
