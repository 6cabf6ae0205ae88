//! A file of results, on this machine or in a store of another one, which is complete or absent.
//!
//! The file takes its name when all results are written. Until then an older file keeps the name. Anything but an
//! ordinary file, such as a pipe, is written in place.

mod unfinished;

use std::{
    io::{self, BufWriter, Write},
    path::{Path, PathBuf},
};

use genomdb_formats::{BgzfWriter, BlockStarts, FastaScan, PlinkEncoder, SidecarFile};
use genomdb_loader::CancelToken;

use super::{FileNameError, ResultFileFormat, ResultFormat};
use crate::files::redacted;
use unfinished::{Naming, Unfinished};

/// Bytes that are written at once.
const BUFFER_BYTES: usize = 256 << 10;

/// The error of a file of results.
#[derive(Debug, thiserror::Error)]
pub enum ResultFileError {
    /// The name of the file tells no format.
    #[error(transparent)]
    Name(#[from] FileNameError),
    /// The file cannot be written.
    #[error("cannot write {}: {source}", name.display())]
    Write {
        /// The file.
        name: PathBuf,
        /// The error of the system.
        source: io::Error,
    },
}

/// A file of results. Dropped before [`ResultFile::finish`], it leaves no trace.
pub struct ResultFile {
    name: PathBuf,
    format: Option<ResultFormat>,
    output: Output,
    naming: Naming,
    /// The length of the complete results in the file.
    whole_bytes: u64,
    /// Whether a result that broke off could not be cut from the file.
    is_broken: bool,
    /// The index of the sequences in the file, if it is wished.
    sequences: Option<FastaScan>,
    /// For a `.bed` of PLINK: the encoder of the VCF that is written, the `.bim` and the `.fam`.
    plink: Option<Box<(PlinkEncoder, Self, Self)>>,
}

enum Output {
    Plain(BufWriter<Unfinished>),
    Compressed(Box<BgzfWriter<BufWriter<Unfinished>>>),
}

/// Returns the number of threads that compress.
fn threads() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

impl Output {
    fn new(file: Unfinished, is_compressed: bool) -> Self {
        let file = BufWriter::with_capacity(BUFFER_BYTES, file);
        match is_compressed {
            true => Self::Compressed(Box::new(BgzfWriter::with_threads(file, threads()))),
            false => Self::Plain(file),
        }
    }
}

impl ResultFile {
    /// Prepares to write a file; the format `said` wins over that of the file's name.
    ///
    /// # Errors
    ///
    /// If the name tells no format in which a result can be written, or the file cannot be written.
    #[doc(hidden)]
    pub fn new(name: &Path, said: Option<ResultFormat>) -> Result<Self, ResultFileError> {
        Self::with_format(name, ResultFileFormat::parse(name, said)?)
    }

    /// Prepares to write a file in a format that is known.
    ///
    /// # Errors
    ///
    /// If the file cannot be written.
    #[doc(hidden)]
    pub fn with_format(
        name: &Path,
        ResultFileFormat { format, is_compressed }: ResultFileFormat,
    ) -> Result<Self, ResultFileError> {
        if super::mates::paths(name, format).is_some() {
            return Err(unwritable(
                name,
                io::Error::other("only COPY … TO in a local database writes the two files of {1,2}"),
            ));
        }
        let (file, naming) = Unfinished::begin(name).map_err(|source| unwritable(name, source))?;
        let output = Output::new(file, is_compressed);
        Ok(Self {
            name: name.to_owned(),
            format,
            output,
            naming,
            whole_bytes: 0,
            is_broken: false,
            sequences: None,
            plink: None,
        })
    }

    /// Prepares to write a `.bed` of PLINK with its `.bim` and `.fam`, which take the text of a VCF.
    pub(crate) fn create_plink(bed: &Path) -> Result<Self, ResultFileError> {
        let create = |extension| {
            Self::with_format(
                &bed.with_extension(extension),
                ResultFileFormat { format: None, is_compressed: false },
            )
        };
        Ok(Self {
            plink: Some(Box::new((PlinkEncoder::default(), create("bim")?, create("fam")?))),
            ..create("bed")?
        })
    }

