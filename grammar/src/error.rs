//! Errors in a text, with their spans and suggestions.

use std::fmt;

use pest::error::{ErrorVariant, InputLocation};

use crate::keyword::KEYWORDS;
use crate::parser::Rule;
use crate::span::{LineColumn, Span, line_column, render_caret};
use crate::suggest::suggest;

/// An error in a text, with its span.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// The kind of error.
    pub kind: ParseErrorKind,
    /// Its span in the text.
    pub span: Span,
    /// The line of the first character of the span, from 1.
    pub line: u32,
    /// The column of that character, from 1, in characters.
    pub column: u32,
    /// A suggestion.
    pub hint: Option<String>,
}

/// The kinds of errors in a text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParseErrorKind {
    /// A word or symbol appears where the grammar does not allow it.
    #[error("{}", unexpected(.found, .expected))]
    Unexpected {
        /// The word or symbol; `None` at the end of the text.
        found: Option<String>,
        /// The things that could appear there, in words; the most likely first.
        expected: Vec<String>,
    },
    /// A quote, bracket or comment is never closed.
    #[error("`{0}` is never closed")]
    Unclosed(String),
    /// A bracket is closed that was not opened.
    #[error("`{0}` closes nothing")]
    Unopened(char),
    /// A bracket is closed by one of another kind.
    #[error("`{close}` does not close `{open}`")]
    Mismatched {
        /// The opening bracket.
        open: char,
        /// The closing one.
        close: char,
        /// The span of the opening bracket.
        opened: Span,
    },
    /// The text is too long.
    #[error("the statement has {bytes} bytes, the maximum is {bytes_max}")]
    TooLong {
        /// Its length.
        bytes: usize,
        /// The limit.
        bytes_max: usize,
    },
    /// The text is nested too deeply.
    #[error("nested more than {depth_max} levels deep")]
    TooDeep {
        /// The limit.
        depth_max: usize,
    },
    /// A chain of operators, joins or set operations is too long.
    #[error("a chain of {length} {what}, the maximum is {length_max}")]
    TooManyInChain {
        /// The things in the chain, such as operands.
        what: &'static str,
        /// Its length.
        length: usize,
        /// The limit.
        length_max: usize,
    },
    /// The parser used up its steps.
    #[error("the statement takes too many steps to parse")]
    TooComplex,
    /// A statement that the language does not have.
    #[error("{0} is not a statement of GQL")]
    NotAStatement(String),
    /// The text has no statement.
    #[error("there is no statement")]
    Empty,
    /// The text is well formed, but has no meaning.
    #[error("{0}")]
    Invalid(String),
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}: {}", self.line, self.column, self.kind)?;
        match &self.hint {
            Some(hint) => write!(f, " ({hint})"),
            None => Ok(()),
        }
    }
}

impl std::error::Error for ParseError {}

impl ParseError {
    /// Creates an error at a span of `text`.
    pub fn new(kind: ParseErrorKind, text: &str, span: Span) -> ParseError {
        let LineColumn { line, column } = line_column(text, span.range().start);
        ParseError { kind, span, line, column, hint: None }
    }

    /// Returns the error with a hint.
    pub fn with_hint(mut self, hint: impl Into<String>) -> ParseError {
        self.hint = Some(hint.into());
        self
    }

    /// Returns the message without its span.
    pub fn message(&self) -> String {
        self.kind.to_string()
    }

    /// Formats the error with its line of the text, underlined.
    pub fn render(&self, text: &str) -> String {
        render_caret(text, self.span, &self.message(), self.hint.as_deref())
    }

    /// Converts an error of pest. `base` is the offset of pest's text in `text`.
    pub(crate) fn from_pest(
        error: &pest::error::Error<Rule>,
        text: &str,
        statement: Span,
        depth_max: usize,
    ) -> ParseError {
        let base = statement.range().start;
        let offset = base
            + match error.location {
                InputLocation::Pos(at) => at,
                InputLocation::Span((start, _)) => start,
            };
        match &error.variant {
            ErrorVariant::CustomError { message } if message.contains("stack") => {
                ParseError::new(ParseErrorKind::TooDeep { depth_max }, text, Span::new(base, base))
            }
            ErrorVariant::CustomError { .. } => {
                ParseError::new(ParseErrorKind::TooComplex, text, Span::new(base, base))
            }
            ErrorVariant::ParsingError { positives, .. } => {
                let (found, span) = found_at(text, offset, statement.range().end);
                if offset == base {
                    return not_a_statement(text, found, span);
                }
                let expected = expectations(positives);
                let error_hint = hint(text, statement, span, found.as_deref(), positives);
                let mut error = ParseError::new(ParseErrorKind::Unexpected { found, expected }, text, span);
                error.hint = error_hint;
                error
            }
        }
    }
}

