//! A part of the collected side of an interval join: its rows in order of group and position, with their index.

use std::{
    collections::HashMap,
    ops::Range,
    sync::atomic::{AtomicU64, Ordering},
};

use arrow::{
    array::{Array, ArrayRef, NullArray, RecordBatch, UInt32Array},
    compute::{concat_batches, take},
    datatypes::SchemaRef,
};
use datafusion::common::{Result, exec_err};

use super::{condition::IntervalExprs, index::IntervalIndex, keys::Keys};

/// Rows of the collected side.
pub(super) struct Part {
    /// The columns that the join shows or checks; others are empty.
    columns: Vec<ArrayRef>,
    pub(super) rows: usize,
    pub(super) index: IntervalIndex,
    /// The number of matches that each row has found, where the join needs it.
    match_counts: Vec<AtomicU64>,
}

/// Bytes of a group's name and range, about.
const GROUP_BYTES: usize = 96;

/// The use that a join makes of the collected side.
#[derive(Clone, Debug)]
pub(super) struct Use {
    /// For each column, whether the join shows or checks it.
    pub(super) columns: Vec<bool>,
    /// Whether the matches of the other side's rows are counted, not listed.
    pub(super) counts: bool,
    pub(super) match_counts: MatchState,
}

/// The knowledge of each collected row's matches that a join needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MatchState {
    Nothing,
    /// Whether there is one.
    Existence,
    Number,
}

impl Part {
    /// Bytes that each row takes in an index, at most.
    pub(super) const INDEX_ROW_BYTES: usize = 36;

    pub(super) fn new(
        schema: &SchemaRef,
        batches: Vec<RecordBatch>,
        interval_exprs: &IntervalExprs,
        wanted: &Use,
    ) -> Result<Self> {
        let rows: usize = batches.iter().map(RecordBatch::num_rows).sum();
        if u32::try_from(rows).is_err() {
            return exec_err!("a batch of an interval join has more than 2^32-1 rows");
        }
        let in_order = InOrder::from_batches(&batches, interval_exprs)?;
        let is_wanted = wanted.columns.contains(&true);
        let (groups, intervals, columns) = match in_order {
            Some(rows) if !is_wanted => (rows.groups, (rows.lows, rows.highs), Vec::new()),
            in_order => {
                let batch = concat_batches(schema, &batches)?;
                drop(batches);
                let sorted = match in_order {
                    Some(rows) => {
                        Sorted { groups: rows.groups, intervals: (rows.lows, rows.highs), order: None }
                    }
                    None => sort(&Keys::from_batch(&batch, interval_exprs)?, rows),
                };
                let columns = batch.columns().iter().zip(&wanted.columns).map(|(column, is_wanted)| {
                    Ok(match &sorted.order {
                        _ if !is_wanted => std::sync::Arc::new(NullArray::new(0)) as ArrayRef,
                        Some(order) => take(column, order, None)?,
                        None => ArrayRef::clone(column),
                    })
                });
                let columns = columns.collect::<Result<_>>()?;
                (sorted.groups, sorted.intervals, columns)
            }
        };
        let index = IntervalIndex::new(groups, intervals, wanted.counts);
        if !wanted.counts {
            index.prepare();
        }
        let noted = if wanted.match_counts == MatchState::Nothing { 0 } else { rows };
        Ok(Self { columns, rows, index, match_counts: (0..noted).map(|_| AtomicU64::new(0)).collect() })
    }

    /// Returns some rows of a column.
    pub(super) fn take(&self, column: usize, rows: &UInt32Array) -> Result<ArrayRef> {
        match self.columns.get(column) {
            Some(column) => Ok(take(column, rows, None)?),
            None => exec_err!("an interval join requests column {column} of {}", self.columns.len()),
        }
    }

    /// Notes that each of some rows has found a match.
    pub(super) fn note(&self, rows: &[u32], needed: MatchState) {
        if needed == MatchState::Nothing {
            return;
        }
        for match_counts in rows.iter().filter_map(|row| self.match_counts.get(*row as usize)) {
            match needed {
                MatchState::Number => drop(match_counts.fetch_add(1, Ordering::Relaxed)),
                _ => match_counts.store(1, Ordering::Relaxed),
            }
        }
    }

