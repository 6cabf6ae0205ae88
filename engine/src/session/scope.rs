//! The transaction of a session, and the part that each statement, load and ingest takes in it.
//!
//! A transaction may have an id. Only the work that names this id takes part in it; other work commits on its own.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{MutexGuard, OnceCell};

use super::{Session, transaction::Transaction};
use crate::{Node, QueryError, Statement, accounts::snapshot, temporary::Temporary};

const ENDED: &str = "the transaction of this statement has ended";

/// The span from `BEGIN` to its end.
#[derive(Debug)]
pub(super) struct Block {
    id: Option<Arc<[u8]>>,
    /// Empty until the snapshot is needed.
    transaction: OnceCell<Transaction>,
    /// The temporary objects that a rollback brings back.
    temporary: Arc<Temporary>,
    status: Mutex<Status>,
}

#[derive(Debug)]
enum Status {
    Open,
    /// A change has failed. One that only lacked a table may come again with the data of the embedding program.
    Aborted(Option<Box<Statement>>),
    Ended,
}

/// The right to read or write in a session. A write that drops it before [`Scope::end`] aborts its transaction.
pub(crate) struct Scope<'s> {
    node: &'s Node,
    block: Option<Arc<Block>>,
    turn: Option<MutexGuard<'s, ()>>,
}

/// The kind of work that enters a [`Scope`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    /// Work that needs no tables, as `SET`.
    None,
    Read,
    Write,
    /// A change of temporary objects; one runs at a time.
    WriteTemporary,
}

impl Session {
    /// Whether a transaction has begun, and has had neither `COMMIT` nor `ROLLBACK`. One with an id counts only for the
    /// session [that names it](Session::for_transaction).
    pub fn in_transaction(&self) -> bool {
        self.own_block().is_some()
    }

    /// Returns the session [for one statement](Session::for_one_statement) of the transaction with an id. A transaction
    /// that it begins gets this id, and its statements fail unless that one is open.
    #[must_use]
    pub fn for_transaction(&self, id: &[u8]) -> Self {
        Self { transaction_id: Some(id.into()), ..self.for_one_statement() }
    }

    /// Returns the id of the open transaction, if it has one.
    pub fn open_transaction_id(&self) -> Option<Vec<u8>> {
        self.shared.block.lock().as_ref()?.id.as_deref().map(<[u8]>::to_vec)
    }

    fn own_block(&self) -> Option<Arc<Block>> {
        self.shared.block.lock().clone().filter(|block| block.id == self.transaction_id)
    }

    /// Whether a transaction keeps a version of the data from being deleted.
    pub fn holds_snapshot(&self) -> bool {
        self.shared.block.lock().as_ref().is_some_and(|block| block.transaction.initialized())
    }

    /// Whether a session [for one statement](Session::for_one_statement) exists, or a query of the transaction runs.
    pub fn is_in_use(&self) -> bool {
        let is_read = |block: &Arc<Block>| block.transaction.get().is_some_and(|own| own.draft.has_readers());
        Arc::strong_count(&self.shared) > 1 || self.shared.block.lock().as_ref().is_some_and(is_read)
    }

    /// Begins a transaction, whose first statement takes the snapshot.
    ///
    /// # Errors
    ///
    /// If there is one already, or nothing would keep it.
    pub fn begin_deferred(&self) -> Result<(), QueryError> {
        self.expect_kept("a transaction")?;
        let (temporary, mut block) = (self.temporary(), self.shared.block.lock());
        if block.is_some() {
            return Err(QueryError::invalid("a transaction is in progress already")
                .with_hint("COMMIT or ROLLBACK ends it"));
        }
        *block = Some(Arc::new(Block {
            id: self.transaction_id.clone(),
            transaction: OnceCell::new(),
            temporary,
            status: Mutex::new(Status::Open),
        }));
        Ok(())
    }

    /// Rolls back the transaction, if there is one; statements that were meant for it fail from now on.
    pub async fn close(&self) {
        let Some(block) = self.shared.block.lock().clone() else { return };
        *block.status.lock() = Status::Ended;
        if let Some(transaction) = block.transaction.get() {
            transaction.roll_back().await;
        }
    }

