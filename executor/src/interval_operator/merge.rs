//! Intervals joined with those that they overlap or nearly touch.

use arrow::{
    array::{Array, RecordBatch},
    datatypes::SchemaRef,
};
use datafusion::common::Result;
use genomdb_planner::table_functions::COORDINATE_COLUMNS;

use super::{
    interval_columns::{IntervalColumns, text},
    rows::IntervalRows,
    sweep::{Finished, Sweep},
};

/// Intervals of one strand that are joined so far.
struct Group {
    strand: Option<String>,
    start: i64,
    end: i64,
    count: i64,
}

pub(super) struct Merge {
    distance: i64,
    by_strand: bool,
    contig: Option<String>,
    /// One group for each strand.
    open: Vec<Group>,
    /// Groups that wait for an open one which starts before them.
    closed: Vec<Group>,
    rows: IntervalRows,
}

impl Merge {
    pub(super) fn new(schema: SchemaRef, distance: i64, by_strand: bool) -> Self {
        let rows = IntervalRows::new(schema);
        Self { distance, by_strand, contig: None, open: Vec::new(), closed: Vec::new(), rows }
    }

    fn add(&mut self, (start, end): (i64, i64), strand: Option<&str>) {
        let open = self.open.iter_mut().find(|group| group.strand.as_deref() == strand);
        if let Some(group) = open {
            if start <= group.end.saturating_add(self.distance) {
                group.end = group.end.max(end);
                group.count += 1;
                return;
            }
            let next = Group { strand: group.strand.clone(), start, end, count: 1 };
            self.closed.push(std::mem::replace(group, next));
            self.write();
        } else {
            self.open.push(Group { strand: strand.map(str::to_owned), start, end, count: 1 });
        }
    }

    /// Writes the closed groups that start before every open one.
    fn write(&mut self) {
        let first = self.open.iter().map(|group| group.start).min().unwrap_or(i64::MAX);
        self.closed.sort_by_key(|group| group.start);
        let ready = self.closed.partition_point(|group| group.start < first);
        for group in self.closed.drain(..ready) {
            match self.by_strand {
                true => self.rows.push_stranded(group.start, group.end, group.strand, group.count),
                false => self.rows.push(group.start, group.end, group.count),
            }
        }
    }

    fn end_contig(&mut self) {
        self.closed.append(&mut self.open);
        self.write();
    }
}

impl Sweep for Merge {
    fn take(&mut self, batch: Option<RecordBatch>) -> Result<Finished> {
        let Some(batch) = batch else {
            self.end_contig();
            return self.rows.finish();
        };
        let coordinates = IntervalColumns::from_batch(&batch)?;
        let strands = self.by_strand.then(|| text(&batch, COORDINATE_COLUMNS.len())).transpose()?;
        for (contig, range) in coordinates.contigs() {
            let Some(contig) = contig else { continue };
            if self.contig.as_deref() != Some(contig) {
                self.end_contig();
                self.contig = Some(contig.to_owned());
                self.rows.set_contig(contig);
            }
            for row in range {
                let strand = strands.as_ref().filter(|strands| strands.is_valid(row));
                self.add(coordinates.interval(row), strand.map(|strands| strands.value(row)));
            }
        }
        self.rows.finish()
    }
}
