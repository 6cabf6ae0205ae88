//! The samples of a table: whose a read is, by its read group.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{ArrayRef, AsArray, DictionaryArray, Int32Array, StringArray},
    datatypes::Int32Type,
};
use genomdb_layout::catalog::{SourceSummary, TableEntry};

/// The samples of all sources of a table.
#[derive(Debug)]
pub(crate) struct Samples {
    /// Each name once: the values of the dictionary of `sample`.
    names: ArrayRef,
    sources: Vec<SourceSamples>,
}

/// The samples of one source, by their indexes in [`Samples::names`].
#[derive(Debug)]
struct SourceSamples {
    /// The source's only sample, to which reads without a read group belong as well.
    only: Option<i32>,
    of_group: HashMap<String, i32>,
}

impl Samples {
    pub(crate) fn of(table: &TableEntry) -> Self {
        let mut names: Vec<&str> = Vec::new();
        let mut indexes: HashMap<&str, i32> = HashMap::new();
        for name in table.sources.iter().flat_map(|source| &source.samples) {
            indexes.entry(name).or_insert_with(|| {
                names.push(name);
                i32::try_from(names.len() - 1).unwrap_or(i32::MAX)
            });
        }
        let index = |name: &String| indexes.get(name.as_str()).copied();
        let of_source = |source: &SourceSummary| SourceSamples {
            only: if let [only] = source.samples.as_slice() { index(only) } else { None },
            of_group: source
                .read_groups
                .iter()
                .filter_map(|group| Some((group.id.clone(), index(group.sample.as_ref()?)?)))
                .collect(),
        };
        let sources = table.sources.iter().map(of_source).collect();
        Self { names: Arc::new(StringArray::from_iter_values(names)), sources }
    }

    /// The samples of the rows of a source, by their indexes in the names that come with them.
    pub(crate) fn of_groups(
        &self,
        source: usize,
        groups: &DictionaryArray<Int32Type>,
    ) -> (Int32Array, &ArrayRef) {
        let source = self.sources.get(source);
        let only = source.and_then(|source| source.only);
        let of_group = |name: Option<&str>| source?.of_group.get(name?).copied().or(only);
        let known: Vec<Option<i32>> = groups.values().as_string::<i32>().iter().map(of_group).collect();
        let sample = |group: Option<i32>| match group.and_then(|group| usize::try_from(group).ok()) {
            Some(group) => known.get(group).copied().flatten(),
            None => only,
        };
        (groups.keys().iter().map(sample).collect(), &self.names)
    }
}