    /// Commits or rolls back; returns the warnings, if there was a transaction. After an error, too, there is none.
    pub(crate) async fn end_transaction(&self, commits: bool) -> Result<Option<Vec<String>>, QueryError> {
        let _turn = self.shared.turn.lock().await;
        let Some(block) = self.shared.block.lock().take_if(|block| block.id == self.transaction_id) else {
            return if self.transaction_id.is_some() { Err(QueryError::invalid(ENDED)) } else { Ok(None) };
        };
        let status = std::mem::replace(&mut *block.status.lock(), Status::Ended);
        let committed = async {
            match (status, block.transaction.get()) {
                _ if !commits => Ok(None),
                (Status::Open, None) => Ok(Some(Vec::new())),
                (Status::Open, Some(transaction)) => {
                    snapshot::check_grants(transaction.node.database(), &self.principal).await?;
                    transaction.commit().await.map(Some)
                }
                _ => Err(QueryError::invalid(
                    "the transaction was rolled back, because one of its changes failed",
                )),
            }
        };
        let committed = committed.await;
        if !matches!(committed, Ok(Some(_))) {
            self.restore_temporary(&block.temporary);
            if let Some(transaction) = block.transaction.get() {
                transaction.roll_back().await;
            }
        }
        committed.map(|warnings| Some(warnings.unwrap_or_default()))
    }

    /// Joins the transaction, if there is one. Its writes take turns.
    pub(crate) async fn enter<'s>(
        &'s self,
        node: &'s Node,
        access: Access,
        statement: Option<&Statement>,
    ) -> Result<Scope<'s>, QueryError> {
        let block = self.own_block();
        if block.is_none() && self.transaction_id.is_some() {
            return Err(QueryError::invalid(ENDED));
        }
        let mut scope = Scope { node, block: block.filter(|_| access != Access::None), turn: None };
        if access == Access::WriteTemporary || access == Access::Write && scope.block.is_some() {
            scope.turn = Some(self.shared.turn.lock().await);
        }
        // The rollback of that transaction would bring back the earlier temporary objects.
        if access == Access::WriteTemporary && scope.block.is_none() && self.open_transaction_id().is_some() {
            return Err(QueryError::invalid(
                "while a transaction is open, only its statements can change temporary objects",
            ));
        }
        if let Some(block) = &scope.block {
            block.expect_open(statement)?;
            if self.request.is_some() {
                return Err(QueryError::invalid("a statement of a transaction takes no idempotency key"));
            }
            let transaction = block.transaction.get_or_try_init(|| Transaction::begin(node)).await?;
            snapshot::check_grants(transaction.node.database(), &self.principal).await?;
        }
        Ok(scope)
    }

    /// Aborts the transaction, if there is one: a change that was meant for it has failed before it reached the node.
    pub fn abort_transaction(&self) {
        self.own_block().iter().for_each(|block| block.abort(None));
    }
}

impl Block {
    fn expect_open(&self, statement: Option<&Statement>) -> Result<(), QueryError> {
        let mut status = self.status.lock();
        match (&*status, statement) {
            (Status::Open, _) => {}
            (Status::Aborted(Some(failed)), Some(again))
                if Arc::ptr_eq(&failed.text, &again.text) && failed.span() == again.span() =>
            {
                *status = Status::Open
            }
            (Status::Aborted(_), _) => {
                return Err(QueryError::invalid(
                    "the transaction is aborted, because one of its changes failed",
                )
                .with_hint("ROLLBACK ends it"));
            }
            (Status::Ended, _) => return Err(QueryError::invalid(ENDED)),
        }
        Ok(())
    }

    fn abort(&self, repeatable: Option<&Statement>) {
        let mut status = self.status.lock();
        if !matches!(*status, Status::Ended) {
            *status = Status::Aborted(repeatable.cloned().map(Box::new));
        }
    }
}

impl Scope<'_> {
    /// Returns the node on which the work runs.
    pub(crate) fn node(&self) -> &Node {
        self.block
            .as_ref()
            .and_then(|block| block.transaction.get())
            .map_or(self.node, |transaction| &transaction.node)
    }

    /// Notes the outcome of the work, and returns it.
    pub(crate) fn end<T>(
        mut self,
        outcome: Result<T, QueryError>,
        statement: Option<&Statement>,
    ) -> Result<T, QueryError> {
        if let (Some(block), Some(_), Err(error)) = (self.block.take(), &self.turn, &outcome) {
            block.abort(statement.filter(|_| error.missing_table().is_some()));
        }
        outcome
    }
}

impl Drop for Scope<'_> {
    fn drop(&mut self) {
        self.block.iter().filter(|_| self.turn.is_some()).for_each(|block| block.abort(None));
    }
}
