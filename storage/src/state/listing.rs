//! Lists of the keys that have an expiry or a deque.

use bytes::Bytes;

use super::{
    fault::Fault,
    view::{Read, View, find_locks},
};
use crate::{
    error::StorageError,
    kv::{Key, KeyRange, ScanLimit, ScanPage, Value},
    range::Space,
};

/// The keys that are listed, and the number that each comes with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Listing {
    /// Keys whose values expire, with the time in ms.
    Expiries,
    /// Keys with a deque, with its length.
    Deques,
}

impl View {
    /// Lists keys in order; each value is a number of 8 bytes, little endian.
    pub(crate) fn list(
        &self,
        (space, listing): (Space, Listing),
        keys: &KeyRange,
        limit: ScanLimit,
    ) -> Result<Read<ScanPage<(Key, Value)>>, StorageError> {
        let tables = self.reads(space)?;
        let count = limit.entries.max(1);
        let entry = |key: &[u8], number: u64| {
            (Key::copy_from_slice(key), Bytes::copy_from_slice(&number.to_le_bytes()))
        };
        let read = || {
            let mut entries = Vec::new();
            if keys.is_empty() {
                return Ok(Read { result: ScanPage { entries, next: None }, locks: Vec::new() });
            }
            if listing == Listing::Expiries {
                for row in tables.expiries.range::<&[u8]>(keys.bounds())?.take(count.saturating_add(1)) {
                    let (key, until) = row?;
                    entries.push(entry(key.value(), until.value()));
                }
            } else {
                for row in tables.deques.range::<&[u8]>(keys.bounds())?.take(count.saturating_add(1)) {
                    let (key, ends) = row?;
                    entries.push(entry(key.value(), ends.value().0.abs_diff(ends.value().1)));
                }
            }
            let following = if entries.len() > count { entries.pop() } else { None };
            let next = following.map(|(start, _)| KeyRange { start, end: keys.end.clone() });
            let locks = find_locks(&tables, keys, usize::MAX, |_| true)?;
            Ok::<_, Fault>(Read { result: ScanPage { entries, next }, locks })
        };
        read().map_err(|fault| self.error(fault))
    }
}
