//! The one resolver from names to the objects of a catalog, and the objects that a query reads.

use std::collections::{BTreeMap, BTreeSet};

use genomdb_grammar::{ast::Query, statement::parse_query};
use genomdb_layout::catalog::{Attachment, Catalog, TableEntry, ViewEntry};

use crate::{DEFAULT_DATASET, FILES, FileCall, TableName, lower::names_in, macros, with_large_stack};

/// The object that a name in a statement means. An earlier version has its moment in its name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Relation {
    /// A stored or temporary table, or a reference.
    Table(TableName),
    /// The calls of this table of variants.
    Calls(TableName),
    /// A view.
    View(TableName),
    /// A macro, by the name of its entry.
    Macro(TableName),
    /// Files, by their path, pattern or URL, with the options for reading them.
    File(TableName, FileCall),
    /// A name that the catalog lacks, such as that of a system table.
    Other(TableName),
}

impl Relation {
    /// Resolves a name.
    pub fn resolve(catalog: &Catalog, full: TableName) -> Self {
        let TableName { dataset, name } = &full;
        if dataset == FILES {
            // `depth('reads')`, as other programs write a table.
            return match Self::resolve(catalog, TableName::new(None, name)) {
                Self::Other(_) => {
                    let call = FileCall::of_table(name);
                    Self::File(TableName::new(Some(FILES), &call.address), call)
                }
                stored => stored,
            };
        }
        if catalog.table(dataset, name).is_some() {
            return Self::Table(full);
        }
        match (catalog.table_of_calls(dataset, name), catalog.view(dataset, name)) {
            (Some(table), _) => Self::Calls(TableName::new(Some(dataset), &table.name)),
            (_, Some(entry)) if ViewEntry::defines_macro(&entry.text) => Self::Macro(full),
            (_, Some(_)) => Self::View(full),
            (None, None) => Self::Other(full),
        }
    }

