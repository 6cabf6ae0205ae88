//! The samples of a source: whose a read is, by its read group.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray, DictionaryArray, Int32Array, StringArray},
    datatypes::Int32Type,
};
use datafusion::common::HashMap;
use genomdb_layout::catalog::SourceSummary;

/// The samples of one source.
#[derive(Debug)]
pub(crate) struct Samples {
    /// The values of the dictionary of `sample`.
    pub(crate) names: ArrayRef,
    /// The index in these of the sample of each read group.
    of_group: HashMap<String, i32>,
    /// The source's only sample, to which reads without a read group belong as well.
    only: Option<i32>,
}

impl Samples {
    pub(crate) fn from_source(source: Option<&SourceSummary>) -> Self {
        let (names, groups) = source.map(|own| (&*own.samples, &*own.read_groups)).unwrap_or_default();
        let (mut distinct, mut by_name) = (Vec::new(), HashMap::new());
        for name in names {
            by_name.entry(name).or_insert_with(|| {
                distinct.push(name);
                distinct.len() as i32 - 1
            });
        }
        let of_group =
            groups.iter().filter_map(|group| Some((group.id.clone(), *by_name.get(group.sample.as_ref()?)?)));
        let only = (names.len() == 1).then_some(0);
        Self { names: Arc::new(StringArray::from_iter_values(distinct)), of_group: of_group.collect(), only }
    }

    /// Returns the sample of each row, by its index in the names.
    pub(crate) fn of_groups(&self, groups: &DictionaryArray<Int32Type>) -> Int32Array {
        let only = self.only;
        let of_group = |name: Option<&str>| self.of_group.get(name?).copied().or(only);
        let known: Vec<Option<i32>> = groups.values().as_string::<i32>().iter().map(of_group).collect();
        let sample = |group: Option<i32>| match group.and_then(|group| usize::try_from(group).ok()) {
            Some(group) => known.get(group).copied().flatten(),
            None => only,
        };
        groups.keys().iter().map(sample).collect()
    }
}
