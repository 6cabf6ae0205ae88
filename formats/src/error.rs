//! The errors of reading a file, each in one line: the file, the record, the field, the reason.
//!
//! Codecs find a [`Fault`] (a field and a reason) without knowing where they are; the reader that drives
//! them adds the file, the number of the record and its name.

use std::{io, sync::Arc};

/// A file cannot be read as alignments.
#[derive(Debug, thiserror::Error)]
pub enum FormatError {
    /// The operating system failed to open or read the file.
    #[error("{file}: {source}")]
    Io {
        /// The file's name as the caller gave it.
        file: Arc<str>,
        /// The error of the system.
        source: io::Error,
    },
    /// The content is no format that GenomDB reads.
    #[error("{file}: unsupported format: {found}")]
    UnknownFormat {
        /// The file's name.
        file: Arc<str>,
        /// The content that was found instead.
        found: String,
    },
    /// The file ends where more must come.
    #[error("{file}: truncated: {reason}")]
    Truncated {
        /// The file's name.
        file: Arc<str>,
        /// The missing part, and its location.
        reason: String,
    },
    /// A compressed block, a container or a checksum is wrong.
    #[error("{file}: {place}{}: {reason}", Offset(*offset))]
    Container {
        /// The file's name.
        file: Arc<str>,
        /// The broken part: `BGZF block`, `gzip stream`, `CRAM container`.
        place: &'static str,
        /// The start of that part, in bytes of the (compressed) file from 0, where it is known.
        offset: Option<u64>,
        /// The reason.
        reason: String,
    },
    /// The header is wrong.
    #[error("{file}: header{}: {reason}", Line(*line))]
    Header {
        /// The file's name.
        file: Arc<str>,
        /// The line, from 1; `None` if the header as a whole is meant.
        line: Option<u64>,
        /// The reason.
        reason: String,
    },
    /// A record is wrong.
    #[error("{file}: record {record}{}: {fault}", Name(name.as_deref()))]
    Record {
        /// The file's name.
        file: Arc<str>,
        /// The number of the record, from 1.
        record: u64,
        /// QNAME, where it could be read.
        name: Option<String>,
        /// The field and the reason.
        fault: Fault,
    },
    /// A variant is on a contig that the header does not list.
    #[error("{file}: record {record}: contig `{contig}` is not in the header")]
    UnlistedContig {
        /// The file's name.
        file: Arc<str>,
        /// The number of the record, from 1.
        record: u64,
        /// The contig.
        contig: String,
    },
    /// A row of a tabular file is wrong.
    #[error("{file}: line {line}: {reason}")]
    Sheet {
        /// The file's name.
        file: Arc<str>,
        /// The line, from 1.
        line: u64,
        /// The reason.
        reason: String,
    },
    /// The reference that a CRAM needs is absent or is another one.
    #[error("{file}: {reason}")]
    Reference {
        /// The CRAM's name.
        file: Arc<str>,
        /// The sequence that is missing or differs, and what to do.
        reason: String,
    },
}

/// A mistake in a field of a record.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {reason}")]
pub struct Fault {
    /// The field as the SAM specification names it (`CIGAR`, `POS`), or the tag (`NM`).
    pub field: String,
    /// The reason.
    pub reason: String,
}

impl Fault {
    /// Adds the line of a text, which comments and headers make differ from the number of the record.
    pub(crate) fn on_line(self, line: u64) -> Self {
        Self { reason: format!("{} (line {line})", self.reason), ..self }
    }

    pub(crate) fn new(field: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { field: field.into(), reason: reason.into() }
    }
}

impl FormatError {
    /// Returns the name of the file that is meant.
    pub fn file(&self) -> &str {
        match self {
            Self::Io { file, .. }
            | Self::UnknownFormat { file, .. }
            | Self::Truncated { file, .. }
            | Self::Container { file, .. }
            | Self::Header { file, .. }
            | Self::Record { file, .. }
            | Self::UnlistedContig { file, .. }
            | Self::Sheet { file, .. }
            | Self::Reference { file, .. } => file,
        }
    }

    /// Returns the message without the name of the file, where a message names it already.
    pub(crate) fn without_file(&self) -> String {
        let text = self.to_string();
        let rest = text.strip_prefix(self.file()).and_then(|rest| rest.strip_prefix(": "));
        rest.map(str::to_owned).unwrap_or(text)
    }

    /// Creates the error for a fault in the record numbered `record`, from 1.
    pub(crate) fn record(file: &Arc<str>, record: u64, name: Option<&[u8]>, fault: Fault) -> Self {
        let name = name.filter(|name| !name.is_empty()).map(printable);
        Self::Record { file: file.clone(), record, name, fault }
    }
}

/// Renders hostile bytes for a message: escaped, and cut where they run on.
pub(crate) fn printable(bytes: &[u8]) -> String {
    const SHOWN_BYTES_MAX: usize = 60;
    match bytes.split_at_checked(SHOWN_BYTES_MAX) {
        Some((shown, rest)) if !rest.is_empty() => format!("{}…", shown.escape_ascii()),
        _ => bytes.escape_ascii().to_string(),
    }
}

struct Line(Option<u64>);

impl std::fmt::Display for Line {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.map_or(Ok(()), |line| write!(f, " line {line}"))
    }
}

struct Offset(Option<u64>);

impl std::fmt::Display for Offset {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.map_or(Ok(()), |offset| write!(f, " at byte {offset}"))
    }
}

struct Name<'a>(Option<&'a str>);

impl std::fmt::Display for Name<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.map_or(Ok(()), |name| write!(f, " (read `{name}`)"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_file_record_read_field_and_reason() {
        let fault = Fault::new("CIGAR", "covers 40 bases, SEQ has 50");
        let error = FormatError::record(&"reads.bam".into(), 17, Some(b"ab/1"), fault);
        assert_eq!(
            error.to_string(),
            "reads.bam: record 17 (read `ab/1`): CIGAR: covers 40 bases, SEQ has 50"
        );
    }
}
