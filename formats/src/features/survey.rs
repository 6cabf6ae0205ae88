//! One pass over a file of features for its contigs and comments, which no header lists.

use std::{collections::HashMap, sync::Arc};

use genomdb_genome::{Contig, Contigs, feature::FeatureFormat, notes::Note};

use super::{
    LINE_BYTES_MAX, begins_sequences, contig_id, is_comment_in,
    line::{self, Fields},
    text_of, wiggle,
};
use crate::{
    Format, FormatError, Header, OpenOptions, ReadOptions, Source, byte_stream::ByteStream,
    detect::detect_with, rejected::readable, source::Input,
};

/// The most bytes after the last feature that are kept: a GFF3 may end with its sequences.
const TRAILER_BYTES_MAX: usize = 256 << 20;

/// The format, the contigs and the comments of a file of features, found before its features are read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Survey {
    /// The format.
    pub format: FeatureFormat,
    /// The contigs in the order of their first features, and the lines before the first and after the last
    /// feature. A NUL appears between these.
    pub header: Header,
}

/// The contigs of a file, and the lengths that it states.
#[derive(Default)]
struct ContigCollector {
    contigs: Contigs,
    lengths: HashMap<String, u64>,
    last: Option<genomdb_genome::ContigId>,
    /// GFF3: the largest end on each contig, and its length if it is circular.
    extents: Vec<(u64, Option<u64>)>,
}

impl ContigCollector {
    /// Adds a contig unless it is known; `length` is called for a new one.
    fn add(&mut self, name: &[u8], length: impl FnOnce() -> Option<u64>) -> Result<(), String> {
        if !name.is_empty() && contig_id(&self.contigs, name, &mut self.last).is_none() {
            let contig = Contig { name: readable(name).into(), length: length(), md5: None };
            self.last = Some(self.contigs.push(contig).map_err(|error| error.to_string())?);
        }
        Ok(())
    }

    /// Notes `##sequence-region chr1 1 1000`, or adds the contig of `@SQ SN:chr1 LN:1000`.
    fn add_comment(&mut self, line: &[u8]) -> Result<(), String> {
        let words: Vec<&[u8]> = line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty()).collect();
        let value = |key: &[u8]| words.iter().find_map(|word| word.strip_prefix(key));
        match words[..] {
            [b"##sequence-region", name, b"1", length, ..] => {
                self.lengths.extend(number(length).map(|length| (readable(name).into_owned(), length)));
                Ok(())
            }
            [b"@SQ", ..] => self.add(value(b"SN:").unwrap_or_default(), || number(value(b"LN:")?)),
            _ => Ok(()),
        }
    }

    fn add_feature(&mut self, format: FeatureFormat, line: &[u8]) -> Result<(), String> {
        let column = |index| number(Fields::new(line).nth(index)?);
        match (format, line::contig(format, line)) {
            (FeatureFormat::Wiggle, _) if wiggle::is_declaration(line) => {
                self.add(wiggle::contig(line), || None)
            }
            (FeatureFormat::Wiggle, _) | (FeatureFormat::Paf, b"*") => Ok(()),
            (FeatureFormat::Paf, name) => self.add(name, || column(6)),
            (FeatureFormat::ChromSizes, name) => self.add(name, || column(1)),
            (FeatureFormat::Gff3, name) => {
                self.add(name, || None)?;
                self.extents.resize(self.contigs.len(), (0, None));
                if let Some(((largest, length), end)) =
                    self.last.and_then(|id| self.extents.get_mut(id.0 as usize)).zip(column(4))
                {
                    (*largest, *length) =
                        (end.max(*largest), length.or_else(|| marks_circular_contig(line).then_some(end)));
                }
                Ok(())
            }
            (_, name) => self.add(name, || None),
        }
    }

    /// Returns the notes of the circular contigs whose origin a feature crosses.
    fn notes(&self) -> String {
        let contigs = self.contigs.iter().zip(&self.extents);
        let crossed = contigs.filter_map(|(contig, (largest, length))| {
            Some((contig, length.filter(|length| length < largest)?))
        });
        crossed.map(|(contig, length)| Note::Circular.line(&[&contig.name, &length.to_string()])).collect()
    }

    fn finish(self) -> Contigs {
        let length = |contig: &Contig| contig.length.or_else(|| self.lengths.get(&*contig.name).copied());
        let contigs = self.contigs.iter().map(|contig| Contig { length: length(contig), ..contig.clone() });
        Contigs::new(contigs).unwrap_or_default()
    }
}

