//! GQL: parses query text to a syntax tree with spans.
//!
//! ```
//! let condition = genomdb_grammar::parse_expression("mapq>30 and interval intersects 'chr1'")?;
//! assert_eq!(condition.to_string(), "mapq > 30 AND interval INTERSECTS 'chr1'");
//! # Ok::<(), genomdb_grammar::ParseError>(())
//! ```
//!
//! Text is hostile: its length, its depth and the parser's work are bounded ([`Limits`]), and whatever the
//! bytes, the result is a tree or an error.

pub mod ast;
mod build;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
mod display;
mod error;
mod keyword;
mod limits;
mod macros;
mod parser;
mod scan;
mod span;
#[doc(hidden)]
#[allow(missing_docs, reason = "the names of variants and fields are those of the syntax")]
pub mod statement;
mod suggest;
mod token;

#[expect(deprecated)]
pub use compat::{
    parse, parse_script, parse_script_with, parse_script_with_clauses, parse_with, parse_with_clauses,
};
pub use display::Quoted;
pub use error::{ParseError, ParseErrorKind};
pub use keyword::{KEYWORDS, is_reserved};
pub use limits::Limits;
pub use scan::{is_complete, split_statements};
pub use span::{At, LineColumn, LineIndex, Span, line_column, render_caret, render_labelled};
pub use suggest::suggest;
pub use token::{Token, TokenKind, tokens};

use ast::{Expr, Name, Query};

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
