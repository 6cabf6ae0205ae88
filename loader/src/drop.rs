//! `DROP SOURCE` and `DROP TABLE`: one change of the catalog. The history keeps the data for the retention time.

use genomdb_layout::catalog::Catalog;

use crate::{
    Database, Garbage, LoadError,
    catalog::{
        change_catalog,
        names::{find_source, unknown_source, unknown_table},
        read_catalog, settled, source_numbered,
    },
    ingest::drop_merged_insert,
};

/// Removes a source from its table. Blocks.
///
/// On return no new reader sees its rows.
///
/// # Errors
///
/// If there is no such source, or the storage fails; the source is then still there.
pub fn drop_source(
    database: &Database,
    dataset: &str,
    table: &str,
    source: &str,
) -> Result<Garbage, LoadError> {
    loop {
        let unknown = match drop_whole(database, dataset, table, source) {
            Err(unknown @ LoadError::UnknownSource { .. }) => unknown,
            dropped => return dropped,
        };
        match drop_merged_insert(database, (dataset, table), source) {
            Err(LoadError::TableChanged { .. }) => {}
            // An UPDATE may have replaced the source meanwhile.
            Ok(None) if find_source(&*read_catalog(database)?, dataset, table, source).is_ok() => {}
            dropped => return dropped?.ok_or(unknown),
        }
    }
}

fn drop_whole(database: &Database, dataset: &str, table: &str, source: &str) -> Result<Garbage, LoadError> {
    let catalog = read_catalog(database)?;
    let (entry, summary) = find_source(&catalog, dataset, table, source)?;
    let (table_id, source_id) = (entry.id, summary.id);
    let changed = change_catalog(database, |catalog, _| {
        // The source is found by number: another one may have got the name meanwhile.
        let known = catalog.table_mut(dataset, table).filter(|known| known.id == table_id);
        let known = known.ok_or_else(|| unknown_table(dataset, table))?;
        if known.remove_source(source_id) { Ok(()) } else { Err(unknown_source(known, source)) }
    });
    let find = |catalog: &Catalog| source_numbered(catalog, table_id, source_id).is_none().then_some(());
    Ok(Garbage::new(database, settled(database, changed, find)?.0.version))
}

/// Removes a table with all its sources. Blocks.
///
/// A load into it that is running fails when it wants to become visible.
///
/// # Errors
///
/// If there is no such table, or the storage fails; the table is then still there.
pub fn drop_table(database: &Database, dataset: &str, table: &str) -> Result<Garbage, LoadError> {
    let mut dropped = None;
    let changed = change_catalog(database, |catalog, _| {
        let id =
            *dropped.insert(catalog.table(dataset, table).ok_or_else(|| unknown_table(dataset, table))?.id);
        catalog.tables.retain(|known| known.id != id);
        Ok(())
    });
    let find = |catalog: &Catalog| catalog.tables.iter().all(|known| Some(known.id) != dropped).then_some(());
    Ok(Garbage::new(database, settled(database, changed, find)?.0.version))
}
