//! A data directory that is asked.

use std::{cell::RefCell, path::Path, rc::Rc, sync::Arc};

use arrow::util::display::{ArrayFormatter, FormatOptions};
use futures::TryStreamExt as _;
use genomdb_engine::{
    CancelToken, Config, LoadRequest, Node, Observer, Principal, Session, Silent, Statement, StatementResult,
};
use tokio::runtime::Runtime;

use crate::five_nodes::FiveNodes;

thread_local! {
    /// The cluster that the tests of this thread ask instead of a data directory.
    pub(crate) static CLUSTER: RefCell<Option<Rc<FiveNodes>>> = const { RefCell::new(None) };
}

pub(crate) struct Database {
    runtime: Runtime,
    node: Arc<Node>,
    session: Session,
    pub(crate) folder: tempfile::TempDir,
}

impl Database {
    pub(crate) fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let runtime = Runtime::new().unwrap();
        let node = match CLUSTER.with_borrow(Clone::clone) {
            Some(cluster) => {
                runtime.block_on(cluster.clear());
                Arc::clone(cluster.node())
            }
            None => Arc::new(Node::open(&folder.path().join("data"), &Config::default()).unwrap()),
        };
        let session = node.session(Principal::local());
        Self { runtime, node, session, folder }
    }

    pub(crate) fn load(&self, path: &Path, table: &str) {
        let observer: Arc<dyn Observer> = Arc::new(Silent);
        let request =
            LoadRequest { path: Some(path.to_owned()), table: table.to_owned(), ..LoadRequest::default() };
        self.runtime.block_on(self.node.load(&request, &observer, &CancelToken::new())).unwrap();
    }

    /// Returns the rows of a query as strings, `.` for NULL, or its error.
    pub(crate) fn ask(&self, query: &str) -> Result<Vec<Vec<String>>, String> {
        let observer: Arc<dyn Observer> = Arc::new(Silent);
        let statement = Statement::parse(query).map_err(|error| error.to_string())?;
        let answer = self.runtime.block_on(self.node.query(&self.session, &statement, &observer));
        let StatementResult::Rows(rows) = answer.map_err(|error| error.to_string())? else {
            return Err(format!("{query} has no rows"));
        };
        let batches: Vec<_> = self.runtime.block_on(rows.try_collect()).map_err(|error| error.to_string())?;
        let options = FormatOptions::default().with_null(".");
        let mut found = Vec::new();
        for batch in &batches {
            let columns = batch.columns().iter();
            let columns: Vec<_> =
                columns.map(|column| ArrayFormatter::try_new(column, &options).unwrap()).collect();
            let row = |row: usize| columns.iter().map(|column| column.value(row).to_string()).collect();
            found.extend((0..batch.num_rows()).map(row));
        }
        Ok(found)
    }

    /// Returns the rows of a query that must succeed.
    pub(crate) fn rows(&self, query: &str) -> Vec<Vec<String>> {
        self.ask(query).unwrap_or_else(|error| panic!("{query}: {error}"))
    }

    pub(crate) fn sorted(&self, query: &str) -> Vec<Vec<String>> {
        let mut rows = self.rows(query);
        rows.sort();
        rows
    }
}
