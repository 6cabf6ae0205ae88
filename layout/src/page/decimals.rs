//! Strings that are numbers or lists of them, as `0.25` or `12,.,7`: stored as digits, and read as the same strings.

use genomdb_genome::{put_decimal, put_integer};

use super::{
    integers::{self, Order},
    strings::Strings,
};
use crate::{LayoutError, cursor::Cursor};

/// One number as it was written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Decimal {
    /// The digits after the point; [`EXPONENT`] more for a number with an exponent; [`MISSING`] for a dot.
    style: u8,
    /// All digits, with the sign.
    digits: i64,
    exponent: i16,
}

/// The most digits of a number, which fit an `i64`.
const DIGITS_MAX: usize = 18;
/// The largest exponent, which has three digits.
const EXPONENT_MAX: u16 = 999;
/// Added to the style of a number with an exponent.
const EXPONENT: u8 = 32;
/// The style of a dot, which stands for a value that is missing.
const MISSING: u8 = u8::MAX;

impl Decimal {
    pub(crate) const DOT: Self = Self { style: MISSING, digits: 0, exponent: 0 };

    pub(crate) const fn from_integer(digits: i64) -> Self {
        Self { style: 0, digits, exponent: 0 }
    }

    /// Reads a number; `None` if it would not be written in the same way again.
    #[inline]
    pub(crate) fn parse(text: &[u8]) -> Option<Self> {
        if text == b"." {
            return Some(Self::DOT);
        }
        let unsigned = text.strip_prefix(b"-");
        let (is_negative, text) = (unsigned.is_some(), unsigned.unwrap_or(text));
        let (mut digits, mut count, mut decimals, mut exponent) = (0_i64, 0, None, None);
        for (index, &byte) in text.iter().enumerate() {
            match (byte, &mut decimals) {
                (b'0'..=b'9', decimals) if count < DIGITS_MAX => {
                    digits = digits * 10 + i64::from(byte - b'0');
                    count += 1;
                    decimals.iter_mut().for_each(|decimals| *decimals += 1);
                }
                (b'.', None) if count > 0 => decimals = Some(0_u8),
                (b'e', _) => {
                    exponent = Some(parse_exponent(text.get(index + 1..)?)?);
                    break;
                }
                _ => return None,
            }
        }
        let whole = count - usize::from(decimals.unwrap_or(0));
        let is_canonical = count > 0
            && decimals != Some(0)
            && (whole == 1 || exponent.is_none() && text.first() != Some(&b'0'))
            && !(is_negative && digits == 0);
        let style = decimals.unwrap_or(0) + if exponent.is_some() { EXPONENT } else { 0 };
        let digits = if is_negative { -digits } else { digits };
        is_canonical.then_some(Self { style, digits, exponent: exponent.unwrap_or(0) })
    }

    fn has_exponent(self) -> bool {
        self.style != MISSING && self.style >= EXPONENT
    }

    fn decimals(self) -> u8 {
        self.style % EXPONENT
    }

    #[inline]
    pub(crate) fn is_missing(self) -> bool {
        self.style == MISSING
    }

    /// Returns the number if it was written without point and exponent.
    #[inline]
    pub(crate) fn whole(self) -> Option<i64> {
        (self.style == 0).then_some(self.digits)
    }

    /// Returns the number that is nearest to what was written.
    #[inline(always)]
    pub(crate) fn float(self) -> Option<f64> {
        /// Every whole number up to here is an `f64`.
        const EXACT_MAX: u64 = 1 << 53;
        /// The powers of ten that are exact.
        const POWERS: [f64; 23] = [
            1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16, 1e17,
            1e18, 1e19, 1e20, 1e21, 1e22,
        ];
        if self.is_missing() {
            return None;
        }
        let power = self.exponent - i16::from(self.decimals());
        let exact = POWERS.get(power.unsigned_abs() as usize);
        match exact.filter(|_| self.digits.unsigned_abs() <= EXACT_MAX) {
            // One operation on two exact numbers is rounded once.
            Some(exact) if power < 0 => Some(self.digits as f64 / exact),
            Some(exact) => Some(self.digits as f64 * exact),
            None => self.float_by_text(),
        }
    }

    #[cold]
    fn float_by_text(self) -> Option<f64> {
        let mut text = Vec::new();
        self.put(&mut text);
        std::str::from_utf8(&text).ok()?.parse().ok()
    }

    /// Appends the number as it was written.
    #[inline(always)]
    pub(crate) fn put(self, out: &mut Vec<u8>) {
        match self.style {
            0 => put_integer(self.digits, out),
            MISSING => out.push(b'.'),
            _ => self.put_fraction(out),
        }
    }

