//! Bringing a range to this node, and taking it away: in pieces, under a mark that outlives a crash.
//!
//! The group's row has [`Phase::Installing`] or [`Phase::Removing`], durably, before the first row changes
//! and until all rows are there or gone. After a crash in between, the work begins again.

use bytes::Bytes;
use redb::{Durability, ReadableTable, ReadableTableMetadata as _, WriteTransaction};

use super::{
    blobs::BlobWriter,
    execute::find_group,
    fault::Fault,
    group::{Group, GroupRow, Phase},
    rows::{Row, take_row},
    snapshot::{Chunk, decode_chunk},
    store::Store,
    tables::{GROUPS, SESSIONS, SessionsTable, SpaceTables},
    values::{decision_bounds, element_bounds},
};
use crate::{
    error::StorageError,
    fields::Reason,
    kv::{Key, KeyRange, Value},
    range::{RangeDescriptor, RangeId},
};

/// Rows and bytes that one transaction removes at most, of each table.
const PIECE_ROWS: usize = 16 << 10;
const PIECE_BYTES: usize = 64 << 20;

/// A snapshot on its way in; dropped unfinished, it leaves a group that must be removed.
#[derive(Debug)]
pub(crate) struct Installer {
    group: Group,
    /// Number of the next chunk.
    sequence: u32,
    /// Whether the last chunk has been written.
    complete: bool,
    bytes: u64,
}

impl Store {
    /// Begins to install a snapshot of `group`: marks the group, durably, and clears its keys.
    ///
    /// This node loses its data of the group. From here on the group is not live, until
    /// [`Installer::finish`] or [`Store::remove_group`].
    ///
    /// # Errors
    ///
    /// [`StorageError::RangeOverlap`] if another group of this node has some of the keys.
    pub(crate) fn installer(&self, group: &Group) -> Result<Installer, StorageError> {
        let descriptor = self.file().write(Durability::Immediate, |transaction| mark(transaction, group))?;
        self.durable()?;
        self.events.forget(descriptor.id);
        self.clear(&descriptor)?;
        Ok(Installer { group: group.clone(), sequence: 0, complete: false, bytes: 0 })
    }

    /// Creates an empty group, durably; it may replace another empty one.
    ///
    /// # Errors
    ///
    /// [`StorageError::RangeOverlap`] if another group of this node has some of the keys, or if this group
    /// already has data.
    pub(crate) fn create_group(&self, group: &Group) -> Result<(), StorageError> {
        self.file().write(Durability::Immediate, |transaction| {
            let mut groups = transaction.open_table(GROUPS)?;
            check_overlap(&groups, &group.descriptor)?;
            if find_group(&groups, group.descriptor.id)?.is_some_and(|known| !known.group.is_empty()) {
                return Err(StorageError::RangeOverlap {
                    range: group.descriptor.id,
                    other: group.descriptor.id,
                }
                .into());
            }
            let row = GroupRow { group: group.clone(), bytes: 0 };
            groups.insert(group.descriptor.id.0, row.encode().as_ref())?;
            Ok(())
        })?;
        self.durable()
    }

    /// Checks that a snapshot of the range could be installed.
    ///
    /// # Errors
    ///
    /// [`StorageError::RangeOverlap`] if another group of this node has some of the keys.
    pub(crate) fn check_installable(&self, range: &RangeDescriptor) -> Result<(), StorageError> {
        let view = self.view()?;
        let groups = view.transaction.open_table(GROUPS).map_err(|error| view.error(error))?;
        check_overlap(&groups, range).map_err(|fault| view.error(fault))
    }

    /// Takes a group out of use; nothing happens if it is absent. The mark is durable on return, so that the
    /// next opening after a crash removes the group.
    pub(crate) fn condemn_group(&self, range: RangeId) -> Result<(), StorageError> {
        self.condemn(range).map(drop)
    }

    fn condemn(&self, range: RangeId) -> Result<Option<RangeDescriptor>, StorageError> {
        let condemned = self.file().write(Durability::Immediate, |transaction| {
            let mut groups = transaction.open_table(GROUPS)?;
            let Some(mut row) = find_group(&groups, range)? else { return Ok(None) };
            row.group.phase = Phase::Removing;
            groups.insert(range.0, row.encode().as_ref())?;
            Ok(Some(row.group.descriptor))
        })?;
        if condemned.is_some() {
            self.durable()?;
        }
        Ok(condemned)
    }

    /// Removes a group and all of its rows; nothing happens if it is absent. Durable when it returns.
    pub(crate) fn remove_group(&self, range: RangeId) -> Result<(), StorageError> {
        let Some(descriptor) = self.condemn(range)? else { return Ok(()) };
        self.events.forget(range);
        self.clear(&descriptor)?;
        self.file().write(Durability::Immediate, |transaction| {
            transaction.open_table(GROUPS)?.remove(range.0)?;
            Ok(())
        })?;
        self.durable()
    }

