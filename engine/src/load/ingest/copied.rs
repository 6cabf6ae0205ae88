//! Tables that `CREATE TABLE … AS` copied from records. Such a table takes any rows of its columns, as a plain one does:
//! it becomes plain if they are not valid records, or arrive as record batches.

use datafusion::{error::DataFusionError, execution::SendableRecordBatchStream};
use futures::TryStreamExt as _;
use genomdb_executor::Prepared;
use genomdb_grammar::ast::Query;
use genomdb_layout::catalog::{TableEntry, TableKind};
use genomdb_loader::{Conversion, LoadError};
use genomdb_planner::TableName;
use tokio::runtime::Handle;

use super::{
    IngestMode, IngestRequest,
    plain::{nullable, plain_schema},
};
use crate::{Node, QueryError, Statement, catalog::Pin, statement::bind::BoundStatement};

/// Whether a table of records is a copy; the first source of one that only INSERTs have filled has an automatic name.
pub(crate) fn is_copy(table: &TableEntry) -> bool {
    table.kind != TableKind::Rows
        && table.is_replaceable()
        && table.sources.first().is_some_and(|first| !first.name.starts_with("ingest-"))
}

/// A copied table, and the query of its rows.
pub(crate) struct CopiedTable {
    entry: TableEntry,
    pin: Pin,
    prepared: Prepared,
}

impl CopiedTable {
    /// Returns the table of a name if it is a copy.
    pub(crate) async fn find(node: &Node, name: &TableName) -> Result<Option<Self>, QueryError> {
        // A copy was made by an earlier statement, so that inserts into plain tables need not read the catalog.
        let known = genomdb_loader::catalog::latest_catalog(node.database()).catalog;
        if known.table(&name.dataset, &name.name).is_some_and(|table| table.kind == TableKind::Rows)
            || !node.catalog().await?.table(&name.dataset, &name.name).is_some_and(is_copy)
        {
            return Ok(None);
        }
        let query = Query::select_all(name.to_table(), None);
        let statement = Statement::from(query.clone());
        let pin = node.catalogs().pin(&BoundStatement::new(&statement), None).await?;
        let Some(entry) =
            pin.catalog().table(&name.dataset, &name.name).filter(|table| is_copy(table)).cloned()
        else {
            return Ok(None);
        };
        Ok(Some(Self {
            entry,
            prepared: node.executor().prepare(pin.catalog(), &query, &statement.text)?,
            pin,
        }))
    }

    /// Returns the plain table that it would become, without rows.
    pub(crate) fn as_plain(&self) -> Result<TableEntry, DataFusionError> {
        let TableEntry { id, dataset, name, .. } = &self.entry;
        let schema = plain_schema(self.prepared.schema(), self.prepared.stored_metadata()?);
        Ok(TableEntry { schema, ..TableEntry::new(*id, dataset, name, TableKind::Rows) })
    }

    async fn rows(self, node: &Node) -> Result<SendableRecordBatchStream, QueryError> {
        let rows = node.executor().run(&self.prepared, None).await?.stream;
        Ok(nullable(self.pin.until_the_end_of(rows), self.prepared.stored_metadata()?))
    }

    /// Makes it a plain table, within a transaction.
    pub(crate) async fn make_plain(self, node: &Node, session: &crate::Session) -> Result<(), QueryError> {
        let request = IngestRequest {
            dataset: self.entry.dataset.clone(),
            table: self.entry.name.clone(),
            mode: IngestMode::Replace,
        };
        node.write_rows(session, request, self.rows(node).await?, &genomdb_loader::CancelToken::new())
            .await
            .map(drop)
    }

    /// Starts to read the rows; returns a function that makes the conversion on a thread that may block.
    pub(super) async fn start(
        self,
        node: &Node,
    ) -> Result<impl FnOnce() -> Conversion<'static> + Send + use<>, QueryError> {
        let (entry, runtime, mut rows) = (self.entry.clone(), Handle::current(), self.rows(node).await?);
        Ok(move || {
            Conversion::new(entry, rows.schema(), move || {
                runtime.block_on(rows.try_next()).map_err(LoadError::refused)
            })
        })
    }
}
