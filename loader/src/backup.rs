//! Backups: one catalog version, the packs of its sources, and the key-value data.
//!
//! ```text
//! backups/<name>               the manifest, written last
//! sources/<identity>/…pack     shared by all backups that have the source
//! sources/<identity>/manifest  written when all packs of the source are there
//! items/<checksum>             tokens and the keys of clients
//! keys/<id>                    the key of all files, if they are encrypted
//! locks/                       keep a prune and a backup apart
//! ```

mod inspect;
mod items;
mod key;
mod lock;
mod restore;

use std::{
    collections::{HashMap, HashSet},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread,
};

use genomdb_layout::{
    catalog::{Catalog, SourceSummary, TableEntry},
    pack::{BackupManifest, PackManifest, source_identity},
};
use genomdb_storage::{Storage, StorageError};
pub use inspect::{BackupInfo, Pruned, check_backups, list_backups, prune_backups};
use parking_lot::Mutex;
pub use restore::{RestoreRequest, restore};

use crate::{
    CancelToken, LoadError, Target, VersionPin,
    packs::{PackFolder, PackWriter},
    publish::now_ms,
    stored::Stored,
};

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
struct Meter<'a> {
    watch: Watch<'a>,
    done: AtomicU64,
    total: u64,
}

impl<'a> Meter<'a> {
    const fn new(watch: Watch<'a>, total: u64) -> Self {
        Self { watch, done: AtomicU64::new(0), total }
    }

    fn add(&self, bytes: u64) -> Result<(), LoadError> {
        (self.watch.progress)(
            (self.done.fetch_add(bytes, Ordering::Relaxed) + bytes).min(self.total),
            self.total,
        );
        self.watch.cancel.check()
    }
}

/// Writes a backup under a name that sorts behind those of earlier ones; returns it with the bytes that the target
/// lacked. With `verifies`, every pack is read back, and damaged ones are written again. Blocks.
///
/// # Errors
///
/// If the storage or the target fails. Earlier backups are unharmed, and the next call does not send the finished packs
/// again.
pub fn backup(
    storage: &Storage,
    target: &Arc<Target>,
    (name, verifies): (&str, bool),
    watch: Watch<'_>,
) -> Result<(BackupInfo, u64), LoadError> {
    storage.expect_folder()?;
    let target = &target.for_store(storage);
    lock::holding(target, lock::BACKUP, || {
        key::claim(target)?;
        let time_ms = now_ms();
        let (_pin, catalog) = VersionPin::newest(storage)?;
        inspect::check_owner(target, &catalog)?;
        let files = || {
            Ok::<_, StorageError>(
                target.list("sources")?.into_iter().map(|file| (file.name, file.bytes)).collect(),
            )
        };
        let sources = sources(&catalog);
        let meter = Meter::new(watch, sources.iter().map(|(_, source)| source.bytes).sum());
        let copy = Copy { storage, target, present: files()?, verifies, meter };
        let written: u64 = each(&sources, |(table, source)| copy.source(table, source))?.into_iter().sum();
        let (item_files, item_bytes) = items::save(storage, target, verifies, watch.cancel)?;
        // If this process was stopped for long, a prune may have taken its lock for dead.
        let (present, items): (HashMap<_, _>, HashSet<_>) = (files()?, items::present(target)?);
        if !sources
            .iter()
            .all(|(table, source)| present.contains_key(&manifest_name(&folder_of(target, table, source))))
            || !item_files.iter().all(|file| items.contains(&items::name(*file)))
        {
            return Err(LoadError::refused(
                "files were deleted from the target during the backup; run it again",
            ));
        }
        let manifest = BackupManifest { time_ms, catalog: Catalog::clone(&catalog), item_files };
        target.put(&format!("backups/{name}"), manifest.to_bytes())?;
        Ok((BackupInfo::of(name, &manifest), written + item_bytes))
    })
}

struct Copy<'a> {
    storage: &'a Storage,
    target: &'a Arc<Target>,
    /// The sizes of the files of sources in the target.
    present: HashMap<String, u64>,
    verifies: bool,
    meter: Meter<'a>,
}

impl Copy<'_> {
    /// Copies a source unless the target has it; returns the bytes written.
    fn source(&self, table: &TableEntry, source: &SourceSummary) -> Result<u64, LoadError> {
        let folder = folder_of(self.target, table, source);
        let is_whole = |pack| {
            self.present.get(&folder.name_of(pack)) == Some(&self.target.stored_bytes(pack.bytes))
                && (!self.verifies || folder.check(pack).is_ok())
        };
        let known =
            self.present.contains_key(&manifest_name(&folder)).then(|| read_packs(&folder).ok()).flatten();
        if known.as_ref().is_some_and(|packs| packs.0.iter().all(is_whole)) {
            return self.meter.add(source.bytes).map(|()| 0);
        }
        let mut writer = PackWriter::begin(folder.clone(), self.verifies)?;
        let stored = Stored { storage: self.storage.clone(), table: table.id, source: source.id };
        let mut push = |key, value: bytes::Bytes| {
            self.meter.add(value.len() as u64)?;
            Ok(writer.push(key, value)?)
        };
        stored.copy_blocks(table.kind, source, &mut push)?;
        stored.copy_index(table.kind, source, &mut push)?;
        let (manifest, written) = writer.finish()?;
        self.target.put(&manifest_name(&folder), manifest.to_bytes())?;
        Ok(written)
    }
}

fn sources(catalog: &Catalog) -> Vec<(&TableEntry, &SourceSummary)> {
    catalog
        .tables
        .iter()
        .flat_map(|table| table.sources.iter().map(move |source| (&**table, source)))
        .collect()
}

fn folder_of(target: &Arc<Target>, table: &TableEntry, source: &SourceSummary) -> PackFolder {
    PackFolder {
        target: Arc::clone(target),
        path: format!("sources/{:032x}", source_identity(table, source)),
    }
}

fn manifest_name(folder: &PackFolder) -> String {
    format!("{}/manifest", folder.path)
}

fn read_packs(folder: &PackFolder) -> Result<PackManifest, StorageError> {
    folder.target.decode(&manifest_name(folder), PackManifest::from_bytes)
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
