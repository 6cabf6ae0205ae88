//! VIEW-1 for views of attached tables, whose changes no transaction of this database sees.
//!
//! Each such view has a stored baseline: its attached objects as they were when it last kept to the rule. A statement
//! that finds others compares the view in both states; the view then fails, or the baseline advances. A view of an earlier
//! release gets its baseline when it is first read. All functions block.

use std::{borrow::Cow, collections::BTreeSet, sync::Arc};

use bytes::Bytes;
use genomdb_layout::{
    access::ViewBaseline,
    catalog::{Attachment, Catalog, TableEntry, TableKind, ViewEntry},
};
use genomdb_loader::{Database, Draft, LoadError};
use genomdb_planner::{Relation, TableName};
use genomdb_storage::{Condition, Transaction, WriteBatch};

use super::{
    attached::joined_for_views,
    views::{Effect, compare},
};

/// Returns the fault that changes of attached tables have given a view, if any. The catalog includes these tables.
pub(crate) fn check(
    database: &Database,
    catalog: &Catalog,
    name: &TableName,
) -> Result<Option<String>, LoadError> {
    let (Some(view), Some(now)) = (entry(catalog, name), present(catalog, name)) else { return Ok(None) };
    let Some((stored, then)) = read(database, view)? else {
        advance(database, Condition::Absent(ViewBaseline::key(view).into()), &now);
        return Ok(None);
    };
    if then == now {
        return Ok(None);
    }
    match compare(database, name, [&as_of(catalog, &then), catalog])? {
        Effect::Fault(fault) => {
            return Ok(Some(format!("after a change of its attached tables, view `{name}` {fault}")));
        }
        Effect::Kept => advance(database, Condition::Equals(ViewBaseline::key(view).into(), stored), &now),
        Effect::Fails => {}
    }
    Ok(None)
}

/// Advances the baselines that may advance, before a grant or a `DETACH` takes effect.
pub(crate) fn settle(database: &Database, catalog: &Catalog) -> Result<(), LoadError> {
    let views = readers(catalog, catalog.named_queries().map(name_of));
    let [joined] = joined_for_views(database, [catalog], &views);
    views.iter().try_for_each(|name| check(database, &joined, name).map(drop))
}

/// Checks the views of an attachment that `after` adds or reads anew; returns the faults for which some now fail.
///
/// # Errors
///
/// If a view without a baseline, such as one of a stored table that had the name, would break VIEW-1.
pub(crate) fn admit(
    database: &Database,
    [before, after]: [&Catalog; 2],
    dataset: &str,
) -> Result<Vec<String>, LoadError> {
    let mut views = readers(after, after.named_queries().map(name_of));
    views.retain(|view| reads(after, view).iter().any(|own| own.name().dataset == dataset));
    let ([before, after], mut faults) = (joined_for_views(database, [before, after], &views), Vec::new());
    for name in &views {
        if let Some(view) = entry(&after, name)
            && read(database, view)?.is_none()
            && let Effect::Fault(fault) = compare(database, name, [&before, &after])?
        {
            return Err(LoadError::Refused { reason: format!("view `{name}` {fault}") });
        }
        faults.extend(check(database, &after, name)?);
    }
    Ok(faults)
}

/// Stores the baselines for a change of views, before it is committed.
pub(super) fn follow(database: &Database, before: &Catalog, after: &Catalog) -> Result<(), LoadError> {
    if before.views == after.views {
        return Ok(());
    }
    let (mut new, mut batch) = (BTreeSet::new(), WriteBatch::new());
    for view in after.views.iter().filter(|view| !before.views.contains(view)) {
        let is_renamed = |old: &&ViewEntry| old.text == view.text && !after.views.contains(old);
        match before.views.iter().find(is_renamed).map(|old| read(database, old)).transpose()?.flatten() {
            Some((stored, _)) => _ = batch.put(ViewBaseline::key(view), stored),
            None => _ = new.insert(name_of(view)),
        }
    }
    if !after.lifecycle.attachments.is_empty() {
        let views = readers(after, new.iter().cloned().chain(Relation::dependents(after, new.clone())));
        let [joined] = joined_for_views(database, [after], &views);
        for name in &views {
            let (Some(view), Some(now)) = (entry(after, name), present(&joined, name)) else { continue };
            // A view over a replaced one may read further objects from now on.
            let known = if new.contains(name) { None } else { read(database, view)? };
            let baseline = match known {
                Some((_, then)) => extended(then, now),
                None => now,
            };
            batch.put(ViewBaseline::key(view), baseline.to_bytes());
        }
    }
    write(database, batch)
}

