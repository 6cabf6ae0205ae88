//! The handles by which the rest of the store uses the log.

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
    time::Duration,
};

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use super::{
    Done, Entry, LogEnd, LogOptions, LogState, Vote, Worker,
    memory::{Memory, Request},
    open::{Recovered, open},
    read,
};
use crate::{durability::RelaxedDurability, error::StorageError, log_id::LogId, range::RangeId};

/// The state that handles and worker share.
pub(super) struct Shared {
    pub(super) options: LogOptions,
    /// The state in memory; never locked during a read, a write or a callback.
    pub(super) memory: Mutex<Memory>,
    pub(super) relaxed: OnceLock<RelaxedDurability>,
    /// Wakes the worker.
    pub(super) notify: Notify,
    /// Number of the last finished attempt to write the waiting requests.
    pub(super) tried: watch::Sender<u64>,
}

/// The log of a node; clones are the same log. The worker finishes when the last one is dropped.
#[derive(Clone, derive_more::Debug)]
#[debug("Log {{ directory: {:?}, .. }}", self.0.0.options.directory)]
pub(crate) struct Log(Arc<Handle>);

struct Handle(Arc<Shared>);

impl Drop for Handle {
    fn drop(&mut self) {
        self.0.memory.lock().closing = true;
        self.0.notify.notify_one();
    }
}

impl Log {
    /// Returns the last entry of a range, without creating its log.
    pub(crate) fn last_of(&self, range: RangeId) -> Option<LogId> {
        self.memory().lock().groups.get(&range)?.last()
    }

    /// Opens the log. Nothing is written, and nothing will be until the worker runs.
    ///
    /// `applied` is the last entry of each range that the state store holds durably.
    ///
    /// # Errors
    ///
    /// [`StorageError::Corrupt`] names file and offset of a damaged record that was durable, or a range with
    /// missing entries that the state store does not hold.
    pub(crate) fn open(
        options: LogOptions,
        applied: &BTreeMap<RangeId, LogId>,
    ) -> Result<(Self, Worker), StorageError> {
        let Recovered { groups, segments, tail } = open(&options, applied)?;
        let mut memory = Memory::new(groups, segments, options.cache_bytes_max);
        for (range, group) in &mut memory.groups {
            group.flushed(applied.get(range).map_or(0, |applied| applied.index));
        }
        let states = memory.groups.iter().map(|(range, group)| (*range, group.into())).collect();
        let shared = Arc::new(Shared {
            options,
            memory: Mutex::new(memory),
            relaxed: OnceLock::new(),
            notify: Notify::new(),
            tried: watch::Sender::new(0),
        });
        let worker = Worker::new(Arc::clone(&shared), tail, states);
        Ok((Self(Arc::new(Handle(shared))), worker))
    }

    /// The ranges that have a group, ascending.
    pub(crate) fn groups(&self) -> Vec<RangeId> {
        self.memory().lock().groups.keys().copied().collect()
    }

    /// The group of a range. If there is none it is born, purged up to `floor`: readable at once,
    /// durable with the next requests.
    pub(crate) fn group(&self, range: RangeId, floor: Option<LogId>) -> GroupLog {
        let mut memory = self.memory().lock();
        let present = memory.groups.get(&range).map(|group| group.birth);
        let birth = present.unwrap_or_else(|| memory.bear(range, floor));
        drop(memory);
        if present.is_none() {
            self.wake();
        }
        GroupLog { log: self.clone(), range, birth }
    }

    /// The groups whose live entries keep segments older than the newest few: they should make a
    /// snapshot and purge.
    pub(crate) fn pinned(&self) -> Vec<RangeId> {
        self.live_groups_before((self.end().segment + 1).saturating_sub(self.0.0.options.retained_segments))
    }

    /// The groups that have live entries.
    pub(crate) fn live_groups(&self) -> Vec<RangeId> {
        self.live_groups_before(u64::MAX)
    }

    /// Has the worker begin a segment in a new file, and delete earlier ones once they hold no live entries.
    pub(crate) fn renew(&self) {
        self.memory().lock().renew_before = u64::MAX;
        self.wake();
    }

    /// Returns the groups that keep files from before [`Log::renew`]; `None` once all of these are deleted.
    pub(crate) fn unrenewed(&self) -> Option<Vec<RangeId>> {
        let (first, oldest) = {
            let memory = self.memory().lock();
            (memory.renew_before, memory.segments.first_key_value().map_or(0, |(oldest, _)| *oldest))
        };
        (oldest < first).then(|| self.live_groups_before(first))
    }

    /// The groups with live entries in segments before the one numbered `first_retained`.
    fn live_groups_before(&self, first_retained: u64) -> Vec<RangeId> {
        let memory = self.memory().lock();
        let pins = |segment: Option<u64>| segment.is_some_and(|segment| segment < first_retained);
        let groups = memory.groups.iter().filter(|(_, group)| pins(group.oldest_segment()));
        groups.map(|(range, _)| *range).collect()
    }

