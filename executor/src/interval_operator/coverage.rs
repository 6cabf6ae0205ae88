//! The rows over each interval of another table, and the depth of its bases.

use std::{collections::HashMap, ops::Range, sync::Arc};

use arrow::{
    array::{ArrayRef, Float64Array, Int64Array, RecordBatch},
    compute::concat,
    datatypes::SchemaRef,
};
use datafusion::{common::Result, execution::memory_pool::MemoryReservation};
use genomdb_planner::table_functions::{COORDINATE_COLUMNS, DepthOptions};

use super::{
    depth_counter::{DepthCounter, Depths, aligned},
    interval_columns::IntervalColumns,
    runs::Run,
    sweep::{Finished, Sweep},
};

/// The columns that are added to those of the intervals, thresholds aside.
const ADDED_COLUMNS: usize = 6;

pub(super) struct Coverage {
    counter: DepthCounter,
    targets: Targets,
    schema: SchemaRef,
    /// The columns of the intervals.
    columns: Vec<ArrayRef>,
    _memory: MemoryReservation,
}

impl Coverage {
    pub(super) fn new(
        schema: SchemaRef,
        depth: DepthOptions,
        thresholds: &[i64],
        intervals: &[RecordBatch],
        memory: MemoryReservation,
    ) -> Result<Self> {
        let rows: usize = intervals.iter().map(RecordBatch::num_rows).sum();
        memory.try_grow(rows * (size_of::<Target>() + size_of::<Sums>() + size_of_val(thresholds)))?;
        let shown = schema.fields().len() - ADDED_COLUMNS - thresholds.len();
        let columns = (0..shown).map(|column| {
            let parts =
                intervals.iter().map(|batch| batch.column(COORDINATE_COLUMNS.len() + column).as_ref());
            let parts: Vec<_> = parts.collect();
            match parts.as_slice() {
                [] => Ok(arrow::array::new_empty_array(schema.field(column).data_type())),
                parts => Ok(concat(parts)?),
            }
        });
        let columns = columns.collect::<Result<_>>()?;
        let targets = Targets::new(intervals, thresholds)?;
        Ok(Self { counter: DepthCounter::new(depth), targets, schema, columns, _memory: memory })
    }
}

impl Sweep for Coverage {
    fn take(&mut self, batch: Option<RecordBatch>) -> Result<Finished> {
        if let Some(batch) = batch {
            self.counter.take(&batch, &mut self.targets)?;
            return Ok(Box::new(std::iter::empty()));
        }
        self.counter.end(&mut self.targets);
        let mut columns = std::mem::take(&mut self.columns);
        columns.extend(self.targets.columns());
        let batch = RecordBatch::try_new(Arc::clone(&self.schema), columns)?;
        Ok(Box::new(std::iter::once(Ok(batch))))
    }
}

/// An interval of the second table.
#[derive(Clone, Copy)]
struct Target {
    start: i64,
    end: i64,
    row: usize,
}

/// The sums of one interval.
#[derive(Clone, Copy)]
struct Sums {
    rows: i64,
    covered: i64,
    depth: i64,
    min: i64,
    max: i64,
}

impl Default for Sums {
    fn default() -> Self {
        Self { rows: 0, covered: 0, depth: 0, min: i64::MAX, max: 0 }
    }
}

impl Sums {
    fn cover(&mut self, bases: i64, depth: i64) {
        self.add(&Self { rows: 0, covered: bases, depth: bases * depth, min: depth, max: depth });
    }

    fn add(&mut self, other: &Self) {
        self.rows += other.rows;
        self.covered += other.covered;
        self.depth += other.depth;
        self.min = self.min.min(other.min);
        self.max = self.max.max(other.max);
    }
}

struct Targets {
    /// The intervals of each contig, by their starts.
    contigs: HashMap<String, Vec<Target>>,
    /// The intervals of the present contig.
    present: Vec<Target>,
    /// The intervals near the present row, and near the present run.
    near_row: Near,
    near_run: Near,
    /// The bases of each interval.
    bases: Vec<i64>,
    sums: Vec<Sums>,
    thresholds: Vec<i64>,
    /// For each threshold, the bases of each interval that reach it.
    active: Vec<Vec<i64>>,
}

/// The intervals that have begun and may not have ended, with what is new of their sums.
#[derive(Default)]
struct Near {
    next: usize,
    begun: Vec<(Target, Sums)>,
    /// The first end of those that have begun.
    first_end: i64,
    /// The ends of intervals that reach all those intervals, and no further one.
    same_for: Range<i64>,
    /// Sums that are new to each of them: most intervals pass no start or end, and are added up once for all.
    shared: Sums,
}

impl Near {
    /// Calls `found` with the intervals that overlap an interval. Intervals come in the order of their starts.
    #[inline(never)]
    fn overlapping(
        &mut self,
        (targets, sums): (&[Target], &mut [Sums]),
        (start, end): (i64, i64),
        found: &mut impl FnMut(&Target, &mut Sums),
    ) {
        self.share();
        while let Some(target) = targets.get(self.next).filter(|target| target.start < end) {
            self.begun.push((*target, Sums::default()));
            self.next += 1;
            self.first_end = i64::MIN;
        }
        if self.first_end <= start {
            self.end(start, sums);
        }
        for (target, sums) in self.begun.iter_mut().filter(|(target, _)| target.start < end) {
            found(target, sums);
        }
        let last = self.begun.last().map_or(i64::MIN, |(target, _)| target.start + 1);
        self.same_for = last..targets.get(self.next).map_or(i64::MAX, |target| target.start);
    }