/// Returns the word, number or symbol at an offset, with its span.
fn found_at(text: &str, offset: usize, end: usize) -> (Option<String>, Span) {
    let rest = text.get(offset..end).unwrap_or_default();
    let Some(first) = rest.chars().next() else { return (None, Span::new(offset, offset)) };
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let length = if is_word(first) {
        rest.find(|c: char| !is_word(c)).unwrap_or(rest.len())
    } else if first == '\'' {
        rest.get(1..).and_then(|inner| inner.find('\'')).map_or(1, |at| at + 2)
    } else {
        first.len_utf8()
    };
    let found: String = rest.get(..length).unwrap_or_default().chars().take(40).collect();
    (Some(found), Span::new(offset, offset + length))
}

/// Statements of other databases, and what to write instead.
const FOREIGN: &[(&str, &str)] = &[
    ("MERGE", "write INSERT … ON CONFLICT DO UPDATE, or UPDATE … FROM"),
    ("REPLACE", "write INSERT OR REPLACE INTO"),
    ("SAVEPOINT", "ROLLBACK undoes a whole transaction"),
    ("PRAGMA", "write SET, SHOW ALL or DESCRIBE"),
    ("INSTALL", "there are no extensions; SHOW FUNCTIONS lists what is built in"),
    ("EXPORT", "write COPY table TO 'file', or run `genomdb backup`"),
    ("PREPARE", "prepare through the client, with $1 or $name in the text"),
    ("EXECUTE", "prepare through the client, with $1 or $name in the text"),
    ("LOAD", "write COPY table FROM 'file'"),
    ("USE", "name the dataset: dataset.table"),
    ("LIST", "write SHOW TABLES"),
];

/// Words of clauses of other databases, and what to write instead.
const FOREIGN_CLAUSES: &[(&[&str], &str)] = &[
    (&["RETURNING"], "there is no RETURNING; run a SELECT afterwards"),
    (
        &["CONFLICT", "DUPLICATE"],
        "write ON CONFLICT (key) DO NOTHING, or ON CONFLICT (key) DO UPDATE SET a = excluded.a",
    ),
    (&["SEPARATOR"], "the separator is the second argument: string_agg(x, ';' ORDER BY x)"),
    (
        &["AUTO_INCREMENT", "AUTOINCREMENT", "GENERATED"],
        "no column counts by itself; write DEFAULT uuid(), or insert row_number() OVER ()",
    ),
    (&["CHECK", "FOREIGN", "CONSTRAINT"], "the constraints are NOT NULL, PRIMARY KEY and UNIQUE"),
    (&["DEFAULT"], "write DEFAULT with a value after the type of a column, or VALUES (DEFAULT, …)"),
    (&["ASOF"], "there is no ASOF JOIN; `nearest` finds the nearest interval"),
];

const STATEMENTS: &[&str] = &[
    "SELECT",
    "WITH",
    "VALUES",
    "FROM",
    "TABLE",
    "CREATE",
    "DROP",
    "INSERT",
    "UPDATE",
    "DELETE",
    "ALTER",
    "PIVOT",
    "UNPIVOT",
    "SUMMARIZE",
    "COPY",
    "SHOW",
    "DESCRIBE",
    "EXPLAIN",
    "SET",
    "RESET",
    "KILL",
    "VACUUM",
    "ANALYZE",
    "BEGIN",
    "COMMIT",
    "ROLLBACK",
    "UNDROP",
    "ARCHIVE",
    "UNARCHIVE",
    "GRANT",
    "REVOKE",
    "ERASE",
    "ATTACH",
    "DETACH",
];

