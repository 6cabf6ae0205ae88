//! `--param name=value`: `$name` becomes `$1`, `$2`, …, whose values are bound, in a text of the same shape, so
//! that errors point where the user wrote.

use genomdb_engine::grammar::{Span, TokenKind, render_caret, tokens};
use serde_json::Value;

use crate::{args::Parameter, connection::Failure};

/// A text whose parameters have numbers.
#[derive(Clone, Debug, PartialEq)]
pub struct Bound {
    /// The text.
    pub text: String,
    values: Vec<Value>,
    /// The spans of the parameters.
    spans: Vec<Span>,
}

impl Bound {
    /// Returns the values for a statement of the text; none if it has no parameters.
    pub fn values_of(&self, statement: Span) -> Vec<Value> {
        // A number is shorter than the name that it replaces: a statement may end before the name did.
        let within =
            |occurrence: &Span| statement.start <= occurrence.start && occurrence.start < statement.end;
        if self.spans.iter().any(within) { self.values.clone() } else { Vec::new() }
    }
}

/// Numbers the parameters of a text. Without values the text is left as it is.
///
/// # Errors
///
/// If a parameter has no value.
pub fn bind(text: &str, parameters: &[Parameter]) -> Result<Bound, Failure> {
    let mut bound = Bound { text: text.to_owned(), values: Vec::new(), spans: Vec::new() };
    if parameters.is_empty() {
        return Ok(bound);
    }
    let tokens = tokens(text).into_iter().filter(|token| token.kind == TokenKind::Parameter);
    let spans: Vec<Span> = tokens.map(|token| token.span).collect();
    let named = |name: &str| {
        // The last value of a name counts, as with other flags.
        parameters.iter().rev().find(|parameter| format!("${}", parameter.name) == name)
    };
    let mut used: Vec<&Parameter> = Vec::new();
    for occurrence in &spans {
        let name = occurrence.text(text);
        let Some(parameter) = named(name) else {
            let message = format!("parameter `{name}` has no value");
            let shown = render_caret(text, *occurrence, &message, Some("--param NAME=VALUE gives it one"));
            return Err(Failure::new(shown.trim_start_matches("error: ").trim_end()));
        };
        if !used.iter().any(|used| used.name == parameter.name) {
            used.push(parameter);
        }
    }
    // The shortest names get the shortest numbers: a number is never longer than the name that it replaces.
    used.sort_by_key(|parameter| parameter.name.len());
    for occurrence in spans.iter().rev() {
        let name = occurrence.text(text);
        let number =
            used.iter().position(|parameter| format!("${}", parameter.name) == name).unwrap_or_default();
        let number = format!("${}", number + 1);
        if number.len() > name.len() {
            return Err(Failure::new("there are too many parameters with names of one letter"));
        }
        bound.text.replace_range(occurrence.range(), &format!("{number:width$}", width = name.len()));
    }
    bound.values = used.iter().map(|parameter| parameter.value.clone()).collect();
    bound.spans = spans;
    Ok(bound)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parameters(all: &[&str]) -> Vec<Parameter> {
        all.iter().map(|text| text.parse().unwrap()).collect()
    }

    #[test]
    fn names_become_numbers_at_the_same_offsets() {
        let text = "SELECT $sample, '$n' WHERE a > $n AND b < $n; SELECT 1";
        let bound = bind(text, &parameters(&["sample=NA12878", "n=1", "n=30", "unused=2"])).unwrap();
        assert_eq!(bound.text, "SELECT $2     , '$n' WHERE a > $1 AND b < $1; SELECT 1");
        assert_eq!(bound.values_of(Span::new(0, 44)), [Value::from(30), Value::from("NA12878")]);
        assert!(bound.values_of(Span::new(46, 54)).is_empty());
        assert_eq!(bind("SELECT $1", &[]).unwrap().text, "SELECT $1");
        let last = bind("SELECT $sample", &parameters(&["sample=NA12878"])).unwrap();
        assert_eq!(last.values_of(Span::new(0, "SELECT $1".len())), [Value::from("NA12878")]);
        assert_eq!(bind("SELECT $1", &parameters(&["1=x"])).unwrap().text, "SELECT $1");
    }

    #[test]
    fn a_parameter_without_a_value() {
        let error = bind("SELECT $n,\n $m", &parameters(&["n=1"])).unwrap_err().to_string();
        assert!(error.starts_with("error: parameter `$m` has no value\n --> line 2, column 2"), "{error}");
    }
}
