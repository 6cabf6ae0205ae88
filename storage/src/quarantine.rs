//! Quarantine of a damaged log and state: they are kept, and the node comes back empty.
//!
//! ```text
//! ASIDE                    written first: names the target directory; the next opening finishes the move
//! damaged-<ms>/wal, state  the damaged log and state
//! NODE                     gets a higher incarnation, by which the cluster knows that the old files are lost
//! state/0.redb             a new state without ranges; then ASIDE is removed
//! ```
//! Log and state are of no use without each other, so both are quarantined. A node that lost its votes must not
//! take part in its old groups again; it does not, as it has no groups and another incarnation.

use std::{
    io,
    path::{Path, PathBuf},
};

use crate::{
    data_directory::own_files::is_quarantine, data_directory::write_text, disk::Disk, error::StorageError,
    kv::Timestamp, node::NodeIdentity,
};

/// The most bytes that are read of `ASIDE`.
const TEXT_BYTES_MAX: u64 = 1024;
const PREFIX: &str = "damaged-";

/// Damage that is being quarantined.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Quarantine {
    /// The time at which the quarantine began, in ms since 1970.
    since: u64,
}

impl Quarantine {
    /// Notes durably that log and state are to be quarantined; the next opening moves them.
    pub(crate) fn begin(directory: &Path, now: Timestamp, disk: &dyn Disk) -> Result<Self, StorageError> {
        let begun = Self { since: now.0 };
        let names = disk.read_dir(directory).map_err(|error| StorageError::io("list", directory, error))?;
        if let Some(earlier) = names.iter().find(|name| name.starts_with(PREFIX)) {
            tracing::warn!(earlier, folder = %directory.display(), "quarantined files are using disk space");
        }
        write_text(directory, "ASIDE", &format!("{PREFIX}{}\n", begun.since), disk).map(|()| begun)
    }

    /// Reads `ASIDE`, which is there while the quarantine is not finished.
    pub(crate) fn begun(directory: &Path, disk: &dyn Disk) -> Result<Option<Self>, StorageError> {
        let path = directory.join("ASIDE");
        let failed = |error| StorageError::io("read", &path, error);
        let file = match disk.open(&path, false) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(failed(error)),
        };
        let mut bytes =
            vec![0; usize::try_from(file.len().map_err(failed)?.min(TEXT_BYTES_MAX)).unwrap_or(0)];
        file.read_exact_at(&mut bytes, 0).map_err(failed)?;
        let text = String::from_utf8_lossy(&bytes);
        let since = text.strip_prefix(PREFIX).and_then(|since| since.trim_end().parse().ok());
        let since = since.ok_or_else(|| StorageError::corrupt(&path, 0, "it names no directory"))?;
        Ok(Some(Self { since }))
    }

    /// Returns the directory that gets the damaged files.
    pub(crate) fn target(&self, directory: &Path) -> PathBuf {
        directory.join(format!("{PREFIX}{}", self.since))
    }

    /// Moves the files, and gives the node a higher incarnation. Can be repeated after a crash.
    pub(crate) fn carry_out(
        &self,
        directory: &Path,
        identity: NodeIdentity,
        disk: &dyn Disk,
    ) -> Result<NodeIdentity, StorageError> {
        self.move_files(directory, disk)?;
        // HEAL-1: the votes are gone with the log, so the state must be too.
        let incarnation = identity.incarnation.saturating_add(1).max(self.since);
        let identity = NodeIdentity { incarnation, ..identity };
        identity.write(directory, disk)?;
        Ok(identity)
    }

    /// Names a quarantine that the caller finishes by itself after a crash.
    pub(crate) const fn at(since: u64) -> Self {
        Self { since }
    }

    /// Moves the log and the state. Can be repeated after a crash.
    pub(crate) fn move_files(&self, directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
        let target = self.target(directory);
        let moved = ["wal", "state"].iter().try_for_each(|part| {
            let (from, to) = (directory.join(part), target.join(part));
            disk.create_dir(&to)?;
            let there = disk.read_dir(&to)?;
            for name in disk.read_dir(&from)? {
                // A file whose name is there already is a new one, made after the move.
                if !there.contains(&name) {
                    disk.rename(&from.join(&name), &to.join(&name))?;
                }
            }
            disk.sync_dir(&to)?;
            disk.sync_dir(&from)
        });
        moved.map_err(|error| StorageError::io("quarantine damaged files in", &target, error))
    }

    /// Removes `ASIDE`, durably: the node has its empty state.
    pub(crate) fn finish(self, directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
        let path = directory.join("ASIDE");
        let removed = disk.remove(&path).and_then(|()| disk.sync_dir(directory));
        removed.map_err(|error| StorageError::io("remove", &path, error))
    }
}

