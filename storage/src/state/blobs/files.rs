//! Reading, writing and deleting blob files. A file is a sequence of values, without any framing.
//!
//! As with the state file, a failed write is no error of the transaction that made it. The values are held in memory,
//! where they can be read, and the state cannot become durable until they are written.

use std::{
    collections::{BTreeMap, HashMap},
    io::{self, IoSlice},
    ops::Range,
    path::{Path, PathBuf},
    sync::Arc,
};

use bytes::Bytes;
use genomdb_encryption::Keyring;
use parking_lot::{Mutex, RwLock};

use crate::{
    disk::{Disk, DiskFile},
    error::is_disk_full,
};

/// The most files that stay open for reading.
const OPEN_MAX: usize = 128;
/// The most written files that wait for an fsync; they stay open until then.
const UNSYNCED_MAX: usize = 8;
const PLAIN_EXTENSION: &str = "blob";
/// With an extension of their own, encrypted copies never replace the files that they were made from.
const ENCRYPTED_EXTENSION: &str = "eblob";

/// Stored bytes, by file and offset. The values of a file follow each other without gaps.
pub(super) type Appended = BTreeMap<(u32, u32), Bytes>;

/// The blob files of a directory.
#[derive(Debug)]
pub(in crate::state) struct BlobFiles {
    directory: PathBuf,
    disk: Arc<dyn Disk>,
    open: Mutex<OpenFiles>,
    /// The values that could not be written.
    held: RwLock<Appended>,
    output: Mutex<Output>,
}

#[derive(Debug, Default)]
struct OpenFiles {
    /// Each file, with the time of its last use.
    files: HashMap<u32, (Arc<dyn DiskFile>, u64)>,
    time: u64,
}

/// The changes that are not durable yet.
#[derive(Debug, Default)]
struct Output {
    unsynced: BTreeMap<u32, Arc<dyn DiskFile>>,
    has_changed_names: bool,
    /// The error after which nothing is written any more.
    failure: Option<String>,
}

fn number_of(name: &str, extension: &str) -> Option<u32> {
    let digits = name.strip_suffix(extension)?.strip_suffix('.')?;
    u32::from_str_radix(digits, 16).ok().filter(|number| format!("{number:08x}") == digits)
}

/// Returns whether a file name is that of a blob file that is not encrypted.
pub(crate) fn is_plain_blob_file(name: &str) -> bool {
    number_of(name, PLAIN_EXTENSION).is_some()
}

/// Returns whether a file name is that of a blob file.
pub(crate) fn is_blob_file(name: &str) -> bool {
    is_plain_blob_file(name) || number_of(name, ENCRYPTED_EXTENSION).is_some()
}

