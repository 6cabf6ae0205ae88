//! Variants: VCF, and BCF, whose records are written as the lines of a VCF.
//!
//! A reader finds the position of each line. The other columns are divided by [`columns`], on the threads that encode
//! blocks.

mod bcf;
mod bcf_encoder;
mod definitions;
mod float;
mod header;
mod line;
pub mod packed_line;
mod rules;
mod samples;
mod withdrawal;

use std::sync::Arc;

use genomdb_genome::{Contig, ContigId, Contigs, Line, LineHead, Lines, variant::Section};

use crate::{
    Format, FormatError, Header, LineEnds, OpenOptions, RecordLocation, Source, Tolerance,
    byte_stream::ByteStream,
    detect::detect,
    features::contig_id,
    reader::{Codec, Progress, Reader},
    rejected::{Findings, readable},
    source::Input,
    warning::Warnings,
};
pub use bcf_encoder::{BcfEncoder, BcfField, UsedNames};
pub use definitions::is_reserved_field;
use header::HeaderReader;
pub(crate) use header::Version;
pub use line::{VcfColumns, columns, put_line, put_site, values};
pub(crate) use line::{info_end, interval_of};
use rules::Rules;
pub use samples::put_samples;
pub(crate) use samples::{COUNTED_FIELDS, put_recounted};
pub use withdrawal::Withdrawal;

/// The longest line; a line is held in memory as a whole.
const LINE_BYTES_MAX: usize = 256 << 20;

/// A reader of variants.
pub type VariantReader = Reader<VariantCodec>;

/// Finds the positions of variants.
pub struct VariantCodec {
    file: Arc<str>,
    bytes: ByteStream,
    version: Version,
    /// Present for a BCF.
    records: Option<bcf::Records>,
    /// The number of variants that have been read.
    record: u64,
    /// The contig of the last variant: most lines have that of the line before.
    last: Option<ContigId>,
    /// The line of a BCF's record.
    text: Vec<u8>,
    /// Present for a strict reader.
    rules: Option<Rules>,
    /// Whether the lines keep their calls.
    has_calls: bool,
    /// Whether they also keep calls that have only GT.
    has_genotypes: bool,
    takes_packed_lines: bool,
    /// The contigs of the header and of the variants so far, if a variant may name one that the header lacks.
    contigs: Option<Contigs>,
}

/// Opens the inflated bytes of a source of variants after its header.
fn open(
    mut input: Input,
    options: &OpenOptions,
    warnings: &mut Warnings,
) -> Result<(Format, HeaderReader, Option<bcf::Records>, ByteStream, Progress), FormatError> {
    let (compression, format) = detect(&mut input)?;
    if !matches!(format, Format::Vcf | Format::Bcf) {
        let (file, found) = (input.name.clone(), format!("found {format}, not variants"));
        return Err(FormatError::UnknownFormat { file, found });
    }
    let progress = Progress::new(&input);
    let mut bytes = ByteStream::new(input, compression, options.threads)?;
    let file = Arc::clone(bytes.file());
    let mut header = HeaderReader::default();
    let records = match format {
        Format::Bcf => Some(bcf::Records::open(&mut bytes, &mut header, warnings)?),
        _ => {
            while !header.read(bytes.line(LINE_BYTES_MAX)?, &file, warnings)? {}
            None
        }
    };
    Ok((format, header, records, bytes, progress))
}

/// Reads a file to its end for the contigs of its header and, after them, those that only its variants name.
///
/// # Errors
///
/// If the file cannot be read, or is damaged.
pub fn variant_contigs(source: Source, options: &OpenOptions) -> Result<Contigs, FormatError> {
    let (_, header, records, mut bytes, _) = open(Input::open(source)?, options, &mut Warnings::new(false))?;
    // The records of a BCF can name no other contigs.
    if records.is_some() {
        return Ok(header.header.contigs);
    }
    header::contigs_of_variants(&mut bytes, &header.header.contigs)
}

impl VariantReader {
    /// Opens a file and reads its header.
    ///
    /// Some headers do not list the contigs of all variants: [`FormatError::UnlistedContig`] says so when such a
    /// variant is read. The file can then be opened again with all contigs, which [`variant_contigs`] finds.
    ///
    /// # Errors
    ///
    /// If the file cannot be read, or its header is damaged.
    pub fn open(
        source: Source,
        options: &OpenOptions,
        tolerance: Tolerance,
        contigs: Option<Contigs>,
    ) -> Result<Self, FormatError> {
        Self::of_input(Input::open(source)?, options, tolerance, contigs)
    }

    /// As [`VariantReader::open`], but a file of PLINK may come as [packed lines](packed_line).
    ///
    /// # Errors
    ///
    /// As [`VariantReader::open`].
    #[doc(hidden)]
    pub fn open_packed(
        source: Source,
        options: &OpenOptions,
        tolerance: Tolerance,
        contigs: Option<Contigs>,
    ) -> Result<Self, FormatError> {
        // The rules of a strict reader are those of the text.
        Self::of_input(Input::open_packed(source, !tolerance.strict)?, options, tolerance, contigs)
    }

