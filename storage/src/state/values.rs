//! Changing single rows and spans of rows: all rows of a key change together.

use std::{
    collections::BTreeMap,
    ops::{Bound, RangeBounds},
};

use redb::{ReadableTable as _, ReadableTableMetadata as _};

use super::{
    blobs::{BlobWriter, REFERENCE_BYTES},
    fault::Fault,
    rows::Tables as _,
    tables::{DataTable, SpaceTables},
};
use crate::kv::{Key, KeyRange, Operation, Timestamp, Value};

/// The new value of a key, with the time at which it expires; `None` for no value.
pub(super) type NewValue<'a> = Option<(&'a Value, Option<Timestamp>)>;

/// The first and the last bound of a span.
pub(super) type Span<K> = (Bound<K>, Bound<K>);

impl SpaceTables<'_, '_> {
    /// Returns the time at which the value under `key` expires.
    pub(super) fn expiry(&self, key: &[u8]) -> Result<Option<Timestamp>, Fault> {
        if self.expiries.is_empty()? {
            return Ok(None);
        }
        Ok(self.expiries.get(key)?.map(|until| Timestamp(until.value())))
    }

    /// Returns the value under `key`, unless it has expired.
    pub(super) fn value(&self, key: &[u8], now: Timestamp) -> Result<Option<Value>, Fault> {
        if self.expiry(key)?.is_some_and(|until| until <= now) {
            return Ok(None);
        }
        let Some(row) = self.data.get(key)? else { return Ok(None) };
        Ok(Some(self.blob(key, row.value())?.unwrap_or_else(|| Value::copy_from_slice(row.value()))))
    }

    /// Returns the length of the value of a row.
    pub(super) fn value_length(&self, row: &[u8]) -> usize {
        self.blobs.as_ref().map_or(row.len(), |writer| writer.blobs().value_length(row))
    }

    /// Replaces the expiry of `key`; `None` removes it.
    fn set_expiry(&mut self, key: &[u8], until: Option<Timestamp>) -> Result<(), Fault> {
        let before = match until {
            Some(until) => self.expiries.insert(key, until.0)?.map(|before| before.value()),
            None if self.expiries.is_empty()? => None,
            None => self.expiries.remove(key)?.map(|before| before.value()),
        };
        if let Some(before) = before {
            self.expiry_queue.remove((before, key))?;
        }
        if let Some(until) = until {
            self.expiry_queue.insert((until.0, key), ())?;
        }
        Ok(())
    }

    /// Removes a value.
    pub(super) fn remove_value(&mut self, key: &[u8]) -> Result<(), Fault> {
        self.set_expiry(key, None)?;
        if self.rebuild_without((Bound::Included(key), Bound::Included(key)))? {
            return Ok(());
        }
        if let Some(before) = self.data.remove(key)? {
            self.data_growth -= delete(&mut self.blobs, key, before.value())?;
        }
        Ok(())
    }

    /// Removes the values of a span, without their expiries.
    pub(super) fn remove_values(&mut self, keys: &KeyRange) -> Result<(), Fault> {
        if !self.rebuild_without(keys.bounds())? {
            self.retain_none(keys.bounds(), keys.bounds())?;
        }
        Ok(())
    }

    /// Removes the rows of a span, and counts those among them as deleted that are in `deleted`.
    fn retain_none(&mut self, keys: Span<&[u8]>, deleted: Span<&[u8]>) -> Result<(), Fault> {
        let mut bytes = Ok(0);
        self.data.retain_in::<&[u8], _>(keys, |key, row| {
            if let (Ok(sum), true) = (&bytes, RangeBounds::<&[u8]>::contains(&deleted, &key)) {
                bytes = delete(&mut self.blobs, key, row).map(|bytes| sum + bytes);
            }
            false
        })?;
        self.data_growth -= bytes?;
        Ok(())
    }