    /// Prepares to send the bytes of a file to somebody who gives it its name.
    pub(crate) fn to_reader(
        reader: Box<dyn Write + Send>,
        ResultFileFormat { format, is_compressed }: ResultFileFormat,
    ) -> Self {
        let output = Output::new(Unfinished::WithReader(reader), is_compressed);
        let name = PathBuf::from("the response");
        Self {
            name,
            format,
            output,
            naming: Naming::InPlace,
            whole_bytes: 0,
            is_broken: false,
            sequences: None,
            plink: None,
        }
    }

    /// Prepares to write a file that this process reads once.
    pub(crate) fn temporary(file: impl Write + Send + Clone + 'static, is_compressed: bool) -> Self {
        let mut result =
            Self::to_reader(Box::new(file.clone()), ResultFileFormat { format: None, is_compressed: false });
        if is_compressed {
            result.output = Output::Compressed(Box::new(BgzfWriter::fast(
                BufWriter::new(Unfinished::WithReader(Box::new(file))),
                threads(),
            )));
        }
        result
    }

    /// Returns the format that was requested, or else that of the file's name.
    #[doc(hidden)]
    pub const fn result_format(&self) -> Option<ResultFormat> {
        self.format
    }

    /// Lets `cancel` end the waits for a store that does not respond.
    pub fn stop_with(&mut self, cancel: &CancelToken) {
        self.file().stop_with(cancel);
    }

    /// Marks the results so far as complete; a later [`ResultFile::take_back`] keeps them.
    ///
    /// # Errors
    ///
    /// If the file cannot be written.
    pub fn keep(&mut self) -> io::Result<()> {
        self.flush()?;
        if self.is_regular() {
            self.whole_bytes = self.file().written_bytes()?;
        }
        Ok(())
    }

    /// Cuts off a result that broke off. If that fails, the file is never finished.
    pub fn take_back(&mut self) {
        if self.is_regular() {
            // A later cut reaches back to the last whole result, which follows what could not be cut.
            self.is_broken |= self.cut().is_err();
        }
    }

    /// Whether this is a regular file, and no pipe or device such as `/dev/stdout`.
    pub const fn is_regular(&self) -> bool {
        !matches!(self.naming, Naming::InPlace)
    }

    fn cut(&mut self) -> io::Result<()> {
        let file = self.file().try_clone()?;
        // Bytes in the old buffer still reach the file, or are lost if the disk is full; both are cut off.
        self.output = Output::new(file, matches!(self.output, Output::Compressed(_)));
        let whole_bytes = self.whole_bytes;
        self.file().cut(whole_bytes)
    }

    /// Has the sequences of the file indexed; their text is FASTA.
    pub(crate) fn index_sequences(&mut self) {
        self.sequences = Some(FastaScan::default());
    }

    /// Returns what belongs beside a file whose sequences are indexed.
    ///
    /// # Errors
    ///
    /// With the reason for which the file cannot have an index.
    pub(crate) fn sequence_index(&mut self) -> Result<Vec<SidecarFile>, &'static str> {
        let Some(index) = self.sequences.take() else { return Ok(Vec::new()) };
        let blocks = matches!(self.output, Output::Compressed(_)).then_some(SidecarFile::Blocks);
        Ok([SidecarFile::Other("fai", index.into_fai()?)].into_iter().chain(blocks).collect())
    }

    /// Completes the file, and writes sidecar indexes, under its name and their extensions.
    ///
    /// # Errors
    ///
    /// If one of the files cannot be written.
    pub fn finish_with(mut self, indexes: Vec<SidecarFile>) -> Result<(), ResultFileError> {
        // The last line may lack its end.
        let end = if self.plink.is_some() { &b"\n"[..] } else { b"" };
        self.write_all(end)
            .and_then(|()| self.output.flush())
            .map_err(|source| unwritable(&self.name, source))?;
        let others = self.plink.take().into_iter().flat_map(|plink| [plink.1, plink.2]).map(Self::settle);
        let none = BlockStarts::default();
        let mut files = Vec::with_capacity(indexes.len());
        for index in indexes {
            let mut name = self.name.clone().into_os_string();
            name.push(format!(".{}", index.extension()));
            let name = PathBuf::from(name);
            let blocks = match &self.output {
                Output::Compressed(writer) => writer.blocks(),
                Output::Plain(_) => &none,
            };
            let bytes = index.into_bytes(blocks).map_err(|source| unwritable(&name, source))?;
            files.push((name, bytes));
        }
        // An index that is older than its file counts as that of an earlier one.
        let file = self.settle()?;
        let beside = |(name, bytes): (PathBuf, Vec<u8>)| {
            let mut file = Self::with_format(&name, ResultFileFormat { format: None, is_compressed: false })?;
            file.output.write_all(&bytes).map_err(|source| unwritable(&name, source))?;
            file.settle()
        };
        let files = files.into_iter().map(beside).chain(others).collect::<Result<Vec<_>, _>>()?;
        let replaced = (!matches!(file.naming, Naming::InPlace)).then(|| file.name.clone());
        file.publish()?;
        replaced.as_deref().map_or(Ok(()), remove_indexes)?;
        files.into_iter().try_for_each(Settled::publish)
    }