    fn put_fraction(self, out: &mut Vec<u8>) {
        let (digits, unit) = (self.digits.unsigned_abs(), 10_u64.pow(self.decimals().into()));
        if self.digits < 0 {
            out.push(b'-');
        }
        put_decimal(digits / unit, out);
        if unit > 1 {
            // The leading 1 keeps the zeros after the point, and becomes the point.
            let point = out.len();
            put_decimal(unit + digits % unit, out);
            out.get_mut(point).into_iter().for_each(|byte| *byte = b'.');
        }
        if self.has_exponent() {
            out.extend_from_slice(if self.exponent < 0 { b"e-" } else { b"e+" });
            out.extend((self.exponent.abs() < 10).then_some(b'0'));
            put_decimal(self.exponent.unsigned_abs().into(), out);
        }
    }
}

/// Reads `-05` and `+100`, as most programs write exponents.
fn parse_exponent(text: &[u8]) -> Option<i16> {
    let (sign, digits) = text.split_first()?;
    let is_canonical =
        matches!(digits, [_, _] | [b'1'..=b'9', _, _]) && digits.iter().all(u8::is_ascii_digit);
    let exponent =
        is_canonical.then(|| digits.iter().fold(0, |number, digit| 10 * number + i16::from(digit - b'0')))?;
    match sign {
        b'+' => Some(exponent),
        b'-' if exponent > 0 => Some(-exponent),
        _ => None,
    }
}

/// Reads the whole number of up to seven digits at the start of `bytes`, without a branch for each; returns its length too.
#[inline(always)]
fn short_integer(bytes: &[u8], length_max: usize) -> Option<(i64, usize)> {
    const ONES: u64 = 0x0101_0101_0101_0101;
    let word = u64::from_le_bytes(*bytes.first_chunk()?) ^ (u64::from(b'0') * ONES);
    let length = ((word.wrapping_add(0x76 * ONES) | word) & (0x80 * ONES)).trailing_zeros() as usize / 8;
    let length = length.min(length_max);
    if !(1..8).contains(&length) || (length > 1) & (word as u8 == 0) {
        return None;
    }
    let twos = ((word << (64 - 8 * length)).wrapping_mul(2561) >> 8) & 0x00ff_00ff_00ff_00ff;
    let fours = (twos.wrapping_mul(6_553_601) >> 16) & 0x0000_ffff_0000_ffff;
    Some(((fours.wrapping_mul(42_949_672_960_001) >> 32) as i64, length))
}

/// A list of numbers for each row.
#[derive(Debug)]
pub(crate) struct DecimalRows {
    pub(crate) numbers: Vec<Decimal>,
    /// The end of the list of each row, after a leading 0; `None` where each row has one number.
    pub(crate) bounds: Option<Vec<usize>>,
}

impl DecimalRows {
    /// Reads strings, if all of them are lists of numbers.
    pub(crate) fn parse(strings: &Strings) -> Option<Self> {
        let (mut numbers, mut bounds) =
            (Vec::with_capacity(strings.len()), Vec::with_capacity(strings.len() + 1));
        bounds.push(0);
        let mut next = 0;
        for &end in &strings.ends {
            let mut has_more = next < end;
            while has_more {
                let (rest, left) = (strings.bytes.get(next..)?, end - next);
                let (number, length) = match short_integer(rest, left) {
                    Some((number, length)) if (length == left) | (rest.get(length) == Some(&b',')) => {
                        (Decimal::from_integer(number), length)
                    }
                    _ => {
                        let text = rest.get(..left)?.split(|byte| *byte == b',').next()?;
                        (Decimal::parse(text)?, text.len())
                    }
                };
                numbers.push(number);
                (has_more, next) = (length < left, next + length + 1);
            }
            next = end;
            bounds.push(numbers.len());
        }
        Some(Self { numbers, bounds: Some(bounds) })
    }

    /// Iterates over the lists.
    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = &[Decimal]> {
        (0..self.bounds.as_ref().map_or(self.numbers.len(), |bounds| bounds.len() - 1))
            .map(|row| self.get(row))
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        let numbers = || self.numbers.iter();
        let mut put = |values: Vec<i64>| integers::encode(&values, Order::None, out);
        put(self.iter().map(|list| list.len() as i64).collect());
        put(numbers().map(|number| number.style.into()).collect());
        put(numbers().map(|number| number.digits).collect());
        put(numbers().filter(|number| number.has_exponent()).map(|number| number.exponent.into()).collect());
    }

