//! Sequences: FASTA and FASTQ, a row for each.

pub(crate) mod text;

use std::{borrow::Cow, sync::Arc};

use arrow_array::{
    ArrayRef, RecordBatch,
    builder::{Int64Builder, StringBuilder},
};
use arrow_schema::{DataType, Field, Schema, SchemaRef};

use self::text::Sequence;
pub use self::text::put_sequences;
pub(crate) use self::text::{LineLengths, line_lengths};
use crate::{
    Fault, Format, FormatError, FormatWarning, OnBadRecord, OpenOptions, RecordLocation, RejectedRecord,
    Source, Tolerance,
    batches::{BATCH_BYTES, BATCH_ROWS},
    byte_stream::ByteStream,
    detect::detect,
    error::printable,
    reader::Progress,
    rejected::{Findings, readable},
    source::Input,
    text::from_windows_1252,
    warning::Warnings,
};

/// The most bases and qualities of a sequence: a row of a table has a little more. Human chromosome 1 has 237 MiB.
const SEQUENCE_BYTES_MAX: usize = 250 << 20;

/// Reads the sequences of a file.
pub struct SequenceReader {
    format: Format,
    schema: SchemaRef,
    file: Arc<str>,
    text: ByteStream,
    progress: Progress,
    findings: Findings,
    /// The lines of the present sequence, if one that cannot be read is to be rejected.
    kept: Option<Vec<u8>>,
    /// The number of sequences that have been read.
    record: u64,
    /// The line with the name of the last sequence, as it appears there.
    header: Vec<u8>,
    lengths: LineLengths,
    sequence: Sequence,
    /// Whether the line between bases and qualities has been read.
    has_qualities: bool,
}

/// Tells whether a text is FASTQ: a line of bases follows the first name.
pub(crate) fn is_fastq(first: &[u8]) -> bool {
    let end = if first.contains(&b'\n') { b'\n' } else { b'\r' };
    let lines = first.split(|&byte| byte == end).map(<[u8]>::trim_ascii);
    let mut lines = lines.skip_while(|line| line.is_empty());
    let has_name = lines.next().is_some_and(|line| line.starts_with(b"@"));
    has_name && lines.next().is_some_and(|line| line.iter().all(|&byte| is_sequence_character(byte)))
}

/// Tells whether a byte may be a character of a sequence: a base, an amino acid, a gap, a colour.
pub(crate) fn is_sequence_character(byte: u8) -> bool {
    byte.is_ascii_graphic() && !matches!(byte, b'>' | b'@' | b'+')
}

/// Tells whether a byte is a quality.
fn is_quality(byte: u8) -> bool {
    byte.is_ascii_graphic()
}

impl SequenceReader {
    /// Opens a file.
    ///
    /// # Errors
    ///
    /// If it cannot be read, or is neither FASTA nor FASTQ.
    pub fn open(source: Source, options: &OpenOptions, tolerance: Tolerance) -> Result<Self, FormatError> {
        let mut input = Input::open(source)?;
        let (compression, format) = detect(&mut input)?;
        let file = Arc::clone(&input.name);
        if !matches!(format, Format::Fasta | Format::Fastq) {
            return Err(FormatError::UnknownFormat { file, found: format!("found {format}, not sequences") });
        }
        let progress = Progress::new(&input);
        let text = ByteStream::new(input, compression, options.threads)?;
        let kept = (tolerance.on_bad_record == OnBadRecord::Skip).then(Vec::new);
        let (findings, sequence) = (Findings::new(tolerance), Sequence::default());
        let (header, lengths) = (Vec::new(), LineLengths::default());
        let schema = schema(format == Format::Fastq);
        Ok(Self {
            format,
            schema,
            file,
            text,
            progress,
            findings,
            kept,
            record: 0,
            header,
            lengths,
            sequence,
            has_qualities: false,
        })
    }

    /// Returns the columns of the record batches.
    pub fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    /// Returns the breaches of the format so far, one entry for each kind.
    pub fn warnings(&self) -> &[FormatWarning] {
        self.findings.warnings()
    }

    /// Returns whether reading has failed at a sequence of a FASTA that is too long for a row.
    #[doc(hidden)]
    pub fn has_met_long_sequence(&self) -> bool {
        self.format == Format::Fasta && self.sequence.bases.len() > SEQUENCE_BYTES_MAX
    }

