//! Standard input and other pipes as files. A query may read its file several times, so a pipe is copied once.

use std::{
    collections::HashMap,
    fs::File,
    io::{self, IsTerminal as _, Read as _},
    ops::Range,
    os::{fd::AsFd as _, unix::fs::MetadataExt as _},
    path::Path,
    sync::Arc,
    time::SystemTime,
};

use genomdb_loader::{Fetch, FileLocation, RemoteFile, Stopped};
use genomdb_storage::TempFile;
use parking_lot::Mutex;

const STANDARD_INPUT: [&str; 2] = ["-", "/dev/stdin"];

/// The copies of the pipes that were read, by device and inode; clones share them.
#[derive(Clone, Default)]
pub(super) struct Pipes(Arc<Mutex<HashMap<(u64, u64), FileLocation>>>);

#[derive(Debug)]
struct Copy {
    address: String,
    file: Arc<TempFile>,
    size: u64,
}

impl Pipes {
    /// Returns the copy of a pipe; `None` if the address names something else. Blocks.
    pub(super) fn find(&self, address: &str, stopped: &Stopped) -> io::Result<Option<FileLocation>> {
        let standard = STANDARD_INPUT
            .contains(&address)
            .then(|| io::stdin().as_fd().try_clone_to_owned().map(File::from))
            .transpose()?;
        let metadata = match &standard {
            Some(file) if file.is_terminal() => {
                return Err(io::Error::other("standard input is a terminal; pipe a file into the command"));
            }
            Some(file) => file.metadata()?,
            None => match Path::new(address).metadata() {
                Ok(metadata) if std::os::unix::fs::FileTypeExt::is_fifo(&metadata.file_type()) => metadata,
                _ => return Ok(None),
            },
        };
        let (mut known, key) = (self.0.lock(), (metadata.dev(), metadata.ino()));
        if let Some(copy) = known.get(&key) {
            return Ok(Some(copy.clone()));
        }
        let address = if standard.is_some() { "stdin" } else { address }.to_owned();
        let (mut pipe, mut file) =
            (standard.map_or_else(|| File::open(&address), Ok)?, TempFile::new_in(std::env::temp_dir())?);
        while io::copy(&mut pipe.by_ref().take(1 << 20), &mut file)? > 0 {
            if stopped() {
                return Err(io::Error::other("the query was stopped"));
            }
        }
        let copy = FileLocation::There(Arc::new(Copy { address, size: file.size()?, file: Arc::new(file) }));
        Ok(Some(known.entry(key).or_insert(copy).clone()))
    }
}

impl RemoteFile for Copy {
    fn address(&self) -> &str {
        &self.address
    }

    fn size(&self) -> u64 {
        self.size
    }

    fn changed(&self) -> Option<SystemTime> {
        None
    }

    fn fetch(&self, range: Range<u64>) -> Fetch {
        let (file, end) = (Arc::clone(&self.file), range.end.min(self.size));
        Box::new(move || {
            let mut bytes =
                vec![0; usize::try_from(end.saturating_sub(range.start)).map_err(io::Error::other)?];
            file.read_exact_at(&mut bytes, range.start)?;
            Ok(bytes.into())
        })
    }

    fn beside(&self, _: &str) -> io::Result<Option<Arc<dyn RemoteFile>>> {
        Ok(None)
    }
}
