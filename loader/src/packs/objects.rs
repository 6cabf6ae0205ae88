//! The targets of backups and archives: directories, and object stores.

use std::{
    collections::HashMap,
    fmt, io,
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use bytes::Bytes;
use genomdb_storage::{KeyError, KeyId, Keyring, Storage, StorageError};
use parking_lot::Mutex;

use super::{
    directory::Directory,
    encrypted::{self, HEADER_BYTES},
    upload::Turns,
};
use crate::address::redacted;

/// The most files of a target whose keys are remembered.
const HEADERS_MAX: usize = 4096;

/// Named, immutable files. Names have `/` between their parts. All methods block.
#[allow(clippy::missing_errors_doc, reason = "each fails as its location does")]
pub trait Objects: fmt::Debug + Send + Sync {
    /// Stores a file durably, whole or not at all.
    fn put(&self, name: &str, bytes: Bytes) -> io::Result<()>;
    /// Reads a file, or a part of it; a part may reach beyond the end.
    fn get(&self, name: &str, range: Option<Range<u64>>) -> io::Result<Bytes>;
    /// Lists all files below a directory; none if it is absent.
    fn list(&self, directory: &str) -> io::Result<Vec<ObjectInfo>>;
    /// Deletes a file.
    fn delete(&self, name: &str) -> io::Result<()>;
    /// Deletes files, in any order; an absent one is no error.
    fn delete_all(&self, names: &[String]) -> io::Result<()> {
        names.iter().try_for_each(|name| match self.delete(name) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            deleted => deleted,
        })
    }
    /// Tells whether a response has shown that deleted files stay as older versions.
    fn keeps_versions(&self) -> bool {
        false
    }
    /// Tells whether a listing has shown a file in a storage class that cannot be read at once.
    fn has_offline_files(&self) -> bool {
        false
    }
}

/// A listed file.
#[derive(Clone, Debug)]
pub struct ObjectInfo {
    /// Its whole name.
    pub name: String,
    /// Its size.
    pub bytes: u64,
    /// The time at which it was stored, by the clock of its location.
    pub modified: SystemTime,
}

/// A function that opens the object store of a URL.
pub type OpenUrl = fn(&str) -> io::Result<Box<dyn Objects>>;

/// A directory or an object store, with its address for messages.
#[derive(Debug)]
pub struct Target {
    address: String,
    objects: Arc<dyn Objects>,
    keys: Option<Keyring>,
    /// The key of each file of which a part was read; `None` for a plain one.
    headers: Mutex<HashMap<String, Option<KeyId>>>,
    pub(super) uploads: Arc<Turns>,
}

impl Target {
    /// Opens a path or a URL; nothing is read or created yet.
    ///
    /// # Errors
    ///
    /// If the URL cannot be used.
    pub fn open(address: &str, open_url: Option<OpenUrl>) -> Result<Self, StorageError> {
        let objects = match open_url {
            _ if !address.contains("://") => Directory::open(Path::new(address)),
            Some(open) => open(address),
            None => Err(io::ErrorKind::Unsupported.into()),
        };
        let path = redacted(address).into();
        let failed = |source| StorageError::Io { operation: "open", path, source: Arc::new(source) };
        Ok(Self::new(address, objects.map_err(failed)?))
    }

    /// Returns a target of any kind.
    pub fn new(address: &str, objects: Box<dyn Objects>) -> Self {
        Self {
            address: redacted(address).trim_end_matches('/').to_owned(),
            objects: objects.into(),
            keys: None,
            headers: Mutex::default(),
            uploads: Arc::default(),
        }
    }

    /// Returns the same target with keys, which encrypt every new file; unencrypted ones stay readable.
    #[must_use]
    pub fn with_keys(&self, keys: Option<Keyring>) -> Arc<Self> {
        let (address, objects) = (self.address.clone(), Arc::clone(&self.objects));
        Arc::new(Self { address, objects, keys, headers: Mutex::default(), uploads: Arc::default() })
    }

    /// Returns the same target with the keys of a store, unless it has its own.
    pub(crate) fn for_store(&self, storage: &Storage) -> Arc<Self> {
        self.with_keys(self.keys().or(storage.config().disk.keys()).cloned())
    }

    pub(crate) const fn keys(&self) -> Option<&Keyring> {
        self.keys.as_ref()
    }

    /// Returns the path, or the URL without its password and its query.
    pub fn address(&self) -> &str {
        &self.address
    }

    pub(crate) fn address_of(&self, name: &str) -> PathBuf {
        format!("{}/{name}", self.address).into()
    }

    fn failed(&self, operation: &'static str, name: &str, source: io::Error) -> StorageError {
        StorageError::Io { operation, path: self.address_of(name), source: Arc::new(source) }
    }

