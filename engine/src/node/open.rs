//! Opens a node: on a data directory, as a client of a cluster, or within one.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use genomdb_executor::Executor;
use genomdb_loader::{Database, TieredStorage};
use genomdb_storage::{ClusterNode, ClusterTls, Freshness, Storage};

use super::{
    INGESTS_MAX, LOADS_MAX, Node,
    data_directory::{self, check_data_directory},
    turns::Turns,
};
use crate::{
    Accounts, Config, OpenError,
    catalog::{CatalogStore, check_views},
    distributed::{Peers, check_nodes},
    files::{DataFiles, lines_of, open_bucket, open_location, packed_lines_of, sites_of},
    queries::{Queries, admission::Admission, quota::Ledger},
    runtime::heavy::HeavyThreads,
    temporary::Budget,
};

fn with_settings(executor: Executor, settings: &BTreeMap<String, String>) -> Result<Executor, OpenError> {
    let set = |executor: Executor, (name, value): (&String, &String)| {
        genomdb_executor::ignored_setting(name, value).inspect(|warning| tracing::warn!("{warning}"));
        executor.with_setting(name, value)
    };
    settings.iter().try_fold(executor, set).map_err(OpenError::Session)
}

/// Returns the directory for the packs of attachments, where a process has no data directory that it may write to.
fn cache_of_user() -> Option<PathBuf> {
    let folder = |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    Some(folder("XDG_CACHE_HOME").or_else(|| Some(folder("HOME")?.join(".cache")))?.join("genomdb"))
}

impl Node {
    /// Opens a data directory, creating it if there is none.
    ///
    /// # Errors
    ///
    /// If the directory cannot be used, is in use by another process, or was written by a later version.
    pub fn open(folder: &Path, config: &Config) -> Result<Self, OpenError> {
        check_data_directory(folder)?;
        let storage = Storage::open(folder, config.storage.clone())?;
        let mut loader = config.loader.clone();
        loader.spill_folder = folder.join("spill");
        Ok(Self::new(storage, Freshness::default(), loader, config)?.in_directory(folder))
    }

