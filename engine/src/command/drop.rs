//! `DROP`: tables, references, one source of a table, views and datasets.

use std::collections::BTreeSet;

use genomdb_grammar::ast::{Drop, DropKind, Name, Text};
use genomdb_layout::catalog::Catalog;
use genomdb_loader::{LoadError, drop::drop_source};
use genomdb_planner::{DEFAULT_DATASET, Relation, TableName};

use super::{
    macros,
    names::{full_name, qualified, table, unknown_table},
};
use crate::{Context, Existence, Node, QueryError, QueryErrorKind, Session, accounts::rights::Rights};

/// Drops the object that the statement names.
pub(crate) async fn run(context: &Context<'_>, drop: &Drop) -> Result<(), QueryError> {
    let node = context.node;
    match &drop.kind {
        DropKind::Table(name, cascade) | DropKind::View(name, cascade)
            if context.session.temporary().has(&full_name(name)?) =>
        {
            drop_temporary(context, name, matches!(drop.kind, DropKind::View(..)), *cascade).await?;
        }
        DropKind::Macro(name) => macros::drop(context, name, drop.if_exists).await?,
        DropKind::Table(name, cascade) | DropKind::Reference(name, cascade) => {
            drop_table(context, name, *cascade, drop.if_exists).await?;
        }
        DropKind::Source { source, table } => drop_source_of(node, source, table, drop.if_exists).await?,
        DropKind::View(name, cascade) => drop_view(context, name, *cascade, drop.if_exists).await?,
        DropKind::Dataset(name, cascade) => drop_dataset(node, name, *cascade, drop.if_exists).await?,
    }
    Ok(())
}

/// Drops the temporary table of a variable, if there is one.
pub(crate) async fn variable(context: &Context<'_>, table: &Name) -> Result<(), QueryError> {
    context.update(true, |catalog| remove_temporary(catalog, table)).await
}

async fn drop_temporary(
    context: &Context<'_>,
    name: &Name,
    is_view: bool,
    cascade: Option<bool>,
) -> Result<(), QueryError> {
    let dropped = full_name(name)?;
    let change = |catalog: &mut Catalog| {
        if catalog.view(&dropped.dataset, &dropped.name).is_some() != is_view {
            let (kind, statement) = if is_view { ("table", "DROP TABLE") } else { ("view", "DROP VIEW") };
            let error = QueryError::at(name.at.0, format!("`{dropped}` is a temporary {kind}"));
            return Err(error.with_hint(format!("{statement} removes it")));
        }
        let views = Relation::dependents(catalog, [dropped.clone()]);
        refuse_dependents(&views, cascade, name)?;
        if cascade == Some(true) {
            without_views(catalog, &views);
        }
        remove_temporary(catalog, name)
    };
    context.update(true, change).await
}

fn remove_temporary(catalog: &mut Catalog, name: &Name) -> Result<(), QueryError> {
    let (_, name) = qualified(name)?;
    catalog.tables.retain(|table| table.name != name);
    catalog.views.retain(|view| view.name != name);
    Ok(())
}

async fn drop_source_of(node: &Node, source: &Text, name: &Name, if_exists: bool) -> Result<(), QueryError> {
    let catalog = node.catalog().await?;
    let entry = table(&catalog, name)?;
    let (dataset, table, dropped) = (entry.dataset.clone(), entry.name.clone(), source.value.clone());
    match node.drop_rows(move |database| drop_source(database, &dataset, &table, &dropped)).await {
        Err(error) if matches!(error.kind(), QueryErrorKind::Load(LoadError::UnknownSource { .. })) => {
            if if_exists {
                return Ok(());
            }
            let names = entry.sources.iter().map(|known| known.name.as_str());
            let near = genomdb_grammar::suggest(&source.value, names);
            let hint =
                near.map_or("SHOW SOURCES lists them".to_owned(), |near| format!("did you mean '{near}'?"));
            let message = format!("table `{}` has no source '{}'", entry.name, source.value);
            Err(QueryError::at(source.at.0, message).with_hint(hint))
        }
        dropped => dropped,
    }
}

async fn drop_table(
    Context { node, session, .. }: &Context<'_>,
    name: &Name,
    cascade: Option<bool>,
    if_exists: bool,
) -> Result<(), QueryError> {
    let catalog = node.catalog().await?;
    let (dataset, table) = qualified(name)?;
    if catalog.table(&dataset, &table).is_none() {
        return if if_exists { Ok(()) } else { Err(unknown_table(&catalog, &dataset, &table, name.at.0)) };
    }
    let dropped = TableName::new(Some(&dataset), &table);
    let views = droppable_dependents(&catalog, dropped, session);
    refuse_dependents(&views, cascade, name)?;
    node.drop_rows(move |database| genomdb_loader::drop::drop_table(database, &dataset, &table)).await?;
    // The views go last: if the drop of the table fails, they are still there.
    if cascade == Some(true) { remove_views(node, &views).await } else { Ok(()) }
}

