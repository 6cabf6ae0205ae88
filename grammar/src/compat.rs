//! The released tree of statements, and the functions that parse to it.

mod convert;
mod display;
mod reserved;
mod tree;

pub use self::tree::{
    AccessControl, Change, ChangeKind, Clauses, Create, CreateKind, Explain, Extension, Maintain,
    MaintainKind, Statement, TableDefinition,
};
use crate::{Limits, ParseError, ParseErrorKind, statement};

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
    convert::checked(statement::parse(text, limits)?, text)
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
    statement::parse_script(text, limits)?.into_iter().map(|own| convert::checked(own, text)).collect()
}
