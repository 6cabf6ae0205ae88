//! The kinds of records of an erasure.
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

use std::collections::BTreeMap;

use genomdb_layout::{
    catalog::{
        SourceSummary, TableEntry,
        people::{NameHash, SampleId},
    },
    erasure::Erasure,
};
use genomdb_storage::WriteBatch;

use super::Erasures;

// No name begins with a zero byte.
const ID: &[u8] = b"\0id";
pub(crate) const GIVEN: &[u8] = b"\0given";
pub(crate) const SOURCE: &[u8] = b"\0source";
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
        self.add_parts(&[FORMER, &NameHash::new(name).0.to_le_bytes()]);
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

    /// Whether a report has listed a sample as a namesake.
    pub(crate) fn has_reported(&self, id: SampleId) -> bool {
        self.spared_ms(id, "").is_some()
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
        self.has(name) || self.knows_hash(NameHash::new(name))
    }

    pub(crate) fn knows_hash(&self, name: NameHash) -> bool {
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

    /// Returns only the erasures of some ids.
    pub(crate) fn only_ids(&self, ids: impl Iterator<Item = SampleId>) -> Self {
        let mut own = Self { records: BTreeMap::new(), ..*self };
        ids.filter(|id| self.has_id(*id)).for_each(|id| own.add_id(id));
        own
    }

    /// Returns these erasures with those of another set.
    #[doc(hidden)]
    #[must_use]
    pub fn and(mut self, mut other: Self) -> Self {
        other.records.append(&mut self.records);
        Self { records: other.records, ..self }
    }
}