    fn clear(&self, range: &RangeDescriptor) -> Result<(), StorageError> {
        while !self.file().write_values(Durability::None, |transaction, blobs| {
            clear_piece(transaction, Some(blobs), range)
        })? {}
        Ok(())
    }
}

/// Marks a group as being installed; returns the keys that are to be cleared.
fn mark(transaction: &WriteTransaction, group: &Group) -> Result<RangeDescriptor, Fault> {
    let new = &group.descriptor;
    let mut groups = transaction.open_table(GROUPS)?;
    check_overlap(&groups, new)?;
    let mut descriptor = new.clone();
    if let Some(row) = find_group(&groups, new.id)? {
        let old = row.group.descriptor;
        if old.space != new.space || old.keys.start != new.keys.start {
            let reason = "it does not begin where the range does";
            return Err(StorageError::Snapshot { range: new.id, reason }.into());
        }
        // Splits and merges have moved the end.
        descriptor.keys.end = old.keys.end.zip(descriptor.keys.end).map(|(old, new)| old.max(new));
    }
    let marked = Group { descriptor: descriptor.clone(), phase: Phase::Installing, ..group.clone() };
    groups.insert(new.id.0, GroupRow { group: marked, bytes: 0 }.encode().as_ref())?;
    Ok(descriptor)
}

/// Refuses a range of which another group has some of the keys.
fn check_overlap(
    groups: &impl ReadableTable<u64, &'static [u8]>,
    new: &RangeDescriptor,
) -> Result<(), Fault> {
    match overlapping(groups, new)?.first() {
        Some(other) => {
            Err(StorageError::RangeOverlap { range: new.id, other: other.group.descriptor.id }.into())
        }
        None => Ok(()),
    }
}

/// Returns the other groups that have some of the keys of a range.
pub(super) fn overlapping(
    groups: &impl ReadableTable<u64, &'static [u8]>,
    range: &RangeDescriptor,
) -> Result<Vec<GroupRow>, Fault> {
    let mut found = Vec::new();
    for row in groups.iter()? {
        let row = GroupRow::decode(row?.1.value()).map_err(Fault::row("groups"))?;
        if row.group.descriptor.id != range.id && row.group.descriptor.overlaps(range) {
            found.push(row);
        }
    }
    Ok(found)
}

/// Removes some of the rows of a range; returns true when none is left.
pub(super) fn clear_piece<'t>(
    transaction: &'t WriteTransaction,
    blobs: Option<&mut BlobWriter<'t>>,
    range: &RangeDescriptor,
) -> Result<bool, Fault> {
    let (mut tables, mut sessions) =
        (SpaceTables::open(transaction, range.space, blobs)?, transaction.open_table(SESSIONS)?);
    clear_rows(&mut tables, &mut sessions, range).map_err(|fault| fault.near(&range.keys.start))
}

/// As [`clear_piece`], in tables that are open.
pub(super) fn clear_rows(
    tables: &mut SpaceTables<'_, '_>,
    sessions: &mut SessionsTable<'_>,
    range: &RangeDescriptor,
) -> Result<bool, Fault> {
    let keys = &range.keys;
    if let Some(end) = piece_end(tables, keys)? {
        tables.remove_values(&KeyRange { start: keys.start.clone(), end: Some(end) })?;
        return Ok(false);
    }
    let elements = element_bounds(keys);
    if tables.elements.range(elements)?.nth(PIECE_ROWS).is_some() {
        let mut count = 0;
        tables.elements.retain_in(elements, |_, _| {
            count += 1;
            count > PIECE_ROWS
        })?;
        return Ok(false);
    }
    tables.elements.retain_in(elements, |_, _| false)?;
    tables.remove_span(keys)?;
    tables.locks.retain_in::<&[u8], _>(keys.bounds(), |_, _| false)?;
    tables.decisions.retain_in(decision_bounds(keys), |_, _| false)?;
    let clients = (range.id.0, 0)..=(range.id.0, u64::MAX);
    sessions.retain_in(clients, |_, _| false)?;
    Ok(true)
}

/// Returns the key at which the first piece of the values ends; `None` if all of them are one piece.
fn piece_end(tables: &SpaceTables<'_, '_>, keys: &KeyRange) -> Result<Option<Key>, Fault> {
    let mut bytes = 0;
    if keys.is_empty() || tables.data.is_empty()? {
        return Ok(None);
    }
    for (row, count) in tables.data.range::<&[u8]>(keys.bounds())?.zip(0..) {
        let (key, value) = row?;
        if count >= PIECE_ROWS || bytes > PIECE_BYTES {
            return Ok(Some(Key::copy_from_slice(key.value())));
        }
        bytes += value.value().len();
    }
    Ok(None)
}

