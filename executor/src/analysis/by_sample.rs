//! The number of calls of each sample and genotype, among the variants with equal keys.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{ArrayRef, DictionaryArray, Int32Array, Int64Array, RecordBatch, StringArray, UInt32Array},
    compute::take,
    datatypes::SchemaRef,
    row::{RowConverter, SortField},
};
use datafusion::{common::Result, execution::memory_pool::MemoryReservation};
use genomdb_genome::variant::{GenotypeDictionary, LEFT_OUT};
use genomdb_planner::genotypes::{PackedArray, gt_array};

use super::{beside, columns, rosters::Rosters, sample_counts::SampleCounts};
use crate::interval_operator::{Finished, Sweep};

/// The bytes of counters at which their rows are returned; the aggregate above adds up the rows of one sample.
pub(super) const COUNTER_BYTES_MAX: usize = 64 << 20;

pub(super) struct BySample {
    schema: SchemaRef,
    memory: MemoryReservation,
    rosters: Rosters,
    genotypes: GenotypeDictionary,
    groups: Vec<Group>,
    /// The index of each group by its roster and the bytes of its keys.
    indexes: HashMap<(usize, Vec<u8>), usize>,
}

struct Group {
    roster: usize,
    /// One row.
    keys: Vec<ArrayRef>,
    counts: SampleCounts,
}

impl BySample {
    pub(super) fn new(schema: SchemaRef, memory: MemoryReservation) -> Self {
        let (rosters, genotypes, groups, indexes) = Default::default();
        Self { schema, memory, rosters, genotypes, groups, indexes }
    }

    fn add(&mut self, batch: &RecordBatch) -> Result<()> {
        let ([packed], keys) = columns(batch)?;
        let converter =
            RowConverter::new(keys.iter().map(|key| SortField::new(key.data_type().clone())).collect())?;
        let (packed, converted) = (PackedArray::of(packed)?, converter.convert_columns(keys)?);
        let mut last = None;
        for (row, roster, calls) in self.rosters.rows(&packed) {
            let key = (roster, if keys.is_empty() { &[] } else { converted.row(row).data() });
            let known = last.filter(|(known, _)| *known == key).map(|(_, index)| index);
            let index = known.unwrap_or_else(|| {
                *self.indexes.entry((roster, key.1.to_vec())).or_insert(self.groups.len())
            });
            if index == self.groups.len() {
                let keys = keys.iter().map(|key| take(key, &UInt32Array::from_value(row as u32, 1), None));
                self.groups.push(Group {
                    roster,
                    keys: keys.collect::<Result<_, _>>()?,
                    counts: SampleCounts::default(),
                });
            }
            last = Some((key, index));
            if let Some(group) = self.groups.get_mut(index) {
                group.counts.add(calls, |text| self.genotypes.number(text) as usize);
            }
        }
        Ok(())
    }

    fn finish(&mut self) -> Result<Vec<RecordBatch>> {
        let mut batches = Vec::new();
        for Group { roster, keys, counts } in self.groups.drain(..) {
            let names: Vec<Option<&str>> = self.rosters.names(roster).collect();
            let dictionary: ArrayRef =
                Arc::new(StringArray::from_iter_values(names.iter().map(|name| name.unwrap_or_default())));
            for (genotype, counts) in counts.finish() {
                let text = self.genotypes.text(genotype as u32);
                let rows = (0..)
                    .zip(counts)
                    .zip(&names)
                    .filter(|((_, count), name)| *count > 0 && name.is_some() && text != LEFT_OUT);
                let (samples, counts): (Vec<i32>, Vec<i64>) = rows.map(|(row, _)| row).unzip();
                let zeros = vec![0; samples.len()];
                let texts = take(&gt_array(std::iter::once(text)), &UInt32Array::from(zeros.clone()), None)?;
                let samples: ArrayRef =
                    Arc::new(DictionaryArray::try_new(Int32Array::from(samples), Arc::clone(&dictionary))?);
                batches.push(beside(
                    &self.schema,
                    (&keys, zeros),
                    [samples, texts, Arc::new(Int64Array::from(counts))],
                )?);
            }
        }
        self.indexes.clear();
        self.genotypes = GenotypeDictionary::default();
        Ok(batches)
    }
}

impl Sweep for BySample {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished> {
        rows.iter().try_for_each(|batch| self.add(batch))?;
        let bytes = self.groups.iter().map(|group| group.counts.bytes()).sum();
        let is_due = rows.is_none() || bytes > COUNTER_BYTES_MAX || self.memory.try_resize(bytes).is_err();
        Ok(Box::new(if is_due { self.finish()? } else { Vec::new() }.into_iter().map(Ok)))
    }
}
