//! The socket in a data directory, by which processes of one user connect to the one that has the directory open.

use std::{
    ffi::OsStr,
    fs, io,
    os::unix::{
        ffi::OsStrExt as _,
        fs::{PermissionsExt as _, symlink},
        net::{UnixListener, UnixStream},
    },
    path::{Path, PathBuf},
};

use parking_lot::Mutex;

const NAME: &str = "SOCKET";
/// Name of the socket until its permissions keep others out.
const DRAFT: &str = "SOCKET.new";
/// Bytes of a path that the address of a socket has room for, whatever the system.
const PATH_BYTES_MAX: usize = 100;

/// The listener of a directory that this process holds: a socket, while it is open.
#[derive(Debug)]
pub(crate) struct OwnerSocket {
    directory: PathBuf,
    /// Whether this one is shut for good: the socket in the directory is then another process's.
    is_shut: Mutex<bool>,
}

impl OwnerSocket {
    /// Returns the socket of a directory whose lock this process has; removes the socket of a dead process.
    pub(super) fn new(directory: &Path) -> Self {
        let owner_socket = Self { directory: directory.to_owned(), is_shut: Mutex::new(false) };
        owner_socket.remove(NAME);
        owner_socket
    }

    /// Listens; only processes of the same user may connect. To be called when the directory has been opened:
    /// the socket tells other processes that its files are up to date.
    pub(crate) fn open(&self) -> io::Result<UnixListener> {
        let is_shut = self.is_shut.lock();
        if *is_shut {
            return Err(io::ErrorKind::NotConnected.into());
        }
        self.remove(DRAFT);
        let path = SocketPath::to(&self.directory)?;
        let listener = UnixListener::bind(path.directory.join(DRAFT))?;
        let (draft, name) = (self.directory.join(DRAFT), self.directory.join(NAME));
        let named = fs::set_permissions(&draft, fs::Permissions::from_mode(0o600))
            .and_then(|()| fs::rename(&draft, &name));
        named.inspect_err(|_| self.remove(DRAFT))?;
        Ok(listener)
    }

    /// Removes the socket.
    pub(super) fn shut(&self) {
        if !std::mem::replace(&mut *self.is_shut.lock(), true) {
            self.remove(NAME);
        }
    }

    fn remove(&self, name: &str) {
        // A socket that remains leads to no process, and is replaced.
        let _stays = fs::remove_file(self.directory.join(name));
    }
}

/// Whether the directory has a socket, also one that a dead process left.
pub(crate) fn is_open(directory: &Path) -> bool {
    directory.join(NAME).try_exists().unwrap_or(false)
}

/// Checks whether a process listens in a directory, and lets this one connect.
pub(crate) fn probe(directory: &Path) -> io::Result<()> {
    UnixStream::connect(SocketPath::to(directory)?.socket()).map(drop)
}

/// A path to a directory that is UTF-8, and short enough for the address of a socket.
#[derive(Debug)]
pub(crate) struct SocketPath {
    directory: PathBuf,
    /// Whether the path is a link, which is removed with this value.
    is_link: bool,
}

impl SocketPath {
    pub(crate) fn to(directory: &Path) -> io::Result<Self> {
        let directory = directory.canonicalize()?;
        let is_short = |path: &OsStr| path.as_bytes().len() + 1 + DRAFT.len() <= PATH_BYTES_MAX;
        if is_short(directory.as_os_str()) && directory.to_str().is_some() {
            return Ok(Self { directory, is_link: false });
        }
        let link = std::env::temp_dir().join(format!("genomdb-{:016x}", crate::runtime::random()));
        symlink(&directory, &link)?;
        Ok(Self { directory: link, is_link: true })
    }

    /// The path of the socket in the directory.
    pub(crate) fn socket(&self) -> PathBuf {
        self.directory.join(NAME)
    }
}

impl Drop for SocketPath {
    fn drop(&mut self) {
        if self.is_link {
            let _stays = fs::remove_file(&self.directory);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_of_any_length_connects_and_others_are_refused() {
        let temporary = tempfile::tempdir().unwrap();
        for name in ["short".to_owned(), "long".repeat(50)] {
            let directory = temporary.path().join(name);
            fs::create_dir(&directory).unwrap();
            assert!(probe(&directory).is_err());
            let dead = OwnerSocket::new(&directory);
            let listener = dead.open().unwrap();
            probe(&directory).unwrap();
            let mode = fs::metadata(directory.join(NAME)).unwrap().permissions().mode();
            assert_eq!(mode & 0o777, 0o600);
            drop(listener);
            assert!(is_open(&directory) && probe(&directory).is_err());
            let owner_socket = OwnerSocket::new(&directory);
            assert!(!is_open(&directory));
            let _listener = owner_socket.open().unwrap();
            probe(&directory).unwrap();
            owner_socket.shut();
            assert!(owner_socket.open().is_err());
            assert_eq!(fs::read_dir(&directory).unwrap().count(), 0);
        }
    }
}