impl Installer {
    /// Writes the next chunk.
    ///
    /// # Errors
    ///
    /// [`StorageError::Snapshot`] if the bytes are not the next chunk of this snapshot, or are damaged.
    pub(crate) fn chunk(&mut self, store: &Store, bytes: Bytes) -> Result<(), StorageError> {
        let refused = |reason| StorageError::Snapshot { range: self.group.descriptor.id, reason };
        let Chunk { range, sequence, last, rows } = decode_chunk(bytes).map_err(refused)?;
        if range != self.group.descriptor.id || sequence != self.sequence || self.complete {
            return Err(refused("a chunk is out of its order"));
        }
        let rows = decode_rows(rows, &self.group.descriptor.keys).map_err(refused)?;
        let growth = store.file().write_values(Durability::None, |transaction, blobs| {
            let groups = transaction.open_table(GROUPS)?;
            let marked = find_group(&groups, range)?.filter(|row| row.group.phase == Phase::Installing);
            marked.ok_or(StorageError::RangeAbsent { range })?;
            write_rows(transaction, Some(blobs), &self.group.descriptor, rows)
        })?;
        self.bytes = self.bytes.saturating_add_signed(growth);
        (self.sequence, self.complete) = (sequence + 1, last);
        Ok(())
    }

    /// Makes the group live; it and all of its rows are durable when it returns.
    ///
    /// # Errors
    ///
    /// [`StorageError::Snapshot`] if chunks are missing.
    pub(crate) fn finish(self, store: &Store) -> Result<Group, StorageError> {
        let range = self.group.descriptor.id;
        if !self.complete {
            return Err(StorageError::Snapshot { range, reason: "its last chunk is missing" });
        }
        let group = Group { phase: Phase::Live, ..self.group };
        let row = GroupRow { group: group.clone(), bytes: self.bytes };
        store.file().write(Durability::Immediate, |transaction| {
            let mut groups = transaction.open_table(GROUPS)?;
            let marked = find_group(&groups, range)?.filter(|row| row.group.phase == Phase::Installing);
            marked.ok_or(StorageError::RangeAbsent { range })?;
            groups.insert(range.0, row.encode().as_ref())?;
            Ok(())
        })?;
        store.durable()?;
        Ok(group)
    }
}

/// Decodes the rows of a chunk: all of them within `keys`, and the values ascending.
pub(super) fn decode_rows(mut rest: Bytes, keys: &KeyRange) -> Result<Vec<Row<Bytes>>, Reason> {
    let mut rows: Vec<Row<Bytes>> = Vec::new();
    while !rest.is_empty() {
        let row = take_row(&mut rest)?;
        let inside = match &row {
            Row::Value(key, _) | Row::Expiry(key, _) | Row::Deque(key, ..) | Row::Element(key, ..) => {
                keys.contains(key)
            }
            Row::Lock(key, _) | Row::Decision(key, ..) => keys.contains(key),
            Row::Session(..) => true,
        };
        if !inside {
            return Err("a key is outside of the range");
        }
        if let (Some(Row::Value(before, _)), Row::Value(key, _)) = (rows.last(), &row)
            && key <= before
        {
            return Err("keys do not ascend");
        }
        rows.push(row);
    }
    Ok(rows)
}

/// Writes rows; returns the number of bytes by which keys and values grew.
pub(super) fn write_rows<'t>(
    transaction: &'t WriteTransaction,
    blobs: Option<&mut BlobWriter<'t>>,
    range: &RangeDescriptor,
    rows: Vec<Row<Bytes>>,
) -> Result<i64, Fault> {
    let (mut tables, mut sessions) =
        (SpaceTables::open(transaction, range.space, blobs)?, transaction.open_table(SESSIONS)?);
    insert_rows(&mut tables, &mut sessions, range.id, &rows)
        .map_err(|fault| fault.near(&range.keys.start))?;
    Ok(tables.data_growth)
}

/// As [`write_rows`], in tables that are open.
pub(super) fn insert_rows(
    tables: &mut SpaceTables<'_, '_>,
    sessions: &mut SessionsTable<'_>,
    range: RangeId,
    rows: &[Row<Bytes>],
) -> Result<(), Fault> {
    let values = rows.iter().map_while(|row| match row {
        Row::Value(key, value) => Some((key, value)),
        _ => None,
    });
    let values: Vec<(&Key, &Value)> = values.collect();
    tables.insert_sorted(&values)?;
    for row in rows.iter().skip(values.len()) {
        match row {
            Row::Value(key, value) => tables.insert_sorted(&[(key, value)])?,
            Row::Expiry(key, until) => {
                tables.expiries.insert(key.as_ref(), until)?;
                tables.expiry_queue.insert((*until, key.as_ref()), ())?;
            }
            Row::Deque(key, first, next) => drop(tables.deques.insert(key.as_ref(), (*first, *next))?),
            Row::Element(key, position, element) => {
                tables.elements.insert((key.as_ref(), *position), element.as_ref())?;
            }
            Row::Lock(key, lock) => drop(tables.locks.insert(key.as_ref(), lock.as_ref())?),
            Row::Decision(key, id, decision) => {
                tables.decisions.insert((key.as_ref(), *id), decision.as_ref())?;
            }
            Row::Session(client, session) => {
                sessions.insert((range.0, *client), session.as_ref())?;
            }
        }
    }
    Ok(())
}
