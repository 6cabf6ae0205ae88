//! Features: BED and its relatives, GFF3, GTF, wiggle, interval lists, PAF, chains, bigWig and bigBed.
//!
//! A reader finds the position of each line. The other fields are split by [`columns`], on the threads that encode
//! blocks. No such file lists its contigs, so a [`Survey`] reads it once before.

pub(crate) mod big;
pub(crate) mod chain;
mod detect;
mod line;
mod survey;
mod wiggle;

use std::sync::Arc;

use genomdb_genome::{ContigId, Contigs, Line, LineHead, Lines, feature::FeatureFormat};

use crate::{
    Format, FormatError, Header, LineEnds, OpenOptions, RecordLocation, Source, Tolerance,
    byte_stream::{ByteStream, Compression},
    detect::{compression_of, extension},
    reader::{Codec, Progress, Reader},
    rejected::{Findings, readable},
    source::Input,
};

pub(crate) use detect::{format_of, is_interval_list};
pub(crate) use line::contig;
pub use line::{columns, put_line, values};
pub use survey::{Survey, feature_header};
use wiggle::Steps;

/// The longest line; a line is held in memory as a whole.
const LINE_BYTES_MAX: usize = 256 << 20;

/// A reader of features.
pub type FeatureReader = Reader<FeatureCodec>;

/// Finds the positions of features.
pub struct FeatureCodec {
    format: FeatureFormat,
    file: Arc<str>,
    bytes: ByteStream,
    /// The number of features that have been read.
    record: u64,
    /// The same of lines.
    line: u64,
    /// The contig of the last feature: most lines have that of the line before.
    last: Option<ContigId>,
    /// A line with the comments before it, being put together.
    text: Vec<u8>,
    /// Wiggle: the positions of the values that follow.
    steps: Steps,
    /// Whether no [`Survey`] has looked for features that cross the origin of a circular contig.
    may_miss_origin: bool,
}

/// Returns the lines of a file, and the names and lengths of the contigs that a binary one lists.
fn text_of(mut input: Input, threads: usize) -> Result<(ByteStream, Vec<(String, u64)>), FormatError> {
    let first = input.peek(crate::detect::PEEKED_BYTES)?;
    let name = Arc::clone(&input.name);
    let converted = |reader| {
        ByteStream::new(
            Input::open(Source::Reader { name: name.to_string(), reader })?,
            Compression::None,
            threads,
        )
    };
    if big::format_of(&first).is_none() {
        let bytes = ByteStream::new(input, compression_of(&first), threads)?;
        let is_chain = chain::is_chain(&crate::detect::first_text(&first));
        return Ok((
            if is_chain { converted(Box::new(chain::Blocks::new(bytes)))? } else { bytes },
            Vec::new(),
        ));
    }
    let lines = big::BigLines::open(&name, input.into_file()?)?;
    let contigs = lines.contigs();
    Ok((converted(Box::new(lines))?, contigs))
}

/// Whether a line of a format holds no feature.
fn is_comment_in(format: FeatureFormat, line: &[u8]) -> bool {
    match format {
        FeatureFormat::IntervalList => line.starts_with(b"@") || is_comment(line),
        // A query may have any name.
        FeatureFormat::Paf => line.trim_ascii().is_empty() || line.starts_with(b"#"),
        _ => is_comment(line),
    }
}

/// Tells whether a line holds no feature.
fn is_comment(line: &[u8]) -> bool {
    let is_word = |word: &[u8]| {
        let rest = line.strip_prefix(word);
        rest.is_some_and(|rest| rest.first().is_none_or(|byte| matches!(byte, b' ' | b'\t')))
    };
    line.first().is_none_or(|first| *first == b'#')
        || line.trim_ascii().is_empty()
        || is_word(b"track")
        || is_word(b"browser")
}

/// Whether a reader takes a line for a feature.
pub(crate) fn is_feature(format: FeatureFormat, line: &[u8]) -> bool {
    !is_comment_in(format, line) && !begins_sequences(line)
}

/// Tells whether the features end here: the sequences of a GFF3 follow.
fn begins_sequences(line: &[u8]) -> bool {
    line.starts_with(b"##FASTA") || line.starts_with(b">")
}