    /// Returns the numbers of matches that some rows have found, or 1 if only their existence is requested.
    pub(super) fn match_counts(&self, rows: Range<usize>) -> impl Iterator<Item = u64> {
        let match_counts = self.match_counts.get(rows).unwrap_or_default();
        match_counts.iter().map(|match_counts| match_counts.load(Ordering::Relaxed))
    }

    /// Returns the memory that the part takes.
    pub(super) fn bytes(&self) -> usize {
        let columns: usize = self.columns.iter().map(|column| column.get_array_memory_size()).sum();
        columns + self.rows * Self::INDEX_ROW_BYTES + self.index.groups().count() * GROUP_BYTES
    }
}

/// Rows that come in the order of their groups and low ends, as those of a scan do.
#[derive(Default)]
struct InOrder {
    /// The index range of each group.
    groups: HashMap<Box<[u8]>, Range<usize>>,
    lows: Vec<i64>,
    highs: Vec<i64>,
}

impl InOrder {
    /// Returns the rows of some batches; `None` if they are in another order, or some can have no match.
    fn from_batches(batches: &[RecordBatch], interval_exprs: &IntervalExprs) -> Result<Option<Self>> {
        let (mut all, mut last) = (Self::default(), None);
        for batch in batches {
            let keys = Keys::from_batch(batch, interval_exprs)?;
            for run in keys.runs() {
                let Some(name) = keys.name(&run) else { return Ok(None) };
                if last.as_deref() != Some(name) {
                    let start = all.lows.len();
                    if all.groups.insert(name.into(), start..start).is_some() {
                        return Ok(None);
                    }
                    last = Some(Box::from(name));
                }
                let Some(group) = all.groups.get_mut(name) else { return Ok(None) };
                let mut before = if group.start == group.end { None } else { all.lows.last().copied() };
                for row in run.rows {
                    match keys.interval(row) {
                        Some((low, high)) if before.is_none_or(|before| before <= low) => {
                            all.lows.push(low);
                            all.highs.push(high);
                            before = Some(low);
                        }
                        _ => return Ok(None),
                    }
                }
                group.end = all.lows.len();
            }
        }
        Ok(Some(all))
    }
}

struct Sorted {
    /// The index range of each group in the new order.
    groups: HashMap<Box<[u8]>, Range<usize>>,
    /// Low and high ends, in the new order.
    intervals: (Vec<i64>, Vec<i64>),
    /// The old number of each row; `None` if rows are in order as they are.
    order: Option<UInt32Array>,
}

/// Orders rows by group and low end; those that can have no match come last.
fn sort(keys: &Keys, rows: usize) -> Sorted {
    let mut numbers: HashMap<&[u8], u32> = HashMap::new();
    let mut order: Vec<(u32, i64, u32)> = Vec::with_capacity(rows);
    for run in keys.runs() {
        let next = u32::try_from(numbers.len()).unwrap_or(u32::MAX);
        let group = keys.name(&run).map(|name| *numbers.entry(name).or_insert(next));
        for row in run.rows {
            // Rows fit, because `Part::new` has checked their number.
            order.push(match group.zip(keys.interval(row)) {
                Some((group, (low, _))) => (group, low, row as u32),
                None => (u32::MAX, i64::MAX, row as u32),
            });
        }
    }
    order.sort_unstable();
    let grouped = order.partition_point(|(group, ..)| *group != u32::MAX);
    let grouped = order.get(..grouped).unwrap_or_default();
    let high =
        |&(_, _, row): &(u32, i64, u32)| keys.interval(row as usize).map_or(i64::MIN, |interval| interval.1);
    let intervals = (grouped.iter().map(|(_, low, _)| *low).collect(), grouped.iter().map(high).collect());
    let mut group_ranges = vec![0..0; numbers.len()];
    for (slot, (group, ..)) in grouped.iter().enumerate() {
        if let Some(range) = group_ranges.get_mut(*group as usize) {
            *range = if *range == (0..0) { slot..slot + 1 } else { range.start..slot + 1 };
        }
    }
    let groups = numbers.into_iter().filter_map(|(name, number)| {
        let range = group_ranges.get(number as usize).filter(|range| **range != (0..0))?;
        Some((name.into(), range.clone()))
    });
    let groups = groups.collect();
    let order = order.iter().map(|(.., row)| *row).collect::<Vec<_>>().into();
    Sorted { groups, intervals, order: Some(order) }
}
