//! The locations of the sequences in a FASTA file, from its `.fai` or from one pass over the file.

use std::{
    io::{self, BufRead, Write as _},
    ops::Range,
};

use crate::text;

/// The names and locations of the sequences, in the order of the file.
#[derive(Debug, Default)]
pub(super) struct FastaIndex(Vec<(Vec<u8>, FaiRecord)>);

/// The location of one sequence: a line of a `.fai`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct FaiRecord {
    /// Bases.
    pub(super) length: u64,
    /// Byte of the first base.
    offset: u64,
    /// Bases in a line.
    line_bases: u64,
    /// Bytes in a line, with its end.
    line_bytes: u64,
    /// Whether lines other than the last differ in length, so that a base cannot be found by its number.
    pub(super) irregular: bool,
}

impl FaiRecord {
    /// Returns the location of a sequence in a file that is one line of bases.
    pub(super) fn single_line(length: u64) -> Self {
        let line = length.max(1);
        Self { length, offset: 0, line_bases: line, line_bytes: line, irregular: false }
    }

    /// Returns the bytes of the file that hold a range of bases.
    pub(super) fn bytes(&self, bases: Range<u64>) -> Option<(u64, u64)> {
        if bases.is_empty() {
            return Some((self.offset, self.offset));
        }
        let byte = |base: u64| {
            let lines = base.checked_div(self.line_bases)?.checked_mul(self.line_bytes)?;
            self.offset.checked_add(lines)?.checked_add(base.checked_rem(self.line_bases)?)
        };
        Some((byte(bases.start)?, byte(bases.end - 1)?.checked_add(1)?))
    }
}

impl FastaIndex {
    /// Returns the names and locations. The first sequence of a name comes last, so that a map keeps it.
    pub(super) fn into_entries(self) -> impl Iterator<Item = (Vec<u8>, FaiRecord)> {
        self.0.into_iter().rev()
    }

    /// Parses a `.fai`: name, length, offset, bases and bytes of a line.
    pub(super) fn parse(bytes: &[u8]) -> Result<Self, String> {
        let mut index = Self::default();
        let bytes = text::unmarked(bytes);
        for (number, line) in (1..).zip(bytes.split(|&byte| byte == b'\n')) {
            let line = line.trim_ascii_end();
            if line.is_empty() {
                continue;
            }
            let (name, record) = parse_line(line).ok_or_else(|| format!("line {number} is malformed"))?;
            index.0.push((name.to_vec(), record));
        }
        Ok(index)
    }

    /// Reads a FASTA file once, from its byte `offset` on.
    pub(super) fn scan(mut reader: impl BufRead, offset: u64) -> io::Result<Self> {
        let mut scan = FastaScan { offset, ..FastaScan::default() };
        loop {
            let buffer = reader.fill_buf()?;
            if buffer.is_empty() {
                return Ok(scan.end());
            }
            let length = buffer.len();
            scan.feed(buffer);
            reader.consume(length);
        }
    }
}

fn parse_line(line: &[u8]) -> Option<(&[u8], FaiRecord)> {
    let mut fields = line.split(|&byte| byte == b'\t');
    let name = fields.next()?;
    let mut number = || std::str::from_utf8(fields.next()?).ok()?.parse::<u64>().ok();
    let (length, offset, line_bases, line_bytes) = (number()?, number()?, number()?, number()?);
    let sound = line_bytes >= line_bases && (line_bases > 0 || length == 0);
    sound.then_some((name, FaiRecord { length, offset, line_bases, line_bytes, irregular: false }))
}

/// A pass over the text of a FASTA, which finds the locations of its sequences.
#[derive(Debug, Default)]
pub struct FastaScan {
    index: FastaIndex,
    /// Bytes before the current line.
    offset: u64,
    /// The current line: whether it is a header, its name so far, how long it is, how it ends.
    is_header: bool,
    name: Vec<u8>,
    name_ended: bool,
    line_bytes: u64,
    last_byte: u8,
    sequence: Option<(Vec<u8>, FaiRecord)>,
    /// Whether a line was shorter than the first: it must be the last.
    short_line: bool,
}

/// The most bytes of a name; no header of SAM can hold a longer one.
const NAME_BYTES_MAX: usize = 1 << 16;

impl FastaScan {
    /// Takes the next bytes of the text.
    pub fn feed(&mut self, text: &[u8]) {
        let mut rest = text;
        while let Some(end) = rest.iter().position(|&byte| byte == b'\n') {
            let (line, tail) = rest.split_at(end);
            self.part_of_line(line);
            self.end_line(true);
            rest = tail.get(1..).unwrap_or_default();
        }
        self.part_of_line(rest);
    }

    fn end(mut self) -> FastaIndex {
        self.end_line(false);
        self.end_sequence();
        self.index
    }

