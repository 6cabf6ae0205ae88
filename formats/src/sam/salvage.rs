//! Reads fields that break the specification as htslib does; the caller counts a warning.
//!
//! Numbers that htslib would change without a trace are kept: it reads `B:C,-5` as 0.

use super::{number, optional_field::push_integer};

/// Reads a FLAG: a number above 16 bits sets all of them, and one that starts with 0 is octal or hexadecimal.
pub(super) fn flag(text: &[u8]) -> Option<u16> {
    let number = match text {
        [b'0', b'x' | b'X', digits @ ..] => in_radix(digits, 16),
        [b'0', digits @ ..] if !digits.is_empty() => in_radix(digits, 8),
        text => saturating(text),
    };
    number.map(|number| u16::try_from(number).unwrap_or(u16::MAX))
}

/// Reads a MAPQ: a number above 255 becomes 255.
pub(super) fn mapping_quality(text: &[u8]) -> Option<u8> {
    saturating(text).map(|number| u8::try_from(number).unwrap_or(u8::MAX))
}

fn in_radix(digits: &[u8], radix: u32) -> Option<u64> {
    let digits = std::str::from_utf8(digits).ok().filter(|digits| !digits.starts_with('+'))?;
    u64::from_str_radix(digits, radix).ok()
}

fn saturating(text: &[u8]) -> Option<u64> {
    let digits = text.strip_prefix(b"+").unwrap_or(text);
    let is_number = !digits.is_empty() && digits.iter().all(u8::is_ascii_digit);
    is_number.then(|| number::unsigned(digits, u64::MAX).unwrap_or(u64::MAX))
}

/// Reads an optional field and appends its BAM bytes; `None` where htslib refuses it, too.
pub(super) fn optional_field(text: &[u8], out: &mut Vec<u8>) -> Option<()> {
    let &[a, b, b':', kind, b':', ref value @ ..] = text else { return None };
    let &first = value.first()?;
    out.extend_from_slice(&[a, b]);
    match kind {
        b'A' | b'a' | b'c' | b'C' => {
            out.extend_from_slice(&[b'A', first]);
            Some(())
        }
        b'i' | b'I' => push_integer(integer(value)?, out),
        b'f' => {
            out.push(b'f');
            out.extend_from_slice(&float(value)?.to_le_bytes());
            Some(())
        }
        b'B' => array(value, out),
        _ => None,
    }
}

/// Reads the number at the start of a text, 0 if there is none.
fn integer(text: &[u8]) -> Option<i64> {
    let sign = text.iter().take(1).filter(|byte| b"+-".contains(byte)).count();
    let digits = text.iter().skip(sign).take_while(|byte| byte.is_ascii_digit()).count();
    if digits == 0 { Some(0) } else { number::signed(text.get(..sign + digits)?) }
}

/// Reads the number at the start of a text as C's `strtod` does, 0 if there is none.
fn float(text: &[u8]) -> Option<f32> {
    /// The most characters that a number needs.
    const LENGTH_MAX: usize = 64;
    let digits = text.strip_prefix(b"-").or_else(|| text.strip_prefix(b"+")).unwrap_or(text);
    if digits.starts_with(b"0x") || digits.starts_with(b"0X") {
        return None;
    }
    let number = |length| std::str::from_utf8(text.get(..length)?).ok()?.parse::<f64>().ok();
    let number = (1..=text.len().min(LENGTH_MAX)).rev().find_map(number).unwrap_or(0.0);
    #[expect(clippy::cast_possible_truncation, reason = "htslib narrows a double too")]
    Some(number as f32)
}

