//! The input of a load. The bytes of a pipe are kept in a file without a name for as long as a reader may start again:
//! for its header, or for the first pass over a format that needs two.

use std::{
    fs::{self, File},
    io::{self, Read, Write},
    path::{Path, PathBuf},
    sync::Arc,
};

use genomdb_formats::Source;
use genomdb_storage::TempFile;
use parking_lot::Mutex;

use crate::CancelToken;

/// The input of a load.
pub(crate) enum Input {
    File(PathBuf),
    Stream {
        name: String,
        stream: Arc<Mutex<Stream>>,
        /// Whether this process writes the bytes.
        is_own: bool,
    },
    /// A file without a path.
    Temporary {
        name: String,
        file: TempFile,
    },
}

impl Input {
    /// Creates the input; `directory` is for the bytes of a pipe.
    pub(crate) fn new(source: Source, directory: &Path) -> Self {
        let stream = |name: &str, reader| {
            let (directory, copy) = (directory.to_owned(), None);
            let stream =
                Stream { reader, directory, copy, copied: 0, generation: 0, keeps: true, cancel: None };
            Self::Stream { name: name.to_owned(), stream: Arc::new(Mutex::new(stream)), is_own: false }
        };
        match source {
            Source::Path(path) => {
                let regular = fs::metadata(&path).map_or(true, |metadata| metadata.is_file());
                match File::open(&path) {
                    Ok(file) if !regular => stream(&path.to_string_lossy(), Box::new(file)),
                    // A file that cannot be opened is an error when it is read.
                    _ => Self::File(path),
                }
            }
            Source::Stdin => stream("standard input", Box::new(io::stdin())),
            Source::Reader { name, reader } => stream(&name, reader),
        }
    }

    /// Creates the input of a pipe that this process writes.
    pub(crate) fn of_own_pipe(name: &str, reader: Box<dyn Read + Send>, directory: &Path) -> Self {
        let mut input = Self::new(Source::Reader { name: name.to_owned(), reader }, directory);
        if let Self::Stream { is_own, .. } = &mut input {
            *is_own = true;
        }
        input
    }

    /// Returns whether this process has written the bytes.
    pub(crate) const fn is_own(&self) -> bool {
        matches!(self, Self::Temporary { .. } | Self::Stream { is_own: true, .. })
    }

    /// Returns whether [`Input::source`] can be called again.
    pub(crate) fn can_be_read_again(&self) -> bool {
        match self {
            Self::Stream { stream, .. } => stream.lock().keeps,
            Self::File(_) | Self::Temporary { .. } => true,
        }
    }

    /// Makes a pipe fail once the load is cancelled: the first pass over it would go on to its end.
    pub(crate) fn until(self, cancel: &CancelToken) -> Self {
        if let Self::Stream { stream, .. } = &self {
            stream.lock().cancel = Some(cancel.clone());
        }
        self
    }

    /// Returns the name of the input in messages.
    pub(crate) fn path(&self) -> String {
        match self {
            Self::File(path) => path.to_string_lossy().into_owned(),
            Self::Stream { name, .. } | Self::Temporary { name, .. } => name.clone(),
        }
    }

    /// Returns the default name of the input's source: the name of the file, without its directory.
    pub(crate) fn name(&self) -> String {
        match self {
            Self::File(path) => {
                path.file_name().map_or_else(|| "file".to_owned(), |name| name.to_string_lossy().into_owned())
            }
            Self::Stream { name, .. } => name.rsplit('/').next().unwrap_or(name).to_owned(),
            Self::Temporary { name, .. } => name.clone(),
        }
    }

    /// Returns the whole input as a file, which can be read in any order.
    pub(crate) fn file(&self, directory: &Path) -> io::Result<TempFile> {
        let Source::Reader { mut reader, .. } = self.source(true) else {
            return File::open(self.path()).map(Into::into);
        };
        fs::create_dir_all(directory)?;
        let mut file = TempFile::new_in(directory)?;
        io::copy(&mut reader, &mut file)?;
        Ok(file)
    }

