//! The nearest rows of another table, joined to each row.

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, Int64Array, RecordBatch, UInt32Array},
    compute::{concat, take},
    datatypes::SchemaRef,
};
use datafusion::{
    common::{Result, exec_datafusion_err, runtime::SpawnedTask},
    execution::memory_pool::MemoryReservation,
};
use genomdb_planner::table_functions::{COORDINATE_COLUMNS, NearestOptions, NearestTies};

use super::{
    by_contig::{ByContig, Key, Stranded},
    interval_columns::text,
    sweep::{Each, Finished},
};
use crate::interval_join::{NearestIntervals, NeighbourFilter, Ties, Trail};

/// The rows of one contig and strand, with their index.
struct Group {
    rows: Vec<u32>,
    index: NearestIntervals,
}

pub(super) struct Nearest {
    schema: SchemaRef,
    options: NearestOptions,
    filter: NeighbourFilter,
    /// The index of each group, by strand and contig.
    keys: ByContig<usize>,
    groups: Vec<Group>,
    /// The columns of the other table.
    columns: Vec<ArrayRef>,
    _memory: MemoryReservation,
}

impl Nearest {
    pub(super) async fn new(
        schema: SchemaRef,
        options: NearestOptions,
        other: &[RecordBatch],
        memory: MemoryReservation,
    ) -> Result<Self> {
        /// Bytes of the index for each row.
        const INDEX_BYTES: usize = 96;
        let bytes: usize = other.iter().map(RecordBatch::get_array_memory_size).sum();
        let rows: usize = other.iter().map(RecordBatch::num_rows).sum();
        memory.try_grow(bytes + rows * INDEX_BYTES)?;
        // The columns are put together while the rows are put into groups.
        let own = COORDINATE_COLUMNS.len() + usize::from(options.has_strand(1));
        let shown = other.first().map_or(0, |batch| batch.num_columns() - own);
        let columns = (own..own + shown).map(|column| {
            let parts = other.iter().map(|batch| Arc::clone(batch.column(column)));
            let parts: Vec<ArrayRef> = parts.collect();
            SpawnedTask::spawn_blocking(move || {
                let parts: Vec<&dyn Array> = parts.iter().map(AsRef::as_ref).collect();
                concat(&parts)
            })
        });
        let tasks: Vec<_> = columns.collect();
        let (keys, groups) = groups(other, options.by_strand).await?;
        let mut columns = Vec::new();
        for task in tasks {
            columns.push(task.await.map_err(|error| exec_datafusion_err!("{error}"))??);
        }
        let filter = NeighbourFilter {
            count: usize::try_from(options.count).unwrap_or(usize::MAX),
            ties: match options.ties {
                NearestTies::All => Ties::All,
                NearestTies::First => Ties::First,
                NearestTies::Last => Ties::Last,
            },
            overlapping: options.overlapping,
            before: options.before,
            after: options.after,
        };
        Ok(Self { schema, options, filter, keys, groups, columns, _memory: memory })
    }

    fn group(&self, key: Key<'_>) -> Option<&Group> {
        self.groups.get(*self.keys.get(key)?)
    }
}

/// Puts the rows of the other table into groups, and makes their indexes, with every core. Returns the index of each
/// group, and the groups.
async fn groups(other: &[RecordBatch], by_strand: bool) -> Result<(ByContig<usize>, Vec<Group>)> {
    let (mut keys, mut groups) = (ByContig::new(), Vec::<(Vec<u32>, Vec<(i64, i64)>)>::new());
    let mut first = 0;
    for batch in other {
        let stranded = Stranded::from_batch(batch, by_strand)?;
        for (key, run) in stranded.runs().filter_map(|(key, run)| Some((key?, run))) {
            let group = *keys.value(key, || {
                groups.push(Default::default());
                groups.len() - 1
            });
            if let Some((rows, list)) = groups.get_mut(group) {
                rows.extend(run.clone().map(|row| first + row as u32));
                list.extend(run.map(|row| stranded.interval(row)));
            }
        }
        first += batch.num_rows() as u32;
    }
    let index = |(rows, list): (Vec<u32>, Vec<(i64, i64)>)| {
        SpawnedTask::spawn_blocking(move || Group { rows, index: NearestIntervals::new(&list) })
    };
    let mut indexed = Vec::new();
    for task in groups.into_iter().map(index).collect::<Vec<_>>() {
        indexed.push(task.await.map_err(|error| exec_datafusion_err!("{error}"))?);
    }
    Ok((keys, indexed))
}

/// Rows with their neighbours, `None` for a row without any.
#[derive(Default)]
struct Pairs {
    rows: Vec<u32>,
    neighbours: Vec<Option<u32>>,
    distances: Vec<Option<i64>>,
}

impl Pairs {
    fn push(&mut self, row: usize, neighbour: Option<u32>, distance: Option<i64>) {
        self.rows.push(row as u32);
        self.neighbours.push(neighbour);
        self.distances.push(distance);
    }
}

impl Nearest {
    fn pairs(&self, batch: &RecordBatch) -> Result<Pairs> {
        let (mut pairs, mut trail, mut found) = (Pairs::default(), Trail::default(), Vec::new());
        let stranded = Stranded::from_batch(batch, self.options.by_strand)?;
        let strands = self.options.turns.then(|| text(batch, COORDINATE_COLUMNS.len())).transpose()?;
        let turned = NeighbourFilter { before: self.filter.after, after: self.filter.before, ..self.filter };
        let rows = stranded.runs().flat_map(|(key, run)| {
            let group = key.and_then(|key| self.group(key));
            run.map(move |row| (row, group))
        });
        for (row, group) in rows {
            let before = pairs.rows.len();
            if let Some(group) = group {
                let interval = stranded.interval(row);
                let strand = strands.as_ref().filter(|strands| strands.is_valid(row));
                let turns = strand.is_some_and(|strands| strands.value(row) == "-");
                found.clear();
                group.index.find(interval, if turns { turned } else { self.filter }, &mut trail, &mut found);
                for found in &found {
                    // The index counts from 1 where two intervals touch.
                    let between = found.distance - found.distance.signum();
                    if between.abs() <= self.options.distance_max {
                        pairs.push(row, group.rows.get(found.number as usize).copied(), Some(between));
                    }
                }
            }
            if pairs.rows.len() == before && self.options.outer {
                pairs.push(row, None, None);
            }
        }
        Ok(pairs)
    }
}

impl Each for Nearest {
    fn rows(&self, batch: &RecordBatch) -> Result<Finished> {
        let pairs = self.pairs(batch)?;
        let (rows, neighbours) = (UInt32Array::from(pairs.rows), UInt32Array::from(pairs.neighbours));
        let own = COORDINATE_COLUMNS.len() + usize::from(self.options.has_strand(0));
        let before = batch.columns().iter().skip(own).map(|column| take(column, &rows, None));
        let beside = self.columns.iter().map(|column| take(column, &neighbours, None));
        let mut columns = before.chain(beside).collect::<std::result::Result<Vec<_>, _>>()?;
        // A table without a row has no columns here.
        let missing = self
            .schema
            .fields()
            .iter()
            .skip(columns.len())
            .take(self.schema.fields().len() - columns.len() - 1);
        columns.extend(missing.map(|field| arrow::array::new_null_array(field.data_type(), rows.len())));
        columns.push(Arc::new(Int64Array::from(pairs.distances)));
        let batch = RecordBatch::try_new(Arc::clone(&self.schema), columns)?;
        Ok(Box::new(std::iter::once(Ok(batch))))
    }
}