/// Deletes the baselines of the views that a committed change has removed.
pub(super) fn forget(database: &Database, before: &Catalog, after: &Catalog) {
    // A rollback would bring the views back.
    if before.lifecycle.attachments.is_empty() || before.views == after.views || Draft::of(database).is_some()
    {
        return;
    }
    let mut batch = WriteBatch::new();
    for view in before.views.iter().filter(|view| !after.views.contains(view)) {
        batch.delete(ViewBaseline::key(view));
    }
    if let Err(error) = write(database, batch) {
        tracing::warn!(%error, "the baseline of a dropped view remains");
    }
}

/// Makes the present attached objects the baseline of a view that was written anew, perhaps with the same text.
pub(crate) fn renew(database: &Database, catalog: &Catalog, name: TableName) -> Result<(), LoadError> {
    let ([joined], mut batch) =
        (joined_for_views(database, [catalog], &[name.clone()].into()), WriteBatch::new());
    if let (Some(view), Some(now)) = (entry(catalog, &name), present(&joined, &name)) {
        batch.put(ViewBaseline::key(view), now.to_bytes());
    }
    write(database, batch)
}

/// Adds to two catalogs those objects of a view's baseline that both lack, so that a change of its stored tables is
/// checked also while an attachment is missing.
pub(super) fn completed<'c>(
    database: &Database,
    catalogs: [&'c Catalog; 2],
    name: &TableName,
) -> Result<[Cow<'c, Catalog>; 2], LoadError> {
    let [_, after] = catalogs;
    let lacks_any = reads(after, name).iter().any(|own| matches!(own, Relation::Other(_)));
    let known =
        entry(after, name).filter(|_| lacks_any).map(|view| read(database, view)).transpose()?.flatten();
    let Some((_, mut lacking)) = known else { return Ok(catalogs.map(Cow::Borrowed)) };
    lacking.tables.retain(|own| !catalogs.iter().any(|catalog| catalog.has_name(&own.dataset, &own.name)));
    lacking.views.retain(|own| !catalogs.iter().any(|catalog| catalog.has_name(&own.dataset, &own.name)));
    let tables = numbered(lacking.tables.iter());
    Ok(catalogs.map(|catalog| {
        let mut catalog = catalog.clone();
        catalog.tables.extend(tables.iter().cloned());
        catalog.views.extend(lacking.views.iter().cloned());
        Cow::Owned(catalog)
    }))
}

/// Returns those of some views that read an attached dataset.
fn readers(catalog: &Catalog, views: impl Iterator<Item = TableName>) -> BTreeSet<TableName> {
    let is_attached = |own: &Relation| catalog.attachment(&own.name().dataset).is_some();
    let has_attachments = !catalog.lifecycle.attachments.is_empty();
    views.filter(|view| has_attachments && reads(catalog, view).iter().any(is_attached)).collect()
}

fn reads(catalog: &Catalog, view: &TableName) -> BTreeSet<Relation> {
    Relation::closure(catalog, [Relation::View(view.clone())])
}

fn name_of(view: &ViewEntry) -> TableName {
    TableName::new(Some(&view.dataset), &view.name)
}

/// Returns a view of this database.
fn entry<'c>(catalog: &'c Catalog, name: &TableName) -> Option<&'c ViewEntry> {
    catalog.view(&name.dataset, &name.name).filter(|view| !Attachment::is_view_text(&view.text))
}

