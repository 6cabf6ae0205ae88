//! Removes erased and departed people from the catalog.

use std::collections::HashSet;

use genomdb_layout::{
    catalog::{
        Catalog,
        people::{Listed, Roster},
    },
    key::TableId,
};

use crate::{
    Database, Draft, LoadError,
    catalog::{change_catalog, read_catalog},
    erasures::Erasures,
    stored::has_samples,
};

impl Erasures {
    /// Makes each commit that has not seen the stored records look again. Blocks.
    ///
    /// # Errors
    ///
    /// If the storage fails.
    #[doc(hidden)]
    pub fn announce(database: &Database) -> Result<(), LoadError> {
        change_people(database, |catalog| catalog.people_mut().erasures += 1)
    }

    /// Removes the erased people from the catalog, and the strings of their names from those of others. A table keeps them
    /// in its roster until it `is_finished`. Blocks.
    ///
    /// # Errors
    ///
    /// If the storage fails.
    #[doc(hidden)]
    pub fn forget(
        &self,
        database: &Database,
        is_finished: impl Fn(TableId) -> bool,
    ) -> Result<(), LoadError> {
        change_people(database, |catalog: &mut Catalog| {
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

/// Removes the strings of the names of people who have left all tables. Blocks.
///
/// # Errors
///
/// If the storage fails.
pub fn forget_departed(database: &Database) -> Result<(), LoadError> {
    let forget = |catalog: &mut Catalog| {
        if catalog.people().renamed.is_empty() {
            return;
        }
        let (people, mut present) = (catalog.people(), HashSet::new());
        for table in &catalog.tables {
            let sources = table.sources.iter().filter(|_| has_samples(table));
            sources.for_each(|source| present.extend(people.ids(source, &source.samples).iter().copied()));
            present.extend(
                people.rosters.get(&table.id).iter().flat_map(|own| own.ids.iter()).map(|(_, id)| *id),
            );
        }
        catalog.people_mut().forget_names(|person, _| !person.ids.iter().any(|id| present.contains(id)));
    };
    change_people(database, forget)
}

/// Changes the identities in the catalog, also on a full disk, unless that would change nothing.
fn change_people(database: &Database, change: impl Fn(&mut Catalog)) -> Result<(), LoadError> {
    let before = read_catalog(database)?;
    let mut after = Catalog::clone(&before);
    change(&mut after);
    if after.people() == before.people() {
        return Ok(());
    }
    let changed = change_catalog(database, |catalog, transaction| {
        if Draft::of(database).is_none() {
            transaction.batch.for_deleting();
        }
        change(catalog);
        Ok(())
    });
    changed.map(drop)
}
