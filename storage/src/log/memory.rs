//! The log's state in memory: the locations of each group's entries, the newest payloads of all groups, and
//! the requests that the worker has yet to write.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    mem,
    sync::Arc,
};

use bytes::Bytes;

use super::{Done, Entry, LogState, Vote, record::record_bytes, writer::Writing};
use crate::{disk::DiskFile, error::StorageError, log_id::LogId, range::RangeId};

/// Bytes that an entry takes in the cache in addition to its payload.
const CACHED_OVERHEAD_BYTES: u64 = 64;

/// The location of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Location {
    /// The entry is not durable yet; its sequence number is never given to another one.
    Waiting { sequence: u64 },
    /// In a segment, at this offset.
    Written { segment: u64, offset: u64 },
}

/// A live entry.
#[derive(Clone, Debug)]
pub(super) struct Slot {
    pub(super) term: u64,
    pub(super) tag: u8,
    pub(super) length: u32,
    pub(super) location: Location,
    /// The payload, if it is in memory; always there while the entry waits.
    pub(super) payload: Option<Bytes>,
}

/// A file of the log.
#[derive(Debug)]
pub(super) struct SegmentFile {
    pub(super) file: Arc<dyn DiskFile>,
    pub(super) salt: u64,
    /// Offset at which its records end.
    pub(super) bytes: u64,
    /// Entries in it that are neither purged nor truncated.
    pub(super) live: u64,
}

/// The files of the log, by number.
pub(super) type Segments = BTreeMap<u64, SegmentFile>;

/// A request to the worker, which writes them in order.
pub(super) enum Request {
    Append { range: RangeId, sequence: u64, entries: Vec<Entry>, done: Done },
    Vote { range: RangeId, vote: Vote, done: Done },
    Committed { range: RangeId, id: LogId },
    Truncate { range: RangeId, after: Option<u64> },
    Purge { range: RangeId, id: LogId },
    Born { range: RangeId, floor: Option<LogId> },
    Remove { range: RangeId, done: Done },
}

impl Request {
    /// Returns the bytes that the request takes in the log.
    pub(super) fn bytes(&self) -> u64 {
        match self {
            Self::Append { entries, .. } => entries.iter().map(entry_bytes).sum(),
            _ => record_bytes(0),
        }
    }

    /// Returns the entries that the request appends.
    pub(super) fn entries(&self) -> &[Entry] {
        if let Self::Append { entries, .. } = self { entries } else { &[] }
    }

    /// Notifies the caller that waits for the request.
    pub(super) fn finish(self, result: &Result<(), StorageError>) {
        match self {
            Self::Append { done, .. } | Self::Vote { done, .. } | Self::Remove { done, .. } => {
                done(result.clone());
            }
            _ => {}
        }
    }
}

/// Returns the bytes that an entry takes in the log.
pub(super) fn entry_bytes(entry: &Entry) -> u64 {
    record_bytes(u32::try_from(entry.payload.len()).unwrap_or(u32::MAX))
}

/// A group.
#[derive(Debug)]
pub(super) struct Group {
    /// Distinguishes this life of the group from others of the same range, in this process.
    pub(super) birth: u64,
    pub(super) purged: Option<LogId>,
    pub(super) vote: Option<Vote>,
    pub(super) committed: Option<LogId>,
    /// Index of the first slot, if there is one.
    first: u64,
    slots: VecDeque<Slot>,
    bytes: u64,
    /// Index of the last entry that the state holds durably.
    flushed: u64,
    /// Bytes of the entries after `flushed`.
    unflushed_bytes: u64,
}

impl Group {
    pub(super) fn born(birth: u64, floor: Option<LogId>) -> Self {
        Self {
            birth,
            purged: floor,
            vote: None,
            committed: None,
            first: 0,
            slots: VecDeque::new(),
            bytes: 0,
            flushed: floor.map_or(0, |floor| floor.index),
            unflushed_bytes: 0,
        }
    }

    /// Returns the index of the next entry; `None` if a log without a floor is empty and takes any index.
    pub(super) fn next_index(&self) -> Option<u64> {
        if self.slots.is_empty() {
            return self.purged.map(|purged| purged.index + 1);
        }
        Some(self.first + self.slots.len() as u64)
    }

