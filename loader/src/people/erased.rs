//! Finds the samples of tables that are erased, or are namesakes of erased people.

use std::{cell::LazyCell, collections::HashSet};

use genomdb_layout::catalog::{SourceSummary, people::NameHash};

use super::{Sample, TableSamples};
use crate::erasures::{
    Erasures,
    records::{GIVEN, SOURCE},
};

impl Erasures {
    /// Returns the samples of a table that have or had a name of an erased person, and that no report has listed. The
    /// erasures have not reached the table: a name that an erased sample of the same file has had is no reason.
    #[doc(hidden)]
    pub fn unreported_namesakes<'t>(&self, table: &'t TableSamples, given: &HashSet<String>) -> Vec<&'t str> {
        let renamed = table.people.by_id();
        let known_names = |own: &Sample<'_>| {
            let present = [own.name, own.name_in_file].into_iter().filter(|name| self.knows_name(name));
            let person = own.id.and_then(|id| renamed.get(&id));
            let former = person.iter().flat_map(|own| &own.names).map(|name| name.hash);
            let names = present.map(NameHash::new).chain(former.filter(|name| self.knows_hash(*name)));
            Vec::from_iter(names.map(|name| (own.source.map(|source| source.id), name)))
        };
        let explained = HashSet::<_>::from_iter(self.erased_in(table, given).iter().flat_map(known_names));
        let is_namesake = |own: &Sample<'_>| {
            known_names(own).iter().any(|name| !explained.contains(name))
                && !own.id.is_some_and(|id| self.has_reported(id))
        };
        table.iter().filter(is_namesake).map(|own| own.name).collect()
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
        self.only_ids(table.iter().filter_map(|sample| sample.id))
    }
}