    /// Opens a data directory together with the other processes of its user on this machine: it does not matter
    /// which of them began, or ends. Nothing is written before a statement or a load writes, also not the directory.
    ///
    /// # Errors
    ///
    /// If the directory can neither be used nor read, or was written by a later version; or if the process that has
    /// it open does not respond.
    pub fn share(folder: &Path, config: &Config) -> Result<Self, OpenError> {
        /// The process that has the directory may be busy, and one that was stopped never responds.
        const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);
        check_data_directory(folder)?;
        let storage = Storage::share(folder, config.storage.clone())?;
        storage.wait_for_connection(CONNECT_TIMEOUT)?;
        let mut loader = config.loader.clone();
        loader.spill_folder = folder.join("spill");
        Ok(Self::new(storage, Freshness::default(), loader, config)?.in_directory(folder))
    }

    /// Opens a data directory to read it, as it was within the last second. Nothing is written there.
    ///
    /// # Errors
    ///
    /// If there is no such directory, it cannot be read, or it was written by a later version.
    pub fn share_read_only(folder: &Path, config: &Config) -> Result<Self, OpenError> {
        check_data_directory(folder)?;
        let storage = Storage::share_read_only(folder, config.storage.clone())?;
        Self::new(storage, Freshness::default(), config.loader.clone(), config)
    }

    /// Connects to a cluster through one of its nodes ("host:port"). The temporary files of a load go to the directory
    /// in [`Config::loader`].
    ///
    /// # Errors
    ///
    /// If no node responds within five seconds, or the session cannot be made.
    pub fn connect(addresses: &[String], config: &Config) -> Result<Self, OpenError> {
        Self::connect_with(addresses, config, None)
    }

    /// As [`Node::connect`], with the certificates that the nodes require.
    ///
    /// # Errors
    ///
    /// As [`Node::connect`].
    pub fn connect_with(
        addresses: &[String],
        config: &Config,
        tls: Option<ClusterTls>,
    ) -> Result<Self, OpenError> {
        /// A node that starts again is back by then; whoever mistyped an address need not wait longer.
        const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
        let storage = Storage::connect_with(addresses, config.storage.clone(), tls)?;
        storage.wait_for_connection(CONNECT_TIMEOUT)?;
        let peers = storage.admin().map(|admin| Arc::new(Peers::new(admin, None)));
        let node = Self { peers, ..Self::new(storage, Freshness::default(), config.loader.clone(), config)? };
        data_directory::collect_leftovers(&node.database);
        node.join_audit();
        Ok(node)
    }

    /// Runs statements in a process that is a node of a cluster.
    ///
    /// Scans read local replicas where there are any, with the freshness of their leaders. No request is sent yet,
    /// as the cluster may have no leader.
    ///
    /// # Errors
    ///
    /// If the session cannot be made.
    pub fn within(cluster: &ClusterNode, folder: &Path, config: &Config) -> Result<Self, OpenError> {
        let storage = cluster.storage();
        let mut loader = config.loader.clone();
        loader.spill_folder = folder.join("spill");
        let heavy = HeavyThreads::start(None).map_err(|error| OpenError::Session(error.into()))?;
        let peers = storage.admin().map(|admin| Arc::new(Peers::new(admin, Some(cluster.id()))));
        Ok(Self {
            heavy: Some(Arc::new(heavy)),
            peers,
            ..Self::new(storage, Freshness::LinearizableNearby, loader, config)?
        })
    }

    fn new(
        storage: Storage,
        scans: Freshness,
        loader: genomdb_loader::Config,
        config: &Config,
    ) -> Result<Self, OpenError> {
        let mut queries = config.executor.clone();
        // A query leaves nothing in a directory that is not there, or belongs to somebody else.
        let is_there = loader.spill_folder.parent().is_some_and(|data| data.try_exists().unwrap_or(false));
        let mut cache = None;
        if is_there && !storage.is_read_only() {
            queries.spill_folder.clone_from(&loader.spill_folder);
            // Only in a data directory does VACUUM find the cache.
            cache = (loader.spill_folder != config.loader.spill_folder)
                .then(|| loader.spill_folder.with_file_name("cache"));
        }
        let database = Database::new(storage, check_views, check_nodes);
        let has_directory = !database.is_read_only() && loader.spill_folder != config.loader.spill_folder;
        let own_cache = has_directory.then(|| loader.spill_folder.with_file_name("cache"));
        genomdb_loader::attached::configure_attachments(
            &database,
            open_location,
            own_cache.or_else(cache_of_user),
        );
        genomdb_loader::archives::configure_archives(&database, open_bucket, cache);
        let scanned = database.with_freshness(scans);
        let executor = Executor::new(scanned.storage().clone(), queries).map_err(OpenError::Session)?;
        let files = DataFiles::new(database.clone(), loader.clone());
        let executor = executor
            .with_linked_files(files.linked_tables())
            .with_lines(lines_of)
            .with_packed_lines(packed_lines_of)
            .with_sites(sites_of)
            .with_blocks(Arc::new(TieredStorage::clone(&scanned)));
        let executor = with_settings(executor, &config.settings)?;
        let users = config.users.iter().map(|(user, settings)| {
            Ok::<_, OpenError>((user.clone(), with_settings(executor.clone(), settings)?))
        });
        let users = users.collect::<Result<_, _>>()?;
        Ok(Self {
            catalogs: CatalogStore::new(database.clone()),
            upkeep: Arc::default(),
            locks: Arc::default(),
            joined: Arc::default(),
            quotas: Ledger::new(database.clone()),
            executor,
            loads: Arc::new(Turns::new(LOADS_MAX)),
            ingests: Arc::new(Turns::new(INGESTS_MAX)),
            load_folders: config.load_folders.clone(),
            files,
            queries: Queries::default(),
            accounts: Arc::new(Accounts::new(database.clone())),
            temporary_budget: Budget::pool(&config.executor),
            admission: Admission::new(config.admission.clone()),
            users,
            heavy: None,
            deep: Default::default(),
            peers: None,
            database,
            loader,
        })
    }
}
