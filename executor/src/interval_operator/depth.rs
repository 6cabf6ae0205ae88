//! The depth of each base, neighbouring bases of one depth together.

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use datafusion::common::Result;
use genomdb_planner::table_functions::{DepthOptions, SortedIntervals};

use super::{
    depth_counter::{DepthCounter, Depths},
    rows::IntervalRows,
    runs::Run,
    sweep::{Finished, Sweep},
};

pub(super) struct Depth {
    counter: DepthCounter,
    rows: DepthRows,
}

impl Depth {
    pub(super) fn new(schema: SchemaRef, options: DepthOptions) -> Self {
        let at = options.within.as_ref().and_then(|intervals| intervals.first()).map_or(0, |first| first.1);
        let rows = DepthRows {
            within: options.within.clone(),
            zeros: options.zeros,
            contig: String::new(),
            interval: 0,
            at,
            rows: IntervalRows::new(schema),
        };
        Self { counter: DepthCounter::new(options), rows }
    }
}

impl Sweep for Depth {
    fn take(&mut self, batch: Option<RecordBatch>) -> Result<Finished> {
        match batch {
            Some(batch) => self.counter.take(&batch, &mut self.rows)?,
            None => {
                self.counter.end(&mut self.rows);
                self.rows.end();
            }
        }
        self.rows.rows.finish()
    }
}

/// The rows of the result, cut to the intervals that are requested.
struct DepthRows {
    within: Option<SortedIntervals>,
    zeros: bool,
    contig: String,
    /// The index of the interval that is being written.
    interval: usize,
    /// The end of what is written of it.
    at: i64,
    rows: IntervalRows,
}

impl Depths for DepthRows {
    fn contig(&mut self, name: &str) {
        name.clone_into(&mut self.contig);
        self.rows.set_contig(name);
    }

    fn row(&mut self, _: i64, _: i64) {}

    #[inline]
    fn run(&mut self, run: Run) {
        match self.within {
            None => self.rows.push(run.start, run.end, run.depth),
            Some(_) => self.write(run),
        }
    }
}

impl DepthRows {
    /// Writes the part of a run that is in an interval.
    #[inline(never)]
    fn write(&mut self, run: Run) {
        let Some(intervals) = &self.within.clone() else { return };
        let rest = intervals.get(self.interval..).unwrap_or_default();
        // A contig has one interval; those before it have no more reads.
        let Some(skipped) = rest.iter().position(|interval| interval.0 == self.contig) else { return };
        (0..skipped).for_each(|_| self.end_interval(intervals));
        let Some((contig, start, end)) = intervals.get(self.interval) else { return };
        let (from, to) = (run.start.max(*start), run.end.min(*end));
        if from < to {
            self.rows.set_contig(contig);
            self.fill(from);
            self.rows.push(from, to, run.depth);
            self.at = to;
        }
    }

    /// Writes bases without a read.
    fn fill(&mut self, to: i64) {
        if self.zeros && self.at < to {
            self.rows.push(self.at, to, 0);
        }
    }

    fn end_interval(&mut self, intervals: &SortedIntervals) {
        if let Some((contig, _, end)) = intervals.get(self.interval) {
            self.rows.set_contig(contig);
            self.fill(*end);
        }
        self.interval += 1;
        self.at = intervals.get(self.interval).map_or(0, |next| next.1);
    }

    fn end(&mut self) {
        if let Some(intervals) = self.within.clone() {
            (self.interval..intervals.len()).for_each(|_| self.end_interval(&intervals));
        }
    }
}
