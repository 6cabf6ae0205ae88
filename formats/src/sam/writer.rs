//! Writes SAM text, byte for byte as `samtools view -h --no-PG` prints it.

use std::io::{self, Write};

use genomdb_genome::{
    ContigId, Contigs,
    alignment::{Record, tag},
    put_integer,
};
use genomdb_kernels::{append, unpack_bases};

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
    append(if record.name.is_empty() { b"*" } else { record.name }, line);
    put_numbers(&[record.flag.into()], line);
    append(record.contig.map_or(Ok(&b"*"[..]), &contig)?, line);
    put_numbers(&[record.start + 1, record.mapping_quality.into()], line);
    for operation in record.cigar.operations() {
        put_integer(operation.length.into(), line);
        line.push(operation.kind.letter() as u8);
    }
    append(if record.cigar.as_bytes().is_empty() { b"*\t" } else { b"\t" }, line);
    let mate: &[u8] = match record.mate_contig {
        None => b"*",
        mate if mate == record.contig => b"=",
        Some(mate) => contig(mate)?,
    };
    append(mate, line);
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
#[inline(always)]
fn put_numbers(numbers: &[i64], line: &mut Vec<u8>) {
    line.push(b'\t');
    for number in numbers {
        put_integer(*number, line);
        line.push(b'\t');
    }
}

/// Appends the optional fields of a record, given as BAM stores them, each after a tab.
///
/// # Errors
///
/// If they are malformed, which no codec lets pass.
pub fn write_optional_fields(mut tags: &[u8], line: &mut Vec<u8>) -> io::Result<()> {
    // Most fields are small numbers and strings.
    loop {
        tags = match *tags {
            [a, b, b'C', number, ref rest @ ..] => {
                line.extend_from_slice(&[b'\t', a, b, b':', b'i', b':']);
                put_integer(number.into(), line);
                rest
            }
            [a, b, b'A', letter, ref rest @ ..] => {
                line.extend_from_slice(&[b'\t', a, b, b':', b'A', b':', letter]);
                rest
            }
            [a, b, b'Z', ref rest @ ..] if let Some(end) = genomdb_kernels::find(rest, 0) => {
                line.extend_from_slice(&[b'\t', a, b, b':', b'Z', b':']);
                genomdb_kernels::append_range(rest, 0..end, line);
                rest.split_at(end + 1).1
            }
            _ => break,
        };
    }
    for tag in tag::tags(tags) {
        line.push(b'\t');
        optional_field::write(&tag.map_err(io::Error::other)?, line)?;
    }
    Ok(())
}

fn write_bases(record: &Record<'_>, line: &mut Vec<u8>) {
    match record.base_count {
        0 => line.push(b'*'),
        _ => put_bases(record, line),
    }
}

/// Appends the bases of a record as characters.
pub(crate) fn put_bases(record: &Record<'_>, out: &mut Vec<u8>) {
    let end = out.len() + record.base_count as usize;
    unpack_bases(record.bases, out);
    out.truncate(end);
}
