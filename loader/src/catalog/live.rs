//! The loads and drops that run in this process, so that nobody collects what they have just written.
//!
//! A directory that is open here is open nowhere else: a source that its journal names and this list does not is
//! a leftover. Where other processes share the store, each source on the list also has a [`Lease`], which a
//! thread renews.

use std::{collections::BTreeSet, slice, sync::Arc, thread, time::Duration};

use genomdb_layout::key::{SourceId, TableId};
use parking_lot::{Condvar, Mutex, MutexGuard};

use crate::{
    Database, Draft, LoadError,
    lease::{self, Lease},
};

/// The loads and drops of one store; all its handles share this list.
#[derive(Debug, Default)]
pub(crate) struct Running {
    list: Mutex<List>,
    /// The signal that an entry has left the list.
    left: Condvar,
    reserving: Mutex<()>,
}

#[derive(Debug, Default)]
struct List {
    entries: Vec<Entry>,
    /// Whether the thread that renews leases runs.
    is_keeping: bool,
    /// The time at which a load last collected leftovers.
    tidied: Option<std::time::Instant>,
}

#[derive(Debug)]
struct Entry {
    table: TableId,
    source: SourceId,
    /// Dataset and name of the table that a load will make.
    makes: Option<(String, String)>,
    lease: Option<(Database, Lease)>,
}

/// Keeps one load or drop on the list; dropping this value takes the entry off, and gives its lease back.
#[derive(Debug)]
pub(crate) struct Live {
    database: Database,
    running: Arc<Running>,
    source: SourceId,
    lease: Option<Lease>,
    /// Whether the entry is off the list already.
    has_left: bool,
}

impl Live {
    /// Puts a load on the list; `makes` names its table if that does not exist yet. Its lease, if it needs
    /// one, has been written.
    pub(crate) fn load(
        database: &Database,
        table: TableId,
        source: SourceId,
        makes: Option<(String, String)>,
        lease: Option<Lease>,
    ) -> Self {
        let running = Running::shared(database);
        running.add(database, table, source, makes, lease.clone());
        Self { database: database.clone(), running, source, lease, has_left: false }
    }

    /// Puts the drops of up to [`lease::TOGETHER_MAX`] sources of a table on the list.
    pub(crate) fn drops_of(
        database: &Database,
        table: TableId,
        sources: &[SourceId],
    ) -> Result<Vec<Self>, LoadError> {
        let leases: Option<Vec<_>> =
            database.is_shared().then(|| sources.iter().map(|id| Lease::new(table, *id, None)).collect());
        if let Some(leases) = &leases
            && !lease::take(database, leases)?
        {
            // Somebody has one of the leases: a drop of this process, which shares it, or another process.
            return sources.iter().map(|source| Self::drop_of(database, table, *source)).collect();
        }
        let drops = sources.iter().enumerate().map(|(number, source)| {
            let lease = leases.as_ref().and_then(|leases| leases.get(number)).cloned();
            Self::load(database, table, *source, None, lease)
        });
        Ok(drops.collect())
    }

    /// Takes many entries off the list, and gives their leases back in few writes.
    pub(crate) fn end(lives: Vec<Self>) {
        let Some(database) = lives.first().map(|live| live.database.clone()) else { return };
        let leases: Vec<_> = lives.into_iter().filter_map(|mut live| live.leave()).collect();
        give_back(&database, &leases);
    }

    /// Puts a drop on the list.
    fn drop_of(database: &Database, table: TableId, source: SourceId) -> Result<Self, LoadError> {
        let lease = match database.is_shared() {
            false => None,
            true => Some(Self::lease_of_drop(database, table, source)?),
        };
        Ok(Self::load(database, table, source, None, lease))
    }

    /// Returns the lease for a drop. Two drops of one source in this process share it, as they write the same
    /// journal.
    fn lease_of_drop(database: &Database, table: TableId, source: SourceId) -> Result<Lease, LoadError> {
        if let Some(lease) = Running::shared(database).lease(source)
            && lease.renew(database)?
        {
            return Ok(lease);
        }
        let lease = Lease::new(table, source, None);
        if lease::take(database, slice::from_ref(&lease))? {
            Ok(lease)
        } else {
            Err(LoadError::SourceBusy { source_id: source.0 })
        }
    }

    /// Returns the lease that must live for the work to take effect; `None` where nobody else shares the
    /// store.
    pub(crate) fn lease(&self) -> Option<&Lease> {
        self.lease.as_ref()
    }

    /// Takes the entry off the list; returns its lease, if no other entry shares that.
    fn leave(&mut self) -> Option<Lease> {
        if std::mem::replace(&mut self.has_left, true) {
            return None;
        }
        let is_last = {
            let mut list = self.running.list.lock();
            let of_source = |entry: &Entry| entry.source == self.source;
            // A source that is being dropped twice is on the list twice.
            if let Some(index) = list.entries.iter().position(of_source) {
                list.entries.swap_remove(index);
            }
            !list.entries.iter().any(of_source)
        };
        self.running.left.notify_all();
        self.lease.take().filter(|_| is_last)
    }
}

