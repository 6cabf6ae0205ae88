//! A node in a temporary directory, and short ways to run statements on it.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, Int64Array, RecordBatch, StringArray},
    datatypes::SchemaRef,
    util::pretty::pretty_format_batches,
};
use datafusion::{
    error::DataFusionError, execution::SendableRecordBatchStream,
    physical_plan::stream::RecordBatchStreamAdapter, scalar::ScalarValue,
};
use futures::{Stream, TryStreamExt};
use genomdb_engine::{
    CancelToken, Config, IngestMode, IngestRequest, Node, Observer, Principal, QueryError, Role, Session,
    Silent, Statement, StatementResult,
};

/// A node, and a session of a user who may write and no more.
pub(crate) struct TestNode {
    pub(crate) folder: tempfile::TempDir,
    pub(crate) node: Node,
    pub(crate) session: Session,
}

/// Returns rows of a name and a number each.
pub(crate) fn samples(rows: &[(&str, Option<i64>)]) -> RecordBatch {
    let names: ArrayRef = Arc::new(StringArray::from_iter_values(rows.iter().map(|row| row.0)));
    let ages: ArrayRef = Arc::new(Int64Array::from_iter(rows.iter().map(|row| row.1)));
    RecordBatch::try_from_iter_with_nullable([("name", names, false), ("age", ages, true)]).unwrap()
}

/// Returns batches as a client would send them.
pub(crate) fn stream(
    schema: SchemaRef,
    batches: impl Stream<Item = Result<RecordBatch, DataFusionError>> + Send + 'static,
) -> SendableRecordBatchStream {
    Box::pin(RecordBatchStreamAdapter::new(schema, batches))
}

pub(crate) fn request(table: &str, mode: IngestMode) -> IngestRequest {
    IngestRequest { dataset: String::new(), table: table.to_owned(), mode }
}

impl TestNode {
    pub(crate) fn new() -> Self {
        Self::with(&Config::default())
    }

    pub(crate) fn with(config: &Config) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let node = Node::open(folder.path(), config).unwrap();
        let session = node.session(Principal { name: "eva".into(), role: Role::Writer });
        Self { folder, node, session }
    }

    pub(crate) async fn ingest(
        &self,
        table: &str,
        mode: IngestMode,
        batches: impl IntoIterator<Item = RecordBatch>,
    ) -> Result<u64, QueryError> {
        let batches: Vec<Result<RecordBatch, DataFusionError>> = batches.into_iter().map(Ok).collect();
        let schema = batches[0].as_ref().unwrap().schema();
        let rows = stream(schema, futures::stream::iter(batches));
        self.node.ingest(&self.session, request(table, mode), rows, &CancelToken::new()).await
    }

    /// Returns the result of a statement: rows as a table, or a message.
    pub(crate) async fn query(&self, text: &str) -> Result<String, QueryError> {
        self.query_with(text, Vec::new()).await
    }

    pub(crate) async fn query_with(
        &self,
        text: &str,
        parameters: Vec<ScalarValue>,
    ) -> Result<String, QueryError> {
        let observer: Arc<dyn Observer> = Arc::new(Silent);
        let statement = Statement::parse(text)?;
        match self.node.query_with(&self.session, &statement, (parameters, None), &observer).await? {
            StatementResult::Done(done) => Ok(done),
            StatementResult::Rows(rows) => {
                let batches: Vec<_> = rows.try_collect().await.map_err(|error| statement.error(error))?;
                Ok(pretty_format_batches(&batches).unwrap().to_string())
            }
        }
    }

    /// Returns the rows of the result, without frame and header, with a `|` between columns.
    pub(crate) async fn rows(&self, text: &str) -> Vec<String> {
        rows_of(&self.query(text).await.unwrap_or_else(|error| panic!("{text}: {error}")))
    }

    /// Returns the rows of a statement with the value of `$1`.
    pub(crate) async fn rows_with(&self, text: &str, value: ScalarValue) -> Vec<String> {
        let table = self.query_with(text, vec![value]).await;
        rows_of(&table.unwrap_or_else(|error| panic!("{text}: {error}")))
    }

    pub(crate) async fn error(&self, text: &str) -> String {
        match self.query(text).await {
            Ok(result) => panic!("{text} answers {result}"),
            Err(error) => error.to_string(),
        }
    }
}

fn rows_of(table: &str) -> Vec<String> {
    let rows = table.lines().filter(|line| line.starts_with('|')).skip(1);
    rows.map(|row| row.trim_matches('|').split('|').map(str::trim).collect::<Vec<_>>().join("|")).collect()
}
