//! The statements and the tokens of a text.

use genomdb_engine::{
    Effect,
    grammar::{self, TokenKind, ast, statement::StatementKind},
};
use pyo3::prelude::*;

use crate::error::Error;

/// One parsed statement.
#[pyclass(frozen, module = "genomdb._native")]
pub(crate) struct Statement(pub(crate) genomdb_engine::Statement);

#[pymethods]
impl Statement {
    /// Whether it may change data or write a file.
    #[getter]
    fn writes(&self) -> bool {
        self.0.writes()
    }

    /// Whether it may change the database. An export does not, nor does the creation of a temporary object.
    #[getter]
    fn changes_data(&self) -> bool {
        match self.0.kind() {
            StatementKind::Copy(copy) => matches!(copy.target, ast::CopyTarget::From(_)),
            StatementKind::Create(create) | StatementKind::SetVariable(create) => !create.temporary,
            _ => self.0.effect() == Effect::Write,
        }
    }

    /// Its text, if it is a query.
    #[getter]
    fn query(&self) -> Option<&str> {
        (self.0.effect() == Effect::Query).then(|| self.0.span().text(self.0.script()))
    }
}

/// Parses the statements of a script.
#[pyfunction]
pub(crate) fn parse(py: Python<'_>, text: &str) -> Result<Vec<Statement>, Error> {
    let statements = py.detach(|| genomdb_engine::Statement::parse_script(text))?;
    Ok(statements.into_iter().map(Statement).collect())
}

/// Returns the tokens of a text without its comments: whether each is a parameter, its text, and its index in characters.
#[pyfunction]
pub(crate) fn tokens(text: &str) -> Vec<(bool, &str, usize)> {
    let (mut offset, mut index) = (0, 0);
    let tokens = grammar::tokens(text).into_iter().filter(|token| token.kind != TokenKind::Comment);
    let token = |token: grammar::Token| {
        let start = token.span.start as usize;
        index += text.get(std::mem::replace(&mut offset, start)..start).unwrap_or_default().chars().count();
        (token.kind == TokenKind::Parameter, token.span.text(text), index)
    };
    tokens.map(token).collect()
}

/// Returns the name of a column as it is displayed.
#[pyfunction]
pub(crate) fn heading(name: &str) -> String {
    genomdb_engine::output::heading(name)
}
