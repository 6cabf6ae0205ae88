//! A data directory that several processes of one machine use at once.
//!
//! ```text
//! missing   the directory is still to be made: reads find nothing, and the first write makes it
//! owner     this process has the directory open, and serves the clients at its socket
//! client    another process has it open; once that is gone, the first one with a request takes over
//! read-only this process may not write, or another host has it open: it reads the files while others write to them
//! ```
//! Local clients work as clients of a cluster do: a write that may have taken effect is sent again under the same
//! session, and counts once, also if the next owner gets it.

use std::{
    io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::Arc,
    thread,
    time::Duration,
};

use parking_lot::{Mutex, RwLock};
use tokio::sync::oneshot;

use super::{
    Kind, Storage,
    local_client::LocalClient,
    owner::Owner,
    read_only::ReadOnlyClient,
    reader::{Reader, State},
};
use crate::{
    client::Client,
    config::Config,
    data_directory::{self, DataDirectory, host, socket},
    error::StorageError,
    runtime::Timers,
};

/// The time to wait for a process that has the directory and lets nobody in: it is starting, or stopping.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(10);

/// A directory, and the role of this process at it.
#[derive(derive_more::Debug)]
#[debug("SharedDirectory {{ path: {path:?}, .. }}")]
pub(super) struct SharedDirectory {
    path: PathBuf,
    config: Config,
    role: RwLock<Role>,
    /// The client that this process was before it became the owner: its open requests go on.
    former: Mutex<Option<Arc<LocalClient>>>,
    /// Held while the role of this process is determined.
    finding: Mutex<()>,
    /// The error for which this process could not take over from an owner that is gone.
    failure: Mutex<Option<StorageError>>,
}

/// The role of this process at the directory.
#[derive(Clone)]
enum Role {
    Missing,
    Owner(Arc<Owner>),
    Client(Arc<LocalClient>),
    /// The second value says whether this process could write.
    ReadOnly(Arc<ReadOnlyClient>, bool),
    Closed,
}

/// The access that a process requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Access {
    Read,
    /// Also if the directory is still to be made.
    Write,
}

impl Storage {
    /// Opens the store in `directory` to read it, as it was within the last second. Nothing is written there, and no
    /// writer is kept waiting for more than a moment.
    ///
    /// # Errors
    ///
    /// As [`Storage::open`]; [`StorageError::NoFolder`] if there is none.
    pub fn share_read_only(directory: impl AsRef<Path>, config: Config) -> Result<Self, StorageError> {
        config.validate()?;
        let shared = SharedDirectory::read_only(directory.as_ref(), config.clone())?;
        Ok(Self::new(config, Kind::Shared(shared)))
    }
}

impl SharedDirectory {
    /// Finds out which process has the directory, and opens it if none has. Blocks.
    pub(super) fn open(path: &Path, config: Config) -> Result<Arc<Self>, StorageError> {
        let directory = Self::new(path, config, Role::Missing);
        directory.find(Access::Read)?;
        Ok(directory)
    }

    /// Opens a directory that this process will only read. Blocks.
    fn read_only(path: &Path, config: Config) -> Result<Arc<Self>, StorageError> {
        if !is_made(path)? {
            return Err(StorageError::NoFolder { path: path.to_owned() });
        }
        let read_only = ReadOnlyClient::open(path.to_owned(), config.clone())?;
        Ok(Self::new(path, config, Role::ReadOnly(Arc::new(read_only), false)))
    }

    fn new(path: &Path, config: Config, role: Role) -> Arc<Self> {
        Arc::new(Self {
            path: path.to_owned(),
            config,
            role: RwLock::new(role),
            former: Mutex::new(None),
            finding: Mutex::new(()),
            failure: Mutex::new(None),
        })
    }

    fn role(&self) -> Role {
        self.role.read().clone()
    }

    /// Whether this process has only read the directory so far, which belongs to another user.
    pub(super) fn is_read_only(&self) -> bool {
        matches!(self.role(), Role::ReadOnly(..))
    }

