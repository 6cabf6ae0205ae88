//! The data directory: its lock and its format.

pub(crate) mod conversion;
pub(crate) mod host;
pub(crate) mod keys;
pub(crate) mod own_files;
pub(crate) mod socket;

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use self::socket::OwnerSocket;
use crate::{
    disk::{Disk, DiskFile, ReadOnlyDisk},
    error::{CREATE_DIRECTORY, StorageError},
};

/// The format of a directory without any of the following features, each of which adds its number.
const BASE_VERSION: u32 = 2;
/// Ranges may take part in merges.
const MERGES: u32 = 1;
const ENCRYPTION: u32 = 2;
/// Large values may be in blob files.
const BLOB_FILES: u32 = 4;
const NEWEST_VERSION: u32 = BASE_VERSION + MERGES + ENCRYPTION + BLOB_FILES;
/// The oldest format that this version reads; opening such a directory upgrades it.
const OLDEST_VERSION: u32 = 1;

/// The most bytes that are read of `LOCK`, `FORMAT` and `KEYS`.
const TEXT_BYTES_MAX: u64 = 64 << 10;

/// An open data directory; no other process has it.
#[derive(Debug)]
pub(crate) struct DataDirectory {
    path: PathBuf,
    owner_socket: Option<Arc<OwnerSocket>>,
    _lock: Lock,
}

/// The file `LOCK`, whose lock ends when this is dropped.
#[derive(Debug)]
struct Lock {
    file: Arc<dyn DiskFile>,
    /// The process that opened the file. A fork shares its lock, and must not end it.
    process: u32,
}

impl Lock {
    fn new(file: Arc<dyn DiskFile>) -> Self {
        Self { file, process: std::process::id() }
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        if self.process == std::process::id() {
            let _ends_with_the_file = self.file.unlock();
        }
    }
}

impl DataDirectory {
    /// Locks the directory, creating it if absent, and checks its format and its keys.
    pub(crate) fn open(path: &Path, disk: &dyn Disk) -> Result<Self, StorageError> {
        own_files::expect_no_foreign_files(path, disk)?;
        for directory in [path, &path.join("wal"), &path.join("state"), &path.join("incoming")] {
            disk.create_dir(directory)
                .map_err(|error| StorageError::io(CREATE_DIRECTORY, directory, error))?;
        }
        let lock = lock(path, disk)?;
        keys::admit(path, disk)?;
        conversion::settle(path, disk)?;
        crate::recovery::finish(path, disk)?;
        Ok(Self { path: path.to_owned(), owner_socket: None, _lock: lock })
    }

    /// Whether `path` is a data directory, even one that was not finished.
    pub(crate) fn is_made(path: &Path) -> io::Result<bool> {
        path.join("FORMAT").try_exists()
    }

    /// Opens a directory without changing anything in it; the second value says whether no process can write to
    /// it as long as the first one lives.
    pub(crate) fn look(path: &Path, disk: &dyn Disk) -> Result<(Self, bool), StorageError> {
        keys::check(path, disk)?;
        conversion::expect_settled(path, disk)?;
        let file = path.join("LOCK");
        let failed = |error| StorageError::io("open", &file, error);
        let lock = Lock::new(ReadOnlyDisk.open(&file, false).map_err(failed)?);
        // On a file system without locks nobody writes, as writers need the lock.
        let is_free = lock.file.try_lock().unwrap_or(true);
        Ok((Self { path: path.to_owned(), owner_socket: None, _lock: lock }, is_free))
    }

    /// Returns the socket for other processes of the same user, which is still to be opened; it is shut
    /// when the directory is released.
    pub(crate) fn owner_socket(&mut self) -> Arc<OwnerSocket> {
        Arc::clone(self.owner_socket.get_or_insert_with(|| Arc::new(OwnerSocket::new(&self.path))))
    }

    /// Returns the path of the directory.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Directory of the log.
    pub(crate) fn wal(&self) -> PathBuf {
        self.path.join("wal")
    }

    /// Directory of incoming snapshots.
    pub(crate) fn incoming(&self) -> PathBuf {
        self.path.join("incoming")
    }

    /// Removes all incoming snapshots but those that `keep` selects.
    pub(crate) fn clear_incoming(
        &self,
        disk: &dyn Disk,
        keep: impl Fn(&str) -> bool,
    ) -> Result<(), StorageError> {
        let directory = self.incoming();
        let failed = |error| StorageError::io("clear", &directory, error);
        let names = disk.read_dir(&directory).map_err(failed)?;
        for name in names.into_iter().filter(|name| own_files::is_snapshot(name) && !keep(name)) {
            disk.remove(&directory.join(name)).map_err(failed)?;
        }
        Ok(())
    }

