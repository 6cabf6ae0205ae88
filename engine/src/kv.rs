//! Keys and values of clients, beside the tables and apart from them: whatever its bytes are, a client's key
//! never names anything else in the store.

mod guard;
mod once;
pub mod position;
pub(crate) mod table;
pub mod watch;

use genomdb_layout::{LayoutError, key};
use genomdb_loader::Database;
use genomdb_storage::{Freshness, Key, KeyRange, Operation, ScanPage, StorageError};

pub use genomdb_storage::{
    Condition, End, OperationResult, Outcome, ScanLimit, Timestamp, Transaction, Value, WriteBatch,
};

use self::guard::{Touched, User};
pub use self::once::Request;

/// The length of the prefix that separates clients' keys from others, by which they are shorter.
const KIND_BYTES: u64 = 1;

/// The keys and values of clients; cheap to clone.
#[derive(Clone, Debug)]
pub struct KeyValues {
    database: Database,
    /// The user whose rights apply; `None` for the owner of the store.
    user: Option<User>,
}

/// An error of a request about keys and values.
#[derive(Debug, thiserror::Error)]
pub enum KvError {
    /// A key is empty or too long.
    #[error("a key of {length} bytes; a key has 1 to {max}")]
    KeyLength {
        /// Bytes of the key.
        length: usize,
        /// Bytes of the longest key.
        max: u64,
    },
    /// The name of a request is empty or too long.
    #[error("an idempotency key must have 1 to {} bytes", once::NAME_BYTES_MAX)]
    RequestName,
    /// An earlier request had the same name, and requested something else.
    #[error("this idempotency key was used for a different request; use a new key for each new request")]
    OtherRequest,
    /// The position of a watch is malformed.
    #[error("invalid watch position")]
    Position,
    /// The user lacks the role or the grant.
    #[error("{0}")]
    Denied(String),
    /// The store returned an error.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// Stored bytes are damaged.
    #[error(transparent)]
    Layout(#[from] LayoutError),
}

/// The keys of a scan or a watch: all with the same beginning, or all from one up to another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Span {
    /// The keys that begin with these bytes; every key, if there are none.
    Prefix(Vec<u8>),
    /// Keys from `from` on, up to `to`, which is not among them.
    Between {
        /// The first key, present or not; the first of all, if it is empty.
        from: Vec<u8>,
        /// The first key after the span; `None` for all that follow.
        to: Option<Vec<u8>>,
    },
}

/// A page of a scan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<E> {
    /// The entries, in the order of their keys.
    pub entries: Vec<E>,
    /// The key to go on from, if anything is left.
    pub next: Option<Vec<u8>>,
}

impl KeyValues {
    /// Gives access to the keys and values of all clients, without rights and audit.
    #[doc(hidden)]
    pub fn in_database(database: Database) -> Self {
        Self { database, user: None }
    }

    /// Returns the same keys and values, with reads of this freshness.
    #[must_use]
    pub fn with_freshness(&self, freshness: Freshness) -> Self {
        Self { database: self.database.with_freshness(freshness), user: self.user.clone() }
    }

    /// Returns the time of day by which values expire.
    pub fn now(&self) -> Timestamp {
        self.database.now()
    }

    /// Returns the length of the longest key, in bytes.
    pub fn key_bytes_max(&self) -> u64 {
        self.database.config().key_bytes_max - KIND_BYTES
    }

    /// Returns the length of the longest value, in bytes.
    pub fn value_bytes_max(&self) -> u64 {
        self.database.config().value_bytes_max
    }

    /// Returns the key in the store for a client's key.
    ///
    /// # Errors
    ///
    /// If the key is empty or too long.
    pub fn key(&self, name: &[u8]) -> Result<Key, KvError> {
        if name.is_empty() {
            return Err(KvError::KeyLength { length: 0, max: self.key_bytes_max() });
        }
        self.bound(name)
    }

    /// Returns the same for a bound of a span, which may be empty.
    fn bound(&self, name: &[u8]) -> Result<Key, KvError> {
        let max = self.key_bytes_max();
        match name.len() as u64 <= max {
            true => Ok(key::client_key(name).into()),
            false => Err(KvError::KeyLength { length: name.len(), max }),
        }
    }

    fn range(&self, span: &Span) -> Result<KeyRange, KvError> {
        let all = KeyRange::prefix(key::client_prefix());
        Ok(match span {
            Span::Prefix(prefix) => KeyRange::prefix(self.bound(prefix)?),
            Span::Between { from, to: None } => KeyRange { start: self.bound(from)?, end: all.end },
            Span::Between { from, to: Some(to) } => KeyRange::new(self.bound(from)?, self.bound(to)?),
        })
    }

    /// Returns the value of a key.
    ///
    /// # Errors
    ///
    /// If the key is empty or too long, or the store does not respond.
    pub async fn get(&self, name: &[u8]) -> Result<Option<Value>, KvError> {
        let key = self.key(name)?;
        self.guarded("get", vec![Touched::Read(key.clone())], self.database.get(key)).await
    }

    /// Returns the values of keys, in the order of `names`; those of one range are of one moment.
    ///
    /// # Errors
    ///
    /// As [`KeyValues::get`].
    pub async fn get_many(&self, names: &[&[u8]]) -> Result<Vec<Option<Value>>, KvError> {
        let keys: Vec<_> = names.iter().map(|name| self.key(name)).collect::<Result<_, _>>()?;
        self.guarded("get", keys.iter().cloned().map(Touched::Read).collect(), self.database.batch_get(keys))
            .await
    }

