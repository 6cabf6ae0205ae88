//! Counts within one partition for each combination of some keys. An aggregate above adds up the rows of equal keys.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, RecordBatch, StringArray, UInt32Array},
    compute::{cast, take, take_arrays},
    datatypes::SchemaRef,
};
use datafusion::{
    common::Result,
    execution::memory_pool::MemoryReservation,
    logical_expr::EmitTo,
    physical_plan::aggregates::{
        group_values::{GroupValues, new_group_values},
        order::GroupClustering,
    },
};
use genomdb_planner::table_functions::OperatorSpec;

use super::sweep::{Finished, Sweep};
use crate::key_codes::KeyCodes;

/// The bytes of keys and counters at which their rows are returned.
const BYTES_MAX: usize = 32 << 20;
/// The same for the rows that were counted, so that a counter of 32 bits can take them.
const ROWS_MAX: usize = 1 << 30;

/// Some rows: the group of each, and the computed columns.
pub(super) type Counted = (Vec<u32>, Vec<ArrayRef>);

/// The counters of groups, which are numbered from 0.
pub(super) trait Counters: Send {
    /// Takes rows with the group of each.
    fn add(&mut self, batch: &RecordBatch, groups: &[usize]) -> Result<()>;

    /// Estimates its memory.
    fn bytes(&self) -> usize;

    /// Returns its rows, and begins anew. The `keys` have a row for each group; without keys there is one group.
    fn finish(&mut self, keys: &[ArrayRef]) -> Result<Box<dyn Iterator<Item = Counted> + Send>>;
}

/// The keys are the last columns of the rows that come, and the first of those that leave.
pub(super) struct Tally<C> {
    counters: C,
    schema: SchemaRef,
    key_schema: SchemaRef,
    /// `None` without keys.
    keys: Option<Box<dyn GroupValues>>,
    codes: KeyCodes,
    groups: Vec<usize>,
    rows: usize,
    memory: MemoryReservation,
}

impl<C: Counters> Tally<C> {
    pub(super) fn new(
        counters: C,
        spec: &OperatorSpec,
        schema: SchemaRef,
        memory: MemoryReservation,
    ) -> Result<Self> {
        let keys = Vec::from_iter(0..schema.fields().len() - spec.computed_columns());
        let key_schema = Arc::new(schema.project(&keys)?);
        let mut keys = no_groups(&key_schema)?;
        if let (Some(groups), Some(known)) = (&mut keys, &spec.keys) {
            let known = cast(&StringArray::from_iter_values(known.iter()), key_schema.field(0).data_type())?;
            groups.intern(&[known], &mut Vec::new())?;
        }
        Ok(Self {
            counters,
            schema,
            key_schema,
            keys,
            codes: KeyCodes::default(),
            groups: Vec::new(),
            rows: 0,
            memory,
        })
    }

    fn add(&mut self, batch: &RecordBatch) -> Result<()> {
        let keys =
            batch.columns().get(batch.num_columns() - self.key_schema.fields().len()..).unwrap_or_default();
        match (&mut self.keys, self.codes.first_rows(keys)) {
            (None, _) => self.groups.resize(batch.num_rows(), 0),
            (Some(known), None) => known.intern(keys, &mut self.groups)?,
            (Some(known), Some(firsts)) => {
                known.intern(
                    &take_arrays(keys, &UInt32Array::from(firsts.clone()), None)?,
                    &mut self.groups,
                )?;
                self.codes.spread(&firsts, &mut self.groups);
            }
        }
        self.rows += batch.num_rows();
        self.counters.add(batch, &self.groups)
    }

    fn finish(&mut self) -> Result<Finished> {
        self.rows = 0;
        let keys = match std::mem::replace(&mut self.keys, no_groups(&self.key_schema)?) {
            Some(known) if known.is_empty() => return Ok(Box::new(std::iter::empty())),
            Some(mut known) => known.emit(EmitTo::All)?,
            None => Vec::new(),
        };
        let schema = Arc::clone(&self.schema);
        Ok(Box::new(self.counters.finish(&keys)?.map(move |(groups, computed)| {
            let groups = UInt32Array::from(groups);
            let keys = keys.iter().zip(schema.fields());
            let keys = keys.map(|(key, field)| cast(&take(key, &groups, None)?, field.data_type()));
            let columns = keys.chain(computed.into_iter().map(Ok)).collect::<Result<_, _>>()?;
            Ok(RecordBatch::try_new(Arc::clone(&schema), columns)?)
        })))
    }
}

fn no_groups(keys: &SchemaRef) -> Result<Option<Box<dyn GroupValues>>> {
    (!keys.fields().is_empty())
        .then(|| new_group_values(Arc::clone(keys), &GroupClustering::None))
        .transpose()
}

impl<C: Counters> Sweep for Tally<C> {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished> {
        rows.iter().filter(|batch| batch.num_rows() > 0).try_for_each(|batch| self.add(batch))?;
        let bytes = self.counters.bytes() + self.keys.as_ref().map_or(0, |keys| keys.size());
        if rows.is_none()
            || bytes > BYTES_MAX
            || self.rows > ROWS_MAX
            || self.memory.try_resize(bytes).is_err()
        {
            return self.finish();
        }
        Ok(Box::new(std::iter::empty()))
    }
}
