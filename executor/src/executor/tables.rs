//! The tables, views and files of one query, as the planner requests them.

use std::{collections::HashMap, sync::Arc};

use arrow::datatypes::DataType;
use datafusion::{
    common::{Result, plan_err},
    datasource::{provider_as_source, source_as_provider},
    logical_expr::TableSource,
};
use genomdb_layout::catalog::TableKind;
use genomdb_planner::{FILES, HeaderTable, Purpose, References, Relation, TableMetadata, TableName, Tables};
use parking_lot::Mutex;

use super::{early_rows::EarlyRows, shared_view::SharedView};
use crate::{
    Executor, SYSTEM_DATASET, SystemTable, TemporaryTable, TemporaryTables,
    columns::View,
    dataset::contig_names::headers,
    relations::{
        files::QueryFiles, header_table::header_table, information_schema, references::SnapshotReferences,
        snapshot::Snapshot, table::StoredTable,
    },
};

/// The tables of a snapshot, as a query with given settings reads them.
pub(crate) struct SnapshotTables<'a> {
    pub(crate) executor: &'a Executor,
    pub(crate) snapshot: Arc<Snapshot>,
    /// Those that were planned; a query requests each several times.
    pub(crate) shared_views: Mutex<HashMap<TableName, Arc<dyn TableSource>>>,
    pub(crate) system: &'a [SystemTable],
    pub(crate) temporary: &'a TemporaryTables,
    pub(crate) pushdown: bool,
    /// Whether tables have the columns from which files are written again.
    pub(crate) has_raw_tags: bool,
    pub(crate) files: &'a QueryFiles,
    pub(crate) seed: u32,
    pub(crate) early: EarlyRows<'a>,
}

