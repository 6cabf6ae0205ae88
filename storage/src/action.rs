//! The entries of a range's log: one action each, with the session that makes sending it twice safe.

mod codec;

use bytes::Bytes;

use crate::{
    kv::{Key, Timestamp, Transaction, Value},
    range::{RangeDescriptor, RangeId},
};

/// One entry of the log of a range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Proposal {
    /// The version of the range that the sender knew; an entry for another version is refused.
    pub(crate) version: u64,
    /// The session of the sender; without one, a proposal that is sent twice takes effect twice.
    pub(crate) session: Option<Session>,
    /// The leader's time when it was proposed: no replica reads its own clock while applying.
    pub(crate) now: Timestamp,
    /// The action to apply.
    pub(crate) action: Action,
}

/// A sender with at most one request on its way, counted from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Session {
    /// A random number.
    pub client: u64,
    /// Number of the request; the response to the last one is stored and given again to its retries.
    pub sequence: u64,
}

/// Number of a transaction over several ranges: random, never used again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TransactionId(pub u128);

/// The action of a log entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    /// Checks conditions and writes, in this range alone.
    Transact(Transaction),
    /// First phase over several ranges: checks the conditions of this range's part and locks all of
    /// its keys, each lock holding what is to be written. `primary` is the key whose range decides.
    Prepare { id: TransactionId, primary: Key, deadline: Timestamp, part: Transaction },
    /// Second phase, in the range of `primary`: decides, once and for ever. Commits only if the lock
    /// of `primary` is there; rolls back otherwise, which also stops a `Prepare` that comes later.
    Decide { id: TransactionId, primary: Key, commit: bool },
    /// Second phase in every range: commits or rolls back the locks on `keys`, as was decided.
    Resolve { id: TransactionId, keys: Vec<Key>, commit: bool },
    /// Deletes the decision, once every range has carried it out.
    Forget { id: TransactionId, primary: Key },
    /// Removes expired values, unless they have got another expiry time.
    Expire { entries: Vec<(Key, Timestamp)> },
    /// Cuts the range in two: keys from `at` on become the range `child`.
    Split { at: Key, child: RangeId },
    /// Computes a checksum of the range as it is after this entry, to compare replicas.
    Verify,
    /// First step of a merge, in the range that ends at `at`: notes that `right` begins there.
    Expect { at: Key, right: RangeId },
    /// Second step, in the range on the right, if it is small: it serves nothing any more.
    Freeze,
    /// Last step: takes over the keys of the frozen range, if it is still expected.
    Merge(FrozenRange),
}

/// All that is in a frozen range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FrozenRange {
    pub(crate) descriptor: RangeDescriptor,
    /// The range that it expects in turn.
    pub(crate) expects: Option<RangeId>,
    /// Index of an entry after which it has no changes for watchers.
    pub(crate) last_change: u64,
    /// Its encoded rows.
    pub(crate) rows: Bytes,
}

/// The outcome of an entry; every replica computes the same one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Response {
    /// Done; one result for each `Add`, `Push` and `Pop` of a transaction, in their order.
    Done(Vec<OperationResult>),
    /// Nothing was done: a condition did not hold.
    ConditionFailed { condition: usize, found: Option<Value> },
    /// Nothing was done, for another reason.
    Refused(Refusal),
    /// The range was split; the descriptors of parent and child.
    Split { parent: RangeDescriptor, child: RangeDescriptor },
    /// The decision about the transaction, made by this entry or an earlier one.
    Decided { committed: bool },
    /// The replica computes a checksum of its state as of this entry.
    Verified,
    /// The range has absorbed the one on its right.
    Merged,
}

/// The result of an operation that computes one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OperationResult {
    /// The counter after `Add`.
    Counter(i64),
    /// The length of the deque after `Push`.
    Length(u64),
    /// The element that `Pop` took.
    Element(Option<Value>),
}

/// The reason for which an entry did nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    /// The range has changed; this is its new descriptor.
    Version(RangeDescriptor),
    /// A key does not belong to the range.
    NotInRange { key: Key },
    /// A transaction holds the key; the range of `primary` knows whether it is decided.
    Locked { key: Key, id: TransactionId, primary: Key, deadline: Timestamp },
    /// `Add` to a value that is not a decimal number of 64 bits.
    NotACounter { key: Key },
    /// The counter would leave 64 bits.
    CounterOverflow { key: Key },
    /// `Prepare` of a transaction that is decided already, or whose deadline is over.
    AlreadyDecided { committed: bool },
    /// The session is already further: the response to this request is no longer known.
    Superseded,
    /// `Prepare` of a `DeleteRange`: locks are for keys, and keys to come cannot be locked.
    NotLockable { key: Key },
}

impl Refusal {
    /// Whether the session keeps this refusal as the response to its request.
    ///
    /// After any other refusal the request must be sent again with the same sequence: with a new one, a copy
    /// of the first request that is still on its way could take effect too.
    pub(crate) const fn is_remembered(&self) -> bool {
        !matches!(self, Self::Version(_) | Self::NotInRange { .. } | Self::Locked { .. } | Self::Superseded)
    }
}
