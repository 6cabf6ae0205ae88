//! The catalog of the node: reading it, pinning a version for a statement, and changing it.

mod as_of;
pub(crate) mod attached;
pub(crate) mod baselines;
mod pinned;
pub(crate) mod value_indexes;
mod views;

use std::{collections::BTreeMap, sync::Arc, time::Instant};

use genomdb_grammar::ast::Moment;
use genomdb_layout::catalog::{Catalog, StoredCatalog, TableEntry, ViewEntry};
use genomdb_loader::{
    CatalogTransaction, Database, Draft, DraftReader, Garbage, VersionPin, history::catalog_at_version,
};
use genomdb_planner::{TableName, Warning};
use genomdb_storage::{Outcome, Transaction, WriteBatch};

use crate::{
    Principal, QueryError,
    accounts::{policy, rights::Rights},
    runtime::blocking::off_reactor,
    statement::bind::BoundStatement,
    temporary,
};

pub(crate) use self::views::check_views;

/// Reads and changes the catalog.
#[derive(Debug)]
pub(crate) struct CatalogStore {
    database: Database,
}

/// A catalog version in use: what it shows stays on the disk as long as this value lives.
#[derive(Clone, Debug)]
pub(crate) struct Pin {
    pub(crate) catalog: Arc<Catalog>,
    versions: Vec<Arc<VersionPin>>,
    /// The number of each earlier version that the catalog includes.
    moments: BTreeMap<Moment, u64>,
    /// Whether the catalog has objects that only this statement or its session knows.
    pub(crate) is_private: bool,
    /// The warnings of attached datasets that the statement lists, and that cannot be read.
    pub(crate) warnings: Vec<Warning>,
    _draft: Option<DraftReader>,
}

impl Pin {
    pub(crate) fn catalog(&self) -> &Arc<Catalog> {
        &self.catalog
    }

    pub(crate) fn oldest_version(&self) -> u64 {
        self.moments.values().copied().fold(self.catalog.version, u64::min)
    }

    /// Whether the statement reads a table at an earlier version.
    pub(crate) fn has_earlier_versions(&self) -> bool {
        !self.moments.is_empty()
    }

    /// Returns the number of the earlier version that a table is of.
    pub(crate) fn version_of(&self, table: &TableName) -> Option<u64> {
        self.moments.get(&table.moment()?.1).copied()
    }

    pub(crate) const fn is_private(&self) -> bool {
        self.is_private
    }

    pub(crate) fn warnings(&self) -> &[Warning] {
        &self.warnings
    }

    fn of(database: &Database, catalog: Arc<Catalog>) -> Self {
        let stored = Draft::of(database).map_or(&catalog, Draft::base);
        Self {
            versions: vec![Arc::new(database.outside_draft().pin(stored))],
            moments: BTreeMap::new(),
            is_private: !Arc::ptr_eq(stored, &catalog),
            catalog,
            warnings: Vec::new(),
            _draft: Draft::reader(database),
        }
    }

    /// Leaves only what a user may read.
    pub(crate) fn restricted_to(self, principal: &Principal) -> Self {
        match Rights::of(&self.catalog.lifecycle.policy, principal) {
            Some(rights) => Self { catalog: Arc::new(rights.visible(&self.catalog, &self.moments)), ..self },
            None => self,
        }
    }

    /// Adds tables and views, which hide stored ones of their names.
    pub(crate) fn with(mut self, tables: Vec<Arc<TableEntry>>, views: Vec<ViewEntry>) -> Self {
        temporary::overlay(Arc::make_mut(&mut self.catalog), tables, views);
        Self { is_private: true, ..self }
    }
}

/// Leaves dropped data to the retention time. Blocks.
pub(crate) fn retain(garbage: Garbage) {
    if let Err(error) = garbage.retain() {
        // The drop has taken effect; the next drop or VACUUM deletes the rest.
        tracing::warn!(%error, "expired rows were not deleted");
    }
}

impl CatalogStore {
    pub(crate) const fn new(database: Database) -> Self {
        Self { database }
    }

    /// Returns the catalog as it is now, for a statement that reads no rows.
    pub(crate) async fn current(&self) -> Result<Arc<Catalog>, QueryError> {
        Ok(self.read().await?.catalog)
    }

    /// Returns the catalog as it is now, with the earlier versions of tables that a statement reads, and keeps
    /// their rows from being deleted.
    pub(crate) async fn pin(
        &self,
        bound: &BoundStatement<'_>,
        temporary: Option<&Catalog>,
    ) -> Result<Pin, QueryError> {
        // Between reading and pinning, a drop must not find the version unused.
        let _known = (self.database.outside_draft().pin_before_reading(), Draft::reader(&self.database));
        let catalog = self.read().await?.catalog;
        let stored = Arc::clone(Draft::of(&self.database).map_or(&catalog, Draft::base));
        Pin::of(&self.database, catalog)
            .with_earlier_versions((self.database.outside_draft(), stored), bound, temporary)
            .await
    }

    /// As [`CatalogStore::pin`], for the version that another node has read.
    pub(crate) async fn pin_version(
        &self,
        bound: &BoundStatement<'_>,
        version: u64,
    ) -> Result<Pin, QueryError> {
        let _known = self.database.pin_before_reading();
        let mut catalog = self.read().await?.catalog;
        if catalog.version != version {
            let database = self.database.clone();
            let earlier = off_reactor(move || catalog_at_version(&database, &catalog, version)).await?;
            catalog =
                Arc::new(earlier.ok_or_else(|| QueryError::invalid("the catalog has changed meanwhile"))?);
        }
        Pin::of(&self.database, Arc::clone(&catalog))
            .with_earlier_versions((&self.database, catalog), bound, None)
            .await
    }

    /// Changes the catalog; `change` runs again if another writer came first.
    pub(crate) async fn update<T>(
        &self,
        change: impl FnMut(&mut Catalog) -> Result<T, QueryError>,
    ) -> Result<T, QueryError> {
        self.update_with(WriteBatch::new(), change).await
    }

    /// As [`CatalogStore::update`]; a change takes effect together with some writes.
    pub(crate) async fn update_with<T>(
        &self,
        writes: WriteBatch,
        mut change: impl FnMut(&mut Catalog) -> Result<T, QueryError>,
    ) -> Result<T, QueryError> {
        loop {
            let stored = self.read().await?;
            let mut next = Catalog::clone(&stored.catalog);
            let result = change(&mut next)?;
            if next == *stored.catalog {
                return Ok(result);
            }
            let (database, batch) = (self.database.clone(), writes.clone());
            let is_committed = off_reactor(move || {
                let before = Arc::clone(&stored.catalog);
                let mut transaction = CatalogTransaction::new(&database, stored);
                transaction.add(next, Transaction { conditions: Vec::new(), batch })?;
                let (next, began) = (Arc::clone(transaction.catalog()), Instant::now());
                baselines::follow(&database, &before, &next)?;
                let is_committed = transaction.commit()? == Outcome::Committed;
                if is_committed {
                    database.note_policy(&next, began);
                    baselines::forget(&database, &before, &next);
                }
                Ok::<_, QueryError>(is_committed)
            });
            if is_committed.await? {
                return Ok(result);
            }
        }
    }

    /// Lets the views of attached tables take over the changes that they may, before their grants or tables change.
    pub(crate) async fn settle_views(&self) -> Result<(), QueryError> {
        let (database, catalog) = (self.database.clone(), self.current().await?);
        off_reactor(move || baselines::settle(&database, &catalog)).await
    }

    async fn read(&self) -> Result<StoredCatalog, QueryError> {
        policy::read_stored(&self.database).await
    }
}