    fn of_input(
        input: Input,
        options: &OpenOptions,
        tolerance: Tolerance,
        contigs: Option<Contigs>,
    ) -> Result<Self, FormatError> {
        let (mut findings, takes_packed_lines) = (Findings::new(tolerance), input.is_packed);
        let (format, HeaderReader { mut header, version, .. }, records, bytes, progress) =
            open(input, options, &mut findings.warnings)?;
        let file = Arc::clone(bytes.file());
        if let Some(contigs) = contigs {
            findings.warnings.note_unlisted(contigs.len().saturating_sub(header.contigs.len()));
            header.contigs = contigs;
        }
        let rules = match tolerance.strict {
            false => None,
            true => {
                Some(Rules::parse(&String::from_utf8_lossy(&header.text)).map_err(|(line, reason)| {
                    FormatError::Header { file: Arc::clone(&file), line: Some(line), reason }
                })?)
            }
        };
        let (record, last, text) = (0, None, Vec::new());
        let codec = VariantCodec {
            file,
            bytes,
            version,
            records,
            record,
            last,
            text,
            rules,
            has_calls: true,
            has_genotypes: true,
            takes_packed_lines,
            contigs: None,
        };
        Ok(Self::new((format, header), codec, progress, findings))
    }

    /// Allows lines without the fields that are not read, and unless `has_calls`, without the columns of the samples.
    pub fn read_only(&mut self, is_read: impl Fn(Section, &str) -> bool, has_calls: bool) {
        let codec = self.codec_mut();
        if codec.rules.is_none() {
            (codec.has_calls, codec.has_genotypes) = (has_calls, is_read(Section::Format, "GT"));
            codec.records.iter_mut().for_each(|records| records.read_only(&is_read));
        }
    }

    /// Allows [packed lines](packed_line), which are not checked: the file must be one that this process wrote.
    pub const fn take_packed_lines(&mut self) {
        self.codec_mut().takes_packed_lines = true;
    }

    /// Lets variants name contigs that the header lacks. These follow the others in [`Reader::contigs`].
    #[doc(hidden)]
    pub fn take_unlisted_contigs(&mut self) {
        self.codec.contigs = Some(self.header().contigs.clone());
    }
}

impl Codec for VariantCodec {
    type Head = LineHead;

    fn read(
        &mut self,
        header: &Header,
        lines: &mut Lines,
        findings: &mut Findings,
    ) -> Result<bool, FormatError> {
        let number = self.record + 1;
        findings.warnings.at(RecordLocation::Record(number));
        let line = match &self.records {
            None => self.bytes.line(LINE_BYTES_MAX),
            Some(records) => records
                .read(&mut self.bytes, number, &mut self.text)
                .map(|found| found.then_some(self.text.as_slice())),
        };
        let line = match line {
            Ok(Some(line)) => line,
            Ok(None) if self.rules.is_none() => return Ok(false),
            Ok(None) => return self.end(),
            Err(error) => return findings.cut(error, number).map(|()| true),
        };
        self.record = number;
        let samples = if self.records.as_ref().is_none_or(|records| records.has_calls) {
            header.samples.len()
        } else {
            0
        };
        let packed = packed_line::split(line, samples).filter(|_| self.takes_packed_lines);
        let (columns, samples) = packed.map_or((line, samples), |(site, _)| (site, 0));
        let locus = line::locus(columns, (self.version, samples), &mut findings.warnings);
        let locus = locus.and_then(|locus| match &mut self.rules {
            Some(rules) => rules.check(line).map(|()| locus),
            None => Ok(locus),
        });
        match locus {
            Ok(locus) => {
                let contigs = self.contigs.as_ref().unwrap_or(&header.contigs);
                let contig = contig_id(contigs, locus.contig, &mut self.last).or_else(|| {
                    let new = Contig { name: readable(locus.contig).into(), length: None, md5: None };
                    self.contigs.as_mut()?.push(new).ok()
                });
                let Some(contig) = contig else {
                    let (file, contig) = (Arc::clone(&self.file), readable(locus.contig).into_owned());
                    return Err(FormatError::UnlistedContig { file, record: number, contig });
                };
                let text = if self.has_calls
                    && (self.has_genotypes || !line::without_calls(line).ends_with(b"\tGT"))
                {
                    line
                } else {
                    line::without_calls(line)
                };
                lines.push(&Line { contig: Some(contig), start: locus.start, end: locus.end, text });
            }
            Err(fault) => {
                let samples = packed.map_or(0, |_| header.samples.len());
                let text = || readable(packed_line::unpacked(line, samples, &mut Vec::new())).into_owned();
                findings.reject(number, None, fault, text).map_err(|fault| {
                    let line = memchr::memchr_iter(b'\n', &header.text).count() as u64 + number;
                    FormatError::record(
                        &self.file,
                        number,
                        None,
                        if self.records.is_none() { fault.on_line(line) } else { fault },
                    )
                })?
            }
        }
        Ok(true)
    }

    fn line_ends(&self) -> LineEnds {
        self.bytes.line_ends()
    }

    fn breaks_off(&self) -> bool {
        self.bytes.breaks_off()
    }

    fn contigs(&self) -> Option<&Contigs> {
        self.contigs.as_ref()
    }
}

impl VariantCodec {
    /// Ends a strict reading: the last line must have an end.
    fn end(&self) -> Result<bool, FormatError> {
        if !self.bytes.breaks_off() {
            return Ok(false);
        }
        let reason = "the last line does not end".to_owned();
        Err(FormatError::Truncated { file: Arc::clone(&self.file), reason })
    }
}

#[cfg(test)]
mod tests;
