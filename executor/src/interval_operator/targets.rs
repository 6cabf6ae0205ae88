//! The rows of a second table that overlap those of the first.

use std::{collections::HashMap, ops::Range, sync::Arc};

use arrow::{
    array::{ArrayRef, RecordBatch},
    compute::concat_batches,
};
use datafusion::{
    common::{Result, internal_err},
    execution::memory_pool::MemoryReservation,
    physical_plan::ExecutionPlan,
};
use genomdb_layout::block::Field;
use genomdb_planner::table_functions::{Computation, OperatorSpec};

use super::interval_columns::{IntervalColumns, merge_intervals};
use crate::{
    columns::Origin,
    interval_join::IntervalIndex,
    scan::{DynamicRegions, TableScanExec, narrowed_below, plain_column},
};

/// Values by their intervals.
pub(super) struct Lookup<T> {
    index: IntervalIndex,
    values: Vec<T>,
}

impl<T> Lookup<T> {
    /// The memory of an interval.
    pub(super) const BYTES: usize = 20 + size_of::<T>();

    pub(super) fn new(contigs: impl IntoIterator<Item = (String, Vec<(i64, i64, T)>)>) -> Self {
        let (mut groups, mut lows, mut highs, mut values) =
            (HashMap::new(), Vec::new(), Vec::new(), Vec::new());
        for (contig, mut intervals) in contigs {
            intervals.sort_unstable_by_key(|(start, ..)| *start);
            groups.insert(contig.into_bytes().into(), values.len()..values.len() + intervals.len());
            for (start, end, value) in intervals {
                lows.push(start);
                highs.push(end);
                values.push(value);
            }
        }
        Self { index: IntervalIndex::new(groups, (lows, highs), false), values }
    }

    /// Begins searches on a contig, which are quick if each is near the last.
    pub(super) fn on(&self, contig: Option<&str>) -> Search<'_, T> {
        let group = contig.and_then(|contig| self.index.group(contig.as_bytes())).unwrap_or_default();
        Search { lookup: self, near: group.start, group, hits: Vec::new(), starts: 0..0, ends: 0..0 }
    }
}

pub(super) struct Search<'a, T> {
    lookup: &'a Lookup<T>,
    group: Range<usize>,
    near: usize,
    hits: Vec<u32>,
    /// The starts and the ends of the intervals for which the same is found.
    starts: Range<i64>,
    ends: Range<i64>,
}

impl<T> Search<'_, T> {
    /// Returns the values whose intervals overlap one.
    #[inline]
    pub(super) fn find(&mut self, start: i64, end: i64) -> impl Iterator<Item = &T> {
        if !self.starts.contains(&start) || !self.ends.contains(&end) {
            self.search(start, end);
        }
        self.hits.iter().filter_map(|place| self.lookup.values.get(*place as usize))
    }

    fn search(&mut self, start: i64, end: i64) {
        let index = &self.lookup.index;
        self.hits.clear();
        self.near = index.begun(&self.group, end, self.near);
        index.overlapping_back(&self.group, self.near, start, &mut self.hits, usize::MAX);
        let bounds = |place: usize| index.interval(place).filter(|_| self.group.contains(&place));
        let first_end =
            self.hits.iter().filter_map(|place| bounds(*place as usize)).map(|(_, high)| high).min();
        let [before, next] = [self.near.wrapping_sub(1), self.near]
            .map(|place| bounds(place).map(|(low, _)| low.saturating_add(1)));
        self.starts = start..first_end.unwrap_or(i64::MAX);
        self.ends = before.unwrap_or(i64::MIN)..next.unwrap_or(i64::MAX);
    }
}

/// A table for each of whose rows an operator computes some columns; the groups of a key share it.
pub(super) struct Targets {
    pub(super) rows: RecordBatch,
    /// The interval of each row; an empty one if it has none.
    pub(super) intervals: Vec<(i64, i64)>,
    pub(super) lookup: Lookup<usize>,
    _memory: MemoryReservation,
}