    /// Finds the table that the string argument of a function names, also in capitals: `CREATE REFERENCE GRCh38`
    /// creates `grch38`.
    pub fn reference<'c>(catalog: &'c Catalog, name: &str) -> Option<&'c TableEntry> {
        let find = |name: &str| {
            let (dataset, table) = name.split_once('.').unwrap_or((DEFAULT_DATASET, name));
            catalog.table(DEFAULT_DATASET, name).or_else(|| catalog.table(dataset, table))
        };
        find(name).or_else(|| find(&name.to_lowercase()))
    }

    /// Returns the name of the object; for calls, that of their table.
    pub const fn name(&self) -> &TableName {
        let (Self::Table(name)
        | Self::Calls(name)
        | Self::View(name)
        | Self::Macro(name)
        | Self::File(name, _)
        | Self::Other(name)) = self;
        name
    }

    /// Returns the name under which a plan scans the relation; `None` for a view or a macro.
    pub fn scanned_name(&self) -> Option<TableName> {
        match self {
            Self::Table(name) | Self::Other(name) => Some(name.clone()),
            Self::Calls(table) => {
                Some(TableName::new(Some(&table.dataset), &format!("{}_calls", table.name)))
            }
            Self::File(_, call) => Some(TableName::new(Some(FILES), &call.to_string())),
            Self::View(_) | Self::Macro(_) => None,
        }
    }

    /// Returns what a query names, also within its macros; `text` is what it was parsed from.
    pub fn named_by(catalog: &Catalog, query: &Query, text: &str) -> BTreeSet<Self> {
        Self::named_at(catalog, query, text, &|name| name)
    }

    /// Returns the strings by which the functions of a query name references, whether or not these exist.
    pub fn reference_names(catalog: &Catalog, query: &Query, text: &str) -> Vec<String> {
        let stored = |name: TableName| Some(catalog.view(&name.dataset, &name.name)?.text.clone());
        names_with_macros(query, text, &stored).1
    }

    /// Returns what the query of a view names.
    pub fn named_by_view(catalog: &Catalog, view: &TableName) -> BTreeSet<Self> {
        let Some(ViewEntry { text, .. }) = catalog.view(&view.dataset, &view.name) else {
            return BTreeSet::new();
        };
        let Ok(Some(query)) = parse_query(text) else { return BTreeSet::new() };
        if Attachment::is_view_text(text) {
            return Self::named_at(catalog, &query, text, &|name| name.within(&view.dataset));
        }
        let moment = view.moment().map(|(_, moment)| moment);
        Self::named_at(catalog, &query, text, &|name| moment.iter().fold(name, TableName::as_of))
    }

    fn named_at(
        catalog: &Catalog,
        query: &Query,
        text: &str,
        versioned: &dyn Fn(TableName) -> TableName,
    ) -> BTreeSet<Self> {
        let called = std::cell::RefCell::new(Vec::new());
        let stored = |name| {
            let name = versioned(name);
            let text = catalog.view(&name.dataset, &name.name)?.text.clone();
            called.borrow_mut().push(name);
            Some(text)
        };
        let (tables, references) = names_with_macros(query, text, &stored);
        let references = references.iter().filter_map(|name| Self::reference(catalog, name));
        let references = references.map(|table| TableName::new(Some(&table.dataset), &table.name));
        let names = tables.into_iter().map(versioned).chain(references).chain(called.take());
        names.map(|name| Self::resolve(catalog, name)).collect()
    }

    /// Returns some relations with all that their views read.
    pub fn closure(catalog: &Catalog, named: impl IntoIterator<Item = Self>) -> BTreeSet<Self> {
        let (mut all, mut waiting) = (BTreeSet::new(), Vec::from_iter(named));
        while let Some(relation) = waiting.pop() {
            if let (true, Self::View(view)) = (all.insert(relation.clone()), relation) {
                waiting.extend(Self::named_by_view(catalog, &view));
            }
        }
        all
    }

    /// Returns the views that read one of some objects, directly or through other views.
    pub fn dependents(
        catalog: &Catalog,
        objects: impl IntoIterator<Item = TableName>,
    ) -> BTreeSet<TableName> {
        let mut waiting = Vec::from_iter(objects);
        let views = catalog.named_queries().map(|view| TableName::new(Some(&view.dataset), &view.name));
        let mut readers = BTreeMap::<_, Vec<_>>::new();
        for view in views.filter(|view| !waiting.contains(view)) {
            for read in Self::named_by_view(catalog, &view) {
                readers.entry(read.name().clone()).or_default().push(view.clone());
            }
        }
        let mut found = BTreeSet::new();
        while let Some(object) = waiting.pop() {
            waiting.extend(
                readers.remove(&object).into_iter().flatten().filter(|view| found.insert(view.clone())),
            );
        }
        found
    }
}

/// Returns the tables and the references that a query names, with the macros that `stored` finds.
fn names_with_macros(
    query: &Query,
    text: &str,
    stored: &dyn Fn(TableName) -> Option<String>,
) -> (Vec<TableName>, Vec<String>) {
    with_large_stack(|| names_in(macros::expanded(query, text, stored).as_deref().unwrap_or(query), text))
}

impl TableName {
    /// The tables and views that a query reads, without those that it defines itself; `text` is what it was parsed
    /// from.
    pub fn all_of(query: &Query, text: &str) -> Vec<Self> {
        names_with_macros(query, text, &|_| None).0
    }

    /// Returns the tables that a query reads, also through views.
    pub fn read_by(catalog: &Catalog, query: &Query, text: &str) -> BTreeSet<Self> {
        Self::through_views(catalog, Self::named_by(catalog, query, text))
    }

    /// Returns the tables and views that a query names, also within its macros.
    pub fn named_by(catalog: &Catalog, query: &Query, text: &str) -> Vec<Self> {
        let stored = |name: Self| Some(catalog.view(&name.dataset, &name.name)?.text.clone());
        names_with_macros(query, text, &stored).0
    }

    /// Replaces the names of views by those of the tables that they read.
    pub fn through_views(catalog: &Catalog, names: Vec<Self>) -> BTreeSet<Self> {
        let named = names.into_iter().map(|name| Relation::resolve(catalog, name));
        Relation::closure(catalog, named).iter().filter_map(Relation::scanned_name).collect()
    }
}
