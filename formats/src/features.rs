//! Features: BED and the formats around it, GFF3, GTF and wiggle.
//!
//! A reader finds the place of each line. The other fields are split by [`texts`], on the threads that encode
//! blocks. No such file lists its contigs, so a [`Survey`] reads it once before.

mod detect;
mod line;
mod wiggle;

use std::{collections::HashMap, sync::Arc};

use genomdb_genome::{Contig, ContigId, Contigs, Line, LineHead, Lines, feature::FeatureFormat};

use crate::{
    Format, FormatError, Header, OpenOptions, Place, Source, Tolerance,
    byte_stream::ByteStream,
    detect::{compression, detect, extension},
    reader::{Codec, Progress, Reader},
    set_aside::{Findings, readable},
    source::Input,
};

pub(crate) use detect::{format_of, format_of_name};
pub(crate) use line::contig;
pub use line::{put_line, texts};
use wiggle::Steps;

/// The longest line; a line is held in memory as a whole.
const LINE_BYTES_MAX: usize = 256 << 20;
/// The most bytes behind the last feature that are kept: a GFF3 may end with its sequences.
const TRAILER_BYTES_MAX: usize = 256 << 20;

/// The format, the contigs and the comments of a file of features, found before its features are read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Survey {
    /// The format.
    pub format: FeatureFormat,
    /// The contigs in the order of their first features, and the lines before the first and behind the last
    /// feature. A NUL stands between these.
    pub header: Header,
}

/// A reader of features.
pub type FeatureReader = Reader<FeatureCodec>;

/// Finds the places of features.
pub struct FeatureCodec {
    format: FeatureFormat,
    file: Arc<str>,
    bytes: ByteStream,
    /// The number of features that have been read.
    record: u64,
    /// The contig of the last feature: most lines have that of the line before.
    last: Option<ContigId>,
    /// A line with the comments before it, being put together.
    text: Vec<u8>,
    /// Wiggle: the places of the values that follow.
    steps: Steps,
}

