//! Aggregates, sorts and joins on coordinates use the order in which a large table is stored. They work on a short
//! interval of the genome at a time, on all cores.

mod groups;
mod join;
mod sort;
mod table_rows;

use std::sync::Arc;

use arrow::{
    array::{Array as _, AsArray as _, RecordBatch},
    compute::cast,
    datatypes::{DataType, Int64Type},
};
use datafusion::{common::Result, physical_plan::ExecutionPlan};
use genomdb_layout::block::Field;

use super::needs;
use crate::columns::Origin;

pub(crate) use join::apply as joins;

type Plan = Arc<dyn ExecutionPlan>;

/// The columns whose values have the order of the starts.
const STARTS: [Origin; 2] = [Origin::Stored(Field::Start), Origin::OneBased(Field::Start)];

/// Returns a plan whose aggregates and sorts take this shortcut, if their table has more rows than a segment.
pub(crate) fn groups_and_sorts(plan: Plan, batch_rows: usize) -> Result<Plan> {
    let rows_min = super::segments::SEGMENT_BATCHES * batch_rows;
    needs::transform(plan, |plan, needs| match groups::by_segment(plan, rows_min)? {
        Some(groups) => needs.partitioned_like(plan, groups).map(Some),
        None => sort::by_contig(plan, needs, rows_min),
    })
}

/// Returns the last row that begins a new position. Rows without a contig or a start need not be in order.
fn last_position(batch: &RecordBatch, columns: [usize; 2]) -> Result<Option<usize>> {
    let [contigs, starts] = columns.map(|column| batch.column(column));
    let (contigs, starts) = (contigs.logical_nulls(), cast(starts, &DataType::Int64)?);
    let starts = starts.as_primitive::<Int64Type>();
    let start = |row| starts.is_valid(row).then(|| starts.value(row));
    let has_contig = |row| contigs.as_ref().is_none_or(|contigs| contigs.is_valid(row));
    Ok((1..batch.num_rows())
        .rfind(|&row| has_contig(row) && start(row) > Some(1) && start(row) != start(row - 1)))
}
