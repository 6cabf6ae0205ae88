//! Transactions: one entry in one range; two phases over several ranges, decided by one entry in the range of
//! the primary key, as Percolator decides by its primary lock.
//!
//! ```text
//! prepare   every part: conditions checked, keys locked, the locks hold the new values
//! decide    the part of the primary key: committed from here on
//! resolve   the other parts write the values that their locks hold
//! ```
//! A sender that dies leaves locks. A request that meets one queries the range of the primary for the decision,
//! and after the deadline decides against the transaction.

use futures_util::future::join_all;

use super::{
    Client, Lease, RetryPolicy,
    call::Attempt,
    write::{Part, ProposalResponse, Sent, Transacted, unexpected},
};
use crate::{
    action::{Action, Refusal, Response, Session, TransactionId},
    error::StorageError,
    kv::{Key, Operation, Timestamp, Transaction},
    range::Space,
    rpc::{Lock, Query, ReadMode, Reply, Request},
};

/// The outcome of a transaction over several ranges.
enum Outcome {
    Committed,
    ConditionFailed {
        condition: usize,
        found: Option<bytes::Bytes>,
    },
    /// Rolled back, for a reason that may be gone.
    Again(String),
}

impl Client {
    /// Does a transaction, of one range or of several.
    pub(crate) async fn transact(
        &self,
        space: Space,
        transaction: Transaction,
    ) -> Result<Transacted, StorageError> {
        let mut retry = self.retry();
        loop {
            let mut parts = self.parts(space, &transaction, &mut retry).await?;
            // All transactions take their keys in the same order, so that few wait for each other.
            parts.sort_by(|a, b| a.route.descriptor.keys.start.cmp(&b.route.descriptor.keys.start));
            let outcome = match parts.as_slice() {
                [] => return Ok(Transacted::Committed(Vec::new())),
                [part] => match self.transact_part(part, &mut retry).await? {
                    ProposalResponse::Response(response) => return transacted(part, response),
                    ProposalResponse::Moved => continue,
                },
                parts => self.two_phases(space, parts, &mut retry).await?,
            };
            match outcome {
                Outcome::Committed => return Ok(Transacted::Committed(Vec::new())),
                Outcome::ConditionFailed { condition, found } => {
                    return Ok(Transacted::ConditionFailed { condition, found });
                }
                Outcome::Again(reason) => retry.wait(reason).await?,
            }
        }
    }

    /// Does a transaction of one range as the only request of a sender. However often it is sent, it takes
    /// effect once, and the response is the same each time.
    ///
    /// # Errors
    ///
    /// [`StorageError::Refused`] if its keys are in several ranges.
    pub(crate) async fn transact_once(
        &self,
        space: Space,
        sender: u64,
        transaction: Transaction,
    ) -> Result<Transacted, StorageError> {
        let session = Some(Session { client: sender, sequence: 1 });
        let mut retry = self.retry();
        loop {
            let parts = self.parts(space, &transaction, &mut retry).await?;
            let part = match parts.as_slice() {
                [] => return Ok(Transacted::Committed(Vec::new())),
                [part] => part,
                _ => {
                    let reason = "what is done once for its sender lies in one range".into();
                    return Err(StorageError::Refused { reason });
                }
            };
            // After a split both halves know the senders of the whole.
            match self.transact_part_as(session, part, &mut retry).await? {
                ProposalResponse::Response(response) => return transacted(part, response),
                ProposalResponse::Moved => {}
            }
        }
    }

    async fn two_phases(
        &self,
        space: Space,
        parts: &[Part],
        retry: &mut RetryPolicy,
    ) -> Result<Outcome, StorageError> {
        let id = Self::new_transaction_id();
        let Some(primary) = parts.first().and_then(|part| keys(part).into_iter().next()) else {
            return Err(StorageError::Refused { reason: "a transaction without a key".into() });
        };
        let timeout = u64::try_from(self.config.transaction_timeout.as_millis()).unwrap_or(u64::MAX);
        let deadline = Timestamp(self.config.clock.wall().0.saturating_add(timeout));
        for (number, part) in parts.iter().enumerate() {
            let prepared = self.prepare(id, &primary, deadline, part, retry).await;
            let failed = match prepared {
                Ok(None) => continue,
                Ok(Some(outcome)) => Ok(outcome),
                Err(error) => Err(error),
            };
            // Nothing is decided yet, so that nobody can have seen the new values.
            let undone = parts.get(..=number).unwrap_or(parts);
            self.decide(space, id, &primary, false, &mut self.retry()).await?;
            self.resolve(id, &primary, undone, false).await;
            return failed;
        }
        let committed = self.decide(space, id, &primary, true, &mut self.retry()).await?;
        self.resolve(id, &primary, parts, committed).await;
        Ok(if committed { Outcome::Committed } else { Outcome::Again("it was aborted".into()) })
    }

