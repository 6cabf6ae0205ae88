//! The tables in which the state accounts for its blob files. A state of an earlier release has neither.

use std::collections::BTreeMap;

use redb::{ReadOnlyTable, ReadTransaction, ReadableTable, TableDefinition, TableError, WriteTransaction};

use crate::{kv::Key, state::fault::Fault};

type HeadFields = (u64, u32, Option<&'static [u8]>);
type FileFields = (u64, u64, u64, u64, u64, bool);

const HEAD: TableDefinition<'static, (), HeadFields> = TableDefinition::new("blob_head");
const FILES: TableDefinition<'static, u32, FileFields> = TableDefinition::new("blob_files");

/// The one row of `blob_head`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::state) struct Head {
    /// The number with which each reference begins.
    pub(super) marker: u64,
    /// The file that takes the next value; no file with a higher number is in use.
    pub(super) current: u32,
    /// The key from which the state file may hold large values itself.
    pub(super) unconverted: Option<Key>,
}

/// A row of `blob_files`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct FileRow {
    /// The bytes that were appended to the file.
    pub(super) length: u64,
    /// The stored bytes of the values that rows refer to.
    pub(super) live_bytes: u64,
    pub(super) live_values: u64,
    /// The bytes of deleted values that are no longer in the file.
    pub(super) erased_bytes: u64,
    /// The id of the encryption key; 0 without encryption.
    pub(super) key_id: u64,
    /// Whether the live bytes and values may include some whose references a repair has removed.
    pub(super) needs_recount: bool,
}

/// The sums over all blob files.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::state) struct Totals {
    /// The bytes that the files take on the disk.
    pub(in crate::state) allocated_bytes: u64,
    pub(in crate::state) live_bytes: u64,
    pub(in crate::state) live_values: u64,
}

fn open_if_present<K: redb::Key, V: redb::Value>(
    transaction: &ReadTransaction,
    definition: TableDefinition<'static, K, V>,
) -> Result<Option<ReadOnlyTable<K, V>>, Fault> {
    match transaction.open_table(definition) {
        Err(TableError::TableDoesNotExist(_)) => Ok(None),
        table => Ok(Some(table?)),
    }
}

impl Head {
    /// Returns the head of a state without values.
    pub(in crate::state) const fn empty(marker: u64) -> Self {
        Self { marker, current: 0, unconverted: None }
    }

    pub(super) fn read(transaction: &ReadTransaction) -> Result<Option<Self>, Fault> {
        open_if_present(transaction, HEAD)?.map_or(Ok(None), |table| Self::find(&table))
    }

    /// Reads the head in order to change it; a state that has none may have large values anywhere.
    pub(super) fn load(transaction: &WriteTransaction, marker: u64) -> Result<Self, Fault> {
        let stored = Self::find(&transaction.open_table(HEAD)?)?;
        Ok(stored.unwrap_or(Self { marker, current: 0, unconverted: Some(Key::new()) }))
    }

    fn find(table: &impl ReadableTable<(), HeadFields>) -> Result<Option<Self>, Fault> {
        Ok(table.get(())?.map(|row| {
            let (marker, current, unconverted) = row.value();
            Self { marker, current, unconverted: unconverted.map(Key::copy_from_slice) }
        }))
    }

    pub(in crate::state) fn store(&self, transaction: &WriteTransaction) -> Result<(), Fault> {
        transaction.open_table(HEAD)?.insert((), (self.marker, self.current, self.unconverted.as_deref()))?;
        Ok(())
    }
}

impl FileRow {
    /// Returns the bytes of deleted values, whether they are erased or not.
    pub(super) const fn dead_bytes(&self) -> u64 {
        self.length.saturating_sub(self.live_bytes)
    }

    /// Returns the bytes of deleted values that are still in the file.
    pub(super) const fn unerased_bytes(&self) -> u64 {
        self.dead_bytes().saturating_sub(self.erased_bytes)
    }

    const fn decode(
        (length, live_bytes, live_values, erased_bytes, key_id, needs_recount): FileFields,
    ) -> Self {
        Self { length, live_bytes, live_values, erased_bytes, key_id, needs_recount }
    }

    pub(super) fn read(transaction: &ReadTransaction, number: u32) -> Result<Option<Self>, Fault> {
        let Some(table) = open_if_present(transaction, FILES)? else { return Ok(None) };
        Ok(table.get(number)?.map(|row| Self::decode(row.value())))
    }

    pub(super) fn read_all(transaction: &ReadTransaction) -> Result<BTreeMap<u32, Self>, Fault> {
        open_if_present(transaction, FILES)?.map_or_else(|| Ok(BTreeMap::new()), |table| Self::all(&table))
    }

    fn all(table: &impl ReadableTable<u32, FileFields>) -> Result<BTreeMap<u32, Self>, Fault> {
        let rows =
            table.iter()?.map(|row| row.map(|(number, row)| (number.value(), Self::decode(row.value()))));
        Ok(rows.collect::<Result<_, _>>()?)
    }

    pub(super) fn load(transaction: &WriteTransaction, number: u32) -> Result<Option<Self>, Fault> {
        Ok(transaction.open_table(FILES)?.get(number)?.map(|row| Self::decode(row.value())))
    }

    pub(super) fn store(self, transaction: &WriteTransaction, number: u32) -> Result<(), Fault> {
        let Self { length, live_bytes, live_values, erased_bytes, key_id, needs_recount } = self;
        let fields = (length, live_bytes, live_values, erased_bytes, key_id, needs_recount);
        transaction.open_table(FILES)?.insert(number, fields)?;
        Ok(())
    }

    pub(super) fn remove(transaction: &WriteTransaction, number: u32) -> Result<(), Fault> {
        transaction.open_table(FILES)?.remove(number)?;
        Ok(())
    }
}

impl Totals {
    pub(in crate::state) fn read(transaction: &ReadTransaction) -> Result<Self, Fault> {
        Ok(FileRow::read_all(transaction)?.values().fold(Self::default(), |sum, row| Self {
            allocated_bytes: sum.allocated_bytes + row.length.saturating_sub(row.erased_bytes),
            live_bytes: sum.live_bytes + row.live_bytes,
            live_values: sum.live_values + row.live_values,
        }))
    }
}

/// Copies both tables to a new state file.
pub(in crate::state) fn copy_tables(from: &ReadTransaction, to: &WriteTransaction) -> Result<(), Fault> {
    Head::read(from)?.iter().try_for_each(|head| head.store(to))?;
    FileRow::read_all(from)?.into_iter().try_for_each(|(number, row)| row.store(to, number))
}

/// Notes that unknown references are gone.
pub(in crate::state) fn forget_counts(transaction: &WriteTransaction) -> Result<(), Fault> {
    let rows = FileRow::all(&transaction.open_table(FILES)?)?;
    rows.into_iter()
        .try_for_each(|(number, row)| FileRow { needs_recount: true, ..row }.store(transaction, number))
}
