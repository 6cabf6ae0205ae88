//! The kinds of records of an erasure, and the samples that they find.
//!
//! | record | meaning |
//! |---|---|
//! | id | the sample is erased, under any name |
//! | given | the statement had this name: it also means other samples that have it beside an erased one |
//! | source | an erased sample had this name in a source of this name, as in another version of its file |
//! | spared | this id only shares a given name; without a name, the report has listed it as a namesake |
//! | former | an erased person had this name, so new data with it gets a warning |
//! | file | the file was erased from this table |
//! | name | everybody with this name is erased: no table had it, or an earlier release wrote the record |

use std::{
    cell::LazyCell,
    collections::{BTreeMap, HashSet},
};

use genomdb_layout::{
    catalog::{
        Catalog, SourceSummary, TableEntry,
        people::{Listed, NameHash, Roster, SampleId},
    },
    erasure::Erasure,
    key::TableId,
};
use genomdb_storage::{Storage, WriteBatch};

use super::{Erasures, change_people};
use crate::{
    LoadError,
    people::{Sample, TableSamples},
};

// No name begins with a zero byte.
const ID: &[u8] = b"\0id";
const GIVEN: &[u8] = b"\0given";
const SOURCE: &[u8] = b"\0source";
const SPARED: &[u8] = b"\0spared";
const FORMER: &[u8] = b"\0former";
const FILE: &[u8] = b"\0file";

/// A table keeps its number when it is renamed, and its name when it is restored or made again.
fn marks_of(table: &TableEntry) -> [Vec<u8>; 2] {
    [table.id.0.to_le_bytes().to_vec(), [table.dataset.as_bytes(), b"\0", table.name.as_bytes()].concat()]
}

impl Erasures {
    pub(crate) fn add_id(&mut self, id: SampleId) {
        self.add_parts(&[ID, &id.0.to_le_bytes()]);
    }

    pub(crate) fn add_given(&mut self, name: &str) {
        self.add_parts(&[GIVEN, name.as_bytes()]);
        self.add_former(name);
    }

    pub(crate) fn add_former(&mut self, name: &str) {
        self.add_parts(&[FORMER, &NameHash::of(name).0.to_le_bytes()]);
    }

    /// Erases everybody with a name, unless the statement only repeats one that has found its person.
    pub(crate) fn add_unless_known(&mut self, name: &str, earlier: &Self) {
        if !earlier.has_parts(&[GIVEN, name.as_bytes()]) || earlier.has(name) {
            self.add(name);
        }
    }

    pub(crate) fn add_file(&mut self, table: &TableEntry, source: &SourceSummary, name: &str) {
        self.add_parts(&[SOURCE, name.as_bytes(), source.name.as_bytes()]);
        for mark in marks_of(table).into_iter().filter(|_| source.checksum != 0) {
            self.add_parts(&[FILE, &source.checksum.to_le_bytes(), &mark]);
        }
    }

    pub(crate) fn spare(&mut self, id: SampleId, name: &str) {
        self.add_parts(&[SPARED, &id.0.to_le_bytes(), name.as_bytes()]);
    }

    pub(crate) fn add_reported(&mut self, id: SampleId) {
        self.spare(id, "");
    }

