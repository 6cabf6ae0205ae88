//! Reads of a state that this process has open, without any request.

use std::sync::Arc;

use super::read_only::ReadOnlyClient;
use crate::{
    clock::Clock,
    error::StorageError,
    kv::{Key, KeyRange, ScanLimit, ScanPage, Timestamp, Value},
    range::Space,
    state::{Listing, Read, Store, View},
};

/// Reads a state of this process.
#[derive(Clone)]
pub(super) struct Reader {
    pub(super) state: State,
    pub(super) clock: Arc<dyn Clock>,
}

/// The state that is read.
#[derive(Clone)]
pub(super) enum State {
    /// The state of a directory that this process holds, which has all writes.
    Held(Arc<Store>),
    /// The state of a directory that others write to.
    Watched(Arc<ReadOnlyClient>),
    /// No state, as the directory is still to be made.
    Nothing,
}

impl Reader {
    /// Returns the values; `None` if a transaction over several ranges holds one of them.
    pub(super) fn batch_get(&self, keys: &[Key]) -> Result<Option<Vec<Option<Value>>>, StorageError> {
        self.read(|view, now| view.batch_get(Space::User, keys, now), || vec![None; keys.len()])
    }

    pub(super) fn scan(
        &self,
        range: &KeyRange,
        limit: ScanLimit,
    ) -> Result<Option<ScanPage<(Key, Value)>>, StorageError> {
        self.read(|view, now| view.scan_entries(Space::User, range, limit, now), nothing)
    }

    pub(super) fn scan_keys(
        &self,
        range: &KeyRange,
        limit: ScanLimit,
    ) -> Result<Option<ScanPage<Key>>, StorageError> {
        self.read(|view, now| view.scan_keys(Space::User, range, limit, now), nothing)
    }

    pub(super) fn list(
        &self,
        listing: Listing,
        range: &KeyRange,
        limit: ScanLimit,
    ) -> Result<Option<ScanPage<(Key, Value)>>, StorageError> {
        self.read(|view, _| view.list((Space::User, listing), range, limit), nothing)
    }

    /// Returns the length of a deque, and some of its elements.
    pub(super) fn deque(
        &self,
        key: &Key,
        from: u64,
        limit: ScanLimit,
    ) -> Result<Option<(u64, Vec<Value>)>, StorageError> {
        self.read(
            |view, _| {
                let Read { result: found, locks } = view.deque(Space::User, key, from, limit)?;
                Ok(Read { result: (found.length, found.elements), locks })
            },
            || (0, Vec::new()),
        )
    }

    /// Returns the time at which a value expires.
    pub(super) fn expires(&self, key: &Key) -> Result<Option<Option<Timestamp>>, StorageError> {
        let read = |view: &View, _| {
            let locks = view.lock(Space::User, key)?.into_iter().collect();
            Ok(Read { result: view.expires(Space::User, key)?, locks })
        };
        self.read(read, || None)
    }

    fn read<T>(
        &self,
        read: impl Fn(&View, Timestamp) -> Result<Read<T>, StorageError>,
        nothing: impl FnOnce() -> T,
    ) -> Result<Option<T>, StorageError> {
        let now = self.clock.wall();
        match &self.state {
            State::Held(store) => {
                let read = read(&store.view()?, now)?;
                Ok(read.locks.is_empty().then_some(read.result))
            }
            // The locks of unfinished transactions do not count: this process cannot ask how they end.
            State::Watched(read_only) => Ok(Some(read_only.read(|view| read(view, now))?.result)),
            State::Nothing => Ok(Some(nothing())),
        }
    }
}

fn nothing<E>() -> ScanPage<E> {
    ScanPage { entries: Vec::new(), next: None }
}