    fn share(&mut self) {
        let shared = std::mem::take(&mut self.shared);
        self.begun.iter_mut().for_each(|(_, sums)| sums.add(&shared));
    }

    /// Leaves out the intervals that end before a position, and adds up their sums.
    fn end(&mut self, position: i64, all: &mut [Sums]) {
        self.begun.retain(|(target, sums)| {
            let goes_on = target.end > position;
            if !goes_on && let Some(all) = all.get_mut(target.row) {
                all.add(sums);
            }
            goes_on
        });
        self.first_end = self.begun.iter().map(|(target, _)| target.end).min().unwrap_or(i64::MAX);
    }
}

impl Targets {
    fn new(intervals: &[RecordBatch], thresholds: &[i64]) -> Result<Self> {
        let (mut contigs, mut bases) = (HashMap::<String, Vec<Target>>::new(), Vec::new());
        for batch in intervals {
            let (coordinates, first) = (IntervalColumns::from_batch(batch)?, bases.len());
            bases.resize(first + batch.num_rows(), 0);
            for (contig, range) in coordinates.contigs() {
                let Some(contig) = contig else { continue };
                let targets = range.map(|row| {
                    let (start, end) = coordinates.interval(row);
                    Target { start, end, row: first + row }
                });
                let list = contigs.entry(contig.to_owned()).or_default();
                list.extend(targets);
            }
        }
        for target in contigs.values().flatten() {
            if let Some(bases) = bases.get_mut(target.row) {
                *bases = target.end - target.start;
            }
        }
        contigs.values_mut().for_each(|targets| targets.sort_by_key(|target| target.start));
        Ok(Self {
            contigs,
            present: Vec::new(),
            near_row: Near::default(),
            near_run: Near::default(),
            active: vec![vec![0; bases.len()]; thresholds.len()],
            sums: vec![Sums::default(); bases.len()],
            bases,
            thresholds: thresholds.to_vec(),
        })
    }

    /// Adds up the sums of the present contig.
    fn end_contig(&mut self) {
        for mut near in [&mut self.near_row, &mut self.near_run].map(std::mem::take) {
            near.share();
            near.end(i64::MAX, &mut self.sums);
        }
    }

    fn columns(&mut self) -> Vec<ArrayRef> {
        self.end_contig();
        let all = || self.sums.iter().zip(self.bases.iter().copied());
        let numbers = |value: fn((&Sums, i64)) -> i64| {
            Arc::new(Int64Array::from_iter_values(all().map(value))) as ArrayRef
        };
        let shares = |value: fn(&Sums) -> i64| {
            let share = |(sums, bases): (&Sums, i64)| (bases > 0).then(|| value(sums) as f64 / bases as f64);
            Arc::new(all().map(share).collect::<Float64Array>()) as ArrayRef
        };
        let mut columns = vec![
            numbers(|(sums, _)| sums.rows),
            numbers(|(sums, _)| sums.covered),
            shares(|sums| sums.covered),
            shares(|sums| sums.depth),
            numbers(|(sums, bases)| if sums.covered < bases || bases == 0 { 0 } else { sums.min }),
            numbers(|(sums, _)| sums.max),
        ];
        for (bases, least) in std::mem::take(&mut self.active).into_iter().zip(&self.thresholds) {
            // Uncovered bases are in no run, but they reach a threshold of 0.
            columns.push(Arc::new(Int64Array::from(if *least > 0 { bases } else { self.bases.clone() })));
        }
        columns
    }
}

impl Depths for Targets {
    fn contig(&mut self, name: &str) {
        self.end_contig();
        self.present = self.contigs.remove(name).unwrap_or_default();
    }

    #[inline]
    fn row(&mut self, start: i64, end: i64) {
        if start < self.near_row.first_end && self.near_row.same_for.contains(&end) {
            self.near_row.shared.rows += 1;
            return;
        }
        let targets = (self.present.as_slice(), self.sums.as_mut_slice());
        self.near_row.overlapping(targets, (start, end), &mut |_, sums| sums.rows += 1);
    }

    #[inline]
    fn read(&mut self, start: i64, end: i64, cigar: &str) -> Result<()> {
        if !cigar.bytes().any(|operation| operation == b'N') {
            self.row(start, end);
            return Ok(());
        }
        let mut exons = Vec::new();
        aligned(cigar, start, true, &mut |from, to| exons.push((from, to)))?;
        let targets = (self.present.as_slice(), self.sums.as_mut_slice());
        self.near_row.overlapping(targets, (start, end), &mut |target, sums| {
            sums.rows += i64::from(exons.iter().any(|&(from, to)| from < target.end && target.start < to));
        });
        Ok(())
    }

    #[inline]
    fn run(&mut self, run: Run) {
        // Runs do not overlap, so the intervals that have begun start before this one.
        let near = &mut self.near_run;
        if run.end <= near.first_end && near.same_for.contains(&run.end) && self.thresholds.is_empty() {
            return near.shared.cover(run.end - run.start, run.depth);
        }
        let (active, thresholds) = (&mut self.active, &self.thresholds);
        let targets = (self.present.as_slice(), self.sums.as_mut_slice());
        self.near_run.overlapping(targets, (run.start, run.end), &mut |target, sums| {
            let bases = run.end.min(target.end) - run.start.max(target.start);
            sums.cover(bases, run.depth);
            for (bases_of, _) in active.iter_mut().zip(thresholds).filter(|(_, least)| **least <= run.depth) {
                bases_of.get_mut(target.row).into_iter().for_each(|sum| *sum += bases);
            }
        });
    }
}