fn unless_absent(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

impl BlobFiles {
    pub(super) fn new(directory: PathBuf, disk: Arc<dyn Disk>) -> Self {
        let (open, held, output) = Default::default();
        Self { directory, disk, open, held, output }
    }

    pub(super) fn keys(&self) -> Option<&Keyring> {
        self.disk.keys()
    }

    pub(in crate::state) fn directory(&self) -> &Path {
        &self.directory
    }

    fn extension(&self) -> &'static str {
        if self.keys().is_some() { ENCRYPTED_EXTENSION } else { PLAIN_EXTENSION }
    }

    pub(super) fn path(&self, number: u32) -> PathBuf {
        self.directory.join(format!("{number:08x}.{}", self.extension()))
    }

    fn file(&self, number: u32) -> io::Result<Arc<dyn DiskFile>> {
        let OpenFiles { files, time } = &mut *self.open.lock();
        *time += 1;
        if let Some((file, used)) = files.get_mut(&number) {
            *used = *time;
            return Ok(Arc::clone(file));
        }
        if files.len() >= OPEN_MAX {
            let oldest = files.values().map(|(_, used)| *used).min();
            files.retain(|_, (_, used)| Some(*used) != oldest);
        }
        let file = self.disk.open(&self.path(number), false)?;
        files.insert(number, (Arc::clone(&file), *time));
        Ok(file)
    }

    /// Returns the stored bytes of a value.
    pub(super) fn read(&self, number: u32, offset: u32, length: u64) -> io::Result<Vec<u8>> {
        if let Some(held) = self.held.read().get(&(number, offset)) {
            return Ok(held.to_vec());
        }
        let mut stored = vec![0; length as usize];
        self.file(number)?.read_exact_at(&mut stored, offset.into())?;
        Ok(stored)
    }

    /// Writes values, or holds them in memory.
    pub(super) fn append(&self, mut values: Appended) {
        let mut output = self.output.lock();
        if !self.is_writing() || self.change(&mut output, |output| self.write(output, &values)).is_err() {
            self.held.write().append(&mut values);
        }
    }

    /// Returns whether all values have been written to their files.
    pub(in crate::state) fn is_writing(&self) -> bool {
        self.held.read().is_empty()
    }

    /// Writes the values that are held, and makes all changes durable.
    pub(in crate::state) fn sync(&self) -> io::Result<()> {
        self.change(&mut self.output.lock(), |output| {
            self.write(output, &self.held.read())?;
            self.held.write().clear();
            self.sync_files(output)?;
            if std::mem::take(&mut output.has_changed_names) {
                self.disk.sync_dir(&self.directory).map_err(io::Error::other)?;
            }
            Ok(())
        })
    }

    /// Runs a change of the files. After any error but a full disk, all later changes fail.
    fn change(&self, output: &mut Output, run: impl FnOnce(&mut Output) -> io::Result<()>) -> io::Result<()> {
        if let Some(failure) = &output.failure {
            return Err(io::Error::other(failure.clone()));
        }
        run(output).map_err(|error| {
            if is_disk_full(&error) {
                return error;
            }
            let failure = format!("the blob files in `{}`: {error}", self.directory.display());
            io::Error::other(output.failure.insert(failure).clone())
        })
    }

    fn write(&self, output: &mut Output, values: &Appended) -> io::Result<()> {
        let values = Vec::from_iter(values);
        for run in values.chunk_by(|(a, _), (b, _)| a.0 == b.0) {
            let Some(&(&(number, offset), _)) = run.first() else { continue };
            let file = match self.unsynced(output, number) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    output.has_changed_names = true;
                    self.disk.open(&self.path(number), true)?;
                    self.unsynced(output, number)?
                }
                file => file?,
            };
            let slices = Vec::from_iter(run.iter().map(|(_, stored)| IoSlice::new(stored)));
            file.write_vectored_at(&slices, offset.into())?;
        }
        Ok(())
    }

    /// Returns a file that is about to be changed.
    fn unsynced(&self, output: &mut Output, number: u32) -> io::Result<Arc<dyn DiskFile>> {
        if let Some(file) = output.unsynced.get(&number) {
            return Ok(Arc::clone(file));
        }
        if output.unsynced.len() >= UNSYNCED_MAX {
            self.sync_files(output)?;
        }
        let file = self.file(number)?;
        output.unsynced.insert(number, Arc::clone(&file));
        Ok(file)
    }

    fn sync_files(&self, output: &mut Output) -> io::Result<()> {
        // A failed fsync must never look like a full disk: after a full disk, writing is tried again.
        let files = std::mem::take(&mut output.unsynced);
        files.values().try_for_each(|file| file.sync_data()).map_err(io::Error::other)
    }

    /// Erases bytes of a file, if it exists.
    pub(super) fn erase(&self, number: u32, bytes: Range<u64>) -> io::Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        self.change(&mut self.output.lock(), |output| {
            unless_absent(self.unsynced(output, number).and_then(|file| file.erase(bytes)))
        })
    }

    /// Deletes a file, if it exists.
    pub(super) fn remove(&self, number: u32) -> io::Result<()> {
        self.change(&mut self.output.lock(), |output| self.remove_file(output, number))
    }

    fn remove_file(&self, output: &mut Output, number: u32) -> io::Result<()> {
        self.open.lock().files.remove(&number);
        output.unsynced.remove(&number);
        output.has_changed_names = true;
        unless_absent(self.disk.remove(&self.path(number)))
    }

    /// Deletes all bytes after a length of a file, and all later files. A crash leaves such bytes behind.
    pub(in crate::state) fn cut(&self, last: u32, length: u64) -> io::Result<()> {
        self.change(&mut self.output.lock(), |output| {
            let names = self.disk.read_dir(&self.directory)?;
            for number in names.iter().filter_map(|name| number_of(name, self.extension())) {
                if number > last || (number == last && length == 0) {
                    self.remove_file(output, number)?;
                } else if number == last && self.file(number)?.len()? > length {
                    self.unsynced(output, number)?.set_len(length)?;
                }
            }
            Ok(())
        })
    }
}
