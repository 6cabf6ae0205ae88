//! Reads a file of any kind of records batch by batch; a codec reads each of them.

use std::{
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use genomdb_genome::{Arena, Contigs, Head};

use crate::{
    Format, FormatError, FormatWarning, Header, LineEnds, RejectedRecord, rejected::Findings, source::Input,
};

/// The options for opening a file.
#[derive(Clone, Debug)]
pub struct OpenOptions {
    /// FASTA with the reference sequences of a CRAM.
    pub reference: Option<PathBuf>,
    /// Threads that decompress in addition to the caller's. Default: 2. Bounds: 1..=64.
    pub threads: usize,
}

impl Default for OpenOptions {
    fn default() -> Self {
        Self { reference: None, threads: 2 }
    }
}

/// A way to read the records of one kind of files.
pub trait Codec {
    /// The head of its records.
    type Head: Head;

    /// Appends the next record, or a few if they can only be read together, or rejects them; returns false at the
    /// end of the file.
    fn read(
        &mut self,
        header: &Header,
        records: &mut Arena<Self::Head>,
        findings: &mut Findings,
    ) -> Result<bool, FormatError>;

    /// Returns the line endings of a text that is written again byte for byte, once it is read to its end.
    fn line_ends(&self) -> LineEnds {
        LineEnds::default()
    }

    /// Returns whether the input is a text whose last line has no end, once it is read to its end.
    #[doc(hidden)]
    fn breaks_off(&self) -> bool {
        false
    }

    /// Returns the contigs of the header and of the records so far, if records may add to them.
    #[doc(hidden)]
    fn contigs(&self) -> Option<&Contigs> {
        None
    }
}

/// A file whose header has been read.
pub struct Reader<C> {
    header: Header,
    format: Format,
    progress: Progress,
    pub(crate) codec: C,
    findings: Findings,
}

/// How much of a file has been read.
pub(crate) struct Progress {
    bytes_read: Arc<AtomicU64>,
    bytes_total: Option<u64>,
}

impl Progress {
    pub(crate) fn new(input: &Input) -> Self {
        Self { bytes_read: Arc::clone(&input.bytes_read), bytes_total: input.bytes_total }
    }

    /// Returns how many bytes of the (compressed) file have been read so far.
    pub(crate) fn bytes_read(&self) -> u64 {
        self.bytes_read.load(Ordering::Relaxed)
    }

    /// Returns the size of the (compressed) file, where it is known.
    pub(crate) fn bytes_total(&self) -> Option<u64> {
        self.bytes_total
    }
}

impl<C: Codec> Reader<C> {
    pub(crate) fn new(
        (format, header): (Format, Header),
        codec: C,
        progress: Progress,
        findings: Findings,
    ) -> Self {
        Self { header, format, progress, codec, findings }
    }

    pub(crate) const fn codec_mut(&mut self) -> &mut C {
        &mut self.codec
    }

    /// Returns the header.
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// Returns the contigs by whose numbers the records so far have their positions.
    #[doc(hidden)]
    pub fn contigs(&self) -> &Contigs {
        self.codec.contigs().unwrap_or(&self.header.contigs)
    }

    /// Returns all warnings of a file that was read to its end.
    #[doc(hidden)]
    pub fn into_warnings(mut self) -> Vec<FormatWarning> {
        let unlisted = self.contigs().len() - self.header.contigs.len();
        self.findings.warnings.note_unlisted(unlisted);
        self.warnings().to_vec()
    }

    /// Returns the format of the file.
    pub fn format(&self) -> Format {
        self.format
    }

    /// Returns how many bytes of the (compressed) file have been read so far.
    pub fn bytes_read(&self) -> u64 {
        self.progress.bytes_read()
    }

    /// Returns the size of the (compressed) file, where it is known.
    pub fn bytes_total(&self) -> Option<u64> {
        self.progress.bytes_total()
    }

    /// Returns the line endings of the file, once it is read to its end.
    pub fn line_ends(&self) -> LineEnds {
        self.codec.line_ends()
    }

    /// Returns whether the file is a text whose last line has no end, once it is read to its end.
    #[doc(hidden)]
    pub fn breaks_off(&self) -> bool {
        self.codec.breaks_off()
    }

    /// Returns the breaches of the specification so far, one entry for each kind.
    pub fn warnings(&self) -> &[FormatWarning] {
        self.findings.warnings()
    }

    /// Takes the records that were rejected since the last time.
    pub fn take_rejected(&mut self) -> Vec<RejectedRecord> {
        self.findings.take_rejected()
    }

    /// Appends records until `records` holds about `bytes` more, or the file ends.
    ///
    /// Returns false at the end, when nothing was appended. Otherwise at least one record was appended, or
    /// many were rejected, which the caller must then take.
    ///
    /// # Errors
    ///
    /// If the file is damaged or cannot be read; `records` may then hold some records before the fault, and
    /// the reader must not be used again.
    pub fn read_batch(&mut self, records: &mut Arena<C::Head>, bytes: usize) -> Result<bool, FormatError> {
        let before = records.len();
        let full = records.byte_count().saturating_add(bytes);
        while records.byte_count() < full || records.len() == before {
            if self.findings.is_full() {
                return Ok(true);
            }
            if self.findings.is_cut() || !self.codec.read(&self.header, records, &mut self.findings)? {
                break;
            }
        }
        Ok(records.len() > before)
    }
}