    pub(crate) fn decode(cursor: &mut Cursor<'_>, rows: usize) -> Result<Self, LayoutError> {
        let counts: Vec<u32> = integers::decode(cursor, rows)?;
        let total = cursor.elements(counts.iter().map(|&count| u64::from(count)).sum())?;
        let styles: Vec<u8> = integers::decode(cursor, total)?;
        let digits: Vec<i64> = integers::decode(cursor, total)?;
        let number = |(&style, &digits)| Decimal { style, digits, exponent: 0 };
        let mut numbers: Vec<Decimal> = styles.iter().zip(&digits).map(number).collect();
        let has_fractions = styles.iter().fold(false, |any, style| any | !matches!(*style, 0 | MISSING));
        let fractions = if has_fractions { &mut numbers[..] } else { &mut [] };
        let exponents: Vec<i16> =
            integers::decode(cursor, fractions.iter().filter(|number| number.has_exponent()).count())?;
        let fractional = fractions.iter_mut().filter(|number| number.has_exponent());
        fractional.zip(exponents).for_each(|(number, exponent)| number.exponent = exponent);
        let is_possible = |number: &Decimal| {
            usize::from(number.decimals()) < DIGITS_MAX && number.exponent.unsigned_abs() <= EXPONENT_MAX
        };
        if !fractions.iter().all(|number| number.is_missing() || is_possible(number)) {
            return Err(cursor.corrupt("a number has too many digits"));
        }
        let bounds = counts.iter().any(|&count| count != 1).then(|| {
            let mut end = 0;
            let ends = counts.iter().map(|&count| {
                end += count as usize;
                end
            });
            std::iter::once(0).chain(ends).collect()
        });
        Ok(Self { numbers, bounds })
    }

    /// Returns the numbers of a row.
    #[inline]
    pub(crate) fn get(&self, row: usize) -> &[Decimal] {
        let (start, end) = match &self.bounds {
            None => (row, row + 1),
            Some(bounds) => match (bounds.get(row), bounds.get(row + 1)) {
                (Some(&start), Some(&end)) => (start, end),
                _ => (0, 0),
            },
        };
        self.numbers.get(start..end).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn encoded(strings: &[&str]) -> Option<Vec<u8>> {
        let (mut column, mut out) = (Strings::default(), Vec::new());
        strings.iter().for_each(|text| column.push(text.as_bytes()));
        DecimalRows::parse(&column)?.encode(&mut out);
        Some(out)
    }

    fn check(strings: &[&str]) {
        let bytes = encoded(strings).unwrap_or_else(|| panic!("{strings:?} are numbers"));
        let mut cursor = Cursor::new("test", &bytes);
        let rows = DecimalRows::decode(&mut cursor, strings.len()).unwrap();
        cursor.finish().unwrap();
        for (row, text) in strings.iter().enumerate() {
            let mut again = Vec::new();
            for (index, number) in rows.get(row).iter().enumerate() {
                if index > 0 {
                    again.push(b',');
                }
                number.put(&mut again);
            }
            assert_eq!(String::from_utf8(again).unwrap(), *text);
            if let ([number], Ok(expected)) = (rows.get(row), text.parse::<f64>()) {
                assert_eq!(number.float(), Some(expected), "{text}");
                assert_eq!(number.whole(), text.parse().ok(), "{text}");
            }
        }
    }

    #[test]
    fn numbers_are_written_as_they_were() {
        check(&["0", "-7", "0.50", "-0.05", "12,.,7", "", ".", "1.99681e-05", "-3e+10", "0.000e+00"]);
        check(&["123456789012345678", "0.12345678901234567", "9.99999999999999999e-100", "1e+100"]);
        check(&["1", "2", "3"]);
        for text in [
            "07",
            "+1",
            "-0",
            "-0.0",
            "1.",
            ".5",
            "1e5",
            "1e-5",
            "1E-05",
            "12.5e-05",
            "nan",
            "0|1",
            "1,",
            "1234567890123456789",
            "1.5e-00",
            " 1",
            "1e+012",
        ] {
            assert_eq!(encoded(&["1", text]), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn any_number_comes_back(
            strings in prop::collection::vec("-?(0|[1-9][0-9]{0,9})(\\.[0-9]{1,6})?(e[+-][0-9]{2})?", 1..60),
            flips in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..6),
        ) {
            for text in &strings {
                if encoded(&[text]).is_some() {
                    check(&[text]);
                }
            }
            let strings: Vec<&str> = strings.iter().map(String::as_str).filter(|text| encoded(&[text]).is_some()).collect();
            check(&strings);
            let mut bytes = encoded(&strings).unwrap();
            flips.iter().for_each(|(index, byte)| *index.get_mut(&mut bytes) = *byte);
            // Whatever the bytes are, numbers can be written.
            if let Ok(rows) = DecimalRows::decode(&mut Cursor::new("test", &bytes), strings.len()) {
                let mut out = Vec::new();
                rows.numbers.iter().for_each(|number| {
                    number.put(&mut out);
                    let _ = number.float();
                });
            }
        }
    }
}
