//! The history of a catalog: for each version, what it changed and how to get the version before it.

mod splice;
#[cfg(test)]
mod tests;

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use self::splice::Splice;
use crate::{
    LayoutError,
    catalog::{
        Catalog, SourceSummary, TableEntry, ViewEntry,
        codec::{
            put_list, put_source, put_tables, put_view, read_list, read_source, read_tables, read_text,
            read_view,
        },
    },
    cursor::{Cursor, put_bytes, put_varint},
    envelope,
    key::TableId,
};

const WHAT: &str = "history entry";

/// A change of the catalog.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryEntry {
    /// The version that the change made.
    pub version: u64,
    /// The time of the change, in ms since 1970.
    pub time_ms: u64,
    /// The objects that it changed.
    pub changes: Vec<Change>,
    datasets: Splice<String>,
    views: Splice<ViewEntry>,
    tables: Splice<Arc<TableEntry>>,
    edits: Vec<TableEdit>,
}

/// The old form of a table that both versions have.
#[derive(Clone, Debug, PartialEq, Eq)]
struct TableEdit {
    id: TableId,
    /// The old table without its sources, if more than these has changed.
    head: Option<TableEntry>,
    sources: Splice<SourceSummary>,
}

/// The change of one table, view or dataset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The kind of the change.
    pub action: Action,
    /// The dataset.
    pub dataset: String,
    /// The table or view; empty for a dataset.
    pub name: String,
    /// The source, if one was added or else one removed.
    pub source: Option<String>,
    /// The records that were added.
    pub added: u64,
    /// The records that were removed.
    pub removed: u64,
}

/// The kinds of changes; each stored as its index in this list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// A table appeared.
    CreateTable,
    /// A table went.
    DropTable,
    /// A table got sources.
    AddSource,
    /// A table lost sources.
    DropSource,
    /// Sources replaced others.
    Replace,
    /// One source replaced small ones, with the same rows.
    Compact,
    /// A table changed and kept its sources.
    AlterTable,
    /// A view appeared or got another text.
    CreateView,
    /// A view went.
    DropView,
    /// A dataset appeared.
    CreateDataset,
    /// A dataset went.
    DropDataset,
}

const ACTIONS: [(Action, &str); 11] = [
    (Action::CreateTable, "create table"),
    (Action::DropTable, "drop table"),
    (Action::AddSource, "add source"),
    (Action::DropSource, "drop source"),
    (Action::Replace, "replace"),
    (Action::Compact, "compact"),
    (Action::AlterTable, "alter table"),
    (Action::CreateView, "create view"),
    (Action::DropView, "drop view"),
    (Action::CreateDataset, "create dataset"),
    (Action::DropDataset, "drop dataset"),
];

impl Action {
    /// Returns the name that `SHOW HISTORY` uses.
    pub fn name(self) -> &'static str {
        ACTIONS.get(self as usize).map_or("", |(_, name)| name)
    }
}

/// The sources that a version removed, whose data is retained until that version is the oldest: tables with only these.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Retired(pub Vec<Arc<TableEntry>>);

/// Returns the name of the source that holds the rows of the automatically named ones from `first` to `last`.
pub fn compacted_name(first: &str, last: &str) -> String {
    let (first, last) = (first.split("..").next(), last.rsplit(['-', '.']).next());
    format!("{}..{}", first.unwrap_or_default(), last.unwrap_or_default())
}

impl HistoryEntry {
    /// Describes the change from one version to the next; `None` if they have the same tables, views and datasets.
    pub fn between(before: &Catalog, after: &Catalog, time_ms: u64) -> Option<(Self, Retired)> {
        let mut entry = Self {
            version: after.version,
            time_ms,
            changes: Vec::new(),
            datasets: Splice::undoing(&before.datasets, &after.datasets, PartialEq::eq),
            views: Splice::undoing(&before.views, &after.views, PartialEq::eq),
            tables: Splice::undoing(&before.tables, &after.tables, |old, new| old.id == new.id),
            edits: Vec::new(),
        };
        let mut retired = Retired::default();
        let mut old: HashMap<TableId, &Arc<TableEntry>> =
            before.tables.iter().map(|table| (table.id, table)).collect();
        for new in &after.tables {
            match old.remove(&new.id) {
                None => entry.changes.push(Change::for_table(Action::CreateTable, new, &new.sources, &[])),
                Some(old) if old != new => entry.edit(old, new, &mut retired),
                Some(_) => {}
            }
        }
        for gone in before.tables.iter().filter(|table| old.contains_key(&table.id)) {
            entry.changes.push(Change::for_table(Action::DropTable, gone, &[], &gone.sources));
            retired.add(gone, gone.sources.clone());
        }
        entry.describe_others(after);
        (!entry.changes.is_empty()).then_some((entry, retired))
    }