/// Reads an array; where its type does not hold a number, it gets one that holds all.
fn array(value: &[u8], out: &mut Vec<u8>) -> Option<()> {
    let (&kind, elements) = value.split_first()?;
    let elements = match elements {
        [] => None,
        [b',', rest @ ..] => Some(rest.split(|&byte| byte == b',')),
        _ => return None,
    };
    let elements = elements.into_iter().flatten();
    if kind == b'f' {
        let numbers: Vec<f32> = elements.map(float).collect::<Option<_>>()?;
        put_array(b'f', 4, numbers.iter().map(|number| number.to_le_bytes()), out);
        return Some(());
    }
    let numbers: Vec<i64> = elements.map(integer).collect::<Option<_>>()?;
    let min = numbers.iter().copied().min().unwrap_or(0);
    let max = numbers.iter().copied().max().unwrap_or(0);
    const TYPES: [(u8, usize, i64, i64); 6] = [
        (b'c', 1, -0x80, 0x7f),
        (b'C', 1, 0, 0xff),
        (b's', 2, -0x8000, 0x7fff),
        (b'S', 2, 0, 0xffff),
        (b'i', 4, -0x8000_0000, 0x7fff_ffff),
        (b'I', 4, 0, 0xffff_ffff),
    ];
    let fits = |&&(_, _, from, to): &&(u8, usize, i64, i64)| from <= min && max <= to;
    let own = TYPES.iter().find(|(known, ..)| *known == kind)?;
    // As htslib: signed only where a number is negative.
    let others = TYPES.iter().filter(|(_, _, from, _)| (*from < 0) == (min < 0));
    let &(kind, width, ..) = Some(own).into_iter().chain(others).find(fits)?;
    let bytes = |number: &i64| {
        let [a, b, c, d, ..] = number.to_le_bytes();
        [a, b, c, d]
    };
    put_array(kind, width, numbers.iter().map(bytes), out);
    Some(())
}

fn put_array(kind: u8, width: usize, elements: impl ExactSizeIterator<Item = [u8; 4]>, out: &mut Vec<u8>) {
    out.extend_from_slice(&[b'B', kind]);
    // A line has fewer than 2^30 bytes.
    out.extend_from_slice(&(elements.len() as u32).to_le_bytes());
    elements.for_each(|element| out.extend_from_slice(element.get(..width).unwrap_or_default()));
}

#[cfg(test)]
mod tests {
    use expect_test::{Expect, expect};
    use genomdb_genome::alignment::tag::tags;

    use super::*;

    fn check(text: &str, expected: Expect) {
        let mut bytes = Vec::new();
        let mut out = Vec::new();
        match optional_field(text.as_bytes(), &mut bytes) {
            Some(()) => {
                let tag = tags(&bytes).next().unwrap().unwrap();
                super::super::optional_field::write(&tag, &mut out).unwrap();
            }
            None => out.extend_from_slice(b"refused"),
        }
        expected.assert_eq(&String::from_utf8(out).unwrap());
    }

    #[test]
    fn reads_as_htslib() {
        check("XX:c:1", expect!["XX:A:1"]);
        check("XX:A:xyz", expect!["XX:A:x"]);
        check("XX:A:", expect!["refused"]);
        check("XX:i:10.999", expect!["XX:i:10"]);
        check("XX:i:x", expect!["XX:i:0"]);
        check("XX:I:-5", expect!["XX:i:-5"]);
        check("XX:i:4294967296", expect!["refused"]);
        check("XX:f:nan", expect!["XX:f:nan"]);
        check("XX:f:-inf", expect!["XX:f:-inf"]);
        check("XX:f:10.", expect!["XX:f:10"]);
        check("XX:f:1.5e", expect!["XX:f:1.5"]);
        check("XX:f:e", expect!["XX:f:0"]);
        check("XX:f:0x1p3", expect!["refused"]);
        check("XX:d:1", expect!["refused"]);
        check("XX:B:C,-5,300", expect!["XX:B:s,-5,300"]);
        check("XX:B:C,300,1", expect!["XX:B:S,300,1"]);
        check("XX:B:C,-5", expect!["XX:B:c,-5"]);
        check("XX:B:I,", expect!["XX:B:I,0"]);
        check("XX:B:f,1,x", expect!["XX:B:f,1,0"]);
        check("XX:B:i,99999999999", expect!["refused"]);
        check("XX:B:Z,1", expect!["refused"]);
    }

    #[test]
    fn flags_and_qualities_are_cut_to_their_width() {
        for (text, expected) in [
            ("65536", Some(65535)),
            ("0147", Some(103)),
            ("0x63", Some(99)),
            ("+5", Some(5)),
            ("99999999999999999999", Some(65535)),
            ("08", None),
            ("pP", None),
            ("", None),
        ] {
            assert_eq!(flag(text.as_bytes()), expected, "{text}");
        }
        assert_eq!((mapping_quality(b"256"), mapping_quality(b"-1")), (Some(255), None));
    }
}
