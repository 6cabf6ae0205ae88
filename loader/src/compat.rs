//! Released names and entry points that the product no longer uses.

pub(crate) mod database;
pub(crate) mod functions;
pub(crate) mod load;
pub(crate) mod methods;

use genomdb_layout::catalog::{Catalog, SourceSummary, StoredCatalog, TableEntry};
use genomdb_storage::{Storage, Transaction};

use crate::{
    CancelToken, Database, DropSamples, Erasures, Garbage, LoadError, RejectedRecords, RetainedSource,
    catalog::{history, record, swap},
    has_rejected_records,
    samples::remove_samples,
};

pub use crate::{FileLocation as Place, RemoteFile as DistantFile, RetentionReason as Holder};

/// See [`RetainedSource`].
#[deprecated(note = "renamed to `RetainedSource`")]
pub type Kept = RetainedSource;

/// See [`RejectedRecords`].
#[deprecated(note = "renamed to `RejectedRecords`")]
pub type SetAsideRows = RejectedRecords;

/// See [`has_rejected_records`].
#[deprecated(note = "renamed to `has_rejected_records`")]
pub fn has_set_aside_records(table: &TableEntry) -> bool {
    has_rejected_records(table)
}

/// Drops the sources that have no other samples, and replaces each other one that has some by a copy without them: all in
/// one transaction. Returns the number of alleles that only they had in these copies. Sources without the samples
/// lose the lines of their headers that have one of `names`. Blocks.
///
/// # Errors
///
/// If reads of no known sample would become those of the last one of their file; if the table changes meanwhile; if the
/// storage fails; if cancelled.
pub fn erase_samples(
    storage: &Storage,
    request: &DropSamples,
    names: &[String],
    cancel: &CancelToken,
) -> Result<(u64, Garbage), LoadError> {
    let database = &Database::in_store(storage);
    remove_samples(database, (request, None), (&|_, name| request.samples.contains(name), names), cancel)
}

/// As [`erase_samples`], without further names.
///
/// # Errors
///
/// As [`erase_samples`].
pub fn drop_samples(
    storage: &Storage,
    request: &DropSamples,
    cancel: &CancelToken,
) -> Result<(u64, Garbage), LoadError> {
    erase_samples(storage, request, &[], cancel)
}

/// Has a transaction put `next` in the place of the catalog that was read, if that is still there: the last of its
/// conditions. Returns the catalog as it is stored when the transaction is committed.
#[deprecated(note = "`CatalogTransaction` also applies the rules of the catalog")]
pub fn replace_catalog(
    transaction: &mut Transaction,
    stored: &StoredCatalog,
    mut next: Catalog,
) -> StoredCatalog {
    history::record(&mut transaction.batch, &stored.catalog, &mut next);
    swap(transaction, stored, next, false)
}

/// As [`replace_catalog`], in the layout of the previous release if the catalog is [held back](crate::is_held_back).
///
/// # Errors
///
/// If that layout cannot hold the change.
#[deprecated(note = "`CatalogTransaction` also applies the rules of the catalog")]
pub fn replace_catalog_as(
    transaction: &mut Transaction,
    stored: &StoredCatalog,
    mut next: Catalog,
    is_held_back: bool,
) -> Result<StoredCatalog, LoadError> {
    record(transaction, &stored.catalog, &mut next, is_held_back)?;
    Ok(swap(transaction, stored, next, is_held_back))
}

impl Erasures {
    /// Begins the erasure of the sample that has a name in the header of a source, whatever its name is or was in a table.
    pub fn add_in(&mut self, source: &SourceSummary, name: &str) {
        if source.records > 0 {
            let content = source.checksum.to_le_bytes();
            self.add_parts(&[name.as_bytes(), &content]);
            self.add_parts(&[name.as_bytes(), &content, source.name.as_bytes()]);
        }
    }
}

impl LoadError {
    /// See [`Self::may_be_warning`].
    #[deprecated(note = "renamed to `may_be_warning`")]
    pub fn may_be_slip(&self) -> bool {
        self.may_be_warning()
    }
}