    /// Locks the keys of a part; `None` when they are locked.
    async fn prepare(
        &self,
        id: TransactionId,
        primary: &Key,
        deadline: Timestamp,
        part: &Part,
        retry: &mut RetryPolicy,
    ) -> Result<Option<Outcome>, StorageError> {
        /// Attempts to get a key that another transaction holds, before this one lets go of its own:
        /// two that wait for each other must not wait for ever.
        const LOCKED_MAX: u32 = 3;
        let mut locked = 0;
        // Each attempt is the same request: a copy of an earlier one may still be on its way, and would lock
        // the keys again when all is over.
        let lease = self.lease();
        let mut sent = Sent::new(lease.as_ref().map(|lease| lease.session));
        let outcome = loop {
            let transaction = part.transaction.clone();
            let action = Action::Prepare { id, primary: primary.clone(), deadline, part: transaction };
            match self.propose_once(&part.route, action, &mut sent, retry).await? {
                (
                    _,
                    ProposalResponse::Response(Response::Refused(Refusal::Locked {
                        key,
                        id,
                        primary,
                        deadline,
                    })),
                ) => {
                    let lock = Lock { key, id, primary, deadline };
                    let free = self.settle(part.route.descriptor.space, &lock, retry).await?;
                    locked += 1;
                    if !free && locked > LOCKED_MAX {
                        return Ok(Some(Outcome::Again("another transaction holds a key".into())));
                    }
                    if !free {
                        retry.wait("another transaction holds a key").await?;
                    }
                }
                (_, outcome) => break outcome,
            }
        };
        lease.into_iter().for_each(Lease::release);
        match outcome {
            ProposalResponse::Moved => Ok(Some(Outcome::Again("a range was split or merged".into()))),
            ProposalResponse::Response(Response::Done(_)) => Ok(None),
            ProposalResponse::Response(Response::ConditionFailed { condition, found }) => {
                let condition = part.conditions.get(condition).copied().unwrap_or(condition);
                Ok(Some(Outcome::ConditionFailed { condition, found }))
            }
            ProposalResponse::Response(Response::Refused(Refusal::AlreadyDecided { committed: false })) => {
                Ok(Some(Outcome::Again("another client aborted it".into())))
            }
            ProposalResponse::Response(other) => Err(unexpected(&other)),
        }
    }

    /// Decides in the range of the primary key; true if the transaction is committed.
    async fn decide(
        &self,
        space: Space,
        id: TransactionId,
        primary: &Key,
        commit: bool,
        retry: &mut RetryPolicy,
    ) -> Result<bool, StorageError> {
        loop {
            let route = self.locate(space, primary, retry).await?;
            let action = Action::Decide { id, primary: primary.clone(), commit };
            match self.propose(&route, action, retry).await {
                Ok(ProposalResponse::Response(Response::Decided { committed })) => return Ok(committed),
                Ok(ProposalResponse::Response(Response::Refused(Refusal::AlreadyDecided { committed }))) => {
                    return Ok(committed);
                }
                Ok(ProposalResponse::Response(other)) => return Err(unexpected(&other)),
                Ok(ProposalResponse::Moved) => {}
                Err(error) => return Err(error),
            }
        }
    }

    /// Sends every part the decision; where it does not arrive, the next request that meets a lock has to
    /// ask.
    async fn resolve(&self, id: TransactionId, primary: &Key, parts: &[Part], commit: bool) {
        let space = parts.first().map_or(Space::User, |part| part.route.descriptor.space);
        let keys: Vec<Vec<Key>> = parts.iter().map(keys).collect();
        let resolved =
            join_all(keys.into_iter().map(|keys| self.resolve_keys(space, id, keys, commit))).await;
        if resolved.into_iter().all(|resolved| resolved.is_ok()) {
            let mut retry = self.retry();
            if let Ok(route) = self.locate(space, primary, &mut retry).await {
                let action = Action::Forget { id, primary: primary.clone() };
                let _ignored = self.propose(&route, action, &mut retry).await;
            }
        }
    }

