//! The session that a server keeps for this process, and the state of its transaction.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use genomdb_client::{Client, Request};
use genomdb_engine::{Effect, QueryError, Statement, grammar::ast::TransactionControl};

use super::Failure;

/// The message of a statement without rows.
type Report = Result<Option<String>, Failure>;

#[derive(Debug, Default)]
pub(super) struct RemoteSession {
    is_in_transaction: AtomicBool,
    /// Whether a change has failed, maybe before the server got it.
    is_aborted: AtomicBool,
}

impl RemoteSession {
    pub(super) fn in_transaction(&self) -> bool {
        self.is_in_transaction.load(Relaxed)
    }

    pub(super) fn abort(&self) {
        self.is_aborted.store(self.in_transaction(), Relaxed);
    }

    /// Runs a statement. A lost session is left only when its transaction ends, so that no statement of that commits on
    /// its own (TXN-3).
    pub(super) async fn run(
        &self,
        client: &Client,
        statement: &Statement,
        work: impl Future<Output = Report>,
    ) -> Report {
        let control = statement.transaction_control();
        let ends = control.is_some_and(|control| control != TransactionControl::Begin);
        let is_nested = self.is_in_transaction.fetch_or(control == Some(TransactionControl::Begin), Relaxed)
            && control.is_some();
        let report = self.send(client, statement, work).await;
        let code = report.as_ref().err().map(Failure::kind);
        // After any other error, the statement may not have reached the transaction.
        let has_arrived = matches!(code, None | Some("transaction_conflict" | "invalid" | "session_lost"));
        if ends && (has_arrived || client.query(&Request::new("ROLLBACK")).await.is_ok()) {
            self.is_in_transaction.store(false, Relaxed);
            self.is_aborted.store(false, Relaxed);
        } else if code.is_some() && statement.writes() && !is_nested {
            self.abort();
        }
        if code != Some("session_lost") {
            return report;
        }
        if self.in_transaction() {
            return report.map_err(|failure| failure.with_hint("ROLLBACK ends the transaction"));
        }
        let _lost = client.end_session().await;
        match control {
            Some(TransactionControl::Rollback) => Ok(Some(
                "ROLLBACK\nwarning: the session has ended, and its temporary objects are gone".to_owned(),
            )),
            _ => report,
        }
    }

    async fn send(
        &self,
        client: &Client,
        statement: &Statement,
        work: impl Future<Output = Report>,
    ) -> Report {
        let failed = |error| Failure::of_server(&error, "", 0);
        let refusal = |state| {
            Failure::of_statement(&QueryError::invalid(format!(
                "the transaction {state}, because one of its changes failed"
            )))
        };
        match statement.transaction_control() {
            _ if !self.is_aborted.load(Relaxed) || statement.effect() == Effect::Kill => {}
            Some(TransactionControl::Rollback) => {}
            Some(TransactionControl::Commit) => {
                client.query(&Request::new("ROLLBACK")).await.map_err(failed)?;
                return Err(refusal("was rolled back"));
            }
            _ => return Err(refusal("is aborted").with_hint("ROLLBACK ends it")),
        }
        if statement.needs_session() {
            client.begin_session().await.map_err(failed)?;
        }
        work.await
    }
}