    /// If hardly any values are outside `keys`, empties the table, inserts them again, and returns true.
    ///
    /// redb still counts the keys of a leaf that a repair has cut out. It asserts on its count when a removal leaves
    /// less than a third of a page in the whole table, but starts from zero when the table is emptied.
    fn rebuild_without(&mut self, (start, end): Span<&[u8]>) -> Result<bool, Fault> {
        const REST_BYTES_MAX: usize = 4096 / 3;
        /// The two offsets that a leaf has for each entry.
        const ENTRY_BYTES: usize = 8;
        let beyond = |bound| match bound {
            Bound::Included(key) => Some(Bound::Excluded(key)),
            Bound::Excluded(key) => Some(Bound::Included(key)),
            Bound::Unbounded => None,
        };
        let after = beyond(end).map(|from| self.data.range::<&[u8]>((from, Bound::Unbounded))).transpose()?;
        let before = beyond(start).map(|to| self.data.range::<&[u8]>((Bound::Unbounded, to))).transpose()?;
        let (mut rest, mut bytes) = (Vec::new(), 0);
        for row in after.into_iter().flatten().chain(before.into_iter().flatten().rev()) {
            let (key, value) = row?;
            bytes += key.value().len() + value.value().len() + ENTRY_BYTES;
            if bytes > REST_BYTES_MAX {
                return Ok(false);
            }
            rest.push((key, value));
        }
        let rest: Vec<_> =
            rest.into_iter().map(|(key, value)| (key.value().to_vec(), value.value().to_vec())).collect();
        self.retain_none((Bound::Unbounded, Bound::Unbounded), (start, end))?;
        for (key, value) in rest {
            self.data.insert(key.as_slice(), value.as_slice())?;
        }
        Ok(true)
    }

    /// Removes a deque.
    pub(super) fn remove_deque(&mut self, key: &[u8]) -> Result<(), Fault> {
        if !self.deques.is_empty()? && self.deques.remove(key)?.is_some() {
            self.elements.retain_in((key, i64::MIN)..=(key, i64::MAX), |_, _| false)?;
        }
        Ok(())
    }

    /// Removes every value and deque of a span of keys.
    pub(super) fn remove_span(&mut self, keys: &KeyRange) -> Result<(), Fault> {
        if keys.is_empty() {
            return Ok(());
        }
        self.remove_values(keys)?;
        if !self.expiries.is_empty()? {
            let mut queued = Vec::new();
            self.expiries.retain_in::<&[u8], _>(keys.bounds(), |key, until| {
                queued.push((until, key.to_vec()));
                false
            })?;
            for (until, key) in queued {
                self.expiry_queue.remove((until, key.as_slice()))?;
            }
        }
        if !self.deques.is_empty()? {
            self.deques.retain_in::<&[u8], _>(keys.bounds(), |_, _| false)?;
            self.elements.retain_in(element_bounds(keys), |_, _| false)?;
        }
        Ok(())
    }

    /// Runs puts, deletes and deletes of spans, in order.
    pub(super) fn write_plain(&mut self, operations: &[Operation]) -> Result<(), Fault> {
        let mut rest = operations;
        while let Some(first) = rest.first() {
            if let Operation::DeleteRange(keys) = first {
                self.remove_span(keys)?;
                rest = rest.get(1..).unwrap_or_default();
                continue;
            }
            let is_span = |operation: &Operation| matches!(operation, Operation::DeleteRange(_));
            let count = rest.iter().position(is_span).unwrap_or(rest.len());
            let (points, after) = rest.split_at(count);
            self.write_points(points)?;
            rest = after;
        }
        Ok(())
    }

