//! The session of a call.
//!
//! Flight clients do not learn that their session has ended. So that the rest of a transaction never commits statement by
//! statement, after a restart or on another node, the store has a mark for each open one (TXN-3).
//!
//! A transaction that `BEGIN` started has all statements of its connection. One of `BeginTransaction` has those with
//! its id.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use genomdb_engine::{
    Effect, Session, Statement,
    kv::{self, KvError},
};
use genomdb_grammar::ast::TransactionControl;
use tonic::Status;

use super::{Caller, Flight, handle::Handle};
use crate::sessions::{IDLE_MAX, Key};

/// The time after which the mark of an abandoned transaction is removed.
pub(super) const MARK_LIFETIME: Duration = Duration::from_secs(30 * 24 * 60 * 60);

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
            [_, Some(token)] => self
                .keep(token, self.node.session_of(&caller.sender))
                .inspect(|_| self.sessions.note_change(token, caller.connection)),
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

    /// Returns the session of a catalog call. The call has no id, and sees the changes of any open transaction.
    pub(super) fn session_to_list(&self, caller: &Caller) -> Arc<Session> {
        let session = self.session(caller);
        session.open_transaction_id().map(|id| Arc::new(session.for_transaction(&id))).unwrap_or(session)
    }

    /// Returns the id of the transaction that a statement or an ingest is meant for.
    pub(super) fn transaction_of(&self, caller: &Caller, handle: &Handle) -> Option<Bytes> {
        // ADBC sends a bulk ingest without the id. Its cursors prepare a text once, and run it in each later transaction.
        let follows_connection = caller.is_adbc && (handle.statement != 0 || !handle.needs_transaction);
        let open = follows_connection.then(|| self.session(caller).open_transaction_id()).flatten();
        open.map(Bytes::from).or_else(|| handle.needs_transaction.then(|| handle.transaction_id.clone()))
    }

    /// Returns the session in which a statement is planned.
    pub(super) async fn session_to_plan(
        &self,
        caller: &Caller,
        handle: &Handle,
    ) -> Result<Arc<Session>, Status> {
        match self.transaction_of(caller, handle) {
            Some(id) => self.session_of_transaction(caller, &id, None).await,
            None => Ok(self.session(caller)),
        }
    }

    /// Returns the session in which a statement or an ingest is about to run, and keeps it if the statement changes it.
    pub(super) async fn session_to_run(
        &self,
        caller: &Caller,
        statement: Option<&Statement>,
        transaction: Option<Bytes>,
    ) -> Result<Arc<Session>, Status> {
        let control = statement.and_then(Statement::transaction_control);
        let is_setting = statement.is_some_and(|statement| statement.effect() == Effect::Setting);
        if let Some(id) = transaction {
            let session = self.session_of_transaction(caller, &id, control).await?;
            // That session has only a copy of the settings.
            return if is_setting { self.session_for_settings(caller) } else { Ok(session) };
        }
        let session = match statement {
            Some(statement) if statement.needs_session() => self.session_of_connection(caller)?,
            _ if is_setting => self.session_for_settings(caller)?,
            _ => self.session(caller),
        };
        if control == Some(TransactionControl::Begin) && session.open_transaction_id().is_some() {
            return Err(in_progress());
        }
        if let Some(own) = &caller.own {
            self.follow(&own.mark, &session, control).await?;
        }
        Ok(session)
    }

    /// Returns the session of the caller's connection, and keeps it.
    pub(super) fn session_of_connection(&self, caller: &Caller) -> Result<Arc<Session>, Status> {
        self.own_session(caller.own.as_ref().map(|own| own.key), caller)
    }

    /// Returns the session of the transaction with an id; an error unless the caller's connection has it open.
    async fn session_of_transaction(
        &self,
        caller: &Caller,
        id: &[u8],
        control: Option<TransactionControl>,
    ) -> Result<Arc<Session>, Status> {
        let unknown = || {
            Status::invalid_argument(
                "there is no such transaction: it has ended, or is of another connection",
            )
        };
        let (session, mark) =
            (self.session(caller).for_transaction(id), caller.mark_of(id).ok_or_else(unknown)?);
        if !session.in_transaction() {
            let is_lost = mark.was_done(self.node.storage()).await.map_err(unavailable)?;
            return Err(if is_lost { lost() } else { unknown() });
        }
        self.follow(&mark, &session, control).await?;
        Ok(Arc::new(session))
    }

    /// Refuses a statement whose transaction is lost, and updates the mark before a transaction begins or ends.
    pub(super) async fn follow(
        &self,
        mark: &kv::Request,
        session: &Session,
        control: Option<TransactionControl>,
    ) -> Result<(), Status> {
        let storage = self.node.storage();
        if control == Some(TransactionControl::Rollback) {
            // A mark that stays only requests another ROLLBACK.
            let _stays = mark.keep_for(storage, None).await;
            return Ok(());
        }
        if mark.was_done(storage).await.map_err(unavailable)? != session.in_transaction() {
            return Err(lost());
        }
        let Some(control) = control else { return Ok(()) };
        mark.keep_for(storage, (control == TransactionControl::Begin).then_some(MARK_LIFETIME))
            .await
            .map_err(unavailable)
    }
}

pub(super) fn in_progress() -> Status {
    Status::invalid_argument("a transaction is in progress already")
}

fn lost() -> Status {
    Status::aborted(
        "the transaction of this connection is lost: it has expired, the server was restarted, or this is another node; \
         nothing was committed, and ROLLBACK ends it",
    )
}

pub(super) fn unavailable(error: KvError) -> Status {
    Status::unavailable(error.to_string())
}