    /// Index of the first live entry.
    #[cfg(test)]
    pub(super) fn first_index(&self) -> Option<u64> {
        (!self.slots.is_empty()).then_some(self.first)
    }

    pub(super) fn last(&self) -> Option<LogId> {
        let last = self.first + (self.slots.len() as u64).saturating_sub(1);
        self.slots.back().map(|slot| LogId { term: slot.term, index: last }).or(self.purged)
    }

    pub(super) fn state(&self) -> LogState {
        LogState { purged: self.purged, last: self.last(), vote: self.vote, committed: self.committed }
    }

    /// Bytes in the log that a purge of everything would make unneeded.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Bytes of the entries that the state does not hold durably.
    pub(super) fn unflushed_bytes(&self) -> u64 {
        self.unflushed_bytes
    }

    /// Notes that the state holds the entries up to `index` durably.
    pub(super) fn flushed(&mut self, index: u64) {
        let bytes: u64 = self
            .range(self.flushed + 1, index.saturating_add(1))
            .map(|(_, slot)| record_bytes(slot.length))
            .sum();
        self.unflushed_bytes -= bytes;
        self.flushed = self.flushed.max(index);
    }

    #[cfg(test)]
    pub(super) fn slot(&self, index: u64) -> Option<&Slot> {
        self.slots.get(usize::try_from(index.checked_sub(self.first)?).ok()?)
    }

    fn slot_mut(&mut self, index: u64) -> Option<&mut Slot> {
        self.slots.get_mut(usize::try_from(index.checked_sub(self.first)?).ok()?)
    }

    /// The live entries from `from` up to and without `to`, with their indexes.
    pub(super) fn range(&self, from: u64, to: u64) -> impl Iterator<Item = (u64, &Slot)> {
        let start = from.saturating_sub(self.first).min(self.slots.len() as u64);
        let end = to.saturating_sub(self.first).clamp(start, self.slots.len() as u64);
        (self.first + start..).zip(self.slots.range(start as usize..end as usize))
    }

    /// Returns the index up to which entries must be purged, so that the newest ones of at most `retained_bytes`
    /// stay; 0 if all may stay.
    pub(super) fn surplus(&self, retained_bytes: u64) -> u64 {
        let mut bytes = 0;
        let newest = self.slots.iter().rev().take_while(|slot| {
            // A blank entry takes space too, and holds its segment.
            bytes += record_bytes(slot.length);
            bytes <= retained_bytes
        });
        let retained = newest.count() as u64;
        let gone = self.slots.len() as u64 - retained;
        if gone == 0 { 0 } else { self.first + gone - 1 }
    }

    /// Returns the oldest segment in which the group has a live entry.
    pub(super) fn oldest_segment(&self) -> Option<u64> {
        match self.slots.front()?.location {
            Location::Written { segment, .. } => Some(segment),
            Location::Waiting { .. } => None,
        }
    }

    /// Adds an entry after the last one; its index was checked.
    pub(super) fn push(&mut self, index: u64, slot: Slot) {
        if self.slots.is_empty() {
            self.first = index;
        }
        self.bytes += record_bytes(slot.length);
        if index > self.flushed {
            self.unflushed_bytes += record_bytes(slot.length);
        }
        self.slots.push_back(slot);
    }

    /// Drops the entries after `after`; all for `None`.
    pub(super) fn truncate_after(&mut self, after: Option<u64>, segments: &mut Segments) {
        let retained = after.map_or(0, |after| (after + 1).saturating_sub(self.first));
        let retained = retained.min(self.slots.len() as u64) as usize;
        for (slot, index) in self.slots.drain(retained..).zip(self.first + retained as u64..) {
            self.bytes -= record_bytes(slot.length);
            if index > self.flushed {
                self.unflushed_bytes -= record_bytes(slot.length);
            }
            release(&slot, segments);
        }
    }

    /// Drops the entries up to `id`.
    pub(super) fn purge(&mut self, id: LogId, segments: &mut Segments) {
        self.flushed(id.index);
        let dropped = (id.index + 1).saturating_sub(self.first).min(self.slots.len() as u64) as usize;
        for slot in self.slots.drain(..dropped) {
            self.bytes -= record_bytes(slot.length);
            release(&slot, segments);
        }
        self.first += dropped as u64;
        self.purged = Some(id);
    }