    fn edit(&mut self, old: &TableEntry, new: &TableEntry, retired: &mut Retired) {
        let sources = Splice::undoing(&old.sources, &new.sources, PartialEq::eq);
        let only_in = |these: &[SourceSummary], others: &[SourceSummary]| -> Vec<SourceSummary> {
            let others: HashSet<_> = others.iter().map(|source| source.id).collect();
            these.iter().filter(|source| !others.contains(&source.id)).cloned().collect()
        };
        let inserted = sources.inserted(&new.sources);
        let (added, removed) = (only_in(inserted, &sources.old), only_in(&sources.old, inserted));
        let action = match (added.as_slice(), removed.as_slice()) {
            ([], []) => Action::AlterTable,
            (_, []) => Action::AddSource,
            ([], _) => Action::DropSource,
            ([merged], [first, .., last]) if merged.name == compacted_name(&first.name, &last.name) => {
                Action::Compact
            }
            _ => Action::Replace,
        };
        self.changes.push(Change::for_table(action, new, &added, &removed));
        let head = Some(old.without_sources()).filter(|head| *head != new.without_sources());
        self.edits.push(TableEdit { id: old.id, head, sources });
        retired.add(old, removed);
    }

    fn describe_others(&mut self, after: &Catalog) {
        let (old, new) = (&self.views.old, self.views.inserted(&after.views));
        let created = new.iter().filter(|view| !old.contains(view)).map(|view| (Action::CreateView, view));
        let dropped = old.iter().filter(|view| after.view(&view.dataset, &view.name).is_none());
        let views = created.chain(dropped.map(|view| (Action::DropView, view)));
        self.changes.extend(views.map(|(action, view)| Change::new(action, &view.dataset, &view.name)));
        let (old, new) = (&self.datasets.old, self.datasets.inserted(&after.datasets));
        let created = new.iter().filter(|name| !old.contains(name)).map(|name| (Action::CreateDataset, name));
        let dropped = old.iter().filter(|name| !new.contains(name)).map(|name| (Action::DropDataset, name));
        self.changes.extend(created.chain(dropped).map(|(action, name)| Change::new(action, name, "")));
    }

    /// Turns the catalog that this change made into the one before it.
    ///
    /// # Errors
    ///
    /// If the catalog is another one.
    pub fn undo(&self, catalog: &mut Catalog) -> Result<(), LayoutError> {
        let undone = (|| {
            for TableEdit { id, head, sources } in &self.edits {
                let table = Arc::make_mut(catalog.tables.iter_mut().find(|table| table.id == *id)?);
                sources.apply(&mut table.sources)?;
                if let Some(head) = head {
                    *table = TableEntry { sources: std::mem::take(&mut table.sources), ..head.clone() };
                }
            }
            self.tables.apply(&mut catalog.tables)?;
            self.views.apply(&mut catalog.views)?;
            self.datasets.apply(&mut catalog.datasets)
        })();
        catalog.version = self.version.saturating_sub(1);
        undone.ok_or(LayoutError::Corrupt { what: WHAT, offset: 0, reason: "it does not fit the catalog" })
    }

    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        let out = &mut bytes;
        put_varint(out, self.version);
        put_varint(out, self.time_ms);
        put_list(out, &self.changes, |out, change| change.put(out));
        self.datasets
            .put(out, |out, names| put_list(out, names, |out, name| put_bytes(out, name.as_bytes())));
        self.views.put(out, |out, views| put_list(out, views, put_view));
        self.tables.put(out, put_tables);
        put_list(out, &self.edits, |out, TableEdit { id, head, sources }| {
            put_varint(out, id.0.into());
            put_tables(out, &Vec::from_iter(head.clone().map(Arc::new)));
            sources.put(out, |out, sources| put_list(out, sources, put_source));
        });
        envelope::seal(&bytes)
    }

    /// Reads an entry back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read(WHAT, bytes, |cursor| {
            Ok(Self {
                version: cursor.varint()?,
                time_ms: cursor.varint()?,
                changes: read_list(cursor, Change::read)?,
                datasets: Splice::read(cursor, |cursor| read_list(cursor, read_text))?,
                views: Splice::read(cursor, |cursor| read_list(cursor, read_view))?,
                tables: Splice::read(cursor, read_tables)?,
                edits: read_list(cursor, |cursor| {
                    Ok(TableEdit {
                        id: TableId(cursor.number(u32::MAX)?),
                        head: read_tables(cursor)?.pop().map(Arc::unwrap_or_clone),
                        sources: Splice::read(cursor, |cursor| read_list(cursor, read_source))?,
                    })
                })?,
            })
        })
    }
}

