//! Taking samples out of tables: for `DROP SAMPLE`, `ERASE SAMPLE`, and the erasures that a restore or `VACUUM` completes.
//!
//! ERASE-1: an erasure is stored as unfinished before anything changes, and as finished when the old data is gone. Its
//! digests find the samples again, so any later `VACUUM` completes it.

pub(crate) mod lineage;
mod mentions;
pub(crate) mod report;
mod set_aside;

use std::{collections::BTreeSet, sync::Arc};

use genomdb_executor::Executor;
use genomdb_layout::catalog::{Catalog, TableEntry, TableKind};
use genomdb_loader::{
    CancelToken, Config, Draft, DropSamples, EditedRows, Erasures, LoadError, Rewrite, StoredHeader,
    VersionPin, erase_samples, finish_archiving, read_catalog, rows_of,
};
use genomdb_planner::{TableName, alleles::CopiedRecords};
use genomdb_storage::Storage;

use crate::{Node, catalog::retain, value_indexes};

/// The most attempts at a table that others change meanwhile.
const ATTEMPTS_MAX: usize = 3;

/// The means to change tables; all methods block.
#[derive(Clone)]
pub(crate) struct Eraser {
    pub(crate) storage: Storage,
    executor: Executor,
    config: Config,
}

/// The traces of samples in one table.
pub(crate) struct Found {
    pub(crate) table: Arc<TableEntry>,
    /// Their names in the table.
    pub(crate) samples: Vec<String>,
    /// The sources that have them.
    pub(crate) sources: Vec<String>,
    /// The other sources whose headers name them.
    pub(crate) headers: Vec<String>,
}

pub(crate) fn name_of(table: &TableEntry) -> String {
    TableName::new(Some(&table.dataset), &table.name).to_string()
}

fn refused(error: impl ToString) -> LoadError {
    LoadError::Refused { reason: error.to_string() }
}

const fn has_samples(table: &TableEntry) -> bool {
    matches!(table.kind, TableKind::Variants | TableKind::Alignments)
}

impl Eraser {
    pub(crate) fn of(node: &Node) -> Self {
        Self {
            storage: node.storage().clone(),
            executor: node.executor().clone(),
            config: node.loader_config(),
        }
    }

    /// Returns the samples of a table of records, or of a plain copy of one.
    pub(crate) fn samples_of(
        &self,
        table: &TableEntry,
        cancel: &CancelToken,
    ) -> Result<BTreeSet<String>, LoadError> {
        let Some(copy) = CopiedRecords::of(table) else {
            return Ok(table
                .sources
                .iter()
                .filter(|_| has_samples(table))
                .flat_map(|source| &source.samples)
                .cloned()
                .collect());
        };
        let mut all = CopiedRecords::listed_samples(table).map(str::to_owned).collect();
        for rows in rows_of(&self.storage, table)? {
            cancel.check()?;
            copy.add_samples(&rows?, &mut all).map_err(refused)?;
        }
        Ok(all)
    }

    /// Finds the samples of some erasures in a table, and the headers that have one of some `names`.
    pub(crate) fn find(
        &self,
        table: &Arc<TableEntry>,
        (erasures, names): (&Erasures, &[String]),
        cancel: &CancelToken,
    ) -> Result<Option<Found>, LoadError> {
        let mut samples = self.samples_of(table, cancel)?;
        samples.retain(|name| erasures.has(name));
        let (mut sources, mut headers) = (Vec::new(), Vec::new());
        for source in table.sources.iter().filter(|_| has_samples(table)) {
            cancel.check()?;
            let header = StoredHeader::of(&self.storage, table, source)?;
            let renamed = source
                .samples
                .iter()
                .zip(header.samples())
                .filter(|(_, earlier)| erasures.has_in(source, earlier));
            samples.extend(renamed.map(|(name, _)| name.clone()));
            headers.extend(names.iter().any(|name| header.mentions(name)).then(|| source.name.clone()));
        }
        for source in
            table.sources.iter().filter(|source| source.samples.iter().any(|name| samples.contains(name)))
        {
            headers.retain(|name| *name != source.name);
            sources.push(source.name.clone());
        }
        let found = Found { table: Arc::clone(table), samples: Vec::from_iter(samples), sources, headers };
        Ok((!found.samples.is_empty() || !found.headers.is_empty()).then_some(found))
    }

    /// Takes samples out of one table and its rejected records; returns the number of alleles that only they had.
    pub(crate) fn withdraw(
        &self,
        table: &TableEntry,
        request: (&[String], &[String]),
        keeps_alleles: bool,
        cancel: &CancelToken,
    ) -> Result<u64, LoadError> {
        let (samples, names) = request;
        let alleles = match CopiedRecords::of(table) {
            Some(copy) => self.rewrite_copy(table, &copy, (samples, keeps_alleles), cancel)?,
            None => {
                // Only the sources tell whose the rejected records are, so these go first.
                set_aside::delete(self, (table, samples), cancel)?;
                let (dataset, name, config) =
                    (table.dataset.clone(), table.name.clone(), self.config.clone());
                let request =
                    DropSamples { dataset, table: name, samples: samples.to_vec(), keeps_alleles, config };
                let (alleles, garbage) = erase_samples(&self.storage, &request, names, cancel)?;
                retain(garbage);
                alleles
            }
        };
        value_indexes::update((&self.executor, &self.storage), &|own| own.id == table.id, cancel);
        Ok(alleles)
    }

