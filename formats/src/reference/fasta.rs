//! Files with reference sequences: a FASTA, plain or BGZF, or the bases of one sequence and nothing else.

use genomdb_genome::alias_key;
use std::{
    collections::HashMap,
    fmt,
    fs::File,
    io::{self, BufReader, Read, Seek, SeekFrom},
    ops::Range,
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
};

use super::{
    index::{FaiRecord, FastaIndex},
    sequence::{Cache, Sequence},
};
use crate::{
    bgzf::{RandomAccess, is_bgzf},
    text::Mark,
};

/// An open file of sequences.
#[derive(Debug)]
pub(super) struct SequenceFile {
    pub(super) path: PathBuf,
    pub(super) text: Mutex<Text>,
}

/// The text that a file holds.
#[derive(derive_more::Debug)]
pub(super) enum Text {
    #[debug("Plain")]
    Plain(File),
    #[debug("Bgzf")]
    Bgzf(Box<RandomAccess<File>>),
}

impl Text {
    /// Opens a regular file: a header may name a device, or a pipe that nobody writes to.
    fn open(path: &Path) -> io::Result<Self> {
        // Enough for the header of a BGZF block.
        const FIRST_BYTES: u64 = 64;
        if !std::fs::metadata(path)?.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        let mut file = File::open(path)?;
        let mut first = Vec::new();
        file.by_ref().take(FIRST_BYTES).read_to_end(&mut first)?;
        if is_bgzf(&first) {
            let mut index = path.as_os_str().to_owned();
            index.push(".gzi");
            let changed =
                |path: &std::ffi::OsStr| std::fs::metadata(path).and_then(|file| file.modified()).ok();
            // Without an index, or with one of an earlier file, the blocks are looked for.
            let index = match changed(&index).filter(|written| Some(*written) >= changed(path.as_os_str())) {
                Some(_) => std::fs::read(index)?,
                None => Vec::new(),
            };
            return Ok(Self::Bgzf(Box::new(RandomAccess::new(file, &index)?)));
        }
        if first.starts_with(&[0x1f, 0x8b]) {
            let reason = "it is gzip, in which no read can be looked up; unpack it, or pack it with bgzip";
            return Err(io::Error::other(reason));
        }
        file.rewind()?;
        Ok(Self::Plain(file))
    }

    /// Skips a byte-order mark, and returns how long it is.
    fn skip_mark(&mut self) -> io::Result<u64> {
        let mut first = Vec::new();
        self.by_ref().take(4).read_to_end(&mut first)?;
        let (mark, text) = Mark::split(&first);
        if matches!(mark, Mark::Utf16(_) | Mark::Utf32) {
            return Err(io::Error::other("it is UTF-16 or UTF-32; save it as UTF-8"));
        }
        self.seek(SeekFrom::Start((first.len() - text.len()) as u64))
    }
}

impl Read for Text {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Plain(file) => file.read(buffer),
            Self::Bgzf(file) => file.read(buffer),
        }
    }
}

impl Seek for Text {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        match self {
            Self::Plain(file) => file.seek(to),
            Self::Bgzf(file) => file.seek(to),
        }
    }
}

/// The sequences of a FASTA file.
#[derive(Debug)]
pub(super) struct Fasta {
    pub(super) path: PathBuf,
    by_name: HashMap<Vec<u8>, Arc<Sequence>>,
}

