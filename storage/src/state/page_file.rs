//! The file under redb: verifies every page it reads, and never informs redb of a failed write.
//!
//! redb refuses everything, reads too, after one failed call. So a write or fsync that fails, and all
//! after it, go to an [`Overlay`] in memory: the file keeps the last durable state, which the log
//! completes; reads go on over file and overlay. The same overlay holds the writes that redb makes merely
//! on opening, so a process that only reads writes nothing.
//!
//! Encrypted pages are encrypted in the overlay too, and so in the held file.
//!
//! On a disk that is read only, another process may write to the file: reads then see one commit, and fail
//! once another commit is the current one.

use std::{
    io,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use parking_lot::{Mutex, RwLock};

use super::{
    blobs::Blobs,
    header::{Commit, HEADER_BYTES, Header, SEAL_BYTES, SEAL_OFFSET},
    held_file::HeldFile,
    overlay::{Held, Overlay},
    page_checksums::{PAGE_BYTES, PageChecksums},
};
use crate::{
    disk::{Disk, DiskFile},
    error::{StorageError, is_disk_full},
};

/// The state file and its checksums.
#[derive(Debug)]
pub(crate) struct PageFile {
    path: PathBuf,
    file: Arc<dyn DiskFile>,
    checksums: PageChecksums,
    /// The blob files, which become durable before any commit that refers to them.
    pub(super) blobs: Arc<Blobs>,
    /// The file for held pages; `None` while the state file is being created: a failed creation begins anew.
    held: Option<HeldFile>,
    mode: RwLock<Mode>,
    /// The commit that is read, if another process may write to the file.
    watched: Option<Commit>,
    /// Whether redb is repairing: it then verifies the pages by its own checksums, and a crash may have come
    /// before ours were written.
    repairing: AtomicBool,
    /// The first read error that redb was given; redb fails every later call with "previous error".
    read_failure: Mutex<Option<StorageError>>,
}

#[derive(Debug)]
enum Mode {
    /// Writes go to the file.
    Attached,
    /// Writes go to the overlay.
    Detached(Overlay, Detachment),
}

/// The reason for which writes do not go to the file.
#[derive(Clone, Debug)]
pub(crate) enum Detachment {
    /// The file was only opened so far.
    Idle,
    /// The disk had no space.
    DiskFull,
    /// A write or fsync failed: the file takes no writes any more.
    Failed(StorageError),
}

impl Detachment {
    /// Converts the reason to an error of the file `path`.
    pub(crate) fn into_error(self, path: &Path) -> StorageError {
        match self {
            Self::Failed(error) => error,
            Self::DiskFull => StorageError::io("write", path, io::ErrorKind::StorageFull.into()),
            Self::Idle => StorageError::io("write", path, io::ErrorKind::ReadOnlyFilesystem.into()),
        }
    }
}

impl PageFile {
    /// Opens the state file, detached; `None` if there is none.
    pub(crate) fn open(
        path: PathBuf,
        disk: Arc<dyn Disk>,
        blobs: Arc<Blobs>,
    ) -> Result<Option<Self>, StorageError> {
        let failed = |error| StorageError::io("open", &path, error);
        let file = match disk.open(&path, false) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            file => file.map_err(failed)?,
        };
        let length = file.len().map_err(failed)?;
        if length == 0 {
            // redb would take it for a new file, and all data would be lost quietly.
            return Err(StorageError::corrupt(path, 0, "the state file is empty"));
        }
        let watched = disk.is_read_only().then(|| commit(file.as_ref())).transpose().map_err(failed)?;
        let checksums = PageChecksums::open(path.with_extension("sums"), disk.as_ref())?;
        let held = HeldFile::for_state_file(&path, disk);
        let mode = match held.read()? {
            // The state file may have some of the pages, or all; they are written once more.
            Some((overlay, slots)) => {
                checksums.restore(slots);
                Mode::Detached(overlay, Detachment::DiskFull)
            }
            None => Mode::Detached(Overlay::new(length), Detachment::Idle),
        };
        Ok(Some(Self { held: Some(held), watched, ..Self::new(path, file, checksums, blobs, mode) }))
    }

    /// Creates a state file, attached, replacing a file with this name.
    pub(crate) fn create(path: PathBuf, disk: &dyn Disk, blobs: Arc<Blobs>) -> Result<Self, StorageError> {
        let failed = |error| StorageError::io("create", &path, error);
        let file = disk.open(&path, true).map_err(failed)?;
        file.set_len(0).map_err(failed)?;
        let checksums = PageChecksums::create(path.with_extension("sums"), disk)?;
        Ok(Self::new(path, file, checksums, blobs, Mode::Attached))
    }

    fn new(
        path: PathBuf,
        file: Arc<dyn DiskFile>,
        checksums: PageChecksums,
        blobs: Arc<Blobs>,
        mode: Mode,
    ) -> Self {
        let (repairing, read_failure) = (AtomicBool::new(false), Mutex::new(None));
        let mode = RwLock::new(mode);
        Self { path, file, checksums, blobs, held: None, mode, watched: None, repairing, read_failure }
    }

    /// Notes that redb begins or ends to repair the file.
    ///
    /// redb compacts with one-phase commits, after which a crash may leave pages of a commit that
    /// repairing finds torn and takes back.
    pub(crate) fn set_repairing(&self, repairing: bool) {
        self.repairing.store(repairing, Ordering::Release);
    }

    /// Renames a complete file to `path`; a crash before that leaves no file of this name.
    pub(crate) fn publish(&self, path: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
        let named = (|| {
            self.file.sync_data()?;
            self.checksums.sync_always()?;
            let directory = path.parent().unwrap_or(Path::new("."));
            disk.rename(self.checksums.path(), &path.with_extension("sums"))?;
            disk.sync_dir(directory)?;
            disk.rename(&self.path, path)?;
            disk.sync_dir(directory)
        })();
        named.map_err(|error| StorageError::io("create", path, error))
    }

    /// Ends the writing to a file that another one has replaced, and notifies processes that still read it.
    pub(crate) fn retire(&self) {
        let mut mode = self.mode.write();
        if let (Mode::Attached, Ok(length)) = (&*mode, self.file.len()) {
            *mode = Mode::Detached(Overlay::new(length), Detachment::Failed(StorageError::Closed));
        }
        // Readers in other processes compare the header after each read.
        let _untold = self.file.write_all_at(&[0; HEADER_BYTES], 0);
    }

    /// Returns whether another process may write to the file.
    pub(super) fn is_watched(&self) -> bool {
        self.watched.is_some()
    }

    /// Returns whether another commit is the current one: then the file has to be opened again.
    pub(crate) fn is_outdated(&self) -> bool {
        self.watched.is_some_and(|watched| commit(self.file.as_ref()).ok() != Some(watched))
    }

    /// Reads from the file. STATE-3: the bytes returned are of the commit that was opened.
    fn read_raw(&self, out: &mut [u8], offset: u64) -> io::Result<()> {
        let read = self.file.read_exact_at(out, offset);
        // Checked after the read: pages are used again only when another commit is the current one.
        if self.is_outdated() { Err(outdated()) } else { read }
    }

    /// Returns the path of the file.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Bytes on the disk, with the checksums.
    pub(crate) fn allocated_bytes(&self) -> Result<u64, StorageError> {
        let bytes =
            self.file.allocated_bytes().and_then(|pages| Ok(pages + self.checksums.allocated_bytes()?));
        bytes.map_err(|error| StorageError::io("measure", &self.path, error))
    }

    /// Reads and verifies the header; `None` if the file is new.
    pub(super) fn header(&self) -> Result<Option<Header>, StorageError> {
        let failed = |error| StorageError::io("read", &self.path, error);
        let length = self.seen_len().map_err(failed)?;
        if length == 0 {
            return Ok(None);
        }
        let damaged = |reason: &'static str| StorageError::corrupt(&self.path, 0, reason);
        let mut bytes = [0; HEADER_BYTES];
        if length < HEADER_BYTES as u64 {
            return Err(damaged("the state file is shorter than its header"));
        }
        self.read_verified(0, &mut bytes).map_err(failed)?;
        let mut seal = [0; SEAL_BYTES];
        if length >= PAGE_BYTES {
            self.read_verified(SEAL_OFFSET, &mut seal).map_err(failed)?;
        }
        Header::decode(&bytes, seal).map(Some).map_err(damaged)
    }

    /// The error that made redb stop reading, if one did.
    pub(crate) fn read_failure(&self) -> Option<StorageError> {
        self.read_failure.lock().clone()
    }

    /// Returns the reason for which writes do not go to the file, if they do not.
    pub(crate) fn detachment(&self) -> Option<Detachment> {
        match &*self.mode.read() {
            Mode::Attached => None,
            Mode::Detached(_, why) => Some(why.clone()),
        }
    }

    /// Lets writes go to the file, the held ones first.
    ///
    /// # Errors
    ///
    /// The detachment that remains.
    pub(crate) fn attach(&self) -> Result<(), Detachment> {
        let mut mode = self.mode.write();
        let Mode::Detached(overlay, why) = &mut *mode else { return Ok(()) };
        if self.is_watched() || matches!(why, Detachment::Failed(_)) {
            return Err(why.clone());
        }
        // Opening wrote at most the header; after a full disk, the file lacks pages.
        let pages_owed = !matches!(why, Detachment::Idle);
        match self.write_back(overlay, pages_owed) {
            Ok(()) => {
                *mode = Mode::Attached;
                Ok(())
            }
            Err(error) => {
                *why = self.why(error);
                Err(why.clone())
            }
        }
    }

    /// Writes the overlay to the file so that a crash at any moment leaves either the old state or the new
    /// one. The overlay keeps its blocks, so that a failed attempt can be repeated.
    ///
    /// redb takes a commit that went to the overlay for durable, so the overlay may write over pages that the
    /// file's root reaches. Its blocks are therefore made durable in a file next to it first. Space is taken
    /// before that, so that the disk cannot be full in between.
    fn write_back(&self, overlay: &mut Overlay, pages_owed: bool) -> io::Result<()> {
        self.blobs.files.sync()?;
        let held = self.held.as_ref().filter(|_| pages_owed);
        if let Some(held) = held {
            self.checksums.allocate(overlay.len())?;
            self.file.allocate(overlay.len())?;
            self.hold_volatile(overlay)?;
            held.write(overlay, &self.checksums.dirty())?;
        }
        if overlay.file_limit() < self.file.len()? {
            self.file.set_len(overlay.file_limit())?;
        }
        if self.file.len()? != overlay.len() {
            self.file.set_len(overlay.len())?;
        }
        // Pages of an earlier process may also be in the system's memory alone, while redb is about to use
        // older pages again. So the file is synced before the header is written.
        for (offset, block) in overlay.header_last() {
            if offset == 0 {
                self.sync()?;
            }
            self.file.write_all_at(block, offset)?;
        }
        self.sync()?;
        held.map_or(Ok(()), HeldFile::remove)
    }

    /// Makes the file durable, after its checksums (STATE-2).
    fn sync(&self) -> io::Result<()> {
        self.checksums.sync()?;
        self.file.sync_data().map_err(io::Error::other)
    }

    /// Adds to the overlay the pages that were written to the file since it was last durable: a crash could
    /// take them back, and the held pages need them.
    fn hold_volatile(&self, overlay: &mut Overlay) -> io::Result<()> {
        let limit = overlay.file_limit();
        let header = 0..PAGE_BYTES;
        for range in self.checksums.volatile().into_iter().chain([header]) {
            for number in range.start / PAGE_BYTES..range.end.min(limit).div_ceil(PAGE_BYTES) {
                let offset = number * PAGE_BYTES;
                if overlay.held(offset, PAGE_BYTES as usize) == Held::None {
                    let mut block = [0; PAGE_BYTES as usize];
                    self.read_file(offset, &mut block, limit)?;
                    overlay.hold(number, &block);
                }
            }
        }
        Ok(())
    }

    /// Runs `write` if attached; on failure, or if detached, `hold` gets the overlay.
    fn write_or_hold(
        &self,
        write: impl Fn() -> io::Result<()>,
        hold: impl Fn(&mut Overlay) -> io::Result<()>,
    ) -> io::Result<()> {
        loop {
            let failure = match &*self.mode.read() {
                Mode::Detached(..) => None,
                Mode::Attached => match write() {
                    Ok(()) => return Ok(()),
                    Err(error) => Some(self.why(error)),
                },
            };
            let mut mode = self.mode.write();
            if let (Mode::Attached, Some(why)) = (&*mode, failure) {
                tracing::error!(path = %self.path.display(), ?why, "the state file takes no writes");
                *mode = Mode::Detached(Overlay::new(self.file.len()?), why);
            }
            if let Mode::Detached(overlay, _) = &mut *mode {
                return hold(overlay);
            }
            // Another thread attached in between.
        }
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.write_or_hold(
            || {
                // BLOB-1: the header makes a commit visible.
                if offset == 0 {
                    self.blobs.files.sync()?;
                }
                self.file.write_all_at(data, offset)
            },
            |overlay| {
                let limit = overlay.file_limit();
                overlay.write(offset, data, |offset, out| self.read_file(offset, out, limit))
            },
        )
    }

    fn why(&self, error: io::Error) -> Detachment {
        if is_disk_full(&error) {
            Detachment::DiskFull
        } else {
            Detachment::Failed(StorageError::io("write", &self.path, error))
        }
    }

    /// The length that redb sees.
    pub(crate) fn seen_len(&self) -> io::Result<u64> {
        match &*self.mode.read() {
            Mode::Attached => self.file.len(),
            Mode::Detached(overlay, _) => Ok(overlay.len()),
        }
    }

    /// Reads from the file alone, zeros after `limit`.
    fn read_file(&self, offset: u64, out: &mut [u8], limit: u64) -> io::Result<()> {
        let present = limit.saturating_sub(offset).min(out.len() as u64) as usize;
        let (present, beyond) = out.split_at_mut(present);
        beyond.fill(0);
        self.read_raw(present, offset)
    }

    pub(crate) fn read_verified(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let mode = self.mode.read();
        if let Mode::Detached(overlay, _) = &*mode {
            let held = overlay.held(offset, out.len());
            if held != Held::None || offset + out.len() as u64 > overlay.file_limit() {
                if held != Held::All {
                    self.read_file(offset, out, overlay.file_limit())?;
                }
                overlay.read(offset, out);
                return if self.checksums.is_encrypted() { self.decode(offset, out) } else { Ok(()) };
            }
        }
        self.read_raw(out, offset)?;
        self.decode(offset, out)
    }

    /// Verifies the stored bytes of a page, and decrypts them if they are encrypted.
    fn decode(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        if self.checksums.decode(offset, out)? {
            return Ok(());
        }
        if self.is_outdated() {
            return Err(outdated());
        }
        if self.repairing.load(Ordering::Acquire) {
            return self.checksums.tolerate(offset, out);
        }
        let reason = format!("the page does not match its checksum in `{}`", self.checksums.path().display());
        let error = StorageError::corrupt(&self.path, offset, reason);
        let text = error.to_string();
        self.read_failure.lock().get_or_insert(error);
        Err(io::Error::new(io::ErrorKind::InvalidData, text))
    }
}

