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
use genomdb_planner::{
    CountSamples,
    genotypes::{PackedArray, gt_array},
};

use super::{columns, rosters::Rosters, sample_counts::SampleCounts, with_computed};
use crate::interval_operator::{Finished, Sweep};

/// The bytes of counters at which their rows are returned; the aggregate above adds up the rows of one sample.
pub(super) const COUNTER_BYTES_MAX: usize = 64 << 20;
const BATCH_ROWS_MAX: usize = 8192;

pub(crate) struct BySample {
    schema: SchemaRef,
    memory: MemoryReservation,
    rosters: Rosters,
    classes: Classes,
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

/// Numbers for the genotypes that are counted together. Class 0 has those that are not counted.
#[derive(Default)]
struct Classes {
    condition: Option<Arc<CountSamples>>,
    is_by_genotype: bool,
    genotypes: GenotypeDictionary,
    /// The class of each genotype of the dictionary.
    known: Vec<usize>,
}

impl Classes {
    #[inline]
    fn of(&mut self, text: &[u8]) -> Result<usize> {
        let number = self.genotypes.number(text) as usize;
        match self.known.get(number) {
            Some(class) => Ok(*class),
            None => self.add(text),
        }
    }

    #[cold]
    fn add(&mut self, text: &[u8]) -> Result<usize> {
        let passes =
            |condition: &CountSamples| condition.passed(vec![Arc::new(gt_array([text].into_iter()))], 1);
        let is_counted = text != LEFT_OUT
            && self.condition.as_deref().map(passes).transpose()?.is_none_or(|passed| passed.value(0));
        let class = usize::from(is_counted) * if self.is_by_genotype { self.known.len() + 1 } else { 1 };
        self.known.push(class);
        Ok(class)
    }

    /// Returns the genotype of a class that is counted.
    fn text(&self, class: usize) -> &[u8] {
        if self.is_by_genotype { self.genotypes.text(class as u32 - 1) } else { &[] }
    }
}

impl BySample {
    pub(crate) fn new(
        schema: SchemaRef,
        condition: Option<Arc<CountSamples>>,
        is_by_genotype: bool,
        memory: MemoryReservation,
    ) -> Self {
        let (rosters, groups, indexes) = Default::default();
        let classes = Classes { condition, is_by_genotype, ..Classes::default() };
        Self { schema, memory, rosters, classes, groups, indexes }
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
                group.counts.add(calls, |text| self.classes.of(text))?;
            }
        }
        Ok(())
    }

    fn finish(&mut self) -> Result<Vec<RecordBatch>> {
        let mut batches = Vec::new();
        for Group { roster, keys, counts } in self.groups.drain(..) {
            let names: Vec<Option<&str>> = self.rosters.names(roster).collect();
            let mut counts = counts.finish();
            counts.remove(&0);
            let texts = gt_array(counts.keys().map(|class| self.classes.text(*class)));
            // Operators above read the whole dictionary of each batch, so it has only the batch's samples.
            let step = (BATCH_ROWS_MAX / counts.len().max(1)).max(1);
            for (names, first) in names.chunks(step).zip((0..).step_by(step)) {
                let (mut samples, mut genotypes, mut totals) = (Vec::new(), Vec::new(), Vec::new());
                for (genotype, counts) in (0..).zip(counts.values()) {
                    let rows = (0..).zip(names).zip(counts.iter().skip(first));
                    for ((sample, _), count) in
                        rows.filter(|((_, name), count)| name.is_some() && **count > 0)
                    {
                        samples.push(sample);
                        genotypes.push(genotype);
                        totals.push(*count);
                    }
                }
                let names = StringArray::from_iter_values(names.iter().map(|name| name.unwrap_or_default()));
                let shown = (keys.as_slice(), vec![0; samples.len()]);
                let columns: [ArrayRef; 3] = [
                    Arc::new(DictionaryArray::try_new(Int32Array::from(samples), Arc::new(names))?),
                    take(&texts, &UInt32Array::from(genotypes), None)?,
                    Arc::new(Int64Array::from(totals)),
                ];
                batches.push(with_computed(&self.schema, shown, columns)?);
            }
        }
        self.indexes.clear();
        (self.classes.genotypes, self.classes.known) = Default::default();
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
