//! VIEW-1: no change of the catalog gives a column name in a view another meaning, or a granted view more columns.
//!
//! Each view that reads a changed object is planned before and after the change. A change that makes a view fail is
//! allowed; the one that repairs it is compared with the last version in which the view worked. The changes of attached
//! tables pass no such check; [`super::baselines`] compares them when a view is read.

use std::{collections::BTreeSet, sync::Arc};

use arrow::datatypes::{DataType, Field, Fields, Schema};
use genomdb_executor::Executor;
use genomdb_grammar::statement::parse_query;
use genomdb_layout::{
    access::{Grant, Grantee},
    catalog::{Catalog, TableEntry, TableKind, ViewEntry},
};
use genomdb_loader::{Database, LoadError, history_since};
use genomdb_planner::{Meanings, Relation, TableName, with_large_stack};

use super::{as_of::add_earlier_versions, attached, baselines};

const AGAIN: &str = "DROP the view, and create it again afterwards";

/// Refuses a change that breaks VIEW-1. Blocks.
pub(crate) fn check_views(database: &Database, before: &Catalog, after: &Catalog) -> Result<(), LoadError> {
    let changed = redefined(before, after);
    if changed.is_empty() {
        return Ok(());
    }
    with_large_stack(|| {
        let views = Relation::dependents(after, changed.clone());
        if views.is_empty() {
            return Ok(());
        }
        let (refused, executor) = (|reason| LoadError::Refused { reason }, executor(database)?);
        let joined = attached::joined_for_views(database, [before, after], &views);
        for name in &views {
            let view = View { database, executor: &executor, name };
            let [before, after] = &baselines::completed(database, [&joined[0], &joined[1]], name)?;
            let Some(now) = view.plan(after) else { continue };
            let Some(fault) = view.fault(&now, before, after)? else { continue };
            // The author of the change may be a restricted user, who must not learn of the view.
            let grants = &after.lifecycle.policy.grants;
            let writes = |grant: &&Grant| {
                grant.may_write && changed.iter().any(|own| grant.on.covers(&own.dataset, &own.name))
            };
            if grants.iter().filter(writes).all(|grant| may_read(after, &grant.to, name)) {
                return Err(refused(format!("view `{name}` {fault}")));
            }
            tracing::warn!("a change was refused: view `{name}` {fault}");
            return Err(refused("this would change the meaning of a view; the log names it".to_owned()));
        }
        Ok(())
    })
}

/// The effect of a change on one view.
pub(super) enum Effect {
    /// The view keeps to VIEW-1.
    Kept,
    /// The view cannot be planned afterwards.
    Fails,
    /// The message that names the harm to the view, and the remedy.
    Fault(String),
}

/// Compares a view in two catalogs. Blocks.
pub(super) fn compare(
    database: &Database,
    name: &TableName,
    [before, after]: [&Catalog; 2],
) -> Result<Effect, LoadError> {
    with_large_stack(|| {
        let view = View { database, executor: &executor(database)?, name };
        let Some(now) = view.plan(after) else { return Ok(Effect::Fails) };
        Ok(view.fault(&now, before, after)?.map_or(Effect::Kept, Effect::Fault))
    })
}

/// Returns an executor that opens no files.
fn executor(database: &Database) -> Result<Executor, LoadError> {
    Executor::new(database.storage().clone(), Default::default()).map_err(LoadError::refused)
}

/// Returns the fields within some columns, in lower case, each as the path from its column.
fn nested_fields(columns: &Fields) -> Vec<Vec<String>> {
    let mut waiting =
        Vec::from_iter(columns.iter().map(|own| (vec![own.name().to_lowercase()], own.data_type())));
    let mut found = Vec::new();
    while let Some((path, data_type)) = waiting.pop() {
        match data_type {
            DataType::Struct(fields) => {
                for field in fields {
                    let path = [&path[..], &[field.name().to_lowercase()]].concat();
                    found.push(path.clone());
                    waiting.push((path, field.data_type()));
                }
            }
            DataType::List(item)
            | DataType::LargeList(item)
            | DataType::FixedSizeList(item, _)
            | DataType::Map(item, _) => {
                waiting.push((path, item.data_type()));
            }
            _ => {}
        }
    }
    found
}

