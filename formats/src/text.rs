//! Decodes text from outside to UTF-8, whatever encoding they were saved in.
//!
//! A byte-order mark tells the encoding of a text; without one it is UTF-8. Bytes that are no UTF-8 are taken
//! for Windows-1252 in comments alone, where nothing depends on them: elsewhere they are data, and data is
//! not guessed at. [`decode`] takes a whole text; files of alignments are decoded piece by piece.

use std::{borrow::Cow, io, ops::Range};

/// A text is not UTF-8, and nothing in it says what else it is.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TextError {
    /// Bytes of another encoding, where a guess could change what is meant.
    #[error(
        "line {line}: byte 0x{byte:02X} is not UTF-8, but perhaps `{guess}` in Windows-1252; save the text as UTF-8"
    )]
    NotUtf8 {
        /// The line, from 1.
        line: usize,
        /// The first such byte.
        byte: u8,
        /// The character that the byte stands for in Windows-1252.
        guess: char,
    },
    /// Every other byte is 0.
    #[error("it looks like UTF-16 without a byte-order mark; save the text as UTF-8")]
    Unmarked,
    /// UTF-32, which no editor writes unasked.
    #[error("it is UTF-32; save the text as UTF-8")]
    Utf32,
    /// Half of a character, or half of a pair of them.
    #[error("it is damaged UTF-16, in which half a character is missing")]
    HalfCharacter,
}

impl From<TextError> for io::Error {
    fn from(error: TextError) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// Reads a text in which everything may be data: JSON, a token.
///
/// # Errors
///
/// If it is neither UTF-8 nor marked as UTF-16.
///
/// # Examples
///
/// ```
/// use genomdb_formats::text::decode;
///
/// assert_eq!(decode(b"\xef\xbb\xbfSELECT 1").unwrap(), "SELECT 1");
/// assert_eq!(decode(b"\xff\xfeS\0Q\0L\0").unwrap(), "SQL");
/// assert!(decode(b"M\xfcller").is_err());
/// ```
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, TextError> {
    decode_commented(bytes, |_| Vec::new())
}

/// Reads a text with comments, which `comments` finds in their order: a script, settings.
///
/// # Errors
///
/// As [`decode`], but in comments any byte is allowed.
pub fn decode_commented(
    bytes: &[u8],
    comments: impl FnOnce(&str) -> Vec<Range<usize>>,
) -> Result<Cow<'_, str>, TextError> {
    let (mark, text) = Mark::split(bytes);
    match mark {
        Mark::Utf16(order) => {
            let mut decoded = Vec::with_capacity(text.len());
            let mut decoder = Utf16Decoder::new(order);
            decoder.decode(text, &mut decoded)?;
            decoder.finish()?;
            String::from_utf8(decoded).map(Cow::Owned).map_err(|_| TextError::HalfCharacter)
        }
        Mark::Utf32 => Err(TextError::Utf32),
        Mark::None | Mark::Utf8 if is_unmarked_utf16(text) => Err(TextError::Unmarked),
        Mark::None | Mark::Utf8 => match std::str::from_utf8(text) {
            Ok(text) => Ok(Cow::Borrowed(text)),
            Err(_) => guess(text, comments).map(Cow::Owned),
        },
    }
}

/// Finds the comments that `#` begins, as in TOML and YAML: at the start of a line or after a blank, outside
/// of quotes.
pub fn hash_comments(text: &str) -> Vec<Range<usize>> {
    let mut comments = Vec::new();
    let mut start = 0;
    for line in text.split_inclusive('\n') {
        let (mut quote, mut last) = (None, ' ');
        for (index, character) in line.char_indices() {
            match (quote, character) {
                (None, '#') if last.is_whitespace() => {
                    comments.push(start + index..start + line.len());
                    break;
                }
                (None, '"' | '\'') => quote = Some(character),
                (Some(open), _) if open == character => quote = None,
                _ => {}
            }
            last = character;
        }
        start += line.len();
    }
    comments
}

