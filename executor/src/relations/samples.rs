//! The samples of a table: whose a read is, by its read group.

use std::sync::{Arc, OnceLock};

use arrow::{
    array::{ArrayRef, AsArray, DictionaryArray, Int32Array, StringBuilder},
    datatypes::Int32Type,
};
use datafusion::common::HashMap;
use genomdb_layout::catalog::TableEntry;

/// The samples of all sources of a table.
#[derive(Debug)]
pub(crate) struct Samples {
    table: Arc<TableEntry>,
    /// Each name once: the values of the dictionary of `sample`.
    names: ArrayRef,
    /// The index in these of each sample, one source after the other.
    indexes: Vec<i32>,
    /// Where those of each source begin, and its read groups once it is read.
    sources: Vec<(usize, OnceLock<Box<SourceSamples>>)>,
}

/// The samples of one source, by their indexes in [`Samples::names`].
#[derive(Debug)]
struct SourceSamples {
    /// The source's only sample, to which reads without a read group belong as well.
    only: Option<i32>,
    of_group: HashMap<String, i32>,
}

impl Samples {
    pub(crate) fn of(table: &Arc<TableEntry>) -> Self {
        let count = table.sources.len();
        let (mut names, mut known) = (StringBuilder::new(), HashMap::<&str, i32>::with_capacity(count));
        let (mut indexes, mut sources) = (Vec::with_capacity(count), Vec::with_capacity(count));
        for source in &table.sources {
            sources.push((indexes.len(), OnceLock::new()));
            for name in &source.samples {
                let next = i32::try_from(known.len()).unwrap_or(i32::MAX);
                indexes.push(*known.entry(name).or_insert_with(|| {
                    names.append_value(name);
                    next
                }));
            }
        }
        Self { table: Arc::clone(table), names: Arc::new(names.finish()), indexes, sources }
    }

    fn of_source(&self, index: usize) -> Option<&SourceSamples> {
        let (source, (first, samples)) = self.table.sources.get(index).zip(self.sources.get(index))?;
        let indexes = self.indexes.get(*first..*first + source.samples.len())?;
        Some(samples.get_or_init(|| {
            let by_name: HashMap<_, _> = source.samples.iter().zip(indexes).collect();
            let groups = source.read_groups.iter();
            let of_group =
                groups.filter_map(|group| Some((group.id.clone(), **by_name.get(group.sample.as_ref()?)?)));
            let only = if let [only] = indexes { Some(*only) } else { None };
            Box::new(SourceSamples { only, of_group: of_group.collect() })
        }))
    }

    /// The samples of the rows of a source, by their indexes in the names that come with them.
    pub(crate) fn of_groups(
        &self,
        source: usize,
        groups: &DictionaryArray<Int32Type>,
    ) -> (Int32Array, &ArrayRef) {
        let source = self.of_source(source);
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
