//! SAM text (SAM v1 § 1): read as htslib reads it, written as `samtools view -h` prints it.

mod number;
mod optional_field;
mod record;
mod salvage;
mod writer;

use std::sync::Arc;

use genomdb_genome::alignment::Records;

use crate::{
    Fault, FormatError, Header, RecordLocation,
    byte_stream::ByteStream,
    error::printable,
    rejected::{Findings, readable},
    warning::Warnings,
};

#[expect(deprecated)]
pub use crate::compat::read_lines;
pub(crate) use optional_field::parse as parse_optional_field;
pub(crate) use record::{Numbers, Parser};
pub use writer::{Writer, write_optional_fields};
pub(crate) use writer::{line_of, put_bases};

/// The longest line; a line is held in memory as a whole.
const LINE_BYTES_MAX: usize = 1 << 30;

/// Reads SAM records.
pub(crate) struct Reader {
    file: Arc<str>,
    bytes: ByteStream,
    /// How many records have been read.
    record: u64,
    parser: record::Parser,
}

impl Reader {
    pub(crate) fn open(
        mut bytes: ByteStream,
        warnings: &mut Warnings,
    ) -> Result<(Header, Self), FormatError> {
        let mut text = Vec::new();
        while bytes.peek()? == Some(b'@') {
            text.extend_from_slice(bytes.line(LINE_BYTES_MAX)?.unwrap_or_default());
            text.push(b'\n');
        }
        for (number, line) in (1..).zip(text.split(|&byte| byte == b'\n')) {
            let wrong = |reason| {
                let (file, line) = (bytes.file().clone(), Some(number));
                Err(FormatError::Header { file, line, reason })
            };
            if line.contains(&0) {
                return wrong("it holds a NUL".into());
            }
            // The line may be a read whose name begins with `@`, which must not be lost among header lines.
            if !line.is_empty() && !is_header_line(line) {
                let code = line.split(|&byte| byte == b'\t').next().unwrap_or_default();
                return wrong(format!("`{}` is not @HD, @SQ, @RG, @PG or @CO", printable(code)));
            }
        }
        let header = Header::parse(bytes.file(), text, warnings)?;
        let file = Arc::clone(bytes.file());
        Ok((header, Self { file, bytes, record: 0, parser: record::Parser::default() }))
    }

    pub(crate) fn breaks_off(&self) -> bool {
        self.bytes.breaks_off()
    }

    /// Reads a line; returns false at the end.
    pub(crate) fn read(
        &mut self,
        header: &Header,
        records: &mut Records,
        findings: &mut Findings,
    ) -> Result<bool, FormatError> {
        let (file, number) = (&self.file, self.record + 1);
        findings.warnings.at(RecordLocation::Record(number));
        let line = match self.bytes.line(LINE_BYTES_MAX) {
            Ok(Some(line)) => line,
            Ok(None) => return Ok(false),
            Err(error) => return findings.cut(error, number).map(|()| true),
        };
        if line.is_empty() {
            let empty = || FormatError::record(file, number, None, record::empty_line());
            return findings.warnings.forgive("an empty line", empty).map(|()| true);
        }
        if let Err(fault) = self.parser.push(line, header, records, &mut findings.warnings) {
            let name = line.split(|&byte| byte == b'\t').next();
            let fault = with_header(fault, header, file)?;
            findings
                .reject(number, name, fault, || readable(line).into_owned())
                .map_err(|fault| FormatError::record(file, number, name, fault))?;
        }
        self.record = number;
        Ok(true)
    }
}

fn is_header_line(line: &[u8]) -> bool {
    match line {
        [b'@', b'C', b'O', ..] => true,
        [b'@', a, b] | [b'@', a, b, b'\t' | b'\r', ..] => [b"HD", b"SQ", b"RG", b"PG"].contains(&&[*a, *b]),
        _ => false,
    }
}

/// Returns the fault, or an error about the header if that is missing: every record would have the same
/// fault.
#[cold]
fn with_header(fault: Fault, header: &Header, file: &Arc<str>) -> Result<Fault, FormatError> {
    if header.text.is_empty() && ["RNAME", "RNEXT"].contains(&fault.field.as_str()) {
        let reason = "it is missing, and with it the contigs; `samtools view -h` writes it".into();
        return Err(FormatError::Header { file: file.clone(), line: None, reason });
    }
    Ok(fault)
}