/// Deletes all quarantined files of a data directory.
pub(crate) fn remove_quarantined(directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    let names = disk.read_dir(directory).map_err(|error| StorageError::io("list", directory, error))?;
    for target in names.iter().filter(|name| is_quarantine(name)).map(|name| directory.join(name)) {
        let removed = (|| {
            for part in disk.read_dir(&target)?.iter().map(|part| target.join(part)) {
                disk.read_dir(&part)?.iter().try_for_each(|name| disk.remove(&part.join(name)))?;
                disk.remove_dir(&part)?;
            }
            disk.remove_dir(&target)
        })();
        removed.map_err(|error| StorageError::io("remove", &target, error))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::{
        config::Config,
        data_directory::DataDirectory,
        node::Opened,
        range::NodeId,
        testing::{Fault, SimulatedDisk},
    };

    const DIRECTORY: &str = "/data";
    const NOW: Timestamp = Timestamp(1_000);

    fn open(disk: &SimulatedDisk, founds: bool) -> Result<Opened, StorageError> {
        let config = Config { cache_bytes: 1 << 20, disk: Arc::new(disk.clone()), ..Config::default() };
        let new = NodeIdentity { node: NodeId(4), cluster: 9, incarnation: 2_000 };
        Opened::open(DataDirectory::open(Path::new(DIRECTORY), disk)?, config, new, founds)
    }

    /// A disk with a node whose state is damaged.
    fn damaged() -> SimulatedDisk {
        let disk = SimulatedDisk::new();
        open(&disk, true).unwrap().close();
        let disk = disk.after_kill();
        assert!(disk.flip(&Path::new(DIRECTORY).join("state/0.redb"), 64 + 9, 1));
        disk.after_kill()
    }

    fn is_quarantined(disk: &SimulatedDisk, name: &str) -> bool {
        let path = Path::new(DIRECTORY).join("damaged-1000").join(name);
        disk.files().iter().any(|(file, _)| *file == path)
    }

    /// HEAL-1: after a crash at any moment, the directory has the damaged state, which is refused, or an empty
    /// one of a higher incarnation with the damaged files next to it.
    #[test]
    fn a_crash_leaves_the_damage_or_an_empty_node() {
        let mut done = false;
        for number in 0.. {
            let disk = damaged();
            disk.inject(Fault::Crash(number));
            let begun = Quarantine::begin(Path::new(DIRECTORY), NOW, &disk).and_then(|_| open(&disk, false));
            let opened = begun.map(|opened| opened.close()).is_ok();
            let disk = disk.after_power_cut(number);
            match open(&disk, false) {
                Ok(opened) => {
                    assert_eq!(opened.store.groups().unwrap(), []);
                    assert!(opened.identity.incarnation > 2_000);
                    assert_eq!((opened.identity.node, opened.identity.cluster), (NodeId(4), 9));
                    assert!(
                        is_quarantined(&disk, "state/0.redb") && is_quarantined(&disk, "state/0.sums"),
                        "crash at {number}"
                    );
                }
                Err(error) => assert!(error.is_damage() && !opened, "crash at {number}: {error}"),
            }
            if opened {
                done = true;
                break;
            }
        }
        assert!(done);
    }

    #[test]
    fn a_directory_that_lost_its_state_is_damaged() {
        let disk = SimulatedDisk::new();
        open(&disk, true).unwrap().close();
        disk.remove(&Path::new(DIRECTORY).join("state/0.redb")).unwrap();
        for founds in [true, false] {
            let error = open(&disk.after_kill(), founds).map(|_| ()).unwrap_err();
            assert!(error.is_damage(), "{error}");
        }
        Quarantine::begin(Path::new(DIRECTORY), NOW, &disk).unwrap();
        let error = open(&disk.after_kill(), true).map(|_| ()).unwrap_err();
        assert!(matches!(error, StorageError::Member { .. }), "{error}");
        assert_eq!(open(&disk.after_kill(), false).unwrap().store.groups().unwrap(), []);
    }
}