    /// Returns the samples of a table that have or had a name of an erased person, and that no report has listed.
    #[doc(hidden)]
    pub fn unreported_namesakes<'t>(&self, table: &'t TableSamples) -> Vec<&'t str> {
        let renamed = LazyCell::new(|| table.people.by_id());
        let had_name = |id| {
            renamed.get(&id).is_some_and(|person| person.names.iter().any(|name| self.knows_hash(name.hash)))
        };
        let is_namesake = |own: &Sample<'_>| {
            (self.knows_name(own.name) || self.knows_name(own.name_in_file) || own.id.is_some_and(had_name))
                && own.id.is_none_or(|id| self.spared_ms(id, "").is_none())
        };
        table.iter().filter(is_namesake).map(|own| own.name).collect()
    }

    /// Returns the time at which an erasure of a name has left a sample alone.
    pub(crate) fn spared_ms(&self, id: SampleId, name: &str) -> Option<u64> {
        self.records.get(&self.key(&[SPARED, &id.0.to_le_bytes(), name.as_bytes()])).map(|own| own.time_ms)
    }

    /// Whether the sample with an id is erased.
    #[doc(hidden)]
    pub fn has_id(&self, id: SampleId) -> bool {
        id == SampleId::ERASED || self.has_parts(&[ID, &id.0.to_le_bytes()])
    }

    /// Whether an erased person had a name.
    #[doc(hidden)]
    pub fn knows_name(&self, name: &str) -> bool {
        self.has(name) || self.knows_hash(NameHash::of(name))
    }

    fn knows_hash(&self, name: NameHash) -> bool {
        self.has_parts(&[FORMER, &name.0.to_le_bytes()])
    }

    /// As [`Erasures::knows_name`], for a name in a file, which an earlier release recorded only with its content.
    pub(crate) fn knows_in(&self, source: &SourceSummary, name: &str) -> bool {
        self.knows_name(name) || self.has_parts(&[name.as_bytes(), &source.checksum.to_le_bytes()])
    }

    /// Whether a file with these samples was erased from a table. An earlier release did not record the table, so any
    /// that `has_others` may be the one.
    pub(crate) fn has_file(
        &self,
        (table, has_others): (&TableEntry, bool),
        source: &SourceSummary,
        names: &[String],
    ) -> bool {
        marks_of(table).iter().any(|mark| self.has_parts(&[FILE, &source.checksum.to_le_bytes(), mark]))
            || has_others && names.iter().any(|name| self.has_in(source, name))
    }

    /// Adds the writes that make the erasures of some ids unfinished.
    pub(crate) fn reopen(&self, ids: &[SampleId], writes: &mut WriteBatch) {
        for key in ids.iter().map(|id| self.key(&[ID, &id.0.to_le_bytes()])) {
            if let Some(own) = self.records.get(&key) {
                writes.put(key, Erasure::new(own.time_ms, None).to_bytes());
            }
        }
    }

    /// Returns the given names that erased ids have in some tables.
    #[doc(hidden)]
    pub fn given_names(&self, tables: &[TableSamples]) -> HashSet<String> {
        let erased =
            tables.iter().flat_map(TableSamples::iter).filter(|own| own.id.is_some_and(|id| self.has_id(id)));
        erased
            .filter(|own| self.has_parts(&[GIVEN, own.name.as_bytes()]))
            .map(|own| own.name.to_owned())
            .collect()
    }

    /// Returns the erased samples of a table, in a database that has the [`given` names](Erasures::given_names).
    #[doc(hidden)]
    pub fn erased_in<'t>(&self, table: &'t TableSamples, given: &HashSet<String>) -> Vec<Sample<'t>> {
        let is_in_file =
            |own: &Sample<'_>| own.source.is_some_and(|source| self.has_in(source, own.name_in_file));
        // Where an earlier release has recorded the person's column, the name may be that of the other half of a swap.
        let exact =
            HashSet::<_>::from_iter(table.iter().filter(is_in_file).filter_map(|own| Some(own.source?.id)));
        let renamed = LazyCell::new(|| table.people.by_id());
        let is_erased = |own: &Sample<'_>| {
            let name = own.name.as_bytes();
            let Some(id) = own.id else { return self.has(own.name) || self.has_parts(&[GIVEN, name]) };
            let is_exact = own.source.is_some_and(|source| exact.contains(&source.id));
            let is_in_version = |source: &SourceSummary| {
                self.has_parts(&[SOURCE, name, source.name.as_bytes()]) && self.has_parts(&[GIVEN, name])
            };
            // The erasure has the ids of the renames that it saw. Another one, as on a standby, may be a swap.
            let is_in_other_file = || {
                (given.contains(own.name) || own.source.is_some_and(is_in_version))
                    && !renamed.contains_key(&id)
            };
            let is_named = || self.has(own.name) && !is_exact || is_in_other_file();
            self.has_id(id)
                || is_exact && is_in_file(own)
                || is_named() && self.spared_ms(id, own.name).is_none()
        };
        table.iter().filter(is_erased).collect()
    }

    /// Returns only the erasures of the ids in a table.
    #[doc(hidden)]
    #[must_use]
    pub fn of_ids_in(&self, table: &TableSamples) -> Self {
        let mut own = Self { records: BTreeMap::new(), ..*self };
        table
            .iter()
            .filter_map(|sample| sample.id)
            .filter(|id| self.has_id(*id))
            .for_each(|id| own.add_id(id));
        own
    }

    /// Returns these erasures with those of another set.
    #[doc(hidden)]
    #[must_use]
    pub fn and(mut self, mut other: Self) -> Self {
        other.records.append(&mut self.records);
        Self { records: other.records, ..self }
    }

    /// Makes each commit that has not seen the stored records look again. Blocks.
    ///
    /// # Errors
    ///
    /// If the storage fails.
    #[doc(hidden)]
    pub fn announce(storage: &Storage) -> Result<(), LoadError> {
        change_people(storage, |catalog| catalog.people_mut().erasures += 1)
    }

    /// Removes the erased people from the catalog, and the strings of their names from those of others. A table keeps them
    /// in its roster until it `is_finished`. Blocks.
    ///
    /// # Errors
    ///
    /// If the storage fails.
    #[doc(hidden)]
    pub fn forget(&self, storage: &Storage, is_finished: impl Fn(TableId) -> bool) -> Result<(), LoadError> {
        change_people(storage, |catalog: &mut Catalog| {
            let people = catalog.people_mut();
            people.renamed.retain(|_, person| !person.ids.iter().any(|id| self.has_id(*id)));
            people.forget_names(|_, name| name.text.as_ref().is_some_and(|text| self.knows_name(text)));
            for (_, roster) in people.rosters.iter_mut().filter(|(table, _)| is_finished(**table)) {
                let kept = Roster::from_iter(roster.ids.iter().filter(|(_, id)| !self.has_id(*id)).copied());
                *roster = Listed { ids: kept.into(), ..*roster };
            }
        })
    }
}
