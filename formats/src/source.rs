//! The source of a file's bytes: a path, standard input, any reader. Bytes are counted for a progress bar.

use std::{
    fs::File,
    io::{self, Cursor, Read},
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use genomdb_encryption::TempFile;

use crate::{FormatError, plink};

/// The source of a file's bytes.
#[derive(derive_more::Debug)]
pub enum Source {
    /// A file of the file system.
    Path(PathBuf),
    /// Standard input.
    Stdin,
    /// Anything else that yields bytes.
    #[debug("Reader({name:?})")]
    Reader {
        /// The name in messages.
        name: String,
        /// The bytes.
        reader: Box<dyn Read + Send>,
    },
}

/// An opened source whose first bytes can be looked at before they are read.
pub(crate) struct Input {
    /// The name in messages.
    pub(crate) name: Arc<str>,
    /// Its size, where it is known.
    pub(crate) bytes_total: Option<u64>,
    /// Whether it is a file or standard input; bytes that a client sent must not make the reader open files.
    pub(crate) is_local: bool,
    /// Whether its text may have packed lines.
    pub(crate) is_packed: bool,
    /// How many bytes have been read, across threads.
    pub(crate) bytes_read: Arc<AtomicU64>,
    reader: Box<dyn Read + Send>,
    /// The path of a regular file.
    path: Option<PathBuf>,
}

impl Input {
    pub(crate) fn open(source: Source) -> Result<Self, FormatError> {
        Self::open_packed(source, false)
    }

    /// Opens a source. If it `may_pack`, the text of a file of PLINK has [packed lines](crate::packed_line).
    pub(crate) fn open_packed(source: Source, may_pack: bool) -> Result<Self, FormatError> {
        let is_local = !matches!(source, Source::Reader { .. });
        let path = if let Source::Path(path) = &source { Some(path.clone()) } else { None };
        let mut is_plink = false;
        let (name, bytes_total, reader): (Arc<str>, _, Box<dyn Read + Send>) = match source {
            Source::Path(path) => {
                let name: Arc<str> = path.to_string_lossy().into();
                let opened = File::open(&path).and_then(|file| Ok((file.metadata()?, file)));
                let (metadata, file) =
                    opened.map_err(|source| FormatError::Io { file: name.clone(), source })?;
                is_plink = metadata.is_file() && plink::is_bed(&path, &file);
                (name, metadata.is_file().then_some(metadata.len()), Box::new(file))
            }
            Source::Stdin => ("standard input".into(), None, Box::new(io::stdin())),
            Source::Reader { name, reader } => (name.into(), None, reader),
        };
        let bytes_read = Arc::new(AtomicU64::new(0));
        let counted = Counted { inner: reader, count: bytes_read.clone() };
        let reader: Box<dyn Read + Send> = match path.as_deref().zip(bytes_total).filter(|_| is_plink) {
            Some((path, size)) => Box::new(plink::AsVcf::open(counted, path, size, may_pack)?),
            None => Box::new(counted),
        };
        Ok(Self {
            name,
            bytes_total,
            is_local,
            is_packed: is_plink && may_pack,
            bytes_read,
            reader,
            path: path.filter(|_| bytes_total.is_some()),
        })
    }

    /// Returns all bytes as a file, which is a temporary copy unless the source is a regular one.
    pub(crate) fn into_file(mut self) -> Result<TempFile, FormatError> {
        let copy = |reader: &mut dyn Read| {
            let mut file = TempFile::new_in(std::env::temp_dir())?;
            io::copy(reader, &mut file).map(|_| file)
        };
        let file = self
            .path
            .as_ref()
            .map_or_else(|| copy(&mut self.reader), |path| File::open(path).map(Into::into));
        self.bytes_read.fetch_max(self.bytes_total.unwrap_or(0), Ordering::Relaxed);
        file.map_err(|source| FormatError::Io { file: self.name, source })
    }

    /// Returns up to `length` first bytes, which a later `read` yields again; fewer only at the end.
    pub(crate) fn peek(&mut self, length: usize) -> Result<Vec<u8>, FormatError> {
        let mut first = Vec::with_capacity(length);
        self.reader
            .by_ref()
            .take(length as u64)
            .read_to_end(&mut first)
            .map_err(|source| FormatError::Io { file: self.name.clone(), source })?;
        let rest = std::mem::replace(&mut self.reader, Box::new(io::empty()));
        self.reader = Box::new(Cursor::new(first.clone()).chain(rest));
        Ok(first)
    }
}

impl Read for Input {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.reader.read(buffer)
    }
}

struct Counted<R> {
    inner: R,
    count: Arc<AtomicU64>,
}

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.inner.read(buffer)?;
        self.count.fetch_add(length as u64, Ordering::Relaxed);
        Ok(length)
    }
}
