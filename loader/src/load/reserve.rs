//! Checks, before the first record, that the file fits the table, and takes the numbers of table and source.

use genomdb_genome::Contigs;
use genomdb_layout::{
    catalog::{Catalog, JournalEntry, MergedContigs, TableEntry, TableKind},
    key::{SourceId, TableId},
};
use genomdb_storage::{Storage, Transaction};

use crate::{
    Draft, LoadError,
    catalog::{
        change_together, latest_catalog,
        policy::{expect_own_dataset, expect_stored},
    },
    error::OtherKind,
    journal::{
        lease::Lease,
        live::{Live, Running},
    },
    load::contigs::reconcile,
};

/// The table and the source of a load; nobody collects the load's data as long as this value lives.
#[derive(Debug)]
pub(crate) struct Reservation {
    pub(crate) table: TableId,
    pub(crate) source: SourceId,
    /// Whether the table was there already.
    pub(crate) table_exists: bool,
    pub(crate) live: Live,
}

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
    storage: &Storage,
    to: Destination<'_>,
    contigs: &Contigs,
    planned: Option<&TableEntry>,
) -> Result<(Reservation, MergedContigs), LoadError> {
    take_numbers(storage, (to.dataset, to.table), |catalog| {
        let known = if planned.is_some() { catalog.table(to.dataset, to.table) } else { to.find(catalog)? };
        known.map_or(Ok(()), |table| expect_stored(table, "store records too"))?;
        Ok((known.map(|table| table.id), to.reconcile(planned.or(known), contigs)?))
    })
}

/// Takes the numbers of table and source; `check` returns the table, if it exists, and a result for the
/// caller.
///
/// Only the counters of the catalog change: nothing is visible yet.
pub(crate) fn take_numbers<T>(
    storage: &Storage,
    (dataset, table): (&str, &str),
    check: impl Fn(&Catalog) -> Result<(Option<TableId>, T), LoadError>,
) -> Result<(Reservation, T), LoadError> {
    let (running, draft) = (Running::shared(storage), Draft::of(storage));
    // Loads outside of a draft do not join a table that it creates.
    let public = |makes: &Option<(String, String)>| makes.clone().filter(|_| draft.is_none());
    let take = |catalog: &mut Catalog, transaction: &mut Transaction, may_make: bool| {
        expect_own_dataset(catalog, dataset)?;
        let (known, checked) = check(catalog)?;
        if known.is_none() && !may_make {
            return Ok(None);
        }
        let in_the_making = match known {
            None => running.table_in_the_making(storage, dataset, table)?,
            Some(_) => None,
        };
        let id = known.or(in_the_making).unwrap_or_else(|| {
            catalog.next_table += 1;
            TableId(catalog.next_table - 1)
        });
        let source = catalog.take_source_id();
        let makes = known.is_none().then(|| (dataset.to_owned(), table.to_owned()));
        // The lease is written with the numbers, so that others never take the source for a leftover.
        let lease = storage.is_shared().then(|| Lease::new(id, source, public(&makes)));
        if let Some(lease) = &lease {
            lease.put_first(storage, &mut transaction.batch);
        }
        Ok(Some(((id, source, makes, lease), known.is_some(), checked)))
    };
    // Loads that make a table take turns, as each has to see the lease of the one before.
    let mut turn =
        latest_catalog(storage).catalog.table(dataset, table).is_none().then(|| running.reserving());
    let reserved = loop {
        match change_together(storage, |catalog, transaction| take(catalog, transaction, turn.is_some()))?.1 {
            Some(reserved) => break reserved,
            None => turn = Some(running.reserving()),
        }
    };
    let ((table, source, makes, lease), table_exists, checked) = reserved;
    let mut live = Live::load(Draft::outside(storage), table, source, public(&makes), lease);
    // A wrong clock is found here, not when hours of work are to be published.
    if let Some(lease) = live.lease()
        && !lease.renew(storage)?
    {
        return Err(LoadError::LeaseLost);
    }
    if let Some(draft) = draft {
        draft.hold(
            table,
            source,
            std::mem::replace(&mut live, Live::load(storage, table, source, makes, None)),
        )?;
    }
    Ok((Reservation { table, source, table_exists, live }, checked))
}

impl Reservation {
    /// Ends the journal of the source in the transaction that makes it visible.
    pub(crate) fn end_journal(&self, parts: u32, transaction: &mut Transaction) {
        // LOAD-3: data that others have collected must not become visible.
        transaction.conditions.extend(self.live.lease().map(Lease::is_held));
        for part in 0..parts {
            transaction.batch.delete(JournalEntry::key(self.table, self.source, part).to_bytes());
        }
    }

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
