//! Reads: all reads of one [`View`] see the same moment.

use std::sync::Arc;

use bytes::Bytes;
use redb::{ReadOnlyTable, ReadTransaction, ReadableTable as _, ReadableTableMetadata as _};

use super::{
    blobs::{Blobs, Reader},
    fault::Fault,
    group::{Group, GroupRow, Phase},
    state_file::StateFile,
    tables::{Decision, GROUPS, Lock, SpaceReads, definition},
};
use crate::{
    action::{Refusal, TransactionId},
    error::StorageError,
    kv::{Key, KeyRange, ScanLimit, ScanPage, Timestamp, Value},
    range::{RangeDescriptor, RangeId, Space},
};

/// One moment of the state; pages and values that are freed meanwhile stay in their files as long as the view lives.
pub(crate) struct View {
    pub(super) transaction: ReadTransaction,
    /// Stays open for this view, also when another file replaces it.
    pub(super) file: Arc<StateFile>,
    _reader: Reader,
}

/// A lock that a read met; the read returns the values from before the transaction.
///
/// Only the range of `primary` knows whether the transaction is committed, so that the values are outdated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ObservedLock {
    pub(crate) key: Key,
    pub(crate) id: TransactionId,
    pub(crate) primary: Key,
    pub(crate) deadline: Timestamp,
}

/// The result of a read, and the locks on the keys that were read, by key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Read<T> {
    pub(crate) result: T,
    pub(crate) locks: Vec<ObservedLock>,
}

/// A part of a deque.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DequePage {
    /// Elements of the whole deque; 0 if there is none.
    pub(crate) length: u64,
    /// The requested elements, front first.
    pub(crate) elements: Vec<Value>,
}

impl View {
    pub(super) fn new(file: Arc<StateFile>) -> Result<Self, StorageError> {
        let reader = file.pages.blobs.readers.enter();
        Ok(Self { transaction: file.read()?, file, _reader: reader })
    }

    pub(super) fn error(&self, fault: impl Into<Fault>) -> StorageError {
        self.file.error(fault.into())
    }