    fn write_points(&mut self, operations: &[Operation]) -> Result<(), Fault> {
        if !self.deques.is_empty()? {
            for operation in operations {
                if let Operation::Delete(key) = operation {
                    self.remove_deque(key)?;
                }
            }
        }
        let mut last: Vec<(&Key, NewValue<'_>)> = operations.iter().filter_map(point).collect();
        if !last.is_sorted_by(|(a, _), (b, _)| a < b) {
            // Of several values for one key, the last counts.
            let unique: BTreeMap<_, _> = last.into_iter().collect();
            last = unique.into_iter().collect();
        }
        self.write_values(&last)
    }

    /// Writes values under ascending keys.
    pub(super) fn write_values(&mut self, values: &[(&Key, NewValue<'_>)]) -> Result<(), Fault> {
        let mut puts = Vec::with_capacity(values.len());
        let expiring = !self.expiries.is_empty()?;
        for (key, value) in values {
            match value {
                Some((value, until)) => {
                    if expiring || until.is_some() {
                        self.set_expiry(key, *until)?;
                    }
                    puts.push((*key, *value));
                }
                None => self.remove_value(key)?,
            }
        }
        self.insert_sorted(&puts)
    }

    /// Inserts ascending keys. Runs of new keys between two keys of the table go through a cursor, which
    /// fills pages one after the other, and is more than twice as fast as inserts.
    pub(super) fn insert_sorted(&mut self, puts: &[(&Key, &Value)]) -> Result<(), Fault> {
        let mut rest = puts;
        while let [(key, value), after @ ..] = rest {
            let run = run_length(&self.data, rest)?;
            if run < 2 {
                let reference = add(&mut self.blobs, value)?;
                let row = reference.as_ref().map_or(value.as_ref(), |reference| reference);
                if let Some(before) = self.data.insert(key.as_ref(), row)? {
                    self.data_growth -= delete(&mut self.blobs, key, before.value())?;
                }
                self.data_growth += (key.len() + value.len()) as i64;
                rest = after;
                continue;
            }
            let (run, after) = rest.split_at(run);
            let mut cursor = self.data.lower_bound_mut(Bound::Included(key.as_ref()))?;
            for (key, value) in run {
                let reference = add(&mut self.blobs, value)?;
                let row = reference.as_ref().map_or(value.as_ref(), |reference| reference);
                cursor.insert_before(key.as_ref(), row)?;
                self.data_growth += (key.len() + value.len()) as i64;
            }
            cursor.close()?;
            rest = after;
        }
        Ok(())
    }
}

/// Returns the reference to store in place of a value, if the value goes to a blob file.
fn add(
    blobs: &mut Option<&mut BlobWriter<'_>>,
    value: &Value,
) -> Result<Option<[u8; REFERENCE_BYTES]>, Fault> {
    blobs.as_mut().map_or(Ok(None), |blobs| blobs.add(value))
}

/// Counts a row as deleted, and returns the bytes of its key and value.
fn delete(blobs: &mut Option<&mut BlobWriter<'_>>, key: &[u8], row: &[u8]) -> Result<i64, Fault> {
    let length = blobs.as_mut().map_or(Ok(row.len()), |blobs| blobs.delete(row))?;
    Ok((key.len() + length) as i64)
}

/// Returns the bounds of the elements of all deques of a span of keys.
pub(super) fn element_bounds(keys: &KeyRange) -> Span<(&[u8], i64)> {
    let (start, end) = keys.bounds();
    (start.map(|key| (key, i64::MIN)), end.map(|key| (key, i64::MIN)))
}

/// Returns the bounds of the decisions of all transactions whose primary key is in a span.
pub(super) fn decision_bounds(keys: &KeyRange) -> Span<(&[u8], u128)> {
    let (start, end) = keys.bounds();
    (start.map(|key| (key, 0)), end.map(|key| (key, 0)))
}

fn point(operation: &Operation) -> Option<(&Key, NewValue<'_>)> {
    match operation {
        Operation::Put(key, value) => Some((key, Some((value, None)))),
        Operation::PutUntil(key, value, until) => Some((key, Some((value, Some(*until))))),
        Operation::Delete(key) => Some((key, None)),
        Operation::DeleteRange(_) | Operation::Add(..) | Operation::Push(..) | Operation::Pop(..) => None,
    }
}

/// Returns the number of keys that come before the next key of the table; 0 if the table has the first one.
fn run_length(data: &DataTable<'_>, puts: &[(&Key, &Value)]) -> Result<usize, Fault> {
    let [(first, _), (_, _), ..] = puts else { return Ok(puts.len()) };
    let next = data.range(first.as_ref()..)?.next().transpose()?;
    Ok(next.map_or(puts.len(), |(next, _)| puts.partition_point(|(key, _)| key.as_ref() < next.value())))
}
