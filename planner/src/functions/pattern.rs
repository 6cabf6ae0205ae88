//! Patterns of LIKE and SIMILAR TO in the dialect of DataFusion: LIKE whose escape is a backslash, and regular
//! expressions.
//!
//! A pattern that appears in the query is rewritten when it is planned; one that comes from a column, by a function.

use std::{iter::Peekable, str::Chars, sync::Arc};

use arrow::{array::StringArray, datatypes::DataType};
use datafusion::{common::DataFusionError, logical_expr::ScalarUDF};

use super::internal::Internal;

/// Characters with a meaning in regular expressions and none in SIMILAR TO or after an escape.
const REGEX_MARKS: &str = r"\.+*?()|[]{}^$#&-~";
/// Letters that stand for a class after an escape, as in PostgreSQL: `\d` is a digit.
const CLASSES: &str = "dDsSwW";

/// A text that is no pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PatternError {
    /// Nothing follows the last escape.
    #[error("the pattern ends with its escape character")]
    EndsInEscape,
    /// An escape of more than one character.
    #[error("the escape must be one character or empty")]
    LongEscape,
    /// A `[` without its `]`.
    #[error("the pattern has a `[` that is never closed")]
    OpenBracket,
}

/// The languages of patterns that are rewritten.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Pattern {
    /// LIKE with an escape of its own, to LIKE with a backslash.
    Like,
    /// SIMILAR TO, to a regular expression that matches the whole text.
    Similar,
}

impl Pattern {
    const ALL: [Self; 2] = [Self::Like, Self::Similar];

    /// The function that rewrites patterns of a column: `f(pattern, escape)`.
    pub(crate) const fn function(self) -> &'static str {
        match self {
            Self::Like => "like_escape",
            Self::Similar => "similar_to_escape",
        }
    }

    /// Rewrites a pattern; without an escape, every character stands for itself or for what the pattern means by it.
    pub(crate) fn rewrite(self, pattern: &str, escape: &str) -> Result<String, PatternError> {
        let mut characters = escape.chars();
        let escape = match (characters.next(), characters.next()) {
            (escape, None) => escape,
            _ => return Err(PatternError::LongEscape),
        };
        match self {
            Self::Like => like(pattern, escape),
            Self::Similar => similar(pattern, escape),
        }
    }
}

/// Returns the function of that name which a lowered query may call; no user sees it.
pub(crate) fn function(name: &str) -> Option<Arc<ScalarUDF>> {
    let pattern = Pattern::ALL.into_iter().find(|pattern| pattern.function() == name)?;
    let function = Internal::new(pattern.function(), move |batch| {
        let (patterns, escapes) = (batch.strings(0)?, batch.strings(1)?);
        let pairs = patterns.iter().zip(&escapes).map(|(text, escape)| text.zip(escape));
        let written = pairs.map(|pair| pair.map(|(text, escape)| pattern.rewrite(text, escape)).transpose());
        let written = written.collect::<Result<StringArray, _>>();
        Ok(Arc::new(written.map_err(|error| DataFusionError::Execution(error.to_string()))?))
    });
    Some(Arc::new(function.returning(DataType::Utf8).with_key(()).into()))
}

fn like(pattern: &str, escape: Option<char>) -> Result<String, PatternError> {
    let mut written = String::with_capacity(pattern.len());
    let mut characters = pattern.chars();
    while let Some(character) = characters.next() {
        if Some(character) == escape {
            let next = characters.next().ok_or(PatternError::EndsInEscape)?;
            if "%_\\".contains(next) {
                written.push('\\');
            }
            written.push(next);
        } else {
            if character == '\\' {
                written.push('\\');
            }
            written.push(character);
        }
    }
    Ok(written)
}

