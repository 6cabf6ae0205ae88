//! The configuration of a node; each part is defined by the crate that uses it.

use std::{collections::BTreeMap, path::PathBuf};

use crate::{AdmissionConfig, cgroup_memory_bytes, usable_memory_bytes};

/// The configuration of a node.
///
/// By default, a query may use a quarter of the memory of the machine or the cgroup, or 2 GiB if that is more.
///
/// In a cgroup with a memory limit, the defaults leave 256 MiB for buffers. Of the rest, they give a query at most
/// half, a load a quarter, and each cache a sixteenth.
#[derive(Clone, Debug)]
pub struct Config {
    /// The settings of the store.
    pub storage: genomdb_storage::Config,
    /// The settings of queries.
    pub executor: genomdb_executor::Config,
    /// The settings of loads; the directory in which a sort spills is always within the data directory.
    pub loader: genomdb_loader::Config,
    /// Directories of the server, and addresses of others, from which clients may load and query files.
    ///
    /// Default: none.
    pub load_folders: Vec<PathBuf>,
    /// The limits on queries that run and wait.
    pub admission: AdmissionConfig,
    /// Settings that sessions begin with, by name, as `SET` takes them, such as `query.timeout`.
    ///
    /// Default: none. Users who are not admins can narrow these limits, not widen them.
    pub settings: BTreeMap<String, String>,
    /// The same settings for single users, by user name.
    ///
    /// Default: none.
    pub users: BTreeMap<String, BTreeMap<String, String>>,
}

impl Default for Config {
    fn default() -> Self {
        let size = |bytes: Option<u64>| bytes.and_then(|bytes| usize::try_from(bytes).ok());
        Self::within(
            size(usable_memory_bytes()).unwrap_or(0),
            size(cgroup_memory_bytes()).unwrap_or(usize::MAX),
        )
    }
}

impl Config {
    fn within(usable_bytes: usize, limit_bytes: usize) -> Self {
        const MIB: usize = 1 << 20;
        const BYTES_MIN: usize = 16 << 20;
        /// Memory that no limit counts: buffers of files, and free pages of the allocator.
        const UNCOUNTED_BYTES: usize = 256 << 20;
        let memory_bytes = limit_bytes.saturating_sub(UNCOUNTED_BYTES);
        let (mut storage, mut executor, mut loader): (
            genomdb_storage::Config,
            genomdb_executor::Config,
            genomdb_loader::Config,
        ) = Default::default();
        executor.query_memory_bytes_max = executor.query_memory_bytes_max.max(usable_bytes / 4 / MIB * MIB);
        for (bytes, share) in [
            (&mut executor.query_memory_bytes_max, 2),
            (&mut loader.memory_bytes, 4),
            (&mut executor.index_cache_bytes_max, 16),
            (&mut executor.column_cache_bytes_max, 16),
        ] {
            *bytes = (memory_bytes / share).max(BYTES_MIN).min(*bytes);
        }
        storage.cache_bytes = storage.cache_bytes.min((memory_bytes / 16).max(BYTES_MIN) as u64);
        let (load_folders, admission, settings, users) = Default::default();
        Self { storage, executor, loader, load_folders, admission, settings, users }
    }
}

#[cfg(test)]
mod tests {
    use super::Config;

    #[test]
    fn the_defaults_fit_a_memory_limit() {
        let bytes = |config: Config| (config.executor.query_memory_bytes_max, config.loader.memory_bytes);
        assert_eq!(bytes(Config::within(1 << 30, 1 << 30)), (384 << 20, 192 << 20));
        assert_eq!(bytes(Config::within(200 << 20, 200 << 20)), (16 << 20, 16 << 20));
        assert_eq!(bytes(Config::within(4 << 30, usize::MAX)), (2 << 30, 512 << 20));
        assert_eq!(bytes(Config::within((64 << 30) + 4096, usize::MAX)), (16 << 30, 512 << 20));
        assert_eq!(bytes(Config::within(32 << 30, 32 << 30)), (8 << 30, 512 << 20));
    }
}
