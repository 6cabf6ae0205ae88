//! Records that cannot be read, and truncated files: an error, or a rejected record while the rest is read.

use std::borrow::Cow;

use crate::{Fault, FormatError, FormatWarning, warning::Warnings};

/// How a reader treats mistakes in a file.
///
/// By default, warnings are counted ([`FormatWarning`]), and a mistake that would lose or change data is an error.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tolerance {
    /// Warnings are errors, too.
    pub strict: bool,
    /// The treatment of records that cannot be read.
    pub on_bad_record: OnBadRecord,
}

/// The treatment of records that cannot be read, and of a file that is damaged or cut off after its header.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OnBadRecord {
    /// The load fails.
    #[default]
    Fail,
    /// The record is rejected ([`RejectedRecord`]), and the others are read; records after the damage are lost.
    Skip,
}

impl OnBadRecord {
    /// The names of the treatments, as users write them.
    pub const NAMES: [&str; 2] = ["fail", "skip"];

    /// Returns the treatment of a name, whatever its case.
    pub fn of_name(name: &str) -> Option<Self> {
        let treatments = [Self::Fail, Self::Skip];
        let found =
            Self::NAMES.into_iter().zip(treatments).find(|(known, _)| known.eq_ignore_ascii_case(name));
        found.map(|(_, treatment)| treatment)
    }
}

/// A record that could not be read, or the location at which a file is truncated.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RejectedRecord {
    /// Its number in the file, from 1; those that are rejected count. Of a row in a tabular file, the line.
    pub record: u64,
    /// QNAME or the name of a sequence, where it could be read.
    pub name: Option<String>,
    /// The mistake, in words.
    pub reason: String,
    /// The record as text, bytes that are no text as `\x` and two digits; none where the file is truncated.
    pub text: Option<String>,
}

impl RejectedRecord {
    /// Describes a row of a tabular file, which is known by its line.
    pub(crate) fn from_row(line: u64, reason: String, text: String) -> Self {
        Self { record: line, name: None, reason, text: Some(text) }
    }
}

/// Warnings and rejected records that a reader met.
#[derive(Debug)]
pub struct Findings {
    pub(crate) warnings: Warnings,
    tolerance: Tolerance,
    rejected: Vec<RejectedRecord>,
    /// Bytes of the strings that wait in `rejected`.
    waiting_bytes: usize,
    /// Whether the file was truncated, so that nothing more is read of it.
    is_cut: bool,
}

impl Findings {
    /// The bytes of waiting strings at which the caller must take them before more is read.
    const WAITING_BYTES_MAX: usize = 16 << 20;

    pub(crate) fn new(tolerance: Tolerance) -> Self {
        Self {
            warnings: Warnings::new(tolerance.strict),
            tolerance,
            rejected: Vec::new(),
            waiting_bytes: 0,
            is_cut: false,
        }
    }

    pub(crate) fn tolerance(&self) -> Tolerance {
        self.tolerance
    }

    /// Adds what was found in a part of the file after `before` records, whose records count from 1.
    pub(crate) fn add(&mut self, part: Self, before: u64) {
        self.warnings.add(part.warnings, before);
        for record in part.rejected {
            self.push(RejectedRecord { record: record.record + before, ..record });
        }
    }

    /// Returns how many records wait to be taken.
    pub(crate) fn waiting(&self) -> u64 {
        self.rejected.len() as u64
    }

    pub(crate) fn is_cut(&self) -> bool {
        self.is_cut
    }

    /// Tells whether the caller must take the rejected records before more is read.
    pub(crate) fn is_full(&self) -> bool {
        self.waiting_bytes >= Self::WAITING_BYTES_MAX
    }

    pub(crate) fn warnings(&self) -> &[FormatWarning] {
        self.warnings.all()
    }

    pub(crate) fn take_rejected(&mut self) -> Vec<RejectedRecord> {
        self.waiting_bytes = 0;
        std::mem::take(&mut self.rejected)
    }

    /// Rejects a record, or returns its fault if bad records are errors.
    #[cold]
    pub(crate) fn reject(
        &mut self,
        record: u64,
        name: Option<&[u8]>,
        fault: Fault,
        text: impl FnOnce() -> String,
    ) -> Result<(), Fault> {
        if self.tolerance.on_bad_record == OnBadRecord::Fail {
            return Err(fault);
        }
        let name = name.filter(|name| !name.is_empty()).map(|name| readable(name).into_owned());
        self.push(RejectedRecord { record, name, reason: fault.to_string(), text: Some(text()) });
        Ok(())
    }

    /// Ends the file before record `record`, where it is damaged; returns the error if bad records are
    /// errors.
    ///
    /// A disk or a network that fails stays an error: the file may be whole.
    #[cold]
    pub(crate) fn cut(&mut self, error: FormatError, record: u64) -> Result<(), FormatError> {
        let reason = match &error {
            FormatError::Truncated { .. } | FormatError::Container { .. } => error.without_file(),
            _ => return Err(error),
        };
        if self.tolerance.on_bad_record == OnBadRecord::Fail {
            return Err(error);
        }
        self.is_cut = true;
        self.push(RejectedRecord { record, name: None, reason, text: None });
        Ok(())
    }

    fn push(&mut self, record: RejectedRecord) {
        self.waiting_bytes += record.text.as_ref().map_or(0, String::len) + 256;
        self.rejected.push(record);
    }
}

/// Converts bytes to text: bytes that are not UTF-8, and control characters but tabs, as `\x` and two digits.
pub(crate) fn readable(bytes: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = std::str::from_utf8(bytes)
        && !bytes.iter().any(|byte| byte.is_ascii_control() && *byte != b'\t')
    {
        return text.into();
    }
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        for character in chunk.valid().chars() {
            match character {
                '\t' => text.push(character),
                _ if character.is_ascii_control() => push_escaped(character as u8, &mut text),
                _ => text.push(character),
            }
        }
        chunk.invalid().iter().for_each(|&byte| push_escaped(byte, &mut text));
    }
    text.into()
}

fn push_escaped(byte: u8, text: &mut String) {
    text.push_str(&format!("\\x{byte:02x}"));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_stay_readable() {
        assert_eq!(readable(b"a\tb\xc3\xa9\xe9\x00~"), "a\tb\u{e9}\\xe9\\x00~");
    }
}