async fn drop_view(
    Context { node, session, .. }: &Context<'_>,
    name: &Name,
    cascade: Option<bool>,
    if_exists: bool,
) -> Result<(), QueryError> {
    let (dataset, view) = qualified(name)?;
    let dropped = TableName::new(Some(&dataset), &view);
    let change = |catalog: &mut Catalog| {
        if !catalog.named_queries().any(|own| own.dataset == dataset && own.name == view) {
            let message = format!("unknown view `{view}`");
            return if if_exists {
                Ok(())
            } else {
                Err(QueryError::of_name(name.at.0, Existence::Missing, message))
            };
        }
        let mut views = droppable_dependents(catalog, dropped.clone(), session);
        refuse_dependents(&views, cascade, name)?;
        if cascade != Some(true) {
            views.clear();
        }
        views.insert(dropped.clone());
        without_views(catalog, &views);
        Ok(())
    };
    node.catalogs().update(change).await
}

async fn drop_dataset(
    node: &Node,
    name: &Name,
    cascade: Option<bool>,
    if_exists: bool,
) -> Result<(), QueryError> {
    let at = name.at.0;
    let [dataset]: [String; 1] =
        name.folded().try_into().map_err(|_| QueryError::at(at, "a dataset has a plain name"))?;
    if dataset == DEFAULT_DATASET {
        return Err(QueryError::at(
            at,
            format!("`{DEFAULT_DATASET}` is the default dataset and cannot be dropped"),
        ));
    }
    let catalog = node.catalog().await?;
    let tables = catalog.tables.iter().filter(|table| table.dataset == dataset);
    let tables: Vec<_> = tables.map(|table| TableName::new(Some(&dataset), &table.name)).collect();
    let views = Relation::dependents(&catalog, tables.iter().cloned());
    if cascade == Some(true) {
        // The tables are dropped one by one; after an interruption, the statement can be repeated.
        for TableName { dataset, name } in tables {
            node.drop_rows(move |database| genomdb_loader::drop::drop_table(database, &dataset, &name))
                .await?;
        }
        remove_views(node, &views).await?;
    }
    let change = |catalog: &mut Catalog| {
        if cascade == Some(true) {
            catalog.views.retain(|view| view.dataset != dataset);
        }
        if catalog.tables.iter().any(|table| table.dataset == dataset)
            || catalog.views.iter().any(|view| view.dataset == dataset)
        {
            return Err(QueryError::at(at, format!("dataset `{dataset}` is not empty"))
                .with_hint("CASCADE also drops its contents"));
        }
        let before = catalog.datasets.len();
        catalog.datasets.retain(|known| *known != dataset);
        if catalog.datasets.len() == before && !if_exists {
            return Err(QueryError::of_name(at, Existence::Missing, format!("unknown dataset `{dataset}`")));
        }
        Ok(())
    };
    node.catalogs().update(change).await
}

/// Returns the dependent views that the user may drop; it must not learn of the others.
fn droppable_dependents(catalog: &Catalog, dropped: TableName, session: &Session) -> BTreeSet<TableName> {
    let (mut views, rights) = (
        Relation::dependents(catalog, [dropped]),
        Rights::of(&catalog.lifecycle.policy, session.principal()),
    );
    views.retain(|view| rights.as_ref().is_none_or(|rights| rights.may_define(&view.dataset)));
    views
}

/// Refuses to drop an object that views read, if RESTRICT is given. Without RESTRICT or CASCADE, the views
/// stay, and fail until the object exists again.
fn refuse_dependents(
    views: &BTreeSet<TableName>,
    cascade: Option<bool>,
    name: &Name,
) -> Result<(), QueryError> {
    match views.first() {
        Some(view) if cascade == Some(false) => {
            Err(QueryError::at(name.at.0, format!("view `{view}` reads `{name}`"))
                .with_hint("CASCADE also drops dependent views"))
        }
        _ => Ok(()),
    }
}

async fn remove_views(node: &Node, views: &BTreeSet<TableName>) -> Result<(), QueryError> {
    let change = |catalog: &mut Catalog| {
        without_views(catalog, views);
        Ok(())
    };
    node.catalogs().update(change).await
}

fn without_views(catalog: &mut Catalog, views: &BTreeSet<TableName>) {
    catalog.views.retain(|view| !views.contains(&TableName::new(Some(&view.dataset), &view.name)));
}