    /// Drops everything.
    pub(super) fn clear(&mut self, segments: &mut Segments) {
        self.truncate_after(None, segments);
    }
}

fn release(slot: &Slot, segments: &mut Segments) {
    if let Location::Written { segment, .. } = slot.location
        && let Some(segment) = segments.get_mut(&segment)
    {
        segment.live -= 1;
    }
}

/// An entry whose payload may be in memory. Another entry may have taken its slot, which does no harm.
#[derive(Debug)]
struct Cached {
    range: RangeId,
    index: u64,
    bytes: u64,
}

/// The log's state in memory.
pub(super) struct Memory {
    pub(super) groups: BTreeMap<RangeId, Group>,
    pub(super) segments: Segments,
    /// Requests that the worker did not take yet.
    inbox: Vec<Request>,
    /// Groups whose committed id changed since it was last put into the inbox.
    committed: BTreeSet<RangeId>,
    /// Groups that may have entries which the state does not hold durably.
    unflushed: BTreeSet<RangeId>,
    cached: VecDeque<Cached>,
    cached_bytes: u64,
    cache_bytes_max: u64,
    next_sequence: u64,
    next_birth: u64,
    /// Bytes that are not yet durable.
    pub(super) waiting_bytes: u64,
    /// Number of the worker's last attempt to write the waiting requests.
    pub(super) attempt: u64,
    /// The writer's free space and fsyncs.
    pub(super) writing: Writing,
    /// Bytes of disk that are missing, if that is why nothing is written.
    pub(super) full: Option<u64>,
    /// The error after which nothing is written any more.
    pub(super) stopped: Option<StorageError>,
    /// The first record that was read and does not match its checksum.
    pub(super) damage: Option<StorageError>,
    /// Whether the worker is to finish.
    pub(super) closing: bool,
    /// The number below which segments are deleted, not used again; the largest until a new one has begun.
    pub(super) renew_before: u64,
}

impl Memory {
    /// Returns the state of a log with the groups and segments that were found.
    pub(super) fn new(groups: BTreeMap<RangeId, Group>, segments: Segments, cache_bytes_max: u64) -> Self {
        let next_birth = groups.values().map(|group| group.birth + 1).max().unwrap_or(0);
        Self {
            unflushed: groups.keys().copied().collect(),
            groups,
            segments,
            inbox: Vec::new(),
            committed: BTreeSet::new(),
            cached: VecDeque::new(),
            cached_bytes: 0,
            cache_bytes_max,
            next_sequence: 0,
            next_birth,
            waiting_bytes: 0,
            attempt: 0,
            writing: Writing::default(),
            full: None,
            stopped: None,
            damage: None,
            closing: false,
            renew_before: 0,
        }
    }

    /// Leaves a request for the worker.
    pub(super) fn post(&mut self, request: Request) {
        self.waiting_bytes += request.bytes();
        self.inbox.push(request);
    }

    /// The group of a handle.
    ///
    /// # Errors
    ///
    /// The log stopped, or the group is gone.
    pub(super) fn group(&mut self, range: RangeId, birth: u64) -> Result<&mut Group, StorageError> {
        if let Some(error) = &self.stopped {
            return Err(error.clone());
        }
        if self.closing {
            return Err(StorageError::Closed);
        }
        self.groups.get_mut(&range).filter(|group| group.birth == birth).ok_or(StorageError::Closed)
    }

    /// The group of a handle, to read of it.
    pub(super) fn group_to_read(&self, range: RangeId, birth: u64) -> Result<&Group, StorageError> {
        self.groups.get(&range).filter(|group| group.birth == birth).ok_or(StorageError::Closed)
    }

    /// Begins a new life of a group; returns its number.
    pub(super) fn bear(&mut self, range: RangeId, floor: Option<LogId>) -> u64 {
        let birth = self.next_birth;
        self.next_birth += 1;
        self.groups.insert(range, Group::born(birth, floor));
        self.post(Request::Born { range, floor });
        birth
    }