fn not_a_statement(text: &str, found: Option<String>, span: Span) -> ParseError {
    let Some(found) = found else { return ParseError::new(ParseErrorKind::Empty, text, span) };
    let word = found.to_uppercase();
    if let Some((_, hint)) = FOREIGN.iter().find(|(name, _)| *name == word) {
        return ParseError::new(ParseErrorKind::NotAStatement(word), text, span).with_hint(*hint);
    }
    let meant = suggest(&found, STATEMENTS.iter().copied());
    let kind = ParseErrorKind::Unexpected { found: Some(found), expected: vec!["a statement".to_owned()] };
    let error = ParseError::new(kind, text, span);
    match meant {
        Some(meant) => error.with_hint(format!("did you mean {meant}?")),
        None => error.with_hint(
            "a statement begins with SELECT, WITH, COPY, SHOW, DESCRIBE, EXPLAIN, CREATE, DROP or SET",
        ),
    }
}

/// Suggests a keyword for the word found, or for the one before it, which may have been taken for an alias.
fn hint(text: &str, statement: Span, span: Span, found: Option<&str>, positives: &[Rule]) -> Option<String> {
    let keywords: Vec<String> =
        positives.iter().filter(|rule| rule.is_keyword()).map(|&rule| words(rule)).collect();
    let mean = |word: &str| {
        let nearest = suggest(word, keywords.iter().map(String::as_str))
            .or_else(|| if word.len() > 3 { suggest(word, KEYWORDS.iter().copied()) } else { None })?;
        (!nearest.eq_ignore_ascii_case(word)).then(|| format!("did you mean {nearest}?"))
    };
    let rest = text.get(span.range().start..statement.range().end).unwrap_or_default();
    let last = text.get(..span.range().start).and_then(|before| before.split_whitespace().next_back());
    let mut next = rest.split_whitespace().take(2).chain(last);
    if statement.text(text).to_lowercase().contains("as of")
        && next.any(|word| word.eq_ignore_ascii_case("of"))
    {
        return Some("write table AS OF {VERSION n | TIMESTAMP '…' | SNAPSHOT name} alias; in a function, (FROM table AS OF …)".to_owned());
    }
    let words_before =
        text.get(statement.range().start..span.range().start).unwrap_or_default().to_lowercase();
    if words_before.contains("pivot")
        && (!words_before.contains(" on ") || found.is_some_and(|word| word.eq_ignore_ascii_case("for")))
    {
        return Some("write PIVOT table ON column USING sum(x) GROUP BY key, or UNPIVOT table ON a, b; within a query, in parentheses".to_owned());
    }
    if statement.text(text).get(..6).is_some_and(|first| first.eq_ignore_ascii_case("undrop")) {
        return Some(
            "write UNDROP TABLE name, UNDROP VIEW name, or UNDROP SOURCE 'name' FROM table".to_owned(),
        );
    }
    if words_before.starts_with("delete") && found.is_some_and(|word| word.eq_ignore_ascii_case("using")) {
        return Some("write DELETE FROM t WHERE EXISTS (FROM other WHERE other.id = t.id)".to_owned());
    }
    let is = |word: &&str| [found, last].into_iter().flatten().any(|near| near.eq_ignore_ascii_case(word));
    if let Some((_, instead)) = FOREIGN_CLAUSES.iter().find(|(words, _)| words.iter().any(is)) {
        return Some((*instead).to_owned());
    }
    if let Some(meant) = found.and_then(mean) {
        return Some(meant);
    }
    // `SELECT a FORM t WHERE`: FORM was read as an alias, the error is at `t`.
    let whole = statement.text(text);
    let before = text.get(statement.range().start..span.range().start)?.trim_end();
    let word = before.rsplit(|c: char| !(c.is_alphanumeric() || c == '_')).next()?;
    let known = KEYWORDS.iter().any(|keyword| keyword.eq_ignore_ascii_case(word));
    let shows = whole.get(..4).is_some_and(|first| first.eq_ignore_ascii_case("show"));
    let candidates = if shows { SHOWN } else { CLAUSES };
    if word.len() > 2
        && !known
        && let Some(meant) = suggest(word, candidates.iter().copied())
    {
        return Some(format!("did you mean {meant} instead of `{word}`?"));
    }
    if crate::scan::unclosed_case(whole).is_some() {
        return Some("CASE is closed by END".to_owned());
    }
    let names =
        |rule: &Rule| matches!(words(*rule).as_str(), "a name" | "a table" | "a column" | "an expression");
    (found.is_some_and(crate::keyword::is_reserved) && positives.iter().any(names))
        .then(|| "a reserved word is a name only in double quotes".to_owned())
}

