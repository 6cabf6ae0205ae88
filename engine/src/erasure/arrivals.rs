//! The samples that statements copy: their ids, and their removal from a transaction if they are erased (ERASE-2).

use std::{collections::HashSet, sync::Arc};

use genomdb_layout::{
    catalog::{Catalog, TableEntry},
    key::TableId,
};
use genomdb_loader::{
    CancelToken, Erasures, LoadError, latest_catalog, lineages,
    people::{Copied, has_samples, listed, namesake_warning, note_copy},
    read_catalog,
};
use genomdb_planner::{TableName, alleles::CopiedRecords};

use super::{Eraser, Wanted, lineage, name_of};
use crate::{Context, QueryError, bind::Action, catalog::Pin};

/// Gives the samples that a statement has written into a table the ids that they have in the version which it read.
/// Returns a warning if one from elsewhere has the name of an erased person.
pub(crate) async fn note(
    context: &Context<'_>,
    pin: Pin,
    name: &TableName,
) -> Result<Option<String>, QueryError> {
    let catalog = latest_catalog(context.node.storage()).catalog;
    let table = catalog.table(&name.dataset, &name.name).filter(|table| {
        has_samples(table)
            || CopiedRecords::of(table).is_some()
            || catalog.people().rosters.contains_key(&table.id)
    });
    let whole = pin.catalog().unrestricted.as_ref().unwrap_or(pin.catalog());
    let old = whole.table(&name.dataset, &name.name);
    let Some(mut table) = table.filter(|table| old != Some(*table)).cloned() else { return Ok(None) };
    let known = HashSet::<_>::from_iter(old.iter().flat_map(|old| &old.sources).map(|source| source.id));
    table.sources.retain(|source| !known.contains(&source.id));
    let (parents, eraser) = (lineage::parents(context, &pin, name), Eraser::of(context.node));
    let is_whole = matches!(context.bound.action, Action::CreateTable);
    let noted = context.write(move |storage, cancel| {
        let names_in_rows = eraser.names_in_rows(&table, cancel)?;
        note_copy(
            storage,
            &Copied { read: pin.catalog(), parents: &parents, table: &table, names_in_rows, is_whole },
        )
    });
    noted.await
}

impl Eraser {
    /// Removes the samples with erased ids from some tables of a transaction; returns a warning for each that had any.
    pub(crate) fn remove_erased(&self, tables: &[TableId]) -> Result<Vec<String>, LoadError> {
        let (catalog, cancel, mut warnings) = (read_catalog(&self.storage)?, CancelToken::new(), Vec::new());
        let erasures = Erasures::read(&self.storage, &catalog)?;
        for table in catalog.tables.iter().filter(|table| tables.contains(&table.id)) {
            let of_ids = erasures.of_ids_in(&self.identify(&catalog, table, &[], &cancel)?);
            if let Some(found) = self.erase_from(table.id, &Wanted::new(of_ids, &[], &[]), &cancel)? {
                let count = found.samples.len();
                warnings
                    .push(format!("erased samples were removed from `{}` again: {count}", name_of(table)));
            }
        }
        erasures.forget(&self.storage, |table| tables.contains(&table))?;
        Ok(warnings)
    }

    /// Warns of the rows of a transaction that an erasure since its beginning could not see, and that have no erased id.
    pub(crate) fn overtaken(&self, [base, own]: [&Catalog; 2]) -> Result<Vec<String>, LoadError> {
        if latest_catalog(&self.storage).catalog.people().erasures == base.people().erasures {
            return Ok(Vec::new());
        }
        let (erasures, lineages) = (Erasures::read(&self.storage, base)?, lineages(&self.storage)?);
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
