//! The places that hold backups and archives: directories, and object stores.

use std::{
    fmt,
    fs::{self, File},
    io::{self, Read as _, Seek as _, SeekFrom, Write as _},
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use bytes::Bytes;
use genomdb_storage::{Disk as _, LocalDisk, StorageError};

/// Named, immutable files. Names have `/` between their parts. All methods block.
#[allow(clippy::missing_errors_doc, reason = "each fails as its place does")]
pub trait Objects: fmt::Debug + Send + Sync {
    /// Stores a file durably, whole or not at all.
    fn put(&self, name: &str, bytes: Bytes) -> io::Result<()>;
    /// Reads a file, or a part of it.
    fn get(&self, name: &str, range: Option<Range<u64>>) -> io::Result<Bytes>;
    /// Lists all files below a directory; none if it is absent.
    fn list(&self, directory: &str) -> io::Result<Vec<ObjectInfo>>;
    /// Deletes a file.
    fn delete(&self, name: &str) -> io::Result<()>;
}

/// A listed file.
#[derive(Clone, Debug)]
pub struct ObjectInfo {
    /// Its whole name.
    pub name: String,
    /// Its size.
    pub bytes: u64,
    /// The time at which it was stored, by the clock of its place.
    pub modified: SystemTime,
}

/// A function that opens the object store of a URL.
pub type OpenUrl = fn(&str) -> io::Result<Box<dyn Objects>>;

/// A directory or an object store, with its address for messages.
#[derive(Debug)]
pub struct Target {
    address: String,
    objects: Box<dyn Objects>,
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
        let failed =
            |source| StorageError::Io { operation: "open", path: address.into(), source: Arc::new(source) };
        Ok(Self::new(address, objects.map_err(failed)?))
    }

    /// Returns a target of any kind.
    pub fn new(address: &str, objects: Box<dyn Objects>) -> Self {
        Self { address: address.trim_end_matches('/').to_owned(), objects }
    }

    /// Returns the path or URL.
    pub fn address(&self) -> &str {
        &self.address
    }

    pub(crate) fn address_of(&self, name: &str) -> PathBuf {
        format!("{}/{name}", self.address).into()
    }

    fn failed(&self, operation: &'static str, name: &str, source: io::Error) -> StorageError {
        StorageError::Io { operation, path: self.address_of(name), source: Arc::new(source) }
    }

    pub(crate) fn put(&self, name: &str, bytes: impl Into<Bytes>) -> Result<(), StorageError> {
        self.objects.put(name, bytes.into()).map_err(|error| self.failed("write", name, error))
    }

    pub(crate) fn get(&self, name: &str, range: Option<Range<u64>>) -> Result<Bytes, StorageError> {
        self.objects.get(name, range).map_err(|error| self.failed("read", name, error))
    }

    pub(crate) fn list(&self, directory: &str) -> Result<Vec<ObjectInfo>, StorageError> {
        self.objects.list(directory).map_err(|error| self.failed("list", directory, error))
    }

    pub(crate) fn delete(&self, name: &str) -> Result<(), StorageError> {
        match self.objects.delete(name) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(self.failed("delete", name, error)),
            _ => Ok(()),
        }
    }
}

#[derive(Debug)]
struct Directory(PathBuf);

impl Directory {
    fn open(path: &Path) -> io::Result<Box<dyn Objects>> {
        let is_data = |directory: &Path| {
            fs::read(directory.join("FORMAT")).is_ok_and(|text| text.starts_with(b"genomdb"))
        };
        if std::path::absolute(path)?.ancestors().any(is_data) {
            return Err(io::Error::new(
                io::ErrorKind::InvalidInput,
                "a target must be outside the data directory",
            ));
        }
        Ok(Box::new(Self(path.to_owned())))
    }
}

impl Objects for Directory {
    fn put(&self, name: &str, bytes: Bytes) -> io::Result<()> {
        let path = self.0.join(name);
        let parent = path.parent().unwrap_or(&self.0);
        LocalDisk.create_dir(parent)?;
        // The permissions follow the umask, as those of a data directory do.
        let create = |path: &Path| File::create_new(path);
        let mut draft = tempfile::Builder::new().make_in(parent, create)?;
        draft.as_file_mut().write_all(&bytes)?;
        draft.as_file().sync_data()?;
        draft.persist(&path)?;
        LocalDisk.sync_dir(parent)
    }

    fn get(&self, name: &str, range: Option<Range<u64>>) -> io::Result<Bytes> {
        let path = self.0.join(name);
        let Some(range) = range else { return Ok(fs::read(path)?.into()) };
        let (mut file, mut bytes) = (File::open(path)?, Vec::new());
        file.seek(SeekFrom::Start(range.start))?;
        file.take(range.end.saturating_sub(range.start)).read_to_end(&mut bytes)?;
        Ok(bytes.into())
    }

    fn list(&self, directory: &str) -> io::Result<Vec<ObjectInfo>> {
        let (mut found, mut pending) = (Vec::new(), vec![directory.to_owned()]);
        while let Some(directory) = pending.pop() {
            for entry in if_present(fs::read_dir(self.0.join(&directory)))?.into_iter().flatten() {
                let entry = entry?;
                let name = format!("{directory}/{}", entry.file_name().to_string_lossy());
                match if_present(entry.metadata())? {
                    Some(file) if file.is_dir() => pending.push(name),
                    Some(file) => {
                        found.push(ObjectInfo { name, bytes: file.len(), modified: file.modified()? })
                    }
                    None => {}
                }
            }
        }
        Ok(found)
    }

    fn delete(&self, name: &str) -> io::Result<()> {
        fs::remove_file(self.0.join(name))?;
        // The directory of a source goes with its last file.
        if let Some((parent, _)) = name.rsplit_once('/').filter(|(parent, _)| parent.contains('/')) {
            let _not_empty = fs::remove_dir(self.0.join(parent));
        }
        Ok(())
    }
}

fn if_present<T>(found: io::Result<T>) -> io::Result<Option<T>> {
    match found {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        found => found.map(Some),
    }
}
