//! Looking at a directory in which nothing may be changed, also while another process has it open.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use super::{Opened, has_all_alone, log_options, replay};
use crate::{
    clock::ClusterClock,
    config::Config,
    data_directory::DataDirectory,
    disk::{ReadOnlyDisk, with_keys},
    error::StorageError,
    health::Health,
    log::Log,
    node::NodeIdentity,
    state::{Phase, Store},
};

impl Opened {
    /// Returns the state of a locked directory with all entries of its log, committed or not. Applies them in memory.
    pub(crate) fn survivor(directory: &DataDirectory, config: &Config) -> Result<Arc<Store>, StorageError> {
        let disk = with_keys(Arc::new(ReadOnlyDisk), config.disk.keys().cloned());
        let config = Config { disk: disk.clone(), ..config.clone() };
        let store = Store::open(directory.state(), disk, config.cache_bytes)?;
        let store =
            store.ok_or_else(|| StorageError::corrupt(directory.state(), 0, "the file is missing"))?;
        let live = store.groups()?.into_iter().filter(|group| group.phase == Phase::Live);
        let applied = live.map(|group| (group.descriptor.id, group.applied)).collect();
        let (log, _worker) = Log::open(log_options(directory, &config), &applied)?;
        replay(&store, &log)?;
        Ok(Arc::new(store))
    }

    /// Returns the state of a directory as it is stored, and whether no process has the directory open: then the
    /// entries that a crash left in the log are applied, in memory. A process that has it open applies them
    /// before it lets others in.
    ///
    /// # Errors
    ///
    /// As [`Opened::open`]; also if another process changes the directory at the same time.
    pub(crate) fn look(path: &Path, config: &Config) -> Result<(Arc<Store>, bool), StorageError> {
        let disk = with_keys(Arc::new(ReadOnlyDisk), config.disk.keys().cloned());
        let config = Config { disk: disk.clone(), ..config.clone() };
        let (directory, is_free) = DataDirectory::look(path, disk.as_ref())?;
        let missing = |file: &str| StorageError::corrupt(path.join(file), 0, "the file is missing");
        let identity = NodeIdentity::read(path, &ReadOnlyDisk)?.ok_or_else(|| missing("NODE"))?;
        let store = Store::open(directory.state(), disk.clone(), config.cache_bytes)?;
        let store = Arc::new(store.ok_or_else(|| missing("state"))?);
        if store.old_format()?.is_some() {
            let reason = "an older version wrote the folder: whoever may write to it has to open it once";
            return Err(StorageError::Refused { reason: reason.into() });
        }
        let member = || StorageError::Member { path: path.to_owned(), node: identity.node };
        if !has_all_alone(&store, identity.node)? {
            return Err(member());
        }
        if is_free {
            let applied: BTreeMap<_, _> =
                store.groups()?.iter().map(|group| (group.descriptor.id, group.applied)).collect();
            let (log, log_worker) = Log::open(log_options(&directory, &config), &applied)?;
            let health = Arc::new(Health::new(path.to_owned(), disk, 0));
            let clock = Arc::new(ClusterClock::for_node(Arc::clone(&config.clock)));
            let store = Arc::clone(&store);
            let opened = Self { identity, config, clock, store, log, health, log_worker, directory };
            if !opened.is_alone()? {
                return Err(member());
            }
            opened.replay()?;
        }
        Ok((store, is_free))
    }
}
