//! The bytes of an unfinished file, and how it gets its name.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, Seek as _, SeekFrom, Write},
    os::{fd::AsRawFd as _, unix::fs::OpenOptionsExt as _},
    path::{Path, PathBuf},
};

use genomdb_loader::CancelToken;
use rustix::fs::{AtFlags, CWD};
use tempfile::{NamedTempFile, TempPath};

use crate::files::{Upload, is_url};

/// Permissions of a new file, before the umask takes from them.
const MODE: u32 = 0o666;

/// The bytes of an unfinished file.
pub(super) enum Unfinished {
    /// A file of this machine.
    Here(File),
    /// A file of a store.
    There(Upload),
    /// Bytes that somebody else makes a file of.
    WithReader(Box<dyn Write + Send>),
}

/// How an unfinished file gets its name.
pub(super) enum Naming {
    /// The name is there before the bytes: a pipe or a device is written in place.
    InPlace,
    /// Under a path of this machine. Until then it has a temporary name, or none.
    AtEnd { path: PathBuf, temporary: Option<TempPath> },
    /// By the store.
    ByStore,
}

impl Unfinished {
    /// Begins a file of this machine, or of the store that the name leads to.
    pub(super) fn begin(name: &Path) -> io::Result<(Self, Naming)> {
        if let Some(address) = name.to_str().filter(|name| is_url(name)) {
            return Ok((Self::There(Upload::begin(address)?), Naming::ByStore));
        }
        let (path, permissions) = match fs::metadata(name) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => (name.to_owned(), None),
            Err(error) => return Err(error),
            Ok(known) => {
                // A user who may not write a file may not replace it either, though the directory would allow it.
                let file = OpenOptions::new().write(true).open(name)?;
                if !known.is_file() {
                    return Ok((Self::Here(file), Naming::InPlace));
                }
                // Behind a link, the file is replaced, and not the link.
                (fs::canonicalize(name)?, Some(known.permissions()))
            }
        };
        let (file, temporary) = match nameless(directory_of(&path)) {
            Some(file) => (file, None),
            None => {
                let (file, partial) = with_temporary_name(&path)?;
                (file, Some(partial))
            }
        };
        if let Some(permissions) = permissions {
            file.set_permissions(permissions)?;
        }
        Ok((Self::Here(file), Naming::AtEnd { path, temporary }))
    }

    /// Lets `cancel` end the waits for a store.
    pub(super) fn stop_with(&self, cancel: &CancelToken) {
        if let Self::There(upload) = self {
            upload.stop_with(cancel);
        }
    }

    /// Returns another handle to the same bytes.
    pub(super) fn try_clone(&self) -> io::Result<Self> {
        Ok(match self {
            Self::Here(file) => Self::Here(file.try_clone()?),
            Self::There(upload) => Self::There(upload.clone()),
            Self::WithReader(_) => return Err(io::ErrorKind::Unsupported.into()),
        })
    }

    /// Returns the number of bytes so far.
    pub(super) fn written_bytes(&mut self) -> io::Result<u64> {
        match self {
            Self::Here(file) => file.stream_position(),
            Self::There(upload) => Ok(upload.written_bytes()),
            Self::WithReader(_) => Err(io::ErrorKind::Unsupported.into()),
        }
    }

    /// Takes back all but the first bytes.
    pub(super) fn cut(&mut self, bytes: u64) -> io::Result<()> {
        match self {
            Self::Here(file) => {
                file.set_len(bytes)?;
                file.seek(SeekFrom::Start(bytes)).map(drop)
            }
            Self::There(upload) => upload.cut(bytes),
            Self::WithReader(_) => Err(io::ErrorKind::Unsupported.into()),
        }
    }

    /// Waits until all bytes are where they belong.
    pub(super) fn settle(&self, naming: &Naming) -> io::Result<()> {
        match (self, naming) {
            (Self::There(upload), _) => upload.flush_all(),
            (Self::Here(_), Naming::InPlace) | (Self::WithReader(_), _) => Ok(()),
            // A full disk may report its error only here.
            (Self::Here(file), _) => file.sync_data(),
        }
    }

    /// Gives the file its name.
    pub(super) fn publish(self, naming: Naming) -> io::Result<()> {
        match (self, naming) {
            (Self::There(upload), _) => upload.complete(),
            (Self::Here(file), Naming::AtEnd { path, temporary }) => {
                let temporary = temporary.map_or_else(|| link(&file, &path), Ok)?;
                temporary.persist(path).map_err(|error| error.error)
            }
            (Self::Here(_), Naming::InPlace | Naming::ByStore) | (Self::WithReader(_), _) => Ok(()),
        }
    }
}

