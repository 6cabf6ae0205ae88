//! Publications: chosen tables and views, which others attach.
//!
//! ```text
//! publication                the catalog and the list of its packs, replaced last
//! published/<content>.pack   the sources, and their indexes of values
//! locks/                     keep two publishers apart
//! ```

mod owner;
mod pseudonyms;

use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
};

use genomdb_layout::{
    catalog::Catalog,
    erasure::BackupTarget,
    pack::{PackSummary, Publication},
    value_index::IndexKey,
};
use genomdb_storage::StorageError;

use super::{Copy, Packed, Watch, lock, offline_warning};
use crate::{
    Database, LoadError, Target, Warned,
    backup::targets::{address_of, note_target},
    clock::now_ms,
    packs::{
        PackDirectory, PackFiles, PackWriter, is_absent, is_draft,
        markers::{MANIFEST, PACKS},
        split, versions_warning,
    },
    values_with_prefix,
};

pub use self::owner::{nested_targets, take_over_publication};

/// The size of a publication.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Published {
    /// The number of its tables.
    pub tables: usize,
    /// The number of its views.
    pub views: usize,
    /// The bytes of its packs.
    pub bytes: u64,
    /// The bytes that the target lacked.
    pub written: u64,
}

/// Replaces the publication of a target by the tables, views and indexes of `chosen`, whose sources the caller keeps from
/// being erased. Packs that it replaces are deleted by the first call after the retention time of `chosen`. Blocks.
///
/// # Errors
///
/// If the storage or the target fails. The earlier publication is unharmed, and finished packs are not sent again.
pub fn publish(
    database: &Database,
    target: &Arc<Target>,
    chosen: &Catalog,
    watch: Watch<'_>,
) -> Result<Warned<Published>, LoadError> {
    chosen.tables.iter().try_for_each(|table| crate::expect_stored(table, "be published"))?;
    owner::check_content(target)?;
    lock::holding(target, lock::PUBLISH, || {
        let (mut publication, earlier) = (Publication::new(0, only_objects(chosen)), earlier(target)?);
        let is_shared = owner::is_shared(database, target, (earlier.as_ref(), chosen))?;
        note_target(database, target, BackupTarget::key_of_publication)?;
        let mut warnings = nested_targets(database, |address| address == address_of(target))?;
        warnings.extend(is_shared.then(|| owner::warning(target)));
        let entries = pseudonyms::apply(database, (chosen, &mut publication.catalog), &mut warnings)?;
        let directory = PackDirectory { target: Arc::clone(target), path: PACKS.to_owned() };
        let (files, entries) = (directory.list()?, &entries);
        let sources = publication.catalog.tables.iter().flat_map(|table| {
            table.sources.iter().map(move |source| Packed { table, source, entry: entries.get(&source.id) })
        });
        let mut written;
        (publication.packs, written) =
            Copy::all(database, Arc::clone(&files), &Vec::from_iter(sources), false, watch)?;
        written += copy_indexes(database, &files, &mut publication, watch)?;
        publication.time_ms = now_ms();
        let (replaced_ms, retired) =
            earlier.map(|earlier| (earlier.time_ms, earlier.retired)).unwrap_or_default();
        let retention_ms = if is_shared { u64::MAX } else { chosen.lifecycle.retention_ms };
        let expired = retire(target, &mut publication, &retired, retention_ms)?;
        watch.cancel.check()?;
        owner::note(database, target, [publication.time_ms, replaced_ms], is_shared)?;
        target.put(MANIFEST, publication.to_bytes())?;
        warnings.extend(target.delete(&expired).err().map(|error| format!("replaced packs stay: {error}")));
        warnings.extend(
            (!expired.is_empty() && target.keeps_versions()).then(|| versions_warning(target.address())),
        );
        warnings.extend(offline_warning(target, "a query"));
        let (tables, views) = (chosen.tables.len(), chosen.views.len());
        let bytes = publication.all_packs().map(|pack| pack.bytes).sum();
        Ok(Warned::new(Published { tables, views, bytes, written }, warnings))
    })
}

/// Returns a catalog with nothing of another but its tables, views and indexes, and the number of its database.
pub(crate) fn only_objects(chosen: &Catalog) -> Catalog {
    let mut own =
        Catalog { tables: chosen.tables.clone(), views: chosen.views.clone(), ..Catalog::default() };
    let sources = chosen.tables.iter().flat_map(|table| &table.sources);
    own.indexes =
        Arc::new(sources.filter_map(|source| Some((source.id, *chosen.indexes.get(&source.id)?))).collect());
    own.lifecycle.database = chosen.lifecycle.database;
    own.lifecycle.value_indexes = chosen.value_indexes().map(|(_, index)| index.clone()).collect();
    own
}

/// Reads the publication that a target has. A file of that name which is none is not replaced.
fn earlier(target: &Target) -> Result<Option<Publication>, LoadError> {
    match target.decode(MANIFEST, Publication::from_bytes) {
        Ok(earlier) => Ok(Some(earlier)),
        Err(error) if is_absent(&error) => Ok(None),
        Err(error @ StorageError::Corrupt { .. }) => {
            Err(LoadError::refused(format!("{error}; delete this file to publish in its place")))
        }
        Err(error) => Err(error.into()),
    }
}

/// Writes the complete indexes of values, and lists them in the publication; returns the bytes written.
fn copy_indexes(
    database: &Database,
    files: &Arc<PackFiles>,
    Publication { catalog, indexes, .. }: &mut Publication,
    watch: Watch<'_>,
) -> Result<u64, LoadError> {
    let mut written = 0;
    for (table, index) in catalog.value_indexes() {
        for source in &table.sources {
            let (root, mut writer) = (index.root_key(source.id), PackWriter::new(Arc::clone(files), false));
            // The root comes first, and is written last.
            let mut values = values_with_prefix(database, root.clone()).peekable();
            let is_complete =
                values.peek().is_some_and(|first| first.as_ref().map_or(true, |(key, _)| *key == root));
            let Some(number) = IndexKey::parse(&root).filter(|_| is_complete).map(|key| key.index) else {
                continue;
            };
            for found in values {
                let (key, value) = found?;
                watch.cancel.check()?;
                IndexKey::parse(&key)
                    .and_then(IndexKey::packed)
                    .map_or(Ok(()), |key| writer.push(key, value))?;
            }
            let (packs, bytes) = writer.finish()?;
            indexes.entry(source.id).or_default().insert(number, packs);
            written += bytes;
        }
    }
    Ok(written)
}

/// Notes the packs that a publication does not need, which its readers may still read; returns the files to delete.
fn retire(
    target: &Target,
    publication: &mut Publication,
    earlier: &BTreeMap<String, u64>,
    retention_ms: u64,
) -> Result<Vec<String>, LoadError> {
    let mut needed: HashSet<String> = publication.all_packs().map(PackSummary::name).collect();
    let mut expired = Vec::new();
    for file in target.list(PACKS)? {
        let (PACKS, name) = split(&file.name) else { continue };
        let since_ms = earlier.get(name).copied().unwrap_or(publication.time_ms);
        let is_unused = PackSummary::is_name(name) && !needed.remove(name);
        if is_draft(name) || is_unused && since_ms.saturating_add(retention_ms) <= publication.time_ms {
            expired.push(file.name);
        } else if is_unused {
            publication.retired.insert(name.to_owned(), since_ms);
        }
    }
    match needed.is_empty() {
        true => Ok(expired),
        false => Err(LoadError::refused("files were deleted from the target meanwhile; publish again")),
    }
}
