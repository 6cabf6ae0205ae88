//! Writes: each part to its range, once.

use bytes::Bytes;

use super::{Client, Lease, RetryPolicy, call::Attempt};
use crate::{
    action::{Action, OperationResult, Proposal, Refusal, Response, Session},
    error::StorageError,
    kv::{KeyRange, Operation, Timestamp, Transaction, WriteBatch},
    range::Space,
    rpc::{Lock, Reply, Request, Route},
};

/// The part of a transaction that one range does.
#[derive(Clone, Debug)]
pub(super) struct Part {
    pub(super) route: Route,
    pub(super) transaction: Transaction,
    /// The number that each condition has in the whole transaction.
    pub(super) conditions: Vec<usize>,
}

/// The response of a range to a proposal.
#[derive(Debug)]
pub(super) enum ProposalResponse {
    Response(Response),
    /// The ranges have changed: cut the transaction anew.
    Moved,
}

/// A request that may be sent several times.
#[derive(Debug)]
pub(super) struct Sent {
    session: Option<Session>,
    /// Whether the request may have taken effect, or still may: then "not done" of a later attempt says
    /// nothing about an earlier one.
    unknown: bool,
}

impl Sent {
    pub(super) const fn new(session: Option<Session>) -> Self {
        Self { session, unknown: false }
    }

    /// Returns the error of a request that is given up, which says so if it may have taken effect.
    pub(super) fn given_up(&self, error: StorageError) -> StorageError {
        match error {
            StorageError::Unavailable { reason } if self.unknown => StorageError::Unknown { reason },
            error @ StorageError::Unknown { .. } => error,
            error if self.unknown => StorageError::Unknown { reason: error.to_string().into() },
            error => error,
        }
    }
}

impl Client {
    /// Cuts a transaction by ranges, in the order in which it first names each.
    pub(super) async fn parts(
        &self,
        space: Space,
        transaction: &Transaction,
        retry: &mut RetryPolicy,
    ) -> Result<Vec<Part>, StorageError> {
        let mut parts: Vec<Part> = Vec::new();
        for (number, condition) in transaction.conditions.iter().enumerate() {
            let route = self.locate(space, condition.key(), retry).await?;
            let part = part_of(&mut parts, route);
            part.transaction.conditions.push(condition.clone());
            part.conditions.push(number);
        }
        // Most batches are in one range, so the last one found is tried first.
        let mut last: Option<Route> = None;
        for operation in transaction.batch.operations() {
            if let Operation::DeleteRange(range) = operation {
                for (route, keys) in self.pieces(space, range, retry).await? {
                    part_of(&mut parts, route).transaction.batch.delete_range(keys);
                }
                continue;
            }
            let key = operation.key();
            let route = match last.take() {
                Some(route) if route.descriptor.keys.contains(key) => route,
                _ => self.locate(space, key, retry).await?,
            };
            part_of(&mut parts, route.clone()).transaction.batch.push_operation(operation.clone());
            last = Some(route);
        }
        if transaction.batch.is_for_deleting() {
            parts.iter_mut().for_each(|part| _ = part.transaction.batch.for_deleting());
        }
        Ok(parts)
    }

    /// Returns the ranges that a span of keys is in, and the part of it that each has.
    pub(super) async fn pieces(
        &self,
        space: Space,
        range: &KeyRange,
        retry: &mut RetryPolicy,
    ) -> Result<Vec<(Route, KeyRange)>, StorageError> {
        let mut pieces = Vec::new();
        let mut rest = Some(range.clone());
        while let Some(keys) = rest.take().filter(|keys| !keys.is_empty()) {
            let route = self.locate(space, &keys.start, retry).await?;
            let here;
            (here, rest) = keys.cut(route.descriptor.keys.end.as_ref());
            pieces.push((route, here));
        }
        Ok(pieces)
    }

