//! The check whether a watcher saw every change, once, and in order.

use std::collections::{BTreeMap, BTreeSet};

use super::{Action, Completion, KeyHistory, Response, Shown};
#[expect(deprecated)]
pub use crate::compat::testing::Stretch;
use crate::kv::{Key, KeyRange, Value};

/// A change of a key, as a watcher sees it, or as a log has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Position in the order of all changes; changes made together have one position.
    pub position: u64,
    /// The key.
    pub key: Key,
    /// New value of the key; `None` if the key was removed.
    pub value: Option<Value>,
}

/// The changes that a watcher saw between two interruptions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WatchInterval {
    /// Position after which the watcher requested changes.
    pub after: u64,
    /// The changes that it saw.
    pub changes: Vec<Change>,
}

/// A change that a watcher wrongly saw, or missed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WatchError {
    /// The watcher did not see a change, or saw another one instead.
    #[error("instead of {expected:?}, the watcher saw {found:?}")]
    Differs {
        /// The next change that was due.
        expected: Option<Box<Change>>,
        /// The change that the watcher saw next.
        found: Option<Box<Change>>,
    },
    /// The watcher saw a change again, or late: at or before its position.
    #[error("after position {after} the watcher saw {found:?}")]
    NotAfter {
        /// Position of the watcher.
        after: u64,
        /// The change that the watcher saw next.
        found: Change,
    },
    /// The watcher began again at another position than its last one.
    #[error("the watcher was at position {was} and began again after {after}")]
    ResumedElsewhere {
        /// Last position of the watcher.
        was: u64,
        /// Position at which it began again.
        after: u64,
    },
    /// The watcher saw a write that no caller made.
    #[error("the watcher saw {found:?}, which nobody wrote, or which was written once and seen before")]
    OutOfNowhere {
        /// The change that it saw.
        found: Change,
    },
    /// The watcher did not see a write that was made.
    #[error("the watcher never saw the write of `{}` to `{}`", Shown(value), Shown(key))]
    Missed {
        /// The key.
        key: Key,
        /// The value that was written.
        value: Value,
    },
    /// The watcher saw two writes of a key in an order that their times forbid.
    #[error(
        "the watcher saw `{}` of key `{}` after a write that began when that was over",
        Shown(value),
        Shown(key)
    )]
    OutOfOrder {
        /// The key.
        key: Key,
        /// The older value, seen later.
        value: Value,
    },
}

/// Judges a watcher of `range` that saw everything up to position `until`, against all changes that
/// were committed, in their order. The intervals must follow each other: each begins where the last
/// one ended, or where its caller had got to.
pub fn check_against_log(
    log: &[Change],
    range: &KeyRange,
    intervals: &[WatchInterval],
    until: u64,
) -> Result<(), WatchError> {
    check_positions(intervals)?;
    let Some(first) = intervals.first() else { return Ok(()) };
    let due = |change: &&Change| first.after < change.position && change.position <= until;
    let mut expected = log.iter().filter(due).filter(|change| range.contains(&change.key));
    let mut seen = intervals.iter().flat_map(|interval| &interval.changes);
    loop {
        match (expected.next(), seen.next()) {
            (None, None) => return Ok(()),
            (expected, found) if expected == found => {}
            (expected, found) => {
                let (expected, found) = (expected.cloned().map(Box::new), found.cloned().map(Box::new));
                return Err(WatchError::Differs { expected, found });
            }
        }
    }
}

/// Positions never go back, no key changes twice at one position, and intervals follow each other.
fn check_positions(intervals: &[WatchInterval]) -> Result<(), WatchError> {
    let Some(mut was) = intervals.first().map(|interval| interval.after) else { return Ok(()) };
    for interval in intervals {
        if interval.after != was {
            return Err(WatchError::ResumedElsewhere { was, after: interval.after });
        }
        let mut keys = BTreeSet::new();
        for change in &interval.changes {
            if change.position > was {
                keys.clear();
            }
            let repeated = !keys.insert(&change.key);
            if change.position < was || change.position <= interval.after || repeated {
                return Err(WatchError::NotAfter { after: was, found: change.clone() });
            }
            was = change.position;
        }
    }
    Ok(())
}

/// Judges a watcher of `range` that saw everything from the beginning to after the end of a history,
/// where the order of changes is not known from elsewhere.
///
/// Every acknowledged write was seen once, every unknown one at most once, no failed one and nothing else;
/// no write was seen after one that began when it was over. Values must be unique, as a
/// [`Workload`](super::workload::Workload) makes them; removals are not counted, for one that finds
/// nothing changes nothing; keys that are added to or are deques are left out.
pub fn check_against_history(
    history: &KeyHistory,
    range: &KeyRange,
    intervals: &[WatchInterval],
) -> Result<(), WatchError> {
    check_positions(intervals)?;
    let mut writes: BTreeMap<(&Key, &Value), (u64, Option<u64>)> = BTreeMap::new();
    let mut left_out = BTreeSet::new();
    for call in history.calls().iter().filter(|call| range.contains(&call.action.key)) {
        let key = &call.action.key;
        let value = match (&call.action.action, &call.completion) {
            (Action::Add(_) | Action::Push(..) | Action::Pop(_), _) => {
                left_out.insert(key);
                continue;
            }
            (Action::CompareAndSet { .. }, Completion::Ok { result: Response::Swapped(false), .. })
            | (_, Completion::Failed { .. }) => continue,
            (Action::CompareAndSet { new, .. }, _) => new,
            (Action::Put(value), _) => value,
            (Action::Get(_) | Action::Delete, _) => continue,
        };
        writes.insert((key, value), (call.invoked, call.ends()));
    }
    // For each key, the latest beginning of the writes seen so far.
    let mut latest: BTreeMap<&Key, u64> = BTreeMap::new();
    for change in intervals.iter().flat_map(|interval| &interval.changes) {
        let (key, Some(value)) = (&change.key, &change.value) else { continue };
        if left_out.contains(key) {
            continue;
        }
        let Some((begun, ended)) = writes.remove(&(key, value)) else {
            return Err(WatchError::OutOfNowhere { found: change.clone() });
        };
        let latest = latest.entry(key).or_default();
        if ended.is_some_and(|ended| ended < *latest) {
            return Err(WatchError::OutOfOrder { key: key.clone(), value: value.clone() });
        }
        *latest = begun.max(*latest);
    }
    let missed = writes.into_iter().find(|((key, _), (_, ended))| ended.is_some() && !left_out.contains(key));
    match missed {
        Some(((key, value), _)) => Err(WatchError::Missed { key: key.clone(), value: value.clone() }),
        None => Ok(()),
    }
}
