//! Erases the keys that the journal of a source names (LOAD-2).

use genomdb_layout::{
    catalog::JournalEntry,
    key::{SourceId, TableId, archive_key, journal_prefix, packs_key, table_prefixes, value_indexes_prefix},
};
use genomdb_storage::{KeyRange, ScanLimit, WriteBatch};

use crate::{LoadError, TieredStorage, archives::discard};

/// Removes everything that the journals of sources name, their indexes of values, and then the journals.
pub(crate) fn erase(
    storage: &TieredStorage,
    database: u64,
    sources: impl IntoIterator<Item = (TableId, SourceId)>,
) -> Result<(), LoadError> {
    /// The most names whose keys are gathered before one write deletes them.
    const NAMES_MAX: usize = 256;
    let limit = ScanLimit { entries: 16, ..ScanLimit::default() };
    let (mut named, mut entries) = (WriteBatch::new(), WriteBatch::new());
    // The journal entries are deleted after the keys that they name: both may be in different ranges.
    let delete = |named: &mut WriteBatch, entries: &mut WriteBatch| {
        storage.write_blocking(std::mem::take(named))?;
        storage.write_blocking(std::mem::take(entries))
    };
    for (table, source) in sources {
        named.delete_range(KeyRange::prefix(value_indexes_prefix(table, source)));
        named.delete_range(KeyRange::prefix(packs_key(table, source)));
        let mut next = Some(KeyRange::prefix(journal_prefix(table, source)));
        while let Some(range) = next {
            let page = storage.scan_blocking(&range, limit)?;
            for (key, value) in page.entries {
                for prefix in JournalEntry::from_bytes(&value)?.prefixes {
                    if prefix == archive_key(table, source) {
                        discard(storage, database, table, &[source])?
                            .pop()
                            .map_or(Ok(()), |(_, error)| Err(error))?;
                        continue;
                    }
                    check_prefix(table, &prefix)?;
                    named.delete_range(KeyRange::prefix(prefix));
                }
                entries.delete(key);
                if named.operations().len() >= NAMES_MAX {
                    delete(&mut named, &mut entries)?;
                }
            }
            next = page.next;
        }
    }
    Ok(delete(&mut named, &mut entries)?)
}

/// Refuses a name by which a damaged journal would delete the catalog, or another table.
fn check_prefix(table: TableId, prefix: &[u8]) -> Result<(), LoadError> {
    let own = table_prefixes(table).iter().any(|own| prefix.starts_with(own));
    // A name has at least the first parts of a source's key: kind, table, source.
    if own && prefix.len() >= 9 {
        Ok(())
    } else {
        Err(genomdb_layout::LayoutError::CorruptKey(prefix.to_vec()).into())
    }
}