    /// Returns the size of the file that [`Target::put`] makes of `bytes`.
    pub(crate) fn stored_bytes(&self, bytes: u64) -> u64 {
        self.keys().map_or(bytes, |_| encrypted::stored_bytes(bytes))
    }

    pub(crate) fn put(&self, name: &str, bytes: impl Into<Bytes>) -> Result<(), StorageError> {
        let Some(keys) = self.keys() else { return self.put_raw(name, bytes) };
        let stored = encrypted::encrypt(keys, name, &bytes.into());
        self.put_raw(name, stored.map_err(|error| self.failed("encrypt", name, error))?)
    }

    /// Stores bytes without encrypting them.
    pub(crate) fn put_raw(&self, name: &str, bytes: impl Into<Bytes>) -> Result<(), StorageError> {
        self.objects.put(name, bytes.into()).map_err(|error| self.failed("write", name, error))
    }

    pub(crate) fn get(&self, name: &str) -> Result<Bytes, StorageError> {
        let stored = self.get_raw(name, None)?;
        let Some(key) = encrypted::key_of(&stored) else { return Ok(stored) };
        self.decrypt(name, key, &(0..u64::MAX), &stored.slice(HEADER_BYTES as usize..))
    }

    /// Reads a part of a file. Without keys the file is taken to be plain, which saves a request; a caller that
    /// finds damage then calls [`Target::check_key`].
    pub(crate) fn get_part(&self, name: &str, range: Range<u64>) -> Result<Bytes, StorageError> {
        match self.keys().map_or(Ok(None), |_| self.key_of(name))? {
            Some(key) => {
                self.decrypt(name, key, &range, &self.get_raw(name, Some(encrypted::stored_range(&range)))?)
            }
            None => self.get_raw(name, Some(range)),
        }
    }

    /// Reads the header of a file anew, and checks that its key is given, if it has one.
    pub(crate) fn check_key(&self, name: &str) -> Result<(), StorageError> {
        self.headers.lock().remove(name);
        self.key_of(name)?.map_or(Ok(()), |key| self.require(name, key).map(drop))
    }

    /// Reads bytes without decrypting them.
    pub(crate) fn get_raw(&self, name: &str, range: Option<Range<u64>>) -> Result<Bytes, StorageError> {
        self.objects.get(name, range).map_err(|error| self.failed("read", name, error))
    }

    pub(super) fn key_of(&self, name: &str) -> Result<Option<KeyId>, StorageError> {
        if let Some(key) = self.headers.lock().get(name) {
            return Ok(*key);
        }
        let key = encrypted::key_of(&self.get_raw(name, Some(0..HEADER_BYTES))?);
        let mut headers = self.headers.lock();
        if headers.len() >= HEADERS_MAX {
            headers.clear();
        }
        headers.insert(name.to_owned(), key);
        Ok(key)
    }

    /// Returns the keys if they include the one that a file needs.
    pub(crate) fn require(&self, name: &str, key: KeyId) -> Result<&Keyring, StorageError> {
        let keys = self.keys().ok_or(KeyError::Missing).and_then(|keys| keys.require(key).map(|()| keys));
        keys.map_err(|error| StorageError::from_key_error(self.address_of(name), error))
    }

    fn decrypt(
        &self,
        name: &str,
        key: KeyId,
        range: &Range<u64>,
        stored: &[u8],
    ) -> Result<Bytes, StorageError> {
        let content = encrypted::decrypt(self.require(name, key)?, name, range, stored);
        content.map(Bytes::from).map_err(|offset| StorageError::Corrupt {
            path: self.address_of(name),
            offset,
            reason: "an encrypted chunk does not match its checksum".into(),
        })
    }

    pub(crate) fn list(&self, directory: &str) -> Result<Vec<ObjectInfo>, StorageError> {
        self.objects.list(directory).map_err(|error| self.failed("list", directory, error))
    }

    /// Deletes files of one directory, or below it.
    pub(crate) fn delete(&self, names: &[String]) -> Result<(), StorageError> {
        let shown = match names {
            [] => return Ok(()),
            [name] => name,
            [name, ..] => name.split('/').next().unwrap_or(name),
        };
        self.objects.delete_all(names).map_err(|error| self.failed("delete", shown, error))
    }

    pub(crate) fn keeps_versions(&self) -> bool {
        self.objects.keeps_versions()
    }

    pub(crate) fn has_offline_files(&self) -> bool {
        self.objects.has_offline_files()
    }
}

/// Returns the warning that a bucket has kept deleted files.
pub(crate) fn versions_warning(address: &str) -> String {
    format!(
        "{} is a versioned bucket, so the deleted files stay there as older versions; delete these, or let a \
         lifecycle rule expire them",
        redacted(address)
    )
}

/// Tells whether an error states that a file is absent.
pub(crate) fn is_absent(error: &StorageError) -> bool {
    matches!(error, StorageError::Io { source, .. } if source.kind() == io::ErrorKind::NotFound)
}
