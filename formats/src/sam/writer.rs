//! Writes SAM text, byte for byte as `samtools view -h --no-PG` prints it.

use std::io::{self, Write};

use genomdb_genome::{
    ContigId, Contigs,
    alignment::{Record, tag},
    put_integer,
};

use super::optional_field;
use crate::Header;

/// Writes a header verbatim and records after it.
///
/// Every record is one `write` to the output; a caller who writes to a file gives a buffered one.
#[derive(Debug)]
pub struct Writer<W> {
    output: W,
    line: Vec<u8>,
}

impl<W: Write> Writer<W> {
    /// Creates a writer.
    pub fn new(output: W) -> Self {
        Self { output, line: Vec::new() }
    }

    /// Writes the text of the header.
    ///
    /// # Errors
    ///
    /// If the output fails.
    pub fn write_header(&mut self, header: &Header) -> io::Result<()> {
        self.output.write_all(&header.text)
    }

    /// Writes a record; `contigs` is the dictionary that its contig numbers belong to.
    ///
    /// # Errors
    ///
    /// If the output fails, or the record has a contig number or an optional field that no codec lets pass.
    pub fn write(&mut self, record: &Record<'_>, contigs: &Contigs) -> io::Result<()> {
        self.line.clear();
        let name = |id| {
            let contig = contigs.get(id).map(|contig| contig.name.as_bytes());
            contig.ok_or_else(|| io::Error::other(format!("contig number {} does not exist", id.0)))
        };
        write_record(record, name, &mut self.line)?;
        self.output.write_all(&self.line)
    }

    /// Returns the output.
    pub fn into_inner(self) -> W {
        self.output
    }
}

/// Returns a refused record as a line of SAM, with `#` and the number for a contig that does not exist;
/// `None` where the record cannot be written.
pub(crate) fn line_of(record: &Record<'_>, contigs: &Contigs) -> Option<Vec<u8>> {
    let name = |id: Option<ContigId>| {
        id.map_or_else(String::new, |id| match contigs.get(id) {
            Some(contig) => contig.name.to_string(),
            None => format!("#{}", id.0),
        })
    };
    let (own, mate) = (name(record.contig), name(record.mate_contig));
    let named = |id| Ok(if record.contig == Some(id) { own.as_bytes() } else { mate.as_bytes() });
    let mut line = Vec::new();
    write_record(record, named, &mut line).ok()?;
    line.pop();
    Some(line)
}

/// Appends a line; `contig` gives the name of a contig.
fn write_record<'a>(
    record: &Record<'_>,
    contig: impl Fn(ContigId) -> io::Result<&'a [u8]>,
    line: &mut Vec<u8>,
) -> io::Result<()> {
    line.extend_from_slice(if record.name.is_empty() { b"*" } else { record.name });
    put_numbers(&[record.flag.into()], line);
    line.extend_from_slice(record.contig.map_or(Ok(&b"*"[..]), &contig)?);
    put_numbers(&[record.start + 1, record.mapping_quality.into()], line);
    write!(line, "{}\t", record.cigar)?;
    line.extend_from_slice(match record.mate_contig {
        None => b"*",
        mate if mate == record.contig => b"=",
        Some(mate) => contig(mate)?,
    });
    put_numbers(&[record.mate_start + 1, record.template_length], line);
    write_bases(record, line);
    line.push(b'\t');
    if record.quality_scores.is_empty() {
        line.push(b'*');
    } else {
        line.extend(record.quality_scores.iter().map(|score| score.saturating_add(b'!')));
    }
    write_optional_fields(record.tags, line)?;
    line.push(b'\n');
    Ok(())
}

/// Appends numbers between tabs.
fn put_numbers(numbers: &[i64], line: &mut Vec<u8>) {
    line.push(b'\t');
    for number in numbers {
        put_integer(*number, line);
        line.push(b'\t');
    }
}

/// Appends the optional fields of a record, given as BAM stores them, each behind a tab.
///
/// # Errors
///
/// If they are malformed, which no codec lets pass.
pub fn write_optional_fields(tags: &[u8], line: &mut Vec<u8>) -> io::Result<()> {
    for tag in tag::tags(tags) {
        line.push(b'\t');
        optional_field::write(&tag.map_err(io::Error::other)?, line)?;
    }
    Ok(())
}

fn write_bases(record: &Record<'_>, line: &mut Vec<u8>) {
    match record.base_count {
        0 => line.push(b'*'),
        _ => put_letters(record, line),
    }
}

/// Appends the bases of a record as letters.
pub(crate) fn put_letters(record: &Record<'_>, out: &mut Vec<u8>) {
    #[expect(clippy::indexing_slicing, reason = "evaluated by the compiler")]
    const PAIRS: [[u8; 2]; 256] = {
        let letters = *b"=ACMGRSVTWYHKDBN";
        let mut pairs = [[0; 2]; 256];
        let mut pair = 0;
        while pair < 256 {
            pairs[pair] = [letters[pair >> 4], letters[pair & 15]];
            pair += 1;
        }
        pairs
    };
    let start = out.len();
    out.resize(start + record.bases.len() * 2, 0);
    let (letters, _) = out.get_mut(start..).unwrap_or_default().as_chunks_mut::<2>();
    for (letters, &pair) in letters.iter_mut().zip(record.bases) {
        *letters = PAIRS.get(usize::from(pair)).copied().unwrap_or_default();
    }
    out.truncate(start + record.base_count as usize);
}
