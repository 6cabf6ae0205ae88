//! An operation for each value of a key, such as the sample, in one pass over the rows.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, RecordBatch, UInt32Array},
    compute::{SortOptions, take, take_record_batch},
    datatypes::SchemaRef,
    row::{RowConverter, SortField},
};
use datafusion::execution::SendableRecordBatchStream;
use datafusion::{
    common::{HashMap, Result, internal_err},
    execution::memory_pool::MemoryReservation,
};
use futures::TryStreamExt;
use genomdb_planner::{
    Warnings,
    table_functions::{Computation, OperatorSpec},
};

use super::{
    kernel::{Input, start},
    runs,
    sweep::{Begun, Finished, Sweep},
};
use crate::key_codes::KeyCodes;

/// The memory of a group, without that of its depths and intervals.
const GROUP_BYTES: usize = 2 << 10;

/// The key is the last column of the rows that come, and of those that leave.
pub(super) struct ByKey {
    spec: OperatorSpec,
    /// The index of the key in the rows that come.
    key: usize,
    schema: SchemaRef,
    /// The schema without the key.
    inner: SchemaRef,
    other: Vec<RecordBatch>,
    memory: MemoryReservation,
    warnings: Warnings,
    codes: KeyCodes,
    converter: RowConverter,
    groups: Vec<Group>,
    /// The index of each group by the bytes of its key.
    indexes: HashMap<Vec<u8>, usize>,
}

struct Group {
    /// One row.
    key: ArrayRef,
    sweep: Box<dyn Sweep>,
    /// Its rows in the present batch.
    rows: Vec<u32>,
}

impl ByKey {
    pub(super) fn new(
        spec: &OperatorSpec,
        schema: SchemaRef,
        other: &[RecordBatch],
        (memory, warnings): (MemoryReservation, &Warnings),
    ) -> Result<Self> {
        let width = schema.fields().len() - 1;
        let order = SortOptions { descending: false, nulls_first: false };
        let key = SortField::new_with_options(schema.field(width).data_type().clone(), order);
        memory.try_grow(other.iter().map(RecordBatch::get_array_memory_size).sum())?;
        Ok(Self {
            warnings: warnings.clone(),
            spec: spec.clone(),
            key: spec.own_columns[0] - 1,
            inner: Arc::new(schema.project(&Vec::from_iter(0..width))?),
            schema,
            other: other.to_vec(),
            memory,
            codes: KeyCodes::default(),
            converter: RowConverter::new(vec![key])?,
            groups: Vec::new(),
            indexes: HashMap::default(),
        })
    }

    /// Begins with a group for each of some `keys`. If `is_by_contig`, all rows of a contig leave before those of the next.
    pub(super) async fn begin(
        mut self,
        mut keys: Option<SendableRecordBatchStream>,
        is_by_contig: bool,
    ) -> Result<Begun> {
        while let Some(keys) = &mut keys
            && let Some(batch) = keys.try_next().await?
        {
            self.divide(batch.column(0))?;
            self.groups.iter_mut().for_each(|group| group.rows.clear());
        }
        Ok(Begun::Sweep(if is_by_contig {
            Box::new(ByContig { groups: self, contig: None })
        } else {
            Box::new(self)
        }))
    }

    /// Gives each row to its group; returns the groups that have one.
    fn divide(&mut self, keys: &ArrayRef) -> Result<Vec<usize>> {
        let firsts = self.codes.first_rows(std::slice::from_ref(keys));
        let mut indexes = self.groups_of(&some_rows(keys, firsts.clone())?)?;
        if let Some(firsts) = firsts {
            self.codes.spread(&firsts, &mut indexes);
        }
        let mut found = Vec::new();
        for (index, row) in indexes.into_iter().zip(0..) {
            if let Some(group) = self.groups.get_mut(index) {
                found.extend(group.rows.is_empty().then_some(index));
                group.rows.push(row);
            }
        }
        Ok(found)
    }

    fn new_sweep(&self) -> Result<Box<dyn Sweep>> {
        let shared = self.groups.first().map(|first| first.sweep.for_other_key(self.memory.new_empty()));
        if let Some(sweep) = shared.transpose()?.flatten() {
            return Ok(sweep);
        }
        let resources = (self.memory.new_empty(), &self.warnings);
        let input = Input { second: &self.other, classes: None, exons: None, threads: 1 };
        match start(&self.spec, Arc::clone(&self.inner), input, resources)? {
            Begun::Sweep(sweep) => Ok(sweep),
            _ => internal_err!("only a sweep takes a key"),
        }
    }