impl Tables for SnapshotTables<'_> {
    fn purpose(&self) -> &Purpose {
        &self.executor.purpose
    }

    fn expect_tags(&self, names: &std::collections::BTreeSet<String>) {
        self.files.expect_tags(names);
    }

    fn sample_seed(&self) -> u32 {
        self.seed
    }

    fn parameter_type(&self, name: &str) -> Option<DataType> {
        self.executor.parameters.type_of(name)
    }

    fn literals(&self) -> Option<&genomdb_planner::Parameters> {
        self.executor.has_literals.then_some(&self.executor.parameters)
    }

    fn table(&self, name: &TableName) -> Option<Arc<dyn TableSource>> {
        if name.dataset == SYSTEM_DATASET {
            let table = self.system.iter().find(|table| table.name() == name.name)?;
            return Some(provider_as_source(Arc::new(table.clone())));
        }
        if name.dataset == information_schema::DATASET {
            let table = information_schema::table(&name.name, &self.snapshot.catalog, self.system)?;
            return Some(provider_as_source(Arc::new(table)));
        }
        let catalog = &self.snapshot.catalog;
        let relation = Relation::resolve(catalog, name.clone());
        let table = catalog.table(&relation.name().dataset, &relation.name().name)?;
        let view = match relation {
            Relation::Table(_) if table.id >= TemporaryTable::FIRST_ID => {
                return Some(provider_as_source(Arc::<TemporaryTable>::clone(
                    self.temporary.get(&table.id)?,
                )));
            }
            Relation::Calls(_) => View::Calls,
            _ if self.has_raw_tags => View::Raw,
            _ => View::Records,
        };
        let dataset = self.snapshot.dataset(table, view);
        Some(provider_as_source(Arc::new(StoredTable::new(dataset, self.pushdown))))
    }

    fn shared_view(&self, name: &TableName) -> Result<Option<Arc<dyn TableSource>>> {
        let catalog = &self.snapshot.catalog;
        let whole =
            catalog.unrestricted.as_ref().filter(|_| catalog.is_shared_view(&name.dataset, &name.name));
        let Some(whole) = whole else { return Ok(None) };
        let mut known = self.shared_views.lock();
        if !known.contains_key(name) {
            known.insert(
                name.clone(),
                provider_as_source(Arc::new(SharedView::new(self.executor, whole, name)?)),
            );
        }
        Ok(known.get(name).cloned())
    }

    fn file(&self, address: &str) -> Result<Arc<dyn TableSource>> {
        // The name of a file may end so, too.
        let means_calls = |stem: &&str| {
            self.files.open(stem).is_ok_and(|file| file.entry.kind == TableKind::Variants)
                || self.files.open(address).is_err()
        };
        let (address, view) = match address.strip_suffix("_calls").filter(means_calls) {
            Some(variants) => (variants, View::Calls),
            None if self.has_raw_tags => (address, View::Raw),
            None => (address, View::Records),
        };
        let opened = self.files.open(address)?;
        if view == View::Calls && opened.entry.kind != TableKind::Variants {
            return plan_err!("`{address}` has no calls: only variant files do");
        }
        let dataset = self.snapshot.of_files(opened, view);
        Ok(provider_as_source(Arc::new(StoredTable::new(dataset, self.pushdown))))
    }

    fn header(&self, header: HeaderTable, of: &TableName) -> Result<Option<Arc<dyn TableSource>>> {
        let (entry, headers) = if of.dataset == FILES {
            let opened = self.files.open(&of.name)?;
            (opened.entry, opened.table.headers())
        } else {
            let Some(entry) = self.snapshot.catalog.table(&of.dataset, &of.name) else { return Ok(None) };
            let entry = Arc::new(entry.clone());
            let headers = match header {
                // The catalog itself has the samples.
                HeaderTable::Samples => Vec::new(),
                HeaderTable::ReadGroups | HeaderTable::Programs => headers(&entry, &self.snapshot.store)?,
            };
            (entry, headers)
        };
        let people = (of.dataset != FILES).then_some(self.snapshot.catalog.people());
        let pseudonyms = people.map(|people| people.pseudonyms(&entry)).unwrap_or_default();
        Ok(Some(provider_as_source(Arc::new(header_table(header, (&entry, &pseudonyms), &headers)?))))
    }

    fn metadata(&self, table: &Arc<dyn TableSource>) -> Result<TableMetadata> {
        let table = source_as_provider(table)?;
        let shared = table.downcast_ref::<SharedView>().map(|view| Arc::clone(&view.metadata));
        let stored = table.downcast_ref().map(StoredTable::metadata).or(shared);
        Ok(stored.or_else(|| table.downcast_ref().map(TemporaryTable::metadata)).unwrap_or_default())
    }

    fn rows(&self, plan: datafusion::logical_expr::LogicalPlan) -> Result<arrow::array::RecordBatch> {
        self.early.of(plan, &*self.files.files)
    }

    fn view(&self, name: &TableName) -> Option<String> {
        let view = self.snapshot.catalog.view(&name.dataset, &name.name)?;
        (view.is_trusted() || !self.executor.is_of_shared_view).then(|| view.text.clone())
    }

    fn names(&self) -> Vec<TableName> {
        let catalog = &self.snapshot.catalog;
        let tables = catalog.tables.iter().map(|table| (&table.dataset, &table.name));
        let views = catalog.named_queries().map(|view| (&view.dataset, &view.name));
        let system = self.system.iter().map(|table| TableName::new(Some(SYSTEM_DATASET), table.name()));
        let stored = tables.chain(views).map(|(dataset, name)| TableName::new(Some(dataset), name));
        let standard = information_schema::TABLES.into_iter();
        let standard = standard.map(|name| TableName::new(Some(information_schema::DATASET), name));
        stored.chain(system).chain(standard).collect()
    }

    fn references(&self) -> Option<Arc<dyn References>> {
        Some(Arc::new(SnapshotReferences::new(Arc::clone(&self.snapshot), Arc::clone(&self.files.files))))
    }
}
