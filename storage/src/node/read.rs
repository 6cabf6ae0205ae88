//! Reads of the state, each of one moment and of one version of its range.

use std::{sync::Arc, time::Duration};

use openraft::{AsyncRuntime as _, Instant as _};

use super::Node;
use crate::{
    action::Refusal,
    error::StorageError,
    kv::{KeyRange, Timestamp},
    range::{RangeId, Space},
    rpc::{Failure, Lock, Query, Reply, encode_events},
    runtime::{self, Instant, Runtime},
    state::{ObservedLock, Store, View},
};

/// Keys that are looked up on the spot: handing them to another thread would take longer.
const KEYS_INLINE_MAX: usize = 16;

fn locks(found: Vec<ObservedLock>) -> Vec<Lock> {
    found
        .into_iter()
        .map(|ObservedLock { key, id, primary, deadline }| Lock { key, id, primary, deadline })
        .collect()
}

/// Evaluates a query from a view.
pub(crate) fn run(view: &View, space: Space, query: &Query, now: Timestamp) -> Result<Reply, StorageError> {
    Ok(match query {
        Query::Values(keys) => {
            let read = view.batch_get(space, keys, now)?;
            Reply::Values { values: read.result, locks: locks(read.locks) }
        }
        Query::Scan(range, limit) => {
            let read = view.scan_entries(space, range, *limit, now)?;
            Reply::Page { page: read.result, locks: locks(read.locks) }
        }
        Query::ScanKeys(range, limit) => {
            let read = view.scan_keys(space, range, *limit, now)?;
            Reply::Keys { page: read.result, locks: locks(read.locks) }
        }
        Query::List(listing, range, limit) => {
            let read = view.list((space, *listing), range, *limit)?;
            Reply::Page { page: read.result, locks: locks(read.locks) }
        }
        Query::Deque { key, from, limit } => {
            let read = view.deque(space, key, *from, *limit)?;
            Reply::Deque {
                length: read.result.length,
                elements: read.result.elements,
                locks: locks(read.locks),
            }
        }
        Query::Expiry(key) => {
            let found = view.lock(space, key)?;
            Reply::Expiry { expiry: view.expires(space, key)?, locks: locks(found.into_iter().collect()) }
        }
        Query::Decision { primary, id } => Reply::Decision(view.decision(space, primary, *id)?),
    })
}

fn in_range(query: &Query, keys: &KeyRange) -> bool {
    let covers = |range: &KeyRange| {
        keys.contains(&range.start)
            && match (&range.end, &keys.end) {
                (_, None) => true,
                (Some(end), Some(limit)) => end <= limit,
                (None, Some(_)) => false,
            }
    };
    match query {
        Query::Values(requested) => requested.iter().all(|key| keys.contains(key)),
        Query::Scan(range, _) | Query::ScanKeys(range, _) | Query::List(_, range, _) => {
            range.is_empty() || covers(range)
        }
        Query::Deque { key, .. } | Query::Expiry(key) | Query::Decision { primary: key, .. } => {
            keys.contains(key)
        }
    }
}

enum ReadResult {
    Reply(Reply),
    OtherVersion,
}

fn find(
    store: &Store,
    range: RangeId,
    version: u64,
    query: &Query,
    now: Timestamp,
    check: bool,
) -> Result<ReadResult, StorageError> {
    // One view, so that the version and the data are of one moment.
    let view = store.view()?;
    let descriptor = match view.check(range, version)? {
        Ok(descriptor) => descriptor,
        Err(Refusal::Version(descriptor)) if !check => descriptor,
        Err(_) => return Ok(ReadResult::OtherVersion),
    };
    if check && !in_range(query, &descriptor.keys) {
        return Ok(ReadResult::OtherVersion);
    }
    run(&view, descriptor.space, query, now).map(ReadResult::Reply)
}

