//! Intervals that a number of intervals cover (COVER, FLAT, SUMMIT and HISTOGRAM of GMQL).

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use datafusion::common::Result;
use genomdb_planner::table_functions::{CoverMode, DepthOptions};

use super::{
    depth_counter::{DepthCounter, Depths},
    rows::IntervalRows,
    runs::Run,
    sweep::{Finished, Sweep},
};

pub(super) struct Cover {
    counter: DepthCounter,
    covered: CoveredIntervals,
}

impl Cover {
    pub(super) fn new(schema: SchemaRef, (min, max): (i64, i64), mode: CoverMode) -> Self {
        let covered = CoveredIntervals {
            min,
            max,
            mode,
            parts: Vec::new(),
            intervals: Vec::new(),
            rows: IntervalRows::new(schema),
        };
        Self { counter: DepthCounter::new(DepthOptions::default()), covered }
    }
}

impl Sweep for Cover {
    fn take(&mut self, batch: Option<RecordBatch>) -> Result<Finished> {
        match batch {
            Some(batch) => self.counter.take(&batch, &mut self.covered)?,
            None => {
                self.counter.end(&mut self.covered);
                self.covered.end_contig();
            }
        }
        self.covered.rows.finish()
    }
}

struct CoveredIntervals {
    min: i64,
    max: i64,
    mode: CoverMode,
    /// The interval that is not finished: neighbouring parts, each of one depth.
    parts: Vec<Run>,
    /// The intervals that may reach into it.
    intervals: Vec<(i64, i64)>,
    rows: IntervalRows,
}

impl Depths for CoveredIntervals {
    fn contig(&mut self, name: &str) {
        self.end_contig();
        self.rows.set_contig(name);
    }

    fn row(&mut self, start: i64, end: i64) {
        if self.mode == CoverMode::Flat {
            self.intervals.push((start, end));
        }
    }

    fn run(&mut self, run: Run) {
        let is_next = self.parts.last().is_none_or(|last| last.end == run.start);
        let is_covered = self.min <= run.depth && run.depth <= self.max;
        if !is_next || !is_covered {
            self.end_interval();
        }
        if is_covered {
            self.parts.push(run);
        } else {
            self.intervals.retain(|interval| interval.1 > run.start);
        }
    }
}

impl CoveredIntervals {
    fn end_contig(&mut self) {
        self.end_interval();
        self.intervals.clear();
    }

    fn end_interval(&mut self) {
        let (Some(first), Some(last)) = (self.parts.first(), self.parts.last()) else { return };
        let (start, end) = (first.start, last.end);
        let highest = self.parts.iter().map(|part| part.depth).max().unwrap_or_default();
        match self.mode {
            CoverMode::Cover => self.rows.push(start, end, highest),
            CoverMode::Flat => {
                self.intervals.retain(|interval| interval.1 > start);
                let within = || self.intervals.iter().filter(|interval| interval.0 < end);
                let (from, to) =
                    (within().map(|interval| interval.0).min(), within().map(|interval| interval.1).max());
                self.rows.push(from.unwrap_or(start), to.unwrap_or(end), highest);
            }
            CoverMode::Histogram => {
                self.parts.iter().for_each(|part| self.rows.push(part.start, part.end, part.depth));
            }
            CoverMode::Summit => {
                let depths: Vec<i64> = self.parts.iter().map(|part| part.depth).collect();
                let depth =
                    |place: Option<usize>| place.and_then(|place| depths.get(place)).copied().unwrap_or(0);
                for (place, part) in self.parts.iter().enumerate() {
                    if depth(place.checked_sub(1)) < part.depth && depth(Some(place + 1)) < part.depth {
                        self.rows.push(part.start, part.end, part.depth);
                    }
                }
            }
        }
        self.parts.clear();
    }
}
