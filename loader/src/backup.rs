//! Backups: one catalog version with its snapshots, the packs of their sources, and the key-value data.
//!
//! ```text
//! backups/<name>          the catalogs and the list of their packs, written last
//! packs/<content>.pack    shared by all backups that have this content
//! sources/<identity>/     the packs of backups before layout 14, which later ones use where they are
//! items/<checksum>        tokens, the keys of clients, the audit log, erasures, origins of tables, targets of publications
//! keys/<id>               the key of all files, if they are encrypted
//! locks/                  keep a prune and a backup apart
//! ```

pub(crate) mod contents;
mod inspect;
mod items;
mod key;
mod lock;
mod names;
mod owner;
mod prune;
pub(crate) mod publish;
mod restore;
pub mod targets;

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread,
};

use genomdb_layout::{
    catalog::Catalog,
    erasure::BackupTarget,
    key::SourceId,
    pack::{Backup, BackupLineage, BackupManifest, PackManifest},
};
use parking_lot::Mutex;

use self::{contents::Packed, targets::address_of};
use crate::{
    CancelToken, Database, LoadError, Target, Warned,
    archives::{all_archives, owner::writer},
    catalog::names::is_staging,
    clock::now_ms,
    history::read_snapshot,
    location,
    packs::{
        PackFiles, PackWriter,
        markers::{exposure, has_publication},
    },
};

pub use contents::forget_packs;
pub use inspect::{BackupInfo, check_backups, list_backups};
pub use names::has_backups;
pub use prune::{Pruned, prune_backups, prune_backups_with};
pub use publish::{Published, nested_targets, publish, take_over_publication};
pub use restore::{RestoreRequest, learn_from_target, restore_for_erasures};

/// The sources that are copied or checked at the same time.
const THREADS: usize = 4;

/// The observer of a long copy.
#[derive(Clone, Copy)]
pub struct Watch<'a> {
    /// Gets the bytes of table data that are done, and those of all.
    pub progress: &'a (dyn Fn(u64, u64) + Sync),
    /// Stops the copy.
    pub cancel: &'a CancelToken,
}

/// Counts the bytes of a copy.
pub(crate) struct Meter<'a> {
    watch: Watch<'a>,
    done: AtomicU64,
    total: u64,
}

impl<'a> Meter<'a> {
    pub(crate) const fn new(watch: Watch<'a>, total: u64) -> Self {
        Self { watch, done: AtomicU64::new(0), total }
    }

    pub(crate) fn add(&self, bytes: u64) -> Result<(), LoadError> {
        (self.watch.progress)(
            (self.done.fetch_add(bytes, Ordering::Relaxed) + bytes).min(self.total),
            self.total,
        );
        self.watch.cancel.check()
    }
}

/// The name and the options of a backup.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct BackupRequest {
    /// The name, which sorts after those of earlier backups. A time that does not gets a number after the newest.
    pub name: String,
    /// Whether every pack is read back, and damaged ones are written again.
    pub verifies: bool,
    /// Whether the backup declares that no other directory needs the earlier ones.
    pub takes_over: bool,
}

/// Writes a backup; returns it with the bytes that the target lacked. Blocks.
///
/// # Errors
///
/// If the storage or the target fails, or the target is another database's. Earlier backups are unharmed, and the next
/// call does not send the finished packs again.
pub fn backup_with(
    database: &Database,
    target: &Arc<Target>,
    request: &BackupRequest,
    watch: Watch<'_>,
) -> Result<Warned<(BackupInfo, u64)>, LoadError> {
    database.expect_directory()?;
    let target = &target.for_store(database);
    // An earlier release has written backups beside a publication, and these must go on.
    let exposure = has_publication(target)?.then(|| exposure(target.address(), "backups"));
    if let Some(reason) = exposure.as_ref().filter(|_| !has_backups(target).unwrap_or(true)) {
        return Err(LoadError::refused(reason));
    }
    lock::holding(target, lock::BACKUP, || {
        key::claim(target)?;
        targets::note_target(database, target, BackupTarget::stored_key)?;
        let time_ms = now_ms();
        let (_pin, catalog) = database.pin_newest()?;
        let earlier = names::list(target)?;
        let name = names::after(&earlier, &request.name);
        let standing = owner::lineage(database, target, &earlier, request.takes_over)?;
        let mut backup = Backup::new(BackupManifest {
            time_ms,
            catalog: Catalog::clone(&catalog),
            item_files: Vec::new(),
        });
        let snapshots = catalog.lifecycle.snapshots.iter().map(|snapshot| read_snapshot(database, snapshot));
        backup.snapshots = snapshots.collect::<Result<_, _>>()?;
        let written = copy(database, target, &mut backup, request.verifies, watch)?;
        // Another directory may have written meanwhile.
        let now = names::list(target)?;
        backup.standing =
            match now.last().map(|newest| &newest.name) == earlier.last().map(|newest| &newest.name) {
                true => standing,
                false => owner::lineage(database, target, &now, request.takes_over)?,
            };
        let mut warnings = Vec::from_iter(exposure);
        if backup.standing == BackupLineage::Shared {
            warnings.push(owner::warning(target));
            warnings.extend(owner::carry_erasures(database, target, &mut backup));
        }
        (backup.name, backup.location) = (Some(name.clone()), location::current(database));
        (backup.writer, backup.archives) = (writer(database)?, all_archives(database)?.into_iter().collect());
        backup
            .archives
            .retain(|source, entry| entry.state.needs_packs() && backup.packs.contains_key(source));
        owner::note(database, &name, backup.standing == BackupLineage::Shared)?;
        target.put(&names::file(&name), backup.to_bytes())?;
        warnings.extend(nested_targets(database, |address| address == address_of(target))?);
        if let Some(table) = catalog.tables.iter().find(|table| is_staging(table)) {
            warnings.push(format!(
                "a restore is unfinished, so the backup has the partial table `{}`",
                table.name
            ));
        }
        warnings.extend(offline_warning(target, "a restore or a check"));
        Ok(Warned::new((BackupInfo::new(&name, &backup.manifest.catalog), written), warnings))
    })
}

