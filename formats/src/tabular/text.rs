//! The rows of a text whose cells a character divides.

use std::{
    io::{self, BufReader, Cursor, Read},
    sync::Arc,
};

use super::{
    Dialect,
    cells::Cells,
    lines::Lines,
    rows::{Findings, Row},
};
use crate::{
    Fault, Format, FormatError, OpenOptions, ReadOptions,
    byte_stream::{ByteStream, Compression},
    source::Input,
    text::from_windows_1252,
};

/// Bytes that tell the form of a tabular file.
const LOOKED_AT_BYTES: usize = 1 << 20;
/// The most line breaks within a cell; more mean that a quote is not closed.
const LINES_OF_CELL_MAX: usize = 1000;

pub(super) type TextLines = Lines<BufReader<Box<dyn Read + Send>>>;

/// Reads the rows of a part of a text.
pub(super) struct TextRows {
    dialect: Dialect,
    /// The number of lines before the part.
    before: u64,
    /// The text, until the reader takes it.
    bytes: Vec<u8>,
    reader: Option<Box<csv::Reader<Cursor<Vec<u8>>>>>,
    record: csv::ByteRecord,
}

/// The text of a file; an error of the file is within that of the reader.
struct Text(ByteStream);

impl Read for Text {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(io::Error::other)
    }
}

/// Opens a text; also returns its form.
pub(super) fn open(
    input: Input,
    compression: Compression,
    (options, read): (&OpenOptions, &ReadOptions),
) -> Result<(TextLines, Dialect), FormatError> {
    let mut stream = ByteStream::new(input, compression, options.threads)?;
    let first = stream.take(LOOKED_AT_BYTES)?.to_vec();
    let detected = || Dialect::detect(&first).or_else(|| Dialect::detect_one_column(&first));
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
    let text: Box<dyn Read + Send> = Box::new(Cursor::new(first).chain(Text(stream)));
    Ok((Lines::new(BufReader::with_capacity(1 << 16, text), file, dialect), dialect))
}

impl TextRows {
    /// Takes about so many rows of a text, if it has more.
    pub(super) fn cut(
        lines: &mut TextLines,
        rows: usize,
        file: &Arc<str>,
    ) -> Result<Option<Self>, FormatError> {
        let (before, bytes) = lines.cut(rows).map_err(|error| failed(error.into(), file))?;
        Ok((!bytes.is_empty()).then(|| Self {
            dialect: lines.dialect,
            before,
            bytes,
            reader: None,
            record: csv::ByteRecord::new(),
        }))
    }

    /// Returns all cells, if no row is read yet and [all are plain](Cells::from_plain).
    pub(super) fn plain_cells(&mut self) -> Option<Cells> {
        Cells::from_plain(std::mem::take(&mut self.bytes), self.before, self.dialect)
            .map_err(|bytes| self.bytes = bytes)
            .ok()
    }

    /// Reads the next row; returns false at the end.
    pub(super) fn next(&mut self, row: &mut Row, findings: &mut Findings) -> Result<bool, FormatError> {
        let reader = self.reader.get_or_insert_with(|| {
            Box::new(self.dialect.reader(Cursor::new(std::mem::take(&mut self.bytes))))
        });
        let is_more = reader.read_byte_record(&mut self.record);
        if !is_more.map_err(|error| failed(error, &findings.file))? {
            return Ok(false);
        }
        row.line = self.before + self.record.position().map_or(0, csv::Position::line);
        findings.at(row.line);
        row.cells.resize(self.record.len(), String::new());
        let last = self.record.len().saturating_sub(1);
        for (index, (bytes, cell)) in self.record.iter().zip(&mut row.cells).enumerate() {
            let bytes = bytes.strip_suffix(b"\r").filter(|_| index == last).unwrap_or(bytes);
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
                    findings.warn("encoding", || Fault::new("text", reason))?;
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
