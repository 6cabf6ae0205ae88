//! The last events of each range, in memory, for watchers.

use std::collections::{BTreeMap, VecDeque};

use parking_lot::Mutex;

use crate::{
    kv::{End, Key, KeyRange, Operation, Value},
    log_id::LogId,
    range::{RangeDescriptor, RangeId},
};

/// Events kept for a range at most.
const EVENTS_MAX: usize = 4096;
/// Bytes of events kept for a range at most.
const EVENT_BYTES_MAX: usize = 1 << 20;
/// Largest value that an event has; watchers read longer ones.
const VALUE_BYTES_MAX: usize = 4096;
/// Merges after which a watcher can go on.
const MERGES_MAX: usize = 4096;
/// Bytes that an event takes in addition to its key and value.
const EVENT_BYTES: usize = 96;

/// A change that an entry made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Event {
    /// Index of the entry.
    pub(crate) index: u64,
    /// The key; for [`Change::DeletedRange`] the first key, for [`Change::Split`] the first key of the child.
    pub(crate) key: Key,
    /// The change to the key.
    pub(crate) change: Change,
}

impl Event {
    /// Returns whether the event is about one of `keys`; a split or merge concerns all watchers.
    pub(crate) fn concerns(&self, keys: &KeyRange) -> bool {
        match &self.change {
            Change::DeletedRange(end) => {
                keys.end.as_ref().is_none_or(|limit| self.key < *limit)
                    && end.as_ref().is_none_or(|end| *end > keys.start)
            }
            Change::Split { .. } | Change::Merged { .. } => true,
            _ => keys.contains(&self.key),
        }
    }
}

/// A change to a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// The key has a new value; `None` if the value is too long for an event.
    Put(Option<Value>),
    /// The key was deleted, value and deque, or its value expired.
    Deleted,
    /// All keys up to this one, without it, were deleted.
    DeletedRange(Option<Key>),
    /// An element was added to an end of the key's deque.
    Pushed(End, Option<Value>),
    /// The element at an end of the key's deque was popped, if there was one.
    Popped(End),
    /// The range was cut in two; both halves report it, the child with the first event that it has.
    Split {
        /// The range with the smaller keys.
        parent: RangeDescriptor,
        /// The range with the others.
        child: RangeDescriptor,
    },
    /// The range was absorbed by another one, in whose log the index of the event counts.
    Merged { into: RangeId },
}

/// Events of a range, in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Events {
    /// The events.
    pub(crate) events: Vec<Event>,
    /// The last entry that these events cover; the next request starts from there.
    pub(crate) through: u64,
}

/// The error for events that are no longer known: read the state, and watch from there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Compacted {
    /// The first index from which events can be requested.
    pub(crate) floor: u64,
}

/// The rings of all ranges.
#[derive(Debug, Default)]
pub(super) struct EventRings {
    rings: Mutex<BTreeMap<RangeId, Ring>>,
    /// The last merges, the oldest first.
    merges: Mutex<VecDeque<Merge>>,
}

/// The end of a range's events.
#[derive(Clone, Copy, Debug)]
struct Merge {
    range: RangeId,
    /// Index of an entry after which it has no events.
    last_change: u64,
    /// The range that absorbed it, and the index of that entry.
    into: (RangeId, u64),
}

#[derive(Debug, Default)]
struct Ring {
    events: VecDeque<Event>,
    bytes: usize,
    /// Index up to which some events are missing.
    floor: u64,
    /// The last applied entry, with or without events.
    through: u64,
}

/// The events of one range in one transaction, noted while its entries are applied.
#[derive(Debug)]
pub(super) struct NewEvents {
    range: RangeId,
    /// The last entry before these events.
    start: u64,
    index: u64,
    ring: Ring,
    merges: Vec<Merge>,
}

impl NewEvents {
    /// Begins after the entry `applied`.
    pub(super) fn new(range: RangeId, applied: u64) -> Self {
        let ring = Ring { floor: applied, through: applied, ..Ring::default() };
        Self { range, start: applied, index: applied, ring, merges: Vec::new() }
    }

    /// Goes on to the next entry.
    pub(super) fn begin(&mut self, index: u64) {
        self.index = index;
        self.ring.through = index;
    }

    /// Notes a change. Key and value are copied: a part of an entry would keep all of it in memory.
    pub(super) fn push(&mut self, key: &[u8], change: Change) {
        self.ring.push(Event { index: self.index, key: Key::copy_from_slice(key), change });
    }

    /// Notes that the present entry has absorbed a range.
    pub(super) fn absorbed(&mut self, range: RangeId, last_change: u64) {
        self.merges.push(Merge { range, last_change, into: (self.range, self.index) });
    }

