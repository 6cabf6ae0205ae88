//! Bringing dropped tables, sources and views back from the history.

use std::{collections::HashSet, sync::Arc};

use genomdb_layout::{
    catalog::{Catalog, TableEntry, TableKind, unique_keys},
    history::{Action, Change, Retired},
    key::{Record, SourceId, TableId},
};
use genomdb_storage::Transaction;

use crate::{
    Database, LoadError,
    catalog::{change_catalog, history::history_since, names::is_staging, records, summarize_indexes},
};

/// Brings back the table of this name that was dropped last. Blocks.
///
/// # Errors
///
/// If the history has none, or the name is taken.
pub fn undrop_table(database: &Database, dataset: &str, name: &str) -> Result<(), LoadError> {
    change_catalog(database, |catalog, transaction| {
        make_room(catalog, dataset, name)?;
        // A drop that was undone does not count: its table exists, or a later change has retired its sources.
        let is_drop = |change: &Change, before: &Catalog, later: &HashSet<TableId>| {
            change.is(Action::DropTable, dataset, name)
                && before.table(dataset, name).is_some_and(|table| !later.contains(&table.id))
        };
        let found = last_change(database, catalog, is_drop)?
            .and_then(|(version, before, _)| Some((version, before.table(dataset, name)?.clone())));
        let (version, table) = found.ok_or_else(|| not_retained(&format!("table `{name}`")))?;
        unretire(database, transaction, version, &table.sources.iter().map(|source| source.id).collect())?;
        catalog.tables.push(Arc::new(table));
        Ok(())
    })?;
    summarize_indexes(database)
}

/// Brings back the view of this name that was dropped last. Blocks.
///
/// # Errors
///
/// As [`undrop_table`].
pub fn undrop_view(database: &Database, dataset: &str, name: &str) -> Result<(), LoadError> {
    let undropped = change_catalog(database, |catalog, _| {
        make_room(catalog, dataset, name)?;
        let is_drop = |change: &Change, _: &Catalog, _: &_| change.is(Action::DropView, dataset, name);
        let view = last_change(database, catalog, is_drop)?
            .and_then(|(_, before, _)| before.view(dataset, name).cloned());
        catalog.views.push(view.ok_or_else(|| not_retained(&format!("view `{name}`")))?);
        Ok(())
    });
    undropped.map(drop)
}

/// Brings back the source of this name that a table lost last. Blocks.
///
/// # Errors
///
/// If the history has none, the name is taken, or the table has changed so that the source does not fit.
pub fn undrop_source(database: &Database, dataset: &str, table: &str, name: &str) -> Result<(), LoadError> {
    let position_in = |table: &TableEntry| table.sources.iter().position(|source| source.name == name);
    change_catalog(database, |catalog, transaction| {
        let unknown = || LoadError::UnknownTable { dataset: dataset.to_owned(), table: table.to_owned() };
        let current = catalog.table(dataset, table).ok_or_else(unknown)?;
        if position_in(current).is_some() {
            return Err(LoadError::refused(format!(
                "table `{table}` has a source '{name}'; drop that one first"
            )));
        }
        // The table may have had another name when it lost the source.
        let earlier = |before: &Catalog| before.tables.iter().find(|old| old.id == current.id).cloned();
        let had_it = |_: &Change, before: &Catalog, _: &_| {
            earlier(before).is_some_and(|old| position_in(&old).is_some())
        };
        // The table still has the rows that a compaction removed, and may have those that a restore left to snapshots.
        let found = last_change(database, catalog, had_it)?.filter(|(_, before, action)| {
            *action != Action::Compact && earlier(before).is_some_and(|old| !is_staging(&old))
        });
        let (version, before, _) = found.ok_or_else(|| not_retained(&format!("source '{name}'")))?;
        let old = &*earlier(&before).ok_or_else(unknown)?;
        if !unique_keys(&current.schema).is_empty() {
            return Err(LoadError::refused(format!(
                "`{table}` has a key, which INSERT checks; the rows of the source are in `{table} AS OF VERSION {}`",
                before.version
            )));
        }
        let restored = position_in(old).and_then(|position| with_source(current, old, position)).ok_or_else(|| {
            LoadError::refused(format!(
                "the columns or contigs of `{table}` have changed since; its rows are in `{table} AS OF VERSION {}`",
                before.version
            ))
        })?;
        let id = old.sources.iter().filter(|source| source.name == name).map(|source| source.id);
        unretire(database, transaction, version, &id.collect())?;
        *catalog.table_mut(dataset, table).ok_or_else(unknown)? = restored;
        Ok(())
    })?;
    summarize_indexes(database)
}