/// The words that SHOW takes.
const SHOWN: &[&str] = &[
    "TABLES",
    "SOURCES",
    "SAMPLES",
    "CONTIGS",
    "HEADER",
    "COLUMNS",
    "FUNCTIONS",
    "DATASETS",
    "QUERIES",
    "REFERENCES",
    "FROM",
];

/// Keywords of clauses: misspelt, they read as a name.
const CLAUSES: &[&str] = &[
    "FROM",
    "WHERE",
    "GROUP",
    "ORDER",
    "HAVING",
    "LIMIT",
    "OFFSET",
    "JOIN",
    "INNER",
    "LEFT",
    "RIGHT",
    "UNION",
    "WINDOW",
    "QUALIFY",
    "INTERSECTS",
    "BETWEEN",
    "LIKE",
    "INTERSECT",
    "EXCEPT",
];

/// The most expected things that are listed.
const EXPECTED_MAX: usize = 6;

/// Returns the things that could have appeared there, in words.
fn expectations(positives: &[Rule]) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    let plain = positives.iter().filter(|&&rule| !rule.is_keyword() && rule != Rule::EOI);
    let keywords = positives.iter().filter(|rule| rule.is_keyword());
    for &rule in plain.chain(keywords).chain(positives.iter().filter(|&&rule| rule == Rule::EOI)) {
        let name = words(rule);
        if !name.is_empty() && !names.contains(&name) {
            names.push(name);
        }
    }
    if names.len() > EXPECTED_MAX {
        names.truncate(EXPECTED_MAX);
        names.push("…".to_owned());
    }
    names
}

fn unexpected(found: &Option<String>, expected: &[String]) -> String {
    let found = match found {
        Some(found) => format!("unexpected `{found}`"),
        None => "unexpected end of text".to_owned(),
    };
    match expected {
        [] => found,
        [one] => format!("{found}, expected {one}"),
        [many @ .., last] if last == "…" => format!("{found}, expected {} or others", many.join(", ")),
        [many @ .., last] => format!("{found}, expected {} or {last}", many.join(", ")),
    }
}

/// Returns a rule in the reader's words; an empty text if naming it would not help.
fn words(rule: Rule) -> String {
    if rule.is_keyword() {
        return format!("{rule:?}").trim_start_matches("kw_").to_uppercase();
    }
    let name = match rule {
        Rule::expr | Rule::operand | Rule::number | Rule::paren | Rule::name_led | Rule::quoted_led => {
            "an expression"
        }
        Rule::symbol => "an operator",
        Rule::word | Rule::quoted | Rule::name | Rule::setting_name => "a name",
        Rule::string | Rule::escape_string | Rule::dollar_string | Rule::unicode_string => "a quoted string",
        Rule::query | Rule::select | Rule::query_body | Rule::query_tail => "a query",
        Rule::relation | Rule::table_factor | Rule::joined_table | Rule::paren_table | Rule::table_name => {
            "a table"
        }
        Rule::data_type | Rule::type_named | Rule::type_word => "a data type",
        Rule::alias | Rule::table_alias => "AS",
        Rule::select_item | Rule::projection => "a column",
        Rule::order_item => "an expression",
        Rule::where_clause => "WHERE",
        Rule::group_by => "GROUP BY",
        Rule::order_by => "ORDER BY",
        Rule::having => "HAVING",
        Rule::limit => "LIMIT",
        Rule::offset => "OFFSET",
        Rule::fetch => "FETCH",
        Rule::from => "FROM",
        Rule::join => "JOIN",
        Rule::when => "WHEN",
        Rule::set_operator => "UNION",
        Rule::option => "an option",
        Rule::option_value => "a value",
        Rule::options => "options in parentheses",
        Rule::column_definitions => "columns in parentheses",
        Rule::EOI => "the end",
        Rule::show_what => "TABLES, SOURCES, SAMPLES, CONTIGS, HEADER, COLUMNS, FUNCTIONS",
        Rule::region => "INTERSECTS",
        Rule::between => "BETWEEN",
        Rule::like => "LIKE",
        Rule::frame_bound => "a frame bound",
        Rule::copy_from => "FROM",
        Rule::copy_to => "TO",
        _ => "",
    };
    name.to_owned()
}
