//! The identities of samples, which outlast their names (ERASE-2).
//!
//! The id of a sample follows from the content of its file and its name there, so the catalog lists only the ids that do
//! not: those of renamed, copied and replaced samples. A source of an earlier release thus has the same ids in every
//! backup, without a migration.

mod codec;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use genomdb_genome::pseudonyms::Pseudonyms;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

pub(super) use self::codec::PeoplePart;
use super::{Attachment, Catalog, SourceSummary, TableEntry};
use crate::key::{SourceId, TableId};

/// The identity of a sample.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SampleId(pub u64);

/// A name without its text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NameHash(pub u64);

/// A present or former name of a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SampleName {
    /// Its hash.
    pub hash: NameHash,
    /// Its text, until the person has left all tables, or somebody of this name is erased.
    pub text: Option<String>,
    /// The time of the rename, in ms since 1970; 0 for the name in a file.
    pub given_ms: u64,
}

/// Samples that were renamed together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// The samples, such as one in the file of each chromosome.
    pub ids: Vec<SampleId>,
    /// The names, oldest first; the last one was given last, in whichever table.
    pub names: Vec<SampleName>,
}

/// The samples of a plain table that a query has copied from records. Rows of several people may have one name.
pub type Roster = BTreeSet<(NameHash, SampleId)>;

/// Ids that stay for as long as the history or a snapshot has their source or table.
#[derive(Debug, PartialEq, Eq)]
pub struct Listed<T: ?Sized> {
    /// The ids.
    pub ids: Arc<T>,
    /// The version that dropped the source or table.
    pub dropped: Option<u64>,
}

/// All that a catalog knows of its samples apart from their present names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct People {
    /// The id of each sample of a source, in their order.
    pub sources: BTreeMap<SourceId, Listed<[SampleId]>>,
    /// The samples of plain copies.
    pub rosters: BTreeMap<TableId, Listed<Roster>>,
    /// The people who were renamed, by their first ids. One who has left all tables stays, since a backup may have them.
    pub renamed: BTreeMap<SampleId, Arc<Person>>,
    /// The number of times that erasures were recorded. A commit that has not seen one fails on it, and looks again.
    pub erasures: u64,
}

impl SampleId {
    /// The id of a copy of a sample that an erasure has found without its id, such as by its name. No commit keeps it.
    pub const ERASED: Self = Self(0);

    /// Returns the id of the sample that has a name in the file of a source.
    pub fn in_file(source: &SourceSummary, name: &str) -> Self {
        // The records of a query have no checksum.
        let content = if source.checksum == 0 { source.loaded_at_ms.into() } else { source.checksum };
        Self(xxh3_64_with_seed(name.as_bytes(), xxh3_64(&content.to_le_bytes())))
    }
}

impl NameHash {
    /// Hashes a name.
    pub fn new(name: &str) -> Self {
        Self(xxh3_64(name.as_bytes()))
    }
}

impl SampleName {
    /// Returns a name with its text.
    pub fn new(text: &str, given_ms: u64) -> Self {
        Self { hash: NameHash::new(text), text: Some(text.to_owned()), given_ms }
    }
}

impl<T: ?Sized> Listed<T> {
    /// Lists the ids of a source or table that exists.
    pub fn new(ids: impl Into<Arc<T>>) -> Self {
        Self { ids: ids.into(), dropped: None }
    }
}

impl<T: ?Sized> Clone for Listed<T> {
    fn clone(&self) -> Self {
        Self { ids: Arc::clone(&self.ids), dropped: self.dropped }
    }
}

impl People {
    /// Whether a release without identities would miss nothing.
    pub fn is_empty(&self) -> bool {
        self.sources.is_empty() && self.rosters.is_empty() && self.renamed.is_empty() && self.erasures == 0
    }

    /// Returns the ids of the samples of a source, which have these names in its file.
    pub fn ids(&self, source: &SourceSummary, names_in_file: &[String]) -> Arc<[SampleId]> {
        match self.sources.get(&source.id).filter(|listed| listed.ids.len() == source.samples.len()) {
            Some(listed) => Arc::clone(&listed.ids),
            None => names_in_file.iter().map(|name| SampleId::in_file(source, name)).collect(),
        }
    }