    /// Completes the file, and gives it its name.
    ///
    /// # Errors
    ///
    /// If the file cannot be written.
    pub fn finish(self) -> Result<(), ResultFileError> {
        self.settle()?.publish()
    }

    /// Completes files that belong together; none gets its name before all are written.
    pub(crate) fn finish_all(files: impl IntoIterator<Item = Self>) -> Result<(), ResultFileError> {
        files
            .into_iter()
            .map(Self::settle)
            .collect::<Result<Vec<_>, _>>()?
            .into_iter()
            .try_for_each(Settled::publish)
    }

    /// Writes the end of the file, and waits until all of it is where it belongs.
    fn settle(self) -> Result<Settled, ResultFileError> {
        let Self { name, output, naming, is_broken, .. } = self;
        let settle = || {
            if is_broken {
                return Err(io::Error::other("an incomplete result could not be removed"));
            }
            let file = match output {
                Output::Plain(file) => file,
                Output::Compressed(writer) => writer.finish()?,
            };
            let file = file.into_inner().map_err(io::IntoInnerError::into_error)?;
            file.settle(&naming)?;
            Ok(file)
        };
        match settle() {
            Ok(file) => Ok(Settled { name, file, naming }),
            Err(source) => Err(unwritable(&name, source)),
        }
    }

    /// Returns the file beneath the buffer, which is empty after a flush.
    fn file(&mut self) -> &mut Unfinished {
        match &mut self.output {
            Output::Plain(file) => file.get_mut(),
            Output::Compressed(writer) => writer.get_mut().get_mut(),
        }
    }
}

/// Removes the indexes of the local file that a new one has replaced: other programs would misread the new one by them.
fn remove_indexes(file: &Path) -> Result<(), ResultFileError> {
    for extension in ["bai", "csi", "tbi", "crai", "fai", "gzi"] {
        let index = file.with_added_extension(extension);
        if index.is_file() {
            std::fs::remove_file(&index).map_err(|source| unwritable(&index, source))?;
        }
    }
    Ok(())
}

/// A file that lacks nothing but its name.
struct Settled {
    name: PathBuf,
    file: Unfinished,
    naming: Naming,
}

impl Settled {
    fn publish(self) -> Result<(), ResultFileError> {
        let Self { name, file, naming } = self;
        file.publish(naming).map_err(|source| unwritable(&name, source))
    }
}

impl Write for Output {
    fn write(&mut self, new: &[u8]) -> io::Result<usize> {
        match self {
            Self::Plain(file) => file.write(new),
            Self::Compressed(writer) => writer.write(new),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Self::Plain(file) => file.flush(),
            Self::Compressed(writer) => writer.flush(),
        }
    }
}

/// Errors name the file.
impl Write for ResultFile {
    fn write(&mut self, new: &[u8]) -> io::Result<usize> {
        if let Some((encoder, bim, fam)) = self.plink.as_deref_mut() {
            let put = encoder.put(new, [&mut self.output, &mut bim.output, &mut fam.output]);
            return put.map(|()| new.len()).map_err(|error| named(&self.name, &error));
        }
        let written = self.output.write(new).map_err(|error| named(&self.name, &error))?;
        if let Some(index) = &mut self.sequences {
            index.feed(new.get(..written).unwrap_or_default());
        }
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush().map_err(|error| named(&self.name, &error))
    }
}

fn named(name: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", redacted(&name.to_string_lossy())))
}

fn unwritable(name: &Path, source: io::Error) -> ResultFileError {
    ResultFileError::Write { name: redacted(&name.to_string_lossy()).into(), source }
}