    /// Takes the sequences that were rejected since the last call.
    pub fn take_rejected(&mut self) -> Vec<RejectedRecord> {
        self.findings.take_rejected()
    }

    /// Returns how many bytes of the (compressed) file have been read so far.
    pub fn bytes_read(&self) -> u64 {
        self.progress.bytes_read()
    }

    /// Returns the size of the (compressed) file, where it is known.
    pub fn bytes_total(&self) -> Option<u64> {
        self.progress.bytes_total()
    }

    /// Returns the next sequences; `None` at the end.
    ///
    /// # Errors
    ///
    /// If the file cannot be read, is cut off, or has a sequence that is none.
    pub fn next_batch(&mut self) -> Result<Option<RecordBatch>, FormatError> {
        let (mut names, mut descriptions, mut all_lines) =
            (StringBuilder::new(), StringBuilder::new(), StringBuilder::new());
        let (mut lengths, mut bases, mut qualities) =
            (Int64Builder::new(), StringBuilder::new(), StringBuilder::new());
        let (mut rows, mut bytes) = (0, 0);
        while rows < BATCH_ROWS && bytes < BATCH_BYTES && self.next()? {
            let sequence = &self.sequence;
            names.append_value(&sequence.name);
            descriptions.append_option(sequence.description.as_deref());
            // A sequence has at most `SEQUENCE_BYTES_MAX` bases.
            lengths.append_value(sequence.bases.len() as i64);
            bases.append_value(&sequence.bases);
            qualities.append_option(sequence.qualities.as_deref());
            all_lines.append_option(sequence.lines.as_deref());
            rows += 1;
            bytes += sequence.bases.len() + sequence.qualities.as_ref().map_or(0, String::len);
        }
        if rows == 0 {
            return Ok(None);
        }
        let mut columns: Vec<ArrayRef> = vec![
            Arc::new(names.finish()),
            Arc::new(descriptions.finish()),
            Arc::new(lengths.finish()),
            Arc::new(bases.finish()),
        ];
        if self.format == Format::Fastq {
            columns.push(Arc::new(qualities.finish()));
        }
        columns.push(Arc::new(all_lines.finish()));
        let batch = RecordBatch::try_new(Arc::clone(&self.schema), columns);
        batch.map(Some).map_err(|error| self.wrong(Fault::new("sequence", error.to_string())))
    }

    /// Reads the next sequence; returns false at the end. One that cannot be read is rejected if it may be.
    fn next(&mut self) -> Result<bool, FormatError> {
        while !self.findings.is_cut() {
            match self.read_next() {
                Err(error) if self.kept.is_some() => self.reject(error)?,
                read => return read,
            }
        }
        Ok(false)
    }

    /// Rejects the sequence in which reading failed, with all its lines.
    #[cold]
    fn reject(&mut self, error: FormatError) -> Result<(), FormatError> {
        let FormatError::Record { record, name, fault, .. } = error else {
            return self.findings.cut(error, self.record);
        };
        self.read_rest()?;
        let kept = self.kept.as_deref().unwrap_or_default();
        let text = || kept.split(|byte| *byte == b'\n').map(readable).collect::<Vec<_>>().join("\n");
        let rejected = self.findings.reject(record, name.as_deref().map(str::as_bytes), fault, text);
        rejected.map_err(|fault| FormatError::record(&self.file, record, None, fault))
    }

    /// Reads the lines up to the next name. The line after `+` has qualities, and may begin as a name does.
    fn read_rest(&mut self) -> Result<(), FormatError> {
        let (mark, is_fastq) = (self.mark(), self.format == Format::Fastq);
        let mut is_quality = false;
        while let Some(first) = self.text.peek()?.filter(|first| *first != mark || is_quality) {
            let Some(line) = self.text.line(SEQUENCE_BYTES_MAX)? else { break };
            keep(line, &mut self.kept);
            is_quality = is_fastq && first == b'+' && !std::mem::replace(&mut self.has_qualities, true);
        }
        Ok(())
    }

    /// Returns the character before each name.
    fn mark(&self) -> u8 {
        if self.format == Format::Fastq { b'@' } else { b'>' }
    }

