//! The sources and samples that filters on their names leave. The catalog knows all names, so no index is read.

use std::{collections::HashSet, sync::Arc};

use arrow::{
    array::{Array as _, AsArray as _, DictionaryArray, Int32Array, RecordBatch, StringBuilder},
    compute::cast,
};
use datafusion::{
    common::Result,
    physical_expr::{PhysicalExpr, conjunction},
};

use crate::{columns::Origin, dataset::Dataset, scan::ReadColumns};

/// The sources, by their indexes in the table, and the samples of which rows may pass.
pub(crate) struct Passing {
    pub(crate) sources: Vec<usize>,
    pub(super) samples: HashSet<String>,
}

/// Evaluates the filters that read only `source` and `sample` on every pair of names that a row can have; `None` if
/// there is no such filter.
pub(crate) fn passing(dataset: &Dataset, filters: &[Arc<dyn PhysicalExpr>]) -> Result<Option<Passing>> {
    let origin = |column: &usize| dataset.columns.origin(*column);
    let mut of_names = Vec::new();
    for filter in filters {
        let read = ReadColumns::from_exprs([filter], &dataset.columns)?;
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
    let read = ReadColumns::from_exprs([&filter], &dataset.columns)?;
    let pairs = || {
        dataset.entry.sources.iter().enumerate().flat_map(|(source_index, source)| {
            // A read without a known read group has no sample, unless its source has just one.
            let none = (source.samples.len() != 1 && !dataset.has_calls()).then_some(None);
            let samples = source.samples.iter().map(|sample| Some(sample.as_str())).chain(none);
            samples.map(move |sample| (source_index, source.name.as_str(), sample))
        })
    };
    let columns = read.columns.iter().zip(read.schema.fields()).map(|(column, field)| {
        let is_source = origin(column) == Some(&Origin::Source);
        let mut names = StringBuilder::with_capacity(dataset.entry.sources.len(), 0);
        pairs().for_each(|(_, source, sample)| {
            names.append_option(if is_source { Some(source) } else { sample })
        });
        let names = names.finish();
        // A key for each row spares hashing the names.
        let keys = Int32Array::new((0..names.len() as i32).collect(), names.nulls().cloned());
        cast(&DictionaryArray::try_new(keys, Arc::new(names))?, field.data_type())
    });
    let batch = RecordBatch::try_new(Arc::clone(&read.schema), columns.collect::<Result<_, _>>()?)?;
    let passed = read.rewrite(&filter)?.evaluate(&batch)?.into_array(batch.num_rows())?;
    let Some(passed) = passed.as_boolean_opt() else { return Ok(None) };
    let mut passing = Passing { sources: Vec::new(), samples: HashSet::new() };
    for ((source_index, _, sample), _) in pairs().zip(passed).filter(|(_, passed)| *passed == Some(true)) {
        passing.sources.push(source_index);
        passing.samples.extend(sample.map(str::to_owned));
    }
    passing.sources.dedup();
    Ok(Some(passing))
}