fn commit(file: &dyn DiskFile) -> io::Result<Commit> {
    let mut header = [0; HEADER_BYTES];
    file.read_exact_at(&mut header, 0)?;
    Ok(Commit::parse(&header))
}

/// Returns the error by which [`StorageError::is_outdated`] knows that reading again helps.
fn outdated() -> io::Error {
    io::Error::new(io::ErrorKind::ResourceBusy, "another process has changed the state file")
}

/// The storage that redb uses.
#[derive(Debug)]
pub(super) struct Backend(pub(super) Arc<PageFile>);

impl redb::StorageBackend for Backend {
    fn len(&self) -> io::Result<u64> {
        self.0.seen_len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.0.read_verified(offset, out).inspect_err(|error| {
            let error = io::Error::new(error.kind(), error.to_string());
            let error = StorageError::io("read", &self.0.path, error);
            self.0.read_failure.lock().get_or_insert(error);
        })
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.0.write_or_hold(
            || self.0.file.set_len(length),
            |overlay| {
                overlay.set_len(length);
                Ok(())
            },
        )
    }

    fn sync_data(&self) -> io::Result<()> {
        self.0.write_or_hold(|| self.0.sync(), |_| Ok(()))
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.0.write(offset, &self.0.checksums.encode(offset, data)?)?;
        // The seal is written after the header: if it matches, the header is the last one written.
        match data.get(..HEADER_BYTES).filter(|_| offset == 0) {
            Some(header) => self.0.write(SEAL_OFFSET, &Header::seal(header)),
            None => Ok(()),
        }
    }
}
