//! The one way in which the catalog changes: a transaction on the version that was read.

use std::{ops::Range, sync::Arc};

use genomdb_layout::{
    catalog::{Catalog, StoredCatalog},
    key::TableId,
};
use genomdb_storage::{Outcome, StorageError, Transaction};

use super::{Draft, admission, note_catalog, policy, record, swap, upgrade};
use crate::{
    Database, LoadError,
    catalog::upgrade::{expect_layout_16, is_held_back},
};

/// Changes of the catalog that take effect together, unless another transaction came first. All methods block.
#[derive(Debug)]
pub struct CatalogTransaction {
    database: Database,
    read: StoredCatalog,
    /// The catalog with the changes so far.
    catalog: Arc<Catalog>,
    writes: Transaction,
    is_held_back: bool,
    /// The tables for whose erased samples the last change was refused.
    pub(super) with_erased: Vec<TableId>,
}

impl CatalogTransaction {
    /// Begins a transaction on a catalog that was read.
    #[doc(hidden)]
    pub fn new(database: &Database, read: StoredCatalog) -> Self {
        let (catalog, is_held_back) = (Arc::clone(&read.catalog), is_held_back(database, &read));
        let (writes, with_erased) = Default::default();
        Self { database: database.clone(), read, catalog, writes, is_held_back, with_erased }
    }

    /// Returns the catalog with the changes so far.
    pub const fn catalog(&self) -> &Arc<Catalog> {
        &self.catalog
    }

    /// Adds a changed catalog as a version of its own, with the writes and conditions that belong to it. Returns the
    /// numbers of these conditions.
    ///
    /// # Errors
    ///
    /// If the change breaks a rule, or a node of the previous release could not read it. Nothing is added then.
    pub fn add(&mut self, next: Catalog, own: Transaction) -> Result<Range<usize>, LoadError> {
        (self.database.state.rule)(&self.database, &self.catalog, &next)?;
        if next.lifecycle.policy.needs_identities() && !self.catalog.lifecycle.policy.needs_identities() {
            expect_layout_16(
                &self.database,
                "groups, logins, quotas of CPU time and the names of dropped users",
            )?;
        }
        if next.lifecycle.attachments.len() > self.catalog.lifecycle.attachments.len() {
            expect_layout_16(&self.database, "ATTACH")?;
        }
        self.add_checked(next, own)
    }

    /// As [`CatalogTransaction::add`], for a change that is known to keep the meaning of all views.
    pub(super) fn add_checked(
        &mut self,
        mut next: Catalog,
        mut own: Transaction,
    ) -> Result<Range<usize>, LoadError> {
        if Draft::of(&self.database).is_some() {
            policy::apply(&self.catalog, &mut next)?;
        } else {
            next.version += 1;
            let erased = admission::check(&self.database, (&self.catalog, &next), &mut own.batch)?;
            self.with_erased = erased.iter().map(|table| table.id).collect();
            if let Some(table) = erased.first() {
                return Err(LoadError::refused(format!(
                    "`{}` would get back a sample that was erased",
                    table.name
                )));
            }
            next.expire_sample_ids();
            // Without the lists, the ids of files still follow from their headers.
            if !next.people().is_empty() && !upgrade::all_read_layout_18(&self.database, &self.catalog) {
                next.lifecycle.people = Arc::default();
            }
            record(&mut own, &self.catalog, &mut next, self.is_held_back)?;
        }
        let first = self.writes.conditions.len();
        self.writes.conditions.append(&mut own.conditions);
        self.writes.batch.append(own.batch);
        self.catalog = Arc::new(next);
        Ok(first..self.writes.conditions.len())
    }

    /// Writes the changes, if there are any. The last condition is that the catalog is still the one that was read.
    ///
    /// # Errors
    ///
    /// If the storage fails; after [`StorageError::Unknown`], the changes may still take effect.
    pub fn commit(self) -> Result<Outcome, StorageError> {
        let Self { database, read, catalog, mut writes, is_held_back, .. } = self;
        if Arc::ptr_eq(&catalog, &read.catalog) {
            return Ok(Outcome::Committed);
        }
        if let Some(draft) = Draft::of(&database) {
            return draft.replace(&read.catalog, catalog, writes);
        }
        let next = swap(&mut writes, &read, Arc::unwrap_or_clone(catalog), is_held_back);
        let outcome = database.transact_blocking(writes)?;
        if outcome == Outcome::Committed {
            note_catalog(&database, &next);
        }
        Ok(outcome)
    }
}