    fn read_next(&mut self) -> Result<bool, FormatError> {
        let mark = self.mark();
        self.findings.warnings.at(RecordLocation::Record(self.record + 1));
        let line = loop {
            let Some(line) = self.text.line(SEQUENCE_BYTES_MAX)? else { return Ok(false) };
            if !line.trim_ascii().is_empty() {
                break line;
            }
            let blank = self
                .findings
                .warnings
                .forgive("blank lines", || Fault::new("name", "a blank line appears before it"));
            blank.map_err(|fault| FormatError::record(&self.file, self.record + 1, None, fault))?;
        };
        self.record += 1;
        self.has_qualities = false;
        if let Some(kept) = &mut self.kept {
            kept.clear();
            kept.extend_from_slice(line);
        }
        self.sequence.name.clear();
        let Some(header) = line.strip_prefix(&[mark]) else {
            let reason =
                format!("its line begins with `{}`, not with `{}`", printable(line), char::from(mark));
            return Err(self.wrong(Fault::new("name", reason)));
        };
        self.header.clear();
        self.header.extend_from_slice(header);
        let Sequence { bases, lines, .. } = &mut self.sequence;
        bases.clear();
        *lines = None;
        self.lengths.clear();
        let header = split_header(&self.header, &mut self.findings.warnings);
        (self.sequence.name, self.sequence.description) = header.map_err(|fault| self.wrong(fault))?;
        if self.format == Format::Fastq {
            self.read_fastq()?
        } else {
            self.read_fasta()?
        }
        Ok(true)
    }

    /// Reads bases up to a line that begins with `end`, or to the end of the file.
    fn read_bases(&mut self, end: u8) -> Result<(), FormatError> {
        while self.text.peek()?.is_some_and(|byte| byte != end) {
            let line = match (self.format, &self.kept) {
                (Format::Fasta, None) => self.text.line_part(SEQUENCE_BYTES_MAX)?,
                _ => self.text.line(SEQUENCE_BYTES_MAX)?,
            };
            let Some(line) = line else { break };
            keep(line, &mut self.kept);
            let added =
                add(line, is_sequence_character, &mut self.sequence.bases, &mut self.findings.warnings);
            self.lengths.push_part(added.map_err(|fault| self.wrong(fault))?, self.text.is_within_line());
        }
        Ok(())
    }

    /// Reads the bases of a sequence, up to the next name.
    fn read_fasta(&mut self) -> Result<(), FormatError> {
        self.read_bases(b'>')?;
        if self.text.peek()?.is_none() {
            self.lengths.trim_end();
        }
        let mut lines = String::new();
        self.lengths.write(&mut lines);
        self.sequence.lines = Some(lines).filter(|lines| !lines.is_empty());
        Ok(())
    }

    /// Reads bases, the line that begins with `+`, and as many qualities.
    fn read_fastq(&mut self) -> Result<(), FormatError> {
        self.read_bases(b'+')?;
        self.lengths.trim_end();
        let mut lines = String::new();
        self.lengths.write(&mut lines);
        let Some(after) = self.text.line(SEQUENCE_BYTES_MAX)?.and_then(|line| line.strip_prefix(b"+")) else {
            return Err(self.cut_off());
        };
        self.has_qualities = true;
        keep(b"+", &mut self.kept);
        self.kept.iter_mut().for_each(|kept| kept.extend_from_slice(after));
        if !after.is_empty() && after == self.header {
            lines.push('+');
        } else if !after.is_empty() {
            let differs = self.findings.warnings.forgive("text after +", || {
                Fault::new("+", format!("`{}` differs from the name, and is ignored", printable(after)))
            });
            differs.map_err(|fault| self.wrong(fault))?;
        }
        self.sequence.lines = Some(lines).filter(|lines| !lines.is_empty());
        self.read_qualities()
    }

    fn read_qualities(&mut self) -> Result<(), FormatError> {
        let wanted = self.sequence.bases.len();
        let mut qualities = self.sequence.qualities.take().unwrap_or_default();
        qualities.clear();
        let mut lengths = LineLengths::default();
        loop {
            let Some(line) = self.text.line(SEQUENCE_BYTES_MAX)? else {
                // The last line of an empty read is blank.
                if wanted == 0 { break } else { return Err(self.cut_off()) }
            };
            keep(line, &mut self.kept);
            let added = add(line, is_quality, &mut qualities, &mut self.findings.warnings);
            lengths.push(added.map_err(|fault| self.wrong(fault))?);
            // A line that begins with `@` may be a name or qualities; reads of one line have qualities of one line.
            if qualities.len() >= wanted || (self.lengths.is_one_line() && self.text.peek()? == Some(b'@')) {
                break;
            }
        }
        if qualities.len() != wanted {
            let reason = format!("{} for {wanted} bases", qualities.len());
            return Err(self.wrong(Fault::new("qualities", reason)));
        }
        if wanted > 0 && lengths != self.lengths {
            let reason =
                || Fault::new("qualities", "their lines are wrapped differently from those of the bases");
            self.findings
                .warnings
                .forgive("lines of qualities", reason)
                .map_err(|fault| self.wrong(fault))?;
        }
        self.sequence.qualities = Some(qualities);
        Ok(())
    }

