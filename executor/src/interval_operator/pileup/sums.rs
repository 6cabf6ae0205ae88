//! Adds up the pileups of consecutive slices of reads, where they overlap.

use arrow::{
    array::{AsArray as _, RecordBatch},
    datatypes::Int64Type,
};
use datafusion::common::Result;
use genomdb_planner::table_functions::PILEUP_COLUMNS;

use super::positions;

/// The pileup of some reads of one contig.
pub(super) struct Counted {
    pub(super) contig: String,
    /// The start of the first read; no later slice has a position before it.
    pub(super) from: i64,
    pub(super) rows: RecordBatch,
}

/// The positions that later slices may have, too.
#[derive(Default)]
pub(super) struct Sums {
    contig: String,
    /// In the order of their positions.
    waiting: Vec<RecordBatch>,
}

fn numbers(rows: &RecordBatch, column: usize) -> &[i64] {
    rows.column(column).as_primitive::<Int64Type>().values()
}

/// Returns the rows before a position, and the others.
fn split(rows: &RecordBatch, position: i64) -> (RecordBatch, RecordBatch) {
    let count = numbers(rows, 1).partition_point(|start| *start < position);
    (rows.slice(0, count), rows.slice(count, rows.num_rows() - count))
}

impl Sums {
    /// Takes the next slice; returns the rows that are finished.
    pub(super) fn add(&mut self, Counted { contig, from, rows }: Counted) -> Result<Vec<RecordBatch>> {
        let from = if contig == self.contig { from } else { i64::MAX };
        let (finished, mut shared): (Vec<_>, Vec<_>) =
            self.finish().iter().map(|rows| split(rows, from)).unzip();
        let last = shared.iter().filter_map(|rows| numbers(rows, 1).last()).max();
        let (first, rest) = split(&rows, last.map_or(i64::MIN, |last| last + 1));
        shared.push(first);
        let mut starts: Vec<i64> = shared.iter().flat_map(|rows| numbers(rows, 1)).copied().collect();
        // A stable sort merges the two ascending runs.
        starts.sort();
        starts.dedup();
        let mut sums: [_; PILEUP_COLUMNS.len()] = std::array::from_fn(|_| vec![0; starts.len()]);
        for rows in &shared {
            let mut all = starts.iter().enumerate();
            let indexes =
                numbers(rows, 1).iter().filter_map(|own| Some(all.find(|(_, start)| *start == own)?.0));
            let indexes: Vec<usize> = indexes.collect();
            for (sums, column) in sums.iter_mut().zip(3..) {
                for (index, count) in indexes.iter().zip(numbers(rows, column)) {
                    sums.get_mut(*index).into_iter().for_each(|sum| *sum += count);
                }
            }
        }
        self.waiting = vec![positions(&rows.schema(), &contig, starts, sums)?, rest];
        self.contig = contig;
        Ok(finished)
    }

    /// Returns the rows that are left.
    pub(super) fn finish(&mut self) -> Vec<RecordBatch> {
        std::mem::take(&mut self.waiting)
    }
}
