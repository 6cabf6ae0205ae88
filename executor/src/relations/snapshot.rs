//! One catalog version, as a query sees it from beginning to end.

use std::{collections::HashMap, sync::Arc};

use genomdb_layout::{
    catalog::{Catalog, TableEntry},
    key::TableId,
};
use parking_lot::Mutex;

use super::files::OpenedFile;
use crate::{
    columns::View,
    dataset::{Dataset, store::Store},
};

/// A catalog version, with the data read of its tables.
#[derive(Debug)]
pub(crate) struct Snapshot {
    pub(crate) catalog: Arc<Catalog>,
    pub(crate) store: Store,
    /// The datasets, by table and by the form in which a query sees it. Earlier versions of a table are in datasets of
    /// the catalog with other names.
    datasets: Mutex<HashMap<(String, TableId, View), Arc<Dataset>>>,
    /// The snapshot that has the datasets, if this one has only the tables of a user.
    whole: Option<Arc<Snapshot>>,
}

impl Snapshot {
    pub(crate) fn new(catalog: Arc<Catalog>, store: Store) -> Self {
        Self { catalog, store, datasets: Mutex::default(), whole: None }
    }

    pub(crate) fn restricted_to(self: Arc<Self>, catalog: Arc<Catalog>) -> Self {
        Self { catalog, store: self.store.clone(), datasets: Mutex::default(), whole: Some(self) }
    }

    pub(crate) fn catalog(&self) -> &Catalog {
        &self.catalog
    }

    pub(crate) fn dataset(&self, entry: &TableEntry, view: View) -> Arc<Dataset> {
        if let Some(whole) = &self.whole {
            return whole.dataset(entry, view);
        }
        let mut datasets = self.datasets.lock();
        let dataset = datasets.entry((entry.dataset.clone(), entry.id, view)).or_insert_with(|| {
            let reference = self.catalog.reference_of(entry).cloned();
            let shared = self.catalog.tables.iter().find(|table| std::ptr::eq(&***table, entry)).cloned();
            let entry = shared.unwrap_or_else(|| Arc::new(entry.clone()));
            let store = (self.store.clone(), Arc::clone(&self.catalog.indexes));
            let files = self
                .store
                .linked
                .as_ref()
                .filter(|_| entry.is_linked())
                .map(|open| open.0(Arc::clone(&entry)));
            let mut dataset = Dataset::new((entry, reference), store, view, files);
            let indexes = self.catalog.lifecycle.value_indexes.iter().filter(|_| dataset.files.is_none());
            dataset.value_indexes =
                indexes.filter(|index| index.table == dataset.entry.id).cloned().collect();
            Arc::new(dataset)
        });
        Arc::clone(dataset)
    }

    /// Returns the dataset of files that are read directly.
    pub(crate) fn of_files(&self, OpenedFile { table, entry, .. }: OpenedFile, view: View) -> Arc<Dataset> {
        Arc::new(Dataset::new((entry, None), (self.store.clone(), Arc::default()), view, Some(table)))
    }
}
