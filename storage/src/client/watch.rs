//! Watching keys: the changes since a position, which can be saved to go on from there.

use std::time::Duration;

use openraft::{AsyncRuntime as _, Instant as _};

use super::{Client, Instant, RetryPolicy, call::Attempt};
use crate::{
    error::StorageError,
    kv::{End, Key, KeyRange, Timestamp, Value},
    log_id::LogId,
    range::{RangeDescriptor, RangeId, Space},
    rpc::{Query, ReadMode, Reply, Request, Route, decode_events, is_unknown_request},
    runtime::Runtime,
    state::{Change, Events},
};

/// The position up to which the changes of one range are known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Position {
    /// The range.
    pub range: RangeId,
    /// The keys of it that are watched.
    pub keys: KeyRange,
    /// Index of the last entry of its log that was seen.
    pub index: u64,
}

/// A change of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WatchEvent {
    /// The key has a new value; long ones (over 4 KiB) are left out and can be read.
    Put {
        /// The key.
        key: Key,
        /// The value, unless it is long.
        value: Option<Value>,
    },
    /// The key was deleted, or has expired.
    Deleted {
        /// The key.
        key: Key,
    },
    /// All keys of a span were deleted.
    DeletedRange {
        /// The span.
        keys: KeyRange,
    },
    /// The deque of the key has one more element.
    Pushed {
        /// The key.
        key: Key,
        /// The end of the deque.
        end: End,
        /// The element, unless it is long.
        value: Option<Value>,
    },
    /// An element was popped from the deque of the key, if it had one.
    Popped {
        /// The key.
        key: Key,
        /// The end of the deque.
        end: End,
    },
}

/// Changes, and the positions to go on from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WatchPage {
    /// The changes, in the order in which they took effect in their range.
    pub events: Vec<WatchEvent>,
    /// One position for each range that the watched keys are in.
    pub positions: Vec<Position>,
}

/// The cluster in which positions were given out, and the time; to be saved with them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WatchStamp {
    cluster: u64,
    issued: Timestamp,
}

impl WatchStamp {
    /// Returns the bytes of the stamp.
    pub fn to_bytes(self) -> [u8; 16] {
        (u128::from(self.cluster) << 64 | u128::from(self.issued.0)).to_be_bytes()
    }

    /// Reads a stamp back.
    pub const fn from_bytes(bytes: [u8; 16]) -> Self {
        let both = u128::from_be_bytes(bytes);
        Self { cluster: (both >> 64) as u64, issued: Timestamp(both as u64) }
    }
}

impl Client {
    pub(crate) fn watch_stamp(&self) -> WatchStamp {
        WatchStamp { cluster: self.cluster(), issued: self.config.clock.wall() }
    }

    /// Checks that positions are of this cluster, and not from before a restore.
    pub(crate) async fn check_positions(
        &self,
        positions: &[Position],
        stamp: WatchStamp,
    ) -> Result<(), StorageError> {
        let WatchStamp { cluster, issued } = stamp;
        for position in positions {
            let (range, after) = (position.range, position.index);
            // A client knows its cluster once it has found a range.
            self.locate(Space::User, &position.keys.start, &mut self.retry()).await?;
            if cluster != 0 && ![0, cluster].contains(&self.cluster()) {
                return Err(StorageError::Compacted { range, oldest: after.saturating_add(1) });
            }
            match self.send_at(position, Request::Resume { range, after, issued }, Duration::ZERO).await {
                Err(error) if !is_unknown_request(&error) => return Err(error),
                _ => {}
            }
        }
        Ok(())
    }

    /// Returns the positions to watch `keys` from: writes acknowledged before the call are not reported,
    /// writes that begin after it are.
    pub(crate) async fn watch_from_now(&self, keys: &KeyRange) -> Result<Vec<Position>, StorageError> {
        let mut retry = self.retry();
        let mut positions = Vec::new();
        let mut rest = Some(keys.clone());
        while let Some(keys) = rest.take().filter(|keys| !keys.is_empty()) {
            let route = self.locate(Space::User, &keys.start, &mut retry).await?;
            let (here, following) = keys.cut(route.descriptor.keys.end.as_ref());
            rest = match self.last_index(&route, &mut retry).await? {
                Some(index) => {
                    positions.push(Position { range: route.descriptor.id, keys: here, index });
                    following
                }
                None => Some(keys),
            };
        }
        Ok(positions)
    }

    /// Returns the index of an entry after which the range reports all later changes of the keys of `route`;
    /// `None` if the keys must be located again.
    async fn last_index(&self, route: &Route, retry: &mut RetryPolicy) -> Result<Option<u64>, StorageError> {
        let request = Request::ReadIndex { range: route.descriptor.id };
        let index = match self.attempt(route, request, retry.left()).await {
            Attempt::Replied(Reply::Index(index)) => index,
            Attempt::Replied(_) => return Err(StorageError::unexpected_reply()),
            Attempt::Failed(error) => return Err(error),
            Attempt::Split(reason)
            | Attempt::Moved(reason)
            | Attempt::Again(reason)
            | Attempt::Unknown(reason) => {
                retry.wait(reason).await?;
                return Ok(None);
            }
        };
        // A split before that entry would never be reported. So the version is checked after the index is
        // known: if the range still has it, there was no split.
        let nothing = Query::Values(Vec::new());
        let same = self.query(route, ReadMode::Linearizable, nothing, retry).await?;
        Ok(same.map(|_| index))
    }