    /// Number of the newest segment of the log.
    pub(crate) fn newest_segment(&self, disk: &dyn Disk) -> Result<Option<u64>, StorageError> {
        let wal = self.wal();
        let names = disk.read_dir(&wal).map_err(|error| StorageError::io("list", &wal, error))?;
        let numbers =
            names.iter().filter_map(|name| u64::from_str_radix(name.strip_suffix(".log")?, 16).ok());
        Ok(numbers.max())
    }

    /// Writes the present format into `FORMAT`, if it names an older one.
    pub(crate) fn write_format(&self, disk: &dyn Disk) -> Result<(), StorageError> {
        add_features(&self.path, 0, disk)
    }

    /// File of the only state store.
    pub(crate) fn state(&self) -> PathBuf {
        self.path.join("state").join("0.redb")
    }
}

impl Drop for DataDirectory {
    fn drop(&mut self) {
        // Shut before the lock is released: the next owner has a socket of its own.
        if let Some(owner_socket) = &self.owner_socket {
            owner_socket.shut();
        }
    }
}

/// Takes the lock; the error names the process that has it.
///
/// The lock is the operating system's, so it ends with its process; the text in `LOCK` only names it.
fn lock(directory: &Path, disk: &dyn Disk) -> Result<Lock, StorageError> {
    let path = directory.join("LOCK");
    let failed = |error| StorageError::io("lock", &path, error);
    let file = disk.open(&path, true).map_err(failed)?;
    if !file.try_lock().map_err(failed)? {
        let LockOwner { pid, since, program, host } = LockOwner::read(file.as_ref());
        // A container of this machine has another name, but its socket responds.
        if host::is_other(&host) && socket::probe(directory).is_err() {
            return Err(host::refusal(
                directory,
                &format!("process {pid} (`{program}`) on host `{host}` has it open"),
            ));
        }
        return Err(StorageError::InUse { path: directory.to_owned(), pid, program, since });
    }
    let lock = Lock::new(file);
    if !cfg!(simulation) {
        host::claim(directory)?;
    }
    // The text only informs other processes, so a full disk does not keep the directory from being read.
    let _ignored = lock.file.set_len(0).and_then(|()| lock.file.write_all_at(lock_line().as_bytes(), 0));
    Ok(lock)
}

/// Returns the text that names the last owner of a directory; empty if there is none.
pub(crate) fn lock_text(directory: &Path, disk: &dyn Disk) -> String {
    read_if_present(&directory.join("LOCK"), disk).ok().flatten().unwrap_or_default()
}

/// The process that holds a directory, as `LOCK` names it.
pub(crate) struct LockOwner {
    /// The number of the process; 0 if `LOCK` does not have it.
    pub(crate) pid: u32,
    /// The time at which it opened the directory, in seconds since 1970.
    pub(crate) since: String,
    pub(crate) program: String,
    /// The name of its machine; empty if `LOCK` does not have it.
    host: String,
}

impl LockOwner {
    /// Reads the process that holds this directory, or held it last.
    pub(crate) fn from_directory(directory: &Path) -> Self {
        match ReadOnlyDisk.open(&directory.join("LOCK"), false) {
            Ok(file) => Self::read(file.as_ref()),
            Err(_) => Self::parse(""),
        }
    }

    fn read(file: &dyn DiskFile) -> Self {
        Self::parse(&read_text(file).unwrap_or_default())
    }

    fn parse(text: &str) -> Self {
        let mut lines = text.lines();
        let mut field = || lines.next().unwrap_or("unknown").to_owned();
        let (pid, since, program) = (field(), field(), field());
        Self {
            pid: pid.parse().unwrap_or(0),
            since,
            program,
            host: lines.next().unwrap_or_default().to_owned(),
        }
    }
}

/// Returns the text for `LOCK`, which names this process; in a simulation it is always the same.
fn lock_line() -> String {
    if cfg!(simulation) {
        return "0\n0\nsimulation\n".to_owned();
    }
    let since = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_secs());
    let program = std::env::current_exe()
        .ok()
        .and_then(|path| path.file_name().map(|name| name.to_string_lossy().into_owned()))
        .unwrap_or_else(|| "unknown".to_owned());
    format!("{}\n{since}\n{program}\n{}\n", std::process::id(), host::host_name())
}

