//! The free pages of the state file. redb counts them only by reading the whole file, so they are estimated.

use redb::{TableDefinition, TableError, WriteTransaction};

use super::{
    blobs::{REFERENCE_BYTES, Totals},
    fault::Fault,
    store::Store,
    view::View,
};
use crate::{error::StorageError, range::Space};

/// The [`Peak`], once the file holds less than that.
const PEAK: TableDefinition<'static, (), (u64, u64)> = TableDefinition::new("peak");

/// The most that a state file has held.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Peak {
    /// The bytes of keys and values.
    data_bytes: u64,
    /// The bytes that the file took on the disk at that time.
    file_bytes: u64,
}

impl Peak {
    /// Stores the peak for the next process, unless the data that the file holds shows it.
    pub(super) fn store(self, transaction: &WriteTransaction, data_bytes: u64) -> Result<(), Fault> {
        if data_bytes < self.data_bytes {
            transaction.open_table(PEAK)?.insert((), (self.data_bytes, self.file_bytes))?;
        }
        Ok(())
    }
}

impl View {
    /// Estimates the bytes of the keys, values and references in the state file.
    pub(crate) fn state_data_bytes(&self) -> Result<u64, StorageError> {
        let all: u64 = self.group_rows()?.iter().map(|row| row.bytes).sum();
        let blobs = Totals::read(&self.transaction).map_err(|fault| self.error(fault))?;
        Ok(all.saturating_sub(self.blobs().value_bytes(blobs)) + blobs.live_values * REFERENCE_BYTES as u64)
    }
}

impl Store {
    /// Estimates the free bytes in the file: later writes take them before the file grows.
    pub(crate) fn reusable_bytes(&self) -> Result<u64, StorageError> {
        /// Largest ratio of the space of values to their bytes: redb's pages are powers of two.
        const PAGE_FACTOR: u64 = 2;
        /// Most bytes that an entry takes in addition to its key and value, in pages that are half empty.
        const ENTRY_BYTES: u64 = 64;
        /// Bytes that redb keeps for itself.
        const OWN_BYTES: u64 = 4 << 20;
        let (file, view) = (self.file(), self.view()?);
        let data_bytes = view.state_data_bytes()?;
        let entries = [Space::User, Space::Placement]
            .into_iter()
            .map(|space| view.keys(space))
            .sum::<Result<u64, _>>()?;
        let taken_max = data_bytes.saturating_mul(PAGE_FACTOR) + entries * ENTRY_BYTES + OWN_BYTES;
        let file_bytes = file.pages.allocated_bytes()?;
        let known = *file.peak.lock();
        let peak =
            known.map_or_else(|| stored_peak(&view.transaction).map_err(|fault| view.error(fault)), Ok)?;
        // The file has room for what it once held, less the part that it has given back.
        let room = peak.data_bytes.saturating_sub(peak.file_bytes.saturating_sub(file_bytes));
        *file.peak.lock() = Some(if data_bytes < room { peak } else { Peak { data_bytes, file_bytes } });
        Ok(file_bytes.saturating_sub(taken_max).max(room.saturating_sub(data_bytes)))
    }
}

fn stored_peak(transaction: &redb::ReadTransaction) -> Result<Peak, Fault> {
    let stored = match transaction.open_table(PEAK) {
        Err(TableError::TableDoesNotExist(_)) => None,
        table => table?.get(())?.map(|row| row.value()),
    };
    Ok(stored.map_or_else(Peak::default, |(data_bytes, file_bytes)| Peak { data_bytes, file_bytes }))
}
