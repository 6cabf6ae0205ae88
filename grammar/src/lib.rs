//! GQL: parses query text to a syntax tree with spans.
//!
//! ```
//! let statement = genomdb_grammar::parse("select qname from reads where interval intersects 'chr1'")?;
//! assert_eq!(statement.to_string(), "SELECT qname FROM reads WHERE interval INTERSECTS 'chr1'");
//! # Ok::<(), genomdb_grammar::ParseError>(())
//! ```
//!
//! Text is hostile: its length, its depth and the parser's work are bounded ([`Limits`]), and whatever the
//! bytes, the answer is a tree or an error.

pub mod ast;
mod build;
mod display;
mod error;
mod keyword;
mod limits;
mod macros;
mod parser;
mod scan;
mod span;
mod suggest;
mod token;

pub use display::Quoted;
pub use error::{ParseError, ParseErrorKind};
pub use keyword::{KEYWORDS, is_reserved};
pub use limits::Limits;
pub use scan::{is_complete, split_statements};
pub use span::{At, LineColumn, LineIndex, Span, line_column, render_caret, render_labelled};
pub use suggest::suggest;
pub use token::{Token, TokenKind, tokens};

use ast::{Clauses, Expr, Name, Query, Statement};

/// Parses one statement; a `;` may follow it.
pub fn parse(text: &str) -> Result<Statement, ParseError> {
    parse_with(text, &Limits::default())
}

/// Parses one statement within the given limits.
pub fn parse_with(text: &str, limits: &Limits) -> Result<Statement, ParseError> {
    without_clauses(text, parse_with_clauses(text, limits)?)
}

/// As [`parse_with`], also for a statement with [`Clauses`].
pub fn parse_with_clauses(text: &str, limits: &Limits) -> Result<(Statement, Clauses), ParseError> {
    limits.check_length(text)?;
    scan::check(text, limits)?;
    build::statement(text, Span::new(0, text.len()), limits)
}

/// Refuses a statement whose tree alone would mean something else.
fn without_clauses(text: &str, (statement, clauses): (Statement, Clauses)) -> Result<Statement, ParseError> {
    if clauses == Clauses::default() {
        return Ok(statement);
    }
    let kind =
        ParseErrorKind::Invalid("only `parse_with_clauses` returns all clauses of this statement".to_owned());
    Err(ParseError::new(kind, text, statement.at().0))
}

/// Parses the statements of a script, separated by `;`. Empty ones are left out.
pub fn parse_script(text: &str) -> Result<Vec<Statement>, ParseError> {
    parse_script_with(text, &Limits::default())
}

/// Parses a script within the given limits; the limit of length holds for each statement.
pub fn parse_script_with(text: &str, limits: &Limits) -> Result<Vec<Statement>, ParseError> {
    parse_script_with_clauses(text, limits)?.into_iter().map(|parsed| without_clauses(text, parsed)).collect()
}

/// As [`parse_script_with`], also for statements with [`Clauses`].
pub fn parse_script_with_clauses(
    text: &str,
    limits: &Limits,
) -> Result<Vec<(Statement, Clauses)>, ParseError> {
    scan::check(text, limits)?;
    let statements = split_statements(text);
    statements.into_iter().map(|span| build::statement(text, span, limits)).collect()
}

/// Parses an expression on its own.
pub fn parse_expression(text: &str) -> Result<Expr, ParseError> {
    let limits = Limits::default();
    limits.check_length(text)?;
    scan::check(text, &limits)?;
    build::expression(text, &limits)
}

/// Parses the stored default of a column, which has no query and no parameter. Its parts get the span of its use.
pub fn parse_default(text: &str, used: Span) -> Result<Expr, ParseError> {
    scan::check(text, &Limits::default())?;
    build::default(text, used)
}

/// Returns a query with the bodies of macros in place of their calls; `None` if it calls none. `text` is what the query
/// was parsed from, and `find` returns the statement `CREATE MACRO …` of a name.
///
/// The expanded text has the default [`Limits`] of a statement.
pub fn expand(
    query: &Query,
    text: &str,
    find: &dyn Fn(&Name) -> Option<String>,
) -> Result<Option<Query>, ParseError> {
    macros::expand(query, text, find)
}

/// Returns a query with literals in place of its parameters; `literal` gets `$1` or `$name`, and may leave it.
pub fn with_literals(
    query: &Query,
    literal: &dyn Fn(&str) -> Option<ast::LiteralKind>,
) -> Result<Query, ParseError> {
    macros::with_literals(query, literal)
}
