//! The sequences of a reference: FASTA, read as pieces with positions, so that some bases are found without the rest.
//!
//! The file is read once before, for the length and the digests of each sequence.

mod names;

use std::{fmt::Write as _, io, ops::Range, sync::Arc};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use genomdb_genome::{Contig, ContigId, Contigs, Line, LineHead, Lines};
use md5::{Digest, Md5};
use sha2::Sha512;

pub use self::names::Aliases;
use self::names::aliases_of;
use crate::{
    Fault, Format, FormatError, Header, OpenOptions, RecordLocation, Source, Tolerance,
    byte_stream::ByteStream,
    detect::detect,
    error::printable,
    reader::{Codec, Progress, Reader},
    rejected::Findings,
    sequences::{LineLengths, add, is_sequence_character, line_lengths, split_header},
    source::Input,
    warning::Warnings,
};

/// The bases of a piece: reading a few bases takes the bytes of one.
pub const PIECE_BASES: usize = 32 << 10;
/// The longest line that is held in memory as a whole; lines of bases are read in parts.
const LINE_BYTES_MAX: usize = 1 << 30;
/// The bytes of SHA-512 in a refget digest.
const REFGET_BYTES: usize = 24;

/// A reader of the pieces of a reference.
pub type AssemblyReader = Reader<AssemblyCodec>;

/// Cuts sequences into pieces.
pub struct AssemblyCodec {
    file: Arc<str>,
    text: ByteStream,
    /// The sequence whose bases follow; its number is that of the record in messages, from 0.
    contig: Option<ContigId>,
    /// The position of the first base that waits.
    start: i64,
    /// Bases that were read, of which those from `at` on wait.
    bases: String,
    at: usize,
}

/// Opens the text of a FASTA.
fn open(source: Source, threads: usize) -> Result<(ByteStream, Progress), FormatError> {
    let mut input = Input::open(source)?;
    let (compression, format) = detect(&mut input)?;
    if format != Format::Fasta {
        let (file, found) = (input.name.clone(), format!("found {format}, not FASTA"));
        return Err(FormatError::UnknownFormat { file, found });
    }
    let progress = Progress::new(&input);
    Ok((ByteStream::new(input, compression, threads)?, progress))
}

/// A sequence whose bases are being counted.
struct Counted {
    /// The line with its name.
    line: Vec<u8>,
    name: String,
    length: u64,
    md5: Md5,
    sha512: Sha512,
    lines: LineLengths,
}

impl Counted {
    fn new(line: &[u8], warnings: &mut Warnings) -> Result<Self, Fault> {
        let (name, _) = split_header(line, warnings)?;
        let (line, lines) = (line.to_vec(), LineLengths::default());
        Ok(Self { line, name, length: 0, md5: Md5::new(), sha512: Sha512::new(), lines })
    }

    /// Adds a line of bases, or a part of one; case says nothing about a sequence.
    fn add(&mut self, bases: &mut str, is_within_line: bool) {
        bases.make_ascii_uppercase();
        self.md5.update(&bases);
        self.sha512.update(&bases);
        self.length += bases.len() as u64;
        self.lines.push_part(bases.len(), is_within_line);
    }

    /// Appends the line of the file, and one as `samtools dict` writes it; returns the contig.
    fn finish(self, aliases: &Aliases, header: &mut Vec<u8>) -> Contig {
        let description = String::from_utf8_lossy(self.line.get(self.name.len()..).unwrap_or_default());
        let others = aliases_of(&self.name, &description, aliases).join(",");
        let md5 = hex::encode(self.md5.finalize());
        let digest = self.sha512.finalize();
        let refget = URL_SAFE_NO_PAD.encode(digest.get(..REFGET_BYTES).unwrap_or_default());
        header.push(b'>');
        header.extend_from_slice(&self.line);
        let mut line = format!("\n@SQ\tSN:{}\tLN:{}\tM5:{md5}\tsq:SQ.{refget}", self.name, self.length);
        let mut lines = String::new();
        self.lines.write(&mut lines);
        for (key, value) in [("AN", others), ("li", lines)] {
            if !value.is_empty() {
                // Writing to a text does not fail.
                let _written = write!(line, "\t{key}:{value}");
            }
        }
        line.push('\n');
        header.extend_from_slice(line.as_bytes());
        Contig { name: self.name.into(), length: Some(self.length), md5: Some(md5.into()) }
    }
}

/// Reads a FASTA to its end: the names, lengths and digests of its sequences.
fn survey(
    source: Source,
    options: &OpenOptions,
    tolerance: Tolerance,
    aliases: &Aliases,
) -> Result<Header, FormatError> {
    let (mut text, _) = open(source, options.threads)?;
    let file = Arc::clone(text.file());
    // Warnings are reported by the codec, which reads the same bases again.
    let mut warnings = Warnings::new(tolerance.strict);
    let (mut header, mut contigs) = (Vec::new(), Contigs::default());
    let (mut number, mut bases) = (0, String::new());
    let mut current: Option<Counted> = None;
    let wrong = |number, fault| FormatError::record(&file, number, None, fault);
    let mut finish = |counted: Counted| {
        let contig = counted.finish(aliases, &mut header);
        contigs.push(contig).map(drop).map_err(|error| FormatError::Header {
            file: Arc::clone(&file),
            line: None,
            reason: error.to_string(),
        })
    };
    while let Some(line) = text.line_part(LINE_BYTES_MAX)? {
        if let Some(name) = line.strip_prefix(b">") {
            number += 1;
            let next = Counted::new(name, &mut warnings).map_err(|fault| wrong(number, fault))?;
            if let Some(last) = current.replace(next) {
                finish(last)?;
            }
            continue;
        }
        bases.clear();
        add(line, is_sequence_character, &mut bases, &mut warnings).map_err(|fault| wrong(number, fault))?;
        match &mut current {
            Some(current) => current.add(&mut bases, text.is_within_line()),
            None if bases.is_empty() => {}
            None => {
                let reason = format!("`{}` appears before the first name", printable(line));
                return Err(wrong(number, Fault::new("name", reason)));
            }
        }
    }
    if let Some(mut last) = current {
        last.lines.trim_end();
        finish(last)?;
    }
    Ok(Header { text: header, contigs, ..Header::default() })
}

