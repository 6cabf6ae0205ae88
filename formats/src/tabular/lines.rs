//! Prepares the lines of a tabular text for the CSV reader. Each line stays one line, so that errors keep their numbers.
//!
//! Comments and other sections are emptied, columns aligned by spaces get tabs, and a quote that is only a character of
//! a TSV cell is escaped: the reader would take all rows up to the next quote for one cell.

use std::{
    io::{self, BufRead, Read},
    sync::Arc,
};

use memchr::{memchr, memchr_iter, memmem, memrchr};

use super::Dialect;
use crate::{FormatError, batches::BATCH_BYTES};

/// The longest row; it is held in memory several times.
const ROW_BYTES_MAX: usize = 64 << 20;

pub(super) struct Lines<R> {
    text: R,
    file: Arc<str>,
    pub(super) dialect: Dialect,
    /// The line after the current one; empty at the end of the text.
    next: Vec<u8>,
    line: Vec<u8>,
    number: u64,
    /// The line on which an open quote began, and the bytes since.
    open_quote: Option<(u64, usize)>,
    has_begun: bool,
    is_in_section: bool,
}

/// The quotes of a line, as the CSV reader takes them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Quotes {
    Closed,
    /// A quoted cell continues on the next line.
    Open,
    /// Text follows the quote that closes a cell of an earlier line.
    Broken,
}

impl<R: BufRead> Lines<R> {
    pub(super) fn new(text: R, file: Arc<str>, dialect: Dialect) -> Self {
        let (next, line) = (Vec::new(), Vec::new());
        let is_in_section = dialect.section.is_none();
        Self { text, file, dialect, next, line, number: 0, open_quote: None, has_begun: false, is_in_section }
    }

    fn error(&self, line: u64, reason: &str) -> io::Error {
        let (file, reason) = (Arc::clone(&self.file), format!("line {line}: {reason}"));
        io::Error::other(FormatError::Container { file, place: "text", offset: None, reason })
    }

    fn advance(&mut self) -> io::Result<()> {
        std::mem::swap(&mut self.line, &mut self.next);
        self.next.clear();
        let room = ROW_BYTES_MAX.saturating_sub(self.open_quote.map_or(0, |(_, bytes)| bytes));
        if self.text.by_ref().take(room as u64 + 1).read_until(self.dialect.line_end, &mut self.next)? > room
        {
            let line = self.open_quote.map_or(self.number + 1, |(line, _)| line);
            return Err(self.error(line, &format!("a row is limited to {} MiB", ROW_BYTES_MAX >> 20)));
        }
        Ok(())
    }

    /// Appends the next line to `out`; returns false at the end.
    fn prepare(&mut self, out: &mut Vec<u8>) -> io::Result<bool> {
        if self.number == 0 {
            self.advance()?;
        }
        self.number += 1;
        self.advance()?;
        let Dialect { delimiter, line_end, .. } = self.dialect;
        if self.line.is_empty() {
            return self
                .open_quote
                .map_or(Ok(false), |(line, _)| Err(self.error(line, "a quote is not closed")));
        }
        // A single empty cell is then one in quotes, which is a row.
        let is_blank = self.dialect.columns == 1 && self.line.trim_ascii().is_empty();
        if self.open_quote.is_none() && (is_blank || self.is_left_out()) {
            out.extend([delimiter, line_end]);
            return Ok(true);
        }
        self.has_begun |= !self.line.trim_ascii().is_empty();
        if self.dialect.is_spaced && self.open_quote.is_none() {
            self.line = with_tabs(&self.line, line_end);
        }
        if self.open_quote.is_none() && memchr(b'"', &self.line).is_none() {
            out.extend_from_slice(&self.line);
            return Ok(true);
        }
        let quotes = quotes(&self.line, delimiter, self.open_quote.is_some());
        if self.open_quote.is_none() && self.is_whole_row(&self.line) {
            // Only a cell of the last column can continue, and then on a line with fewer tabs.
            if quotes == Quotes::Closed || self.next.is_empty() || self.is_whole_row(&self.next) {
                escape_quotes(&self.line, out);
                return Ok(true);
            }
        }
        let (first, bytes) = self.open_quote.unwrap_or((self.number, 0));
        if quotes == Quotes::Broken {
            return Err(self.error(first, "a quote is not closed"));
        }
        self.open_quote = (quotes == Quotes::Open).then_some((first, bytes + self.line.len()));
        out.extend_from_slice(&self.line);
        Ok(true)
    }

    /// Whether the current line is a comment, or belongs to another section.
    fn is_left_out(&mut self) -> bool {
        if let Some(section) = self.dialect.section.filter(|title| self.line.first() == title.first()) {
            self.is_in_section = self.line.starts_with(section);
            return true;
        }
        let is_text = || {
            self.dialect.columns > 1
                && !self.dialect.is_spaced
                && !self.line.contains(&self.dialect.delimiter)
        };
        let is_comment = match self.has_begun {
            false => self.line.starts_with(b"##") || self.line.starts_with(b"#") && is_text(),
            true => self.line.starts_with(b"# ") && is_text(),
        };
        !self.is_in_section || is_comment
    }

