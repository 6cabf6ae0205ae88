//! Leaves one row of a change's query for each row of its table: `UPDATE … FROM` has one for each match.

use arrow::{
    array::{Array as _, AsArray as _, BooleanArray, RecordBatch},
    compute::filter_record_batch,
    datatypes::UInt64Type,
};
use datafusion::{common::internal_datafusion_err, error::DataFusionError};

use crate::QueryError;

pub(super) struct Matches {
    /// The number of the table's columns, which the new values follow.
    width: usize,
    /// The position of the last row, and its batch.
    last: Option<(u64, RecordBatch)>,
}

impl Matches {
    pub(super) const fn after(width: usize) -> Self {
        Self { width, last: None }
    }

    /// Removes the rows that repeat the position of the one before, unless they give it other values.
    pub(super) fn first_of_each(&mut self, batch: RecordBatch) -> Result<RecordBatch, QueryError> {
        // EDIT-1: the rows are divided among the sources by their order.
        let disorder = || QueryError::from(internal_datafusion_err!("the rows of a change are out of order"));
        let positions = batch
            .columns()
            .last()
            .and_then(|column| column.as_primitive_opt::<UInt64Type>())
            .ok_or_else(disorder)?;
        let values = |rows: &RecordBatch, row| {
            Vec::from_iter(
                rows.columns().iter().skip(self.width).map(|column| column.slice(row, 1).to_data()),
            )
        };
        let mut before = self.last.as_ref().map(|(position, rows)| (*position, rows, rows.num_rows() - 1));
        let mut is_first = Vec::with_capacity(batch.num_rows());
        for (row, position) in positions.values().iter().copied().enumerate() {
            is_first.push(match before.replace((position, &batch, row)) {
                Some((earlier, ..)) if earlier > position => return Err(disorder()),
                Some((earlier, rows, same)) if earlier == position => {
                    if values(rows, same) != values(&batch, row) {
                        let hint = "give FROM one row for each, as with GROUP BY or DISTINCT ON";
                        return Err(QueryError::invalid(
                            "several rows of FROM give one row different values",
                        )
                        .with_hint(hint));
                    }
                    false
                }
                _ => true,
            });
        }
        if let Some(position) = positions.values().last() {
            self.last = Some((*position, batch.clone()));
        }
        Ok(filter_record_batch(&batch, &BooleanArray::from(is_first)).map_err(DataFusionError::from)?)
    }
}