    pub(super) fn reads(&self, space: Space) -> Result<SpaceReads<'_>, StorageError> {
        self.tables(space).map_err(|fault| self.error(fault))
    }

    pub(super) fn tables(&self, space: Space) -> Result<SpaceReads<'_>, Fault> {
        SpaceReads::open(&self.transaction, space, self.blobs())
    }

    pub(super) fn blobs(&self) -> &Blobs {
        &self.file.pages.blobs
    }

    /// All groups, by range.
    pub(crate) fn groups(&self) -> Result<Vec<Group>, StorageError> {
        Ok(self.group_rows()?.into_iter().map(|row| row.group).collect())
    }

    pub(super) fn group_rows(&self) -> Result<Vec<GroupRow>, StorageError> {
        self.try_group_rows().map_err(|fault| self.error(fault))
    }

    fn try_group_rows(&self) -> Result<Vec<GroupRow>, Fault> {
        let table = self.transaction.open_table(GROUPS)?;
        let mut groups = Vec::new();
        for row in table.iter()? {
            let (_, row) = row?;
            groups.push(GroupRow::decode(row.value()).map_err(Fault::row("groups"))?);
        }
        Ok(groups)
    }

    pub(super) fn group_row(&self, range: RangeId) -> Result<Option<GroupRow>, StorageError> {
        let find = || {
            let table = self.transaction.open_table(GROUPS)?;
            let row = table.get(range.0)?;
            row.map(|row| GroupRow::decode(row.value()).map_err(Fault::row("groups"))).transpose()
        };
        find().map_err(|fault| self.error(fault))
    }

    /// The group of `range`, if this node has it.
    pub(crate) fn group(&self, range: RangeId) -> Result<Option<Group>, StorageError> {
        Ok(self.group_row(range)?.map(|row| row.group))
    }

    /// Returns the range as it is in this view, if it is live and has this version.
    ///
    /// Other reads of the same view are of the same moment, so a request for this version gets a true
    /// result. [`Refusal::Version`] has the present descriptor of the range.
    pub(crate) fn check(
        &self,
        range: RangeId,
        version: u64,
    ) -> Result<Result<RangeDescriptor, Refusal>, StorageError> {
        match self.group(range)? {
            Some(group) if group.is_serving() && group.descriptor.version == version => {
                Ok(Ok(group.descriptor))
            }
            Some(Group { descriptor, phase: Phase::Live, .. }) => Ok(Err(Refusal::Version(descriptor))),
            Some(_) | None => Err(StorageError::RangeAbsent { range }),
        }
    }

    /// Returns the group of `range` with its approximate bytes, if this node has it.
    pub(crate) fn group_and_bytes(&self, range: RangeId) -> Result<Option<(Group, u64)>, StorageError> {
        Ok(self.group_row(range)?.map(|row| (row.group, row.bytes)))
    }

    /// Returns the approximate bytes of the keys and values of a range: exact except after a split.
    #[cfg(test)]
    pub(crate) fn approximate_bytes(&self, range: RangeId) -> Result<Option<u64>, StorageError> {
        Ok(self.group_row(range)?.map(|row| row.bytes))
    }

    /// Returns the number of keys with a value in all ranges of a space, expired ones included.
    pub(crate) fn keys(&self, space: Space) -> Result<u64, StorageError> {
        self.reads(space)?.data.len().map_err(|error| self.error(error))
    }

    /// Values of `keys`, in the order of `keys`; looked up in key order.
    pub(crate) fn batch_get(
        &self,
        space: Space,
        keys: &[Key],
        now: Timestamp,
    ) -> Result<Read<Vec<Option<Value>>>, StorageError> {
        self.try_batch_get(space, keys, now).map_err(|fault| self.error(fault))
    }

    fn try_batch_get(
        &self,
        space: Space,
        keys: &[Key],
        now: Timestamp,
    ) -> Result<Read<Vec<Option<Value>>>, Fault> {
        // Opening a table costs about as much as a lookup in it, so only the needed ones are opened.
        let tables = definition(space);
        let data = self.transaction.open_table(tables.data)?;
        let locked = self.transaction.open_table(tables.locks)?;
        let expiries = self.transaction.open_table(tables.expiries)?;
        let (is_locked, expiring) = (!locked.is_empty()?, !expiries.is_empty()?);
        let (mut found, mut locks) = (vec![None; keys.len()], Vec::new());
        let mut sorted: Vec<(&Key, &mut Option<Value>)> = keys.iter().zip(&mut found).collect();
        if !sorted.is_sorted_by_key(|(key, _)| *key) {
            sorted.sort_by_key(|(key, _)| *key);
        }
        for (key, value) in sorted {
            if is_locked && let Some(lock) = find_lock(&locked, key)? {
                locks.push(lock);
            }
            if expiring && is_over(&expiries, key, now)? {
                continue;
            }
            // The value is copied: a page kept by a caller would keep its whole read transaction alive, and
            // with it every page that is freed meanwhile.
            let found = data.get(key.as_ref()).map_err(|error| Fault::from(error).near(key))?;
            *value = found.map(|row| self.blobs().value(key, row.value())).transpose()?;
        }
        locks.dedup_by(|a, b| a.key == b.key);
        Ok(Read { result: found, locks })
    }

    /// Returns the entries of a span of keys, in key order, up to a limit; `entry` makes each entry from
    /// its key and row, and counts its bytes.
    ///
    /// The locks returned are those on all keys of the scanned part, with a value or not.
    fn scan<E>(
        &self,
        space: Space,
        keys: &KeyRange,
        limit: ScanLimit,
        now: Timestamp,
        entry: impl Fn(&[u8], &[u8]) -> Result<(E, usize), StorageError>,
    ) -> Result<Read<ScanPage<E>>, StorageError> {
        self.try_scan(space, keys, limit, now, entry).map_err(|fault| self.error(fault.near(&keys.start)))
    }

    fn try_scan<E>(
        &self,
        space: Space,
        keys: &KeyRange,
        limit: ScanLimit,
        now: Timestamp,
        entry: impl Fn(&[u8], &[u8]) -> Result<(E, usize), StorageError>,
    ) -> Result<Read<ScanPage<E>>, Fault> {
        let mut page = ScanPage { entries: Vec::new(), next: None };
        if keys.is_empty() {
            return Ok(Read { result: page, locks: Vec::new() });
        }
        let tables = self.tables(space)?;
        let expiring = !tables.expiries.is_empty()?;
        let mut bytes = 0_usize;
        for item in tables.data.range::<&[u8]>(keys.bounds())? {
            let (key, value) = item?;
            if expiring && is_over(&tables.expiries, key.value(), now)? {
                continue;
            }
            let full = page.entries.len() >= limit.entries || bytes >= limit.bytes;
            if full && !page.entries.is_empty() {
                let start = Bytes::copy_from_slice(key.value());
                page.next = Some(KeyRange { start, end: keys.end.clone() });
                break;
            }
            let (entry, entry_bytes) = entry(key.value(), value.value())?;
            page.entries.push(entry);
            bytes = bytes.saturating_add(entry_bytes);
        }
        let end = page.next.as_ref().map_or_else(|| keys.end.clone(), |next| Some(next.start.clone()));
        let scanned = KeyRange { start: keys.start.clone(), end };
        let locks = find_locks(&tables, &scanned, usize::MAX, |_| true)?;
        Ok(Read { result: page, locks })
    }

    /// Entries with their values.
    pub(crate) fn scan_entries(
        &self,
        space: Space,
        keys: &KeyRange,
        limit: ScanLimit,
        now: Timestamp,
    ) -> Result<Read<ScanPage<(Key, Value)>>, StorageError> {
        self.scan(space, keys, limit, now, |key, row| {
            let value = self.blobs().value(key, row)?;
            let bytes = key.len() + value.len();
            Ok(((Key::copy_from_slice(key), value), bytes))
        })
    }

    /// Keys alone; the limit counts their bytes.
    pub(crate) fn scan_keys(
        &self,
        space: Space,
        keys: &KeyRange,
        limit: ScanLimit,
        now: Timestamp,
    ) -> Result<Read<ScanPage<Key>>, StorageError> {
        self.scan(space, keys, limit, now, |key, _| Ok((Key::copy_from_slice(key), key.len())))
    }

    /// Elements of the deque under `key` from number `from` on (0 is the front), up to a limit.
    pub(crate) fn deque(
        &self,
        space: Space,
        key: &Key,
        from: u64,
        limit: ScanLimit,
    ) -> Result<Read<DequePage>, StorageError> {
        self.try_deque(space, key, from, limit).map_err(|fault| self.error(fault))
    }

    fn try_deque(
        &self,
        space: Space,
        key: &Key,
        from: u64,
        limit: ScanLimit,
    ) -> Result<Read<DequePage>, Fault> {
        let tables = self.tables(space)?;
        let locks = find_lock(&tables.locks, key)?.into_iter().collect();
        let Some((first, next)) = tables.deques.get(key.as_ref())?.map(|row| row.value()) else {
            return Ok(Read { result: DequePage { length: 0, elements: Vec::new() }, locks });
        };
        let mut found = DequePage { length: first.abs_diff(next), elements: Vec::new() };
        let start = first.saturating_add_unsigned(from).min(next);
        let mut bytes = 0_usize;
        for row in tables.elements.range((key.as_ref(), start)..(key.as_ref(), next))? {
            if !found.elements.is_empty() && (found.elements.len() >= limit.entries || bytes >= limit.bytes) {
                break;
            }
            let (_, element) = row?;
            bytes = bytes.saturating_add(element.value().len());
            found.elements.push(Value::copy_from_slice(element.value()));
        }
        Ok(Read { result: found, locks })
    }

    /// Returns the time at which the value under `key` expires, if it has one; also a time that is past.
    pub(crate) fn expires(&self, space: Space, key: &Key) -> Result<Option<Timestamp>, StorageError> {
        let found = self.reads(space)?.expiries.get(key.as_ref()).map_err(|error| self.error(error))?;
        Ok(found.map(|until| Timestamp(until.value())))
    }

    /// The lock on `key`.
    pub(crate) fn lock(&self, space: Space, key: &Key) -> Result<Option<ObservedLock>, StorageError> {
        find_lock(&self.reads(space)?.locks, key).map_err(|fault| self.error(fault))
    }

    /// Returns whether a transaction is committed, if it is decided and the decision is not forgotten. Only
    /// the range of its primary key knows.
    pub(crate) fn decision(
        &self,
        space: Space,
        primary: &Key,
        id: TransactionId,
    ) -> Result<Option<bool>, StorageError> {
        let tables = self.reads(space)?;
        let row = tables.decisions.get((primary.as_ref(), id.0)).map_err(|error| self.error(error))?;
        let decision = row.map(|row| Decision::decode(row.value()).map_err(Fault::row("decisions")));
        let decision = decision.transpose().map_err(|fault| self.error(fault))?;
        Ok(decision.map(|decision| decision.committed))
    }

    /// Returns a key with about half of the bytes of a range before it, where the range can be split; `None`
    /// with fewer than two keys.
    ///
    /// Keys with a long common prefix are often read together, so the nearby key is chosen that shares least with the
    /// one before it. Reads half of the range's rows.
    pub(crate) fn middle_key(&self, range: RangeId) -> Result<Option<Key>, StorageError> {
        let Some(row) = self.group_row(range)? else { return Ok(None) };
        let descriptor = &row.group.descriptor;
        let find = |half: u64| {
            let tables = self.tables(descriptor.space)?;
            let (mut bytes, mut before, mut best) = (0, Vec::new(), None::<(usize, Key)>);
            for item in tables.data.range::<&[u8]>(descriptor.keys.bounds())? {
                let (key, value) = item?;
                let shared = key.value().iter().zip(&before).take_while(|(own, other)| own == other).count();
                if bytes >= half.max(1) && best.as_ref().is_none_or(|(least, _)| shared < *least) {
                    best = Some((shared, Key::copy_from_slice(key.value())));
                }
                bytes += (key.value().len() + self.blobs().value_length(value.value())) as u64;
                if best.is_some() && bytes > half + half / 16 {
                    break;
                }
                key.value().clone_into(&mut before);
            }
            Ok::<_, Fault>((bytes, best.map(|(_, key)| key)))
        };
        let (bytes, middle) =
            find(row.bytes / 2).map_err(|fault| self.error(fault.near(&descriptor.keys.start)))?;
        match middle {
            Some(middle) => Ok(Some(middle)),
            // The estimate was too large; the first pass counted the true number of bytes.
            None => Ok(find(bytes / 2).map_err(|fault| self.error(fault))?.1),
        }
    }
}

