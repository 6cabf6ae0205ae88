//! The rows of a text whose cells a character divides.

use std::{
    io::{self, BufReader, Cursor, Read},
    sync::Arc,
};

use super::{
    Dialect,
    lines::Lines,
    rows::{Findings, Row},
};
use crate::{
    Fault, Format, FormatError, OpenOptions, ReadOptions,
    byte_stream::{ByteStream, Compression},
    source::Input,
    text::from_windows_1252,
};

/// Bytes that tell the form of a sheet.
const LOOKED_AT_BYTES: usize = 1 << 20;
/// The most line breaks within a cell; more mean that a quote is not closed.
const LINES_OF_CELL_MAX: usize = 1000;

/// Reads the rows of a text.
pub(super) struct TextRows {
    reader: csv::Reader<Box<dyn Read + Send>>,
    record: csv::ByteRecord,
}

/// The text of a file; an error of the file is within that of the reader.
struct Text(ByteStream);

impl Read for Text {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(io::Error::other)
    }
}

impl TextRows {
    /// Opens a text; also returns its form.
    pub(super) fn open(
        input: Input,
        compression: Compression,
        (options, read): (&OpenOptions, &ReadOptions),
    ) -> Result<(Self, Dialect), FormatError> {
        let mut stream = ByteStream::new(input, compression, options.threads)?;
        let first = stream.take(LOOKED_AT_BYTES)?.to_vec();
        let detected = || Dialect::of(&first).or_else(|| Dialect::of_one_column(&first));
        let dialect = match (read.delimiter, read.format) {
            (Some(delimiter), _) => Dialect::with_delimiter(&first, delimiter),
            (None, Some(Format::Tsv)) => Dialect::with_delimiter(&first, b'\t'),
            (None, Some(Format::Csv)) => detected().or_else(|| Dialect::with_delimiter(&first, b',')),
            _ => detected(),
        };
        let Some(dialect) = dialect else {
            let (file, found) =
                (stream.file().clone(), "found text whose lines have no columns in common".into());
            return Err(FormatError::UnknownFormat { file, found });
        };
        let file = Arc::clone(stream.file());
        let text = BufReader::with_capacity(1 << 16, Cursor::new(first).chain(Text(stream)));
        let text: Box<dyn Read + Send> = Box::new(Lines::new(text, file, dialect));
        Ok((Self { reader: dialect.reader(text), record: csv::ByteRecord::new() }, dialect))
    }

    /// Reads the next row; returns false at the end.
    pub(super) fn next(&mut self, row: &mut Row, findings: &mut Findings) -> Result<bool, FormatError> {
        let is_more = self.reader.read_byte_record(&mut self.record);
        if !is_more.map_err(|error| failed(error, &findings.file))? {
            return Ok(false);
        }
        row.line = self.record.position().map_or(0, csv::Position::line);
        findings.at(row.line);
        row.cells.resize(self.record.len(), String::new());
        let last = self.record.len().saturating_sub(1);
        for (place, (bytes, cell)) in self.record.iter().zip(&mut row.cells).enumerate() {
            let bytes = bytes.strip_suffix(b"\r").filter(|_| place == last).unwrap_or(bytes);
            if bytes.len() > LINES_OF_CELL_MAX
                && memchr::memchr_iter(b'\n', bytes).count() > LINES_OF_CELL_MAX
            {
                return Err(findings.wrong("a quote is not closed".into()));
            }
            cell.clear();
            match std::str::from_utf8(bytes) {
                Ok(text) => cell.push_str(text),
                Err(_) => {
                    cell.push_str(&from_windows_1252(bytes));
                    let reason = format!("it is not UTF-8, and read as Windows-1252: `{cell}`");
                    findings.slip("encoding", || Fault::new("text", reason))?;
                }
            }
        }
        Ok(true)
    }
}

fn failed(error: csv::Error, file: &Arc<str>) -> FormatError {
    let file = Arc::clone(file);
    match error.into_kind() {
        csv::ErrorKind::Io(error) => match error.downcast::<FormatError>() {
            Ok(error) => error,
            Err(source) => FormatError::Io { file, source },
        },
        // A reader of bytes with rows of any length finds no other mistakes.
        other => FormatError::Io { file, source: io::Error::other(format!("{other:?}")) },
    }
}
