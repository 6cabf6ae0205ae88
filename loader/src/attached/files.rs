//! The files of a location that is only read, and that a stranger may have prepared.

use std::{
    collections::HashMap,
    fs::File,
    io,
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};

use parking_lot::Mutex;

use crate::{
    Objects, OpenUrl, Target, is_url,
    packs::read_only::{read_only, read_range},
};

/// The most packs of a directory that stay open.
const OPEN_MAX: usize = 16;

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
