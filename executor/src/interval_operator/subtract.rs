//! The parts of rows that no interval of another table covers.

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use datafusion::{common::Result, execution::memory_pool::MemoryReservation};
use genomdb_planner::table_functions::COORDINATE_COLUMNS;

use super::{
    by_contig::{ByContig, Stranded},
    pieces::Pieces,
    sweep::{Finished, Sweep},
};

/// Intervals of one contig that are taken away: sorted, and none touches the next.
type Covered = Vec<(i64, i64)>;

pub(super) struct Subtract {
    schema: SchemaRef,
    by_strand: bool,
    covered: ByContig<Covered>,
    _memory: MemoryReservation,
}

impl Subtract {
    pub(super) fn new(
        schema: SchemaRef,
        by_strand: bool,
        other: &[RecordBatch],
        memory: MemoryReservation,
    ) -> Result<Self> {
        let mut covered = ByContig::<Covered>::new();
        for batch in other {
            memory.try_grow(batch.num_rows() * size_of::<(i64, i64)>())?;
            let coordinates = Stranded::from_batch(batch, by_strand)?;
            for (key, rows) in coordinates.runs().filter_map(|(key, rows)| Some((key?, rows))) {
                covered.change(key, |intervals| intervals.extend(rows.map(|row| coordinates.interval(row))));
            }
        }
        let covered = covered.map(joined);
        Ok(Self { schema, by_strand, covered, _memory: memory })
    }
}

/// Sorts intervals, and joins those that touch.
fn joined(mut intervals: Covered) -> Covered {
    intervals.retain(|(start, end)| start < end);
    intervals.sort_unstable();
    intervals.dedup_by(|next, last| {
        let touches = next.0 <= last.1;
        if touches {
            last.1 = last.1.max(next.1);
        }
        touches
    });
    intervals
}

impl Sweep for Subtract {
    fn take(&mut self, batch: Option<RecordBatch>) -> Result<Finished> {
        let Some(batch) = batch else { return Ok(Box::new(std::iter::empty())) };
        let (coordinates, mut pieces) = (Stranded::from_batch(&batch, self.by_strand)?, Pieces::default());
        for (key, rows) in coordinates.runs() {
            let Some(key) = key else {
                rows.for_each(|row| pieces.push(row, None));
                continue;
            };
            let covered = self.covered.get(key).map(Vec::as_slice).unwrap_or_default();
            rows.for_each(|row| {
                left(coordinates.interval(row), covered, &mut |piece| pieces.push(row, Some(piece)))
            });
        }
        let own = COORDINATE_COLUMNS.len() + usize::from(self.by_strand);
        Ok(Box::new(std::iter::once(pieces.finish(&batch, own, &self.schema))))
    }
}

/// Calls `piece` with what is left of an interval.
fn left((start, end): (i64, i64), covered: &[(i64, i64)], piece: &mut impl FnMut((i64, i64))) {
    let first = covered.partition_point(|interval| interval.1 <= start);
    let over = covered.get(first..).unwrap_or_default().iter().take_while(|interval| interval.0 < end);
    let mut from = start;
    let mut is_touched = false;
    for interval in over {
        is_touched = true;
        if from < interval.0 {
            piece((from, interval.0));
        }
        from = interval.1;
    }
    if from < end || !is_touched {
        piece((from, end));
    }
}