    /// Returns the index of each key's group, which begins if the key is new.
    fn groups_of(&mut self, keys: &ArrayRef) -> Result<Vec<usize>> {
        let mut indexes = Vec::with_capacity(keys.len());
        for (key, row) in self.converter.convert_columns(&[Arc::clone(keys)])?.iter().zip(0..) {
            let index = self.indexes.get(key.data()).copied().unwrap_or(self.groups.len());
            if index == self.groups.len() {
                let counts_depth =
                    matches!(self.spec.computation, Computation::Depth(_) | Computation::Coverage { .. });
                let depths = if counts_depth { runs::BYTES } else { 0 };
                self.memory.try_grow(GROUP_BYTES + depths + 2 * key.data().len())?;
                let sweep = self.new_sweep()?;
                self.indexes.insert(key.data().to_vec(), index);
                let key = take(keys, &UInt32Array::from_value(row, 1), None)?;
                self.groups.push(Group { key, sweep, rows: Vec::new() });
            }
            indexes.push(index);
        }
        Ok(indexes)
    }
}

/// Returns some rows of a column; `None` stands for all.
fn some_rows(column: &ArrayRef, rows: Option<Vec<u32>>) -> Result<ArrayRef> {
    Ok(rows.map_or_else(|| Ok(Arc::clone(column)), |rows| take(column, &UInt32Array::from(rows), None))?)
}

impl Group {
    /// Returns what its operation does, with the key.
    fn take(&mut self, rows: Option<RecordBatch>, schema: &SchemaRef) -> Result<Vec<RecordBatch>> {
        let with_key = |batch: Result<RecordBatch>| {
            let batch = batch?;
            let keys = take(&self.key, &UInt32Array::from_value(0, batch.num_rows()), None)?;
            Ok(RecordBatch::try_new(
                Arc::clone(schema),
                batch.columns().iter().cloned().chain([keys]).collect(),
            )?)
        };
        self.sweep.take(rows)?.map(with_key).collect()
    }
}

impl Sweep for ByKey {
    fn take(&mut self, batch: Option<RecordBatch>) -> Result<Finished> {
        let schema = Arc::clone(&self.schema);
        let Some(batch) = batch else {
            // The groups end in the order of their keys, each when its rows are requested.
            let mut keys = Vec::from_iter(self.indexes.drain());
            keys.sort_unstable_by_key(|(_, index)| *index);
            let mut groups: Vec<_> = keys.into_iter().zip(self.groups.drain(..)).collect();
            groups.sort_unstable_by(|(left, _), (right, _)| left.cmp(right));
            return Ok(Box::new(groups.into_iter().flat_map(move |(_, mut group)| {
                match group.take(None, &schema) {
                    Ok(batches) => batches.into_iter().map(Ok).collect(),
                    Err(error) => vec![Err(error)],
                }
            })));
        };
        let mut finished = Vec::new();
        for index in self.divide(batch.column(self.key))? {
            if let Some(group) = self.groups.get_mut(index) {
                let rows = UInt32Array::from(std::mem::take(&mut group.rows));
                let is_all = rows.len() == batch.num_rows();
                let rows = if is_all { batch.clone() } else { take_record_batch(&batch, &rows)? };
                finished.extend(group.take(Some(rows), &schema)?);
            }
        }
        Ok(Box::new(finished.into_iter().map(Ok)))
    }
}

/// Ends all groups with each contig.
struct ByContig {
    groups: ByKey,
    contig: Option<String>,
}

impl Sweep for ByContig {
    fn take(&mut self, batch: Option<RecordBatch>) -> Result<Finished> {
        let Some(batch) = batch else { return self.groups.take(None) };
        let mut finished = Vec::new();
        for (contig, rows) in super::IntervalColumns::from_batch(&batch)?.contigs() {
            if self.contig.as_deref() != contig {
                self.contig = contig.map(str::to_owned);
                finished.extend(self.groups.take(None)?);
                self.groups.memory.free();
            }
            finished.extend(self.groups.take(Some(batch.slice(rows.start, rows.len())))?);
        }
        Ok(Box::new(finished.into_iter()))
    }
}

/// Returns the keys that are not yet `known`, each once.
#[cfg(feature = "distributed")]
pub(crate) fn new_keys(keys: &ArrayRef, known: &mut foldhash::HashSet<Vec<u8>>) -> Result<ArrayRef> {
    let keys = some_rows(keys, KeyCodes::default().first_rows(std::slice::from_ref(keys)))?;
    let rows = RowConverter::new(vec![SortField::new(keys.data_type().clone())])?
        .convert_columns(&[Arc::clone(&keys)])?;
    let new =
        (0..).zip(&rows).filter(|(_, key)| !known.contains(key.data()) && known.insert(key.data().to_vec()));
    Ok(take(&keys, &UInt32Array::from_iter_values(new.map(|(row, _)| row)), None)?)
}