fn similar(pattern: &str, escape: Option<char>) -> Result<String, PatternError> {
    // `s`: `%` and `_` match a line's end, too.
    let mut written = "^(?s:".to_owned();
    let mut characters = pattern.chars().peekable();
    while let Some(character) = characters.next() {
        if Some(character) == escape {
            escaped(&mut written, characters.next().ok_or(PatternError::EndsInEscape)?);
            continue;
        }
        match character {
            '%' => written.push_str(".*"),
            '_' => written.push('.'),
            '(' => written.push_str("(?:"),
            '[' => bracket(&mut written, &mut characters, escape)?,
            '|' | '*' | '+' | '?' | '{' | '}' | ')' => written.push(character),
            _ => literal(&mut written, character),
        }
    }
    written.push_str(")$");
    Ok(written)
}

fn literal(written: &mut String, character: char) {
    if REGEX_MARKS.contains(character) {
        written.push('\\');
    }
    written.push(character);
}

fn escaped(written: &mut String, character: char) {
    if CLASSES.contains(character) {
        written.push('\\');
        written.push(character);
    } else {
        literal(written, character);
    }
}

/// Rewrites the rest of `[a-z]`, `[^[:alpha:]_]` or `[]x]`, after the opening bracket. Regular expressions
/// have operators there that SQL lacks: `&&`, `--`, `[`.
fn bracket(
    written: &mut String,
    characters: &mut Peekable<Chars<'_>>,
    escape: Option<char>,
) -> Result<(), PatternError> {
    written.push('[');
    if characters.next_if_eq(&'^').is_some() {
        written.push('^');
    }
    let (mut is_first, mut is_range) = (true, false);
    loop {
        let character = characters.next().ok_or(PatternError::OpenBracket)?;
        let next = characters.peek().copied();
        if Some(character) == escape {
            escaped(written, characters.next().ok_or(PatternError::EndsInEscape)?);
        } else if character == ']' && !is_first {
            written.push(']');
            return Ok(());
        } else if character == '[' && next == Some(':') {
            written.push('[');
            for part in characters.by_ref() {
                written.push(part);
                if part == ']' {
                    break;
                }
            }
        } else if character == '-' && !is_first && !is_range && next != Some(']') {
            written.push('-');
            is_range = true;
            continue;
        } else {
            literal(written, character);
        }
        (is_first, is_range) = (false, false);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_of_similar_to() {
        for (pattern, escape, written) in [
            ("a%b_c", "\\", r"^(?s:a.*b.c)$"),
            ("a.c|(x|y)+z?{2}*", "\\", r"^(?s:a\.c|(?:x|y)+z?{2}*)$"),
            ("^a$", "\\", r"^(?s:\^a\$)$"),
            (r"100\%\d\.", "\\", r"^(?s:100%\d\.)$"),
            ("a!_b\\", "!", r"^(?s:a_b\\)$"),
            (r"a\b", "", r"^(?s:a\\b)$"),
            (
                "[a-z%_][^]x][[:alpha:]-][a&&b--c][-x]",
                "\\",
                r"^(?s:[a-z%_][^\]x][[:alpha:]\-][a\&\&b-\-c][\-x])$",
            ),
        ] {
            assert_eq!(Pattern::Similar.rewrite(pattern, escape).as_deref(), Ok(written), "{pattern}");
        }
        for (pattern, escape, error) in [
            ("a\\", "\\", PatternError::EndsInEscape),
            ("a", "ab", PatternError::LongEscape),
            ("[a", "", PatternError::OpenBracket),
            ("[]", "", PatternError::OpenBracket),
        ] {
            assert_eq!(Pattern::Similar.rewrite(pattern, escape), Err(error), "{pattern}");
        }
    }

    #[test]
    fn patterns_of_like_with_an_escape() {
        for (pattern, escape, written) in [
            ("a!%b%", "!", r"a\%b%"),
            ("a!!b", "!", "a!b"),
            (r"a!\b", "!", r"a\\b"),
            (r"a\b", "!", r"a\\b"),
            (r"a\%", "", r"a\\%"),
        ] {
            assert_eq!(Pattern::Like.rewrite(pattern, escape).as_deref(), Ok(written), "{pattern}");
        }
        assert_eq!(Pattern::Like.rewrite("a!", "!"), Err(PatternError::EndsInEscape));
    }
}