    fn rewrite_copy(
        &self,
        table: &TableEntry,
        copy: &CopiedRecords,
        (samples, keeps_alleles): (&[String], bool),
        cancel: &CancelToken,
    ) -> Result<u64, LoadError> {
        let (schema, mut alleles) = (copy.schema_without(samples), 0);
        self.rewrite(table, Arc::clone(&schema), cancel, |rows| {
            let withdrawn = copy.without(&rows, samples, keeps_alleles).map_err(refused)?;
            alleles += withdrawn.removed_alleles;
            let rows =
                arrow::array::RecordBatch::try_new(Arc::clone(&schema), withdrawn.rows.columns().to_vec());
            Ok(EditedRows::replaced(rows.map_err(refused)?, withdrawn.gone))
        })?;
        Ok(alleles)
    }

    /// Passes all rows of a plain table through a change.
    fn rewrite(
        &self,
        table: &TableEntry,
        schema: arrow::datatypes::SchemaRef,
        cancel: &CancelToken,
        mut change: impl FnMut(arrow::array::RecordBatch) -> Result<EditedRows, LoadError>,
    ) -> Result<(), LoadError> {
        let mut rows = rows_of(&self.storage, table)?;
        let rewrite = Rewrite {
            table: table.clone(),
            schema,
            transaction: Default::default(),
            config: self.config.clone(),
        };
        let garbage = rewrite.edit_in_place(
            &self.storage,
            &mut || rows.next().map(|rows| change(rows?)).transpose(),
            cancel,
        )?;
        garbage.into_iter().for_each(retain);
        Ok(())
    }

    /// Sends the copies of archived sources back to their archives, unless this is a transaction.
    pub(crate) fn archive_again(
        &self,
        cancel: &CancelToken,
        is_chosen: impl Fn(&TableEntry) -> bool,
    ) -> Result<(), LoadError> {
        let catalog = read_catalog(&self.storage)?;
        let mut tables =
            catalog.tables.iter().filter(|table| is_chosen(table) && Draft::of(&self.storage).is_none());
        tables.try_for_each(|table| finish_archiving(&self.storage, table, cancel))
    }

    /// Applies erasures to the chosen tables, and returns what they had. If some cannot be changed, all others are.
    pub(crate) fn erase(
        &self,
        (erasures, names): (&Erasures, &[String]),
        is_chosen: impl Fn(&TableEntry) -> bool,
        cancel: &CancelToken,
    ) -> Result<Vec<Found>, LoadError> {
        let (mut all, mut failures, catalog) = (Vec::new(), Vec::new(), read_catalog(&self.storage)?);
        // Without the statement, only the tables know the names.
        let present =
            catalog.tables.iter().flat_map(|table| &table.sources).flat_map(|source| &source.samples);
        let names = Vec::from_iter(BTreeSet::from_iter(
            present.filter(|name| erasures.has(name)).chain(names).cloned(),
        ));
        for table in catalog.tables.iter().filter(|table| is_chosen(table)) {
            let attempt = |_| {
                let (_pin, now) = VersionPin::newest(&self.storage)?;
                let own = now.tables.iter().find(|own| own.id == table.id);
                let found = own.map(|own| self.find(own, (erasures, &names), cancel)).transpose()?.flatten();
                found
                    .map(|found| {
                        self.withdraw(&found.table, (&found.samples, &names), false, cancel).map(|_| found)
                    })
                    .transpose()
            };
            let outcome = (0..ATTEMPTS_MAX)
                .map(attempt)
                .find(|outcome| !matches!(outcome, Err(LoadError::TableChanged { .. })));
            match outcome.unwrap_or_else(|| Err(refused("it changes all the time"))) {
                Ok(found) => all.extend(found),
                Err(error) => failures.push(format!("`{}`: {error}", name_of(table))),
            }
            cancel.check()?;
        }
        set_aside::delete_mentions(self, &names, &is_chosen, cancel)?;
        self.archive_again(cancel, is_chosen)?;
        match failures.is_empty() {
            true => Ok(all),
            false => Err(refused(format!(
                "the erasure is incomplete, and VACUUM or the same statement goes on with it: {}",
                failures.join("; ")
            ))),
        }
    }

    /// Returns the erasures of names, and of the samples that have them now under their names in the files; then all of
    /// these names.
    pub(crate) fn erasures_of(
        &self,
        catalog: &Catalog,
        names: &[String],
    ) -> Result<(Erasures, Vec<String>), LoadError> {
        let (mut erasures, mut all) = (Erasures::new(catalog), BTreeSet::from_iter(names.iter().cloned()));
        names.iter().for_each(|name| erasures.add(name));
        for table in catalog.tables.iter().filter(|table| has_samples(table)) {
            for source in
                table.sources.iter().filter(|source| source.samples.iter().any(|name| names.contains(name)))
            {
                let header = StoredHeader::of(&self.storage, table, source)?;
                let earlier =
                    source.samples.iter().zip(header.samples()).filter(|(name, _)| names.contains(name));
                for (_, earlier) in earlier {
                    erasures.add_in(source, earlier);
                    all.insert(earlier.clone());
                }
            }
        }
        // An earlier name may be that of somebody else by now.
        let present =
            catalog.tables.iter().flat_map(|table| &table.sources).flat_map(|source| &source.samples);
        present.filter(|name| !names.contains(name)).for_each(|name| _ = all.remove(name));
        Ok((erasures, Vec::from_iter(all)))
    }
}
