//! The attached datasets that views read.

use std::{
    borrow::Cow,
    collections::BTreeSet,
    sync::{Arc, mpsc},
    time::{Duration, Instant},
};

use genomdb_layout::catalog::Catalog;
use genomdb_loader::{Database, attached::attached};
use genomdb_planner::{Relation, TableName};

/// The last catalog with attached tables. Queries of one catalog share much.
#[derive(derive_more::Debug)]
#[debug("JoinedCatalog")]
pub(crate) struct JoinedCatalog {
    pub(crate) parts: Vec<Arc<Catalog>>,
    pub(crate) joined: Arc<Catalog>,
}

/// The longest wait of a statement for a location that it does not name.
pub(crate) const STATEMENT_TIMEOUT: Duration = Duration::from_secs(10);

/// Adds to some catalogs, the last of which is the newest, those of their attached datasets that some views read and
/// that can be read in a short time. Blocks.
pub(super) fn joined_for_views<'c, const N: usize>(
    database: &Database,
    catalogs: [&'c Catalog; N],
    views: &BTreeSet<TableName>,
) -> [Cow<'c, Catalog>; N] {
    let mut joined = catalogs.map(Cow::Borrowed);
    let Some(newest) = catalogs.last().filter(|newest| !newest.lifecycle.attachments.is_empty()) else {
        return joined;
    };
    let (mut datasets, mut texts) = (BTreeSet::new(), Vec::new());
    for catalog in catalogs {
        let read = Relation::closure(catalog, views.iter().cloned().map(Relation::View));
        datasets.extend(read.iter().map(|own| own.name().dataset.clone()));
        texts.extend(view_definitions(catalog, &read).map(str::to_lowercase));
    }
    let ((sender, receiver), deadline) = (mpsc::channel(), Instant::now() + STATEMENT_TIMEOUT);
    for (position, own) in newest.lifecycle.attachments.iter().cloned().enumerate() {
        if datasets.contains(&own.name) || texts.iter().any(|text| may_name_reference(text, &own.name)) {
            let (database, sender) = (database.clone(), sender.clone());
            std::thread::spawn(move || {
                sender.send((attached(&database, (position, &own), false), own)).is_ok()
            });
        }
    }
    drop(sender);
    while let Ok((part, own)) = receiver.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
        let Ok(part) = part else { continue };
        for catalog in joined.iter_mut().filter(|catalog| catalog.attachment(&own.name).is_some()) {
            add(catalog.to_mut(), &part);
        }
    }
    joined
}

pub(crate) fn add(catalog: &mut Catalog, part: &Catalog) {
    catalog.tables.extend(part.tables.iter().cloned());
    catalog.views.extend(part.views.iter().cloned());
    catalog.lifecycle.value_indexes.extend(part.lifecycle.value_indexes.iter().cloned());
    Arc::make_mut(&mut catalog.indexes).extend(part.indexes.iter().map(|(source, index)| (*source, *index)));
}

pub(crate) fn view_definitions<'c>(
    catalog: &'c Catalog,
    read: &BTreeSet<Relation>,
) -> impl Iterator<Item = &'c str> {
    read.iter().filter_map(|own| Some(catalog.view(&own.name().dataset, &own.name().name)?.text.as_str()))
}

/// Whether a text in lower case has a string by which a function could name a reference of a dataset.
pub(crate) fn may_name_reference(text: &str, dataset: &str) -> bool {
    text.contains(&format!("'{}.", dataset.to_lowercase()))
}
