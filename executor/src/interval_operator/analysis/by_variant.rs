//! The number of calls of each genotype in each variant, for each class of samples that a sample sheet cannot tell apart.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, DictionaryArray, Int32Array, Int64Array, RecordBatch,
        StringArray, UInt32Array,
    },
    compute::{cast, take},
    datatypes::{DataType, SchemaRef},
    row::{RowConverter, SortField},
};
use datafusion::{common::Result, execution::SendableRecordBatchStream};
use futures::TryStreamExt as _;
use genomdb_genome::variant::{Calls, GenotypeDictionary, LEFT_OUT};
use genomdb_planner::genotypes::{PackedArray, counts_of, gt_array};

use super::{columns, rosters::Rosters, with_computed};
use crate::interval_operator::{Finished, Sweep};

/// The bytes of a sample sheet beyond which it is not compared: every sample is then a class of its own.
const SAMPLE_SHEET_BYTES_MAX: usize = 64 << 20;
/// The rows at which a batch ends.
const ROWS_MAX: usize = 1 << 16;

/// For each sample of a sample sheet, the values of its rows; `None` if the sheet is too large.
#[derive(Debug)]
pub(crate) struct SampleClasses(Option<HashMap<String, Vec<Vec<u8>>>>);

impl SampleClasses {
    /// Reads a sample sheet whose first column is the sample.
    pub(crate) async fn read(mut sample_sheet: SendableRecordBatchStream) -> Result<Self> {
        let (mut samples, mut bytes) = (HashMap::<_, Vec<_>>::new(), 0);
        while let Some(batch) = sample_sheet.try_next().await? {
            let ([names], others) = columns(&batch)?;
            let fields: Vec<_> =
                others.iter().map(|column| SortField::new(column.data_type().clone())).collect();
            if bytes > SAMPLE_SHEET_BYTES_MAX || !RowConverter::supports_fields(&fields) {
                return Ok(Self(None));
            }
            let (names, values) =
                (cast(names, &DataType::Utf8)?, RowConverter::new(fields)?.convert_columns(others)?);
            for (row, name) in
                names.as_string::<i32>().iter().enumerate().filter_map(|(row, name)| Some((row, name?)))
            {
                let values = if others.is_empty() { Vec::new() } else { values.row(row).data().to_vec() };
                bytes += values.len() + name.len() + 100;
                samples.entry(name.to_owned()).or_default().push(values);
            }
        }
        Ok(Self(Some(samples)))
    }

    fn of_roster(&self, names: &mut dyn Iterator<Item = Option<&str>>) -> Classes {
        let (mut known, mut members) = (HashMap::new(), Vec::<(&str, i64)>::new());
        let of_positions = names.map(|name| {
            let name = name?;
            let values = self.0.as_ref().map(|samples| samples.get(name)).ok_or(name);
            let class = *known.entry(values).or_insert(members.len());
            members.extend((class == members.len()).then_some((name, 0)));
            members.get_mut(class).into_iter().for_each(|(_, size)| *size += 1);
            Some(class as u32)
        });
        let of_positions = of_positions.collect();
        let names = Arc::new(StringArray::from_iter_values(members.iter().map(|(name, _)| name)));
        Classes { of_positions, names, sizes: members.into_iter().map(|(_, size)| size).collect() }
    }
}

/// The classes of the samples of one roster.
struct Classes {
    of_positions: Vec<Option<u32>>,
    /// One sample of each class.
    names: ArrayRef,
    sizes: Vec<i64>,
}

pub(crate) struct ByVariant {
    schema: SchemaRef,
    sample_sheet: Option<Arc<SampleClasses>>,
    rosters: Rosters,
    classes: Vec<Arc<Classes>>,
}

/// Rows of the result, of one roster.
#[derive(Default)]
struct Rows {
    variants: Vec<u32>,
    classes: Vec<i32>,
    genotypes: Vec<u32>,
    counts: Vec<i64>,
    dictionary: GenotypeDictionary,
}

impl Rows {
    fn push(&mut self, (variant, class): (usize, usize), text: &[u8], count: i64) {
        if count > 0 && text != LEFT_OUT {
            self.variants.push(variant as u32);
            self.classes.push(class as i32);
            self.genotypes.push(self.dictionary.number(text));
            self.counts.push(count);
        }
    }

    fn push_classes(&mut self, variant: usize, calls: Calls<'_>, classes: &Classes, counts: &mut Vec<i64>) {
        let codes = calls.genotypes().count().max(1);
        counts.clear();
        counts.resize(classes.sizes.len() * codes, 0);
        calls.each(|sample, code| {
            let class = classes.of_positions.get(sample).copied().flatten();
            class
                .and_then(|class| counts.get_mut(class as usize * codes + code))
                .into_iter()
                .for_each(|count| *count += 1);
        });
        for (class, (counts, size)) in counts.chunks(codes).zip(&classes.sizes).enumerate() {
            let all =
                std::iter::once(size - counts.iter().sum::<i64>()).chain(counts.iter().skip(1).copied());
            calls
                .genotypes()
                .zip(all)
                .for_each(|((text, _), count)| self.push((variant, class), text, count));
        }
    }

    fn finish(self, schema: &SchemaRef, shown: &[ArrayRef], names: ArrayRef) -> Result<RecordBatch> {
        let samples: ArrayRef = Arc::new(DictionaryArray::try_new(Int32Array::from(self.classes), names)?);
        let texts = take(&gt_array(self.dictionary.genotypes()), &UInt32Array::from(self.genotypes), None)?;
        with_computed(
            schema,
            (shown, self.variants),
            [samples, texts, Arc::new(Int64Array::from(self.counts))],
        )
    }
}

impl ByVariant {
    pub(crate) fn new(schema: SchemaRef, sample_sheet: Option<Arc<SampleClasses>>) -> Self {
        Self { schema, sample_sheet, rosters: Rosters::default(), classes: Vec::new() }
    }
}

impl Sweep for ByVariant {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished> {
        let Some(batch) = rows else { return Ok(Box::new(std::iter::empty())) };
        let ([packed], shown) = columns(&batch)?;
        let Some(sample_sheet) = &self.sample_sheet else {
            let mut rows = Rows::default();
            for (variant, calls) in counts_of(packed)?.iter().enumerate() {
                Calls::of(calls.unwrap_or_default())
                    .genotypes()
                    .for_each(|(text, count)| rows.push((variant, 0), text, count.into()));
            }
            return Ok(Box::new(std::iter::once(rows.finish(
                &self.schema,
                shown,
                Arc::new(StringArray::from(vec![""])),
            ))));
        };
        let (packed, shown, schema) = (PackedArray::of(packed)?, shown.to_vec(), Arc::clone(&self.schema));
        let numbers = self.rosters.numbers(&packed);
        self.rosters.extend(&mut self.classes, |names| Arc::new(sample_sheet.of_roster(names)));
        let classes: Vec<_> =
            numbers.into_iter().filter_map(|number| self.classes.get(number).cloned()).collect();
        let (mut next, mut counts) = (0, Vec::new());
        Ok(Box::new(std::iter::from_fn(move || {
            let first = (next..packed.calls.len()).find_map(|row| packed.get(row))?.0;
            let (own, mut rows) = (classes.get(first)?, Rows::default());
            while next < packed.calls.len() && rows.counts.len() < ROWS_MAX {
                match packed.get(next) {
                    Some((key, calls)) if key == first => rows.push_classes(next, calls, own, &mut counts),
                    Some(_) => break,
                    None => {}
                }
                next += 1;
            }
            Some(rows.finish(&schema, &shown, Arc::clone(&own.names)))
        })))
    }
}