/// Opens the text of a source of features.
fn open(source: Source, threads: usize) -> Result<(FeatureFormat, ByteStream), FormatError> {
    let mut input = Input::open(source)?;
    let (compression, format) = detect(&mut input)?;
    let Format::Features(format) = format else {
        let (file, found) = (input.name.clone(), format!("found {format}, not features"));
        return Err(FormatError::UnknownFormat { file, found });
    };
    Ok((format, ByteStream::new(input, compression, threads)?))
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

/// Tells whether the features end here: the sequences of a GFF3 follow.
fn begins_sequences(line: &[u8]) -> bool {
    line.starts_with(b"##FASTA") || line.starts_with(b">")
}

impl Survey {
    /// Reads a file of features to its end.
    ///
    /// # Errors
    ///
    /// If it cannot be read, or is damaged; mistakes in its lines are for [`FeatureReader`] to find.
    pub fn of(source: Source, options: &OpenOptions) -> Result<Self, FormatError> {
        let (format, mut bytes) = open(source, options.threads)?;
        let (mut contigs, mut lengths) = (Contigs::default(), HashMap::new());
        let (mut text, mut waiting, mut last) = (Vec::new(), Vec::new(), None);
        while let Some(line) = bytes.line(LINE_BYTES_MAX)? {
            if begins_sequences(line) || is_comment(line) {
                let is_end = begins_sequences(line);
                if let Some((name, length)) = region(line) {
                    lengths.insert(name.to_owned(), length);
                }
                let kept = if last.is_none() && !is_end { &mut text } else { &mut waiting };
                kept.extend_from_slice(line);
                kept.push(b'\n');
                if is_end {
                    rest(&mut bytes, &mut waiting)?;
                    break;
                }
                continue;
            }
            waiting.clear();
            let name = match format {
                FeatureFormat::Wiggle if wiggle::is_declaration(line) => wiggle::contig(line),
                FeatureFormat::Wiggle => continue,
                _ => line::contig(line),
            };
            if !name.is_empty() && contig_id(&contigs, name, &mut last).is_none() {
                let contig = Contig { name: readable(name).into(), length: None, md5: None };
                let file = bytes.file();
                let pushed = contigs.push(contig).map_err(|error| FormatError::Header {
                    file: Arc::clone(file),
                    line: None,
                    reason: error.to_string(),
                });
                last = Some(pushed?);
            }
        }
        if !waiting.is_empty() {
            text.push(0);
            text.append(&mut waiting);
        }
        let length =
            |contig: &Contig| Contig { length: lengths.get(&*contig.name).copied(), ..contig.clone() };
        let contigs = Contigs::new(contigs.iter().map(length)).unwrap_or_default();
        Ok(Self { format, header: Header { text, contigs, ..Header::default() } })
    }
}

/// Reads the lines before the first feature of a file.
///
/// # Errors
///
/// If it cannot be read.
pub fn feature_header(source: Source) -> Result<Vec<u8>, FormatError> {
    let (_, mut bytes) = open(source, 1)?;
    let mut text = Vec::new();
    while let Some(line) = bytes.line(LINE_BYTES_MAX)? {
        if !is_comment(line) || begins_sequences(line) {
            break;
        }
        text.extend_from_slice(line);
        text.push(b'\n');
    }
    Ok(text)
}

/// Reads `##sequence-region chr1 1 1000`: the contig and its length.
fn region(line: &[u8]) -> Option<(&str, u64)> {
    let line = std::str::from_utf8(line.strip_prefix(b"##sequence-region")?).ok()?;
    let mut words = line.split_ascii_whitespace();
    let (name, start, end) = (words.next()?, words.next()?, words.next()?);
    (start == "1").then_some((name, end.parse().ok()?))
}

/// Appends what is left of a file.
fn rest(bytes: &mut ByteStream, out: &mut Vec<u8>) -> Result<(), FormatError> {
    while let Some(line) = bytes.line(LINE_BYTES_MAX)? {
        out.extend_from_slice(line);
        out.push(b'\n');
        if out.len() > TRAILER_BYTES_MAX {
            let reason = format!("more than {} MiB follow the last feature", TRAILER_BYTES_MAX >> 20);
            return Err(FormatError::Header { file: bytes.file().clone(), line: None, reason });
        }
    }
    Ok(())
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
        let mut input = Input::open(source)?;
        let (compression, progress) = (compression(&mut input)?, Progress::of(&input));
        let bytes = ByteStream::new(input, compression, options.threads)?;
        let file = Arc::clone(bytes.file());
        let codec = FeatureCodec {
            format,
            file,
            bytes,
            record: 0,
            last: None,
            text: Vec::new(),
            steps: Steps::default(),
        };
        let mut findings = Findings::new(tolerance);
        if extension(&codec.file) == "cov" {
            let reason = "Bismark's coverage files are 1-based, and this is read as a 0-based BED: subtract 1 from `start`";
            findings.slips.note("coordinates", || reason.to_owned());
        }
        Ok(Self::new((Format::Features(format), header), codec, progress, findings))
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
        findings.slips.at(Place::Record(number));
        let line = match self.bytes.line(LINE_BYTES_MAX) {
            Ok(Some(line)) => line,
            Ok(None) => return Ok(false),
            Err(error) => return findings.cut(error, number).map(|()| true),
        };
        if begins_sequences(line) {
            // The survey has kept the rest.
            while self.bytes.line(LINE_BYTES_MAX)?.is_some() {}
            return Ok(false);
        }
        if is_comment(line) {
            // The survey has kept the lines before the first feature.
            if self.record > 0 || !self.text.is_empty() {
                self.text.extend_from_slice(line);
                self.text.push(b'\n');
            }
            return Ok(true);
        }
        let is_wiggle = self.format == FeatureFormat::Wiggle;
        if is_wiggle && wiggle::is_declaration(line) {
            let declared = Steps::declared(line);
            self.steps = declared.map_err(|fault| FormatError::record(file, number, None, fault))?;
            self.text.extend_from_slice(line);
            self.text.push(b'\n');
            return Ok(true);
        }
        let place = match is_wiggle {
            true => {
                self.steps.place(line).map(|(start, end)| (Some(self.steps.contig.as_slice()), start, end))
            }
            false => line::place(self.format, line, &mut findings.slips)
                .map(|place| (place.contig, place.start, place.end)),
        };
        match place {
            Ok((contig, start, end)) => {
                let contig = contig.map(|name| contig_id(&header.contigs, name, &mut self.last));
                if let Some(None) = contig {
                    let reason = "it changed while it was read".into();
                    return Err(FormatError::Header { file: Arc::clone(file), line: None, reason });
                }
                self.text.extend_from_slice(line);
                let contig = contig.flatten();
                lines.push(&Line { contig, start, end, text: &self.text });
            }
            Err(fault) => findings
                .set_aside(number, None, fault, || readable(line).into_owned())
                .map_err(|fault| FormatError::record(file, number, None, fault))?,
        }
        self.text.clear();
        self.record = number;
        Ok(true)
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
