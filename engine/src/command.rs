//! Statements that are not queries: one file for each verb.

pub(crate) mod access;
pub(crate) mod analyze;
pub(crate) mod archive;
pub(crate) mod attach;
pub(crate) mod change;
pub(crate) mod copy;
pub(crate) mod copy_to;
pub(crate) mod create;
pub(crate) mod defaults;
pub(crate) mod definition;
pub(crate) mod describe;
pub(crate) mod drop;
pub(crate) mod erase;
pub(crate) mod explain;
mod functions;
pub(crate) mod history;
pub(crate) mod index;
pub(crate) mod insert;
pub(crate) mod keys;
pub(crate) mod kill;
mod macros;
pub(crate) mod names;
mod options;
pub(crate) mod rename;
pub(crate) mod samples;
pub(crate) mod set;
pub(crate) mod show;
pub(crate) mod transaction;
pub(crate) mod vacuum;

pub use copy_to::is_record_format;
use genomdb_grammar::{ast::Name, statement::StatementKind};
use genomdb_layout::catalog::Catalog;

use self::names::qualified;
use crate::{Session, Statement};

/// Returns the result of a statement that took effect earlier, with the number of its rows if they remain.
pub fn replayed_command_tag(statement: &Statement, session: &Session, catalog: &Catalog) -> String {
    let rows = |name: &Name| {
        let (dataset, table) = qualified(name).ok()?;
        session.rows_before(catalog, &dataset, &table)
    };
    let rows = match statement.kind() {
        StatementKind::Insert(insert) => rows(&insert.rows.table),
        StatementKind::Create(create) => rows(&create.name),
        _ => None,
    };
    let tag = statement.properties().tag;
    rows.map_or_else(|| tag.to_owned(), |rows| format!("{tag} {rows}"))
}
