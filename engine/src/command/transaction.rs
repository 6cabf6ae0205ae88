//! `BEGIN`, `COMMIT` and `ROLLBACK`.

use genomdb_grammar::ast::TransactionControl;

use crate::{Context, QueryError, StatementResult, session::Access};

const NO_TRANSACTION: &str = "there is no transaction in progress";

pub(crate) async fn run(
    Context { node, session, .. }: &Context<'_>,
    control: TransactionControl,
) -> Result<StatementResult, QueryError> {
    let (done, commits) = (StatementResult::done(control.keyword()), control == TransactionControl::Commit);
    if control == TransactionControl::Begin {
        session.begin_deferred()?;
        // Without its snapshot, the transaction is aborted: the next statements must not commit on their own.
        return session.enter(node, Access::Write, None).await?.end(Ok(done), None);
    }
    if let Some(warnings) = session.end_transaction(commits).await? {
        node.compact_if_due();
        return Ok(done.with_warnings(warnings));
    }
    if commits {
        Err(QueryError::invalid(NO_TRANSACTION).with_hint("BEGIN starts one"))
    } else {
        Ok(done.with_warnings([NO_TRANSACTION.to_owned()]))
    }
}