/// Marks a directory as one that versions without merges cannot open.
pub(crate) fn allow_merges(directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    add_features(directory, MERGES, disk)
}

/// Returns whether [`allow_merges`] has marked a directory.
pub(crate) fn allows_merges(directory: &Path, disk: &dyn Disk) -> bool {
    check_format(directory, disk).is_ok_and(|format| format.has(MERGES))
}

/// Marks a directory as one that versions without blob files cannot open.
pub(crate) fn allow_blob_files(directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    add_features(directory, BLOB_FILES, disk)
}

/// Returns whether a directory may have blob files.
pub(crate) fn allows_blob_files(directory: &Path, disk: &dyn Disk) -> Result<bool, StorageError> {
    check_format(directory, disk).map(|format| format.has(BLOB_FILES))
}

fn add_features(directory: &Path, features: u32, disk: &dyn Disk) -> Result<(), StorageError> {
    let format = check_format(directory, disk)?;
    let raised = Format::with(format.features() | features);
    if raised == format { Ok(()) } else { raised.write(directory, disk) }
}

/// The version in `FORMAT`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Format(u32);

impl Format {
    const fn with(features: u32) -> Self {
        Self(BASE_VERSION + features)
    }

    const fn features(self) -> u32 {
        self.0.saturating_sub(BASE_VERSION)
    }

    const fn has(self, feature: u32) -> bool {
        self.features() & feature != 0
    }

    fn write(self, directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
        write_text(directory, "FORMAT", &format!("genomdb data folder, format {}\n", self.0), disk)
    }
}

/// Reads `FORMAT`, or writes it if the directory is new.
fn check_format(directory: &Path, disk: &dyn Disk) -> Result<Format, StorageError> {
    let path = directory.join("FORMAT");
    let Some(text) = read_if_present(&path, disk)? else {
        let encryption = if keys::initialize(directory, disk)? { ENCRYPTION } else { 0 };
        let format = Format::with(encryption | BLOB_FILES);
        return format.write(directory, disk).map(|()| format);
    };
    let version = text.strip_prefix("genomdb data folder, format ").map(str::trim_end);
    match version.map(str::parse::<u32>) {
        Some(Ok(version @ OLDEST_VERSION..=NEWEST_VERSION)) => Ok(Format(version)),
        _ => Err(StorageError::UnknownFormat {
            path,
            found: version.unwrap_or(text.trim_end()).to_owned(),
            known: NEWEST_VERSION,
        }),
    }
}

/// Replaces a file durably; a crash leaves the old text or the new one.
pub(crate) fn write_text(
    directory: &Path,
    name: &str,
    text: &str,
    disk: &dyn Disk,
) -> Result<(), StorageError> {
    let (path, draft) = (directory.join(name), directory.join(name).with_extension("new"));
    let written = (|| {
        let file = disk.open(&draft, true)?;
        file.set_len(0)?;
        file.write_all_at(text.as_bytes(), 0)?;
        file.sync_data()?;
        disk.rename(&draft, &path)?;
        disk.sync_dir(directory)
    })();
    written.map_err(|error| StorageError::io("write", &path, error))
}

fn read_if_present(path: &Path, disk: &dyn Disk) -> Result<Option<String>, StorageError> {
    match disk.open(path, false).and_then(|file| read_text(file.as_ref())) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        text => text.map(Some).map_err(|error| StorageError::io("read", path, error)),
    }
}

fn read_text(file: &dyn DiskFile) -> io::Result<String> {
    let length = file.len()?.min(TEXT_BYTES_MAX);
    let mut bytes = vec![0; usize::try_from(length).unwrap_or(0)];
    file.read_exact_at(&mut bytes, 0)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(all(test, not(simulation)))]
mod tests {
    use super::*;

    #[test]
    fn only_its_process_ends_a_lock_whose_file_stays_open() {
        let disk = crate::Config::default().disk;
        for is_fork in [false, true] {
            let directory = tempfile::tempdir().unwrap();
            let mut first = lock(directory.path(), disk.as_ref()).unwrap();
            first.process += u32::from(is_fork);
            let _inherited = Arc::clone(&first.file);
            drop(first);
            assert_eq!(lock(directory.path(), disk.as_ref()).is_err(), is_fork);
        }
    }
}
