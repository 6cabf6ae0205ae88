//! Restores snapshots under their original versions.
//!
//! The sources that only snapshots have are restored into the temporary tables, after the others. When a table gets its
//! name and loses them, they are dropped sources that a snapshot keeps, as they were in the original.

use std::{collections::HashMap, sync::Arc};

use genomdb_layout::{
    catalog::{Catalog, TableEntry},
    key::{SourceId, TableId},
};

use super::table::{Job, Staged};
use crate::{LoadError, catalog::read_catalog, history::add_snapshot};

/// Adds the tables and the sources that only snapshots have.
pub(super) fn add_sources(tables: &mut Vec<Staged>, snapshots: &[Catalog]) {
    for old in snapshots.iter().flat_map(|snapshot| &snapshot.tables) {
        match tables.iter_mut().find(|table| table.is_for(old)) {
            Some(table) => table.add_sources(old),
            None => tables.push(Staged::for_snapshots(old, tables.len())),
        }
    }
}

/// Restores the snapshots that the database lacks. Returns the temporary tables, which are filled first if it lacks any.
pub(super) fn restore(job: &Job<'_>, tables: &[Staged]) -> Result<Vec<TableEntry>, LoadError> {
    let (own, saved) = (read_catalog(job.database)?, &job.backup.manifest.catalog);
    let mut missing: Vec<_> = saved.lifecycle.snapshots.iter().zip(&job.backup.snapshots).collect();
    missing.retain(|(snapshot, _)| !own.lifecycle.snapshots.contains(snapshot));
    if missing.is_empty() {
        return Ok(Vec::new());
    }
    let filled = tables.iter().map(|table| job.fill(table)).collect::<Result<Vec<_>, _>>()?;
    let pairs = || tables.iter().zip(&filled);
    let sources: HashMap<SourceId, SourceId> = pairs()
        .flat_map(|(table, new)| table.entry.sources.iter().zip(&new.sources))
        .map(|(old, new)| (old.id, new.id))
        .collect();
    let tables: HashMap<_, TableId> =
        pairs().map(|(table, new)| ((table.entry.id, table.entry.kind as u8), new.id)).collect();
    let id_of = |old: &TableEntry| tables.get(&(old.id, old.kind as u8)).copied();
    for (snapshot, old) in missing {
        let renumbered = old.tables.iter().filter_map(|table| {
            let reference = old.reference_of(table).and_then(|reference| id_of(reference));
            let mut new = TableEntry { id: id_of(table)?, reference, ..TableEntry::clone(table) };
            new.renumber_sources(&Vec::from_iter(
                table.sources.iter().filter_map(|source| sources.get(&source.id).copied()),
            ));
            Some(Arc::new(new))
        });
        let mut catalog = Catalog { tables: renumbered.collect(), indexes: Arc::default(), ..old.clone() };
        (catalog.lifecycle.value_indexes, catalog.lifecycle.archive_rules) = (Vec::new(), Vec::new());
        add_snapshot(job.database, snapshot, &catalog, saved.version + 1)?;
    }
    Ok(filled)
}
