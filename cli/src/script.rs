//! Reads the statements of texts and files, and runs them one after the other.

mod parameters;

use std::{
    io::{self, Read as _},
    path::Path,
    time::Duration,
};

use genomdb_engine::{Statement, script_text};

pub use parameters::bind;

#[expect(deprecated)]
pub use crate::compat::{questions, run_script as run};
use crate::{
    args::{Parameter, StatementArgs},
    connection::{Connection, Failure, QueryRequest},
    printer::{ResultPrinter, RunError},
};

/// The parameters and the timeout of each statement.
#[derive(Clone, Debug, Default)]
pub struct Context {
    /// Values of `$name`.
    pub parameters: Vec<Parameter>,
    /// The longest time that a statement may take.
    pub timeout: Option<Duration>,
}

impl From<&StatementArgs> for Context {
    fn from(arguments: &StatementArgs) -> Self {
        Self { parameters: arguments.parameters.clone(), timeout: arguments.timeout }
    }
}

/// Reads a file of statements, with any encoding and line ends that editors save.
///
/// # Errors
///
/// If it cannot be read, or is no text.
pub fn read(path: &Path) -> io::Result<String> {
    text_of(&std::fs::read(path)?)
}

/// Reads statements from standard input.
///
/// # Errors
///
/// As [`read`].
pub fn read_stdin() -> io::Result<String> {
    let mut bytes = Vec::new();
    io::stdin().read_to_end(&mut bytes)?;
    text_of(&bytes)
}

fn text_of(bytes: &[u8]) -> io::Result<String> {
    let text = script_text(bytes)?;
    // Lines of an old Macintosh end in `\r` alone: the first comment would go to the end of the file.
    let is_old = text.contains('\r') && !text.contains('\n');
    Ok(if is_old { text.replace('\r', "\n") } else { text.into_owned() })
}

/// Runs every statement of a text in turn, and stops at the first that fails.
///
/// # Errors
///
/// If the text cannot be parsed (then nothing runs), or a statement fails.
pub(crate) async fn execute(
    connection: &Connection,
    printer: &mut ResultPrinter,
    text: &str,
    context: &Context,
) -> Result<(), RunError> {
    let mut requests = requests(text, context)?.into_iter().peekable();
    while let Some(request) = requests.next() {
        match printer.execute(connection, request).await {
            Err(error) if error.is_broken_pipe() && requests.peek().is_some() => {
                return Err(Failure::closed_output().into());
            }
            printed => printed?,
        }
    }
    Ok(())
}

/// Reads the statements of a text, and binds their parameters.
///
/// # Errors
///
/// If one of them is wrong, or a parameter has no value.
pub fn requests(text: &str, context: &Context) -> Result<Vec<QueryRequest>, Failure> {
    let bound = bind(text, &context.parameters)?;
    let statements = Statement::parse_script(&bound.text).map_err(|error| Failure::of_statement(&error))?;
    let request = |statement: Statement| {
        let parameters = bound.values_of(statement.span());
        QueryRequest { parameters, timeout: context.timeout, ..QueryRequest::new(statement) }
    };
    Ok(statements.into_iter().map(request).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_is_the_same_however_it_was_saved() {
        let script = "-- one\nSELECT 1;\n";
        let utf16: Vec<u8> =
            "\u{feff}-- one\nSELECT 1;\n".encode_utf16().flat_map(u16::to_be_bytes).collect();
        for saved in [script.as_bytes(), b"\xef\xbb\xbf-- one\nSELECT 1;\n", b"-- one\rSELECT 1;\r", &utf16] {
            assert_eq!(text_of(saved).unwrap(), script);
        }
        assert_eq!(text_of(b"SELECT 1;\r\n").unwrap(), "SELECT 1;\r\n");
    }
}
