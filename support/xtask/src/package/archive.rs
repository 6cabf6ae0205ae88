//! A `.tar.gz` in memory: files owned by root, dated as the day on which they are packed.

use std::{
    collections::BTreeSet,
    fs,
    io::Write,
    path::{Path, PathBuf},
    time::{SystemTime, UNIX_EPOCH},
};

use flate2::{Compression, write::GzEncoder};
use tar::{Builder, EntryType, Header};

use crate::TaskError;

/// The files for an archive, by path.
pub(super) type Files = Vec<(PathBuf, Vec<u8>)>;

/// An archive that is being written.
pub(super) struct Content {
    top: PathBuf,
    /// The directories that have an entry: dpkg makes none by itself.
    folders: BTreeSet<PathBuf>,
    seconds: u64,
    builder: Builder<GzEncoder<Vec<u8>>>,
}

impl Content {
    /// Begins an archive whose paths all are in the directory `top`, or in none if its name is empty.
    pub(super) fn new(top: &str) -> Self {
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        let encoder = GzEncoder::new(Vec::new(), Compression::default());
        let seconds = now.map_or(0, |now| now.as_secs());
        Self { top: top.into(), folders: BTreeSet::new(), seconds, builder: Builder::new(encoder) }
    }

    /// Adds a file that may be run.
    pub(super) fn program(&mut self, path: &str, bytes: &[u8]) -> Result<(), TaskError> {
        self.add(path, 0o755, bytes)
    }

    /// Adds a file.
    pub(super) fn file(&mut self, path: &str, bytes: &[u8]) -> Result<(), TaskError> {
        self.add(path, 0o644, bytes)
    }

    /// Adds a symbolic link.
    pub(super) fn link(&mut self, path: &str, target: &str) -> Result<(), TaskError> {
        let path = self.place(path)?;
        let mut header = self.header(0o777, 0);
        header.set_entry_type(EntryType::Symlink);
        self.builder.append_link(&mut header, path, target).map_err(packing)
    }

    fn add(&mut self, path: &str, mode: u32, bytes: &[u8]) -> Result<(), TaskError> {
        let path = self.place(path)?;
        let mut header = self.header(mode, bytes.len() as u64);
        self.builder.append_data(&mut header, path, bytes).map_err(packing)
    }

    /// Returns the path in the archive, with entries for the directories above it.
    fn place(&mut self, path: &str) -> Result<PathBuf, TaskError> {
        let path = self.top.join(path);
        let above: Vec<&Path> =
            path.ancestors().skip(1).filter(|directory| *directory != Path::new("")).collect();
        for directory in above.into_iter().rev() {
            if self.folders.insert(directory.to_owned()) {
                let mut header = self.header(0o755, 0);
                header.set_entry_type(EntryType::Directory);
                self.builder.append_data(&mut header, directory, [].as_slice()).map_err(packing)?;
            }
        }
        Ok(path)
    }

    fn header(&self, mode: u32, size: u64) -> Header {
        let mut header = Header::new_gnu();
        header.set_mode(mode);
        header.set_size(size);
        header.set_mtime(self.seconds);
        header.set_uid(0);
        header.set_gid(0);
        header
    }

    /// Ends the archive and returns its bytes.
    pub(super) fn finish(self) -> Result<Vec<u8>, TaskError> {
        let mut encoder = self.builder.into_inner().map_err(packing)?;
        encoder.flush().map_err(packing)?;
        encoder.finish().map_err(packing)
    }
}

/// Creates the error for an archive in memory that could not be written.
pub(super) fn packing(source: std::io::Error) -> TaskError {
    TaskError::file("the package")(source)
}

/// Reads a file, or all files below a directory, in order of their names.
pub(super) fn gather(from: &Path, path: &Path, files: &mut Files) -> Result<(), TaskError> {
    if !from.is_dir() {
        files.push((path.to_owned(), fs::read(from).map_err(TaskError::file(from))?));
        return Ok(());
    }
    let entries = fs::read_dir(from).map_err(TaskError::file(from))?;
    let entries = entries.collect::<Result<Vec<_>, _>>().map_err(TaskError::file(from))?;
    let mut names: Vec<_> = entries.iter().map(fs::DirEntry::file_name).collect();
    names.sort();
    names.iter().try_for_each(|name| gather(&from.join(name), &path.join(name), files))
}
