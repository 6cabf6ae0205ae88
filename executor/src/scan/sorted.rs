//! Rows in order of (contig, start), of more sources than fit in memory side by side: sorted, by way of the disk.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, Int64Array, RecordBatch, UInt32Array, UInt64Array},
    datatypes::{DataType, Field, Schema, SchemaRef},
};
use datafusion::{
    common::{Result, internal_datafusion_err},
    execution::{SendableRecordBatchStream, TaskContext, memory_pool::MemoryReservation},
    physical_expr::{LexOrdering, PhysicalSortExpr, expressions::Column},
    physical_plan::stream::RecordBatchStreamAdapter,
};
use futures::{StreamExt as _, TryStreamExt as _, stream::BoxStream};
use genomdb_genome::ContigId;

use crate::sort::Sort;

/// The columns by which rows are sorted; they follow the rows' own columns.
const KEYS: [(&str, DataType); 4] = [
    ("contig", DataType::UInt32),
    ("start", DataType::Int64),
    ("source", DataType::UInt64),
    ("number", DataType::UInt64),
];

/// Rows of one block, in order.
pub(super) struct Rows {
    pub(super) batch: RecordBatch,
    /// The start of each row; -1 or NULL without a position.
    pub(super) starts: Int64Array,
    pub(super) contig: Option<ContigId>,
    pub(super) source: usize,
    /// The memory of the rows, given back when the last row has left, or the sort has the rows.
    pub(super) memory: MemoryReservation,
}

/// Sorts rows by position; those of equal positions by their sources, and then as they come.
pub(super) fn sorted(
    schema: &SchemaRef,
    rows: BoxStream<'static, Result<Rows>>,
    context: Arc<TaskContext>,
) -> Result<SendableRecordBatchStream> {
    let width = schema.fields().len();
    let keys = KEYS.map(|(name, data_type)| Arc::new(Field::new(name, data_type, false)));
    let keyed: SchemaRef =
        Arc::new(Schema::new(schema.fields().iter().cloned().chain(keys).collect::<Vec<_>>()));
    let (with_keys, mut number) = (Arc::clone(&keyed), 0);
    let rows = rows.map(move |rows| rows.and_then(|rows| with_key_columns(rows, &with_keys, &mut number)));
    let by = KEYS
        .iter()
        .enumerate()
        .map(|(place, (name, _))| PhysicalSortExpr::new_default(Arc::new(Column::new(name, width + place))));
    let order = LexOrdering::new(by).ok_or_else(|| internal_datafusion_err!("no key to sort by"))?;
    let sorted = Sort::by(order).of(rows.boxed(), keyed, context);
    let columns: Vec<usize> = (0..width).collect();
    let rows = sorted.and_then(move |batch| std::future::ready(batch.project(&columns).map_err(Into::into)));
    Ok(Box::pin(RecordBatchStreamAdapter::new(Arc::clone(schema), rows)))
}

fn with_key_columns(rows: Rows, schema: &SchemaRef, number: &mut u64) -> Result<RecordBatch> {
    let Rows { batch, starts, contig, source, memory } = rows;
    let count = batch.num_rows();
    // Rows without a contig come last, and rows without a position first.
    let contig = contig.map_or(u32::MAX, |contig| contig.0);
    let starts: Int64Array = starts.iter().map(|start| Some(start.unwrap_or(-1))).collect();
    let numbers = UInt64Array::from_iter_values(*number..*number + count as u64);
    *number += count as u64;
    let keys: [ArrayRef; 4] = [
        Arc::new(UInt32Array::from_value(contig, count)),
        Arc::new(starts),
        Arc::new(UInt64Array::from_value(source as u64, count)),
        Arc::new(numbers),
    ];
    drop(memory);
    let columns = batch.columns().iter().cloned().chain(keys).collect();
    Ok(RecordBatch::try_new(Arc::clone(schema), columns)?)
}