impl FeatureReader {
    /// Opens a file of which `survey` is known.
    ///
    /// # Errors
    ///
    /// If it cannot be read.
    pub fn open(
        source: Source,
        options: &OpenOptions,
        tolerance: Tolerance,
        survey: Survey,
    ) -> Result<Self, FormatError> {
        let Survey { format, header } = survey;
        // The source may be a region of an indexed file, whose few lines or none do not show the format.
        let input = Input::open(source)?;
        let progress = Progress::new(&input);
        let (bytes, _) = text_of(input, options.threads)?;
        let file = Arc::clone(bytes.file());
        let codec = FeatureCodec {
            format,
            file,
            bytes,
            record: 0,
            line: 0,
            last: None,
            text: Vec::new(),
            steps: Steps::default(),
            may_miss_origin: false,
        };
        let mut findings = Findings::new(tolerance);
        if extension(&codec.file) == "cov" {
            let reason = "Bismark's coverage files are 1-based, and this is read as a 0-based BED: subtract 1 from `start`";
            findings.warnings.note("coordinates", || reason.to_owned());
        }
        Ok(Self::new((Format::Features(format), header), codec, progress, findings))
    }

    /// Makes the reader warn of circular contigs, for a file whose header is from its index instead of a survey.
    #[doc(hidden)]
    pub fn warn_of_circular_contigs(&mut self) {
        self.codec.may_miss_origin = self.codec.format == FeatureFormat::Gff3;
    }
}

impl Codec for FeatureCodec {
    type Head = LineHead;

    fn read(
        &mut self,
        header: &Header,
        lines: &mut Lines,
        findings: &mut Findings,
    ) -> Result<bool, FormatError> {
        let (file, number) = (&self.file, self.record + 1);
        findings.warnings.at(RecordLocation::Record(number));
        let line = match self.bytes.line(LINE_BYTES_MAX) {
            Ok(Some(line)) => line,
            Ok(None) => return Ok(false),
            Err(error) => return findings.cut(error, number).map(|()| true),
        };
        self.line += 1;
        if begins_sequences(line) {
            // The survey has kept the rest.
            while self.bytes.line(LINE_BYTES_MAX)?.is_some() {}
            return Ok(false);
        }
        if is_comment_in(self.format, line) {
            // The survey has kept the lines before the first feature.
            if self.record > 0 || !self.text.is_empty() {
                self.text.extend_from_slice(line);
                self.text.push(b'\n');
            }
            return Ok(true);
        }
        if self.may_miss_origin && survey::marks_circular_contig(line) {
            let reason = "a contig is circular, and a query of an indexed file does not follow features across the \
                          origin: load the file";
            findings.warnings.note("circular", || reason.to_owned());
        }
        let is_wiggle = self.format == FeatureFormat::Wiggle;
        if is_wiggle && wiggle::is_declaration(line) {
            let declared = Steps::declared(line);
            self.steps = declared
                .map_err(|fault| FormatError::record(file, number, None, fault.on_line(self.line)))?;
            self.text.extend_from_slice(line);
            self.text.push(b'\n');
            return Ok(true);
        }
        let locus = match is_wiggle {
            true => {
                self.steps.locus(line).map(|(start, end)| (Some(self.steps.contig.as_slice()), start, end))
            }
            false => line::locus(self.format, line, &mut findings.warnings)
                .map(|locus| (locus.contig, locus.start, locus.end)),
        };
        match locus {
            Ok((contig, start, end)) => {
                let contig = contig.map(|name| contig_id(&header.contigs, name, &mut self.last));
                if let Some(None) = contig {
                    let reason = "it changed while it was read".into();
                    return Err(FormatError::Header { file: Arc::clone(file), line: None, reason });
                }
                lines.push(&Line { contig: contig.flatten(), start, end, text: &self.text });
                lines.extend_last(|text| genomdb_kernels::append(line, text));
            }
            Err(fault) => findings
                .reject(number, None, fault, || readable(line).into_owned())
                .map_err(|fault| FormatError::record(file, number, None, fault.on_line(self.line)))?,
        }
        self.text.clear();
        self.record = number;
        Ok(true)
    }

    fn line_ends(&self) -> LineEnds {
        self.bytes.line_ends()
    }

    fn breaks_off(&self) -> bool {
        self.bytes.breaks_off()
    }
}

/// Finds a contig, which most lines have in common with the line before.
pub(crate) fn contig_id(contigs: &Contigs, name: &[u8], last: &mut Option<ContigId>) -> Option<ContigId> {
    let is_last = |id: &ContigId| contigs.get(*id).is_some_and(|contig| contig.name.as_bytes() == name);
    let as_written = || std::str::from_utf8(name).ok().and_then(|name| contigs.id(name));
    *last = last.filter(is_last).or_else(as_written).or_else(|| contigs.id(&readable(name)));
    *last
}

#[cfg(test)]
mod tests;