    /// Whether a line of a TSV has the tabs of one row.
    fn is_whole_row(&self, line: &[u8]) -> bool {
        let Dialect { delimiter, columns, .. } = self.dialect;
        delimiter == b'\t' && columns > 1 && memchr_iter(b'\t', line).count() + 1 == columns
    }

    /// Returns the number of lines so far, and the text of about so many further rows; none at the end.
    pub(super) fn cut(&mut self, rows: usize) -> io::Result<(u64, Vec<u8>)> {
        let (before, mut out) = (self.number, Vec::with_capacity(1 << 20));
        loop {
            // An empty row gets its warning from the next one, so a part rather ends with a value.
            let is_blank =
                |byte: &u8| byte.is_ascii_whitespace() || [b'"', self.dialect.delimiter].contains(byte);
            let is_full = |rows: usize| self.number - before >= rows as u64;
            if self.open_quote.is_none()
                && (out.len() >= BATCH_BYTES
                    || is_full(2 * rows)
                    || is_full(rows) && !self.line.iter().all(is_blank))
            {
                return Ok((before, out));
            }
            self.pass_buffered(&mut out, (rows as u64).saturating_sub(self.number - before))?;
            if !self.prepare(&mut out)? {
                return Ok((before, out));
            }
        }
    }

    /// Appends the lines at hand that need no preparation, all at once; fewer than `lines_max`.
    fn pass_buffered(&mut self, out: &mut Vec<u8>, lines_max: u64) -> io::Result<()> {
        let Dialect { line_end, columns: 2.., section: None, is_spaced: false, .. } = self.dialect else {
            return Ok(());
        };
        if !self.has_begun
            || self.open_quote.is_some()
            || self.next.last() != Some(&line_end)
            || self.next.starts_with(b"#")
            || memchr(b'"', &self.next).is_some()
        {
            return Ok(());
        }
        let mut lines = self.text.fill_buf()?;
        lines = lines.split_at(memchr(b'"', lines).unwrap_or(lines.len())).0;
        lines = lines.split_at(memmem::find(lines, b"# ").unwrap_or(lines.len())).0;
        let (all, most) = (memchr_iter(line_end, lines).count(), lines_max.saturating_sub(2) as usize);
        let last = if all <= most {
            memrchr(line_end, lines)
        } else {
            memchr_iter(line_end, lines).take(most).last()
        };
        let Some(last) = last else { return Ok(()) };
        out.extend_from_slice(&self.next);
        out.extend_from_slice(lines.split_at(last + 1).0);
        self.number += 1 + all.min(most) as u64;
        self.text.consume(last + 1);
        self.advance()
    }
}

fn quotes(line: &[u8], delimiter: u8, is_continued: bool) -> Quotes {
    let (mut is_open, mut is_earlier, mut is_start) = (is_continued, is_continued, true);
    let mut bytes = line.iter().copied().peekable();
    while let Some(byte) = bytes.next() {
        if !is_open {
            (is_open, is_start) = (is_start && byte == b'"', byte == delimiter);
        } else if byte == b'"' && bytes.next_if_eq(&b'"').is_none() {
            if is_earlier
                && bytes.peek().is_some_and(|next| *next != delimiter && !next.is_ascii_whitespace())
            {
                return Quotes::Broken;
            }
            (is_open, is_earlier, is_start) = (false, false, false);
        }
    }
    if is_open { Quotes::Open } else { Quotes::Closed }
}

/// Writes a line of a TSV so that a cell keeps its quotes, unless they enclose it.
fn escape_quotes(line: &[u8], out: &mut Vec<u8>) {
    for piece in line.split_inclusive(|byte| *byte == b'\t') {
        let (cell, end) = piece.split_at(piece.trim_ascii_end().len());
        let inner = cell.strip_prefix(b"\"").and_then(|rest| rest.strip_suffix(b"\""));
        let is_enclosed = inner.is_some_and(|inner| {
            inner.chunk_by(|a, b| a == b).all(|run| run.first() != Some(&b'"') || run.len() % 2 == 0)
        });
        if is_enclosed || !cell.starts_with(b"\"") {
            out.extend_from_slice(piece);
            continue;
        }
        out.push(b'"');
        out.extend(cell.iter().flat_map(|byte| std::iter::repeat_n(*byte, 1 + usize::from(*byte == b'"'))));
        out.push(b'"');
        out.extend_from_slice(end);
    }
}

/// Returns a line with one tab for each run of whitespace between its cells.
pub(super) fn with_tabs(line: &[u8], line_end: u8) -> Vec<u8> {
    let (mut out, mut is_quoted) = (Vec::with_capacity(line.len()), false);
    for &byte in line.trim_ascii() {
        let is_start = out.last().is_none_or(|last| *last == b'\t');
        if byte == b'"' && (is_quoted || is_start || out.last() == Some(&b'"')) {
            is_quoted = !is_quoted;
        }
        match byte {
            b' ' | b'\t' if !is_quoted => out.extend((!is_start).then_some(b'\t')),
            _ => out.push(byte),
        }
    }
    out.push(line_end);
    out
}
