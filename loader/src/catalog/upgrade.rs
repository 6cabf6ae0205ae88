//! While a node of the cluster may run the previous release, only its layout is written.
//!
//! The first change of the catalog after the last node was upgraded writes the current layout, and there is no way back.

use std::sync::Arc;

use genomdb_layout::{
    access::AuditWriter,
    catalog::{Catalog, StoredCatalog, TableKind, unique_keys},
    history::HistoryEntry,
};
use genomdb_storage::WriteBatch;

use super::history;
use crate::{Database, LoadError, catalog::read};

/// Returns whether a catalog must be replaced by one in the layout of the previous release. Blocks.
pub fn is_held_back(database: &Database, stored: &StoredCatalog) -> bool {
    let may_have_old_node =
        || database.admin().is_some_and(|admin| admin.may_have_old_node().unwrap_or(true));
    !stored.has_lifecycle() && may_have_old_node()
}

/// As [`is_held_back`], for the catalog as it is now.
pub(crate) fn is_held_back_now(database: &Database) -> Result<bool, LoadError> {
    Ok(database.admin().is_some() && is_held_back(database, &read(database)?))
}

/// The first layout in which plain tables have typed pages.
pub(crate) const TYPED_PAGES: u16 = 20;

/// Returns the newest layout that all nodes report to read; 0 if one is silent or reports none. Blocks.
pub(crate) fn shared_layout(database: &Database) -> u16 {
    database.admin().map_or(u16::MAX, |admin| admin.shared_layout().unwrap_or(0))
}

/// Returns whether all nodes read the values of layout 16, which tell users apart and record erasures. Blocks.
pub fn all_read_layout_16(database: &Database) -> bool {
    // Once a node has found that, one that is down does not matter.
    let was_found = || {
        super::latest_catalog(database).catalog.lifecycle.policy.needs_identities()
            || database.block_on(database.get(AuditWriter::prefix())).is_ok_and(|mark| mark.is_some())
    };
    // No release reads layout 15 but not 16.
    database.admin().is_none() || was_found() || shared_layout(database) >= 15
}

/// Refuses a feature of layout 16 while a node could not read it. Blocks.
///
/// # Errors
///
/// If a node may run an earlier release.
pub fn expect_layout_16(database: &Database, feature: &str) -> Result<(), LoadError> {
    if all_read_layout_16(database) { Ok(()) } else { Err(refusal(feature)) }
}

/// Returns whether all nodes read the identities of samples. Blocks.
pub(crate) fn all_read_layout_18(database: &Database, catalog: &Catalog) -> bool {
    !catalog.people().is_empty() || shared_layout(database) >= 18
}

/// Refuses a feature that needs the identities of samples while a node could not read them. Blocks.
///
/// # Errors
///
/// If a node may run an earlier release.
pub fn expect_layout_18(database: &Database, feature: &str) -> Result<(), LoadError> {
    if all_read_layout_18(database, &read(database)?.catalog) { Ok(()) } else { Err(refusal(feature)) }
}

/// Returns whether all nodes read the time until which the groups of a login are known. Blocks.
#[doc(hidden)]
pub fn all_read_layout_22(database: &Database) -> bool {
    super::latest_catalog(database).catalog.lifecycle.policy.identities.has_expiries()
        || shared_layout(database) >= 22
}

/// Returns the error of a feature that the previous release could not read.
pub(crate) fn refusal(feature: &str) -> LoadError {
    LoadError::refused(format!(
        "{feature} cannot be used until every node has been upgraded and responds; `genomdb cluster status` shows \
         their versions"
    ))
}

/// Adds the writes of a change that keeps no history: the sources that it removes expire at once.
pub(crate) fn record(batch: &mut WriteBatch, before: &Catalog, next: &mut Catalog) -> Result<(), LoadError> {
    if next.lifecycle != before.lifecycle {
        return Err(refusal("snapshots, retention, archives, indexes, users and quotas"));
    }
    if widened_fields(next) > widened_fields(before) {
        return Err(refusal("a file that gives an INFO or FORMAT field another type"));
    }
    let has_keys = next.tables.iter().any(|table| !unique_keys(&table.schema).is_empty());
    if has_keys || next.named_queries().count() < next.views.len() {
        return Err(refusal("macros and keys of tables"));
    }
    if let Some((entry, retired)) = HistoryEntry::between(before, next, 0) {
        history::retire(batch, (&entry, &retired), next);
    }
    (next.lifecycle.oldest, next.indexes) = (next.version, Arc::default());
    Ok(())
}

/// Counts the notes of sources that give a field of variants another type.
fn widened_fields(catalog: &Catalog) -> usize {
    let variants = catalog.tables.iter().filter(|table| table.kind == TableKind::Variants);
    let columns = variants.flat_map(|table| table.schema.fields().iter());
    let fields = columns.flat_map(|column| match column.data_type() {
        arrow_schema::DataType::Struct(fields) => &fields[..],
        _ => &[],
    });
    fields.map(|field| field.metadata().len()).sum()
}
