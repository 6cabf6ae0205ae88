//! `--no-header`: leaves out the header at the beginning of a text.

use std::io::{self, Write};

use genomdb_engine::output::ResultFormat;

use super::RunError;

/// The part of a text that is still to be left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Header {
    /// Nothing.
    Over,
    /// The first line of a TSV.
    Line,
    /// The first record of a CSV.
    Record { is_in_quotes: bool },
    /// The lines that begin with this byte.
    Marked { mark: u8, is_in_line: bool },
}

impl Header {
    /// Returns the header of a format, by its name.
    pub(super) fn of(format: &str) -> Result<Self, RunError> {
        Ok(match format {
            "tsv" | "txt" => Self::Line,
            _ if ResultFormat::ALL.iter().any(|own| own.is_csv() && own.name() == format) => {
                Self::Record { is_in_quotes: false }
            }
            "sam" => Self::Marked { mark: b'@', is_in_line: false },
            "vcf" | "gff3" | "gtf" | "bed" => Self::Marked { mark: b'#', is_in_line: false },
            "fasta" | "fastq" | "ndjson" | "ndjson-quoted" => Self::Over,
            _ => {
                return Err(RunError::Usage(
                    "--no-header is for text: tsv, csv, sam, vcf, bed, gff3 or gtf".to_owned(),
                ));
            }
        })
    }

    /// Takes the next byte; returns whether it is a part of the header.
    fn takes(&mut self, byte: u8) -> bool {
        match (*self, byte) {
            (Self::Over, _) => return false,
            (Self::Marked { mark, is_in_line: false }, _) if byte != mark => {
                *self = Self::Over;
                return false;
            }
            (Self::Marked { mark, .. }, _) => *self = Self::Marked { mark, is_in_line: byte != b'\n' },
            (Self::Line | Self::Record { is_in_quotes: false }, b'\n') => *self = Self::Over,
            (Self::Record { is_in_quotes }, b'"') => *self = Self::Record { is_in_quotes: !is_in_quotes },
            _ => {}
        }
        true
    }
}

/// Passes a text on without its header.
pub(super) struct HeaderSkipper<W>(pub(super) Header, pub(super) W);

impl<W: Write> Write for HeaderSkipper<W> {
    fn write(&mut self, new: &[u8]) -> io::Result<usize> {
        match new.iter().take_while(|byte| self.0.takes(**byte)).count() {
            0 => self.1.write(new),
            left_out => Ok(left_out),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        self.1.flush()
    }
}
