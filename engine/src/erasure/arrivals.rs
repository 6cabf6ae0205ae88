//! The erased samples that a transaction has copied (ERASE-2).

use std::{collections::HashSet, sync::Arc};

use genomdb_layout::{
    catalog::{Catalog, TableEntry},
    key::TableId,
};
use genomdb_loader::{
    CancelToken, Erasures, LoadError,
    catalog::{latest_catalog, read_catalog},
    lineages,
    people::{listed, namesake_warning},
};

use super::{Eraser, ErasureRequest, name_of};

impl Eraser {
    /// Removes the samples with erased ids from some tables of a transaction; returns a warning for each that had any.
    pub(crate) fn remove_erased(&self, tables: &[TableId]) -> Result<Vec<String>, LoadError> {
        let (catalog, cancel, mut warnings) = (read_catalog(&self.database)?, CancelToken::new(), Vec::new());
        let erasures = Erasures::read(&self.database, &catalog)?;
        for table in catalog.tables.iter().filter(|table| tables.contains(&table.id)) {
            let of_ids = erasures.of_ids_in(&self.identify(&catalog, table, &[], &cancel)?);
            if let Some(found) = self.erase_from(table.id, &ErasureRequest::new(of_ids, &[], &[]), &cancel)? {
                let count = found.samples.len();
                warnings
                    .push(format!("erased samples were removed from `{}` again: {count}", name_of(table)));
            }
        }
        erasures.forget(&self.database, |table| tables.contains(&table))?;
        Ok(warnings)
    }

    /// Warns of the rows of a transaction that an erasure since its beginning could not see, and that have no erased id.
    pub(crate) fn overtaken(&self, [base, own]: [&Catalog; 2]) -> Result<Vec<String>, LoadError> {
        if latest_catalog(&self.database).catalog.people().erasures == base.people().erasures {
            return Ok(Vec::new());
        }
        let (erasures, lineages) = (Erasures::read(&self.database, base)?, lineages(&self.database)?);
        let sources = |catalog: &'_ Catalog| {
            Vec::from_iter(catalog.tables.iter().flat_map(|table| &table.sources).map(|source| source.id))
        };
        let known = HashSet::<_>::from_iter(sources(base));
        let is_new =
            |table: &&Arc<TableEntry>| table.sources.iter().any(|source| !known.contains(&source.id));
        let all = base.tables.iter().flat_map(|table| &table.sources).flat_map(|source| &source.samples);
        let erased = Vec::from_iter(all.filter(|name| erasures.knows_name(name)));
        let (mut warnings, mut derived) = (Vec::new(), Vec::new());
        for table in own.tables.iter().filter(is_new) {
            let new = table.sources.iter().filter(|source| !known.contains(&source.id));
            let namesakes = new.flat_map(|source| &source.samples).filter(|name| erasures.knows_name(name));
            warnings.extend(namesake_warning(namesakes).map(|text| format!("`{}`: {text}", name_of(table))));
            let origin = lineages.get(&table.id);
            if origin.is_some_and(|origin| origin.is_open || erased.iter().any(|name| origin.may_have(name)))
            {
                derived.push(format!("`{}`", name_of(table)));
            }
        }
        warnings.extend((!derived.is_empty()).then(|| {
            format!(
                "a sample was erased during the transaction, and values may derive from it in {}",
                listed(derived)
            )
        }));
        Ok(warnings)
    }
}