    /// Returns as many of the last operations as there is space for; events of earlier ones are dropped.
    pub(super) fn last_of<'o>(&mut self, operations: &'o [Operation]) -> &'o [Operation] {
        let skipped = operations.len().saturating_sub(EVENTS_MAX);
        if skipped > 0 {
            self.ring = Ring { floor: self.index, through: self.index, ..Ring::default() };
        }
        operations.get(skipped..).unwrap_or_default()
    }

    /// A split, as the first event of the child.
    pub(super) fn born(child: &RangeDescriptor, parent: &RangeDescriptor) -> Self {
        let mut new = Self::new(child.id, LogId::BIRTH.index - 1);
        new.begin(LogId::BIRTH.index);
        let change = Change::Split { parent: parent.clone(), child: child.clone() };
        new.push(&child.keys.start, change);
        new
    }
}

/// A copy of a value that is short enough for an event.
pub(super) fn short(value: &[u8]) -> Option<Value> {
    (value.len() <= VALUE_BYTES_MAX).then(|| Value::copy_from_slice(value))
}

impl Ring {
    fn push(&mut self, event: Event) {
        self.bytes += event.bytes();
        self.events.push_back(event);
        while self.events.len() > EVENTS_MAX || self.bytes > EVENT_BYTES_MAX {
            let Some(oldest) = self.events.pop_front() else { break };
            self.bytes -= oldest.bytes();
            self.floor = self.floor.max(oldest.index);
        }
    }

    fn since(&self, index: u64) -> Result<Events, Compacted> {
        if index < self.floor {
            return Err(Compacted { floor: self.floor });
        }
        let first = self.events.partition_point(|event| event.index <= index);
        Ok(Events { events: self.events.range(first..).cloned().collect(), through: self.through.max(index) })
    }
}

impl Event {
    fn bytes(&self) -> usize {
        let more = match &self.change {
            Change::Put(value) | Change::Pushed(_, value) => value.as_ref().map_or(0, Value::len),
            Change::DeletedRange(end) => end.as_ref().map_or(0, Key::len),
            Change::Deleted | Change::Popped(_) | Change::Split { .. } | Change::Merged { .. } => 0,
        };
        EVENT_BYTES + self.key.len() + more
    }
}

impl EventRings {
    /// Adds the events of a transaction, once its changes can be read.
    pub(super) fn add(&self, new: Vec<NewEvents>) {
        let mut rings = self.rings.lock();
        for NewEvents { range, start, ring: new, merges, .. } in new {
            for merge in merges {
                let mut known = self.merges.lock();
                if known.len() == MERGES_MAX {
                    known.pop_front();
                }
                known.push_back(merge);
            }
            match rings.get_mut(&range) {
                // Otherwise events are missing in between, and the older ones are of no use.
                Some(ring) if ring.through == start && new.floor == start => {
                    new.events.into_iter().for_each(|event| ring.push(event));
                    ring.through = new.through;
                }
                _ => drop(rings.insert(range, new)),
            }
        }
    }

    /// Forgets the events of a range whose rows came or went in another way than by entries.
    pub(super) fn forget(&self, range: RangeId) {
        self.rings.lock().remove(&range);
    }

    /// Returns the index of an entry after which the range has no events, if any was applied since opening.
    pub(super) fn last_change(&self, range: RangeId) -> Option<u64> {
        let rings = self.rings.lock();
        rings.get(&range).map(|ring| ring.events.back().map_or(ring.floor, |event| event.index))
    }

    /// Returns the last event of a range that was absorbed, for a watcher that has those up to the entry `index`.
    pub(super) fn after_merge(&self, range: RangeId, index: u64) -> Option<Result<Events, Compacted>> {
        let merge = *self.merges.lock().iter().find(|merge| merge.range == range)?;
        if index < merge.last_change {
            return Some(Err(Compacted { floor: merge.last_change }));
        }
        let (into, through) = merge.into;
        let event = Event { index: through, key: Key::new(), change: Change::Merged { into } };
        Some(Ok(Events { events: vec![event], through }))
    }

    /// Returns the events of `range` after the entry `index`; `applied` is the last entry that the state has.
    pub(super) fn since(&self, range: RangeId, index: u64, applied: u64) -> Result<Events, Compacted> {
        match self.rings.lock().get(&range) {
            Some(ring) => ring.since(index),
            // Nothing was applied since opening.
            None if index >= applied => Ok(Events { events: Vec::new(), through: index }),
            None => Err(Compacted { floor: applied }),
        }
    }
}
