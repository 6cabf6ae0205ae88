//! Decoded numbers of records, as FLAG and the ends of intervals, for queries that read them again; bounded.
//!
//! A source is written once, and its number is never given twice, so that its columns stay true. A column of a block is
//! kept when a second query reads it: a process that runs one query holds none.

use std::collections::HashMap;

use arrow::array::{Array, ArrayRef};
use genomdb_genome::fifo::FifoMap;
use genomdb_layout::{block::Field, key::SourceId};
use parking_lot::Mutex;

/// A column of a block: its source, the number of the block there, and the field.
pub(crate) type ColumnName = (SourceId, u32, Field);

/// The most columns that are known to have been read once.
const SEEN_MAX: usize = 7 << 16;
/// When the memory is full, one column in so many replaces an older one: a scan of a table that does not fit
/// finds a part of it, instead of nothing.
const TURNS: usize = 16;

#[derive(Debug)]
pub(crate) struct ColumnCache(Mutex<Entries>);

#[derive(Debug)]
struct Entries {
    columns: FifoMap<ColumnName, ArrayRef>,
    /// The number of queries that have begun. It may wrap.
    queries: u32,
    /// The columns that were read at least once, each with that number at its first read.
    seen: HashMap<ColumnName, u32>,
    /// How many columns found no room.
    refused: usize,
}

impl ColumnCache {
    pub(crate) fn new(bytes_max: usize) -> Self {
        Self(Mutex::new(Entries {
            columns: FifoMap::new(bytes_max),
            queries: 0,
            seen: HashMap::new(),
            refused: 0,
        }))
    }

    pub(crate) fn begin_query(&self) {
        let queries = &mut self.0.lock().queries;
        *queries = queries.wrapping_add(1);
    }

    pub(crate) fn get(&self, name: &ColumnName) -> Option<ArrayRef> {
        self.0.lock().columns.get(name)
    }

    /// Takes a column that was read and decoded, and keeps it if a query has begun since its first read.
    pub(crate) fn admit(&self, name: ColumnName, column: &ArrayRef) {
        let bytes = column.get_array_memory_size();
        let mut entries = self.0.lock();
        if entries.seen.len() >= SEEN_MAX {
            entries.seen.clear();
        }
        let queries = entries.queries;
        if *entries.seen.entry(name).or_insert(queries) == queries
            || bytes > entries.columns.bytes_max
            || entries.columns.get(&name).is_some()
        {
            return;
        }
        if entries.columns.bytes + bytes > entries.columns.bytes_max {
            entries.refused += 1;
            if !entries.refused.is_multiple_of(TURNS) {
                return;
            }
        }
        entries.columns.insert(name, ArrayRef::clone(column), bytes);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::Int64Array;

    use super::*;

    #[test]
    fn columns_are_kept_when_another_query_reads_them() {
        let column: ArrayRef = Arc::new(Int64Array::from_value(7, 1000));
        let bytes = column.get_array_memory_size();
        let cache = ColumnCache::new(10 * bytes);
        let name = |number| (SourceId(1), number, Field::Start);
        (0..2).for_each(|_| cache.admit(name(0), &column));
        assert!(cache.get(&name(0)).is_none());
        cache.begin_query();
        cache.admit(name(0), &column);
        assert!(cache.get(&name(0)).is_some() && cache.get(&name(1)).is_none());
        // Scans of a table that is ten times as large as the memory find a part of it each time.
        let mut found = 0;
        for number in (0..8).flat_map(|_| 0..100) {
            cache.begin_query();
            match cache.get(&name(number)) {
                Some(_) => found += 1,
                None => cache.admit(name(number), &column),
            }
            let held = (0..100).filter_map(|number| cache.get(&name(number))).count();
            assert_eq!(cache.0.lock().columns.bytes, held * bytes);
            assert!(held <= 10);
        }
        assert!(found > 20, "{found}");
    }
}