    /// Returns the end of the durable records.
    pub(crate) fn end(&self) -> LogEnd {
        let memory = self.memory().lock();
        let last = memory.segments.last_key_value();
        last.map_or_else(LogEnd::default, |(number, segment)| LogEnd {
            segment: *number,
            offset: segment.bytes,
        })
    }

    /// Returns the number of fsyncs of records, and the time that they took in all.
    pub(crate) fn syncs(&self) -> (u64, Duration) {
        self.memory().lock().writing.syncs
    }

    /// Bytes in all segments.
    pub(crate) fn bytes(&self) -> u64 {
        self.memory().lock().segments.values().map(|segment| segment.bytes).sum()
    }

    /// Bytes of entries that the state does not hold durably: the state will take as many, and more.
    pub(crate) fn unflushed_bytes(&self) -> u64 {
        self.memory().lock().unflushed_bytes()
    }

    /// Notes that the state holds the entries of a range up to `index` durably.
    pub(crate) fn flushed(&self, range: RangeId, index: u64) {
        if let Some(group) = self.memory().lock().groups.get_mut(&range) {
            group.flushed(index);
        }
    }

    /// Returns whether `bytes` more can be written if the disk has `free` bytes.
    pub(crate) fn has_room(&self, bytes: u64, free: impl FnOnce() -> u64) -> bool {
        /// Space for the records of groups that give up entries.
        const MORE_BYTES: u64 = 4 << 10;
        let (needed, room) = {
            let memory = self.memory().lock();
            (memory.waiting_bytes + bytes + MORE_BYTES, memory.writing.room_bytes)
        };
        needed <= room || self.0.0.options.segment_bytes(needed, free()).is_ok()
    }

    /// Bytes of disk that are missing, while that is why nothing is written. Everything requested is
    /// kept, acknowledged when it is written, and tried again at [`Log::retry`] or the next request.
    pub(crate) fn full(&self) -> Option<u64> {
        self.memory().lock().full
    }

    /// Tries again to write the requests that a full disk refused.
    pub(crate) fn retry(&self) {
        self.wake();
    }

    /// Tries again like [`Log::retry`], and returns after the attempt: [`Log::full`] then returns its result.
    pub(crate) async fn retried(&self) {
        let mut tried = self.0.0.tried.subscribe();
        // An attempt that has already begun may have found no space before there was some.
        let next = self.memory().lock().attempt + 1;
        self.wake();
        // The sender lives as long as this handle.
        let _tried = tried.wait_for(|attempt| *attempt >= next).await;
    }

    /// Returns the error after which nothing is written any more.
    pub(crate) fn stopped(&self) -> Option<StorageError> {
        self.memory().lock().stopped.clone()
    }

    /// Returns the first damage that a read found, if any.
    pub(crate) fn damage(&self) -> Option<StorageError> {
        self.memory().lock().damage.clone()
    }

    /// Tells the worker to write its requests, and to finish. Every later request is refused.
    pub(crate) fn close(&self) {
        self.memory().lock().closing = true;
        self.wake();
    }

    /// Acknowledges the entries that a policy covers before their fsync, from now on.
    pub(crate) fn relax(&self, policy: &RelaxedDurability) {
        self.0.0.relaxed.get_or_init(|| policy.clone());
    }

    /// Whether a power cut may take acknowledged entries.
    pub(crate) fn is_relaxed(&self) -> bool {
        self.0.0.relaxed.get().is_some()
    }

    pub(super) fn options(&self) -> &LogOptions {
        &self.0.0.options
    }

    fn memory(&self) -> &Mutex<Memory> {
        &self.0.0.memory
    }

    fn wake(&self) {
        self.0.0.notify.notify_one();
    }
}

/// The log of one group, of one life of it: after [`GroupLog::remove`] everything is refused.
#[derive(Clone, derive_more::Debug)]
#[debug("GroupLog {{ range: {range:?}, .. }}")]
pub(crate) struct GroupLog {
    log: Log,
    range: RangeId,
    birth: u64,
}

impl GroupLog {
    /// Returns the state of the group's log; an empty one if the group was removed.
    pub(crate) fn state(&self) -> LogState {
        let memory = self.log.memory().lock();
        memory.group_to_read(self.range, self.birth).map(|group| group.state()).unwrap_or_default()
    }

    /// Bytes of the entries that are not purged.
    pub(crate) fn bytes(&self) -> u64 {
        let memory = self.log.memory().lock();
        memory.group_to_read(self.range, self.birth).map_or(0, |group| group.bytes())
    }

