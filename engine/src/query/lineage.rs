//! Records what a table was made from, so that an erasure can name it.

use std::{
    collections::{BTreeSet, HashSet},
    sync::Arc,
};

use genomdb_layout::{
    catalog::{Catalog, TableEntry},
    erasure::Lineage,
};
use genomdb_loader::{
    Database, Draft,
    catalog::latest_catalog,
    people::{Copied, Parent, derivation_warning, has_samples, note_copy},
    redacted,
};
use genomdb_planner::{Relation, TableName, alleles::CopiedRecords};
use genomdb_storage::{Condition, Key, Outcome, Transaction};

use crate::{Context, QueryError, catalog::Pin, erasure::Eraser, statement::bind::Action};

/// The most parents that are named; the samples of further ones still count.
const PARENTS_MAX: usize = 64;

async fn stored(database: &Database, key: Vec<u8>) -> Result<Option<Lineage>, QueryError> {
    Ok(database.get(key).await?.as_deref().map(Lineage::from_bytes).transpose()?)
}

/// Returns the relations that a statement reads, also through views.
fn relations_read(context: &Context<'_>, catalog: &Catalog) -> Vec<Relation> {
    let read = Relation::closure(catalog, context.bound.reads(catalog));
    // The tables below a granted view are not in the catalog of its reader.
    let below = catalog.unrestricted.as_deref().map(|whole| {
        Relation::closure(whole, read.iter().map(|own| Relation::resolve(whole, own.name().clone())))
    });
    read.into_iter().chain(below.into_iter().flatten()).collect()
}

fn table_of<'c>(catalog: &'c Catalog, name: &TableName) -> Option<&'c Arc<TableEntry>> {
    let mut tables = catalog.tables.iter().chain(catalog.unrestricted.iter().flat_map(|whole| &whole.tables));
    tables.find(|table| table.dataset == name.dataset && table.name == name.name)
}

/// Returns the tables that a statement reads. Those whose records it has written come first, and then its target.
fn parents(context: &Context<'_>, pin: &Pin, target: &TableName) -> Vec<Parent> {
    let mut read = relations_read(context, pin.catalog());
    read.retain(|relation| matches!(relation, Relation::Table(_) | Relation::Calls(_)));
    let mut names = Vec::from_iter(BTreeSet::from_iter(read.iter().map(Relation::name)));
    names.sort_by_key(|name| (!context.copied.contains(name), *name != target));
    let parent = |name| {
        Some(Parent {
            table: Arc::clone(table_of(pin.catalog(), name)?),
            version: pin.version_of(name),
            is_copied: context.copied.contains(name),
        })
    };
    names.into_iter().filter_map(parent).collect()
}

/// Returns the origin of the rows of a statement's query, without the table that it writes itself.
pub(crate) async fn of_query(
    context: &Context<'_>,
    pin: &Pin,
    target: &TableName,
) -> Result<Lineage, QueryError> {
    let (catalog, temporary): (&Catalog, _) = (pin.catalog(), context.session.readable());
    let mut lineage = Lineage::default();
    for relation in relations_read(context, catalog).iter().filter(|relation| relation.name() != target) {
        let name = relation.name();
        match relation {
            Relation::View(_) | Relation::Macro(_) | Relation::Other(_) => continue,
            _ if temporary.has(name) => lineage.is_open = true,
            Relation::Table(_) | Relation::Calls(_) => {
                let Some(table) = table_of(catalog, name) else { continue };
                lineage
                    .add_samples(table.sources.iter().flat_map(|source| &source.samples).map(String::as_str));
                stored(context.node.database(), Lineage::key(table.id))
                    .await?
                    .inspect(|own| lineage.inherit(own));
            }
            _ => lineage.is_open = true,
        }
        lineage.parents.insert(redacted(&name.to_string()));
    }
    Ok(lineage)
}

/// Adds an origin to that of a table, if the table is stored.
pub(crate) async fn record(
    context: &Context<'_>,
    target: &TableName,
    more: &Lineage,
) -> Result<(), QueryError> {
    let (catalog, database) = (context.node.catalog().await?, context.node.database().outside_draft());
    let table =
        catalog.table(&target.dataset, &target.name).filter(|_| !context.session.temporary().has(target));
    let Some(key) = table.map(|table| Key::from(Lineage::key(table.id))) else { return Ok(()) };
    let is_uncommitted =
        |draft: &Draft| table.is_some_and(|table| draft.base().tables.iter().all(|own| own.id != table.id));
    loop {
        let old = database.get(key.clone()).await?;
        let mut lineage = old.as_deref().map(Lineage::from_bytes).transpose()?.unwrap_or_default();
        lineage.inherit(more);
        lineage
            .parents
            .extend(more.parents.iter().take(PARENTS_MAX.saturating_sub(lineage.parents.len())).cloned());
        let new = lineage.to_bytes();
        // VACUUM deletes the origin of a table that it does not see.
        if let Some(draft) = Draft::of(context.node.database()).filter(|draft| is_uncommitted(draft)) {
            let mut again = Transaction::default();
            again.batch.put(key.clone(), new.clone());
            draft.defer(again);
        }
        if old.as_deref() == Some(&new) {
            return Ok(());
        }
        let is_same = old.map_or(Condition::Absent(key.clone()), |old| Condition::Equals(key.clone(), old));
        let mut transaction = Transaction { conditions: vec![is_same], ..Transaction::default() };
        transaction.batch.put(key.clone(), new).for_deleting();
        if database.transact(transaction).await? == Outcome::Committed {
            return Ok(());
        }
    }
}

/// Gives the samples that a statement has written into a table the ids that they have in the version which it read.
/// Returns a warning if one from elsewhere has the name of an erased person, or if other values may derive from one.
pub(crate) async fn note_samples(
    context: &Context<'_>,
    pin: Pin,
    name: &TableName,
) -> Result<Option<String>, QueryError> {
    let catalog = latest_catalog(context.node.database()).catalog;
    let table = catalog.table(&name.dataset, &name.name).filter(|table| {
        has_samples(table)
            || CopiedRecords::of(table).is_some()
            || catalog.people().rosters.contains_key(&table.id)
    });
    let whole = pin.catalog().unrestricted.as_ref().unwrap_or(pin.catalog());
    let old = whole.table(&name.dataset, &name.name);
    let Some(mut table) = table.filter(|table| old != Some(*table)).cloned() else {
        if !pin.has_earlier_versions() {
            return Ok(None);
        }
        let parents = parents(context, &pin, name);
        return context.write(move |database, _| derivation_warning(database, pin.catalog(), &parents)).await;
    };
    let known = HashSet::<_>::from_iter(old.iter().flat_map(|old| &old.sources).map(|source| source.id));
    table.sources.retain(|source| !known.contains(&source.id));
    let (parents, eraser) = (parents(context, &pin, name), Eraser::of(context.node));
    let is_whole = matches!(context.bound.action, Action::CreateTable);
    let noted = context.write(move |database, cancel| {
        let names_in_rows = eraser.names_in_rows(&table, cancel)?;
        note_copy(
            database,
            &Copied { read: pin.catalog(), parents: &parents, table: &table, names_in_rows, is_whole },
        )
    });
    noted.await
}
