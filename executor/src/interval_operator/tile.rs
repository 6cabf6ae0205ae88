//! Rows cut into windows.

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use datafusion::common::Result;
use genomdb_planner::table_functions::COORDINATE_COLUMNS;

use super::{
    interval_columns::IntervalColumns,
    pieces::Pieces,
    sweep::{Each, Finished},
};

/// The windows that are made at a time: a contig may have any number.
const WINDOWS: usize = 8192;

pub(super) struct Tile {
    schema: SchemaRef,
    size: i64,
    step: i64,
}

impl Tile {
    pub(super) const fn new(schema: SchemaRef, size: i64, step: i64) -> Self {
        Self { schema, size, step }
    }
}

impl Each for Tile {
    fn rows(&self, batch: &RecordBatch) -> Result<Finished> {
        let (batch, coordinates) = (batch.clone(), IntervalColumns::from_batch(batch)?);
        let placed =
            coordinates.contigs().flat_map(|(contig, range)| range.map(move |row| (contig.is_some(), row)));
        let intervals: Vec<_> =
            placed.map(|(placed, row)| placed.then(|| coordinates.interval(row))).collect();
        let (schema, size, step) = (self.schema.clone(), self.size, self.step);
        let mut windows = intervals.into_iter().enumerate().flat_map(move |(row, interval)| {
            let (start, end) = interval.unwrap_or_default();
            let starts = std::iter::successors(Some(start), move |start| start.checked_add(step));
            let starts = starts.take_while(move |start| *start < end);
            let windows = starts.map(move |start| Some((start, end.min(start.saturating_add(size)))));
            // A row without coordinates or without a base has no windows, and stays as it is.
            let whole = (start >= end).then_some(interval);
            windows.chain(whole).map(move |window| (row, window))
        });
        Ok(Box::new(std::iter::from_fn(move || {
            let mut pieces = Pieces::default();
            windows.by_ref().take(WINDOWS).for_each(|(row, window)| pieces.push(row, window));
            (!pieces.rows.is_empty()).then(|| pieces.finish(&batch, COORDINATE_COLUMNS.len(), &schema))
        })))
    }
}
