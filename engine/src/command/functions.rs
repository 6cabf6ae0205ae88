//! `SHOW FUNCTIONS`.

use genomdb_formats::FileType;
use genomdb_planner::function_list::ListedFunction;

use crate::{QueryError, Session, StatementResult, output::result::strings};

/// Lists every function that the session can call, with a row for each name.
pub(super) fn show(session: &Session) -> Result<StatementResult, QueryError> {
    let mut all = session.executor().functions();
    for format in FileType::all() {
        let reader = ListedFunction {
            usage: format!("read_{}(path, option => value, …)", format.name),
            returns: ListedFunction::TABLE.to_owned(),
            purpose: format!("Returns the rows of files in the format `{}`.", format.name),
            example: "",
            gives: "those of the files",
        };
        all.push(reader);
    }
    StatementResult::from_columns([
        ("function", strings(all.iter().map(|function| &function.usage))),
        ("returns", strings(all.iter().map(|function| &function.returns))),
        ("purpose", strings(all.iter().map(|function| &function.purpose))),
        ("example", strings(all.iter().map(|function| function.example))),
        ("gives", strings(all.iter().map(|function| function.gives))),
    ])
}
