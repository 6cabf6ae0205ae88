//! Taking samples out of tables: for `DROP SAMPLE`, `ERASE SAMPLE`, and the erasures that a commit, a restore, a takeover
//! or `VACUUM` completes.
//!
//! ERASE-1: an erasure is stored as unfinished before anything changes, and as finished when the old data is gone. Its
//! digests find the samples again, so any later `VACUUM` completes it.

mod arrivals;
mod mentions;
pub(crate) mod purge;
mod rejected;
pub(crate) mod report;
mod withdraw;

use std::{
    collections::{BTreeSet, HashSet},
    sync::Arc,
};

use genomdb_executor::Executor;
use genomdb_layout::{
    catalog::{Catalog, SourceSummary, TableEntry},
    key::{SourceId, TableId},
};
use genomdb_loader::{
    CancelToken, Config, Database, Erasures, LoadError, archiving::finish_archiving, catalog::read_catalog,
    people::TableSamples,
};
use genomdb_planner::TableName;

pub(crate) use self::withdraw::Withdrawal;
use crate::Node;

/// The most attempts at a table that others change meanwhile.
const ATTEMPTS_MAX: usize = 3;

/// The means to change tables; all methods block.
#[derive(Clone)]
pub(crate) struct Eraser {
    pub(crate) database: Database,
    executor: Executor,
    config: Config,
}

/// The people whom some erasures mean.
#[derive(Clone)]
pub(crate) struct ErasureRequest {
    pub(crate) erasures: Erasures,
    /// The [given names](Erasures::given_names).
    given: HashSet<String>,
    /// The names that are looked for in headers and rejected records.
    pub(crate) names: Vec<String>,
    /// These, and those that other people have too, which may still lead to derived tables and sample sheets.
    pub(crate) all_names: Vec<String>,
}

/// The traces of samples in one table.
pub(crate) struct Traces {
    pub(crate) table: Arc<TableEntry>,
    /// Their names in the table.
    pub(crate) samples: Vec<String>,
    /// The same, with each source that has them.
    in_sources: HashSet<(SourceId, String)>,
    /// The names of these sources.
    pub(crate) sources: Vec<String>,
    /// The other sources whose headers name them.
    pub(crate) headers: Vec<String>,
}

/// The outcome of [`Eraser::erase`].
#[derive(Default)]
pub(crate) struct Erased {
    /// The traces that are gone.
    pub(crate) found: Vec<Traces>,
    /// The steps that have failed, each with its table if it has one.
    pub(crate) failures: Vec<(Option<Arc<TableEntry>>, LoadError)>,
}

pub(crate) fn name_of(table: &TableEntry) -> String {
    TableName::new(Some(&table.dataset), &table.name).to_string()
}

/// Returns the error of an erasure that has not reached all of its locations.
pub(crate) fn incomplete(failures: &str) -> LoadError {
    LoadError::refused(format!(
        "the erasure is incomplete, and VACUUM or the same statement goes on with it: {failures}"
    ))
}

impl ErasureRequest {
    /// Looks for some erasures in tables; without the statement, only these know the names.
    pub(crate) fn new(erasures: Erasures, tables: &[TableSamples], names: &[String]) -> Self {
        let given = erasures.given_names(tables);
        let present = tables.iter().flat_map(TableSamples::iter).map(|sample| sample.name);
        let present = present.filter(|name| given.contains(*name) || erasures.has(name)).map(str::to_owned);
        let names = Vec::from_iter(BTreeSet::from_iter(present.chain(names.iter().cloned())));
        Self { erasures, given, all_names: names.clone(), names }
    }

    /// Returns the traces of the people in a table, if there are any.
    pub(crate) fn traces_in(&self, all: &TableSamples) -> Option<Traces> {
        let (table, erased) = (&all.table, self.erasures.erased_in(all, &self.given));
        let having = HashSet::<_>::from_iter(erased.iter().filter_map(|own| Some(own.source?.id)));
        let (name, has_any) =
            (|own: &SourceSummary| own.name.clone(), |own: &&SourceSummary| having.contains(&own.id));
        let found = Traces {
            table: Arc::clone(table),
            samples: Vec::from_iter(BTreeSet::from_iter(erased.iter().map(|own| own.name.to_owned()))),
            in_sources: erased.iter().filter_map(|own| Some((own.source?.id, own.name.to_owned()))).collect(),
            sources: table.sources.iter().filter(has_any).map(name).collect(),
            headers: all.mentioning().filter(|own| !has_any(own)).map(name).collect(),
        };
        (!found.samples.is_empty() || !found.headers.is_empty()).then_some(found)
    }
}

impl Erased {
    /// Returns what was erased, or an error that names each failure.
    pub(crate) fn complete(self) -> Result<Vec<Traces>, LoadError> {
        let failure = |(table, error): &(Option<Arc<TableEntry>>, LoadError)| match table {
            Some(table) => format!("`{}`: {error}", name_of(table)),
            None => error.to_string(),
        };
        match self.failures.as_slice() {
            [] => Ok(self.found),
            failures => Err(incomplete(&Vec::from_iter(failures.iter().map(failure)).join("; "))),
        }
    }
}

impl Eraser {
    pub(crate) fn of(node: &Node) -> Self {
        Self {
            database: node.database().clone(),
            executor: node.executor().clone(),
            config: node.loader_config(),
        }
    }

