//! The samples that a query has written keep the ids that they have in the tables which it read.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use genomdb_layout::catalog::{
    Attachment, Catalog, SourceSummary, TableEntry,
    people::{Listed, NameHash, Roster, SampleId},
};

use super::{Sample, TableSamples, namesake_warning};
use crate::{Database, Erasures, LoadError, catalog::change_catalog, stored::has_samples};

/// The rows that a statement has written.
#[derive(Debug)]
pub struct Copied<'a> {
    /// The catalog that it has read.
    pub read: &'a Catalog,
    /// The tables that its samples may come from.
    pub parents: &'a [Parent],
    /// Its table, with only the new sources.
    pub table: &'a TableEntry,
    /// The samples in these, if they are plain rows.
    pub names_in_rows: BTreeSet<String>,
    /// Whether the table has no other rows.
    pub is_whole: bool,
}

/// A table that a statement has read.
#[derive(Debug)]
pub struct Parent {
    /// The table.
    pub table: Arc<TableEntry>,
    /// The version of the catalog, if it is an earlier one.
    pub version: Option<u64>,
    /// Whether the written rows are known to come from it, and not only to be chosen by it.
    pub is_copied: bool,
}

impl Parent {
    /// Returns the erasures that have not reached its version.
    fn later(&self, erasures: &Erasures) -> Erasures {
        erasures.after(self.version.unwrap_or(u64::MAX))
    }
}

/// A sample of a parent.
struct Origin<'a> {
    /// The index of the parent.
    parent: usize,
    is_copied: bool,
    source: Option<&'a SourceSummary>,
    id: SampleId,
}

/// The samples of the parents.
#[derive(Default)]
struct Origins<'a> {
    by_name: HashMap<&'a str, Vec<Origin<'a>>>,
    /// The samples of earlier versions that have a name of a person who was erased since. No report has listed them.
    namesakes: HashSet<&'a str>,
}

impl<'a> Origins<'a> {
    /// Adds the samples of a parent, which the `later` erasures have not reached.
    fn add(&mut self, (parent, is_copied): (usize, bool), samples: &'a TableSamples, later: &Erasures) {
        let key = |sample: &Sample<'a>| (sample.source.map(|source| source.id), sample.name);
        let mut erased = HashSet::new();
        if !later.is_empty() {
            let given = later.given_names(std::slice::from_ref(samples));
            erased.extend(later.erased_in(samples, &given).iter().map(key));
            self.namesakes.extend(later.unreported_namesakes(samples, &given));
        }
        for sample in samples.iter() {
            let id = if erased.contains(&key(&sample)) { Some(SampleId::ERASED) } else { sample.id };
            let origin = id.map(|id| Origin { parent, is_copied, source: sample.source, id });
            self.by_name.entry(sample.name).or_default().extend(origin);
        }
    }

    fn get(&self, name: &str) -> &[Origin<'a>] {
        self.by_name.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns the id of a sample of a new source: that in a source of its name, or else the first.
    fn id_in(&self, new: &SourceSummary, name: &str) -> Option<SampleId> {
        // A source whose name was taken has got a number.
        let has_name = |own: &SourceSummary| {
            new.name.strip_prefix(&own.name).is_some_and(|rest| rest.is_empty() || rest.starts_with('#'))
        };
        let origins = self.get(name);
        origins.iter().find(|own| own.source.is_some_and(has_name)).or(origins.first()).map(|own| own.id)
    }

    /// Returns the ids of a name in plain rows, which have the values of the copied parents, or else of any. One id stands
    /// for all files of a parent, since an erasure finds these together.
    fn ids_in_rows(&self, name: &str) -> impl Iterator<Item = SampleId> {
        let is_same =
            |one: &Origin<'_>, other: &Origin<'_>| one.parent == other.parent && one.source.is_some();
        let is_copied = self.get(name).iter().any(|own| own.is_copied);
        let firsts = self.get(name).chunk_by(is_same).filter_map(<[_]>::first);
        firsts.filter(move |own| own.is_copied == is_copied).map(|own| own.id)
    }
}

/// Returns a warning if a statement has read an earlier version of a table with somebody who was erased since. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn derivation_warning(
    database: &Database,
    read: &Catalog,
    parents: &[Parent],
) -> Result<Option<String>, LoadError> {
    let erasures = Erasures::read(database, read)?;
    let has_erased = |parent: &&Parent| {
        let later = parent.later(&erasures);
        let mut names = parent.table.sources.iter().flat_map(|source| &source.samples);
        let roster = read.people().rosters.get(&parent.table.id);
        names.any(|name| later.knows_name(name))
            || roster.is_some_and(|roster| roster.ids.iter().any(|(_, id)| later.has_id(*id)))
    };
    let names = Vec::from_iter(parents.iter().filter(has_erased).map(|own| format!("`{}`", own.table.name)));
    Ok((!names.is_empty()).then(|| {
        format!(
            "the new values may derive from a sample that was erased after this version of {}",
            super::listed(names)
        )
    }))
}

/// Records the ids of copied samples. Returns a warning if one from elsewhere has a name of an erased person. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn note_copy(database: &Database, copied: &Copied<'_>) -> Result<Option<String>, LoadError> {
    let Copied { read, parents, table, names_in_rows, is_whole } = copied;
    let sources = table.sources.iter().filter(|source| has_samples(table) && !source.samples.is_empty());
    let names = sources.clone().flat_map(|source| &source.samples).chain(names_in_rows);
    let names = HashSet::from_iter(names.map(String::as_str));
    // A publication has pseudonyms and no ids, so its samples are new data, as those of a file are.
    let parents = parents.iter().filter(|parent| !Attachment::has_table(parent.table.id));
    let samples =
        parents.clone().map(|parent| TableSamples::with_names(database, read, &parent.table, &names));
    let samples = samples.collect::<Result<Vec<_>, _>>()?;
    let (erasures, mut origins) = (Erasures::read(database, read)?, Origins::default());
    for (index, (parent, samples)) in parents.zip(&samples).enumerate() {
        origins.add((index, parent.is_copied), samples, &parent.later(&erasures));
    }
    let mut listed = Vec::new();
    for source in sources.filter(|source| source.samples.iter().any(|name| !origins.get(name).is_empty())) {
        let id =
            |name: &String| origins.id_in(source, name).unwrap_or_else(|| SampleId::in_file(source, name));
        listed.push((source.id, Listed::new(Vec::from_iter(source.samples.iter().map(id)))));
    }
    let old = read.people().rosters.get(&table.id);
    let mut roster = old.filter(|_| !is_whole).map(|old| Roster::clone(&old.ids)).unwrap_or_default();
    for name in names_in_rows {
        roster.extend(origins.ids_in_rows(name).map(|id| (NameHash::new(name), id)));
    }
    if !listed.is_empty() || old.map_or(!roster.is_empty(), |old| *old.ids != roster) {
        change_catalog(database, |catalog, _| {
            let people = catalog.people_mut();
            people.sources.extend(listed.iter().cloned());
            people.rosters.remove(&table.id);
            people.rosters.extend((!roster.is_empty()).then(|| (table.id, Listed::new(roster.clone()))));
            Ok(())
        })?;
    }
    let is_namesake = |name: &&str| {
        origins.namesakes.contains(name) || origins.get(name).is_empty() && erasures.knows_name(name)
    };
    Ok(namesake_warning(names.into_iter().filter(is_namesake)))
}
