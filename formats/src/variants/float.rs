//! The floats of a BCF as text.

/// Writes a number as htslib does, unless its six digits would be read as another number.
pub(super) fn put_float(number: f32, out: &mut Vec<u8>) {
    let start = out.len();
    put_six_digits(number, out);
    let written = out.get(start..).and_then(|text| std::str::from_utf8(text).ok());
    if number.is_finite() && written.and_then(|text| text.parse().ok()) != Some(number) {
        out.truncate(start);
        let text =
            if (1e-4..1e9).contains(&number.abs()) { format!("{number}") } else { format!("{number:e}") };
        out.extend_from_slice(text.as_bytes());
    }
}

/// Writes a number with six digits; halves are rounded away from zero.
fn put_six_digits(number: f32, out: &mut Vec<u8>) {
    /// Digits after the point that take part in the rounding.
    const DECIMALS: u32 = 10;
    let number = f64::from(number);
    if number.is_sign_negative() {
        out.push(b'-');
    }
    let number = number.abs();
    if number == 0.0 {
        return out.push(b'0');
    }
    if !(0.0001..=999_999.0).contains(&number) {
        return put_general(number, out);
    }
    let (scale, unit) = (10_u64.pow(DECIMALS), |digits: u64| 10_u64.pow(digits.ilog10().saturating_sub(5)));
    let mut digits = (number * 1e10) as u64;
    digits += unit(digits) / 2;
    digits -= digits % unit(digits);
    let mut buffer = itoa::Buffer::new();
    out.extend_from_slice(buffer.format(digits / scale).as_bytes());
    let decimals = buffer.format(scale + digits % scale).split_at(1).1.trim_end_matches('0');
    if !decimals.is_empty() {
        out.push(b'.');
        out.extend_from_slice(decimals.as_bytes());
    }
}

/// Writes a very small or large number as `%g` of C does.
fn put_general(number: f64, out: &mut Vec<u8>) {
    if !number.is_finite() {
        return out.extend_from_slice(if number.is_nan() { b"nan" } else { b"inf" });
    }
    let text = format!("{number:.5e}");
    let (digits, exponent) = text.split_once('e').unwrap_or((&text, "0"));
    let digits = digits.trim_end_matches('0').trim_end_matches('.');
    let exponent: i32 = exponent.parse().unwrap_or(0);
    if (-4..6).contains(&exponent) {
        let text = format!("{number:.*}", usize::try_from(5 - exponent).unwrap_or(0));
        let text = if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { &text };
        return out.extend_from_slice(text.as_bytes());
    }
    let sign = if exponent < 0 { '-' } else { '+' };
    out.extend_from_slice(format!("{digits}e{sign}{:02}", exponent.abs()).as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_six_digits() {
        for (number, expected) in [
            (0.0, "0"),
            (-0.5, "-0.5"),
            (0.1, "0.1"),
            (29.0, "29"),
            (100_000.5, "100001"),
            (0.000_199_681, "0.000199681"),
            (1.996_81e-5, "1.99681e-05"),
            (1e-4, "0.0001"),
            (1_234_567.0, "1.23457e+06"),
            (0.999_999_94, "1"),
            (2_147.483_6, "2147.48"),
            (f32::INFINITY, "inf"),
        ] {
            let mut out = Vec::new();
            put_six_digits(number, &mut out);
            assert_eq!(String::from_utf8(out).unwrap(), expected);
        }
    }

    #[test]
    fn numbers_keep_all_their_bits() {
        for expected in ["0.1", "1.99681e-05", "1234567.5", "0.010000001", "1.2345678e-9", "inf"] {
            let mut out = Vec::new();
            put_float(expected.parse().unwrap(), &mut out);
            assert_eq!(String::from_utf8(out).unwrap(), expected);
        }
    }
}
