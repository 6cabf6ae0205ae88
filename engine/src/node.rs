//! One node: a data directory that is open in this process, or a cluster that is reached from it, and what
//! runs statements there.

mod audit;
mod cluster_queries;
pub(crate) mod config;
pub(crate) mod data_directory;
mod locks;
mod login;
mod open;
pub(crate) mod revocation;
mod turns;
pub(crate) mod upkeep;

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
};

use genomdb_executor::Executor;
use genomdb_layout::catalog::{Catalog, SourceEntry, SourceSummary, TableEntry};
use genomdb_loader::{CancelToken, Database, Garbage, LoadError};
use genomdb_storage::{Storage, StorageError};
use tokio::sync::Semaphore;

use self::turns::{Turn, Turns};
use crate::{
    Accounts, Identity, OpenError, Pool, QueryError,
    catalog::{CatalogStore, attached::JoinedCatalog, retain},
    distributed::Peers,
    files::DataFiles,
    queries::{Queries, admission::Admission, quota::Ledger},
    runtime::{blocking::off_reactor, heavy::HeavyThreads},
};

/// How many loads may run at once; more wait.
const LOADS_MAX: u32 = 16;
/// How many ingests may run at once; one with more than a few rows also counts as a load.
const INGESTS_MAX: u32 = 64;

/// A data directory that is open in this process, or a way to a cluster.
///
/// # Examples
///
/// ```
/// # #[tokio::main(flavor = "multi_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use std::sync::Arc;
/// use futures::TryStreamExt;
/// use genomdb_engine::{StatementResult, Config, Node, Observer, Principal, Silent, Statement};
///
/// let directory = tempfile::tempdir()?;
/// let node = Node::open(directory.path(), &Config::default())?;
/// let observer: Arc<dyn Observer> = Arc::new(Silent);
/// let session = node.session(Principal::local());
/// let result = node.query(&session, &Statement::parse("SELECT 1 + 1 AS two")?, &observer).await?;
/// let StatementResult::Rows(rows) = result else { panic!("a SELECT returns rows") };
/// let batches: Vec<_> = rows.try_collect().await?;
/// assert_eq!(batches.iter().map(|batch| batch.num_rows()).sum::<usize>(), 1);
/// node.close().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct Node {
    database: Database,
    catalogs: CatalogStore,
    /// Shared with the node of each open transaction.
    pub(crate) upkeep: Arc<Upkeep>,
    pub(crate) locks: Arc<locks::Locks>,
    pub(crate) joined: Arc<parking_lot::Mutex<Option<JoinedCatalog>>>,
    pub(crate) quotas: Ledger,
    /// With the settings that sessions begin with.
    executor: Executor,
    loader: genomdb_loader::Config,
    loads: Arc<Turns>,
    ingests: Arc<Turns>,
    load_folders: Vec<PathBuf>,
    files: DataFiles,
    queries: Queries,
    pub(crate) accounts: Arc<Accounts>,
    pub(crate) temporary_budget: Pool,
    admission: Admission,
    /// The executors of users with settings of their own.
    users: BTreeMap<String, Executor>,
    /// Only where several people query at once.
    heavy: Option<Arc<HeavyThreads>>,
    /// Started by the first query that needs large stacks.
    deep: Arc<std::sync::OnceLock<HeavyThreads>>,
    /// Only in a cluster.
    peers: Option<Arc<Peers>>,
}

/// The state of a node's background work.
#[derive(Debug)]
pub(crate) struct Upkeep {
    /// Ends the periodic work, which may be long.
    pub(crate) cancel: CancelToken,
    pub(crate) compacting: Arc<Semaphore>,
}

impl Default for Upkeep {
    fn default() -> Self {
        Self { cancel: CancelToken::new(), compacting: Arc::new(Semaphore::new(1)) }
    }
}