impl Drop for Live {
    fn drop(&mut self) {
        if let Some(lease) = self.leave() {
            give_back(&self.database, slice::from_ref(&lease));
        }
    }
}

fn give_back(database: &Database, leases: &[Lease]) {
    for leases in leases.chunks(lease::TOGETHER_MAX) {
        if let Err(error) = lease::release(database, leases) {
            tracing::debug!(%error, "leases were not released; they expire");
        }
    }
}

impl Running {
    /// Returns the list of a store, or that of its draft.
    pub(crate) fn shared(database: &Database) -> Arc<Self> {
        Arc::clone(Draft::of(database).map_or(&database.state.running, |draft| &draft.running))
    }

    fn add(
        self: &Arc<Self>,
        database: &Database,
        table: TableId,
        source: SourceId,
        makes: Option<(String, String)>,
        lease: Option<Lease>,
    ) {
        let lease = lease.map(|lease| (database.clone(), lease));
        let mut list = self.list.lock();
        if lease.is_some() && !list.is_keeping {
            let running = Arc::clone(self);
            let keeper = thread::Builder::new().name("leases".to_owned()).spawn(move || running.keep());
            // Without the thread the lease expires, and then the load refuses to publish.
            match keeper {
                Ok(_) => list.is_keeping = true,
                Err(error) => tracing::warn!(%error, "leases are not renewed"),
            }
        }
        list.entries.push(Entry { table, source, makes, lease });
    }

    /// Tells whether a load should collect leftovers first: of many that overlap, one in each second does.
    pub(crate) fn is_tidying_due(&self) -> bool {
        let mut list = self.list.lock();
        let is_due = list.entries.is_empty() || list.tidied.is_none_or(|then| then.elapsed().as_secs() > 0);
        if is_due {
            list.tidied = Some(std::time::Instant::now());
        }
        is_due
    }

    /// Tells whether somebody in this process works on a source.
    pub(crate) fn has(&self, source: SourceId) -> bool {
        self.list.lock().entries.iter().any(|entry| entry.source == source)
    }

    fn lease(&self, source: SourceId) -> Option<Lease> {
        let list = self.list.lock();
        let entry = list.entries.iter().find(|entry| entry.source == source)?;
        entry.lease.as_ref().map(|(_, lease)| lease.clone())
    }

    /// Returns the number of a table that a running load is about to create.
    pub(crate) fn table_in_the_making(
        &self,
        database: &Database,
        dataset: &str,
        table: &str,
    ) -> Result<Option<TableId>, LoadError> {
        if database.is_shared() && Draft::of(database).is_none() {
            return lease::table_in_the_making(database, dataset, table);
        }
        let is_it = |entry: &&Entry| {
            let makes = entry.makes.as_ref().map(|(dataset, table)| (dataset.as_str(), table.as_str()));
            makes == Some((dataset, table))
        };
        Ok(self.list.lock().entries.iter().find(is_it).map(|entry| entry.table))
    }

    /// Lets one load at a time take its numbers.
    pub(crate) fn reserving(&self) -> MutexGuard<'_, ()> {
        self.reserving.lock()
    }

    /// Renews the leases of this process until there are none.
    fn keep(&self) {
        /// The pause after a failed renewal, which may itself have taken half of a lease's life.
        const AGAIN_AFTER: Duration = Duration::from_secs(1);
        let mut pause = lease::RENEW_EVERY;
        let mut list = self.list.lock();
        loop {
            self.left.wait_while_for(&mut list, |list| list.has_leases(), pause);
            pause = lease::RENEW_EVERY;
            let Some((database, leases)) = list.leases() else {
                list.is_keeping = false;
                return;
            };
            drop(list);
            let leases: Vec<Lease> = leases.into_iter().collect();
            // A table of many inserts is dropped under as many leases: the last ones would expire if each had
            // to wait for the writes of all others.
            for leases in leases.chunks(lease::TOGETHER_MAX) {
                match lease::renew(&database, leases) {
                    // Some leases were given back, or expired: work under an expired lease fails when it is
                    // to take effect.
                    Ok(held) => {
                        let gone = held.iter().filter(|held| !**held).count();
                        tracing::debug!(renewed = held.len() - gone, gone, "leases were renewed");
                    }
                    Err(error) => {
                        tracing::warn!(%error, "leases were not renewed");
                        pause = AGAIN_AFTER;
                    }
                }
            }
            drop(database);
            list = self.list.lock();
        }
    }
}

impl List {
    fn has_leases(&self) -> bool {
        self.entries.iter().any(|entry| entry.lease.is_some())
    }

    /// Returns the store and the leases of this process, each once, also those of a source that is being dropped
    /// twice; `None` if there are none.
    fn leases(&self) -> Option<(Database, BTreeSet<Lease>)> {
        let mut held = self.entries.iter().filter_map(|entry| entry.lease.as_ref()).peekable();
        let database = held.peek()?.0.clone();
        Some((database, held.map(|(_, lease)| lease.clone()).collect()))
    }
}
