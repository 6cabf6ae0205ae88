//! The samples that a query has written keep the ids that they have in the tables which it read.

use std::{
    collections::{BTreeSet, HashMap, HashSet, hash_map::Entry},
    sync::Arc,
};

use genomdb_layout::{
    catalog::{
        Attachment, Catalog, SourceSummary, TableEntry,
        people::{Listed, NameHash, Roster, SampleId},
    },
    key::SourceId,
};
use genomdb_storage::Storage;

use super::{SourceSamples, has_samples, ids_in, namesake_warning};
use crate::{Erasures, LoadError, change_catalog};

/// The rows that a statement has written.
#[derive(Debug)]
pub struct Copied<'a> {
    /// The catalog that it has read.
    pub read: &'a Catalog,
    /// The tables that it has read.
    pub parents: &'a [Arc<TableEntry>],
    /// Its table, with only the new sources.
    pub table: &'a TableEntry,
    /// The samples in these, if they are plain rows.
    pub names_in_rows: BTreeSet<String>,
    /// Whether the table has no other rows.
    pub is_whole: bool,
}

/// A sample of a parent, by its index in a source.
type Origin<'a> = (&'a TableEntry, &'a SourceSummary, usize);

/// The ids of the parents' samples, whose headers are read on demand.
struct Parents<'a> {
    storage: &'a Storage,
    copied: &'a Copied<'a>,
    by_name: HashMap<&'a str, Vec<Origin<'a>>>,
    ids: HashMap<SourceId, Arc<[SampleId]>>,
}

impl<'a> Parents<'a> {
    fn new(storage: &'a Storage, copied: &'a Copied<'a>, names: &HashSet<&str>) -> Self {
        let mut by_name = HashMap::<_, Vec<_>>::new();
        // A publication has pseudonyms and no ids, so its samples are new data, as those of a file are.
        for table in
            copied.parents.iter().filter(|table| has_samples(table) && !Attachment::has_table(table.id))
        {
            for source in &table.sources {
                for (index, name) in
                    source.samples.iter().enumerate().filter(|(_, name)| names.contains(name.as_str()))
                {
                    by_name.entry(name.as_str()).or_default().push((&**table, source, index));
                }
            }
        }
        Self { storage, copied, by_name, ids: HashMap::new() }
    }

    /// Returns the id of a name: that in a source like the new one, or else the first.
    fn id_of(&mut self, name: &str, new: Option<&SourceSummary>) -> Result<Option<SampleId>, LoadError> {
        let origins = self.by_name.get(name).map_or(&[][..], Vec::as_slice);
        // A source whose name was taken has got a number.
        let is_like = |own: &SourceSummary| {
            new.and_then(|new| new.name.strip_prefix(&own.name))
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('#'))
        };
        let Some(&(table, source, index)) =
            origins.iter().find(|(_, own, _)| is_like(own)).or(origins.first())
        else {
            let rosters = self
                .copied
                .parents
                .iter()
                .filter_map(|table| self.copied.read.people().rosters.get(&table.id));
            return Ok(rosters.flat_map(|roster| ids_in(&roster.ids, name)).next());
        };
        let ids = match self.ids.entry(source.id) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(free) => {
                free.insert(SourceSamples::read(self.storage, self.copied.read, (table, source))?.ids)
            }
        };
        Ok(ids.get(index).copied())
    }

    /// Whether a stored table has the sample, so that the user has been told of its name.
    fn is_stored(&self, name: &str) -> bool {
        let rosters =
            self.copied.parents.iter().filter_map(|table| self.copied.read.people().rosters.get(&table.id));
        self.by_name.contains_key(name)
            || rosters.flat_map(|roster| ids_in(&roster.ids, name)).next().is_some()
    }
}

/// Records the ids of copied samples. Returns a warning if one from elsewhere has a name of an erased person. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn note_copy(storage: &Storage, copied: &Copied<'_>) -> Result<Option<String>, LoadError> {
    let Copied { read, table, names_in_rows, is_whole, .. } = copied;
    let sources = Vec::from_iter(
        table.sources.iter().filter(|source| has_samples(table) && !source.samples.is_empty()),
    );
    let names = sources.iter().flat_map(|source| &source.samples).chain(names_in_rows).map(String::as_str);
    let (mut parents, mut listed) = (Parents::new(storage, copied, &names.clone().collect()), Vec::new());
    for source in &sources {
        let inherited = source.samples.iter().map(|name| parents.id_of(name, Some(source)));
        let inherited = inherited.collect::<Result<Vec<_>, _>>()?;
        if inherited.iter().any(Option::is_some) {
            let ids = inherited.into_iter().zip(&source.samples);
            let ids = ids.map(|(id, name)| id.unwrap_or_else(|| SampleId::in_file(source, name)));
            listed.push((source.id, Listed::new(Vec::from_iter(ids))));
        }
    }
    let old = read.people().rosters.get(&table.id);
    let mut roster = old.filter(|_| !is_whole).map(|old| Roster::clone(&old.ids)).unwrap_or_default();
    for name in names_in_rows {
        roster.extend(parents.id_of(name, None)?.map(|id| (NameHash::of(name), id)));
    }
    if !listed.is_empty() || old.map_or(!roster.is_empty(), |old| *old.ids != roster) {
        change_catalog(storage, |catalog, _| {
            let people = catalog.people_mut();
            people.sources.extend(listed.iter().cloned());
            people.rosters.remove(&table.id);
            people.rosters.extend((!roster.is_empty()).then(|| (table.id, Listed::new(roster.clone()))));
            Ok(())
        })?;
    }
    let mut foreign = names.filter(|name| !parents.is_stored(name)).peekable();
    let Some(erasures) = foreign.peek().map(|_| Erasures::read(storage, read)).transpose()? else {
        return Ok(None);
    };
    Ok(namesake_warning(foreign.filter(|name| erasures.knows_name(name))))
}