/// Whether a line of a GFF3 describes a whole contig, and marks it as circular.
pub(super) fn marks_circular_contig(line: &[u8]) -> bool {
    Fields::new(line).nth(3).and_then(number) == Some(1)
        && memchr::memmem::find(&line.to_ascii_lowercase(), b"is_circular=true").is_some()
}

fn number(text: &[u8]) -> Option<u64> {
    std::str::from_utf8(text.trim_ascii()).ok()?.parse().ok()
}

impl Survey {
    /// Reads a file of features to its end.
    ///
    /// # Errors
    ///
    /// If it cannot be read, or is damaged; mistakes in its lines are for [`FeatureReader`](super::FeatureReader) to
    /// find.
    pub fn of(source: Source, options: &OpenOptions) -> Result<Self, FormatError> {
        Self::with_options(source, options, &ReadOptions::default())
    }

    /// Reads a file as [`Survey::of`] does, in the format that `read` requests.
    ///
    /// # Errors
    ///
    /// As [`Survey::of`].
    pub fn with_options(
        source: Source,
        options: &OpenOptions,
        read: &ReadOptions,
    ) -> Result<Self, FormatError> {
        let mut input = Input::open(source)?;
        let (file, (_, format)) = (Arc::clone(&input.name), detect_with(&mut input, read)?);
        let Format::Features(format) = format else {
            return Err(FormatError::UnknownFormat { file, found: format!("found {format}, not features") });
        };
        let columns = super::big::columns_note(&input.peek(crate::detect::PEEKED_BYTES)?)
            .filter(|_| format == FeatureFormat::Bed);
        let (mut bytes, listed) = text_of(input, options.threads)?;
        let invalid = |reason| FormatError::Header { file: Arc::clone(&file), line: None, reason };
        let mut found = ContigCollector::default();
        for (name, length) in listed {
            found.add(name.as_bytes(), || Some(length)).map_err(invalid)?;
        }
        let (mut text, mut trailer, mut has_features) = (Vec::new(), Vec::new(), false);
        while let Some(line) = bytes.line(LINE_BYTES_MAX)? {
            let is_end = begins_sequences(line);
            if !is_end && !is_comment_in(format, line) {
                found.add_feature(format, line).map_err(invalid)?;
                trailer.clear();
                has_features = true;
                continue;
            }
            found.add_comment(line).map_err(invalid)?;
            let kept = if has_features || is_end { &mut trailer } else { &mut text };
            kept.extend_from_slice(line);
            kept.push(b'\n');
            if is_end {
                rest(&mut bytes, &mut trailer)?;
            }
        }
        text.extend(columns.unwrap_or_else(|| found.notes()).bytes());
        if !trailer.is_empty() {
            text.push(0);
            text.append(&mut trailer);
        }
        Ok(Self { format, header: Header { text, contigs: found.finish(), ..Header::default() } })
    }
}

/// Reads the lines before the first feature of a file that has an index.
///
/// # Errors
///
/// If it cannot be read.
pub fn feature_header(source: Source) -> Result<Vec<u8>, FormatError> {
    let (mut bytes, _) = text_of(Input::open(source)?, 1)?;
    let mut text = Vec::new();
    while let Some(line) = bytes.line(LINE_BYTES_MAX)? {
        if !super::is_comment(line) || begins_sequences(line) {
            break;
        }
        text.extend_from_slice(line);
        text.push(b'\n');
    }
    Ok(text)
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