    /// Returns the samples of a table with their ids, and the headers that have one of some names.
    pub(crate) fn identify(
        &self,
        catalog: &Catalog,
        table: &Arc<TableEntry>,
        sought: &[String],
        cancel: &CancelToken,
    ) -> Result<TableSamples, LoadError> {
        cancel.check()?;
        TableSamples::read(&self.database, catalog, table, self.names_in_rows(table, cancel)?, sought)
    }

    /// Returns the samples of the chosen tables that can be read; the erasure of another one reports its error.
    pub(crate) fn census(
        &self,
        catalog: &Catalog,
        is_chosen: impl Fn(&TableEntry) -> bool,
        cancel: &CancelToken,
    ) -> Result<Vec<TableSamples>, LoadError> {
        let tables = catalog.tables.iter().filter(|table| is_chosen(table));
        let all = tables.filter_map(|table| self.identify(catalog, table, &[], cancel).ok()).collect();
        cancel.check().map(|()| all)
    }

    /// Finds the wanted samples in a table, and the headers that have one of their names.
    pub(crate) fn find(
        &self,
        catalog: &Catalog,
        table: &Arc<TableEntry>,
        request: &ErasureRequest,
        cancel: &CancelToken,
    ) -> Result<Option<Traces>, LoadError> {
        Ok(request.traces_in(&self.identify(catalog, table, &request.names, cancel)?))
    }

    /// Sends the copies of archived sources back to their archives.
    pub(crate) fn archive_again(
        &self,
        cancel: &CancelToken,
        is_chosen: impl Fn(&TableEntry) -> bool,
    ) -> Result<(), LoadError> {
        let catalog = read_catalog(&self.database)?;
        let mut tables = catalog.tables.iter().filter(|table| is_chosen(table));
        tables.try_for_each(|table| finish_archiving(&self.database, table, cancel))
    }

    /// Takes the wanted samples out of a table as it is now.
    fn erase_from(
        &self,
        table: TableId,
        request: &ErasureRequest,
        cancel: &CancelToken,
    ) -> Result<Option<Traces>, LoadError> {
        let attempt = |_| {
            let (_pin, now) = self.database.pin_newest()?;
            let Some(own) = now.tables.iter().find(|own| own.id == table) else { return Ok(None) };
            let Some(found) = self.find(&now, own, request, cancel)? else { return Ok(None) };
            let withdrawal = Withdrawal {
                samples: &found.samples,
                is_in: &|source, name| found.in_sources.contains(&(source.id, name.clone())),
                names: &request.names,
                keeps_alleles: false,
            };
            self.withdraw(own, &withdrawal, cancel)?;
            Ok(Some(found))
        };
        let outcome = (0..ATTEMPTS_MAX)
            .map(attempt)
            .find(|outcome| !matches!(outcome, Err(LoadError::TableChanged { .. })));
        outcome.unwrap_or_else(|| Err(LoadError::refused("it changes all the time")))
    }

    /// Applies stored erasures to the chosen tables. If some cannot be changed, all others are.
    pub(crate) fn erase(
        &self,
        request: &ErasureRequest,
        is_chosen: impl Fn(&TableEntry) -> bool,
        cancel: &CancelToken,
    ) -> Result<Erased, LoadError> {
        // ERASE-2: a table that is committed later than this has been checked.
        Erasures::announce(&self.database)?;
        let (mut erased, catalog) = (Erased::default(), read_catalog(&self.database)?);
        for table in catalog.tables.iter().filter(|table| is_chosen(table)) {
            match self.erase_from(table.id, request, cancel) {
                Ok(found) => erased.found.extend(found),
                Err(error) => erased.failures.push((Some(Arc::clone(table)), error)),
            }
            cancel.check()?;
        }
        let failed = HashSet::<_>::from_iter(
            erased.failures.iter().flat_map(|(table, _)| table).map(|table| table.id),
        );
        let is_finished =
            |id| catalog.tables.iter().any(|own| own.id == id && is_chosen(own)) && !failed.contains(&id);
        let steps = [
            rejected::delete_mentions(self, &request.names, &is_chosen, cancel),
            request.erasures.forget(&self.database, is_finished),
            self.archive_again(cancel, &is_chosen),
        ];
        erased.failures.extend(steps.into_iter().filter_map(Result::err).map(|error| (None, error)));
        cancel.check().map(|()| erased)
    }

    /// As [`Eraser::census`], for the newest version.
    pub(crate) fn newest_census(
        &self,
        is_chosen: impl Fn(&TableEntry) -> bool,
        cancel: &CancelToken,
    ) -> Result<Vec<TableSamples>, LoadError> {
        let (_pin, catalog) = self.database.pin_newest()?;
        self.census(&catalog, is_chosen, cancel)
    }

    /// As [`Eraser::erase`], for erasures whose statement is not at hand, with the census of the chosen tables.
    pub(crate) fn complete(
        &self,
        erasures: &Erasures,
        census: &[TableSamples],
        is_chosen: impl Fn(&TableEntry) -> bool,
        cancel: &CancelToken,
    ) -> Result<Vec<Traces>, LoadError> {
        let request = ErasureRequest::new(erasures.clone(), census, &[]);
        self.erase(&request, is_chosen, cancel)?.complete()
    }
}
