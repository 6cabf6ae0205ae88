//! The contigs of a file, with the names and numbers that its table has for them.

use genomdb_genome::{ContigId, Contigs};
use genomdb_layout::catalog::{MergedContigs, SourceEntry};

use super::{
    contigs::{as_named, own_names},
    reserve::Destination,
};
use crate::{Database, LoadError, catalog::read_catalog};

/// The contigs of a file in its table.
#[derive(Clone, Debug)]
pub(crate) struct Numbering {
    /// The contigs as the file calls them.
    pub(crate) own: Contigs,
    /// The same contigs, as the table calls them.
    pub(crate) named: Contigs,
    /// The contigs of the table with those of the file, and the number of each of the file's.
    pub(crate) merged: MergedContigs,
}

impl Numbering {
    /// Numbers the contigs that a file has named since, without changing the numbers of the others.
    pub(crate) fn extend(
        &mut self,
        database: &Database,
        to: Destination<'_>,
        contigs: &Contigs,
    ) -> Result<(), LoadError> {
        if contigs.len() == self.own.len() {
            return Ok(());
        }
        let named = as_named(database, (to.dataset, to.table), contigs)?;
        let merged = to.reconcile(to.find(&*read_catalog(database)?)?, &named)?;
        if !merged.ids.starts_with(&self.merged.ids) {
            return Err(LoadError::TableChanged {
                dataset: to.dataset.to_owned(),
                table: to.table.to_owned(),
            });
        }
        *self = Self { own: contigs.clone(), named, merged };
        Ok(())
    }

    /// Returns whether each contig has the same number in the file and in the table.
    pub(crate) fn is_identity(&self) -> bool {
        (0..).zip(&self.merged.ids).all(|(number, &ContigId(id))| number == id)
    }

    /// Returns the entry of a source with these contigs.
    pub(crate) fn entry(&self, header: &[u8]) -> SourceEntry {
        let names = own_names(&self.own, &self.named, &self.merged.ids);
        SourceEntry { header: header.to_vec(), contigs: self.merged.ids.clone(), names }
    }
}