    /// Writes a batch: the part of each range whole or not at all, in the order in which the batch names
    /// the ranges.
    pub(crate) async fn write(&self, space: Space, batch: WriteBatch) -> Result<(), StorageError> {
        let mut retry = self.retry();
        let mut rest = Transaction { conditions: Vec::new(), batch };
        loop {
            let parts = self.parts(space, &rest, &mut retry).await?;
            let mut moved = None;
            for (number, part) in parts.iter().enumerate() {
                match self.transact_part(part, &mut retry).await? {
                    ProposalResponse::Response(Response::Done(_)) => {}
                    ProposalResponse::Response(other) => return Err(unexpected(&other)),
                    ProposalResponse::Moved => {
                        moved = Some(number);
                        break;
                    }
                }
            }
            let Some(done) = moved else { return Ok(()) };
            let is_for_deleting = rest.batch.is_for_deleting();
            rest = Transaction::default();
            if is_for_deleting {
                rest.batch.for_deleting();
            }
            for part in parts.into_iter().skip(done) {
                for operation in part.transaction.batch.operations() {
                    rest.batch.push_operation(operation.clone());
                }
            }
        }
    }

    /// Does a part in its range, waiting for transactions that hold its keys.
    pub(super) async fn transact_part(
        &self,
        part: &Part,
        retry: &mut RetryPolicy,
    ) -> Result<ProposalResponse, StorageError> {
        // Each attempt is the same request: a copy of an earlier one may still be on its way.
        let lease = self.lease();
        let session = lease.as_ref().map(|lease| lease.session);
        let outcome = self.transact_part_as(session, part, retry).await?;
        lease.into_iter().for_each(Lease::release);
        Ok(outcome)
    }