impl AssemblyReader {
    /// Opens a FASTA, which is read once before; `source` gives it each time.
    ///
    /// # Errors
    ///
    /// If it cannot be read, is no FASTA, or has two sequences of one name.
    pub fn open(
        mut source: impl FnMut(bool) -> Source,
        options: &OpenOptions,
        tolerance: Tolerance,
        aliases: &Aliases,
    ) -> Result<Self, FormatError> {
        let header = survey(source(false), options, tolerance, aliases)?;
        let (text, progress) = open(source(true), options.threads)?;
        let file = Arc::clone(text.file());
        let codec = AssemblyCodec { file, text, contig: None, start: 0, bases: String::new(), at: 0 };
        Ok(Self::new((Format::Fasta, header), codec, progress, Findings::new(tolerance)))
    }
}

impl AssemblyCodec {
    /// Reads bases until a piece is full or the sequence ends.
    fn fill(&mut self, warnings: &mut Warnings) -> Result<(), FormatError> {
        self.bases.drain(..self.at);
        self.at = 0;
        while self.bases.len() < PIECE_BASES && self.text.peek()?.is_some_and(|byte| byte != b'>') {
            let Some(line) = self.text.line_part(LINE_BYTES_MAX)? else { break };
            let number = self.contig.map_or(0, |contig| u64::from(contig.0) + 1);
            add(line, is_sequence_character, &mut self.bases, warnings)
                .map_err(|fault| FormatError::record(&self.file, number, None, fault))?;
        }
        Ok(())
    }
}

impl Codec for AssemblyCodec {
    type Head = LineHead;

    fn read(&mut self, _: &Header, lines: &mut Lines, findings: &mut Findings) -> Result<bool, FormatError> {
        loop {
            if self.bases.len() - self.at < PIECE_BASES {
                self.fill(&mut findings.warnings)?;
            }
            let waiting = self.bases.get(self.at..).unwrap_or_default();
            if let Some(contig) = self.contig.filter(|_| !waiting.is_empty()) {
                let piece = waiting.get(..PIECE_BASES).unwrap_or(waiting);
                let end = self.start + piece.len() as i64;
                let text = piece.as_bytes();
                lines.push(&Line { contig: Some(contig), start: self.start, end, text });
                self.start = end;
                self.at += text.len();
                return Ok(true);
            }
            let Some(line) = self.text.line(LINE_BYTES_MAX)? else { return Ok(false) };
            let contig = self.contig.map_or(0, |contig| contig.0 + 1);
            findings.warnings.at(RecordLocation::Record(u64::from(contig) + 1));
            let header = line.strip_prefix(b">").unwrap_or_default();
            split_header(header, &mut findings.warnings)
                .map_err(|fault| FormatError::record(&self.file, u64::from(contig) + 1, None, fault))?;
            (self.contig, self.start) = (Some(ContigId(contig)), 0);
        }
    }
}

/// Writes a reference as the text that it was; `header` is the one of its source. `bases` returns a part of a sequence.
///
/// # Errors
///
/// If `bases` or the output fails.
#[doc(hidden)]
pub fn write_assembly<E: From<io::Error>>(
    header: &[u8],
    mut bases: impl FnMut(&str, Range<u64>) -> Result<String, E>,
    output: &mut dyn io::Write,
) -> Result<(), E> {
    /// The bases that are in memory at once.
    const WINDOW_BASES: u64 = 128 * PIECE_BASES as u64;
    let (mut lines, mut text) = (header.split(|&byte| byte == b'\n'), Vec::new());
    while let (Some(name), Some(fields)) = (lines.next(), lines.next()) {
        let fields = String::from_utf8_lossy(fields);
        let field =
            |key: &str| fields.split('\t').find_map(|field| field.strip_prefix(key)).unwrap_or_default();
        let (total, form) = (field("LN:").parse::<u64>().unwrap_or(0), field("li:"));
        text.extend([name, b"\n"].concat());
        let (mut window, mut used, mut end) = (Vec::new(), 0, 0);
        for mut length in line_lengths(form, total as usize).filter(|_| total > 0 || !form.is_empty()) {
            while length > 0 && (used < window.len() || end < total) {
                if used == window.len() {
                    output.write_all(&std::mem::take(&mut text))?;
                    let start = end;
                    end = total.min(start + WINDOW_BASES);
                    (window, used) = (bases(field("SN:"), start..end)?.into_bytes(), 0);
                }
                let rest = window.get(used..).unwrap_or_default();
                let part = rest.get(..length).unwrap_or(rest);
                text.extend_from_slice(part);
                (used, length) = (used + part.len(), length - part.len());
            }
            text.push(b'\n');
        }
    }
    Ok(output.write_all(&text)?)
}

#[cfg(test)]
mod tests;