impl Node {
    /// Returns the same node with another handle of its database.
    pub(crate) fn with_database(&self, database: Database) -> Self {
        Self {
            catalogs: CatalogStore::new(database.clone()),
            database,
            upkeep: Arc::clone(&self.upkeep),
            locks: Arc::clone(&self.locks),
            joined: Arc::clone(&self.joined),
            quotas: self.quotas.clone(),
            loads: Arc::clone(&self.loads),
            ingests: Arc::clone(&self.ingests),
            accounts: Arc::clone(&self.accounts),
            deep: Arc::clone(&self.deep),
            executor: self.executor.clone(),
            loader: self.loader.clone(),
            load_folders: self.load_folders.clone(),
            files: self.files.clone(),
            queries: self.queries.clone(),
            temporary_budget: self.temporary_budget.clone(),
            admission: self.admission.clone(),
            users: self.users.clone(),
            heavy: self.heavy.clone(),
            peers: self.peers.clone(),
        }
    }

    /// Returns the check by which a file that is loaded for a client names only files in the
    /// [allowed directories](Node::load_directories).
    pub fn client_path_check(&self) -> genomdb_loader::PathCheck {
        self.files().within(self.load_directories()).path_check()
    }

    /// Directories from which clients may have files loaded.
    pub fn load_directories(&self) -> &[PathBuf] {
        &self.load_folders
    }

    /// Waits for the loads that run, makes what was written durable, and gives the directory free.
    ///
    /// # Errors
    ///
    /// If the store cannot write its last checkpoint, other than for want of space; what was acknowledged is safe all
    /// the same.
    pub async fn close(&self) -> Result<(), OpenError> {
        self.upkeep.cancel.cancel();
        let _ingests = self.ingests.take_all().await;
        let _all = self.loads.take_all().await;
        if let Err(error) = self.end_audit().await {
            tracing::error!(%error, "the last entries of the audit log were not written");
        }
        let database = self.database.clone();
        let _released = tokio::task::spawn_blocking(move || database.release_pins()).await;
        Ok(self.database.close().await?)
    }

    /// Returns the queries that run.
    pub fn queries(&self) -> &Queries {
        &self.queries
    }

    /// Returns the tokens and their users.
    pub fn accounts(&self) -> &Accounts {
        &self.accounts
    }

    /// Returns the store.
    pub fn storage(&self) -> &Storage {
        self.database.storage()
    }

    /// Returns the database, for the functions of the loader.
    #[doc(hidden)]
    pub const fn database(&self) -> &Database {
        &self.database
    }

    /// Returns the catalog as it is now.
    ///
    /// # Errors
    ///
    /// If it cannot be read.
    pub async fn catalog(&self) -> Result<Arc<Catalog>, QueryError> {
        self.catalogs.current().await
    }

    /// Finds a source that was loaded before, and counts its blocks.
    ///
    /// # Errors
    ///
    /// If the catalog or the index of the source cannot be read.
    pub async fn loaded(
        &self,
        dataset: &str,
        table: &str,
        source: &str,
    ) -> Result<Option<(SourceSummary, u32)>, QueryError> {
        let catalog = self.catalog().await?;
        let Some(entry) = catalog.table(dataset, table) else { return Ok(None) };
        let Some(summary) = entry.sources.iter().find(|known| known.name == source).cloned() else {
            return Ok(None);
        };
        let (database, id, found) = (self.database.clone(), entry.id, summary.clone());
        let counted =
            tokio::task::spawn_blocking(move || genomdb_loader::stored::count_blocks(&database, id, &found));
        let blocks = counted.await.unwrap_or(Err(LoadError::Cancelled))?;
        Ok(Some((summary, blocks)))
    }

    /// Reads the header and the contigs of a source of records.
    pub(crate) async fn source_entry(
        &self,
        table: &TableEntry,
        source: &SourceSummary,
    ) -> Result<SourceEntry, QueryError> {
        let (database, table, source) = (self.database.clone(), table.id, source.clone());
        off_reactor(move || genomdb_loader::stored::source_entry(&database, table, &source)).await
    }

