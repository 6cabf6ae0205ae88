//! One node: a data folder that is open in this process, or a cluster that is reached from it, and what
//! answers statements there.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use datafusion::scalar::ScalarValue;
use genomdb_executor::Executor;
use genomdb_formats::Source;
use genomdb_layout::catalog::{Catalog, SourceSummary};
use genomdb_loader::{CancelToken, Garbage, LoadError, LoadOptions, LoadReport, TieredStore, VersionPin};
use genomdb_planner::Parameters;
use genomdb_storage::{ClusterNode, ClusterTls, Freshness, Storage, StorageError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::{
    Accounts, Answer, Config, Context, LoadRequest, Observer, OpenError, Prepared, QueryError, Session,
    Statement, absent,
    admission::Admission,
    blocking::off_reactor,
    catalog::{CatalogStore, retain},
    data_directory::{self, check_data_directory},
    distributed::{Peers, check_nodes},
    files::{DataFiles, lines_of, open_bucket},
    heavy::HeavyThreads,
    load,
    queries::Queries,
    query,
    upkeep::Upkeep,
};

/// How many loads may run at once; more wait.
const LOADS_MAX: u32 = 16;
/// How many ingests may run at once; one with more than a few rows also counts as a load.
const INGESTS_MAX: u32 = 64;

/// A data folder that is open in this process, or a way to a cluster.
///
/// # Examples
///
/// ```
/// # #[tokio::main(flavor = "multi_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use std::sync::Arc;
/// use futures::TryStreamExt;
/// use genomdb_engine::{Answer, Config, Node, Observer, Principal, Silent, Statement};
///
/// let folder = tempfile::tempdir()?;
/// let node = Node::open(folder.path(), &Config::default())?;
/// let observer: Arc<dyn Observer> = Arc::new(Silent);
/// let session = node.session(Principal::local());
/// let answer = node.query(&session, &Statement::parse("SELECT 1 + 1 AS two")?, &observer).await?;
/// let Answer::Rows(rows) = answer else { panic!("a SELECT returns rows") };
/// let batches: Vec<_> = rows.try_collect().await?;
/// assert_eq!(batches.iter().map(|batch| batch.num_rows()).sum::<usize>(), 1);
/// node.close().await?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct Node {
    storage: Storage,
    catalogs: CatalogStore,
    pub(crate) upkeep: Upkeep,
    /// With the settings that sessions begin with.
    executor: Executor,
    loader: genomdb_loader::Config,
    loads: Arc<Semaphore>,
    ingests: Arc<Semaphore>,
    load_folders: Vec<PathBuf>,
    files: DataFiles,
    queries: Queries,
    accounts: Accounts,
    admission: Admission,
    /// The executors of users with settings of their own.
    users: BTreeMap<String, Executor>,
    /// Only where several people ask at once.
    heavy: Option<Arc<HeavyThreads>>,
    /// Only in a cluster.
    peers: Option<Arc<Peers>>,
}

fn with_settings(executor: Executor, settings: &BTreeMap<String, String>) -> Result<Executor, OpenError> {
    let set = |executor: Executor, (name, value): (&String, &String)| {
        genomdb_executor::ignored_setting(name, value).inspect(|warning| tracing::warn!("{warning}"));
        executor.with_setting(name, value)
    };
    settings.iter().try_fold(executor, set).map_err(OpenError::Session)
}

async fn turn_among(turns: &Arc<Semaphore>, cancel: &CancelToken) -> Result<OwnedSemaphorePermit, LoadError> {
    tokio::select! {
        biased;
        () = cancel.cancelled() => Err(LoadError::Cancelled),
        // Nobody closes the semaphore.
        turn = Arc::clone(turns).acquire_owned() => turn.map_err(|_| LoadError::Cancelled),
    }
}

impl Node {
    /// Opens a data folder, creating it if there is none.
    ///
    /// # Errors
    ///
    /// If the folder cannot be used, is in use by another process, or was written by a later version.
    pub fn open(folder: &Path, config: &Config) -> Result<Self, OpenError> {
        check_data_directory(folder)?;
        let storage = Storage::open(folder, config.storage.clone())?;
        let mut loader = config.loader.clone();
        loader.spill_folder = folder.join("spill");
        Ok(Self::new(storage.clone(), storage, loader, config)?.in_directory(folder))
    }

