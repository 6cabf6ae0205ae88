//! `KILL QUERY`.

use genomdb_grammar::ast::Kill;

use crate::{Answer, Context, QueryError};

/// Stops a query of this node; only an admin may stop that of another user.
pub(crate) fn run(context: &Context<'_>, kill: &Kill) -> Result<Answer, QueryError> {
    let Context { node, session, .. } = context;
    let id = kill.query_id.value.parse().ok().filter(|id| node.queries().cancel(*id, session.principal()));
    match id {
        Some(id) => Ok(Answer::done(&format!("KILL {id}"))),
        None => {
            let message = format!("no query `{}` runs here", kill.query_id.value);
            Err(QueryError::at(kill.query_id.at.0, message)
                .with_hint("SHOW QUERIES lists the running queries"))
        }
    }
}