    /// Whether statements can run: the catalog is read, as it is now.
    ///
    /// # Errors
    ///
    /// If the catalog cannot be read, or this node of a cluster cannot write or waits for its replicas.
    pub async fn ready(&self) -> Result<(), StorageError> {
        if let Some(admin) = self.database.admin() {
            admin.check_ready().await?;
        }
        let key = genomdb_layout::key::Key::Catalog.to_bytes();
        self.database.batch_get(vec![key.into()]).await.map(drop)
    }

    pub(crate) fn catalogs(&self) -> &CatalogStore {
        &self.catalogs
    }

    /// Returns the executor with the settings that the sessions of a user begin with.
    pub(crate) fn executor_of(&self, user: &str) -> Executor {
        self.users.get(user).unwrap_or(&self.executor).clone()
    }

    /// The files that queries may read directly.
    pub(crate) const fn files(&self) -> &DataFiles {
        &self.files
    }

    pub(crate) const fn heavy(&self) -> Option<&Arc<HeavyThreads>> {
        self.heavy.as_ref()
    }

    pub(crate) fn deep_threads(&self) -> std::io::Result<&HeavyThreads> {
        match self.deep.get() {
            Some(threads) => Ok(threads),
            None => HeavyThreads::start(Some(genomdb_planner::LARGE_STACK_BYTES))
                .map(|threads| self.deep.get_or_init(|| threads)),
        }
    }

    pub(crate) const fn peers(&self) -> Option<&Arc<Peers>> {
        self.peers.as_ref()
    }

    /// Returns the executor with the settings of the node.
    pub(crate) const fn executor(&self) -> &Executor {
        &self.executor
    }

    pub(crate) fn admission(&self) -> &Admission {
        &self.admission
    }

    /// The directory for temporary files.
    pub fn spill_directory(&self) -> &Path {
        &self.loader.spill_folder
    }

    pub(crate) fn loader_config(&self) -> genomdb_loader::Config {
        self.loader.clone()
    }

    /// Waits for its turn, unless it is cancelled; the load runs until the permit is dropped.
    pub(crate) async fn begin_load(
        &self,
        user: Option<&Identity>,
        cancel: &CancelToken,
    ) -> Result<Turn, LoadError> {
        self.loads.take(user, cancel).await
    }

    /// As [`Node::begin_load`], for an ingest whose size is not known yet.
    pub(crate) async fn begin_ingest(
        &self,
        user: Option<&Identity>,
        cancel: &CancelToken,
    ) -> Result<Turn, LoadError> {
        self.ingests.take(user, cancel).await
    }

    /// Runs a drop off the reactor, and leaves its data to the retention time.
    pub(crate) async fn drop_rows(
        &self,
        drop: impl FnOnce(&Database) -> Result<Garbage, LoadError> + Send + 'static,
    ) -> Result<(), QueryError> {
        let database = self.database.clone();
        off_reactor(move || drop(&database).map(retain)).await
    }

    /// Runs work that writes, when its turn comes; dropping the future cancels it.
    pub(crate) async fn run_writer<T: Send + 'static>(
        &self,
        user: Option<&Identity>,
        cancel: &CancelToken,
        work: impl FnOnce(&Database, &CancelToken) -> Result<T, LoadError> + Send + 'static,
    ) -> Result<T, LoadError> {
        let running = self.begin_load(user, cancel).await?;
        let stop_when_dropped = crate::runtime::blocking::CancelOnDrop::new(cancel);
        let (database, watched) = (self.database.clone(), cancel.clone());
        let work = tokio::task::spawn_blocking(move || {
            let _running = running;
            work(&database, &watched)
        });
        let done = crate::runtime::blocking::ended(work).await.unwrap_or(Err(LoadError::Cancelled));
        stop_when_dropped.ended();
        done
    }

    /// Returns a turn to write if one is free now.
    pub(crate) fn try_begin_load(&self) -> Option<Turn> {
        self.loads.try_take()
    }
}
