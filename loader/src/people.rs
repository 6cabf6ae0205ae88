//! The identities of samples: where they are stored, how they pass to new sources, and whom a name means.

pub(crate) mod admission;
mod choice;
mod copies;
mod erased;
pub(crate) mod forget;
pub(crate) mod names;

use std::{collections::HashSet, sync::Arc};

use genomdb_layout::catalog::{
    Catalog, SourceSummary, TableEntry,
    people::{NameHash, People, Roster, SampleId},
};

use crate::{Database, LoadError, StoredHeader};

pub use self::{
    admission::namesake_warning,
    choice::Choice,
    copies::{Copied, Parent, derivation_warning, note_copy},
};
pub use crate::stored::has_samples;

/// A sample in one source, or in the rows of a plain copy.
#[derive(Clone, Copy, Debug)]
pub struct Sample<'a> {
    /// The source, unless the table is plain.
    pub source: Option<&'a SourceSummary>,
    /// Its name in the table.
    pub name: &'a str,
    /// Its name in the stored header.
    pub name_in_file: &'a str,
    /// Its id, unless it is in plain rows of an unknown origin.
    pub id: Option<SampleId>,
}

/// The samples of a table with their ids.
#[derive(Debug)]
pub struct TableSamples {
    /// The table.
    pub table: Arc<TableEntry>,
    sources: Vec<SourceSamples>,
    rows: Vec<(String, Option<SampleId>)>,
    pub(crate) people: Arc<People>,
}

/// The samples of a source, in their order.
#[derive(Debug, Default)]
pub(crate) struct SourceSamples {
    pub(crate) ids: Arc<[SampleId]>,
    /// `None` if the samples still have these names.
    names_in_file: Option<Vec<String>>,
    /// Whether the header has one of the names that were looked for, but not as that of a sample.
    has_mention: bool,
}

/// Returns names for a message, or the first of many.
pub fn listed<S: AsRef<str>>(names: impl IntoIterator<Item = S>) -> String {
    const LISTED_MAX: usize = 20;
    let names = Vec::from_iter(names);
    let shown = Vec::from_iter(names.iter().take(LISTED_MAX).map(AsRef::as_ref)).join(", ");
    if names.len() > LISTED_MAX { format!("{shown} and {} more", names.len() - LISTED_MAX) } else { shown }
}

/// Returns the ids that a roster has for a name.
fn ids_in(roster: &Roster, name: &str) -> impl Iterator<Item = SampleId> {
    let name = NameHash::new(name);
    roster.range((name, SampleId(0))..=(name, SampleId(u64::MAX))).map(|(_, id)| *id)
}

impl SourceSamples {
    /// Reads the header of a source, and looks for some names in it.
    pub(crate) fn read(
        database: &Database,
        catalog: &Catalog,
        (table, source): (&TableEntry, &SourceSummary),
        sought: &[String],
    ) -> Result<Self, LoadError> {
        if source.samples.is_empty() && sought.is_empty() {
            return Ok(Self::default());
        }
        let header = StoredHeader::read(database, table, source)?;
        Ok(Self {
            ids: catalog.people().ids(source, header.samples()),
            names_in_file: (header.samples() != source.samples).then(|| header.samples().to_vec()),
            has_mention: sought.iter().any(|name| !source.samples.contains(name) && header.mentions(name)),
        })
    }

    pub(crate) fn iter<'a>(&'a self, source: &'a SourceSummary) -> impl Iterator<Item = Sample<'a>> {
        let names = source.samples.iter().zip(self.names_in_file.as_ref().unwrap_or(&source.samples));
        names.zip(self.ids.iter()).map(move |((name, name_in_file), id)| Sample {
            source: Some(source),
            name,
            name_in_file,
            id: Some(*id),
        })
    }
}

impl TableSamples {
    /// Reads the headers of a table, and looks for some names in them. The caller has found the names in the rows of a
    /// plain copy. Blocks.
    ///
    /// # Errors
    ///
    /// If a header cannot be read.
    pub fn read(
        database: &Database,
        catalog: &Catalog,
        table: &Arc<TableEntry>,
        names_in_rows: impl IntoIterator<Item = String>,
        sought: &[String],
    ) -> Result<Self, LoadError> {
        let sources = table.sources.iter().filter(|_| has_samples(table));
        let sources = sources.map(|source| SourceSamples::read(database, catalog, (table, source), sought));
        Ok(Self::new(catalog, table, sources.collect::<Result<_, _>>()?, names_in_rows))
    }

    /// Reads only the sources that have one of some names. Of a plain copy, it has those of the names that have ids.
    fn with_names(
        database: &Database,
        catalog: &Catalog,
        table: &Arc<TableEntry>,
        names: &HashSet<&str>,
    ) -> Result<Self, LoadError> {
        let sources = table.sources.iter().filter(|_| has_samples(table)).map(|source| {
            match source.samples.iter().any(|name| names.contains(name.as_str())) {
                true => SourceSamples::read(database, catalog, (table, source), &[]),
                false => Ok(SourceSamples::default()),
            }
        });
        let roster = catalog.people().rosters.get(&table.id);
        let in_roster =
            |name: &&&str| roster.is_some_and(|roster| ids_in(&roster.ids, name).next().is_some());
        let names_in_rows = names.iter().filter(in_roster).map(|name| (*name).to_owned());
        Ok(Self::new(catalog, table, sources.collect::<Result<_, _>>()?, names_in_rows))
    }

    fn new(
        catalog: &Catalog,
        table: &Arc<TableEntry>,
        sources: Vec<SourceSamples>,
        names_in_rows: impl IntoIterator<Item = String>,
    ) -> Self {
        let (roster, mut rows) = (catalog.people().rosters.get(&table.id), Vec::new());
        for name in names_in_rows {
            let ids = Vec::from_iter(roster.iter().flat_map(|roster| ids_in(&roster.ids, &name)));
            rows.extend(ids.iter().map(|id| (name.clone(), Some(*id))));
            rows.extend(ids.is_empty().then_some((name, None)));
        }
        Self { table: Arc::clone(table), sources, rows, people: Arc::clone(&catalog.lifecycle.people) }
    }

    /// Iterates over the sources whose headers have one of the names that were looked for.
    pub fn mentioning(&self) -> impl Iterator<Item = &SourceSummary> {
        self.sources
            .iter()
            .zip(&self.table.sources)
            .filter(|(own, _)| own.has_mention)
            .map(|(_, source)| source)
    }

    /// Iterates over the samples of each source, or of the rows.
    pub fn iter(&self) -> impl Iterator<Item = Sample<'_>> {
        let of_sources =
            self.sources.iter().zip(&self.table.sources).flat_map(|(own, source)| own.iter(source));
        of_sources.chain(self.rows.iter().map(|(name, id)| Sample {
            source: None,
            name,
            name_in_file: name,
            id: *id,
        }))
    }
}
