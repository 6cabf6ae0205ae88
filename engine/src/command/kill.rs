//! `KILL QUERY`.

use genomdb_grammar::ast::Kill;

use crate::{Context, QueryError, StatementResult};

/// Stops a query on any node; only an admin may stop that of another user.
pub(crate) async fn run(context: &Context<'_>, kill: &Kill) -> Result<StatementResult, QueryError> {
    let Context { node, session, .. } = context;
    if let Ok(id) = kill.query_id.value.parse()
        && node.cancel_in_cluster(id, session.principal()).await
    {
        return Ok(StatementResult::done(&format!("KILL {id}")));
    }
    let message = format!("no query `{}` runs here", kill.query_id.value);
    Err(QueryError::at(kill.query_id.at.0, message).with_hint("SHOW QUERIES lists the running queries"))
}
