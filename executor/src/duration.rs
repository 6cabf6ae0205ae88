//! The one parser of durations, for settings, statements and flags.

use std::time::Duration;

/// Parses a whole or decimal number with the unit `ms`, `s`, `m`, `min`, `h` or `d`; without one, it is seconds.
pub fn parse(text: &str) -> Option<Duration> {
    let text = text.trim();
    let text = text.strip_prefix('+').unwrap_or(text);
    let number = text.trim_end_matches(|character: char| character.is_ascii_alphabetic());
    let unit_ms: u64 = match text.strip_prefix(number)? {
        "ms" => 1,
        "s" | "" => 1_000,
        "m" | "min" => 60_000,
        "h" => 3_600_000,
        "d" => 86_400_000,
        _ => return None,
    };
    let number = Some(number.trim_end())
        .filter(|own| own.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.'))?;
    match number.parse::<u64>() {
        Ok(whole) => whole.checked_mul(unit_ms).map(Duration::from_millis),
        Err(_) => Duration::try_from_secs_f64(number.parse::<f64>().ok()? * unit_ms as f64 / 1e3).ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_and_a_unit() {
        let valid = [
            ("0", 0),
            ("30", 30_000),
            (" 1.5 s", 1_500),
            ("30min", 1_800_000),
            ("+1d", 86_400_000),
            (".5m", 30_000),
        ];
        for (text, ms) in valid {
            assert_eq!(parse(text), Some(Duration::from_millis(ms)), "{text}");
        }
        for text in ["", "s", "-1s", "1e3", "1.2.3s", "1w", "1 1s", "inf", "18446744073709551615d"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