    /// Returns the person of each id that was renamed.
    pub fn by_id(&self) -> HashMap<SampleId, &Arc<Person>> {
        self.renamed.values().flat_map(|person| person.ids.iter().map(move |id| (*id, person))).collect()
    }

    /// Adds a person, or replaces the one with the same first id.
    pub fn put(&mut self, person: impl Into<Arc<Person>>) {
        let person = person.into();
        self.renamed.extend(person.ids.first().copied().map(|first| (first, person)));
    }

    /// Returns the present name for each former one of a table's samples, unless another sample has that now.
    pub fn pseudonyms<'a>(&'a self, table: &'a TableEntry) -> Pseudonyms<'a> {
        let listed = table.sources.iter().filter_map(|source| Some((source, self.sources.get(&source.id)?)));
        if self.renamed.is_empty() || Attachment::has_table(table.id) || listed.clone().next().is_none() {
            return Pseudonyms::default();
        }
        let (people, mut pairs) = (self.by_id(), Vec::new());
        let whole = listed.filter(|(source, own)| source.samples.len() == own.ids.len());
        for (present, id) in whole.flat_map(|(source, own)| source.samples.iter().zip(own.ids.iter())) {
            let names = people.get(id).into_iter().flat_map(|person| &person.names);
            pairs.extend(names.filter_map(|name| Some((name.text.as_ref()?.as_bytes(), present.as_str()))));
        }
        let present = table.sources.iter().flat_map(|source| &source.samples);
        Pseudonyms::new(pairs.into_iter().chain(present.map(|name| (name.as_bytes(), name.as_str()))))
    }

    /// Removes the strings of some names.
    pub fn forget_names(&mut self, is_forgotten: impl Fn(&Person, &SampleName) -> bool) {
        for person in self.renamed.values_mut() {
            let forgotten = Vec::from_iter(
                person.names.iter().map(|name| name.text.is_some() && is_forgotten(person, name)),
            );
            if forgotten.contains(&true) {
                let names = Arc::make_mut(person).names.iter_mut().zip(forgotten);
                names.filter(|(_, is_forgotten)| *is_forgotten).for_each(|(name, _)| name.text = None);
            }
        }
    }
}

impl Catalog {
    /// Returns the identities of the samples.
    #[doc(hidden)]
    pub fn people(&self) -> &People {
        &self.lifecycle.people
    }

    /// Returns the identities of the samples, to change them.
    #[doc(hidden)]
    pub fn people_mut(&mut self) -> &mut People {
        Arc::make_mut(&mut self.lifecycle.people)
    }

    /// Notes which listed ids this version has dropped or brought back, and removes those that no version needs.
    #[doc(hidden)]
    pub fn expire_sample_ids(&mut self) {
        let People { sources, rosters, .. } = self.people();
        if sources.is_empty() && rosters.is_empty() {
            return;
        }
        let snapshots = self.lifecycle.snapshots.iter().map(|snapshot| snapshot.version);
        let versions = (snapshots.fold(self.lifecycle.oldest, u64::min), self.version);
        let present = self.tables.iter().flat_map(|table| &table.sources).map(|source| source.id);
        let sources = expired(sources, &present.collect(), versions);
        let rosters = expired(rosters, &self.tables.iter().map(|table| table.id).collect(), versions);
        if let Some(sources) = sources {
            self.people_mut().sources = sources;
        }
        if let Some(rosters) = rosters {
            self.people_mut().rosters = rosters;
        }
    }
}

/// Returns the lists of ids after a version, unless they stay as they are.
fn expired<K: Copy + Ord + std::hash::Hash, T: ?Sized>(
    all: &BTreeMap<K, Listed<T>>,
    present: &HashSet<K>,
    (oldest, version): (u64, u64),
) -> Option<BTreeMap<K, Listed<T>>> {
    let dropped = |key: &K, own: &Listed<T>| (!present.contains(key)).then(|| own.dropped.unwrap_or(version));
    let is_needed = |dropped: Option<u64>| dropped.is_none_or(|dropped| oldest < dropped);
    all.iter().any(|(key, own)| dropped(key, own) != own.dropped || !is_needed(own.dropped)).then(|| {
        let marked =
            all.iter().map(|(key, own)| (*key, Listed { dropped: dropped(key, own), ..own.clone() }));
        marked.filter(|(_, own)| is_needed(own.dropped)).collect()
    })
}
