//! The transaction of a session, and the part that each statement, load and ingest takes in it.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{MutexGuard, OnceCell};

use super::Session;
use crate::{
    Node, QueryError, Statement, accounts::snapshot, temporary::Temporary, transaction::Transaction,
};

/// The span from `BEGIN` to its end.
#[derive(Debug)]
pub(super) struct Block {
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
    /// Whether a transaction has begun, and has had neither `COMMIT` nor `ROLLBACK`.
    pub fn in_transaction(&self) -> bool {
        self.shared.block.lock().is_some()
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

    /// Commits or rolls back; returns whether there was a transaction. After an error, too, there is none.
    pub(crate) async fn end_transaction(&self, commits: bool) -> Result<bool, QueryError> {
        let _turn = self.shared.turn.lock().await;
        let Some(block) = self.shared.block.lock().take() else { return Ok(false) };
        let status = std::mem::replace(&mut *block.status.lock(), Status::Ended);
        let committed = async {
            match (status, block.transaction.get()) {
                _ if !commits => Ok(false),
                (Status::Open, None) => Ok(true),
                (Status::Open, Some(transaction)) => {
                    snapshot::check_grants(transaction.node.storage(), &self.principal).await?;
                    transaction.commit().await.map(|()| true)
                }
                _ => Err(QueryError::invalid(
                    "the transaction was rolled back, because one of its changes failed",
                )),
            }
        };
        let committed = committed.await;
        if !matches!(committed, Ok(true)) {
            self.restore_temporary(&block.temporary);
            if let Some(transaction) = block.transaction.get() {
                transaction.roll_back().await;
            }
        }
        committed.map(|_| true)
    }

    /// Joins the transaction, if there is one. Its writes take turns.
    pub(crate) async fn enter<'s>(
        &'s self,
        node: &'s Node,
        access: Access,
        statement: Option<&Statement>,
    ) -> Result<Scope<'s>, QueryError> {
        let block = self.shared.block.lock().clone().filter(|_| access != Access::None);
        let mut scope = Scope { node, block, turn: None };
        if access == Access::WriteTemporary || access == Access::Write && scope.block.is_some() {
            scope.turn = Some(self.shared.turn.lock().await);
        }
        if let Some(block) = &scope.block {
            block.expect_open(statement)?;
            if self.request.is_some() {
                return Err(QueryError::invalid("a statement of a transaction takes no idempotency key"));
            }
            let transaction = block.transaction.get_or_try_init(|| Transaction::begin(node)).await?;
            snapshot::check_grants(transaction.node.storage(), &self.principal).await?;
        }
        Ok(scope)
    }

    /// Aborts the transaction, if there is one: a change that was meant for it has failed before it reached the node.
    pub fn abort_transaction(&self) {
        self.shared.block.lock().iter().for_each(|block| block.abort(None));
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
            (Status::Ended, _) => {
                return Err(QueryError::invalid("the transaction of this statement has ended"));
            }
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
