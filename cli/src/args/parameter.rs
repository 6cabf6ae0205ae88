//! Values on the command line: of parameters, and of times.

use std::{str::FromStr, time::Duration};

use genomdb_engine::duration;
use serde_json::{Value, json};

const NUMBER: &str = "number";

/// `NAME=VALUE`: the value of `$NAME`.
#[derive(Clone, Debug, PartialEq)]
pub struct Parameter {
    /// The name after the `$`.
    pub name: String,
    /// The value. A number that would lose characters, as `1.10` would, is `{"number": "1.10"}`.
    pub value: Value,
}

impl FromStr for Parameter {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
        let name = name.strip_prefix('$').unwrap_or(name);
        if name.is_empty() || !name.chars().all(|character| character.is_alphanumeric() || character == '_') {
            return Err("a name has letters, digits and `_`".to_owned());
        }
        // Numbers, true, false and null are read as JSON; anything else is a text, arrays and objects too.
        let value = match serde_json::from_str(value) {
            Ok(Value::Number(number)) if number.to_string() != value.trim() => {
                json!({ NUMBER: value.trim() })
            }
            Ok(Value::Array(_) | Value::Object(_)) | Err(_) => Value::from(value),
            Ok(parsed) => parsed,
        };
        Ok(Self { name: name.to_owned(), value })
    }
}

impl Parameter {
    /// Returns a value as the text of JSON.
    pub(crate) fn json(value: &Value) -> String {
        value.get(NUMBER).and_then(Value::as_str).map_or_else(|| value.to_string(), str::to_owned)
    }
}

/// Parses a positive duration: seconds, or a number with `ms`, `s`, `m`, `min`, `h` or `d`.
///
/// # Errors
///
/// With a message, if the text is no time.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    let text = text.trim();
    let unit = text.trim_start_matches(|character: char| character.is_ascii_digit() || character == '.');
    if duration::parse(&format!("1{unit}")).is_none() {
        return Err(format!("unknown time unit `{unit}`; the units are ms, s, m, h and d"));
    }
    duration::parse(text)
        .filter(|duration| !duration.is_zero())
        .ok_or_else(|| format!("`{text}` is not a positive duration"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters() {
        let check = |text: &str, name: &str, value: Value| {
            assert_eq!(text.parse(), Ok(Parameter { name: name.to_owned(), value }), "{text}");
        };
        check("n=30", "n", json!(30));
        check("$n=1.5", "n", json!(1.5));
        check("a_1=it's = x", "a_1", json!("it's = x"));
        check("b=true", "b", json!(true));
        check("c=null", "c", json!(null));
        check("d=", "d", json!(""));
        check("e=[1]", "e", json!("[1]"));
        check("f=\"30\"", "f", json!("30"));
        for wrong in ["n", "=1", "a b=1", "a'=1"] {
            assert!(wrong.parse::<Parameter>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn times() {
        let ms = |text: &str| parse_duration(text).map(|duration| duration.as_millis()).ok();
        assert_eq!(ms("30"), Some(30_000));
        assert_eq!(ms("0.5 s"), Some(500));
        assert_eq!(ms("250ms"), Some(250));
        assert_eq!(ms("2m"), Some(120_000));
        assert_eq!(ms("1h"), Some(3_600_000));
        assert_eq!(ms("1d"), Some(86_400_000));
        for wrong in ["", "0", "-1", "x", "1y", "1.2.3", "99999999999999999999999h"] {
            assert_eq!(ms(wrong), None, "{wrong}");
        }
    }
}