    /// Returns the input from its first byte on. After the `last` time, a pipe's bytes are not kept any more.
    ///
    /// A source that was returned before yields nothing from then on.
    pub(crate) fn source(&self, last: bool) -> Source {
        match self {
            Self::File(path) => Source::Path(path.clone()),
            Self::Temporary { name, file } => {
                let reader = file.reader_at(0);
                Source::Reader { name: name.clone(), reader: Box::new(reader) }
            }
            Self::Stream { name, stream, .. } => {
                let mut locked = stream.lock();
                locked.generation += 1;
                locked.keeps = !last;
                let generation = locked.generation;
                drop(locked);
                let reader = Replay { stream: stream.clone(), generation, position: 0 };
                Source::Reader { name: name.clone(), reader: Box::new(reader) }
            }
        }
    }
}

/// A pipe, and the copy of the bytes read so far.
pub(crate) struct Stream {
    reader: Box<dyn Read + Send>,
    directory: PathBuf,
    copy: Option<TempFile>,
    copied: u64,
    /// The number of the [`Replay`] that may read: a codec's threads may outlive the reader that they
    /// belonged to.
    generation: u32,
    keeps: bool,
    cancel: Option<CancelToken>,
}

impl Stream {
    fn read_at(&mut self, position: u64, buffer: &mut [u8]) -> io::Result<usize> {
        if self.cancel.as_ref().is_some_and(CancelToken::is_cancelled) {
            return Err(io::Error::other("the load was cancelled"));
        }
        if let Some(copy) = self.copy.as_ref().filter(|_| position < self.copied) {
            return copy.read_at(buffer, position);
        }
        let length = self.reader.read(buffer)?;
        if self.keeps {
            let bytes = buffer.get(..length).unwrap_or_default();
            self.keep(bytes).map_err(|error| {
                let directory = self.directory.display();
                io::Error::new(error.kind(), format!("cannot buffer the input in {directory}: {error}"))
            })?;
        }
        Ok(length)
    }

    fn keep(&mut self, bytes: &[u8]) -> io::Result<()> {
        let copy = match &mut self.copy {
            Some(copy) => copy,
            None => {
                fs::create_dir_all(&self.directory)?;
                self.copy.insert(TempFile::new_in(&self.directory)?)
            }
        };
        copy.write_all(bytes)?;
        self.copied += bytes.len() as u64;
        Ok(())
    }
}

/// Reads a stream from its first byte.
struct Replay {
    stream: Arc<Mutex<Stream>>,
    generation: u32,
    position: u64,
}

impl Read for Replay {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut stream = self.stream.lock();
        if stream.generation != self.generation {
            return Ok(0);
        }
        let length = stream.read_at(self.position, buffer)?;
        self.position += length as u64;
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn replays_what_was_read_and_goes_on(
            bytes in prop::collection::vec(any::<u8>(), 0..300),
            reads in prop::collection::vec((1..40_usize, prop::bool::weighted(0.1)), 0..60),
        ) {
            let directory = tempfile::tempdir().unwrap();
            let source = Source::Reader { name: "pipe".into(), reader: Box::new(io::Cursor::new(bytes.clone())) };
            let Input::Stream { stream, .. } = Input::new(source, &directory.path().join("new")) else {
                panic!("a reader is a stream");
            };
            let start = |last: bool| {
                let mut locked = stream.lock();
                locked.generation += 1;
                locked.keeps = !last;
                Replay { stream: stream.clone(), generation: locked.generation, position: 0 }
            };
            let mut reader = start(false);
            for (length, again) in reads {
                if again {
                    let mut old = std::mem::replace(&mut reader, start(false));
                    prop_assert_eq!(old.read(&mut [0; 8]).unwrap(), 0);
                }
                let mut buffer = vec![0; length];
                let position = reader.position as usize;
                let length = reader.read(&mut buffer).unwrap();
                prop_assert_eq!(&buffer[..length], &bytes[position..position + length]);
            }
            let mut whole = Vec::new();
            start(true).read_to_end(&mut whole).unwrap();
            prop_assert_eq!(whole, bytes);
        }
    }
}
