//! Targets that are only read, by ranges of their files.

use std::{fs::File, io, ops::Range, os::unix::fs::FileExt as _, sync::Arc};

use bytes::Bytes;

use crate::{ObjectInfo, Objects, Target};

type Get = dyn Fn(&str, Range<u64>) -> io::Result<Bytes> + Send + Sync;

#[derive(derive_more::Debug)]
#[debug("ReadOnly")]
struct ReadOnly(Box<Get>);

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

/// Reads a range of a file, as far as the file goes.
pub(crate) fn read_range(file: &File, range: Range<u64>) -> io::Result<Bytes> {
    let length = range.end.min(file.metadata()?.len()).saturating_sub(range.start);
    let mut bytes = vec![0; usize::try_from(length).map_err(io::Error::other)?];
    file.read_exact_at(&mut bytes, range.start)?;
    Ok(bytes.into())
}
