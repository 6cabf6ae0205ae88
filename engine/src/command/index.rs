//! `CREATE INDEX`, `DROP INDEX` and `SHOW INDEXES`.

use genomdb_executor::Executor;
use genomdb_grammar::ast::{CreateIndex, Name};
use genomdb_layout::{
    catalog::{Catalog, TableEntry, TableKind},
    value_index::ValueIndex,
};
use genomdb_storage::{KeyRange, WriteBatch};

use super::names::{qualified, table};
use crate::{
    Context, Existence, Node, QueryError, StatementResult,
    catalog::value_indexes,
    output::result::{numbers, strings},
    runtime::blocking::off_reactor,
};

pub(crate) async fn create(context: &Context<'_>, create: &CreateIndex) -> Result<(), QueryError> {
    let define = context.node.catalogs().update(|catalog| {
        let (index, is_new) = definition(catalog, create)?;
        catalog.lifecycle.value_indexes.extend(is_new.then(|| index.clone()));
        Ok((index, is_new))
    });
    let (index, is_new) = define.await?;
    let (executor, wanted) = (context.node.executor().clone(), index.clone());
    let build = context.write(move |database, cancel| {
        Ok(value_indexes::build((&executor, database), &|_, index| *index == wanted, cancel))
    });
    let built = build.await.flatten();
    if built.is_err()
        && is_new
        && let Err(error) = remove(context.node, &index).await
    {
        tracing::warn!(%error, "an unfinished index was not removed");
    }
    built
}

/// Returns the index that a statement means, and whether it is new.
fn definition(catalog: &Catalog, create: &CreateIndex) -> Result<(ValueIndex, bool), QueryError> {
    let entry = table(catalog, &create.table)?;
    if matches!(entry.kind, TableKind::Rows | TableKind::Sequences) {
        let message = "only tables of alignments, variants and features have indexes";
        return Err(QueryError::at(create.table.at.0, message));
    }
    genomdb_loader::expect_stored(entry, "have an index")?;
    let (column, field) = (create.column.folded(), create.field.as_ref().map(|field| field.value.clone()));
    let usual = || format!("{}_{}_idx", entry.name, field.as_ref().unwrap_or(&column).to_lowercase());
    let name = create.name.as_ref().map_or_else(usual, |name| name.folded());
    let index = ValueIndex { table: entry.id, name, column, field };
    // An empty table has no tags and no fields yet.
    let is_unknown =
        entry.sources.is_empty() && index.field.is_some() && ["tags", "info"].contains(&&*index.column);
    if !is_unknown {
        Executor::check_index(entry, &index)
            .map_err(|error| QueryError::from(error).with_span(create.column.at.0))?;
    }
    let is_same = |other: &ValueIndex| *other == ValueIndex { name: other.name.clone(), ..index.clone() };
    let in_dataset = || catalog.value_indexes().filter(|(table, _)| table.dataset == entry.dataset);
    let same = in_dataset().find(|(_, other)| is_same(other));
    match same.or_else(|| in_dataset().find(|(_, other)| other.name == index.name)) {
        None => Ok((index, true)),
        Some((_, other)) if create.if_not_exists && (is_same(other) || create.name.is_some()) => {
            Ok((other.clone(), false))
        }
        Some((table, other)) => {
            let message =
                format!("index `{}` exists already, on {} ({})", other.name, table.name, other.expression());
            Err(QueryError::of_name(create.table.at.0, Existence::Taken, message))
        }
    }
}

pub(crate) async fn drop(node: &Node, name: &Name, if_exists: bool) -> Result<(), QueryError> {
    let ((dataset, wanted), catalog) = (qualified(name)?, node.catalog().await?);
    let found =
        catalog.value_indexes().find(|(table, index)| table.dataset == dataset && index.name == wanted);
    match found {
        Some((_, index)) => remove(node, index).await,
        None if if_exists => Ok(()),
        None => Err(QueryError::of_name(name.at.0, Existence::Missing, format!("unknown index `{wanted}`"))
            .with_hint("SHOW INDEXES lists them")),
    }
}

/// Deletes the data of an index before its definition, so that an interrupted drop can be repeated.
async fn remove(node: &Node, index: &ValueIndex) -> Result<(), QueryError> {
    let catalog = node.catalog().await?;
    for table in catalog.tables.iter().filter(|table| table.id == index.table) {
        for sources in table.sources.chunks(256) {
            let mut batch = WriteBatch::new();
            sources
                .iter()
                .for_each(|source| _ = batch.delete_range(KeyRange::prefix(index.root_key(source.id))));
            node.database().write(batch).await?;
        }
    }
    forget(node, |_, other| other == index).await
}

/// Removes the definitions of indexes whose tables were dropped, once these cannot be undropped.
pub(super) async fn forget_dropped(node: &Node) -> Result<(), QueryError> {
    forget(node, |tables, index| tables.iter().all(|table| table.id != index.table)).await
}

async fn forget(
    node: &Node,
    is_gone: impl Fn(&[std::sync::Arc<TableEntry>], &ValueIndex) -> bool,
) -> Result<(), QueryError> {
    let update = node.catalogs().update(|catalog| {
        catalog.lifecycle.value_indexes.retain(|index| !is_gone(&catalog.tables, index));
        Ok(())
    });
    update.await
}

pub(super) async fn show(
    node: &Node,
    catalog: &Catalog,
    tables: &[&TableEntry],
) -> Result<StatementResult, QueryError> {
    let mut rows = Vec::new();
    for (table, index) in
        catalog.value_indexes().filter(|(table, _)| tables.iter().any(|own| own.id == table.id))
    {
        let (database, own) = (node.database().clone(), (std::sync::Arc::clone(table), index.clone()));
        let built = off_reactor(move || value_indexes::built(&database, &own.0, &own.1)).await?;
        rows.push((table, index, built));
    }
    StatementResult::from_columns([
        ("dataset", strings(rows.iter().map(|(table, ..)| &table.dataset))),
        ("table", strings(rows.iter().map(|(table, ..)| &table.name))),
        ("name", strings(rows.iter().map(|(_, index, _)| &index.name))),
        ("expression", strings(rows.iter().map(|(_, index, _)| index.expression()))),
        ("sources", numbers(rows.iter().map(|(.., built)| built.len() as u64))),
        (
            "sources_indexed",
            numbers(rows.iter().map(|(.., built)| built.iter().map(|is| u64::from(*is)).sum())),
        ),
    ])
}