/// Decodes bytes that are no UTF-8 as Windows-1252; they must be in comments.
fn guess(bytes: &[u8], comments: impl FnOnce(&str) -> Vec<Range<usize>>) -> Result<String, TextError> {
    let mut text = String::with_capacity(bytes.len() + bytes.len() / 8);
    let mut guesses = Vec::new();
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        for &byte in chunk.invalid() {
            guesses.push((text.len(), byte));
            text.push(windows_1252(byte));
        }
    }
    let comments = comments(&text);
    let is_comment = |offset: usize| {
        let after = comments.partition_point(|comment| comment.start <= offset);
        after.checked_sub(1).and_then(|last| comments.get(last)).is_some_and(|last| offset < last.end)
    };
    match guesses.into_iter().find(|&(offset, _)| !is_comment(offset)) {
        None => Ok(text),
        Some((offset, byte)) => {
            let line = 1 + text.bytes().take(offset).filter(|&byte| byte == b'\n').count();
            Err(TextError::NotUtf8 { line, byte, guess: windows_1252(byte) })
        }
    }
}

/// Decodes a text whose bytes are not all UTF-8; the others are taken for Windows-1252.
pub(crate) fn from_windows_1252(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(bytes.len() + bytes.len() / 8);
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().map(|&byte| windows_1252(byte)));
    }
    text
}

/// Windows-1252 is Latin-1 but for 32 characters; the five that it lacks are controls, as browsers have it.
fn windows_1252(byte: u8) -> char {
    const FROM_0X80: [char; 32] = [
        '€', '\u{81}', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\u{8d}', 'Ž', '\u{8f}',
        '\u{90}', '‘', '’', '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\u{9d}', 'ž', 'Ÿ',
    ];
    let index = usize::from(byte).checked_sub(0x80);
    index.and_then(|index| FROM_0X80.get(index)).copied().unwrap_or(char::from(byte))
}

/// Tells whether a text begins with two characters of ASCII in two bytes each.
fn is_unmarked_utf16(bytes: &[u8]) -> bool {
    matches!(bytes, [b'\t'..=b'~', 0, b'\t'..=b'~', 0, ..] | [0, b'\t'..=b'~', 0, b'\t'..=b'~', ..])
}

/// The order of the two bytes in a unit of UTF-16.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ByteOrder {
    /// The low one, as Windows writes.
    Little,
    /// The high one.
    Big,
}

/// The encoding that the first bytes of a text tell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mark {
    None,
    Utf8,
    Utf16(ByteOrder),
    Utf32,
}

impl Mark {
    /// Splits the mark off the beginning of a text.
    pub(crate) fn split(bytes: &[u8]) -> (Self, &[u8]) {
        match bytes {
            [0xef, 0xbb, 0xbf, text @ ..] => (Self::Utf8, text),
            [0xff, 0xfe, 0, 0, text @ ..] | [0, 0, 0xfe, 0xff, text @ ..] => (Self::Utf32, text),
            [0xff, 0xfe, text @ ..] => (Self::Utf16(ByteOrder::Little), text),
            [0xfe, 0xff, text @ ..] => (Self::Utf16(ByteOrder::Big), text),
            _ => (Self::None, bytes),
        }
    }
}

/// Converts a text with a byte-order mark to UTF-8 without the mark; other bytes stay as they are.
///
/// For text that may hold bytes of any encoding, such as certificates, and for beginnings of files: a
/// character that is cut off at the end is left out.
pub fn unmarked(bytes: &[u8]) -> Cow<'_, [u8]> {
    match Mark::split(bytes) {
        (Mark::Utf16(order), text) => {
            let mut decoded = Vec::new();
            let _ = Utf16Decoder::new(order).decode(text, &mut decoded);
            decoded.into()
        }
        (Mark::None | Mark::Utf8 | Mark::Utf32, text) => text.into(),
    }
}

/// Converts UTF-16 to UTF-8, piece by piece.
#[derive(Debug)]
pub(crate) struct Utf16Decoder {
    order: ByteOrder,
    /// The beginning of a character whose rest is in the next piece.
    begun: Vec<u8>,
}

impl Utf16Decoder {
    pub(crate) fn new(order: ByteOrder) -> Self {
        Self { order, begun: Vec::new() }
    }

