//! UCSC chain files, read as BEDPE: a line for each block that is aligned without a gap.
//!
//! Both intervals are on the forward strand. The name is the number of the chain in the file.

use std::io::{self, Read};

use super::{LINE_BYTES_MAX, is_comment};
use crate::byte_stream::ByteStream;

/// Whether a text begins with the header of a chain.
pub(crate) fn is_chain(first: &[u8]) -> bool {
    let line = first.split(|byte| *byte == b'\n').find(|line| !is_comment(line));
    line.and_then(|line| Chain::parse(std::str::from_utf8(line).ok()?, 0)).is_some()
}

/// One of the two sequences of a chain, with the part that is not yet read.
struct Side {
    contig: String,
    length: u64,
    is_reversed: bool,
    next: u64,
    end: u64,
}

impl Side {
    fn parse([contig, length, strand, next, end]: [&str; 5]) -> Option<Self> {
        let (length, next, end) = (length.parse().ok()?, next.parse().ok()?, end.parse().ok()?);
        let side = Self { contig: contig.to_owned(), length, is_reversed: strand == "-", next, end };
        (matches!(strand, "+" | "-") && next <= end && end <= length).then_some(side)
    }

    /// Returns the columns of the next bases, and skips a gap after them.
    fn take(&mut self, bases: u64, gap: u64) -> Option<String> {
        let (start, end) = (self.next, self.next.checked_add(bases)?);
        self.next = end.checked_add(gap).filter(|next| *next <= self.end)?;
        let (start, end) =
            if self.is_reversed { (self.length - end, self.length - start) } else { (start, end) };
        Some(format!("{}\t{start}\t{end}", self.contig))
    }
}

struct Chain {
    number: u64,
    score: f64,
    from: Side,
    to: Side,
}

impl Chain {
    fn parse(line: &str, number: u64) -> Option<Self> {
        let words: Vec<&str> = line.split_ascii_whitespace().collect();
        let (&["chain", score], rest) = words.split_first_chunk()? else { return None };
        let (from, rest) = rest.split_first_chunk()?;
        let (from, to) =
            (Side::parse(*from).filter(|from| !from.is_reversed)?, Side::parse(*rest.first_chunk()?)?);
        Some(Self { number, score: score.parse().ok()?, from, to })
    }

    /// Returns the BEDPE of a block, and whether it is the last one.
    fn block(&mut self, line: &str) -> Option<(String, bool)> {
        let numbers: Vec<u64> =
            line.split_ascii_whitespace().map(|word| word.parse().ok()).collect::<Option<_>>()?;
        let (bases, gaps) = match numbers[..] {
            [bases] => (bases, [0, 0]),
            [bases, from, to] => (bases, [from, to]),
            _ => return None,
        };
        let (from, to, is_last) =
            (self.from.take(bases, gaps[0])?, self.to.take(bases, gaps[1])?, numbers.len() == 1);
        let strand = if self.to.is_reversed { '-' } else { '+' };
        let is_whole = !is_last || (self.from.next, self.to.next) == (self.from.end, self.to.end);
        is_whole.then(|| (format!("{from}\t{to}\t{}\t{}\t+\t{strand}\n", self.number, self.score), is_last))
    }
}

/// The blocks of a chain file.
pub(super) struct Blocks {
    bytes: ByteStream,
    lines: u64,
    chains: u64,
    chain: Option<Chain>,
    unread: io::Cursor<Vec<u8>>,
}

impl Blocks {
    pub(super) fn new(bytes: ByteStream) -> Self {
        Self { bytes, lines: 0, chains: 0, chain: None, unread: io::Cursor::default() }
    }

    fn next(&mut self) -> io::Result<Option<String>> {
        let wrong =
            |line, reason| io::Error::new(io::ErrorKind::InvalidData, format!("line {line}: {reason}"));
        while let Some(line) = self.bytes.line(LINE_BYTES_MAX).map_err(io::Error::other)? {
            self.lines += 1;
            if is_comment(line) {
                continue;
            }
            let line = String::from_utf8_lossy(line);
            let Some(chain) = &mut self.chain else {
                self.chains += 1;
                self.chain = Some(
                    Chain::parse(&line, self.chains)
                        .ok_or_else(|| wrong(self.lines, "invalid header of a chain"))?,
                );
                continue;
            };
            let (block, is_last) =
                chain.block(&line).ok_or_else(|| wrong(self.lines, "the block does not fit its chain"))?;
            self.chain.take_if(|_| is_last);
            return Ok(Some(block));
        }
        self.chain.as_ref().map_or(Ok(None), |_| Err(wrong(self.lines, "the file ends within a chain")))
    }
}

impl Read for Blocks {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        if self.unread.position() == self.unread.get_ref().len() as u64 {
            let mut text = String::new();
            while text.len() < 64 << 10
                && let Some(block) = self.next()?
            {
                text.push_str(&block);
            }
            self.unread = io::Cursor::new(text.into_bytes());
        }
        self.unread.read(out)
    }
}
