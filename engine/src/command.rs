//! Statements that are not queries: one file for each verb.

mod access;
mod attach;
pub(crate) mod change;
pub(crate) mod copy;
pub(crate) mod copy_to;
pub(crate) mod create;
pub(crate) mod defaults;
pub(crate) mod definition;
pub(crate) mod describe;
pub(crate) mod drop;
mod erase;
pub(crate) mod explain;
pub(crate) mod history;
mod index;
pub(crate) mod insert;
mod keys;
pub(crate) mod kill;
mod macros;
pub(crate) mod maintain;
pub(crate) mod names;
mod options;
mod rename;
mod samples;
pub(crate) mod set;
pub(crate) mod show;
pub(crate) mod transaction;
pub(crate) mod vacuum;

pub use copy_to::is_of_records;
use genomdb_grammar::ast::{self, Name};
use genomdb_layout::catalog::Catalog;

use self::names::qualified;
use crate::{Session, Statement};

/// Returns the answer to a statement that took effect earlier, with the number of its rows if they remain.
pub fn told(statement: &Statement, session: &Session, catalog: &Catalog) -> String {
    let rows = |name: &Name| {
        let (dataset, table) = qualified(name).ok()?;
        session.rows_before(catalog, &dataset, &table)
    };
    let (done, rows) = match &statement.ast {
        ast::Statement::Insert(insert) => ("INSERT", rows(&insert.table)),
        ast::Statement::Create(create) => (create::done(&create.kind), rows(&create.name)),
        ast::Statement::Drop(drop) => (drop::done(&drop.kind), None),
        ast::Statement::Maintain(maintain) => (maintain::done(&maintain.kind), None),
        ast::Statement::Change(change) => (change::done(&change.kind), None),
        _ => ("DONE", None),
    };
    rows.map_or_else(|| done.to_owned(), |rows| format!("{done} {rows}"))
}