/// Returns the objects that are new, or have other names of columns or fields, or another text; none if there was no view.
fn redefined(before: &Catalog, after: &Catalog) -> Vec<TableName> {
    fn columns(table: &TableEntry) -> (TableKind, Vec<&String>, Vec<Vec<String>>) {
        if table.kind != TableKind::Rows {
            return (table.kind, Vec::new(), Vec::new());
        }
        let own = table.schema.fields();
        (table.kind, own.iter().map(|field| field.name()).collect(), nested_fields(own))
    }
    if before.views.is_empty() {
        return Vec::new();
    }
    let kept: BTreeSet<_> = before.tables.iter().map(Arc::as_ptr).collect();
    let tables = after.tables.iter().filter(|new| {
        !kept.contains(&Arc::as_ptr(new))
            && before.table(&new.dataset, &new.name).map(columns) != Some(columns(new))
    });
    let has_same_views = before.views == after.views;
    let views = after.views.iter().filter(|new| !has_same_views && !before.views.contains(new));
    let names = tables.map(|own| (&own.dataset, &own.name)).chain(views.map(|own| (&own.dataset, &own.name)));
    names.map(|(dataset, name)| TableName::new(Some(dataset), name)).collect()
}

struct View<'a> {
    database: &'a Database,
    executor: &'a Executor,
    name: &'a TableName,
}

/// A view as one catalog version has it.
struct Planned {
    columns: Vec<String>,
    /// The fields within its columns.
    nested: Vec<Vec<String>>,
    meanings: Meanings,
    /// The macros that it calls. One that is replaced is meant to change the view.
    macros: Vec<ViewEntry>,
}

