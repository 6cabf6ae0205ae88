//! The files of a location that is only read, and that a stranger may have prepared.

use std::{
    collections::HashMap,
    fmt,
    fs::File,
    io,
    ops::Range,
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use parking_lot::Mutex;

use crate::{ObjectInfo, Objects, OpenUrl, Target, is_url};

/// The most packs of a directory that stay open.
const OPEN_MAX: usize = 16;

type Get = dyn Fn(&str, Range<u64>) -> io::Result<Bytes> + Send + Sync;

struct ReadOnly(Box<Get>);

impl fmt::Debug for ReadOnly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ReadOnly")
    }
}

impl Objects for ReadOnly {
    fn get(&self, name: &str, range: Option<Range<u64>>) -> io::Result<Bytes> {
        (self.0)(name, range.unwrap_or(0..u64::MAX))
    }

    fn put(&self, _: &str, _: Bytes) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn list(&self, _: &str) -> io::Result<Vec<ObjectInfo>> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn delete(&self, _: &str) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }
}

/// Returns a target whose files a function reads.
pub(crate) fn read_only(
    address: &str,
    get: impl Fn(&str, Range<u64>) -> io::Result<Bytes> + Send + Sync + 'static,
) -> Arc<Target> {
    Arc::new(Target::new(address, Box::new(ReadOnly(Box::new(get)))))
}

/// Returns the files at a path or a URL. A client is made only for the first request, which a warm cache spares.
pub(super) fn target(address: &str, open_url: Option<OpenUrl>) -> Arc<Target> {
    if !is_url(address) {
        let (root, packs) = (PathBuf::from(address), Mutex::<HashMap<String, Arc<File>>>::default());
        return read_only(address, move |name, range| {
            let known = packs.lock().get(name).cloned();
            let file = known.map_or_else(|| open_within(&root, name).map(Arc::new), Ok)?;
            if name.ends_with(".pack") {
                let mut packs = packs.lock();
                if packs.len() >= OPEN_MAX {
                    packs.clear();
                }
                packs.insert(name.to_owned(), Arc::clone(&file));
            }
            read_range(&file, range)
        });
    }
    let (url, objects) = (address.to_owned(), OnceLock::<Box<dyn Objects>>::new());
    read_only(address, move |name, range| {
        let objects = match objects.get() {
            Some(objects) => objects,
            None => {
                let opened = open_url.ok_or(io::ErrorKind::Unsupported)?(&url)?;
                objects.get_or_init(|| opened)
            }
        };
        objects.get(name, Some(range))
    })
}

/// Returns the path of a file below a directory, unless a link leads out of it.
pub(super) fn within(root: &Path, name: &str) -> io::Result<PathBuf> {
    let path = root.join(name).canonicalize()?;
    match path.starts_with(root.canonicalize()?) {
        true => Ok(path),
        false => Err(io::Error::new(
            io::ErrorKind::PermissionDenied,
            "it is a link that leads out of the location",
        )),
    }
}

pub(super) fn open_within(root: &Path, name: &str) -> io::Result<File> {
    let path = within(root, name)?;
    // Opening a pipe would wait for ever.
    if path.is_file() { File::open(path) } else { Err(io::Error::other("it is not a regular file")) }
}

/// Reads a range of a file, as far as the file goes.
pub(crate) fn read_range(file: &File, range: Range<u64>) -> io::Result<Bytes> {
    let length = range.end.min(file.metadata()?.len()).saturating_sub(range.start);
    let mut bytes = vec![0; usize::try_from(length).map_err(io::Error::other)?];
    file.read_exact_at(&mut bytes, range.start)?;
    Ok(bytes.into())
}
