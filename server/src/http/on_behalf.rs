//! Statements that the server runs or plans on behalf of a user, with that user's rights.

use std::sync::Arc;

use datafusion::execution::SendableRecordBatchStream;
use genomdb_engine::{
    Observer, OwnedTask, Prepared, QueryError, Session, Silent, Statement, StatementResult,
};
use genomdb_layout::catalog::Catalog;

use super::{App, problem::Problem};

/// Begins a statement that has rows.
pub(super) async fn rows(
    app: &App,
    session: Arc<Session>,
    statement: Statement,
) -> Result<SendableRecordBatchStream, Problem> {
    let text = &Arc::clone(statement.script());
    let node = Arc::clone(&app.node);
    let observer: Arc<dyn Observer> = Arc::new(Silent);
    match among_queries(app, text, async move { node.query(&session, &statement, &observer).await }).await? {
        StatementResult::Rows(rows) => Ok(rows),
        StatementResult::Done(message) => Err(Problem::internal(&message)),
    }
}

/// Plans a query.
pub(super) async fn plan(
    app: &App,
    session: Arc<Session>,
    statement: Statement,
) -> Result<Prepared, Problem> {
    let node = Arc::clone(&app.node);
    let text = Arc::clone(statement.script());
    among_queries(app, &text, async move { node.prepare(&session, &statement).await }).await
}

/// Returns the catalog that a query would read.
pub(super) async fn catalog(
    app: &App,
    session: Arc<Session>,
    statement: Statement,
) -> Result<Arc<Catalog>, Problem> {
    let node = Arc::clone(&app.node);
    let text = Arc::clone(statement.script());
    among_queries(app, &text, async move { node.catalog_of_statement(&session, &statement).await }).await
}

/// Does the work for a statement on the threads of queries.
async fn among_queries<T: Send + 'static>(
    app: &App,
    text: &str,
    work: impl Future<Output = Result<T, QueryError>> + Send + 'static,
) -> Result<T, Problem> {
    let done = OwnedTask::spawn(&app.queries, work).await;
    let done = done.map_err(|error| Problem::unavailable(error.to_string()))?;
    done.map_err(|error| Problem::of_statement(&error, text))
}
