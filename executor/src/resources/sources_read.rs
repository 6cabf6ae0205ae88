//! The sources and samples that a plan reads, for the audit log.

use std::{collections::HashSet, sync::Arc};

use genomdb_layout::catalog::TableEntry;
use genomdb_planner::alleles::CopiedRecords;

use crate::columns::name_selection::NameSelection;

/// The part of a table that one scan may read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourcesRead {
    pub(crate) table: Arc<TableEntry>,
    /// The indexes of the sources in the table.
    pub(crate) sources: Arc<[usize]>,
    /// The samples whose rows pass the filters, if not all.
    pub(crate) rows: Option<Arc<HashSet<String>>>,
    /// The samples whose calls are columns.
    pub(crate) calls: NameSelection,
}

impl SourcesRead {
    /// Returns all of the source with a name.
    pub fn whole(table: &TableEntry, source: &str) -> Self {
        let sources = table.sources.iter().position(|own| own.name == source).into_iter().collect();
        Self { table: Arc::new(table.clone()), sources, rows: None, calls: NameSelection::All }
    }

    /// Returns all of a table.
    #[doc(hidden)]
    pub fn of_table(table: &Arc<TableEntry>) -> Self {
        Self {
            table: Arc::clone(table),
            sources: (0..table.sources.len()).collect(),
            rows: None,
            calls: NameSelection::All,
        }
    }

    /// Returns the samples of each source: those that the query names, or else all. Of a plain copy, all that it lists.
    pub fn samples(&self) -> impl Iterator<Item = &str> {
        let sources = self.sources.iter().filter_map(|index| self.table.sources.get(*index));
        let loaded = sources.flat_map(move |source| {
            let passing = source
                .samples
                .iter()
                .filter(move |name| self.rows.as_ref().is_none_or(|rows| rows.contains(*name)));
            let names_none = !passing.clone().any(|name| self.calls.has(name));
            passing.filter(move |name| names_none || self.calls.has(name)).map(String::as_str)
        });
        loaded.chain(CopiedRecords::listed_samples(&self.table))
    }
}