impl Fasta {
    /// Opens a FASTA file. Its index (`.fai`) is used where it is next to it; else the file is read once to
    /// make one in memory.
    pub(super) fn open(path: &Path, cache: &Arc<Cache>) -> Result<Self, String> {
        let named = |error: &dyn fmt::Display| format!("`{}`: {error}", path.display());
        let mut text = Text::open(path).map_err(|error| named(&error))?;
        let mut index_path = path.as_os_str().to_owned();
        index_path.push(".fai");
        let index = match std::fs::read(&index_path) {
            Ok(bytes) => {
                FastaIndex::parse(&bytes).map_err(|reason| named(&format!("its index (.fai): {reason}")))?
            }
            Err(_) => {
                let mark_bytes = text.skip_mark().map_err(|error| named(&error))?;
                FastaIndex::scan(BufReader::with_capacity(1 << 18, &mut text), mark_bytes)
                    .map_err(|error| named(&error))?
            }
        };
        let file = Arc::new(SequenceFile { path: path.to_owned(), text: Mutex::new(text) });
        let sequence = |(name, record): (Vec<u8>, FaiRecord)| {
            let sequence = Sequence::new(&name, file.clone(), record, cache.clone());
            (name, Arc::new(sequence))
        };
        Ok(Self { path: path.to_owned(), by_name: index.into_entries().map(sequence).collect() })
    }

    pub(super) fn by_name(&self, name: &str) -> Option<Arc<Sequence>> {
        self.by_name.get(name.as_bytes()).cloned()
    }

    /// Finds a sequence by its MD5. Only those of the right length are read, each once.
    pub(super) fn by_md5(&self, md5: &[u8; 16], length: Option<u64>) -> Option<Arc<Sequence>> {
        let mut alike = self.by_name.values().filter(|sequence| Some(sequence.length()) == length);
        // A sequence that cannot be read does not match.
        alike.find(|sequence| sequence.md5().as_ref() == Ok(md5)).cloned()
    }
}

/// A FASTA whose sequences are read in part.
#[derive(Debug)]
pub struct FastaFile(Fasta);

impl FastaFile {
    /// Opens a file, plain or BGZF. Its index (`.fai`) is used where it is next to it; else the file is read once.
    ///
    /// # Errors
    ///
    /// If it cannot be read, or its index is damaged.
    pub fn open(path: &Path) -> Result<Self, String> {
        Fasta::open(path, &Arc::default()).map(Self)
    }

    /// Returns the name of a sequence, if the file has one of this name.
    pub fn named(&self, name: &str) -> Option<&str> {
        if let Some((name, _)) = self.0.by_name.get_key_value(name.as_bytes()) {
            return std::str::from_utf8(name).ok();
        }
        let names = self.0.by_name.keys().filter_map(|known| std::str::from_utf8(known).ok());
        let mut aliases = names.filter(|known| alias_key(known) == alias_key(name));
        aliases.next().filter(|_| aliases.next().is_none())
    }

    /// Returns the bases of a sequence in an interval, as far as it goes.
    ///
    /// # Errors
    ///
    /// If there is no such sequence, the file cannot be read, or its index does not fit.
    pub fn bases(&self, name: &str, bases: Range<u64>) -> Result<String, String> {
        let sequence = self.named(name).and_then(|name| self.0.by_name(name));
        let sequence = sequence.ok_or_else(|| format!("there is no sequence `{name}`"))?;
        let lossy =
            |error: std::string::FromUtf8Error| String::from_utf8_lossy(error.as_bytes()).into_owned();
        sequence.bases_verbatim(bases).map(|characters| String::from_utf8(characters).unwrap_or_else(lossy))
    }
}

/// Opens a file that holds the bases of one sequence, as `REF_CACHE` keeps them; `None` if there is none.
pub(super) fn open_bare(path: &Path, cache: &Arc<Cache>) -> Result<Option<Arc<Sequence>>, String> {
    let named = |error: io::Error| format!("`{}`: {error}", path.display());
    let mut text = match Text::open(path) {
        Ok(text) => text,
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => {
            return Ok(None);
        }
        Err(error) => return Err(named(error)),
    };
    let length = text.seek(SeekFrom::End(0)).map_err(named)?;
    let file = Arc::new(SequenceFile { path: path.to_owned(), text: Mutex::new(text) });
    Ok(Some(Arc::new(Sequence::new(b"", file, FaiRecord::single_line(length), cache.clone()))))
}
