//! Another data directory as an attached location.

use std::{
    collections::BTreeSet,
    fs::{File, Metadata},
    os::unix::fs::MetadataExt as _,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use genomdb_layout::{
    catalog::{Attachment, Catalog},
    key::SourceId,
};
use genomdb_storage::{Config, Storage, StorageError};
use parking_lot::RwLock;

use super::files;
use crate::{
    Database, LoadError, TieredStorage,
    catalog::{attachments::Location, read_catalog},
    mounts::{self, Mounts, Origin},
};

/// The memory for pages of another data directory.
const CACHE_BYTES: u64 = 16 << 20;
const STATE: &str = "state/0.redb";

/// An open data directory. Dropping it unmounts its sources, and so closes its files.
#[derive(Debug)]
pub(super) struct Directory {
    address: String,
    database: Database,
    /// The state file that the address led to. While it is open, no other file gets its inode.
    state: File,
    /// Tells its sources from those of all other openings: copies of a database give one number to different sources.
    opening: u64,
    /// Its last catalog, and the same with mounted sources.
    seen: Option<[Arc<Catalog>; 2]>,
    mounts: Arc<RwLock<Mounts>>,
    mounted: BTreeSet<SourceId>,
}

impl Directory {
    /// Opens a data directory to read it; an encrypted one with the keys of the reader.
    pub(super) fn open(own: &TieredStorage, address: &str) -> Result<Self, StorageError> {
        static OPENINGS: AtomicU64 = AtomicU64::new(0);
        let directory = Path::new(address);
        let failed = |name: &str, source: std::io::Error| StorageError::Io {
            operation: "open",
            path: directory.join(name),
            source: source.into(),
        };
        for name in ["FORMAT", "LOCK", "NODE", "wal"] {
            files::within(directory, name).map_err(|source| failed(name, source))?;
        }
        // Opened before the store, so that a replacement between the two is noticed at the next read.
        let state = files::open_within(directory, STATE).map_err(|source| failed(STATE, source))?;
        let config = Config { cache_bytes: CACHE_BYTES, ..Config::default() };
        let config = match own.config().disk.keys().filter(|_| directory.join("KEYS").is_file()) {
            Some(keys) => config.with_encryption(keys.clone()),
            None => config,
        };
        Ok(Self {
            address: address.to_owned(),
            database: Database::unchecked(Storage::share_read_only(directory, config)?),
            state,
            opening: OPENINGS.fetch_add(1, Ordering::Relaxed),
            seen: None,
            mounts: Arc::clone(&own.mounts),
            mounted: BTreeSet::new(),
        })
    }
}

impl Location for Directory {
    /// Whether the directory was deleted, moved or built again. The store itself watches only the files that it has open.
    fn is_replaced(&self) -> bool {
        let inode = |file: Metadata| (file.dev(), file.ino());
        let present = Path::new(&self.address).join(STATE).metadata().map(inode).ok();
        present.is_none() || present != self.state.metadata().map(inode).ok()
    }

    fn read(&mut self, own: &TieredStorage, _: bool) -> Result<Arc<Catalog>, LoadError> {
        let (address, catalog) = (&self.address, read_catalog(&self.database)?);
        if let Some([_, mounted]) = self.seen.as_ref().filter(|[known, _]| Arc::ptr_eq(known, &catalog)) {
            return Ok(Arc::clone(mounted));
        }
        if catalog.tables.len() > Attachment::TABLES_MAX {
            return Err(LoadError::refused(format!("{address} has too many tables")));
        }
        let mounted = Arc::new(mounts::mount(&own.mounts, address, &catalog, |table, source| {
            let origin = Origin::Directory {
                address: address.clone(),
                storage: self.database.storage().clone(),
                table,
                source: source.id,
            };
            // The files may also be overwritten in place.
            let numbers =
                [self.opening, catalog.lifecycle.database, source.loaded_at_ms, source.records, source.bytes];
            (numbers.into_iter().map(u128::from).chain([source.checksum]).collect(), origin)
        }));
        self.mounted.extend(mounted.tables.iter().flat_map(|table| &table.sources).map(|source| source.id));
        self.seen = Some([catalog, Arc::clone(&mounted)]);
        Ok(mounted)
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        self.mounts.write().unmount(&self.mounted);
    }
}