    /// Whether another process has the directory open.
    pub(super) fn is_client(&self) -> bool {
        matches!(self.role(), Role::Client(_))
    }

    /// Returns the path of the directory, if the directory is missing.
    pub(super) fn missing(&self) -> Option<&Path> {
        let is_missing = matches!(self.role(), Role::Missing) && !self.path.try_exists().unwrap_or(true);
        is_missing.then_some(self.path.as_path())
    }

    /// Returns a reader of this process's state; `None` if another process must be queried.
    pub(super) async fn reader(self: &Arc<Self>) -> Result<Option<Reader>, StorageError> {
        let reader = |state| Some(Reader { state, clock: Arc::clone(&self.config.clock) });
        loop {
            return Ok(match self.role() {
                Role::Owner(owner) => Some(owner.embedded().reader()),
                Role::ReadOnly(read_only, _) => reader(State::Watched(read_only)),
                Role::Client(_) => None,
                Role::Missing if is_made(&self.path)? => {
                    self.find_elsewhere(Access::Read).await?;
                    continue;
                }
                Role::Missing => reader(State::Nothing),
                Role::Closed => return Err(StorageError::Closed),
            });
        }
    }

    /// Returns the client for everything that is more than reading.
    pub(super) async fn client(self: &Arc<Self>) -> Result<(Arc<Client>, Timers), StorageError> {
        loop {
            match self.role() {
                Role::Owner(owner) => return owner.embedded().client().await,
                Role::Client(local_client) => return Ok(local_client.client()),
                Role::ReadOnly(_, false) => {
                    return Err(StorageError::ReadOnly { path: self.path.clone() });
                }
                Role::Missing | Role::ReadOnly(_, true) => self.find_elsewhere(Access::Write).await?,
                Role::Closed => return Err(StorageError::Closed),
            }
        }
    }

    /// Checks whether the owner is gone, and takes over if so: a client got no response.
    pub(super) async fn find_owner(self: Arc<Self>) {
        // The caller tries again, and gets the reason if nobody ever responds.
        let _not_yet = self.find_elsewhere(Access::Write).await;
    }

    /// As [`SharedDirectory::find`], on a thread that may wait.
    async fn find_elsewhere(self: &Arc<Self>, access: Access) -> Result<(), StorageError> {
        let (found, finding) = oneshot::channel();
        let directory = Arc::clone(self);
        // The caller may have gone when the role is determined.
        let find = move || drop(found.send(directory.find(access)));
        let started = thread::Builder::new().name("folder".to_owned()).spawn(find);
        started.map_err(|error| StorageError::io("start a thread for", &self.path, error))?;
        finding.await.unwrap_or(Err(StorageError::Closed))
    }

    /// Finds the role of this process, if that is open. Blocks.
    fn find(self: &Arc<Self>, access: Access) -> Result<(), StorageError> {
        let _turn = self.finding.lock();
        let is_client = match self.role() {
            Role::Owner(_) | Role::ReadOnly(_, false) | Role::Closed => return Ok(()),
            Role::ReadOnly(_, true) if access == Access::Read => return Ok(()),
            Role::Client(_) => true,
            Role::Missing | Role::ReadOnly(..) => false,
        };
        let clock = &self.config.clock;
        let deadline = clock.now() + LOCK_TIMEOUT;
        loop {
            let found = self.try_to_be(access, is_client);
            if is_client {
                // The requests of a client are tried again, and return this failure if none succeeds.
                *self.failure.lock() = found.as_ref().err().filter(|error| !is_taken(error)).cloned();
            }
            match found {
                Ok(role) => {
                    self.take_on(role);
                    return Ok(());
                }
                Err(error) if !is_taken(&error) || is_client || clock.now() >= deadline => return Err(error),
                Err(_) => thread::sleep(PAUSE),
            }
        }
    }

    fn take_on(&self, role: Role) {
        let mut known = self.role.write();
        // A directory that was closed meanwhile stays closed.
        if matches!(*known, Role::Closed) {
            return;
        }
        if let Role::Client(local_client) = std::mem::replace(&mut *known, role) {
            *self.former.lock() = Some(local_client);
        }
    }

