//! Rows numbered by the group in which `merge` would join them.

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, Int64Array, RecordBatch},
    datatypes::SchemaRef,
};
use datafusion::common::Result;
use genomdb_planner::table_functions::COORDINATE_COLUMNS;

use super::{
    interval_columns::{IntervalColumns, text},
    sweep::{Finished, Sweep},
};

/// The last group of a strand.
struct Group {
    strand: Option<String>,
    end: i64,
    number: i64,
}

pub(super) struct Cluster {
    schema: SchemaRef,
    distance: i64,
    by_strand: bool,
    contig: Option<String>,
    open: Vec<Group>,
    /// The number of groups so far.
    count: i64,
}

impl Cluster {
    pub(super) fn new(schema: SchemaRef, distance: i64, by_strand: bool) -> Self {
        Self { schema, distance, by_strand, contig: None, open: Vec::new(), count: 0 }
    }

    /// Returns the number of a row's group.
    fn number(&mut self, (start, end): (i64, i64), strand: Option<&str>) -> i64 {
        let open = self.open.iter_mut().find(|group| group.strand.as_deref() == strand);
        match open {
            Some(group) if start <= group.end.saturating_add(self.distance) => {
                group.end = group.end.max(end);
                group.number
            }
            open => {
                self.count += 1;
                let group = Group { strand: strand.map(str::to_owned), end, number: self.count };
                match open {
                    Some(last) => *last = group,
                    None => self.open.push(group),
                }
                self.count
            }
        }
    }
}

impl Sweep for Cluster {
    fn take(&mut self, batch: Option<RecordBatch>) -> Result<Finished> {
        let Some(batch) = batch else { return Ok(Box::new(std::iter::empty())) };
        let coordinates = IntervalColumns::from_batch(&batch)?;
        let strands = self.by_strand.then(|| text(&batch, COORDINATE_COLUMNS.len())).transpose()?;
        let mut numbers: Vec<Option<i64>> = Vec::with_capacity(batch.num_rows());
        for (contig, range) in coordinates.contigs() {
            let Some(contig) = contig else {
                numbers.extend(range.map(|_| None));
                continue;
            };
            if self.contig.as_deref() != Some(contig) {
                self.open.clear();
                self.contig = Some(contig.to_owned());
            }
            for row in range {
                let strand = strands.as_ref().filter(|strands| strands.is_valid(row));
                numbers.push(Some(
                    self.number(coordinates.interval(row), strand.map(|strands| strands.value(row))),
                ));
            }
        }
        let own = COORDINATE_COLUMNS.len() + usize::from(self.by_strand);
        let mut columns: Vec<ArrayRef> = batch.columns().iter().skip(own).cloned().collect();
        // The number may be a column that nobody reads, but it is the last one.
        columns.push(Arc::new(Int64Array::from(numbers)));
        let batch = RecordBatch::try_new(Arc::clone(&self.schema), columns)?;
        Ok(Box::new(std::iter::once(Ok(batch))))
    }
}
