//! Decoded numbers of records, as FLAG and the ends of intervals, for queries that ask for them again; bounded.
//!
//! A source is written once, and its number is never given twice, so that its columns stay true. A column of a block is
//! kept when it is read for the second time: a process that asks one question holds none.

use std::collections::{HashMap, HashSet, VecDeque};

use arrow::array::{Array, ArrayRef};
use genomdb_layout::{block::Field, key::SourceId};
use parking_lot::Mutex;

/// A column of a block: its source, the number of the block there, and the field.
pub(crate) type ColumnName = (SourceId, u32, Field);

/// The most columns that are known to have been read once.
const ASKED_MAX: usize = 1 << 20;
/// When the memory is full, one column in so many takes the place of an older one: a scan of a table that does not fit
/// finds a part of it, instead of nothing.
const TURNS: usize = 16;

#[derive(Debug)]
pub(crate) struct ColumnCache {
    bytes_max: usize,
    kept: Mutex<Kept>,
}

#[derive(Debug, Default)]
struct Kept {
    columns: HashMap<ColumnName, ArrayRef>,
    bytes: usize,
    /// The kept columns, the oldest first.
    order: VecDeque<ColumnName>,
    /// The columns that were read at least once.
    asked: HashSet<ColumnName>,
    /// How many columns found no room.
    refused: usize,
}

impl ColumnCache {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self { bytes_max, kept: Mutex::default() }
    }

    pub(crate) fn get(&self, name: &ColumnName) -> Option<ArrayRef> {
        self.kept.lock().columns.get(name).cloned()
    }

    /// Takes a column that was read and decoded, and keeps it if that was not the first time.
    pub(crate) fn offer(&self, name: ColumnName, column: &ArrayRef) {
        let bytes = column.get_array_memory_size();
        let mut kept = self.kept.lock();
        if kept.asked.len() >= ASKED_MAX {
            kept.asked.clear();
        }
        if kept.asked.insert(name) || bytes > self.bytes_max || kept.columns.contains_key(&name) {
            return;
        }
        if kept.bytes + bytes > self.bytes_max {
            kept.refused += 1;
            if !kept.refused.is_multiple_of(TURNS) {
                return;
            }
        }
        while kept.bytes + bytes > self.bytes_max
            && let Some(oldest) = kept.order.pop_front()
        {
            let freed = kept.columns.remove(&oldest).map_or(0, |column| column.get_array_memory_size());
            kept.bytes -= freed;
        }
        kept.columns.insert(name, ArrayRef::clone(column));
        kept.order.push_back(name);
        kept.bytes += bytes;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::Int64Array;

    use super::*;

    #[test]
    fn columns_are_kept_when_they_are_read_again() {
        let column: ArrayRef = Arc::new(Int64Array::from_value(7, 1000));
        let bytes = column.get_array_memory_size();
        let cache = ColumnCache::new(10 * bytes);
        let name = |number| (SourceId(1), number, Field::Start);
        cache.offer(name(0), &column);
        assert!(cache.get(&name(0)).is_none());
        cache.offer(name(0), &column);
        assert!(cache.get(&name(0)).is_some() && cache.get(&name(1)).is_none());
        // Scans of a table that is ten times as large as the memory find a part of it each time.
        let mut found = 0;
        for number in (0..8).flat_map(|_| 0..100) {
            match cache.get(&name(number)) {
                Some(_) => found += 1,
                None => cache.offer(name(number), &column),
            }
            let kept = cache.kept.lock();
            assert_eq!((kept.bytes, kept.order.len()), (kept.columns.len() * bytes, kept.columns.len()));
            assert!(kept.bytes <= 10 * bytes);
        }
        assert!(found > 20, "{found}");
    }
}
