//! Checks, before the first record, that the file fits the table, and takes the numbers of table and source.

use genomdb_genome::Contigs;
use genomdb_layout::catalog::{Catalog, MergedContigs, TableEntry, TableKind};

use crate::{
    Database, LoadError,
    catalog::policy::expect_stored,
    error::OtherKind,
    load::contigs::reconcile,
    write::reservation::{Reservation, take_numbers},
};

/// The table that a load goes into, as messages name it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Destination<'a> {
    pub(crate) dataset: &'a str,
    pub(crate) table: &'a str,
    /// The file that is loaded.
    pub(crate) file: &'a str,
    /// The kind that the table must have.
    pub(crate) kind: TableKind,
}

/// Checks the contigs of a file against its table's and takes the numbers. A `planned` table is one that the load's
/// transaction will have changed or created by the time of this file.
pub(crate) fn reserve(
    database: &Database,
    to: Destination<'_>,
    contigs: &Contigs,
    planned: Option<&TableEntry>,
) -> Result<(Reservation, MergedContigs), LoadError> {
    take_numbers(database, (to.dataset, to.table), |catalog| {
        let known = if planned.is_some() { catalog.table(to.dataset, to.table) } else { to.find(catalog)? };
        known.map_or(Ok(()), |table| expect_stored(table, "store records too"))?;
        Ok((known.map(|table| table.id), to.reconcile(planned.or(known), contigs)?))
    })
}

impl Reservation {
    /// Returns the table of the source, created if need be, with the contigs of its file: these as the table calls them,
    /// and as they were numbered before the blocks were written.
    pub(crate) fn table_in<'c>(
        &self,
        catalog: &'c mut Catalog,
        to: Destination<'_>,
        (named, written): (&Contigs, &MergedContigs),
    ) -> Result<&'c mut TableEntry, LoadError> {
        let changed =
            || LoadError::TableChanged { dataset: to.dataset.to_owned(), table: to.table.to_owned() };
        let known = to.find(catalog)?;
        // Whatever was loaded in between, the contigs must still have these numbers.
        let contigs = to.reconcile(known, named)?;
        if !known.map_or(!self.table_exists, |table| table.id == self.table) || contigs.ids != written.ids {
            return Err(changed());
        }
        if known.is_none() {
            catalog.tables.push(TableEntry::new(self.table, to.dataset, to.table, to.kind).into());
        }
        let table = catalog.table_mut(to.dataset, to.table).ok_or_else(changed)?;
        table.contigs = contigs.contigs;
        Ok(table)
    }
}

impl Destination<'_> {
    /// Refuses content that the table has already.
    pub(crate) fn expect_new(&self, table: &TableEntry, checksum: u128) -> Result<(), LoadError> {
        table.sources.iter().find(|known| known.checksum == checksum).map_or(Ok(()), |existing| {
            Err(LoadError::Duplicate {
                file: self.file.to_owned(),
                dataset: self.dataset.to_owned(),
                table: self.table.to_owned(),
                existing: existing.name.clone(),
            })
        })
    }

    /// Returns the table if it exists; it must then be of the right kind.
    pub(crate) fn find<'a>(&self, catalog: &'a Catalog) -> Result<Option<&'a TableEntry>, LoadError> {
        if !catalog.datasets.iter().any(|known| known == self.dataset) {
            return Err(LoadError::UnknownDataset { dataset: self.dataset.to_owned() });
        }
        let wrong = |found| {
            let (dataset, table) = (self.dataset.to_owned(), self.table.to_owned());
            Err(LoadError::WrongKind { dataset, table, found, loaded: self.kind })
        };
        if catalog.view(self.dataset, self.table).is_some() {
            return wrong(OtherKind::View);
        }
        match catalog.table(self.dataset, self.table) {
            Some(table) if table.kind != self.kind => wrong(OtherKind::Table(table.kind)),
            found => Ok(found),
        }
    }

    /// Numbers the contigs of the file as the table does.
    pub(crate) fn reconcile(
        &self,
        table: Option<&TableEntry>,
        contigs: &Contigs,
    ) -> Result<MergedContigs, LoadError> {
        let none = Default::default();
        let known = table.map_or(&none, |table| &table.contigs);
        // Only a header of alignments lists contigs that have no record.
        let is_listed = self.kind == TableKind::Alignments;
        reconcile(known, contigs, is_listed).map_err(|source| LoadError::Contigs {
            file: self.file.to_owned(),
            dataset: self.dataset.to_owned(),
            table: self.table.to_owned(),
            source: Box::new(source),
        })
    }
}
