//! The text of statements from files, standard input and requests, in the encodings that editors use.

use std::borrow::Cow;

use genomdb_formats::text::{TextError, decode_commented};
use genomdb_grammar::{TokenKind, tokens};

/// Reads the text of statements: UTF-8, or UTF-16 with a byte-order mark. Comments may hold any byte.
///
/// # Errors
///
/// If the text is in another encoding; the message says which line, and what to do.
pub fn script_text(bytes: &[u8]) -> Result<Cow<'_, str>, TextError> {
    decode_commented(bytes, |text| {
        let comments = tokens(text).into_iter().filter(|token| token.kind == TokenKind::Comment);
        comments.map(|comment| comment.span.range()).collect()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_byte_of_another_encoding_is_refused_where_it_is_data() {
        let script = b"-- M\xfcller's reads\r\nSELECT 'a' /* \x96 */;";
        assert_eq!(script_text(script).unwrap(), "-- Müller's reads\r\nSELECT 'a' /* – */;");
        let error = script_text(b"SELECT 1 -- \xfc\n, 'M\xfcller'").unwrap_err().to_string();
        assert!(error.starts_with("line 2: byte 0xFC is not UTF-8"), "{error}");
    }
}
