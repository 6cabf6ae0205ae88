//! Bases of a sequence, of which lower-case ones are masked: how a table of sequences keeps them.
//!
//! The lengths of the runs in upper and in lower case, by turns, appear before the bases in upper case:
//! `2,3;ACGTN` is `ACgtn`, and `;ACGTN` is `ACGTN`. So four bases compress to a byte, wherever the mask begins.

use std::io::Write as _;

#[expect(deprecated)]
pub use crate::compat::letters;

/// Appends bases in the form in which they are kept.
///
/// # Examples
///
/// ```
/// use genomdb_genome::masked;
///
/// let mut encoded = Vec::new();
/// masked::put(b"ACgtn", &mut encoded);
/// assert_eq!(encoded, b"2,3;ACGTN");
/// assert_eq!(masked::decode("2,3;ACGTN").as_deref(), Some("ACgtn"));
/// ```
pub fn put(bases: &[u8], out: &mut Vec<u8>) {
    let runs = || bases.chunk_by(|a, b| a.is_ascii_lowercase() == b.is_ascii_lowercase());
    if bases.iter().any(u8::is_ascii_lowercase) {
        let begins_masked = bases.first().is_some_and(u8::is_ascii_lowercase);
        let lengths = begins_masked.then_some(0).into_iter().chain(runs().map(<[u8]>::len));
        for (index, length) in lengths.enumerate() {
            // Writing to a vector does not fail.
            let _written = write!(out, "{}{length}", if index > 0 { "," } else { "" });
        }
    }
    out.push(b';');
    out.extend(bases.iter().map(u8::to_ascii_uppercase));
}

/// Returns the bases of a text that [`put`] made; `None` for another text.
pub fn decode(encoded: &str) -> Option<String> {
    let (lengths, bases) = encoded.split_once(';')?;
    if lengths.is_empty() {
        return Some(bases.to_owned());
    }
    let (mut out, mut rest) = (String::with_capacity(bases.len()), bases);
    for (index, length) in lengths.split(',').enumerate() {
        let (run, after) = rest.split_at_checked(length.parse().ok()?)?;
        match index % 2 {
            0 => out.push_str(run),
            _ => out.extend(run.chars().map(|letter| letter.to_ascii_lowercase())),
        }
        rest = after;
    }
    rest.is_empty().then_some(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bases_keep_their_case() {
        for (text, expected) in
            [("", ";"), ("ACGT", ";ACGT"), ("acGTn", "0,2,2,1;ACGTN"), ("N*n", "2,1;N*N"), ("nn", "0,2;NN")]
        {
            let mut encoded = Vec::new();
            put(text.as_bytes(), &mut encoded);
            let encoded = String::from_utf8(encoded).unwrap();
            assert_eq!((encoded.as_str(), decode(&encoded).as_deref()), (expected, Some(text)));
        }
        for wrong in ["", "ACGT", "1;AC", "3;AC", "x;AC", "1,,1;AC"] {
            assert_eq!(decode(wrong), None, "{wrong}");
        }
    }
}