/// Returns the table with a source of its older form, at its old position; `None` if it does not fit any more.
fn with_source(current: &TableEntry, old: &TableEntry, position: usize) -> Option<TableEntry> {
    let source = old.sources.get(position)?;
    let mut after_drop = old.clone();
    after_drop.remove_source(source.id);
    if after_drop == *current {
        return Some(old.clone());
    }
    let has_tags = || {
        old.tags.iter().all(|(key, kinds)| {
            current
                .tags
                .iter()
                .any(|(known, all)| known == key && kinds.iter().all(|kind| all.contains(kind)))
        })
    };
    let has_contigs = old.contigs.len() <= current.contigs.len()
        && old.contigs.iter().zip(current.contigs.iter()).all(|(old, new)| old.name == new.name);
    let has_columns = current.kind == old.kind && current.schema == old.schema;
    (has_contigs && has_columns && (current.kind != TableKind::Alignments || has_tags())).then(|| {
        let earlier: HashSet<_> = old.sources.iter().take(position).map(|source| source.id).collect();
        let mut table = current.clone();
        let position =
            table.sources.iter().rposition(|source| earlier.contains(&source.id)).map_or(0, |last| last + 1);
        table.sources.insert(position, source.clone());
        table
    })
}

/// Checks that a name is free, and creates its dataset if that was dropped too.
fn make_room(catalog: &mut Catalog, dataset: &str, name: &str) -> Result<(), LoadError> {
    if catalog.has_name(dataset, name) {
        return Err(LoadError::TableExists { dataset: dataset.to_owned(), table: name.to_owned() });
    }
    catalog.add_dataset(dataset);
    Ok(())
}

/// Finds the last change that `is_wanted`, given the catalog before it and the tables of all versions after it. Returns
/// its version, that catalog and its action.
fn last_change(
    database: &Database,
    catalog: &Catalog,
    is_wanted: impl Fn(&Change, &Catalog, &HashSet<TableId>) -> bool,
) -> Result<Option<(u64, Catalog, Action)>, LoadError> {
    let (mut before, mut later) = (catalog.clone(), HashSet::new());
    for entry in history_since(database, catalog, catalog.lifecycle.oldest)?.iter().rev() {
        later.extend(before.tables.iter().map(|table| table.id));
        entry.undo(&mut before)?;
        if let Some(change) = entry.changes.iter().find(|change| is_wanted(change, &before, &later)) {
            return Ok(Some((entry.version, before, change.action)));
        }
    }
    Ok(None)
}

/// Takes sources off the list of those that a version removed (HISTORY-1).
fn unretire(
    database: &Database,
    transaction: &mut Transaction,
    version: u64,
    ids: &HashSet<SourceId>,
) -> Result<(), LoadError> {
    // Without a list, the version removed no source, or has just expired: then the transaction fails.
    let Some(record) = records::scan(database, Record::Retired, version..=version).next().transpose()? else {
        return Ok(());
    };
    let mut retired = Retired::from_bytes(&record.1)?;
    retired.split_off(|_, source| !ids.contains(&source.id));
    records::replace(
        &mut transaction.batch,
        Record::Retired,
        record,
        (!retired.0.is_empty()).then(|| retired.to_bytes()),
    );
    Ok(())
}

fn not_retained(what: &str) -> LoadError {
    LoadError::refused(format!(
        "the history has no dropped {what}; SHOW HISTORY lists the changes that are kept"
    ))
}