impl Targets {
    pub(super) fn new(batches: &[RecordBatch], memory: MemoryReservation) -> Result<Self> {
        let Some(first) = batches.first() else { return internal_err!("a second table has a batch") };
        let rows = concat_batches(first.schema_ref(), batches)?;
        memory.try_grow(rows.get_array_memory_size() + rows.num_rows() * (16 + Lookup::<usize>::BYTES))?;
        let (coordinates, mut intervals) =
            (IntervalColumns::from_batch(&rows)?, vec![(0, 0); rows.num_rows()]);
        let mut contigs = HashMap::<String, Vec<_>>::new();
        for (contig, own) in coordinates.contigs().filter_map(|(contig, rows)| Some((contig?, rows))) {
            let placed = contigs.entry(contig.to_owned()).or_default();
            for (row, interval) in own.clone().zip(intervals.get_mut(own).unwrap_or_default()) {
                *interval = coordinates.interval(row);
                placed.extend((interval.0 < interval.1).then_some((interval.0, interval.1, row)));
            }
        }
        Ok(Self { rows, intervals, lookup: Lookup::new(contigs), _memory: memory })
    }

    /// Returns its last columns, which the result shows.
    pub(super) fn shown(&self, count: usize) -> &[ArrayRef] {
        self.rows.columns().get(self.rows.num_columns().saturating_sub(count)..).unwrap_or_default()
    }
}

/// Returns the first table with a scan that reads only the regions which are set later, if no other rows matter.
pub(super) fn narrowed(
    spec: &OperatorSpec,
    rows: &Arc<dyn ExecutionPlan>,
) -> Result<Option<(Arc<dyn ExecutionPlan>, DynamicRegions)>> {
    let is_narrow = match spec.computation {
        Computation::Score(options) => options.is_by_position,
        Computation::Signal { .. } | Computation::Support { .. } => !spec.needs_all_keys(),
        _ => false,
    };
    if !is_narrow {
        return Ok(None);
    }
    let regions = DynamicRegions::default();
    let narrow = |scan: &TableScanExec, origins: [&Origin; 3]| {
        let is_stored =
            origins == [&Origin::Contig, &Origin::Stored(Field::Start), &Origin::Stored(Field::End)];
        (is_stored && !scan.is_dynamic()).then(|| scan.within(regions.clone()))
    };
    let rows = narrowed_below(rows, [1, 2, 3], plain_column, &narrow)?;
    Ok(rows.map(|rows| (rows, regions)))
}

/// Returns, by contig, the ascending and disjoint intervals that some rows cover.
pub(crate) fn positions(batches: &[RecordBatch]) -> Result<HashMap<String, Vec<(i64, i64)>>> {
    let mut hits = HashMap::<String, Vec<_>>::new();
    for batch in batches {
        let coordinates = IntervalColumns::from_batch(batch)?;
        for (contig, rows) in coordinates.contigs().filter_map(|(contig, rows)| Some((contig?, rows))) {
            let intervals = rows
                .map(|row| coordinates.interval(row))
                .filter(|(_, end)| *end > 0)
                .map(|(start, end)| (start.max(0), end));
            hits.entry(contig.to_owned()).or_default().extend(intervals);
        }
    }
    hits.values_mut().for_each(|intervals| merge_intervals(intervals, 0));
    Ok(hits)
}

/// Returns, by contig, the intervals that a row overlaps if it counts for one of the targets; those within `gap` bases
/// of each other are joined.
pub(super) fn target_intervals(
    targets: &[RecordBatch],
    gap: i64,
) -> Result<HashMap<String, Vec<(i64, i64)>>> {
    let mut contigs: HashMap<String, Vec<(i64, i64)>> = HashMap::new();
    for coordinates in targets.iter().map(IntervalColumns::from_batch) {
        let coordinates = coordinates?;
        for (contig, rows) in coordinates.contigs().filter_map(|(contig, rows)| Some((contig?, rows))) {
            let around = rows
                .map(|row| coordinates.interval(row))
                .map(|(start, end)| (start.saturating_sub(1), end.saturating_add(1)));
            contigs.entry(contig.to_owned()).or_default().extend(around);
        }
    }
    for target_intervals in contigs.values_mut() {
        merge_intervals(target_intervals, gap);
    }
    Ok(contigs)
}