impl Change {
    /// Returns whether this is an action on the table or view of a name.
    pub fn is(&self, action: Action, dataset: &str, name: &str) -> bool {
        self.action == action && self.dataset == dataset && self.name == name
    }

    fn new(action: Action, dataset: &str, name: &str) -> Self {
        Self {
            action,
            dataset: dataset.to_owned(),
            name: name.to_owned(),
            source: None,
            added: 0,
            removed: 0,
        }
    }

    fn for_table(
        action: Action,
        table: &TableEntry,
        added: &[SourceSummary],
        removed: &[SourceSummary],
    ) -> Self {
        let records = |sources: &[SourceSummary]| sources.iter().map(|source| source.records).sum();
        let source = match (added, removed) {
            ([only], _) | ([], [only]) => Some(only.name.clone()),
            _ => None,
        };
        Self {
            source,
            added: records(added),
            removed: records(removed),
            ..Self::new(action, &table.dataset, &table.name)
        }
    }

    fn put(&self, out: &mut Vec<u8>) {
        out.push(self.action as u8);
        [&self.dataset, &self.name].into_iter().for_each(|text| put_bytes(out, text.as_bytes()));
        put_list(out, self.source.as_slice(), |out, name| put_bytes(out, name.as_bytes()));
        put_varint(out, self.added);
        put_varint(out, self.removed);
    }

    fn read(cursor: &mut Cursor<'_>) -> Result<Self, LayoutError> {
        let action =
            ACTIONS.get(usize::from(cursor.u8()?)).ok_or_else(|| cursor.corrupt("an action is unknown"))?.0;
        let (dataset, name, source) =
            (read_text(cursor)?, read_text(cursor)?, read_list(cursor, read_text)?.pop());
        Ok(Self { action, dataset, name, source, added: cursor.varint()?, removed: cursor.varint()? })
    }
}

impl Retired {
    fn add(&mut self, table: &TableEntry, sources: Vec<SourceSummary>) {
        if !sources.is_empty() {
            let bare = TableEntry::new(table.id, &table.dataset, &table.name, table.kind);
            self.0.push(Arc::new(TableEntry { sources, ..bare }));
        }
    }

    /// Keeps the sources for which `retain` holds, and returns the others.
    pub fn split_off(&mut self, mut retain: impl FnMut(&TableEntry, &SourceSummary) -> bool) -> Self {
        let mut others = Self::default();
        for table in std::mem::take(&mut self.0) {
            let (retained, rest) = table.sources.iter().cloned().partition(|source| retain(&table, source));
            self.add(&table, retained);
            others.add(&table, rest);
        }
        others
    }

    /// Returns the stored bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_tables(&mut out, &self.0);
        envelope::seal(&out)
    }

    /// Reads the sources back.
    ///
    /// # Errors
    ///
    /// If the bytes are damaged or of a later version.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, LayoutError> {
        envelope::read("list of retired sources", bytes, read_tables).map(Self)
    }
}