    /// Returns the changes since `positions`; waits for the first one, at most `wait`.
    ///
    /// # Errors
    ///
    /// [`StorageError::Compacted`] if the positions are too old: read the keys, and watch from then on.
    pub(crate) async fn watch(
        &self,
        positions: Vec<Position>,
        wait: Duration,
    ) -> Result<WatchPage, StorageError> {
        /// The pause after several ranges were polled in turn.
        const TURN: Duration = Duration::from_millis(50);
        let begun = Instant::now();
        let mut page = WatchPage { events: Vec::new(), positions };
        loop {
            let positions = std::mem::take(&mut page.positions);
            let alone = positions.len() == 1;
            let left = wait.saturating_sub(begun.elapsed());
            // One range waits for a change itself; its response has to come while the attempt lasts.
            let there = if alone { left.min(self.config.attempt_timeout / 2) } else { Duration::ZERO };
            let starts = || positions.iter().map(|position| &position.keys.start);
            let (first, last) = (starts().min(), starts().max());
            for position in &positions {
                let KeyRange { start, end } = position.keys.clone();
                let own = KeyRange {
                    end: end.filter(|_| Some(&start) != last),
                    start: if Some(&start) == first { Key::new() } else { start },
                };
                add_events(&mut page, position, &own, self.events_at(position, there).await?);
            }
            let left = wait.saturating_sub(begun.elapsed());
            if !page.events.is_empty() || left.is_zero() {
                return Ok(page);
            }
            if !alone {
                Runtime::sleep(TURN.min(left)).await;
            }
        }
    }

    /// Returns the next events of a position.
    async fn events_at(&self, position: &Position, wait: Duration) -> Result<Events, StorageError> {
        let Position { range, keys, index: after } = position.clone();
        let request = Request::Watch { range, keys, after, wait };
        let Reply::Bytes(bytes) = self.send_at(position, request, wait).await? else {
            return Err(StorageError::unexpected_reply());
        };
        decode_events(bytes)
            .map_err(|reason| StorageError::Refused { reason: format!("malformed events: {reason}").into() })
    }

    /// Sends a request, which may take `wait`, to the node that knows the events of a position.
    async fn send_at(
        &self,
        position: &Position,
        request: Request,
        wait: Duration,
    ) -> Result<Reply, StorageError> {
        let (range, mut retry) = (position.range, self.retry());
        loop {
            let known = self.routes.read().by_id(range);
            let found = match known {
                Some(route) => route,
                None => self.locate(Space::User, &position.keys.start, &mut retry).await?,
            };
            // A range that was just split off, or has shrunk, is on the nodes of its other half. One that was absorbed
            // is known to the nodes of the range that has its keys.
            let (found_id, nodes, leader) = (found.descriptor.id, found.nodes, found.leader);
            let descriptor = RangeDescriptor { id: range, ..found.descriptor };
            let route = Route { descriptor, nodes, leader };
            let (is_absent, reason) = match self.attempt(&route, request.clone(), retry.left() + wait).await {
                Attempt::Replied(reply) => return Ok(reply),
                Attempt::Failed(error) => return Err(error),
                Attempt::Moved(reason) => (found_id != range, reason),
                Attempt::Split(reason) | Attempt::Again(reason) | Attempt::Unknown(reason) => (false, reason),
            };
            if found_id != range {
                // The response implies nothing about the route that was found, which may be of long ago.
                self.routes.write().forget(found_id);
            }
            if let Err(expired) = retry.wait(reason).await {
                self.refresh(Space::User, self.config.attempt_timeout).await;
                // The range was merged, and the nodes have forgotten where its watchers go on.
                let is_gone = is_absent && self.routes.read().by_id(range).is_none();
                return Err(if is_gone {
                    StorageError::Compacted { range, oldest: position.index.saturating_add(1) }
                } else {
                    expired
                });
            }
        }
    }
}

/// Adds the events of a position to a page, and the positions that follow. `own` are the keys of which no other
/// position tells.
fn add_events(page: &mut WatchPage, position: &Position, own: &KeyRange, events: Events) {
    let (mut range, mut keys) = (position.range, position.keys.clone());
    for event in events.events {
        if !event.concerns(&keys) {
            // The keys were split off, and have come back in a merge.
            continue;
        }
        match event.change {
            Change::Put(value) => page.events.push(WatchEvent::Put { key: event.key, value }),
            Change::Deleted => page.events.push(WatchEvent::Deleted { key: event.key }),
            Change::DeletedRange(end) => {
                // After a merge, several positions meet the same event.
                let limit = if keys.end == position.keys.end { &own.end } else { &keys.end };
                let (keys, _) = KeyRange { start: event.key.max(own.start.clone()), end }.cut(limit.as_ref());
                page.events.push(WatchEvent::DeletedRange { keys });
            }
            Change::Pushed(end, value) => page.events.push(WatchEvent::Pushed { key: event.key, end, value }),
            Change::Popped(end) => page.events.push(WatchEvent::Popped { key: event.key, end }),
            Change::Split { child, .. } if child.id != range => {
                // The rest of the keys goes on in the child, from its first entry.
                let at = child.keys.start;
                if keys.end.as_ref().is_none_or(|end| at < *end) && !keys.is_empty() {
                    // The child gets no more keys than were watched.
                    let at = at.max(keys.start.clone());
                    let child_keys = KeyRange { start: at.clone(), end: keys.end.take() };
                    page.positions.push(Position {
                        range: child.id,
                        keys: child_keys,
                        index: LogId::BIRTH.index,
                    });
                    keys.end = Some(at);
                }
            }
            Change::Split { .. } => {}
            Change::Merged { into } => range = into,
        }
    }
    if !keys.is_empty() || page.positions.is_empty() {
        page.positions.push(Position { range, keys, index: events.through });
    }
}