    /// Finds the role that this process can have now; [`StorageError::InUse`] if that is not decided.
    fn try_to_be(self: &Arc<Self>, access: Access, is_client: bool) -> Result<Role, StorageError> {
        if access == Access::Read && !is_made(&self.path)? {
            return Ok(Role::Missing);
        }
        let read_only = |could_write| {
            let read_only = ReadOnlyClient::open(self.path.clone(), self.config.clone())?;
            Ok(Role::ReadOnly(Arc::new(read_only), could_write))
        };
        // Files of the superuser would be closed to the owner, so a read makes none.
        if access == Access::Read && is_of_another(&self.path) && socket::probe(&self.path).is_err() {
            return read_only(true);
        }
        match Owner::open(&self.path, &self.config) {
            Ok(owner) => Ok(Role::Owner(Arc::new(owner))),
            Err(error) if access == Access::Read && host::is_refusal(&error) => read_only(true),
            Err(error) if is_taken(&error) => match socket::probe(&self.path) {
                Ok(()) if is_client => Ok(self.role()),
                Ok(()) => {
                    // A client writes temporary files and archives, and may become the owner.
                    data_directory::keys::check(&self.path, self.config.disk.as_ref())?;
                    Ok(Role::Client(Arc::new(LocalClient::new(self, &self.path, &self.config)?)))
                }
                Err(closed) if closed.kind() == io::ErrorKind::PermissionDenied => read_only(false),
                Err(_) => Err(error),
            },
            Err(StorageError::Io { source, .. }) if is_refused(&source) && is_made(&self.path)? => {
                read_only(false)
            }
            Err(error) => Err(error),
        }
    }

    /// Returns an error in the terms of callers that know of no node.
    pub(super) fn explain(&self, error: StorageError) -> StorageError {
        let path = self.path.clone();
        match (error, self.role()) {
            (StorageError::NodeFull { available, needed, .. }, _) => {
                StorageError::DiskFull { path, available, needed }
            }
            (StorageError::Unavailable { .. }, Role::Client(_)) => {
                let data_directory::LockOwner { pid, program, .. } =
                    data_directory::LockOwner::from_directory(&path);
                let failure = self.failure.lock().clone();
                failure.unwrap_or(StorageError::NoAnswer { path, pid, program })
            }
            (error, _) => error,
        }
    }

    /// Releases the directory, or leaves it to the others. Blocks.
    pub(super) fn close(&self) -> Result<(), StorageError> {
        let role = std::mem::replace(&mut *self.role.write(), Role::Closed);
        drop(self.former.lock().take());
        match role {
            Role::Owner(owner) => owner.close(),
            Role::Missing | Role::Client(_) | Role::ReadOnly(..) | Role::Closed => Ok(()),
        }
    }

    /// Returns the directory that this process has open, to be measured.
    pub(super) fn held(&self) -> Result<Arc<Owner>, StorageError> {
        match self.role() {
            Role::Owner(owner) => Ok(owner),
            _ => Err(StorageError::Refused { reason: "another process has the directory open".into() }),
        }
    }
}

/// Whether there is a data directory, or something else of that name, which opening it finds out.
fn is_made(path: &Path) -> Result<bool, StorageError> {
    match path.metadata() {
        Ok(found) if found.is_dir() => {
            DataDirectory::is_made(path).map_err(|error| StorageError::io("inspect", path, error))
        }
        Ok(_) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(StorageError::io("inspect", path, error)),
    }
}

/// Whether this process is the superuser's, in a directory of another user.
fn is_of_another(path: &Path) -> bool {
    let own = rustix::process::geteuid();
    own.is_root() && path.metadata().is_ok_and(|directory| directory.uid() != own.as_raw())
}

/// Whether another process has the directory.
fn is_taken(error: &StorageError) -> bool {
    matches!(error, StorageError::InUse { .. }) || host::is_refusal(error)
}

/// Whether the error means that this process may not write.
fn is_refused(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem)
}