#[cfg(test)]
mod tests {
    use std::{
        fs::{self, File, Permissions},
        os::{fd::AsRawFd as _, unix::fs::PermissionsExt as _},
    };

    use super::*;

    /// Returns the names in a directory, in order.
    fn names(directory: &Path) -> Vec<String> {
        let entries = fs::read_dir(directory).unwrap();
        let mut names: Vec<_> =
            entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    #[test]
    fn whole_or_not_there() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.csv");
        let write = |text: &str| {
            let mut file = ResultFile::new(&path, None).unwrap();
            assert_eq!(file.result_format(), Some(ResultFormat::Csv));
            file.write_all(text.as_bytes()).unwrap();
            file.flush().unwrap();
            file
        };
        drop(write("half"));
        assert_eq!(names(directory.path()), [""; 0]);
        write("whole").finish().unwrap();
        assert_eq!(
            (fs::read_to_string(&path).unwrap().as_str(), names(directory.path()).len()),
            ("whole", 1)
        );
        fs::set_permissions(&path, Permissions::from_mode(0o640)).unwrap();
        drop(write("half"));
        assert_eq!(fs::read_to_string(&path).unwrap(), "whole", "it is replaced only at the end");
        write("another").finish().unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), "another");
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o640);
    }

    #[test]
    fn a_result_that_breaks_off_is_taken_back() {
        let directory = tempfile::tempdir().unwrap();
        for name in ["a.csv", "a.csv.gz"] {
            let path = directory.path().join(name);
            let mut file = ResultFile::new(&path, None).unwrap();
            file.write_all(b"one\n").unwrap();
            file.keep().unwrap();
            file.write_all(b"broken").unwrap();
            file.take_back();
            file.write_all(b"two\n").unwrap();
            file.finish().unwrap();
            let bytes = fs::read(&path).unwrap();
            let mut text = String::new();
            match name.ends_with("gz") {
                true => io::Read::read_to_string(&mut flate2::read::MultiGzDecoder::new(&*bytes), &mut text),
                false => io::Read::read_to_string(&mut &*bytes, &mut text),
            }
            .unwrap();
            assert_eq!(text, "one\ntwo\n", "{name}");
        }
    }

    #[test]
    fn a_result_that_could_not_be_taken_back_is_not_forgotten() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a.csv");
        let mut file = ResultFile::new(&path, None).unwrap();
        file.write_all(b"broken").unwrap();
        file.flush().unwrap();
        // A file that was opened to read cannot be cut.
        let writable = file.file().try_clone().unwrap();
        file.output = Output::new(Unfinished::Here(File::open(directory.path()).unwrap()), false);
        file.take_back();
        file.output = Output::new(writable, false);
        file.write_all(b"whole").unwrap();
        file.keep().unwrap();
        file.write_all(b"broken").unwrap();
        file.take_back();
        let error = file.finish().unwrap_err().to_string();
        assert!(error.contains("could not be removed"), "{error}");
        assert_eq!(names(directory.path()), [""; 0]);
    }

    #[test]
    fn links_devices_and_folders() {
        let directory = tempfile::tempdir().unwrap();
        let (path, link) = (directory.path().join("a.tsv"), directory.path().join("link.tsv"));
        fs::write(&path, "before").unwrap();
        std::os::unix::fs::symlink("a.tsv", &link).unwrap();
        let mut file = ResultFile::new(&link, None).unwrap();
        file.write_all(b"behind").unwrap();
        file.finish().unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), "behind");
        assert!(fs::symlink_metadata(&link).unwrap().is_symlink());
        // A pipe of the test's own: a fault here would replace a device of the machine.
        let (mut reader, writer) = io::pipe().unwrap();
        let pipe = PathBuf::from(format!("/dev/fd/{}", writer.as_raw_fd()));
        let mut file = ResultFile::new(&pipe, None).unwrap();
        file.write_all(b"piped").unwrap();
        file.finish().unwrap();
        drop(writer);
        let mut text = String::new();
        io::Read::read_to_string(&mut reader, &mut text).unwrap();
        assert_eq!(text, "piped");
        for name in [directory.path(), Path::new("/no/such/folder/a.csv")] {
            let error = ResultFile::new(name, Some(ResultFormat::Csv)).map(drop).unwrap_err();
            assert!(error.to_string().contains(&format!("cannot write {}", name.display())), "{error}");
        }
    }
}