    /// Returns the bytes of all entries that the state does not hold durably.
    pub(super) fn unflushed_bytes(&mut self) -> u64 {
        let mut sum = 0;
        self.unflushed.retain(|range| {
            let bytes = self.groups.get(range).map_or(0, Group::unflushed_bytes);
            sum += bytes;
            bytes > 0
        });
        sum
    }

    /// Makes entries readable, and leaves them for the worker.
    pub(super) fn append(&mut self, range: RangeId, entries: Vec<Entry>, done: Done) {
        let sequence = self.next_sequence;
        self.next_sequence += entries.len() as u64;
        let Some(group) = self.groups.get_mut(&range) else { return };
        self.unflushed.insert(range);
        for (entry, sequence) in entries.iter().zip(sequence..) {
            let next = group.next_index();
            // Any other index would be read back as a log with a hole, or with two entries at one index.
            assert!(
                next.is_none_or(|next| next == entry.id.index),
                "entry {} of range {range} appended where {next:?} belongs",
                entry.id
            );
            let length = u32::try_from(entry.payload.len());
            let length = length.unwrap_or_else(|_| panic!("an entry of {} bytes", entry.payload.len()));
            let slot = Slot {
                term: entry.id.term,
                tag: entry.tag,
                length,
                location: Location::Waiting { sequence },
                payload: Some(entry.payload.clone()),
            };
            group.push(entry.id.index, slot);
            let bytes = u64::from(length) + CACHED_OVERHEAD_BYTES;
            self.cached.push_back(Cached { range, index: entry.id.index, bytes });
            self.cached_bytes += bytes;
        }
        self.post(Request::Append { range, sequence, entries, done });
        self.evict();
    }

    /// Notes the committed id of a group; it is written with the next requests.
    pub(super) fn save_committed(&mut self, range: RangeId, id: LogId) {
        if let Some(group) = self.groups.get_mut(&range) {
            group.committed = Some(id);
            self.committed.insert(range);
        }
    }

    /// Moves the requests of the inbox to `waiting`. Committed ids come after the entries that they name;
    /// alone they are no reason to write, unless the log is closing.
    pub(super) fn take_inbox(&mut self, waiting: &mut VecDeque<Request>) {
        waiting.extend(self.inbox.drain(..));
        if waiting.is_empty() && !self.closing {
            return;
        }
        for range in mem::take(&mut self.committed) {
            if let Some(id) = self.groups.get(&range).and_then(|group| group.committed) {
                let request = Request::Committed { range, id };
                self.waiting_bytes += request.bytes();
                waiting.push_back(request);
            }
        }
    }

    /// Whether there is something to write that the worker did not take yet.
    pub(super) fn has_inbox(&self) -> bool {
        !self.inbox.is_empty()
    }

    /// Notes the location at which an entry is durable.
    pub(super) fn set_location(
        &mut self,
        range: RangeId,
        index: u64,
        sequence: u64,
        segment: u64,
        offset: u64,
    ) {
        let slot = self.groups.get_mut(&range).and_then(|group| group.slot_mut(index));
        // The entry may have been purged or truncated while it waited, and another may have its index.
        let Some(slot) = slot.filter(|slot| slot.location == Location::Waiting { sequence }) else { return };
        slot.location = Location::Written { segment, offset };
        if let Some(segment) = self.segments.get_mut(&segment) {
            segment.live += 1;
        }
    }

    /// Drops the oldest payloads while the cache is too large. Waiting entries keep theirs, and so do those
    /// appended after them.
    pub(super) fn evict(&mut self) {
        while self.cached_bytes > self.cache_bytes_max
            && let Some(oldest) = self.cached.front()
        {
            let slot = self.groups.get_mut(&oldest.range).and_then(|group| group.slot_mut(oldest.index));
            if let Some(slot) = slot {
                if matches!(slot.location, Location::Waiting { .. }) {
                    break;
                }
                slot.payload = None;
            }
            self.cached_bytes -= oldest.bytes;
            self.cached.pop_front();
        }
    }

    /// Returns the oldest segment with a live entry.
    pub(super) fn oldest_live_segment(&self) -> Option<u64> {
        self.segments.iter().find(|(_, segment)| segment.live > 0).map(|(number, _)| *number)
    }
}

#[cfg(test)]
mod tests;