    /// As [`Client::transact_part`], as a request of a certain session.
    pub(super) async fn transact_part_as(
        &self,
        session: Option<Session>,
        part: &Part,
        retry: &mut RetryPolicy,
    ) -> Result<ProposalResponse, StorageError> {
        let mut sent = Sent::new(session);
        loop {
            let action = Action::Transact(part.transaction.clone());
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
                    let settled = self.settle(part.route.descriptor.space, &lock, retry).await;
                    if !settled.map_err(|error| sent.given_up(error))? {
                        let waited = retry.wait("another transaction holds the key").await;
                        waited.map_err(|error| sent.given_up(error))?;
                    }
                }
                (_, outcome) => return Ok(outcome),
            }
        }
    }

    /// Returns a session for one request; none where no request can get lost on its way.
    pub(super) fn lease(&self) -> Option<Lease<'_>> {
        let alone = self.local.as_ref().is_some_and(|local| local.is_single());
        (!alone && !self.config.sabotage.no_sessions).then(|| self.sessions.lease())
    }

    /// As [`Client::propose`], for an action that is no retry: also returns the index of its entry.
    pub(super) async fn propose_at(
        &self,
        route: &Route,
        action: Action,
        retry: &mut RetryPolicy,
    ) -> Result<(u64, Response), StorageError> {
        match self.propose_once(route, action, &mut Sent::new(None), retry).await? {
            (index, ProposalResponse::Response(response)) => Ok((index, response)),
            (_, ProposalResponse::Moved) => {
                Err(StorageError::Unavailable { reason: "the range was split or merged".into() })
            }
        }
    }

    /// Proposes an action to a range until it gets a response.
    pub(super) async fn propose(
        &self,
        route: &Route,
        action: Action,
        retry: &mut RetryPolicy,
    ) -> Result<ProposalResponse, StorageError> {
        let lease = self.lease();
        let mut sent = Sent::new(lease.as_ref().map(|lease| lease.session));
        let (_, outcome) = self.propose_once(route, action, &mut sent, retry).await?;
        // A request without a response may arrive at any time: its session is not used again.
        lease.into_iter().for_each(Lease::release);
        Ok(outcome)
    }

    /// As [`Client::propose`], for a request that was perhaps sent before.
    pub(super) async fn propose_once(
        &self,
        route: &Route,
        action: Action,
        sent: &mut Sent,
        retry: &mut RetryPolicy,
    ) -> Result<(u64, ProposalResponse), StorageError> {
        let (version, session) = (route.descriptor.version, sent.session);
        let is_for_deleting = match &action {
            Action::Transact(part) | Action::Prepare { part, .. } => part.batch.is_for_deleting(),
            _ => false,
        };
        let mut is_full = false;
        let proposal: Bytes = Proposal { version, session, now: Timestamp(0), action }.encode();
        let (first, mut route) = (route, route.clone());
        loop {
            let (range, proposal) = (route.descriptor.id, proposal.clone());
            // `ProposeToDelete` only where it matters: nodes of older versions do not know it.
            let request = match is_full {
                true => Request::ProposeToDelete { range, proposal },
                false => Request::Propose { range, proposal },
            };
            let reason = match self.attempt(&route, request, retry.left()).await {
                Attempt::Replied(Reply::Response { index, response }) => {
                    let response = Response::decode(response).map_err(|reason| StorageError::Refused {
                        reason: format!("a malformed response: {reason}").into(),
                    })?;
                    return Ok((index, ProposalResponse::Response(response)));
                }
                Attempt::Replied(_) => {
                    return Err(StorageError::unexpected_reply());
                }
                // The range itself refused the version, which does not come back: even an earlier attempt
                // that is still on its way will not take effect.
                Attempt::Split(_) => return Ok((0, ProposalResponse::Moved)),
                Attempt::Failed(error @ StorageError::Unknown { .. }) => return Err(error),
                Attempt::Failed(error) if error.is_full() && is_for_deleting && !is_full => {
                    is_full = true;
                    continue;
                }
                Attempt::Failed(error) if !sent.unknown => return Err(error),
                // The range is located again, and gets the same request: a copy of the one that was turned
                // away may still arrive.
                Attempt::Moved(reason) | Attempt::Again(reason) => reason,
                Attempt::Failed(error) => error.to_string(),
                Attempt::Unknown(reason) => {
                    sent.unknown = true;
                    reason
                }
            };
            let next = match retry.wait(reason).await {
                Ok(()) => self.again(first, retry).await,
                Err(expired) => Err(expired),
            };
            route = next.map_err(|error| sent.given_up(error))?;
        }
    }

    /// Returns the present route of the same range, or of the one that has absorbed it.
    async fn again(&self, route: &Route, retry: &mut RetryPolicy) -> Result<Route, StorageError> {
        let (space, id) = (route.descriptor.space, route.descriptor.id);
        let found = self.locate(space, &route.descriptor.keys.start, retry).await?;
        if found.descriptor.has_absorbed(&route.descriptor) {
            // The absorbing range has the sessions of both, and refuses the old version of a request that they lack.
            return Ok(found);
        }
        // A retry must go to the range of the first attempt, under the same version; a range that has shrunk
        // still begins with the same key and knows its sessions.
        let descriptor = route.descriptor.clone();
        Ok(if found.descriptor.id == id { Route { descriptor, ..found } } else { route.clone() })
    }
}

pub(super) fn unexpected(response: &Response) -> StorageError {
    StorageError::Refused {
        reason: match response {
            Response::Refused(Refusal::NotACounter { key }) => {
                format!("the value of key {} is not a decimal number", key.escape_ascii()).into()
            }
            Response::Refused(Refusal::CounterOverflow { key }) => {
                format!("the counter {} would overflow 64 bits", key.escape_ascii()).into()
            }
            other => format!("{other:?}").into(),
        },
    }
}

fn part_of(parts: &mut Vec<Part>, route: Route) -> &mut Part {
    // Parts are few, nearly always one; the last one is the likeliest.
    let known = parts.iter().rposition(|part| part.route.descriptor.id == route.descriptor.id);
    let index = known.unwrap_or_else(|| {
        parts.push(Part { route, transaction: Transaction::default(), conditions: Vec::new() });
        parts.len() - 1
    });
    let Some(part) = parts.get_mut(index) else { unreachable!("it was just found or pushed") };
    part
}

/// Results of the operations of a transaction that compute.
pub(crate) type Results = Vec<OperationResult>;

/// The outcome of a transaction.
#[derive(Debug)]
pub(crate) enum Transacted {
    Committed(Results),
    ConditionFailed { condition: usize, found: Option<Bytes> },
}
