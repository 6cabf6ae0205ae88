//! Takes samples out of one table: of records, or a plain copy of these.

use std::{collections::BTreeSet, sync::Arc};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use genomdb_layout::catalog::{SourceSummary, TableEntry};
use genomdb_loader::{
    CancelToken, DropSamples, EditedRows, LoadError, Rewrite,
    ingest::{columns_of, rows_of},
    people::has_samples,
    samples::remove_samples,
};
use genomdb_planner::alleles::CopiedRecords;

use super::{Eraser, rejected};
use crate::catalog::{retain, value_indexes};

/// The samples that leave a table.
pub(crate) struct Withdrawal<'a> {
    /// Their names in the table.
    pub(crate) samples: &'a [String],
    /// Whether the sample that has one of these names in a source is meant.
    pub(crate) is_in: &'a dyn Fn(&SourceSummary, &String) -> bool,
    /// The names that also leave the headers of other sources.
    pub(crate) names: &'a [String],
    pub(crate) keeps_alleles: bool,
}

impl Eraser {
    /// Returns the samples of a plain copy of records; of any other table, none.
    pub(crate) fn names_in_rows(
        &self,
        table: &TableEntry,
        cancel: &CancelToken,
    ) -> Result<BTreeSet<String>, LoadError> {
        let Some(copy) = CopiedRecords::of(table) else { return Ok(BTreeSet::new()) };
        let mut all = CopiedRecords::listed_samples(table).map(str::to_owned).collect();
        let (columns, of_columns) = copy.of_samples_alone().map_err(LoadError::refused)?;
        for rows in columns_of(&self.database, table, &columns)? {
            cancel.check()?;
            of_columns.add_samples(&rows?, &mut all).map_err(LoadError::refused)?;
        }
        Ok(all)
    }

    /// Returns the samples of a table of records, or of a plain copy of one.
    pub(crate) fn samples_of(
        &self,
        table: &TableEntry,
        cancel: &CancelToken,
    ) -> Result<BTreeSet<String>, LoadError> {
        let mut all = self.names_in_rows(table, cancel)?;
        all.extend(
            table.sources.iter().filter(|_| has_samples(table)).flat_map(|source| &source.samples).cloned(),
        );
        Ok(all)
    }

    /// Takes samples out of one table and its rejected records; returns the number of alleles that only they had.
    pub(crate) fn withdraw(
        &self,
        table: &TableEntry,
        &Withdrawal { samples, is_in, names, keeps_alleles }: &Withdrawal<'_>,
        cancel: &CancelToken,
    ) -> Result<u64, LoadError> {
        let alleles = match CopiedRecords::of(table) {
            Some(copy) => self.rewrite_copy(table, &copy, (samples, keeps_alleles), cancel)?,
            None => {
                // Only the sources tell whose the rejected records are, so these go first.
                let having = table
                    .sources
                    .iter()
                    .filter(|source| source.samples.iter().any(|name| is_in(source, name)));
                rejected::delete(
                    self,
                    (table, &Vec::from_iter(having.map(|source| source.name.clone()))),
                    cancel,
                )?;
                let (dataset, name, config) =
                    (table.dataset.clone(), table.name.clone(), self.config.clone());
                let request =
                    DropSamples { dataset, table: name, samples: samples.to_vec(), keeps_alleles, config };
                let (alleles, garbage) =
                    remove_samples(&self.database, (&request, Some(table)), (is_in, names), cancel)?;
                retain(garbage);
                alleles
            }
        };
        value_indexes::update((&self.executor, &self.database), &|own| own.id == table.id, cancel);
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
            let withdrawn = copy.without(&rows, samples, keeps_alleles).map_err(LoadError::refused)?;
            alleles += withdrawn.removed_alleles;
            let rows = RecordBatch::try_new(Arc::clone(&schema), withdrawn.rows.columns().to_vec());
            Ok(EditedRows::replaced(rows.map_err(LoadError::refused)?, withdrawn.gone))
        })?;
        Ok(alleles)
    }

    /// Passes all rows of a plain table through a change.
    pub(super) fn rewrite(
        &self,
        table: &TableEntry,
        schema: SchemaRef,
        cancel: &CancelToken,
        mut change: impl FnMut(RecordBatch) -> Result<EditedRows, LoadError>,
    ) -> Result<(), LoadError> {
        let mut rows = rows_of(&self.database, table)?;
        let rewrite = Rewrite {
            table: table.clone(),
            schema,
            transaction: Default::default(),
            config: self.config.clone(),
        };
        let garbage = rewrite.edit_rows_in_place(
            &self.database,
            &mut || rows.next().map(|rows| change(rows?)).transpose(),
            cancel,
        )?;
        garbage.into_iter().for_each(retain);
        Ok(())
    }
}