/// Warns if a target has files that a `reader` cannot get at once.
fn offline_warning(target: &Target, reader: &str) -> Option<String> {
    let address = target.address();
    target.has_offline_files().then(|| {
        format!("{address} has files in an archive storage class; {reader} fails until they are retrieved")
    })
}

/// Writes the packs and the items that the target lacks, and lists all of them in the backup; returns the bytes written.
fn copy(
    database: &Database,
    target: &Arc<Target>,
    backup: &mut Backup,
    verifies: bool,
    watch: Watch<'_>,
) -> Result<u64, LoadError> {
    let sources = Vec::from_iter(
        contents::sources(backup).into_iter().map(|(table, source)| Packed::whole(table, source)),
    );
    let written;
    (backup.packs, written) = Copy::all(database, contents::pack_files(target)?, &sources, verifies, watch)?;
    let item_bytes;
    (backup.manifest.item_files, item_bytes) = items::save(database, target, verifies, watch.cancel)?;
    // If this process was stopped for long, a prune may have taken its lock for dead.
    let (files, items) = (contents::pack_files(target)?, items::present(target)?);
    if !backup.packs.values().all(|packs| files.lists(packs))
        || !backup.manifest.item_files.iter().all(|file| items.contains(&items::name(*file)))
    {
        return Err(LoadError::refused("files were deleted from the target during the backup; run it again"));
    }
    Ok(written + item_bytes)
}

struct Copy<'a> {
    database: &'a Database,
    files: Arc<PackFiles>,
    verifies: bool,
    meter: Meter<'a>,
}

impl Copy<'_> {
    /// Copies the sources that a target lacks; returns the packs of all, and the bytes written.
    fn all(
        database: &Database,
        files: Arc<PackFiles>,
        sources: &[Packed<'_>],
        verifies: bool,
        watch: Watch<'_>,
    ) -> Result<(BTreeMap<SourceId, PackManifest>, u64), LoadError> {
        let meter = Meter::new(watch, sources.iter().map(|own| own.source.bytes).sum());
        let copy = Copy { database, files, verifies, meter };
        let noted = Vec::from_iter(sources.iter().zip(contents::noted(database, sources)?));
        let copied = each(&noted, |(own, noted)| Ok((own.source.id, copy.source(**own, noted.as_ref())?)))?;
        let written = copied.iter().map(|(_, (_, written))| written).sum();
        Ok((copied.into_iter().map(|(source, (packs, _))| (source, packs)).collect(), written))
    }

    /// Copies a source unless the target has it; returns its packs, and the bytes written.
    fn source(
        &self,
        own: Packed<'_>,
        noted: Option<&PackManifest>,
    ) -> Result<(PackManifest, u64), LoadError> {
        if let Some(packs) = noted
            && packs.0.iter().all(|pack| self.files.has(pack, self.verifies))
        {
            return self.meter.add(own.source.bytes).map(|()| (packs.clone(), 0));
        }
        let mut writer = PackWriter::new(Arc::clone(&self.files), self.verifies);
        own.each_value(self.database, &mut |key, value| {
            self.meter.add(value.len() as u64)?;
            Ok(writer.push(key, value)?)
        })?;
        let (packs, written) = writer.finish()?;
        own.note(self.database, &packs);
        Ok((packs, written))
    }
}

/// Runs a function for each item on several threads, until the first error; the results come in any order.
fn each<I: Sync, T: Send>(
    items: &[I],
    run: impl Fn(&I) -> Result<T, LoadError> + Sync,
) -> Result<Vec<T>, LoadError> {
    let (queue, results) = (Mutex::new(items.iter()), Mutex::new(Vec::new()));
    let next = || queue.lock().next();
    thread::scope(|scope| {
        for _ in 0..THREADS {
            scope.spawn(|| {
                while let Some(result) = next().map(&run) {
                    if result.is_err() {
                        *queue.lock() = [].iter();
                    }
                    results.lock().push(result);
                }
            });
        }
    });
    results.into_inner().into_iter().collect()
}
