//! Looks for erased people among the samples that a commit brings (ERASE-2).

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use genomdb_layout::catalog::{Catalog, TableEntry, people::SampleId};
use genomdb_storage::WriteBatch;

use super::names::is_staging;
use crate::{Database, Erasures, LoadError, stored::has_samples};

/// Returns the tables that would get rows with erased ids; a transaction removes them before it commits. A restore copies
/// whole sources, so its commit makes their erasures unfinished again, and the restore or VACUUM completes them.
pub(super) fn check(
    database: &Database,
    (before, next): (&Catalog, &Catalog),
    writes: &mut WriteBatch,
) -> Result<Vec<Arc<TableEntry>>, LoadError> {
    let (arrivals, mut refused) = (arrivals(before, next), Vec::new());
    let has_records = !arrivals.is_empty() && next.people().erasures > 0;
    let erasures = if has_records { Erasures::read(database, next)? } else { Erasures::new(next) };
    for Arrival { table, old, mut ids } in arrivals {
        ids.retain(|id| erasures.has_id(*id));
        if old.is_some_and(is_staging) {
            erasures.reopen(&ids, writes);
        } else if !ids.is_empty() {
            // A table that an unfinished erasure has yet to reach may keep the ids that it has.
            let had = HashSet::<_>::from_iter(old.iter().flat_map(|old| ids_of(before, old, None)));
            refused.extend(ids.iter().any(|id| !had.contains(id)).then(|| Arc::clone(table)));
        }
    }
    Ok(refused)
}

/// The ids that a change brings into a table.
struct Arrival<'c> {
    table: &'c Arc<TableEntry>,
    /// The table before the change.
    old: Option<&'c TableEntry>,
    ids: Vec<SampleId>,
}

fn arrivals<'c>(before: &'c Catalog, next: &'c Catalog) -> Vec<Arrival<'c>> {
    let earlier = HashMap::<_, _>::from_iter(before.tables.iter().map(|table| (table.id, table)));
    let mut arrivals = Vec::new();
    for table in next.tables.iter().filter(|table| !is_staging(table)) {
        let [had_roster, roster] = [before, next].map(|catalog| catalog.people().rosters.get(&table.id));
        let old = earlier.get(&table.id).copied();
        let is_same =
            old.is_some_and(|old| Arc::ptr_eq(old, table) || !has_samples(table) && !is_staging(old));
        if !is_same || roster != had_roster {
            let old = old.map(Arc::as_ref);
            let ids = ids_of(next, table, old.filter(|old| !is_staging(old)));
            arrivals.extend((!ids.is_empty()).then_some(Arrival { table, old, ids }));
        }
    }
    arrivals
}

/// Returns the ids of a table, but for the sources that an earlier form of it has too.
fn ids_of(catalog: &Catalog, table: &TableEntry, earlier: Option<&TableEntry>) -> Vec<SampleId> {
    let (people, earlier) = (catalog.people(), earlier.filter(|_| has_samples(table)));
    let known =
        HashSet::<_>::from_iter(earlier.iter().flat_map(|table| &table.sources).map(|source| source.id));
    let sources = table.sources.iter().filter(|source| has_samples(table) && !known.contains(&source.id));
    let mut ids = Vec::from_iter(sources.flat_map(|source| people.ids(source, &source.samples).to_vec()));
    ids.extend(people.rosters.get(&table.id).iter().flat_map(|roster| roster.ids.iter()).map(|(_, id)| *id));
    ids
}
