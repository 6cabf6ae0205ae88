//! The sources and samples that filters on their names leave. The catalog knows all names, so no index is read.

use std::{collections::HashSet, sync::Arc};

use arrow::{
    array::{Array as _, AsArray as _, DictionaryArray, Int32Array, RecordBatch, StringArray},
    compute::cast,
};
use datafusion::{
    common::Result,
    physical_expr::{PhysicalExpr, conjunction},
};

use crate::{columns::Origin, relations::dataset::Dataset, scan::ReadColumns};

/// The sources, by their indexes in the table, and the samples of which rows may pass.
pub(super) struct Passing {
    pub(super) sources: Vec<usize>,
    pub(super) samples: HashSet<String>,
}

/// Evaluates the filters that read only `source` and `sample` on every pair of names that a row can have; `None` if
/// there is no such filter.
pub(super) fn passing(dataset: &Dataset, filters: &[Arc<dyn PhysicalExpr>]) -> Result<Option<Passing>> {
    let origin = |column: &usize| dataset.columns.origin(*column);
    let mut of_names = Vec::new();
    for filter in filters {
        let read = ReadColumns::of([filter], &dataset.columns)?;
        let is_name =
            |column| matches!(origin(column), Some(Origin::Source | Origin::Sample | Origin::SampleOfCall));
        if !read.columns.is_empty() && read.counts.is_empty() && read.columns.iter().all(is_name) {
            of_names.push(Arc::clone(filter));
        }
    }
    if of_names.is_empty() {
        return Ok(None);
    }
    let filter = conjunction(of_names);
    let read = ReadColumns::of([&filter], &dataset.columns)?;
    let mut pairs = Vec::with_capacity(dataset.entry.sources.len());
    for (place, source) in dataset.entry.sources.iter().enumerate() {
        pairs
            .extend(source.samples.iter().map(|sample| (place, source.name.as_str(), Some(sample.as_str()))));
        // A read without a known read group has no sample, unless its source has just one.
        if source.samples.len() != 1 && !dataset.has_calls() {
            pairs.push((place, &source.name, None));
        }
    }
    let columns = read.columns.iter().zip(read.schema.fields()).map(|(column, field)| {
        let is_source = origin(column) == Some(&Origin::Source);
        let names: StringArray =
            pairs.iter().map(|(_, source, sample)| if is_source { Some(*source) } else { *sample }).collect();
        // A key for each row spares hashing the names.
        let keys = Int32Array::new((0..names.len() as i32).collect(), names.nulls().cloned());
        cast(&DictionaryArray::try_new(keys, Arc::new(names))?, field.data_type())
    });
    let batch = RecordBatch::try_new(Arc::clone(&read.schema), columns.collect::<Result<_, _>>()?)?;
    let passed = read.rewrite(&filter)?.evaluate(&batch)?.into_array(pairs.len())?;
    let Some(passed) = passed.as_boolean_opt() else { return Ok(None) };
    let pairs = pairs.iter().zip(passed).filter(|(_, passed)| *passed == Some(true));
    let mut sources: Vec<_> = pairs.clone().map(|((place, ..), _)| *place).collect();
    sources.dedup();
    Ok(Some(Passing {
        sources,
        samples: pairs.filter_map(|((.., sample), _)| sample.map(str::to_owned)).collect(),
    }))
}