    /// Opens a data folder together with the other processes of its user on this machine: it does not matter
    /// which of them began, or ends. Nothing is written before a statement or a load writes, also not the folder.
    ///
    /// # Errors
    ///
    /// If the folder can neither be used nor read, or was written by a later version; or if the process that has
    /// it open does not answer.
    pub fn share(folder: &Path, config: &Config) -> Result<Self, OpenError> {
        /// The process that has the folder may be busy, and one that was stopped never answers.
        const REACH_WITHIN: Duration = Duration::from_secs(15);
        check_data_directory(folder)?;
        let storage = Storage::share(folder, config.storage.clone())?;
        storage.reach(REACH_WITHIN)?;
        let mut loader = config.loader.clone();
        loader.spill_folder = folder.join("spill");
        Ok(Self::new(storage.clone(), storage, loader, config)?.in_directory(folder))
    }

    /// Reaches a cluster through one of its nodes ("host:port"). What a load spills lies in the folder that
    /// [`Config::loader`] says.
    ///
    /// # Errors
    ///
    /// If no node answers within five seconds, or the session cannot be made.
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
        const REACH_WITHIN: Duration = Duration::from_secs(5);
        let storage = Storage::connect_with(addresses, config.storage.clone(), tls)?;
        storage.reach(REACH_WITHIN)?;
        genomdb_loader::check_archives_with(&storage, check_nodes);
        let peers = storage.admin().map(|admin| Arc::new(Peers::new(admin, None)));
        let node = Self { peers, ..Self::new(storage.clone(), storage, config.loader.clone(), config)? };
        data_directory::collect_leftovers(&node.storage);
        Ok(node)
    }

    /// Answers statements in a process that is a node of a cluster.
    ///
    /// What scans read comes from the replicas of this process where it has them; it is as fresh as if it
    /// came from their leaders. Nothing is asked of the cluster yet: it may have no leader.
    ///
    /// # Errors
    ///
    /// If the session cannot be made.
    pub fn within(cluster: &ClusterNode, folder: &Path, config: &Config) -> Result<Self, OpenError> {
        let storage = cluster.storage();
        genomdb_loader::check_archives_with(&storage, check_nodes);
        let mut loader = config.loader.clone();
        loader.spill_folder = folder.join("spill");
        let nearby = storage.with_freshness(Freshness::LinearizableNearby);
        let heavy = HeavyThreads::start().map_err(|error| OpenError::Session(error.into()))?;
        let peers = storage.admin().map(|admin| Arc::new(Peers::new(admin, Some(cluster.id()))));
        Ok(Self { heavy: Some(Arc::new(heavy)), peers, ..Self::new(storage, nearby, loader, config)? })
    }

    fn new(
        storage: Storage,
        scanned: Storage,
        loader: genomdb_loader::Config,
        config: &Config,
    ) -> Result<Self, OpenError> {
        let mut queries = config.executor.clone();
        // A question leaves nothing in a folder that is not there, or belongs to somebody else.
        let is_there = loader.spill_folder.parent().is_some_and(|data| data.try_exists().unwrap_or(false));
        let mut cache = None;
        if is_there && !storage.is_looking_on() {
            queries.spill_folder.clone_from(&loader.spill_folder);
            // Only in a data directory does VACUUM find the cache.
            cache = (loader.spill_folder != config.loader.spill_folder)
                .then(|| loader.spill_folder.with_file_name("cache"));
        }
        genomdb_loader::configure_archives(&storage, open_bucket, cache);
        let executor = Executor::new(scanned.clone(), queries).map_err(OpenError::Session)?;
        let executor = executor.with_lines(lines_of).with_blocks(Arc::new(TieredStore(scanned)));
        let executor = with_settings(executor, &config.settings)?;
        let users = config.users.iter().map(|(user, settings)| {
            Ok::<_, OpenError>((user.clone(), with_settings(executor.clone(), settings)?))
        });
        let users = users.collect::<Result<_, _>>()?;
        Ok(Self {
            catalogs: CatalogStore::new(storage.clone()),
            upkeep: Upkeep::default(),
            executor,
            loads: Arc::new(Semaphore::new(LOADS_MAX as usize)),
            ingests: Arc::new(Semaphore::new(INGESTS_MAX as usize)),
            load_folders: config.load_folders.clone(),
            files: DataFiles::new(storage.clone(), loader.clone()),
            queries: Queries::default(),
            accounts: Accounts::new(storage.clone()),
            admission: Admission::new(config.admission.clone()),
            users,
            heavy: None,
            peers: None,
            storage,
            loader,
        })
    }

    /// Runs one statement.
    ///
    /// # Errors
    ///
    /// As [`Context::answer`].
    pub async fn query(
        &self,
        session: &Session,
        statement: &Statement,
        observer: &Arc<dyn Observer>,
    ) -> Result<Answer, QueryError> {
        self.query_with(session, statement, (Vec::new(), None), observer).await
    }

    /// The same, with the values of `$1`, `$2`, … and, if it may not take for ever, so long.
    ///
    /// # Errors
    ///
    /// As [`Node::query`]; if a value is missing or does not fit; if the time is over.
    pub async fn query_with(
        &self,
        session: &Session,
        statement: &Statement,
        (parameters, timeout): (Vec<ScalarValue>, Option<Duration>),
        observer: &Arc<dyn Observer>,
    ) -> Result<Answer, QueryError> {
        let mut registration = self.queries.begin(statement.text.clone(), session.principal());
        if let Some(timeout) = timeout {
            registration.set_timeout(timeout);
        }
        let parameters = Parameters::of_one_run(&parameters).map_err(|error| statement.error(error))?;
        let context = Context::new(self, session, statement, registration);
        context.with_parameters(parameters).with_observer(Arc::clone(observer)).answer().await
    }

    /// Plans a query once, to be run often: with other parameters for `$1`, `$2`, … each time.
    ///
    /// # Errors
    ///
    /// If the statement is wrong or no query.
    pub async fn prepare(&self, session: &Session, statement: &Statement) -> Result<Prepared, QueryError> {
        let prepared = query::prepare(self, session, statement).await;
        prepared.map_err(|error| absent::explain(&self.storage, statement.error(error)))
    }

    /// Loads one file.
    ///
    /// # Errors
    ///
    /// If the file is damaged, contradicts the table, or cannot be stored, or the load was cancelled; the
    /// table is then as it was.
    pub async fn load(
        &self,
        request: &LoadRequest,
        observer: &Arc<dyn Observer>,
        cancel: &CancelToken,
    ) -> Result<LoadReport, LoadError> {
        load::run(self, request, observer, cancel).await
    }

    /// Loads bytes that come from anywhere, such as from a client.
    ///
    /// # Errors
    ///
    /// As [`Node::load`].
    pub async fn load_from(
        &self,
        request: &LoadRequest,
        source: Source,
        observer: &Arc<dyn Observer>,
        cancel: &CancelToken,
    ) -> Result<LoadReport, LoadError> {
        load::run_from(self, request, source, observer, cancel).await
    }

    /// Loads the bytes of `source`, or else the file of the request, with further options.
    ///
    /// # Errors
    ///
    /// As [`Node::load`].
    pub async fn load_with(
        &self,
        request: (&LoadRequest, LoadOptions),
        source: Option<Source>,
        observer: &Arc<dyn Observer>,
        cancel: &CancelToken,
    ) -> Result<LoadReport, LoadError> {
        load::run_with(self, request, source, observer, cancel).await
    }

    /// Returns the check by which a file that is loaded for a client names only files in the
    /// [allowed directories](Node::load_folders).
    pub fn client_path_check(&self) -> genomdb_loader::PathCheck {
        self.files().within(self.load_folders()).path_check()
    }

    /// Folders from which clients may have files loaded.
    pub fn load_folders(&self) -> &[PathBuf] {
        &self.load_folders
    }

    /// Waits for the loads that run, makes what was written durable, and gives the folder free.
    ///
    /// # Errors
    ///
    /// If the store cannot write its last checkpoint, other than for want of space; what was acknowledged is safe all
    /// the same.
    pub async fn close(&self) -> Result<(), OpenError> {
        // Nobody closes the semaphore, so every permit comes back.
        self.upkeep.stop();
        let _ingests = self.ingests.acquire_many(INGESTS_MAX).await;
        let _all = self.loads.acquire_many(LOADS_MAX).await;
        let storage = self.storage.clone();
        let _released = tokio::task::spawn_blocking(move || VersionPin::release(&storage)).await;
        Ok(self.storage.close().await?)
    }

    /// Returns the queries that run.
    pub fn queries(&self) -> &Queries {
        &self.queries
    }

    /// Returns who may ask.
    pub fn accounts(&self) -> &Accounts {
        &self.accounts
    }

    /// Returns the store.
    pub fn storage(&self) -> &Storage {
        &self.storage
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
        let (storage, id, found) = (self.storage.clone(), entry.id, summary.clone());
        let counted = tokio::task::spawn_blocking(move || genomdb_loader::count_blocks(&storage, id, &found));
        let blocks = counted.await.unwrap_or(Err(LoadError::Cancelled))?;
        Ok(Some((summary, blocks)))
    }

    /// Whether statements can be answered: the catalog is read, as it is now.
    ///
    /// # Errors
    ///
    /// If the catalog cannot be read, or this node of a cluster cannot write or waits for its replicas.
    pub async fn ready(&self) -> Result<(), StorageError> {
        if let Some(admin) = self.storage.admin() {
            admin.check_ready().await?;
        }
        let key = genomdb_layout::key::Key::Catalog.to_bytes();
        self.storage.batch_get(vec![key.into()]).await.map(drop)
    }

    pub(crate) fn catalogs(&self) -> &CatalogStore {
        &self.catalogs
    }

    /// Returns the executor with the settings that the sessions of a user begin with.
    pub(crate) fn executor_of(&self, user: &str) -> Executor {
        self.users.get(user).unwrap_or(&self.executor).clone()
    }

    /// The files that queries may read where they lie.
    pub(crate) const fn files(&self) -> &DataFiles {
        &self.files
    }

    /// How many queries run, and how many wait for their turn.
    pub fn query_counts(&self) -> (usize, usize) {
        self.admission.counts()
    }

    pub(crate) const fn heavy(&self) -> Option<&Arc<HeavyThreads>> {
        self.heavy.as_ref()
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

    /// The folder for what lies on the disk for a while.
    pub fn spill_folder(&self) -> &Path {
        &self.loader.spill_folder
    }

    pub(crate) fn loader_config(&self) -> genomdb_loader::Config {
        self.loader.clone()
    }

    /// Waits for its turn, unless it is cancelled; the load runs until the permit is dropped.
    pub(crate) async fn begin_load(&self, cancel: &CancelToken) -> Result<OwnedSemaphorePermit, LoadError> {
        turn_among(&self.loads, cancel).await
    }

    /// As [`Node::begin_load`], for an ingest whose size is not known yet.
    pub(crate) async fn begin_ingest(&self, cancel: &CancelToken) -> Result<OwnedSemaphorePermit, LoadError> {
        turn_among(&self.ingests, cancel).await
    }

    /// Runs a drop off the reactor, and leaves its data to the retention time.
    pub(crate) async fn drop_rows(
        &self,
        drop: impl FnOnce(&Storage) -> Result<Garbage, LoadError> + Send + 'static,
    ) -> Result<(), QueryError> {
        let storage = self.storage.clone();
        off_reactor(move || drop(&storage).map(retain)).await
    }

    /// Runs work that writes, when its turn comes; dropping the future cancels it.
    pub(crate) async fn run_writer<T: Send + 'static>(
        &self,
        cancel: &CancelToken,
        work: impl FnOnce(&Storage, &CancelToken) -> Result<T, LoadError> + Send + 'static,
    ) -> Result<T, LoadError> {
        let running = self.begin_load(cancel).await?;
        let stop_when_dropped = load::CancelOnDrop::new(cancel);
        let (storage, watched) = (self.storage.clone(), cancel.clone());
        let work = tokio::task::spawn_blocking(move || {
            let _running = running;
            work(&storage, &watched)
        });
        let done = crate::blocking::ended(work).await.unwrap_or(Err(LoadError::Cancelled));
        stop_when_dropped.ended();
        done
    }

    /// Returns a turn to write if one is free now.
    pub(crate) fn try_begin_load(&self) -> Option<OwnedSemaphorePermit> {
        self.loads.clone().try_acquire_owned().ok()
    }
}
