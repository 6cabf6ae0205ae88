//! `UNDROP`, snapshots and the retention; `SHOW HISTORY`, `SNAPSHOTS`, `RETENTION` and `ARCHIVES`.

use std::sync::Arc;

use arrow::array::{ArrayRef, StringArray};
use genomdb_grammar::ast::{Name, TableOrSource, Text};
use genomdb_layout::{
    catalog::{Catalog, TableEntry},
    history::{Action, Change},
    pack::ArchiveState,
};
use genomdb_loader::{self as loader, archives::archives, history_since};

use super::{names::qualified, options::duration_ms};
use crate::{
    Context, Existence, Node, QueryError, StatementResult,
    accounts::rights::Rights,
    output::result::{numbers, strings, times},
    runtime::{blocking::off_reactor, milliseconds::duration},
};

/// Lists the changes that are kept, oldest first; of one table or view if it is named, which may be dropped.
pub(super) async fn show_history(
    Context { node, session, .. }: &Context<'_>,
    catalog: &Catalog,
    of: Option<&Name>,
) -> Result<StatementResult, QueryError> {
    let rights = Rights::of(&catalog.lifecycle.policy, session.principal());
    let (of, catalog, database) = (of.map(qualified).transpose()?, catalog.clone(), node.database().clone());
    let entries = off_reactor(move || history_since(&database, &catalog, catalog.lifecycle.oldest)).await?;
    let mut rows: Vec<_> =
        entries.iter().flat_map(|entry| entry.changes.iter().map(move |change| (entry, change))).collect();
    rows.retain(|(entry, change)| {
        rights.as_ref().is_none_or(|rights| rights.may_read_at(&change.dataset, &change.name, entry.version))
            && of.as_ref().is_none_or(|(dataset, name)| change.dataset == *dataset && change.name == *name)
    });
    let changes = || rows.iter().map(|(_, change)| change);
    StatementResult::from_columns([
        ("version", numbers(rows.iter().map(|(entry, _)| entry.version))),
        ("time", times(rows.iter().map(|(entry, _)| entry.time_ms))),
        ("action", strings(changes().map(action_name))),
        ("dataset", strings(changes().map(|change| &change.dataset))),
        ("name", strings(changes().map(|change| &change.name))),
        (
            "source",
            Arc::new(changes().map(|change| change.source.as_ref()).collect::<StringArray>()) as ArrayRef,
        ),
        ("records_added", numbers(changes().map(|change| change.added))),
        ("records_removed", numbers(changes().map(|change| change.removed))),
    ])
}

fn action_name(change: &&Change) -> &'static str {
    match (change.action, change.name.ends_with("()")) {
        (Action::CreateView, true) => "create macro",
        (Action::DropView, true) => "drop macro",
        (action, _) => action.name(),
    }
}

pub(super) fn show_snapshots(catalog: &Catalog) -> Result<StatementResult, QueryError> {
    let snapshots = || catalog.lifecycle.snapshots.iter();
    StatementResult::from_columns([
        ("name", strings(snapshots().map(|snapshot| &snapshot.name))),
        ("version", numbers(snapshots().map(|snapshot| snapshot.version))),
        ("created", times(snapshots().map(|snapshot| snapshot.created_ms))),
    ])
}

pub(super) fn show_retention(catalog: &Catalog) -> Result<StatementResult, QueryError> {
    StatementResult::from_columns([
        ("retention", strings([duration(catalog.lifecycle.retention_ms)].iter())),
        ("oldest_version", numbers([catalog.lifecycle.oldest])),
        ("newest_version", numbers([catalog.version])),
    ])
}

/// Lists the sources that are archived, being moved, or waiting for the age of their table's rule.
pub(super) async fn show_archives(
    node: &Node,
    catalog: &Catalog,
    tables: &[&TableEntry],
) -> Result<StatementResult, QueryError> {
    let mut rows = Vec::new();
    for table in tables {
        let (database, id) = (node.database().clone(), table.id);
        let mut entries = off_reactor(move || archives(&database, id)).await?;
        let rule = catalog.lifecycle.archive_rules.iter().find(|rule| rule.table == id);
        for source in &table.sources {
            let (state, target) = match (entries.remove(&source.id), rule) {
                (Some(entry), _) => (state_name(entry.state), entry.target),
                (None, Some(rule)) => ("waiting", rule.target.clone()),
                (None, None) => continue,
            };
            rows.push((table, source, state, target, rule.map(|rule| duration(rule.after_ms))));
        }
    }
    StatementResult::from_columns([
        ("dataset", strings(rows.iter().map(|(table, ..)| &table.dataset))),
        ("table", strings(rows.iter().map(|(table, ..)| &table.name))),
        ("source", strings(rows.iter().map(|(_, source, ..)| &source.name))),
        ("state", strings(rows.iter().map(|(_, _, state, ..)| state))),
        ("bytes", numbers(rows.iter().map(|(_, source, ..)| source.bytes))),
        ("target", strings(rows.iter().map(|(.., target, _)| target))),
        (
            "after",
            Arc::new(rows.iter().map(|(.., after)| after.as_ref()).collect::<StringArray>()) as ArrayRef,
        ),
    ])
}

const fn state_name(state: ArchiveState) -> &'static str {
    match state {
        ArchiveState::Uploading | ArchiveState::Uploaded => "archiving",
        ArchiveState::Archived => "archived",
        ArchiveState::Restoring | ArchiveState::Restored => "unarchiving",
    }
}

pub(crate) async fn undrop(context: &Context<'_>, what: &TableOrSource) -> Result<(), QueryError> {
    let ((dataset, table), source) = (qualified(&what.table)?, what.source.clone());
    let undrop = context.write(move |database, _| match source {
        Some(source) => loader::history::undrop_source(database, &dataset, &table, &source.value),
        None => loader::history::undrop_table(database, &dataset, &table),
    });
    undrop.await
}

pub(crate) async fn undrop_view(context: &Context<'_>, name: &Name) -> Result<(), QueryError> {
    let (dataset, view) = qualified(name)?;
    context.write(move |database, _| loader::history::undrop_view(database, &dataset, &view)).await
}

pub(crate) async fn create_snapshot(
    context: &Context<'_>,
    Text { value, at }: &Text,
    if_not_exists: bool,
) -> Result<(), QueryError> {
    let name = value.clone();
    if !context.write(move |database, _| loader::history::create_snapshot(database, &name)).await?
        && !if_not_exists
    {
        return Err(QueryError::of_name(
            at.0,
            Existence::Taken,
            format!("snapshot `{value}` exists already"),
        ));
    }
    Ok(())
}

pub(crate) async fn drop_snapshot(
    context: &Context<'_>,
    Text { value, at }: &Text,
    if_exists: bool,
) -> Result<(), QueryError> {
    let name = value.clone();
    if !context.write(move |database, _| loader::history::drop_snapshot(database, &name)).await? && !if_exists
    {
        return Err(QueryError::of_name(at.0, Existence::Missing, format!("unknown snapshot `{value}`")));
    }
    context.write(|database, _| loader::history::expire_history(database)).await.map(drop)
}

pub(crate) async fn set_retention(context: &Context<'_>, time: &Text) -> Result<(), QueryError> {
    let retention_ms = duration_ms(time)?;
    let set = context.node.catalogs().update(|catalog| {
        catalog.lifecycle.retention_ms = retention_ms;
        Ok(())
    });
    set.await?;
    context.write(|database, _| loader::history::expire_history(database)).await.map(drop)
}