impl Node {
    /// Evaluates a query of a range from what is applied here.
    pub(super) async fn query(&self, range: RangeId, version: u64, query: Query) -> Result<Reply, Failure> {
        let now = self.shared.config.clock.wall();
        let check = !self.shared.config.sabotage.no_version_check;
        let store = Arc::clone(self.store());
        let inline = matches!(&query, Query::Values(keys) if keys.len() <= KEYS_INLINE_MAX)
            || matches!(query, Query::Decision { .. } | Query::Expiry(_));
        let found = if inline {
            find(&store, range, version, &query, now, check)
        } else {
            runtime::blocking(move || find(&store, range, version, &query, now, check)).await
        };
        match found {
            Ok(ReadResult::Reply(reply)) => Ok(reply),
            Ok(ReadResult::OtherVersion) => Err(self.other_version(range)),
            Err(StorageError::RangeAbsent { .. }) => Err(Failure::NotHere { range }),
            Err(error) => Err(self.damaged(error)),
        }
    }

    /// Returns the failure for an error of a read; notes damage, so that this node is repaired.
    fn damaged(&self, error: StorageError) -> Failure {
        if error.is_damage() {
            self.shared.health.damaged(&error);
        }
        self.failure(error)
    }

    /// Returns the changes of `keys` after the entry `after`; waits for a change, up to `wait`.
    pub(super) async fn watch(
        &self,
        range: RangeId,
        keys: &KeyRange,
        after: u64,
        wait: Duration,
    ) -> Result<Reply, Failure> {
        /// The time between two looks at the ring of events.
        const LOOK_EVERY: Duration = Duration::from_millis(20);
        let compacted = |oldest| Failure::Compacted { range, oldest };
        if !self.has_replica(range)
            && let Some(events) = self.store().events_after_merge(range, after)
        {
            return Ok(Reply::Bytes(encode_events(&events.map_err(|missed| compacted(missed.floor))?)));
        }
        let group = self.use_group(range).await?;
        // Only the leader responds: another replica may have applied less, and a watcher that moves between
        // replicas must not go back.
        group.barrier().await?;
        // A position beyond the log is from before a restore. Raft's metric may briefly lag behind the state.
        if after > group.applied()
            && let Some(row) = self.store().group(range).map_err(|error| self.failure(error))?
            && after > row.applied.index
        {
            return Err(compacted(row.applied.index));
        }
        // The clock measures the wait, as each pause takes longer than it should.
        let begun = Instant::now();
        loop {
            let mut events = match self.store().events_since(range, after) {
                Ok(Ok(events)) => events,
                Ok(Err(missed)) => return Err(compacted(missed.floor)),
                Err(StorageError::RangeAbsent { .. }) => return Err(Failure::NotHere { range }),
                Err(error) => return Err(self.failure(error)),
            };
            events.events.retain(|event| event.concerns(keys));
            let left = wait.saturating_sub(begun.elapsed());
            if !events.events.is_empty() || left.is_zero() {
                return Ok(Reply::Bytes(encode_events(&events)));
            }
            Runtime::sleep(LOOK_EVERY.min(left)).await;
        }
    }

    /// Refuses a watch position that is older than this node's start, and beyond the log with which it started: after
    /// a restore, other entries have taken those indexes.
    pub(super) async fn resume(
        &self,
        range: RangeId,
        after: u64,
        issued: crate::kv::Timestamp,
    ) -> Result<Reply, Failure> {
        if self.has_replica(range) || self.store().events_after_merge(range, after).is_none() {
            self.use_group(range).await?.barrier().await?;
        }
        let Some((started, last_entries)) = self.start.get() else { return Ok(Reply::Done) };
        let clock = &self.shared.config.clock;
        let age = Duration::from_millis(clock.wall().0.saturating_sub(issued.0));
        let last = last_entries.get(&range).map_or(0, |last| last.index);
        // Both times are rounded to milliseconds.
        let uptime = clock.now().saturating_sub(*started) + Duration::from_millis(2);
        if age > uptime && after > last {
            return Err(Failure::Compacted { range, oldest: after.saturating_add(1) });
        }
        Ok(Reply::Done)
    }
}
