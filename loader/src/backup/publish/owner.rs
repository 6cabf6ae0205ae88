//! A location has one publisher, and no backups or archives, which its readers must not get.

use std::path::Path;

use genomdb_layout::{
    catalog::Catalog,
    pack::{Publication, Publisher},
};
use genomdb_storage::{StorageError, WriteBatch};

use super::earlier;
use crate::{
    Database, LoadError, Target,
    archives::marker::is_archive,
    backup::targets::{address_of, archive_uses, backup_targets, publication_targets},
    catalog::latest_catalog,
    has_backups, location,
    packs::markers::{MANIFEST, has_publication},
};

/// Warns of each publication of the database that has a target of backups or archives in a directory below it. Blocks.
///
/// # Errors
///
/// If the storage fails.
#[doc(hidden)]
pub fn nested_targets(
    database: &Database,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<Vec<String>, LoadError> {
    let (publications, mut warnings) = (publication_targets(database)?, Vec::new());
    if publications.is_empty() {
        return Ok(warnings);
    }
    let backups = backup_targets(database)?.into_iter().map(|target| (target.address, "the backups"));
    let archives = archive_uses(database, false)?.into_keys().map(|address| (address, "the archive"));
    let directory = location::current(database).map(|own| (own.path, "the data directory"));
    for (inner, content) in backups.chain(archives).chain(directory) {
        let outer = publications.iter().map(|own| &own.address);
        let outer = outer
            .filter(|outer| Path::new(&inner).starts_with(outer) && (is_wanted(outer) || is_wanted(&inner)));
        warnings
            .extend(outer.map(|outer| {
                format!("readers of the publication {outer} may also get {content} in {inner}")
            }));
    }
    Ok(warnings)
}

/// Refuses a target with another kind of content.
pub(super) fn check_content(target: &Target) -> Result<(), LoadError> {
    let content = match () {
        () if has_backups(target)? => "backups",
        // An earlier release has published beside archives, and that must go on.
        () if is_archive(target)? && !has_publication(target)? => "an archive",
        () => return Ok(()),
    };
    let address = target.address();
    Err(LoadError::refused(format!(
        "{address} has {content}, which its readers must not get; use another directory"
    )))
}

/// Tells whether another copy of the database publishes to a target too. Refuses the publication of another database.
pub(super) fn is_shared(
    database: &Database,
    target: &Target,
    (earlier, own): (Option<&Publication>, &Catalog),
) -> Result<bool, LoadError> {
    let Some(earlier) = earlier else { return Ok(false) };
    if ![0, own.lifecycle.database].contains(&earlier.catalog.lifecycle.database) {
        let address = target.address();
        return Err(LoadError::refused(format!(
            "{address} has the publication of another database; use another target, or replace it after `genomdb take-over \
             {address}`"
        )));
    }
    // Earlier releases noted nothing, and a read-only directory cannot.
    let Some(noted) = database.block_on(database.get(Publisher::key(&address_of(target))))? else {
        return Ok(false);
    };
    let noted = Publisher::from_bytes(&noted)?;
    let is_here = |then| location::current(database).is_some_and(|now| now.is_same_directory(then));
    let has_rival = noted
        .location
        .as_ref()
        .is_some_and(|then| !is_here(then) && location::exists(database, then) == Some(true));
    Ok(noted.is_shared || has_rival || !noted.times_ms.contains(&earlier.time_ms))
}

/// Notes that the database is about to replace a publication by another.
pub(super) fn note(
    database: &Database,
    target: &Target,
    times_ms: [u64; 2],
    is_shared: bool,
) -> Result<(), StorageError> {
    let (note, mut batch) =
        (Publisher { times_ms, location: location::current(database), is_shared }, WriteBatch::new());
    batch.put(Publisher::key(&address_of(target)), note.to_bytes()).for_deleting();
    database.write_blocking(batch)
}

pub(super) fn warning(target: &Target) -> String {
    let address = target.address();
    format!(
        "two copies of this database have published to {address}, so replaced packs stay there; give one of them another \
         target, and run `genomdb take-over {address}` on the other"
    )
}

/// Makes the database the only publisher of a target; returns false if that has no publication. Blocks.
///
/// # Errors
///
/// If the storage or the target fails.
#[doc(hidden)]
pub fn take_over_publication(database: &Database, target: &Target) -> Result<bool, LoadError> {
    if !has_publication(target)? {
        return Ok(false);
    }
    let target = &target.with_keys(None);
    super::lock::holding(target, super::lock::PUBLISH, || {
        let Some(mut publication) = earlier(target)? else { return Ok(false) };
        note(database, target, [publication.time_ms; 2], false)?;
        let own = latest_catalog(database).catalog.lifecycle.database;
        if std::mem::replace(&mut publication.catalog.lifecycle.database, own) != own {
            target.put(MANIFEST, publication.to_bytes())?;
        }
        Ok(true)
    })
}