    async fn resolve_keys(
        &self,
        space: Space,
        id: TransactionId,
        keys: Vec<Key>,
        commit: bool,
    ) -> Result<(), StorageError> {
        let mut retry = self.retry();
        let mut rest = keys;
        while let Some(first) = rest.first() {
            let route = self.locate(space, first, &mut retry).await?;
            let (here, elsewhere): (Vec<Key>, Vec<Key>) =
                rest.iter().cloned().partition(|key| route.descriptor.keys.contains(key));
            let action = Action::Resolve { id, keys: here, commit };
            match self.propose(&route, action, &mut retry).await? {
                ProposalResponse::Response(Response::Done(_)) => rest = elsewhere,
                ProposalResponse::Response(other) => return Err(unexpected(&other)),
                ProposalResponse::Moved => {}
            }
        }
        Ok(())
    }

    /// Looks up the decision about the transaction of a lock, and carries it out for the key; false if there
    /// is none before the deadline.
    pub(super) async fn settle(
        &self,
        space: Space,
        lock: &Lock,
        retry: &mut RetryPolicy,
    ) -> Result<bool, StorageError> {
        let decided = match self.decision(space, lock, retry).await? {
            Some(committed) => committed,
            None if self.may_go_on(lock.deadline) => return Ok(false),
            // The sender is gone, or so slow that it will find the transaction decided.
            None => self.decide(space, lock.id, &lock.primary, false, retry).await?,
        };
        self.resolve_keys(space, lock.id, vec![lock.key.clone()], decided).await?;
        Ok(true)
    }

    /// Whether the deadline of a transaction is ahead. A deadline that is further ahead than any may be is
    /// that of a wrong clock, and counts as over.
    fn may_go_on(&self, deadline: Timestamp) -> bool {
        const LONGEST_MS: u64 = 3_600_000;
        let now = self.config.clock.wall();
        now < deadline && deadline.0 - now.0 <= LONGEST_MS
    }

    /// Returns the decision about a transaction: committed, rolled back, or `None`.
    pub(super) async fn decision(
        &self,
        space: Space,
        lock: &Lock,
        retry: &mut RetryPolicy,
    ) -> Result<Option<bool>, StorageError> {
        loop {
            let route = self.locate(space, &lock.primary, retry).await?;
            let request = Request::Read {
                range: route.descriptor.id,
                version: route.descriptor.version,
                mode: ReadMode::Linearizable,
                query: Query::Decision { primary: lock.primary.clone(), id: lock.id },
            };
            match self.attempt(&route, request, retry.left()).await {
                Attempt::Replied(Reply::Decision(decision)) => return Ok(decision),
                Attempt::Replied(_) => {
                    return Err(StorageError::unexpected_reply());
                }
                Attempt::Split(_) => {}
                Attempt::Moved(reason) | Attempt::Again(reason) | Attempt::Unknown(reason) => {
                    retry.wait(reason).await?;
                }
                Attempt::Failed(error) => return Err(error),
            }
        }
    }
}

/// Returns the outcome of a transaction that one range did alone.
fn transacted(part: &Part, response: Response) -> Result<Transacted, StorageError> {
    match response {
        Response::Done(results) => Ok(Transacted::Committed(results)),
        Response::ConditionFailed { condition, found } => {
            let condition = part.conditions.get(condition).copied().unwrap_or(condition);
            Ok(Transacted::ConditionFailed { condition, found })
        }
        other => Err(unexpected(&other)),
    }
}

/// Returns the keys that a part locks, ascending.
fn keys(part: &Part) -> Vec<Key> {
    let conditions = part.transaction.conditions.iter().map(|condition| condition.key());
    let operations = part.transaction.batch.operations().iter().map(Operation::key);
    let mut keys: Vec<Key> = conditions.chain(operations).cloned().collect();
    keys.sort();
    keys.dedup();
    keys
}
