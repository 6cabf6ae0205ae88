//! Rows that an interval join shows on their own, not with a match.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, BooleanArray, Int64Array, RecordBatch, UInt32Array, new_null_array},
    datatypes::DataType,
};
use datafusion::common::Result;

use super::{Column, IntervalJoinExec, kind::Alone};

impl IntervalJoinExec {
    /// Returns the rows of one side that are shown on their own, of some rows and their numbers of matches. `take`
    /// gives the columns of this side; those of the other side are NULL.
    pub(super) fn alone(
        &self,
        shown: Alone,
        rows: impl Iterator<Item = (u32, u64)>,
        take: impl Fn(Column, &UInt32Array) -> Option<Result<ArrayRef>>,
    ) -> Result<Option<RecordBatch>> {
        let (rows, match_counts): (Vec<u32>, Vec<u64>) =
            rows.filter(|(_, match_counts)| shown.shows(*match_counts > 0)).unzip();
        if rows.is_empty() {
            return Ok(None);
        }
        let rows = UInt32Array::from(rows);
        let column = |column: Column, data_type: &DataType| match column {
            Column::Build(_) | Column::Probe(_) => {
                take(column, &rows).unwrap_or_else(|| Ok(new_null_array(data_type, rows.len())))
            }
            Column::HasMatch => {
                let marks = match_counts.iter().map(|match_counts| Some(*match_counts > 0));
                Ok(Arc::new(marks.collect::<BooleanArray>()) as ArrayRef)
            }
            Column::MatchCount => Ok(numbers(match_counts.iter().copied())),
            Column::Rows => Ok(numbers(match_counts.iter().map(|match_counts| (*match_counts).max(1)))),
        };
        self.rows(rows.len(), column).map(Some)
    }
}

fn numbers(numbers: impl Iterator<Item = u64>) -> ArrayRef {
    Arc::new(numbers.map(|number| i64::try_from(number).unwrap_or(i64::MAX)).collect::<Int64Array>())
}