    /// Returns the index up to which entries must be purged, so that the newest ones of at most `retained_bytes`
    /// stay; 0 if all may stay.
    pub(crate) fn surplus(&self, retained_bytes: u64) -> u64 {
        let memory = self.log.memory().lock();
        memory.group_to_read(self.range, self.birth).map_or(0, |group| group.surplus(retained_bytes))
    }

    /// The last live entry of each term within the indexes, ascending.
    pub(crate) fn last_of_each_term(&self, from: u64, to: u64) -> Vec<LogId> {
        let memory = self.log.memory().lock();
        let Ok(group) = memory.group_to_read(self.range, self.birth) else { return Vec::new() };
        let mut ids: Vec<LogId> = Vec::new();
        for (index, slot) in group.range(from, to) {
            match ids.last_mut() {
                Some(last) if last.term == slot.term => last.index = index,
                _ => ids.push(LogId { term: slot.term, index }),
            }
        }
        ids
    }

    /// Returns the live entries from `from` up to and without `to`, of at most `bytes_max` in the log, but at
    /// least one if there is any.
    ///
    /// # Errors
    ///
    /// [`StorageError::Corrupt`] names an entry that does not match its checksum; [`StorageError::Closed`] if
    /// the group was removed.
    pub(crate) fn entries(&self, from: u64, to: u64, bytes_max: u64) -> Result<Vec<Entry>, StorageError> {
        let shared = &self.log.0.0;
        read::entries(shared, (self.range, self.birth), from, to, bytes_max)
    }

    /// Appends entries; they can be read at once, and are durable when `done` is called. Returns false if the log has
    /// refused them; `done` has the reason then.
    ///
    /// # Panics
    ///
    /// The first new entry does not follow the last present one.
    pub(crate) fn append(&self, entries: Vec<Entry>, done: Done) -> bool {
        self.post(done, |memory, range, done| memory.append(range, entries, done))
    }

    /// Saves a vote; it is durable when `done` is called.
    pub(crate) fn save_vote(&self, vote: Vote, done: Done) {
        self.post(done, |memory, range, done| {
            if let Some(group) = memory.groups.get_mut(&range) {
                group.vote = Some(vote);
            }
            memory.post(Request::Vote { range, vote, done });
        });
    }

    /// Notes the last committed entry; the note is durable some time after the entries themselves.
    pub(crate) fn save_committed(&self, id: LogId) {
        let mut memory = self.log.memory().lock();
        if memory.group(self.range, self.birth).is_ok() {
            memory.save_committed(self.range, id);
        }
    }

    /// Drops the entries after `after`, all for `None`; in order with appended entries.
    ///
    /// # Errors
    ///
    /// The log stopped, or the group was removed.
    pub(crate) fn truncate_after(&self, after: Option<u64>) -> Result<(), StorageError> {
        self.change(|memory, range| {
            let Memory { groups, segments, .. } = memory;
            let Some(group) = groups.get_mut(&range) else { return };
            group.truncate_after(after, segments);
            let after = group.last().map(|last| last.index);
            memory.post(Request::Truncate { range, after });
        })
    }

    /// Drops the entries up to `id`; later entries follow `id` even if that entry was never there.
    ///
    /// # Errors
    ///
    /// The log stopped, or the group was removed.
    pub(crate) fn purge(&self, id: LogId) -> Result<(), StorageError> {
        self.change(|memory, range| {
            let Memory { groups, segments, .. } = memory;
            let Some(group) = groups.get_mut(&range) else { return };
            if group.purged.is_some_and(|purged| id.index <= purged.index) {
                return;
            }
            group.purge(id, segments);
            memory.post(Request::Purge { range, id });
        })
    }

    /// Forgets the group; a crash cannot bring it back when `done` is called. The group may be born again at
    /// once, and has nothing of this life then.
    pub(crate) fn remove(&self, done: Done) {
        self.post(done, |memory, range, done| {
            if let Some(mut group) = memory.groups.remove(&range) {
                group.clear(&mut memory.segments);
            }
            memory.post(Request::Remove { range, done });
        });
    }

    fn change(&self, change: impl FnOnce(&mut Memory, RangeId)) -> Result<(), StorageError> {
        let mut memory = self.log.memory().lock();
        memory.group(self.range, self.birth)?;
        change(&mut memory, self.range);
        drop(memory);
        self.log.wake();
        Ok(())
    }

    fn post(&self, done: Done, post: impl FnOnce(&mut Memory, RangeId, Done)) -> bool {
        let mut memory = self.log.memory().lock();
        if let Err(error) = memory.group(self.range, self.birth).map(|_| ()) {
            drop(memory);
            done(Err(error));
            return false;
        }
        post(&mut memory, self.range, done);
        drop(memory);
        self.log.wake();
        true
    }
}
