//! Released items that the product no longer uses. They only convert and forward.

#![allow(deprecated, reason = "they take the released types of other crates")]

pub(crate) mod load;
pub(crate) mod output;

use std::path::{Path, PathBuf};

use arrow::array::RecordBatch;
use genomdb_grammar::{ast, statement::StatementKind};
use genomdb_layout::catalog::Catalog;

use crate::{
    Context, Node, Principal, QueryError, RunningQuery, Session, Statement, StatementResult,
    completion::{CompletionItem, NameKind},
    query::ParameterTypes,
};
pub use crate::{
    ParseQueryIdError as NoQueryId, ParseTokenError as NoToken, RngError as NoChance,
    StatementResult as Answer, completion::NameKind as Wanted,
};

/// The earlier name of [`CompletionItem`].
#[deprecated(note = "renamed to `CompletionItem`")]
pub type Offer = CompletionItem;

/// The earlier name of [`crate::replayed_command_tag`].
#[deprecated(note = "renamed to `replayed_command_tag`")]
pub fn told(statement: &Statement, session: &Session, catalog: &Catalog) -> String {
    crate::replayed_command_tag(statement, session, catalog)
}

/// The earlier name of [`crate::is_visible_to`].
#[deprecated(note = "renamed to `is_visible_to`")]
pub fn is_of(query: &RunningQuery, principal: &Principal) -> bool {
    crate::is_visible_to(query, principal)
}

/// The earlier name of [`crate::is_record_format`].
#[deprecated(note = "renamed to `is_record_format`")]
pub fn is_of_records(path: &Path) -> bool {
    crate::is_record_format(path)
}

impl NameKind {
    /// The earlier name of [`NameKind::items`].
    #[deprecated(note = "renamed to `items`")]
    pub fn offers(&self, rows: &[RecordBatch], prefix: &str) -> Vec<CompletionItem> {
        self.items(rows, prefix)
    }
}

impl Node {
    /// How many queries run, and how many wait for their turn.
    pub fn query_counts(&self) -> (usize, usize) {
        self.admission().counts()
    }

    /// The earlier name of [`Node::load_directories`].
    #[deprecated(note = "renamed to `load_directories`")]
    pub fn load_folders(&self) -> &[PathBuf] {
        self.load_directories()
    }

    /// The earlier name of [`Node::spill_directory`].
    #[deprecated(note = "renamed to `spill_directory`")]
    pub fn spill_folder(&self) -> &Path {
        self.spill_directory()
    }
}

impl Context<'_> {
    /// The earlier name of [`Context::run`].
    ///
    /// # Errors
    ///
    /// As that.
    #[deprecated(note = "renamed to `run`")]
    pub async fn answer(self) -> Result<StatementResult, QueryError> {
        self.run().await
    }
}

impl Statement {
    /// Returns the syntax tree of the statement, without its [further clauses](ast::Clauses).
    pub const fn ast(&self) -> &ast::Statement {
        &self.released
    }
}

/// Returns the parameters of an `INSERT`, without changing anything.
///
/// # Errors
///
/// If the statement is wrong.
pub async fn parameters_of_insert(
    node: &Node,
    session: &Session,
    statement: &Statement,
    insert: &ast::Insert,
) -> Result<ParameterTypes, QueryError> {
    let (by_name, on_conflict) = match statement.kind() {
        StatementKind::Insert(own) => (own.by_name, own.on_conflict.clone()),
        _ => (false, None),
    };
    let insert = genomdb_grammar::statement::Insert { rows: insert.clone(), by_name, on_conflict };
    node.insert_parameters(session, statement, &insert).await
}

/// Returns the parameters of an `UPDATE` or `DELETE`, without changing anything.
///
/// # Errors
///
/// If the statement is wrong.
pub async fn parameters_of_change(
    node: &Node,
    session: &Session,
    statement: &Statement,
    change: &ast::Change,
) -> Result<ParameterTypes, QueryError> {
    let from = if let StatementKind::Change(own) = statement.kind() { &own.from[..] } else { &[] };
    node.change_parameters(session, statement, &change.with_from(from)).await
}

impl crate::kv::KeyValues {
    /// Gives access to the keys and values of clients in a store.
    pub fn new(storage: genomdb_storage::Storage) -> Self {
        Self::in_database(genomdb_loader::Database::in_store(&storage))
    }
}

impl crate::Queries {
    /// Lists a query under a given id; `None` if there is a query with this id.
    pub fn begin_as(
        &self,
        id: crate::QueryId,
        text: std::sync::Arc<str>,
        principal: &crate::Principal,
    ) -> Option<crate::Registration> {
        self.begin_with_id(id, text, &principal.clone().into())
    }
}
