//! The location of a file: a path of this machine, or an address that somebody else reads.

use std::{
    fmt, fs,
    io::{self, Read, Seek},
    ops::Range,
    path::PathBuf,
    sync::Arc,
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use genomdb_formats::{Format, Source};

use super::remote::RemoteReader;

/// The time by which a remote index may be older than its file: the order of uploads decides their times.
const UPLOAD_TIME_MAX: Duration = Duration::from_hours(24);

/// A function that waits for the bytes of a request.
pub type Fetch = Box<dyn FnOnce() -> io::Result<Bytes> + Send>;

/// A file of an object store or a web server.
pub trait RemoteFile: fmt::Debug + Send + Sync {
    /// Returns its address.
    fn address(&self) -> &str;
    /// Returns its size in bytes.
    fn size(&self) -> u64;
    /// Returns the time of its last change, if it is known.
    fn changed(&self) -> Option<SystemTime>;
    /// Returns its version, such as an ETag, if it is known.
    fn version(&self) -> Option<&str> {
        None
    }
    /// Begins to read some of its bytes.
    fn fetch(&self, range: Range<u64>) -> Fetch;
    /// Returns the file with another name in the same directory; `None` if there is none.
    ///
    /// # Errors
    ///
    /// If it cannot be requested.
    fn beside(&self, name: &str) -> io::Result<Option<Arc<dyn RemoteFile>>>;
}

/// The location of a file.
#[derive(Clone, Debug)]
pub enum FileLocation {
    /// A path of this machine.
    Here(PathBuf),
    /// A file of another machine.
    There(Arc<dyn RemoteFile>),
}

/// The bytes of a file, from any offset on.
pub(super) trait ReadSeek: Read + Seek + Send {}

impl<T: Read + Seek + Send> ReadSeek for T {}

/// The index of a file.
#[derive(Debug)]
pub(super) enum SidecarIndex {
    /// None.
    Nothing,
    /// One that was written before the last change of the file.
    Outdated(String),
    /// One that may be used.
    Index(FileLocation),
}

impl FileLocation {
    /// Returns the path or the address.
    pub fn address(&self) -> String {
        match self {
            Self::Here(path) => path.to_string_lossy().into_owned(),
            Self::There(file) => file.address().to_owned(),
        }
    }

    /// Returns the name of the file, without its directory.
    pub(super) fn name(&self) -> String {
        let address = self.address();
        address.rsplit('/').next().unwrap_or(&address).to_owned()
    }

    /// Returns the size in bytes; 0 if it is not known.
    pub fn size(&self) -> u64 {
        match self {
            Self::Here(path) => path.metadata().map_or(0, |metadata| metadata.len()),
            Self::There(file) => file.size(),
        }
    }

    /// Returns the time of the last change, if it is known.
    pub fn changed(&self) -> Option<SystemTime> {
        match self {
            Self::Here(path) => path.metadata().and_then(|metadata| metadata.modified()).ok(),
            Self::There(file) => file.changed(),
        }
    }

    /// Returns the version of a remote file, if it is known.
    pub fn version(&self) -> Option<&str> {
        match self {
            Self::Here(_) => None,
            Self::There(file) => file.version(),
        }
    }

    /// Returns the bytes of the file, from the first on.
    pub fn source(&self) -> Source {
        match self {
            Self::Here(path) => Source::Path(path.clone()),
            Self::There(file) => {
                let reader = Box::new(RemoteReader::new(Arc::clone(file)));
                Source::Reader { name: self.address(), reader }
            }
        }
    }

    /// Opens the file to read it at any offset.
    pub(super) fn open(&self) -> io::Result<Box<dyn ReadSeek>> {
        Ok(match self {
            Self::Here(path) => Box::new(fs::File::open(path)?),
            Self::There(file) => Box::new(RemoteReader::new(Arc::clone(file))),
        })
    }

    /// Returns the file with another name in the same directory, if there is one.
    fn sibling(&self, name: &str) -> io::Result<Option<Self>> {
        Ok(match self {
            Self::Here(path) => {
                let path = path.with_file_name(name);
                path.try_exists()?.then_some(Self::Here(path))
            }
            Self::There(file) => file.beside(name)?.map(Self::There),
        })
    }

    /// Returns the time by which this file is older than another, if it is.
    pub(super) fn older_by(&self, other: &Self) -> Option<Duration> {
        other.changed()?.duration_since(self.changed()?).ok().filter(|age| !age.is_zero())
    }

    /// Looks for the index of a file of that format: `x.bam.bai`, or `x.bai`.
    pub(super) fn index(&self, format: Format) -> io::Result<SidecarIndex> {
        let extensions = format.index_extensions();
        let age_max = if matches!(self, Self::Here(_)) { Duration::ZERO } else { UPLOAD_TIME_MAX };
        let (name, mut found) = (self.name(), SidecarIndex::Nothing);
        let stems = [Some(name.as_str()), name.rsplit_once('.').map(|(stem, _)| stem)].into_iter().flatten();
        for name in
            stems.flat_map(|stem| extensions.iter().map(move |extension| format!("{stem}.{extension}")))
        {
            match self.sibling(&name)? {
                Some(index) if index.older_by(self).is_some_and(|age| age > age_max) => {
                    found = SidecarIndex::Outdated(name);
                }
                Some(index) => return Ok(SidecarIndex::Index(index)),
                None => {}
            }
        }
        Ok(found)
    }
}
