//! Takes the numbers of a new source and its table, with the lease that protects its writes.

use genomdb_layout::{
    catalog::{Catalog, JournalEntry},
    key::{SourceId, TableId},
};
use genomdb_storage::Transaction;

use crate::{
    Database, Draft, LoadError,
    catalog::{
        change_together, latest_catalog,
        live::{Live, Running},
        policy::expect_own_dataset,
    },
    lease::Lease,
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

/// Takes the numbers of table and source; `check` returns the table, if it exists, and a result for the
/// caller.
///
/// Only the counters of the catalog change: nothing is visible yet.
pub(crate) fn take_numbers<T>(
    database: &Database,
    (dataset, table): (&str, &str),
    check: impl Fn(&Catalog) -> Result<(Option<TableId>, T), LoadError>,
) -> Result<(Reservation, T), LoadError> {
    let (running, draft) = (Running::shared(database), Draft::of(database));
    // Loads outside of a draft do not join a table that it creates.
    let public = |makes: &Option<(String, String)>| makes.clone().filter(|_| draft.is_none());
    let take = |catalog: &mut Catalog, transaction: &mut Transaction, may_make: bool| {
        expect_own_dataset(catalog, dataset)?;
        let (known, checked) = check(catalog)?;
        if known.is_none() && !may_make {
            return Ok(None);
        }
        let in_the_making = match known {
            None => running.table_in_the_making(database, dataset, table)?,
            Some(_) => None,
        };
        let id = known.or(in_the_making).unwrap_or_else(|| {
            catalog.next_table += 1;
            TableId(catalog.next_table - 1)
        });
        let source = catalog.take_source_id();
        let makes = known.is_none().then(|| (dataset.to_owned(), table.to_owned()));
        // The lease is written with the numbers, so that others never take the source for a leftover.
        let lease = database.is_shared().then(|| Lease::new(id, source, public(&makes)));
        if let Some(lease) = &lease {
            lease.put_first(database, &mut transaction.batch);
        }
        Ok(Some(((id, source, makes, lease), known.is_some(), checked)))
    };
    // Loads that make a table take turns, as each has to see the lease of the one before.
    let mut turn =
        latest_catalog(database).catalog.table(dataset, table).is_none().then(|| running.reserving());
    let reserved = loop {
        match change_together(database, |catalog, transaction| take(catalog, transaction, turn.is_some()))?.1
        {
            Some(reserved) => break reserved,
            None => turn = Some(running.reserving()),
        }
    };
    let ((table, source, makes, lease), table_exists, checked) = reserved;
    let mut live = Live::load(database.outside_draft(), table, source, public(&makes), lease);
    // A wrong clock is found here, not when hours of work are to be published.
    if let Some(lease) = live.lease()
        && !lease.renew(database)?
    {
        return Err(LoadError::LeaseLost);
    }
    if let Some(draft) = draft {
        draft.hold(
            table,
            source,
            std::mem::replace(&mut live, Live::load(database, table, source, makes, None)),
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
}