    /// Appends the characters of the next piece to `out`.
    pub(crate) fn decode(&mut self, mut piece: &[u8], out: &mut Vec<u8>) -> Result<(), TextError> {
        // At most three bytes are left of a piece: a unit, and half of the one that belongs to it.
        while !self.begun.is_empty() {
            let Some((&byte, rest)) = piece.split_first() else { return Ok(()) };
            self.begun.push(byte);
            piece = rest;
            let begun = std::mem::take(&mut self.begun);
            if self.whole(&begun) > 0 {
                self.append(&begun, out)?;
            } else {
                self.begun = begun;
            }
        }
        let (whole, begun) = piece.split_at_checked(self.whole(piece)).unwrap_or((piece, &[]));
        self.begun.extend_from_slice(begun);
        self.append(whole, out)
    }

    /// Checks that no character was left half.
    pub(crate) fn finish(&self) -> Result<(), TextError> {
        if self.begun.is_empty() { Ok(()) } else { Err(TextError::HalfCharacter) }
    }

    fn unit(&self, pair: [u8; 2]) -> u16 {
        match self.order {
            ByteOrder::Little => u16::from_le_bytes(pair),
            ByteOrder::Big => u16::from_be_bytes(pair),
        }
    }

    /// Returns how many bytes of a piece are whole characters.
    fn whole(&self, piece: &[u8]) -> usize {
        const FIRST_OF_TWO: Range<u16> = 0xd800..0xdc00;
        let (units, _) = piece.as_chunks::<2>();
        let ends_within = units.last().is_some_and(|&pair| FIRST_OF_TWO.contains(&self.unit(pair)));
        2 * (units.len() - usize::from(ends_within))
    }

    fn append(&self, whole: &[u8], out: &mut Vec<u8>) -> Result<(), TextError> {
        let (units, _) = whole.as_chunks::<2>();
        for character in char::decode_utf16(units.iter().map(|&pair| self.unit(pair))) {
            let character = character.map_err(|_| TextError::HalfCharacter)?;
            out.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn utf16(text: &str, order: ByteOrder) -> Vec<u8> {
        let units = "\u{feff}".encode_utf16().chain(text.encode_utf16());
        units
            .flat_map(|unit| match order {
                ByteOrder::Little => unit.to_le_bytes(),
                ByteOrder::Big => unit.to_be_bytes(),
            })
            .collect()
    }

    #[test]
    fn an_error_names_the_encoding_and_the_remedy() {
        for (bytes, expected) in [
            (&b"a\n'M\xfcller'"[..], "line 2: byte 0xFC is not UTF-8, but perhaps `ü` in Windows-1252"),
            (b"a\x80", "`€`"),
            (b"S\0E\0", "looks like UTF-16 without a byte-order mark; save the text as UTF-8"),
            (b"\0S\0E", "looks like UTF-16"),
            (b"\xff\xfe\0\0S\0\0\0", "UTF-32"),
            (b"\xff\xfeS", "half a character"),
            (b"\xff\xfe\0\xd8S\0", "half a character"),
            (b"\xff\xfe\0\xd8\0\xd8", "half a character"),
        ] {
            let error = decode(bytes).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
        assert_eq!(decode(b"").unwrap(), "");
    }

    #[test]
    fn any_byte_may_appear_in_a_comment() {
        let text = b"# M\xfcller \x96 \x93yes\x94\na = 'x # y' # \xe9\n";
        let expected = "# Müller – “yes”\na = 'x # y' # é\n";
        assert_eq!(decode_commented(text, hash_comments).unwrap(), expected);
        for (text, line) in [(&b"# ok\na = '# \xfc'"[..], 2), (b"a#\xfc", 1), (b"#\xfc\n#\n\xfc # \xfc", 3)] {
            let error = decode_commented(text, hash_comments).unwrap_err();
            assert_eq!(error, TextError::NotUtf8 { line, byte: 0xfc, guess: 'ü' });
        }
    }

    proptest! {
        #[test]
        fn utf16_in_pieces_is_the_same_text(text: String, big: bool, length in 1..9_usize) {
            // With a 0 after it the mark would be that of UTF-32.
            prop_assume!(!text.starts_with('\0'));
            let order = if big { ByteOrder::Big } else { ByteOrder::Little };
            let bytes = utf16(&text, order);
            prop_assert_eq!(&*decode(&bytes).unwrap(), &*text);
            let (mut decoder, mut found) = (Utf16Decoder::new(order), Vec::new());
            for piece in bytes[2..].chunks(length) {
                decoder.decode(piece, &mut found).unwrap();
            }
            decoder.finish().unwrap();
            prop_assert_eq!(found, text.as_bytes());
        }
    }
}
