//! A local directory as a target.

use std::{
    fs::{self, File},
    io::{self, Read as _, Seek as _, SeekFrom, Write as _},
    ops::Range,
    path::{Path, PathBuf},
};

use bytes::Bytes;
use genomdb_storage::{Disk as _, LocalDisk};

use super::{ObjectInfo, Objects};

/// The start of the name under which a file is written.
pub(crate) const DRAFT_PREFIX: &str = ".genomdb-";

#[derive(Debug)]
pub(super) struct Directory(PathBuf);

impl Directory {
    pub(super) fn open(path: &Path) -> io::Result<Box<dyn Objects>> {
        let is_data = |directory: &Path| {
            fs::read(directory.join("FORMAT")).is_ok_and(|text| text.starts_with(b"genomdb"))
        };
        // Earlier releases could put a data directory into a target, whose files must stay readable.
        if std::path::absolute(path)?.ancestors().any(is_data) && !is_target(path) {
            return Err(io::Error::new(
                io::ErrorKind::InvalidInput,
                "a target must be outside the data directory",
            ));
        }
        Ok(Box::new(Self(path.to_owned())))
    }
}

/// Tells whether a directory holds backups or an archive.
pub fn is_target(path: &Path) -> bool {
    let mut backups = fs::read_dir(path.join("backups")).into_iter().flatten().flatten();
    backups.any(|file| crate::packs::markers::is_timestamp(&file.file_name().to_string_lossy()))
        || path.join(crate::packs::markers::MARKER).is_file()
}

impl Objects for Directory {
    fn put(&self, name: &str, bytes: Bytes) -> io::Result<()> {
        let path = self.0.join(name);
        let parent = path.parent().unwrap_or(&self.0);
        LocalDisk.create_dir(parent)?;
        // The permissions follow the umask, as those of a data directory do.
        let create = |path: &Path| File::create_new(path);
        let mut draft = tempfile::Builder::new().prefix(DRAFT_PREFIX).make_in(parent, create)?;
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
        while let Some(parent) = pending.pop() {
            let entries = match fs::read_dir(self.0.join(&parent)) {
                // Another user's subdirectory.
                Err(error) if error.kind() == io::ErrorKind::PermissionDenied && parent != directory => None,
                entries => if_present(entries)?,
            };
            for entry in entries.into_iter().flatten() {
                let entry = entry?;
                let name = format!("{parent}/{}", entry.file_name().to_string_lossy());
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
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => {
            Ok(None)
        }
        found => found.map(Some),
    }
}
