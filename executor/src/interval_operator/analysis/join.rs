//! `join_multiallelic(t)`: the records of a file at one position become one record.

mod columns;
mod groups;

use std::{ops::Range, sync::Arc};

use arrow::{
    array::RecordBatch,
    compute::concat_batches,
    datatypes::{DataType, SchemaRef},
};
use datafusion::common::Result;
use genomdb_genome::variant::Section;
use genomdb_planner::{Warnings, alleles::FieldRules, table_functions::JoinOptions};

use self::{columns::Joined, groups::groups};
use super::columns as own_columns;
use crate::{
    interval_operator::{IntervalColumns, Staged, Task},
    resources::reactor::off_the_reactor,
};

/// Cuts its rows between positions, so that tasks can join them side by side.
pub(crate) struct Join {
    shared: Arc<Shared>,
    /// The rows of the last position so far, which the next batch may continue, and that position.
    pending: Vec<RecordBatch>,
    position: Option<(String, i64)>,
}

struct Shared {
    schema: SchemaRef,
    is_mixed: bool,
    /// Of INFO and of FORMAT.
    rules: [FieldRules; 2],
    warnings: Warnings,
}

/// A contig and a start.
type Position<'a> = (&'a str, i64);

/// Returns the rows of each position, with its contig and start. A row without a position is alone.
fn positions(coordinates: &IntervalColumns) -> Vec<(Option<Position<'_>>, Range<usize>)> {
    let mut positions = Vec::<(_, Range<usize>)>::new();
    for (contig, rows) in coordinates.contigs() {
        for row in rows {
            let position = contig.map(|contig| (contig, coordinates.interval(row).0));
            match positions.last_mut() {
                Some((last, rows)) if position.is_some() && *last == position => rows.end += 1,
                _ => positions.push((position, row..row + 1)),
            }
        }
    }
    positions
}

impl Join {
    pub(crate) fn new(schema: SchemaRef, options: &JoinOptions, warnings: Warnings) -> Result<Self> {
        let [info, format] = &options.definitions;
        let rules = [
            off_the_reactor(|| info.rules(Section::Info))?,
            off_the_reactor(|| format.rules(Section::Format))?,
        ];
        let shared = Arc::new(Shared { schema, is_mixed: options.is_mixed, rules, warnings });
        Ok(Self { shared, pending: Vec::new(), position: None })
    }

    /// Returns the task for some batches that have all rows of their positions.
    fn task(&self, batches: Vec<RecordBatch>) -> Option<Task> {
        let (shared, schema) =
            (Arc::clone(&self.shared), batches.iter().find(|own| own.num_rows() > 0)?.schema());
        Some(Box::new(move || match &batches[..] {
            [only] => shared.joined(only),
            several => shared.joined(&concat_batches(&schema, several)?),
        }))
    }
}

impl Staged for Join {
    fn take(&mut self, batch: Option<RecordBatch>) -> Result<Vec<Task>> {
        let Some(batch) = batch else {
            let last = std::mem::take(&mut self.pending);
            return Ok(Vec::from_iter(self.task(last)));
        };
        let coordinates = IntervalColumns::from_batch(&batch)?;
        let positions = positions(&coordinates);
        let known = self.position.as_ref().map(|(contig, start)| (contig.as_str(), *start));
        let (Some((first, head)), Some((last, tail))) = (positions.first(), positions.last()) else {
            return Ok(Vec::new());
        };
        let continued = if first.is_some() && *first == known { head.end } else { 0 };
        self.pending.extend((continued > 0).then(|| batch.slice(0, continued)));
        if continued == batch.num_rows() {
            return Ok(Vec::new());
        }
        let earlier = std::mem::replace(&mut self.pending, vec![batch.slice(tail.start, tail.len())]);
        self.position = last.map(|(contig, start)| (contig.to_owned(), start));
        let between = batch.slice(continued, tail.start - continued);
        Ok(self.task(earlier).into_iter().chain(self.task(vec![between])).collect())
    }

    fn overlaps(&self) -> bool {
        true
    }
}

impl Shared {
    fn joined(&self, batch: &RecordBatch) -> Result<RecordBatch> {
        let ([.., numbers, references, alternatives, sources], shown) = own_columns::<8>(batch)?;
        let coordinates = IntervalColumns::from_batch(batch)?;
        let records = groups::Records::new(&coordinates, [numbers, references, alternatives, sources])?;
        let (rows, groups) =
            groups(&records, positions(&coordinates).into_iter().map(|(_, rows)| rows), self.is_mixed);
        let has_maps = self
            .schema
            .field_with_name("genotypes")
            .is_ok_and(|own| matches!(own.data_type(), DataType::Map(..)));
        let joined = Joined::new(&rows, &groups, (&self.rules, &self.warnings), has_maps);
        let columns =
            self.schema.fields().iter().zip(shown).map(|(field, column)| joined.column(field.name(), column));
        let options = arrow::array::RecordBatchOptions::new().with_row_count(Some(rows.len()));
        Ok(RecordBatch::try_new_with_options(
            Arc::clone(&self.schema),
            columns.collect::<Result<_>>()?,
            &options,
        )?)
    }
}