/// Lets the disk work while the rest of a file is computed, and not only at its final sync. On Linux, this advice starts
/// the writing of changed pages without waiting for it, and these stay cached.
fn start_writeback(mut file: &File, written: u64) {
    const STEP_BYTES: u64 = 8 << 20;
    if let Ok(end @ STEP_BYTES..) = io::Seek::stream_position(&mut file)
        && end % STEP_BYTES < written
    {
        #[cfg(target_os = "linux")]
        let _only_advice = rustix::fs::fadvise(
            file,
            end - end % STEP_BYTES - STEP_BYTES,
            std::num::NonZero::new(STEP_BYTES),
            rustix::fs::Advice::DontNeed,
        );
    }
}

impl Write for Unfinished {
    fn write(&mut self, new: &[u8]) -> io::Result<usize> {
        match self {
            Self::Here(file) => file.write(new).inspect(|written| start_writeback(file, *written as u64)),
            Self::There(upload) => upload.write(new),
            Self::WithReader(reader) => reader.write(new),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Self::Here(file) => file.flush(),
            Self::There(upload) => upload.flush(),
            Self::WithReader(reader) => reader.flush(),
        }
    }
}

/// Opens a file without a name, of which a killed process leaves nothing; `None` where the system has no such files.
#[cfg(target_os = "linux")]
fn nameless(directory: &Path) -> Option<File> {
    let flags = rustix::fs::OFlags::TMPFILE.bits().cast_signed();
    let file = OpenOptions::new().write(true).mode(MODE).custom_flags(flags).open(directory).ok()?;
    // By this path it gets its name, and without `/proc` it would not.
    fs::symlink_metadata(path_of(&file)).is_ok().then_some(file)
}

#[cfg(not(target_os = "linux"))]
fn nameless(_: &Path) -> Option<File> {
    None
}

/// Opens a file with a temporary name in the directory of `path`.
fn with_temporary_name(path: &Path) -> io::Result<(File, TempPath)> {
    let open = |partial: &Path| OpenOptions::new().write(true).create_new(true).mode(MODE).open(partial);
    named_partial(path, open).map(NamedTempFile::into_parts)
}

/// Returns the path of an open file in the list of this process.
fn path_of(file: &File) -> String {
    format!("/proc/self/fd/{}", file.as_raw_fd())
}

/// Gives a file without a name a temporary one: a link replaces no other file, but a rename does.
fn link(file: &File, path: &Path) -> io::Result<TempPath> {
    let link =
        |partial: &Path| Ok(rustix::fs::linkat(CWD, path_of(file), CWD, partial, AtFlags::SYMLINK_FOLLOW)?);
    named_partial(path, link).map(|partial| partial.into_temp_path())
}

/// Makes a file with a temporary name in the directory of `path`.
fn named_partial<F>(path: &Path, make: impl FnMut(&Path) -> io::Result<F>) -> io::Result<NamedTempFile<F>> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    // A name has at most 255 bytes.
    let prefix = format!(".{}.", name.chars().take(50).collect::<String>());
    tempfile::Builder::new().prefix(&prefix).suffix(".partial").make_in(directory_of(path), make)
}

fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|directory| !directory.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn a_file_gets_its_name_at_the_end_with_and_without_a_temporary_one() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("ü".repeat(120));
        for is_named in [false, true] {
            let (mut unfinished, naming) = match is_named {
                true => {
                    let (file, partial) = with_temporary_name(&path).unwrap();
                    (Unfinished::Here(file), Naming::AtEnd { path: path.clone(), temporary: Some(partial) })
                }
                false => Unfinished::begin(&path).unwrap(),
            };
            unfinished.write_all(b"bytes").unwrap();
            let names = fs::read_dir(directory.path()).unwrap().count();
            unfinished.publish(naming).unwrap();
            assert_eq!(fs::read(&path).unwrap(), b"bytes");
            assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
            if is_named {
                assert_eq!(names, 2, "the older file, and the unfinished one");
            }
            let made = directory.path().join("usual");
            File::create(&made).unwrap();
            let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode();
            assert_eq!(mode(&path), mode(&made));
            fs::remove_file(made).unwrap();
        }
    }
}