    /// Returns the error of a fault in the present sequence.
    fn wrong(&self, fault: Fault) -> FormatError {
        let name = (self.format == Format::Fastq).then_some(self.sequence.name.as_bytes());
        FormatError::record(&self.file, self.record, name, fault)
    }

    fn cut_off(&self) -> FormatError {
        let reason = format!("the file ends within record {}, `{}`", self.record, self.sequence.name);
        FormatError::Truncated { file: Arc::clone(&self.file), reason }
    }
}

/// Appends a line to those that are kept.
fn keep(line: &[u8], kept: &mut Option<Vec<u8>>) {
    if let Some(kept) = kept {
        kept.push(b'\n');
        kept.extend_from_slice(line);
    }
}

/// Returns the columns of sequences.
fn schema(has_qualities: bool) -> SchemaRef {
    let text = |name: &str| Field::new(name, DataType::Utf8, true);
    let mut fields =
        vec![text("name"), text("description"), Field::new("length", DataType::Int64, true), text("seq")];
    fields.extend(has_qualities.then(|| text("qual")));
    fields.push(text("lines"));
    Arc::new(Schema::new(fields))
}

/// Divides the line after `>` or `@` into the name and the description of a sequence.
pub(crate) fn split_header(line: &[u8], warnings: &mut Warnings) -> Result<(String, Option<String>), Fault> {
    let text = match std::str::from_utf8(line) {
        Ok(text) => Cow::Borrowed(text),
        Err(_) => {
            let text = from_windows_1252(line);
            let reason =
                || Fault::new("name", format!("it is not UTF-8, and read as Windows-1252: `{text}`"));
            warnings.forgive("encoding", reason)?;
            Cow::Owned(text)
        }
    };
    let text = text.trim_end_matches('\r');
    let words = text.trim_start_matches([' ', '\t']);
    if words.len() < text.len() {
        warnings.forgive("blank", || Fault::new("name", "leading whitespace is ignored"))?;
    }
    let end = words.find([' ', '\t']).unwrap_or(words.len());
    let (name, rest) = words.split_at_checked(end).unwrap_or((words, ""));
    let description = rest.strip_prefix(' ').filter(|rest| !rest.starts_with([' ', '\t'])).unwrap_or(rest);
    Ok((name.to_owned(), (!rest.is_empty()).then(|| description.to_owned())))
}

/// Appends a line of bases or qualities, without blanks; returns how many.
pub(crate) fn add(
    line: &[u8],
    is_right: impl Fn(u8) -> bool,
    out: &mut String,
    warnings: &mut Warnings,
) -> Result<usize, Fault> {
    let before = out.len();
    match std::str::from_utf8(line) {
        Ok(text) if line.iter().all(|&byte| is_right(byte)) => out.push_str(text),
        _ => {
            if let Some(&byte) = line.iter().find(|&&byte| !is_right(byte) && !byte.is_ascii_whitespace()) {
                let reason = format!("`{}` is not allowed there", printable(&[byte]));
                return Err(Fault::new("sequence", reason));
            }
            warnings.forgive("blanks", || Fault::new("sequence", "it has whitespace, which is ignored"))?;
            out.extend(line.iter().filter(|&&byte| is_right(byte)).map(|&byte| char::from(byte)));
        }
    }
    if out.len() > SEQUENCE_BYTES_MAX {
        let reason = format!(
            "it has more than {SEQUENCE_BYTES_MAX} bases, which only a reference can hold; use CREATE REFERENCE, with '/dev/stdin' for a pipe"
        );
        return Err(Fault::new("sequence", reason));
    }
    Ok(out.len() - before)
}

#[cfg(test)]
mod tests;
