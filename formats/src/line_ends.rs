//! The line endings of a text, by which a loaded file is written again byte for byte.

use std::borrow::Cow;

/// The line endings of a text. One that mixes them has that of its first line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LineEnds {
    /// The bytes after each line but the last.
    pub(crate) line: &'static [u8],
    /// The bytes after the last line: none, a line ending, or one with blank lines.
    pub(crate) last: Vec<u8>,
}

/// The line endings, by their stored numbers.
const ENDS: [&[u8]; 3] = [b"\n", b"\r\n", b"\r"];

impl Default for LineEnds {
    fn default() -> Self {
        Self { line: b"\n", last: b"\n".to_vec() }
    }
}

impl LineEnds {
    /// Returns the stored form, which is empty for a text whose lines all end in LF.
    pub fn to_bytes(&self) -> Vec<u8> {
        let number = (0..).zip(ENDS).find(|(_, end)| *end == self.line).map_or(0, |(number, _)| number);
        if *self == Self::default() { Vec::new() } else { [&[number][..], &self.last].concat() }
    }

    /// Reads the stored form.
    pub fn from_bytes(bytes: &[u8]) -> Self {
        let read = |(number, last): (&u8, &[u8])| {
            Some(Self { line: ENDS.get(usize::from(*number))?, last: last.to_vec() })
        };
        bytes.split_first().and_then(read).unwrap_or_default()
    }

    /// Gives these endings to lines that end in LF; `is_last` if nothing follows them.
    pub(crate) fn apply<'a>(&self, lines: &'a [u8], is_last: bool) -> Cow<'a, [u8]> {
        if self.line == b"\n" && !is_last {
            return lines.into();
        }
        let last = lines.strip_suffix(b"\n").filter(|_| is_last);
        let mut out = last.unwrap_or(lines).split(|byte| *byte == b'\n').collect::<Vec<_>>().join(self.line);
        out.extend_from_slice(if last.is_some() { &self.last } else { b"" });
        out.into()
    }
}