/// Returns the attached objects that a view reads; `None` if there are none, or one is missing.
fn present(catalog: &Catalog, name: &TableName) -> Option<ViewBaseline> {
    let read = reads(catalog, name);
    let attached = read.iter().map(Relation::name).filter(|own| catalog.attachment(&own.dataset).is_some());
    let mut baseline = ViewBaseline::default();
    for TableName { dataset, name } in BTreeSet::from_iter(attached) {
        match catalog.table(dataset, name) {
            Some(table) => baseline.add_table(table),
            None => baseline.views.push(catalog.view(dataset, name)?.clone()),
        }
    }
    (baseline != ViewBaseline::default()).then_some(baseline)
}

/// Returns a baseline with those objects of another whose names it lacks.
fn extended(mut then: ViewBaseline, mut now: ViewBaseline) -> ViewBaseline {
    now.tables.retain(|own| !then.has_name(&own.dataset, &own.name));
    now.views.retain(|own| !then.has_name(&own.dataset, &own.name));
    then.tables.append(&mut now.tables);
    then.views.append(&mut now.views);
    then
}

/// Returns a catalog whose attached objects are those of a baseline. Tables of records stay as they are, with their fields.
fn as_of(catalog: &Catalog, then: &ViewBaseline) -> Catalog {
    let is_kept = |table: &Arc<TableEntry>| {
        let is_same = |own: &TableEntry| {
            (&own.dataset, &own.name, own.kind) == (&table.dataset, &table.name, table.kind)
        };
        !Attachment::has_table(table.id)
            || table.kind != TableKind::Rows
                && (then.tables.iter().any(is_same) || !then.has_name(&table.dataset, &table.name))
    };
    let mut earlier = catalog.clone();
    earlier.tables.retain(is_kept);
    earlier.views.retain(|view| !Attachment::is_view_text(&view.text));
    let tables = numbered(then.tables.iter().filter(|own| !earlier.has_name(&own.dataset, &own.name)));
    let views = Vec::from_iter(then.views.iter().filter(|own| !earlier.has_name(&own.dataset, &own.name)));
    earlier.tables.extend(tables);
    earlier.views.extend(views.into_iter().cloned());
    earlier
}

/// Gives the tables of a baseline the last numbers of attached tables, since a plan tells its tables by their numbers.
fn numbered<'b>(tables: impl Iterator<Item = &'b TableEntry>) -> Vec<Arc<TableEntry>> {
    let ids =
        (0..Attachment::TABLES_MAX).rev().map(|index| Attachment::table_id(Attachment::COUNT_MAX - 1, index));
    tables.zip(ids).map(|(table, id)| Arc::new(TableEntry { id, ..table.clone() })).collect()
}

/// Returns the baseline of a view, and its stored bytes.
fn read(database: &Database, view: &ViewEntry) -> Result<Option<(Bytes, ViewBaseline)>, LoadError> {
    let Some(stored) = database.block_on(database.outside_draft().get(ViewBaseline::key(view)))? else {
        return Ok(None);
    };
    let baseline = ViewBaseline::from_bytes(&stored)?;
    Ok(Some((stored, baseline)))
}

fn write(database: &Database, batch: WriteBatch) -> Result<(), LoadError> {
    if !batch.is_empty() {
        database.outside_draft().write_blocking(batch)?;
    }
    Ok(())
}

/// Replaces the baseline that a condition names. If that fails, the next statement compares again.
fn advance(database: &Database, unchanged: Condition, now: &ViewBaseline) {
    // The snapshot of a transaction may lack a grant of the view.
    if database.is_read_only() || Draft::of(database).is_some() {
        return;
    }
    let mut batch = WriteBatch::new();
    batch.put(unchanged.key().clone(), now.to_bytes());
    if let Err(error) = database.transact_blocking(Transaction { conditions: vec![unchanged], batch }) {
        tracing::warn!(%error, "the baseline of a view was not stored");
    }
}
