//! The names that samples are given: by a rename, or by the source that their file replaces.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
};

use genomdb_layout::catalog::{
    Catalog, SourceSummary, TableEntry,
    people::{Listed, NameHash, People, Person, SampleId, SampleName},
};

use super::{Sample, SourceSamples};
use crate::{Database, LoadError, clock::now_ms};

/// The time of a name that a load or an earlier release has given.
const UNKNOWN_TIME_MS: u64 = 1;

impl Sample<'_> {
    /// Returns the names of a sample that the catalog has not seen renamed.
    pub(super) fn unrecorded_names(&self) -> Vec<SampleName> {
        let given = (self.name != self.name_in_file).then(|| SampleName::new(self.name, UNKNOWN_TIME_MS));
        std::iter::once(SampleName::new(self.name_in_file, 0)).chain(given).collect()
    }
}

/// Gives a source other names for some samples, all at once.
pub(crate) fn rename_in(source: &mut SourceSummary, names: &HashMap<String, String>) {
    let in_groups = source.read_groups.iter_mut().filter_map(|group| group.sample.as_mut());
    for name in source.samples.iter_mut().chain(in_groups) {
        names.get(name).into_iter().for_each(|new| name.clone_from(new));
    }
}

/// Records the ids and the new names of samples of a table that are about to be renamed.
pub(crate) fn note_renames(
    database: &Database,
    catalog: &mut Catalog,
    table: &TableEntry,
    names: &HashMap<String, String>,
) -> Result<(), LoadError> {
    let sources =
        table.sources.iter().filter(|source| source.samples.iter().any(|name| names.contains_key(name)));
    let sources =
        sources.map(|source| Ok((source, SourceSamples::read(database, catalog, (table, source), &[])?)));
    let (sources, before) =
        (sources.collect::<Result<Vec<_>, LoadError>>()?, Arc::clone(&catalog.lifecycle.people));
    let (known, mut seen) = (before.by_id(), HashSet::new());
    // A sample of several files becomes one person, but two known people never do.
    let mut renamed = BTreeMap::<_, Person>::new();
    for sample in sources.iter().flat_map(|(source, own)| own.iter(source)) {
        let Some(id) = sample.id.filter(|id| names.contains_key(sample.name) && seen.insert(*id)) else {
            continue;
        };
        match known.get(&id) {
            Some(person) => {
                renamed.entry((sample.name, "", person.ids.first())).or_insert_with(|| Person::clone(person));
            }
            None => renamed
                .entry((sample.name, sample.name_in_file, None))
                .or_insert_with(|| Person { ids: Vec::new(), names: sample.unrecorded_names() })
                .ids
                .push(id),
        }
    }
    let (people, now) = (catalog.people_mut(), now_ms());
    for ((old, ..), mut person) in renamed {
        let after_last = person.names.last().map_or(0, |last| last.given_ms + 1);
        person.names.extend(names.get(old).map(|new| SampleName::new(new, now.max(after_last))));
        people.put(person);
    }
    people.sources.extend(sources.into_iter().map(|(source, own)| (source.id, Listed::new(own.ids))));
    Ok(())
}

/// Returns one of some samples that has had a name of another.
pub(super) fn swapped<'a>(people: &People, samples: &[Sample<'a>]) -> Option<&'a str> {
    let (renamed, mut bearers) = (people.by_id(), HashMap::new());
    samples.iter().find_map(|sample| {
        let person = sample.id.and_then(|id| renamed.get(&id));
        let recorded = person.into_iter().flat_map(|person| &person.names).map(|name| name.hash);
        let mut names = recorded.chain([sample.name, sample.name_in_file].map(NameHash::new));
        names.any(|name| *bearers.entry(name).or_insert(sample.name) != sample.name).then_some(sample.name)
    })
}

/// A source that a new version of its file replaces.
#[derive(Debug)]
pub(crate) struct Predecessor {
    source: SourceSummary,
    samples: SourceSamples,
}

impl Predecessor {
    pub(crate) fn read(
        database: &Database,
        catalog: &Catalog,
        (table, source): (&TableEntry, &SourceSummary),
    ) -> Result<Self, LoadError> {
        Ok(Self {
            samples: SourceSamples::read(database, catalog, (table, source), &[])?,
            source: source.clone(),
        })
    }

    /// Returns for each name in the new file the sample that it continues: the one with this name in the old file, or else
    /// in the table, or else at some time between.
    pub(super) fn continued(&self, people: &People, names: &[String]) -> Vec<Option<Sample<'_>>> {
        let (old, renamed) = (Vec::from_iter(self.samples.iter(&self.source)), people.by_id());
        let earlier = old.iter().flat_map(|sample| {
            let person = sample.id.and_then(|id| renamed.get(&id));
            person.into_iter().flat_map(|person| &person.names).map(move |name| (name.hash, sample))
        });
        let by = |name: for<'s> fn(&Sample<'s>) -> &'s str| {
            HashMap::<_, _>::from_iter(old.iter().map(|sample| (NameHash::new(name(sample)), sample)))
        };
        let (mut continued, mut taken) = (vec![None; names.len()], HashSet::new());
        for by_name in [by(|sample| sample.name_in_file), by(|sample| sample.name), earlier.collect()] {
            for (slot, name) in continued.iter_mut().zip(names).filter(|(slot, _)| slot.is_none()) {
                *slot =
                    by_name.get(&NameHash::new(name)).filter(|old| taken.insert(old.name)).map(|old| **old);
            }
        }
        continued
    }

    /// Returns the only sample, which a file of reads without read groups continues.
    pub(super) fn only_sample(&self) -> Option<(&String, SampleId)> {
        match (self.source.samples.as_slice(), &*self.samples.ids) {
            ([name], [id]) => Some((name, *id)),
            _ => None,
        }
    }
}
