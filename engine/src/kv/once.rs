//! Requests that count once, however often they are sent.
//!
//! ```text
//! one key     1. under the request's name: a digest of it, and a sender of the store, drawn now (if absent)
//!             2. the change, as the only request of that sender: the range does it once and keeps the response
//! many keys   the change and, in the same transaction, under the request's name: a digest and the outcome
//! ```
//! A process that dies between 1 and 2 leaves a name whose change was not made; the change is made when the
//! request is sent again. Names expire well before ranges forget their senders.

use std::time::Duration;

use genomdb_layout::{RequestEntry, RequestState, key};
use genomdb_storage::{
    Condition, Key, OperationResult, Outcome, Storage, StorageError, Timestamp, Transaction, Value,
    WriteBatch,
};

use xxhash_rust::xxh3::xxh3_64;

use super::KvError;
use crate::runtime::random;

/// The longest name, in bytes.
pub(super) const NAME_BYTES_MAX: usize = 255;
/// The time for which a name is known. Ranges keep the response to a sender for an hour at least, so that a
/// name expires well before that.
const KNOWN_FOR: Duration = Duration::from_secs(30 * 60);

/// A request that may be sent again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    key: Key,
    fingerprint: u128,
}

impl Request {
    /// Makes the request that `sender` calls `name`; `fingerprint` is a digest of its content.
    ///
    /// # Errors
    ///
    /// If the name is empty or too long.
    pub fn new(sender: &str, name: &[u8], fingerprint: u128) -> Result<Self, KvError> {
        if name.is_empty() || name.len() > NAME_BYTES_MAX {
            return Err(KvError::RequestName);
        }
        let key = key::request_key(sender, name).ok_or(KvError::RequestName)?;
        Ok(Self { key: key.into(), fingerprint })
    }

    /// Returns the name of the source that the rows of the request become: a table with that source has the
    /// rows.
    pub fn source_name(&self) -> String {
        format!("request-{:016x}{:016x}", xxh3_64(&self.key), self.fingerprint as u64)
    }

    /// Returns whether the request has completed before.
    ///
    /// # Errors
    ///
    /// If the name belongs to another request, or the store does not respond.
    pub async fn was_done(&self, storage: &Storage) -> Result<bool, KvError> {
        match storage.get(self.key.clone()).await? {
            None => Ok(false),
            Some(found) => match self.read(&found)? {
                RequestState::Done => Ok(true),
                RequestState::Sent { .. } | RequestState::ConditionFailed { .. } => {
                    Err(KvError::OtherRequest)
                }
            },
        }
    }

    /// Remembers that the request has completed.
    pub async fn is_done(&self, storage: &Storage) -> Result<(), KvError> {
        self.remember(storage, RequestState::Done).await.map(drop)
    }

    /// Remembers for so long that the request has completed, or forgets it.
    ///
    /// # Errors
    ///
    /// If the store refuses.
    pub async fn keep_for(&self, storage: &Storage, time: Option<Duration>) -> Result<(), KvError> {
        let (mut batch, entry) =
            (WriteBatch::new(), RequestEntry { fingerprint: self.fingerprint, state: RequestState::Done });
        match time
            .map(|time| Timestamp(storage.now().0.saturating_add(crate::runtime::milliseconds::of(time))))
        {
            Some(until) => batch.put_until(self.key.clone(), entry.to_bytes(), until),
            None => batch.delete(self.key.clone()),
        };
        Ok(storage.transact(Transaction { conditions: Vec::new(), batch }).await.map(drop)?)
    }

    /// Returns the condition and the write that let the transaction of a statement take effect only once.
    pub(crate) fn once(&self, storage: &Storage) -> Transaction {
        let mut batch = WriteBatch::new();
        self.put(RequestState::Done, storage, &mut batch);
        Transaction { conditions: vec![Condition::Absent(self.key.clone())], batch }
    }

    /// Adds the state of the request, under its name, to a batch.
    fn put(&self, state: RequestState, storage: &Storage, batch: &mut WriteBatch) {
        let known_for = u64::try_from(KNOWN_FOR.as_millis()).unwrap_or(u64::MAX);
        let until = storage.now().0.saturating_add(known_for);
        let entry = RequestEntry { fingerprint: self.fingerprint, state };
        batch.put_until(self.key.clone(), entry.to_bytes(), Timestamp(until));
    }

    /// Returns the stored state of the request; fails if it belongs to another request.
    fn read(&self, found: &Value) -> Result<RequestState, KvError> {
        let entry = RequestEntry::from_bytes(found)?;
        match entry.fingerprint == self.fingerprint {
            true => Ok(entry.state),
            false => Err(KvError::OtherRequest),
        }
    }

    /// Stores the state of the request, unless there is one; returns the state that is stored.
    async fn remember(&self, storage: &Storage, state: RequestState) -> Result<RequestState, KvError> {
        let mut batch = WriteBatch::new();
        self.put(state, storage, &mut batch);
        let unknown = Transaction { conditions: vec![Condition::Absent(self.key.clone())], batch };
        match storage.transact(unknown).await? {
            Outcome::Committed => Ok(state),
            Outcome::ConditionFailed { found: Some(found), .. } => self.read(&found),
            // This response comes from another node, and may be wrong.
            Outcome::ConditionFailed { found: None, .. } => {
                Err(StorageError::Refused { reason: "absent, and not absent".into() }.into())
            }
        }
    }
}

/// Changes one key, once.
pub(super) async fn change(
    storage: &Storage,
    transaction: Transaction,
    request: &Request,
) -> Result<(Outcome, Vec<OperationResult>), KvError> {
    let drawn = RequestState::Sent { sender: random::number() };
    match request.remember(storage, drawn).await? {
        RequestState::Sent { sender } => Ok(storage.transact_once(sender, transaction).await?),
        // The digest covers the kind of the request, so this is another request.
        RequestState::Done | RequestState::ConditionFailed { .. } => Err(KvError::OtherRequest),
    }
}

/// Changes keys of any ranges, once.
pub(super) async fn transact(
    storage: &Storage,
    transaction: Transaction,
    request: &Request,
) -> Result<Option<usize>, KvError> {
    let Transaction { mut conditions, mut batch } = transaction;
    conditions.insert(0, Condition::Absent(request.key.clone()));
    request.put(RequestState::Done, storage, &mut batch);
    let state = match storage.transact(Transaction { conditions, batch }).await? {
        Outcome::Committed => RequestState::Done,
        Outcome::ConditionFailed { condition: 0, found: Some(found) } => request.read(&found)?,
        Outcome::ConditionFailed { condition, .. } => {
            let condition = u32::try_from(condition.saturating_sub(1)).unwrap_or(u32::MAX);
            // Another attempt may have had another outcome meanwhile: the first that is stored counts.
            request.remember(storage, RequestState::ConditionFailed { condition }).await?
        }
    };
    match state {
        RequestState::Done => Ok(None),
        RequestState::ConditionFailed { condition } => Ok(Some(condition as usize)),
        RequestState::Sent { .. } => Err(KvError::OtherRequest),
    }
}