impl View<'_> {
    /// Returns what a change would do to the view, with the way out.
    fn fault(&self, now: &Planned, before: &Catalog, after: &Catalog) -> Result<Option<String>, LoadError> {
        let is_granted = self.hides_tables(after);
        let then = self.last_plan(before)?;
        // The body of a macro may change, but must not lose a column to the query around it.
        let known = then.as_ref().map(|then| then.meanings.clone()).unwrap_or_default();
        if let Some(name) = now.meanings.new_outer_name(&known).filter(|_| is_granted) {
            return Ok(Some(format!("is granted, and would take `{name}` from an outer query; {AGAIN}")));
        }
        let Some(then) = then else {
            let is_open = || now.meanings.has_natural_join() || self.shows_any_column(now, before, after);
            return Ok((is_granted && is_open()).then(|| {
                format!("is granted, and the history no longer has the columns of its `*` or NATURAL JOIN; {AGAIN}")
            }));
        };
        if let Some(name) = now.meanings.changed_since(&then.meanings).filter(|_| now.macros == then.macros) {
            return Ok(Some(format!("would read another column as `{name}`; {AGAIN}")));
        }
        // A column that is renamed shows nothing new.
        let is_rename = now.columns.len() == then.columns.len() && self.has_same_sources(before, after);
        let mut shown =
            now.columns.iter().chain(now.meanings.arguments().filter(|_| now.macros == then.macros));
        let was_shown = |column: &String| {
            then.columns.contains(column)
                || (!now.columns.contains(column) && then.meanings.arguments().any(|own| own == column))
        };
        let gained = shown.find(|column| is_granted && !is_rename && !was_shown(column));
        if let Some(column) = gained {
            return Ok(Some(format!(
                "is granted, and would gain the column `{column}`; list its columns in place of `*`, or REVOKE it first"
            )));
        }
        let gained = (is_granted && !is_rename).then(|| self.gained_field(&then, now, after)).flatten();
        Ok(gained.map(|field| {
            format!("is granted, and would gain the field `{field}`; list the fields that it shows, or REVOKE it first")
        }))
    }

    /// Returns a field of a plain table that the view newly shows within a column. Tags and the fields of variants are
    /// not meant: each load may add some.
    fn gained_field(&self, then: &Planned, now: &Planned, after: &Catalog) -> Option<String> {
        let tables = self.tables(after).into_iter().filter_map(|own| after.table(&own.dataset, &own.name));
        let plain = tables.filter(|table| table.kind == TableKind::Rows);
        let names =
            BTreeSet::from_iter(plain.flat_map(|table| nested_fields(table.schema.fields())).flatten());
        let mut gained = now.nested.iter().filter(|path| !then.nested.contains(path));
        gained.find(|path| path.last().is_some_and(|name| names.contains(name))).map(|path| path.join("."))
    }

    /// Whether the view would show one more column of the plain tables that a change makes.
    fn shows_any_column(&self, now: &Planned, before: &Catalog, after: &Catalog) -> bool {
        let mut wider = after.clone();
        for TableName { dataset, name } in redefined(before, after) {
            if let Some(table) =
                wider.table_mut(&dataset, &name).filter(|table| table.kind == TableKind::Rows)
            {
                let more = Arc::new(Field::new("one more column", DataType::Utf8, true));
                let fields = Fields::from_iter(table.schema.fields().iter().cloned().chain([more]));
                table.schema = Arc::new(Schema::new_with_metadata(fields, table.schema.metadata().clone()));
            }
        }
        self.plan(&wider).is_none_or(|wider| wider.columns != now.columns)
    }

    fn entry<'c>(&self, catalog: &'c Catalog) -> Option<&'c ViewEntry> {
        catalog.view(&self.name.dataset, &self.name.name)
    }

    fn plan(&self, catalog: &Catalog) -> Option<Planned> {
        let text = &self.entry(catalog)?.text;
        let query = parse_query(text).ok()??;
        let named = |catalog: &Catalog| Relation::named_by(catalog, &query, text);
        let mut whole = catalog.clone();
        add_earlier_versions(self.database, catalog, &mut whole, named(catalog), query.at.0).ok()?;
        let bound = self.executor.meanings(&Arc::new(whole), &query, text).ok()?;
        let macros = named(catalog).into_iter().filter_map(|relation| match relation {
            Relation::Macro(name) => catalog.view(&name.dataset, &name.name).cloned(),
            _ => None,
        });
        let columns = bound.plan.schema().fields().iter().map(|field| field.name().to_lowercase()).collect();
        let nested = nested_fields(bound.plan.schema().fields());
        Some(Planned { columns, nested, meanings: bound.meanings, macros: macros.collect() })
    }

    /// Plans the view in the newest version that allows it, as far as the history goes back.
    fn last_plan(&self, current: &Catalog) -> Result<Option<Planned>, LoadError> {
        if let Some(planned) = self.plan(current) {
            return Ok(Some(planned));
        }
        let mut catalog = current.clone();
        for change in history_since(self.database, current, current.lifecycle.oldest)?.iter().rev() {
            let later = catalog.clone();
            if change.undo(&mut catalog).is_err() || self.entry(&catalog) != self.entry(current) {
                break;
            }
            if !redefined(&later, &catalog).is_empty()
                && let Some(planned) = self.plan(&catalog)
            {
                return Ok(Some(planned));
            }
        }
        Ok(None)
    }

    fn tables(&self, catalog: &Catalog) -> Vec<TableName> {
        let read = Relation::closure(catalog, [Relation::View(self.name.clone())]).into_iter();
        read.filter(|own| matches!(own, Relation::Table(_) | Relation::Calls(_)))
            .map(|own| own.name().clone())
            .collect()
    }

    /// Whether a change keeps all views, and the tables of this one with their sources and widths, as RENAME COLUMN does.
    fn has_same_sources(&self, before: &Catalog, after: &Catalog) -> bool {
        let sources = |catalog: &Catalog, name: &TableName| {
            let table = catalog.table(&name.dataset, &name.name)?;
            Some((
                table.id,
                table.schema.fields().len(),
                Vec::from_iter(table.sources.iter().map(|source| (source.name.clone(), source.records))),
            ))
        };
        before.views == after.views
            && self.tables(after).iter().all(|name| sources(before, name) == sources(after, name))
    }

    /// Whether somebody may read the view, but not all of its tables.
    fn hides_tables(&self, catalog: &Catalog) -> bool {
        let (TableName { dataset, name }, tables) = (self.name, self.tables(catalog));
        let mut grants =
            catalog.lifecycle.policy.grants.iter().filter(|grant| grant.on.covers(dataset, name));
        self.entry(catalog).is_some_and(ViewEntry::is_shared)
            && grants.any(|grant| !tables.iter().all(|table| may_read(catalog, &grant.to, table)))
    }
}

fn may_read(catalog: &Catalog, holder: &Grantee, object: &TableName) -> bool {
    let policy = &catalog.lifecycle.policy;
    let own = match holder {
        Grantee::User(user) => policy.grantees_of(user),
        other => vec![other.clone(), Grantee::Public],
    };
    policy
        .grants
        .iter()
        .any(|grant| own.contains(&grant.to) && grant.on.covers(&object.dataset, &object.name))
}
