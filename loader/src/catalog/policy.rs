//! The rules of the policy that each change of the catalog obeys, whoever makes it and on whichever node.

use std::sync::Arc;

use genomdb_layout::{
    access::Grantee,
    catalog::{Catalog, TableEntry},
};

use crate::{Database, LoadError};

/// Refuses a change of an attached dataset.
///
/// # Errors
///
/// If the dataset is one.
pub fn expect_own_dataset(catalog: &Catalog, dataset: &str) -> Result<(), LoadError> {
    catalog.attachment(dataset).map_or(Ok(()), |_| {
        Err(LoadError::refused(format!(
            "dataset `{dataset}` is attached, and can only be read; CREATE TABLE … AS copies a table, and DETACH removes it"
        )))
    })
}

/// Refuses something that only stored records allow, such as "have an index".
///
/// # Errors
///
/// If the table has linked files.
pub fn expect_stored(table: &TableEntry, action: &str) -> Result<(), LoadError> {
    let reason = || {
        format!(
            "table `{}` has linked files, and cannot {action}; CREATE TABLE … AS stores its rows",
            table.name
        )
    };
    if table.is_linked() { Err(LoadError::refused(reason())) } else { Ok(()) }
}

/// Ends the grants on objects that are gone. Refuses tables that grow beyond a quota or have both linked and stored
/// sources, and objects in attached datasets.
pub(super) fn apply(before: &Catalog, next: &mut Catalog) -> Result<(), LoadError> {
    for name in next.lifecycle.attachments.iter().map(|attachment| &attachment.name) {
        let mut datasets =
            next.tables.iter().map(|table| &table.dataset).chain(next.views.iter().map(|view| &view.dataset));
        if !next.datasets.contains(name) || datasets.any(|own| own == name) {
            expect_own_dataset(next, name)?;
        }
    }
    let is_mixed = |table: &&Arc<TableEntry>| {
        table.sources.last().is_some_and(|last| last.is_linked() != table.is_linked())
    };
    if let Some(table) = next.tables.iter().find(is_mixed) {
        return Err(LoadError::refused(format!(
            "table `{}` cannot have both linked and stored sources",
            table.name
        )));
    }
    let policy = Arc::clone(&next.lifecycle.policy);
    // A later object of the same name must not inherit them.
    if policy.grants.iter().any(|grant| !grant.on.exists_in(next)) {
        let kept = policy.grants.iter().filter(|grant| grant.on.exists_in(next)).cloned().collect();
        Arc::make_mut(&mut next.lifecycle.policy).grants = kept;
    }
    // A new grant or a lower quota stores nothing, and may leave a holder above its quota.
    if policy != before.lifecycle.policy {
        return Ok(());
    }
    for (holder, quotas) in &policy.quotas {
        let Some(limit) = quotas.bytes_stored else { continue };
        let needed = next.bytes_stored_by(holder);
        // Within the quota, the sources of the earlier catalog need not be summed.
        if needed > limit {
            StorageQuota::new(before, holder, limit).check(needed)?;
        }
    }
    Ok(())
}

/// A quota of stored bytes, with its use before a change.
#[derive(Clone, Debug)]
pub(crate) struct StorageQuota {
    holder: Grantee,
    limit: u64,
    used: u64,
}

impl StorageQuota {
    fn new(catalog: &Catalog, holder: &Grantee, limit: u64) -> Self {
        Self { holder: holder.clone(), limit, used: catalog.bytes_stored_by(holder) }
    }

    /// Returns the smallest quota that counts a table. A new source that exceeds it alone cannot be published,
    /// whatever it replaces.
    pub(crate) fn for_table(database: &Database, dataset: &str, table: &str) -> Option<Self> {
        let catalog = &super::latest_catalog(database).catalog;
        let policy = &catalog.lifecycle.policy;
        let counting = policy.quotas.iter().filter(|(holder, _)| policy.may_write(holder, dataset, table));
        let quotas = counting.filter_map(|(holder, own)| Some(Self::new(catalog, holder, own.bytes_stored?)));
        quotas.min_by_key(|quota| quota.limit.max(quota.used))
    }

    pub(crate) fn check(&self, needed: u64) -> Result<(), LoadError> {
        match needed > self.limit.max(self.used) {
            true => {
                Err(LoadError::Quota { holder: self.holder.to_string(), limit: self.limit, used: self.used })
            }
            false => Ok(()),
        }
    }
}
