//! The session of a call.
//!
//! Flight clients do not learn that their session has ended. So that the rest of a transaction never commits statement by
//! statement, after a restart or on another node, the store has a mark for each open one (TXN-3).

use std::{sync::Arc, time::Duration};

use genomdb_engine::{
    Effect, Session, Statement,
    kv::{self, KvError},
};
use genomdb_grammar::ast::TransactionControl;
use tonic::Status;

use super::{Caller, Flight};
use crate::sessions::{IDLE_MAX, Key};

/// The time after which the mark of an abandoned transaction is removed.
const MARK_LIFETIME: Duration = Duration::from_secs(30 * 24 * 60 * 60);

impl Flight {
    /// Returns the session of a caller, or a new one with the settings of the node if none is kept.
    pub(super) fn session(&self, caller: &Caller) -> Arc<Session> {
        let kept =
            caller.sessions().into_iter().flatten().find_map(|key| self.sessions.find(key, &caller.sender));
        kept.unwrap_or_else(|| Arc::new(self.node.session_of(&caller.sender)))
    }

    /// Returns the session in which a caller's settings are kept: that of its connection if there is one, or of its token.
    pub(super) fn session_for_settings(&self, caller: &Caller) -> Result<Arc<Session>, Status> {
        match caller.sessions() {
            [Some(own), _] if let Some(session) = self.sessions.find(own, &caller.sender) => Ok(session),
            [_, Some(token)] => self.keep(token, self.node.session_of(&caller.sender)),
            [own, None] => self.own_session(own.or(caller.offered), caller),
        }
    }

    fn own_session(&self, key: Option<Key>, caller: &Caller) -> Result<Arc<Session>, Status> {
        let key = key.ok_or_else(|| {
            Status::failed_precondition(
                "temporary objects and transactions need a session; let the client keep cookies (ADBC: \
                 adbc.flight.sql.rpc.with_cookie_middleware)",
            )
        })?;
        self.keep(key, self.node.kept_session(&self.session(caller)))
    }

    fn keep(&self, key: Key, new: Session) -> Result<Arc<Session>, Status> {
        self.sessions.keep(key, new, IDLE_MAX).map_err(|error| Status::resource_exhausted(error.to_string()))
    }

    /// Returns the session in which a statement or an ingest is about to run, and keeps it if the statement changes it.
    pub(super) async fn session_to_run(
        &self,
        caller: &Caller,
        statement: Option<&Statement>,
        needs_transaction: bool,
    ) -> Result<Arc<Session>, Status> {
        let session = match statement {
            Some(statement) if statement.needs_session() => {
                self.own_session(caller.own.as_ref().map(|own| own.key), caller)?
            }
            Some(statement) if statement.effect() == Effect::Setting => self.session_for_settings(caller)?,
            _ => self.session(caller),
        };
        if let Some(own) = &caller.own {
            self.follow(
                &own.mark,
                &session,
                statement.and_then(|statement| statement.ast().transaction_control()),
            )
            .await?;
        }
        if needs_transaction && !session.in_transaction() {
            return Err(Status::invalid_argument("there is no such transaction"));
        }
        Ok(session)
    }

    /// Refuses a statement whose transaction is lost, and updates the mark before a transaction begins or ends.
    async fn follow(
        &self,
        mark: &kv::Request,
        session: &Session,
        control: Option<TransactionControl>,
    ) -> Result<(), Status> {
        let (storage, failed) =
            (self.node.storage(), |error: KvError| Status::unavailable(error.to_string()));
        if control == Some(TransactionControl::Rollback) {
            // A mark that stays only asks for another ROLLBACK.
            let _stays = mark.keep_for(storage, None).await;
            return Ok(());
        }
        if mark.was_done(storage).await.map_err(failed)? != session.in_transaction() {
            return Err(Status::aborted(
                "the transaction of this connection is lost: it has expired, the server was restarted, or this is another \
                 node; nothing was committed, and ROLLBACK ends it",
            ));
        }
        let Some(control) = control else { return Ok(()) };
        mark.keep_for(storage, (control == TransactionControl::Begin).then_some(MARK_LIFETIME))
            .await
            .map_err(failed)
    }
}