    /// Returns values of a span, in the order of their keys. `after` is the `next` of the page before.
    ///
    /// # Errors
    ///
    /// As [`KeyValues::get`].
    pub async fn scan(
        &self,
        span: &Span,
        after: Option<&[u8]>,
        limit: ScanLimit,
    ) -> Result<Page<(Vec<u8>, Value)>, KvError> {
        let Some(range) = self.rest(span, after)? else { return Ok(Page::end()) };
        let page = self
            .guarded("scan", vec![Touched::ReadSpan(range.clone())], self.database.scan(range, limit))
            .await?;
        let entries = page.entries.iter().map(|(key, value)| (name(key), value.clone())).collect();
        Ok(Page { entries, next: next(&page) })
    }

    /// Returns keys of a span, in order, without their values.
    ///
    /// # Errors
    ///
    /// As [`KeyValues::get`].
    pub async fn scan_keys(
        &self,
        span: &Span,
        after: Option<&[u8]>,
        limit: ScanLimit,
    ) -> Result<Page<Vec<u8>>, KvError> {
        let Some(range) = self.rest(span, after)? else { return Ok(Page::end()) };
        let page = self
            .guarded("scan", vec![Touched::ReadSpan(range.clone())], self.database.scan_keys(range, limit))
            .await?;
        Ok(Page { entries: page.entries.iter().map(name).collect(), next: next(&page) })
    }

    /// Returns the rest of a span from `after` on; `None` if nothing is left.
    fn rest(&self, span: &Span, after: Option<&[u8]>) -> Result<Option<KeyRange>, KvError> {
        let mut range = self.range(span)?;
        if let Some(after) = after {
            range.start = range.start.max(self.bound(after)?);
        }
        Ok((!range.is_empty()).then_some(range))
    }

    /// Returns when the value of a key expires; `None` if it stays.
    ///
    /// # Errors
    ///
    /// As [`KeyValues::get`].
    pub async fn expires(&self, name: &[u8]) -> Result<Option<Timestamp>, KvError> {
        let key = self.key(name)?;
        self.guarded("ttl", vec![Touched::Read(key.clone())], self.database.expires(key)).await
    }

    /// Returns the length of a deque, and elements from the one numbered `from`, counted from 0.
    ///
    /// # Errors
    ///
    /// As [`KeyValues::get`].
    pub async fn deque(
        &self,
        name: &[u8],
        from: u64,
        limit: ScanLimit,
    ) -> Result<(u64, Vec<Value>), KvError> {
        let key = self.key(name)?;
        self.guarded("deque", vec![Touched::Read(key.clone())], self.database.deque(key, from, limit)).await
    }

    /// Changes one key, whose stored form [`KeyValues::key`] gives. With a `request`, the change takes effect
    /// once, and has the same response each time.
    ///
    /// # Errors
    ///
    /// If the store refuses; [`KvError::OtherRequest`] if the name belongs to another request.
    pub async fn change(
        &self,
        transaction: Transaction,
        request: Option<&Request>,
    ) -> Result<(Outcome, Vec<OperationResult>), KvError> {
        let work = async |transaction| match request {
            Some(request) => once::change(&self.database, transaction, request).await,
            None => Ok(self.database.transact_with_results(transaction).await?),
        };
        let transaction = self.with_default_expiry(transaction).await?;
        self.guarded_change(Touched::by(&transaction), work(transaction), |(outcome, _)| {
            *outcome == Outcome::Committed
        })
        .await
    }

    /// Changes keys of any ranges, all or none; returns the number of a condition that did not hold, if there
    /// is one.
    ///
    /// # Errors
    ///
    /// As [`KeyValues::change`].
    pub async fn transact(
        &self,
        transaction: Transaction,
        request: Option<&Request>,
    ) -> Result<Option<usize>, KvError> {
        let work = async |transaction| match request {
            Some(request) => once::transact(&self.database, transaction, request).await,
            None => Ok(match self.database.transact(transaction).await? {
                Outcome::Committed => None,
                Outcome::ConditionFailed { condition, .. } => Some(condition),
            }),
        };
        let transaction = self.with_default_expiry(transaction).await?;
        self.guarded_change(Touched::by(&transaction), work(transaction), Option::is_none).await
    }

    /// Gives the values without an expiry that of their prefix.
    async fn with_default_expiry(&self, transaction: Transaction) -> Result<Transaction, KvError> {
        if !transaction.batch.operations().iter().any(|operation| matches!(operation, Operation::Put(..))) {
            return Ok(transaction);
        }
        let policy = crate::accounts::policy::recent::<KvError>(&self.database).await?;
        if policy.key_ttls.is_empty() {
            return Ok(transaction);
        }
        let mut batch = WriteBatch::new();
        for operation in transaction.batch.operations().iter().cloned() {
            match operation {
                Operation::Put(key, value) if let Some(ttl_ms) = policy.ttl_ms(&name(&key)) => {
                    batch.put_until(key, value, Timestamp(self.now().0.saturating_add(ttl_ms)))
                }
                Operation::Put(key, value) => batch.put(key, value),
                Operation::PutUntil(key, value, until) => batch.put_until(key, value, until),
                Operation::Delete(key) => batch.delete(key),
                Operation::DeleteRange(keys) => batch.delete_range(keys),
                Operation::Add(key, change) => batch.add(key, change),
                Operation::Push(key, end, value) => batch.push(key, end, value),
                Operation::Pop(key, end) => batch.pop(key, end),
            };
        }
        Ok(Transaction { batch, ..transaction })
    }
}

impl<E> Page<E> {
    fn end() -> Self {
        Self { entries: Vec::new(), next: None }
    }
}

/// Returns the client's name of a key in the store.
fn name(key: &Key) -> Vec<u8> {
    key::client_name(key).unwrap_or_default().to_vec()
}

fn next<E>(page: &ScanPage<E>) -> Option<Vec<u8>> {
    page.next.as_ref().map(|rest| name(&rest.start))
}