fn is_over(expiries: &ReadOnlyTable<&'static [u8], u64>, key: &[u8], now: Timestamp) -> Result<bool, Fault> {
    Ok(expiries.get(key)?.is_some_and(|until| until.value() <= now.0))
}

fn find_lock(
    locks: &ReadOnlyTable<&'static [u8], &'static [u8]>,
    key: &[u8],
) -> Result<Option<ObservedLock>, Fault> {
    let row = locks.get(key)?;
    row.map(|row| observed_lock(key, row.value())).transpose()
}

pub(super) fn find_locks(
    tables: &SpaceReads<'_>,
    keys: &KeyRange,
    limit: usize,
    filter: impl Fn(&ObservedLock) -> bool,
) -> Result<Vec<ObservedLock>, Fault> {
    let mut locks = Vec::new();
    if keys.is_empty() || tables.locks.is_empty()? {
        return Ok(locks);
    }
    for row in tables.locks.range::<&[u8]>(keys.bounds())? {
        if locks.len() >= limit {
            break;
        }
        let (key, row) = row?;
        locks.extend(Some(observed_lock(key.value(), row.value())?).filter(&filter));
    }
    Ok(locks)
}

fn observed_lock(key: &[u8], row: &[u8]) -> Result<ObservedLock, Fault> {
    let Lock { id, primary, deadline, .. } = Lock::decode(row).map_err(Fault::row("locks"))?;
    Ok(ObservedLock { key: Key::copy_from_slice(key), id, primary, deadline })
}