    /// Returns the index as `samtools faidx` writes it.
    ///
    /// # Errors
    ///
    /// With the reason for which the file cannot have one.
    pub fn into_fai(self) -> Result<Vec<u8>, &'static str> {
        let mut out = Vec::new();
        for (name, FaiRecord { length, offset, line_bases, line_bytes, irregular }) in self.end().0 {
            if irregular {
                return Err("the lines of a sequence differ in length");
            }
            out.extend(name);
            // Writing to a vector does not fail.
            let _written = writeln!(out, "\t{length}\t{offset}\t{line_bases}\t{line_bytes}");
        }
        Ok(out)
    }

    fn part_of_line(&mut self, part: &[u8]) {
        let Some((&first, &last)) = part.first().zip(part.last()) else { return };
        let mut rest = part;
        if self.line_bytes == 0 {
            self.is_header = first == b'>';
            if self.is_header {
                self.name.clear();
                self.name_ended = false;
                rest = part.get(1..).unwrap_or_default();
            }
        }
        if self.is_header && !self.name_ended {
            let end = rest.iter().position(u8::is_ascii_whitespace);
            self.name_ended = end.is_some();
            let room = NAME_BYTES_MAX.saturating_sub(self.name.len());
            let name = rest.get(..end.unwrap_or(rest.len()).min(room)).unwrap_or_default();
            self.name.extend_from_slice(name);
        }
        self.line_bytes += part.len() as u64;
        self.last_byte = last;
    }

    fn end_line(&mut self, newline: bool) {
        let bytes = self.line_bytes + u64::from(newline);
        let bases = self.line_bytes - u64::from(self.line_bytes > 0 && self.last_byte == b'\r');
        self.offset += bytes;
        self.line_bytes = 0;
        if std::mem::take(&mut self.is_header) {
            self.end_sequence();
            self.sequence =
                Some((self.name.clone(), FaiRecord { offset: self.offset, ..FaiRecord::default() }));
            return;
        }
        let Some((_, record)) = &mut self.sequence else { return };
        if bases > 0 && self.short_line || record.line_bases > 0 && bases > record.line_bases {
            record.irregular = true;
        }
        if record.line_bases == 0 && bases > 0 {
            (record.line_bases, record.line_bytes) = (bases, bytes);
        } else if bases < record.line_bases || bytes != record.line_bytes {
            self.short_line = true;
        }
        record.length += bases;
    }

    fn end_sequence(&mut self) {
        self.short_line = false;
        self.index.0.extend(self.sequence.take());
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use super::*;

    #[test]
    fn scans_lines_of_any_kind() {
        let text = b">a first\nACGT\nACGT\nAC\n>b\r\nAC\r\nAC\r\n\r\n>c\nACG\nA\nACG\n>d\n>e\nAC";
        for capacity in [1, 3, 1000] {
            let reader = io::BufReader::with_capacity(capacity, &text[..]);
            let index: HashMap<_, _> = FastaIndex::scan(reader, 0).unwrap().into_entries().collect();
            let expected = [("a", 10, 9, 4, 5, false), ("b", 4, 26, 2, 4, false), ("c", 7, 39, 3, 4, true)];
            for (name, length, offset, line_bases, line_bytes, irregular) in expected {
                let record = FaiRecord { length, offset, line_bases, line_bytes, irregular };
                assert_eq!(index.get(name.as_bytes()), Some(&record), "{name}");
            }
            assert_eq!(index[&b"d"[..]].length, 0);
            assert_eq!(index[&b"e"[..]].bytes(0..2), Some((text.len() as u64 - 2, text.len() as u64)));
        }
    }

    #[test]
    fn an_index_is_that_of_samtools() {
        let fai = |text: &str| {
            let mut scan = FastaScan::default();
            text.as_bytes().chunks(3).for_each(|part| scan.feed(part));
            scan.into_fai().map(|index| String::from_utf8(index).unwrap())
        };
        assert_eq!(fai(">b 1\nACGT\nAC\n>a\nAC\n").unwrap(), "b\t6\t5\t4\t5\na\t2\t16\t2\t3\n");
        assert!(fai(">a\nAC\nACG\n").is_err());
    }

    #[test]
    fn an_index_reads_the_same_however_it_was_saved() {
        let expected = FastaIndex::parse(b"a\t6\t5\t4\t5\n").unwrap().0;
        assert_eq!(expected[0].1.bytes(0..6), Some((5, 12)));
        for text in
            [&b"\xef\xbb\xbfa\t6\t5\t4\t5 \r\n\r\n"[..], b"\xff\xfea\0\t\x006\0\t\x005\0\t\x004\0\t\x005\0"]
        {
            assert_eq!(FastaIndex::parse(text).unwrap().0, expected);
        }
    }

    #[test]
    fn refuses_a_malformed_index() {
        for text in ["a\t6\t5\t4\n", "a\t6\t5\t0\t1\n", "a\t6\t5\t4\t3\n", "a\tx\t5\t4\t5\n"] {
            assert!(FastaIndex::parse(text.as_bytes()).is_err(), "{text}");
        }
    }
}
