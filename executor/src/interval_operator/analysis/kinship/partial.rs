//! Kinship on several nodes: each counts all pairs in its share of the variants, and the coordinator adds the counts up,
//! band by band.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray, BinaryArray, RecordBatch, UInt64Array},
    compute::concat_batches,
    datatypes::{DataType, Field, Schema, SchemaRef, UInt64Type},
};
use datafusion::common::{Result, internal_err};

use super::{Band, Totals};

/// The counts of a row.
const COUNTS: usize = 320;

/// Returns the columns with which the operator gives its counts instead of kinships.
///
/// The high half of a key is 0 for the totals, or else 1 more than a band's first sample; the low half numbers their rows.
pub(crate) fn schema() -> SchemaRef {
    Arc::new(Schema::new(vec![
        Field::new("__key", DataType::UInt64, false),
        Field::new("__counts", DataType::Binary, false),
    ]))
}

/// Returns the counts of a band, for the first one after the totals, and frees its pairs.
pub(super) fn rows(totals: &Totals, band: &mut Band) -> Result<RecordBatch> {
    let totals =
        (band.firsts.start == 0).then(|| (0, [&[totals.variants], totals.singles.as_flattened()].concat()));
    let parts = totals
        .into_iter()
        .chain([(band.firsts.start as u64 + 1, std::mem::take(&mut band.pairs).into_flattened())]);
    let parts = Vec::from_iter(
        parts.map(|(part, counts)| (part, Vec::from_iter(counts.into_iter().map(i32::to_le_bytes)))),
    );
    let rows = parts
        .iter()
        .flat_map(|(part, counts)| (part << 32..).zip(counts.chunks(COUNTS).map(<[_]>::as_flattened)));
    let (keys, counts): (Vec<_>, Vec<_>) = rows.unzip();
    Ok(RecordBatch::try_new(
        schema(),
        vec![Arc::new(UInt64Array::from(keys)), Arc::new(BinaryArray::from(counts))],
    )?)
}

/// Adds up the rows of all tasks, which come in the order of their keys.
#[derive(Clone)]
pub(crate) struct Sums {
    schema: SchemaRef,
    totals: Totals,
    part: usize,
    counts: Vec<i32>,
}

impl Sums {
    pub(crate) fn new(schema: SchemaRef, samples: &Arc<[String]>, min: Option<f64>) -> Self {
        Self {
            schema,
            totals: Totals { samples: Arc::clone(samples), singles: Vec::new(), variants: 0, min },
            part: 0,
            counts: Vec::new(),
        }
    }

    /// Takes the next rows, or learns that there are no more; returns the kinships that are complete.
    pub(crate) fn take(&mut self, batch: Option<&RecordBatch>) -> Result<Vec<ArrayRef>> {
        let Some(batch) = batch else { return Ok(self.end_part()?.columns().to_vec()) };
        let (keys, mut finished) = (batch.column(0).as_primitive::<UInt64Type>().values(), Vec::new());
        for (key, bytes) in keys.iter().zip(batch.column(1).as_binary::<i32>().iter().flatten()) {
            let (part, first, more) =
                ((key >> 32) as usize, *key as u32 as usize * COUNTS, bytes.as_chunks().0);
            if part != self.part {
                finished.push(self.end_part()?);
                self.part = part;
            }
            self.counts.resize(first + more.len(), 0);
            self.counts
                .split_at_mut(first)
                .1
                .iter_mut()
                .zip(more)
                .for_each(|(count, more)| *count += i32::from_le_bytes(*more));
        }
        Ok(concat_batches(&self.schema, &finished)?.columns().to_vec())
    }

    fn end_part(&mut self) -> Result<RecordBatch> {
        let counts = std::mem::take(&mut self.counts);
        if self.part == 0 {
            let (variants, singles) = counts.split_first().unwrap_or((&0, &[]));
            (self.totals.variants, self.totals.singles) = (*variants, singles.as_chunks().0.to_vec());
            return Ok(RecordBatch::new_empty(Arc::clone(&self.schema)));
        }
        let Some(band) = Band::all(self.totals.samples.len()).find(|band| band.firsts.start + 1 == self.part)
        else {
            return internal_err!("counts belong to no band");
        };
        self.totals.rows(&self.schema, &mut Band { pairs: counts.as_chunks().0.to_vec(), ..band })
    }
}
