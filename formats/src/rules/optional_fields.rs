//! Checks the rules for optional fields in one pass over their BAM bytes (SAM v1 § 1.5, § 4.2.4).

use genomdb_genome::alignment::tag::value_width;

use super::{characters::prefix_within, ends_a_field};
use crate::{
    error::{Fault, printable},
    warning::Warnings,
};

/// Checks the bytes of a record's optional fields.
pub(super) fn check(bytes: &[u8], warnings: &mut Warnings) -> Result<(), Fault> {
    let mut rest = bytes;
    while let Some((&[first, second, kind], value)) = rest.split_first_chunk::<3>() {
        // The specification allows only a letter or digit as the second; htslib and its tests have more.
        if !first.is_ascii_alphabetic() || !second.is_ascii_graphic() {
            check_odd_key([first, second], warnings)?;
        }
        // Most values are small numbers and printable strings.
        let plain = match kind {
            b'C' | b'c' => value.get(1..),
            b'Z' => value.get(prefix_within(value, b' ', b'~')..).and_then(|end| end.strip_prefix(&[0])),
            _ => None,
        };
        if let Some(next) = plain {
            rest = next;
            continue;
        }
        let (length, warning) = value_length(kind, value).map_err(|reason| fault([first, second], reason))?;
        rest = value.get(length..).ok_or_else(|| fault([first, second], breaks_off()))?;
        if let Some(warning) = warning {
            let value = value.get(..length).unwrap_or_default();
            warning.check(value).map_err(|reason| fault([first, second], reason))?;
            warnings.forgive(warning.kind(), || fault([first, second], warning.reason(value)))?;
        }
    }
    match rest {
        [] => Ok(()),
        _ => Err(Fault::new("optional fields", format!("{} bytes are left over", rest.len()))),
    }
}

fn fault(key: [u8; 2], reason: String) -> Fault {
    Fault::new(key.escape_ascii().to_string(), reason)
}

#[cold]
fn check_odd_key(key: [u8; 2], warnings: &mut Warnings) -> Result<(), Fault> {
    let fault = || Fault::new("optional fields", format!("`{}` is not a key", printable(&key)));
    let is_written = key.iter().all(u8::is_ascii_graphic);
    if is_written { warnings.forgive("a key of an optional field", fault) } else { Err(fault()) }
}

/// Breaches of the specification in a value whose length is known.
#[derive(Clone, Copy)]
enum OddValue {
    /// A character or a text that is not printable ASCII.
    Text,
    /// Hexadecimal digits of an odd number, or with other characters between.
    Digits,
}

impl OddValue {
    fn kind(self) -> &'static str {
        match self {
            Self::Text => "a text of an optional field",
            Self::Digits => "an optional field of type H",
        }
    }

    /// Refuses a value that could not be written as SAM again; `value` ends in its NUL, if it is a text.
    fn check(self, value: &[u8]) -> Result<(), String> {
        let text = without_nul(value);
        let is_odd = matches!(self, Self::Digits) && !text.len().is_multiple_of(2);
        if is_odd || ends_a_field(text) { Err(self.reason(value)) } else { Ok(()) }
    }

    fn reason(self, value: &[u8]) -> String {
        let text = without_nul(value);
        if let Self::Digits = self {
            return format!("`{}` is not pairs of hexadecimal digits", printable(text));
        }
        let at = prefix_within(text, b' ', b'~').min(text.len().saturating_sub(1));
        format!("byte {} of `{}` is not printable", at + 1, printable(text.get(..=at).unwrap_or(text)))
    }
}

fn without_nul(value: &[u8]) -> &[u8] {
    match value {
        [text @ .., 0] if !text.is_empty() => text,
        _ => value,
    }
}

/// Returns how long a value is, with its NUL, and what is odd about it.
#[inline(never)]
fn value_length(kind: u8, value: &[u8]) -> Result<(usize, Option<OddValue>), String> {
    Ok(match kind {
        b'Z' => {
            let (length, is_printable) = text_length(value, b' ')?;
            (length, (!is_printable).then_some(OddValue::Text))
        }
        b'H' => {
            let (length, is_printable) = text_length(value, b'!')?;
            let digits = value.get(..length - 1).unwrap_or_default();
            // The specification wants capitals; htslib and its tests have both.
            let good =
                is_printable && digits.len().is_multiple_of(2) && digits.iter().all(u8::is_ascii_hexdigit);
            (length, (!good).then_some(OddValue::Digits))
        }
        b'A' => (1, value.first().filter(|character| !character.is_ascii_graphic()).map(|_| OddValue::Text)),
        b'B' => (array_length(value)?, None),
        _ => {
            let width = value_width(kind);
            (width.ok_or_else(|| format!("type `{}` is unknown", printable(&[kind])))?, None)
        }
    })
}

/// Returns the length of a text with its NUL, and whether all of it is printable.
#[inline]
fn text_length(value: &[u8], low: u8) -> Result<(usize, bool), String> {
    let length = prefix_within(value, low, b'~');
    if value.get(length) == Some(&0) {
        return Ok((length + 1, true));
    }
    let rest = value.get(length..).unwrap_or_default();
    let nul = memchr::memchr(0, rest).ok_or_else(breaks_off)?;
    Ok((length + nul + 1, false))
}

fn array_length(value: &[u8]) -> Result<usize, String> {
    let (&[kind, c0, c1, c2, c3], elements) = value.split_first_chunk::<5>().ok_or_else(breaks_off)?;
    let width = value_width(kind).filter(|_| kind != b'A');
    let width = width.ok_or_else(|| format!("an array of type `{}` is unknown", printable(&[kind])))?;
    let count = u32::from_le_bytes([c0, c1, c2, c3]);
    let length = usize::try_from(count).ok().and_then(|count| count.checked_mul(width));
    let length = length.filter(|&length| length <= elements.len());
    Ok(5 + length.ok_or_else(|| format!("claims {count} elements, the record ends before"))?)
}

fn breaks_off() -> String {
    "the record ends within it".into()
}
