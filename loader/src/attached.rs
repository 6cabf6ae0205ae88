//! Attached datasets: the tables and views of a publication, or of another data directory.

mod directory;
mod files;
mod location;

use std::{collections::HashMap, path::PathBuf, sync::Arc};

use genomdb_layout::catalog::{Attachment, Catalog, ViewEntry};

use crate::{Database, LoadError, OpenUrl};

/// Lets a store attach URLs, and cache their packs in a directory.
pub fn configure_attachments(database: &Database, open_url: OpenUrl, cache: Option<PathBuf>) {
    database.state.attachments.config.get_or_init(|| (open_url, cache));
}

/// Returns the tables, views and indexes of the attachment at a position of the catalog: the same value, as long as its
/// location does not change. Unless it `refreshes`, the manifest of a URL may be some seconds old. Blocks.
///
/// # Errors
///
/// If the location cannot be read, or is neither a publication nor a data directory.
pub fn attached(
    database: &Database,
    (position, attachment): (usize, &Attachment),
    refreshes: bool,
) -> Result<Arc<Catalog>, LoadError> {
    let (locations, Attachment { name, location: address, .. }) = (&database.state.attachments, attachment);
    let own = Arc::clone(locations.open.lock().entry((position, name.clone(), address.clone())).or_default());
    let mut own = own.lock();
    if own.location.as_ref().is_some_and(|location| location.is_replaced()) {
        own.former = own.location.take();
    }
    let mut location = match own.location.take() {
        Some(location) => location,
        None => location::open(database, address, locations.config.get())?,
    };
    let version = match location.read(database, refreshes) {
        Ok(version) => version,
        // After a failure, the location is opened anew: something else may be there by then.
        Err(error) => {
            own.former = Some(location);
            return Err(error);
        }
    };
    own.location = Some(location);
    if let Some((_, shown)) = own.shown.as_ref().filter(|(known, _)| Arc::ptr_eq(known, &version)) {
        return Ok(Arc::clone(shown));
    }
    let shown = Arc::new(shown_as(&version, position, name));
    own.shown = Some((version, Arc::clone(&shown)));
    Ok(shown)
}

/// Returns the objects of a location in the dataset of their attachment, without its users, history and attachments.
fn shown_as(version: &Catalog, position: usize, dataset: &str) -> Catalog {
    let ids = version
        .tables
        .iter()
        .enumerate()
        .map(|(index, table)| (table.id, Attachment::table_id(position, index)));
    let (ids, mut shown) = (HashMap::<_, _>::from_iter(ids), Catalog::default());
    for table in &version.tables {
        let mut table = Arc::unwrap_or_clone(Arc::clone(table));
        (table.name, table.dataset) = (Attachment::name_of(&table.dataset, &table.name), dataset.to_owned());
        table.id = ids.get(&table.id).copied().unwrap_or(table.id);
        table.reference = table.reference.and_then(|id| ids.get(&id).copied());
        shown.tables.push(Arc::new(table));
    }
    shown.views.extend(version.views.iter().map(|view| ViewEntry {
        dataset: dataset.to_owned(),
        name: Attachment::name_of(&view.dataset, &view.name),
        text: Attachment::view_text(&view.text),
    }));
    shown.lifecycle.value_indexes.extend(version.lifecycle.value_indexes.iter().cloned().filter_map(
        |mut index| {
            index.table = *ids.get(&index.table)?;
            Some(index)
        },
    ));
    Catalog { indexes: Arc::clone(&version.indexes), ..shown }
}
