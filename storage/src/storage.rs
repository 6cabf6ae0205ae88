//! The handle that callers hold: the same for an embedded directory, a shared directory and a cluster.

mod directories;
mod embedded;
mod local_client;
mod maintenance;
mod operations;
mod owner;
mod read_only;
mod reader;
mod shared;

use std::{any::Any, path::Path, sync::Arc, time::Duration};

use tokio::sync::Semaphore;

use self::{embedded::Embedded, reader::Reader, shared::SharedDirectory};
use crate::{
    client::Client,
    cluster::{Admin, ClusterConnection},
    config::Config,
    error::StorageError,
    kv::{
        Key, KeyRange, Outcome, ScanLimit, ScanPage, Timestamp, Transaction, Value, WriteBatch, check_limits,
        check_range,
    },
    node::NodeMetrics,
    range::Space,
    rpc::ReadMode,
    runtime::Timers,
};

/// Writes in flight are counted in units of this many bytes.
const PERMIT_BYTES: u64 = 1024;

/// The freshness that a read needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Freshness {
    /// The leader returns everything that was acknowledged before the read began.
    #[default]
    Linearizable,
    /// The same, read from the replica of this process if there is one: for scans of much data.
    LinearizableNearby,
    /// The data may be older, by this much at most (as far as the clocks of the nodes agree).
    Stale(Duration),
}

impl From<Freshness> for ReadMode {
    fn from(freshness: Freshness) -> Self {
        match freshness {
            Freshness::Linearizable => Self::Linearizable,
            Freshness::LinearizableNearby => Self::Follower,
            Freshness::Stale(bound) => Self::Stale(bound),
        }
    }
}

/// An ordered key-value store; cheap to clone, all clones are the same store.
///
/// An acknowledged write is durable, and every read that begins later sees it. A write whose future is
/// dropped may still take effect. Dropping the last handle of an embedded store closes it and waits for that.
///
/// # Examples
///
/// ```
/// # fn main() -> Result<(), genomdb_storage::StorageError> {
/// use genomdb_storage::{Config, KeyRange, ScanLimit, Storage, WriteBatch};
///
/// let directory = tempfile::tempdir().unwrap();
/// let storage = Storage::open(directory.path(), Config::default())?;
/// let mut batch = WriteBatch::new();
/// batch.put("chr1", "ACGT").put("chr2", "TTTT").delete("chr3");
/// storage.write_blocking(batch)?;
/// assert_eq!(storage.batch_get_blocking(&["chr1".into()])?, [Some("ACGT".into())]);
/// let page = storage.scan_blocking(&KeyRange::all(), ScanLimit::default())?;
/// assert_eq!(page.entries.len(), 2);
/// storage.close_blocking()
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Storage {
    pub(crate) inner: Arc<Inner>,
    freshness: Freshness,
    attachment: Option<Arc<dyn Any + Send + Sync>>,
}

#[derive(Debug)]
pub(crate) struct Inner {
    config: Config,
    store: Kind,
    writes_in_flight: Arc<Semaphore>,
    #[expect(deprecated)]
    pub(crate) companions: crate::compat::companions::Companions,
}

#[derive(Debug)]
enum Kind {
    /// A directory that this process has alone.
    Embedded(Box<Embedded>),
    /// A directory that other processes use too.
    Shared(Arc<SharedDirectory>),
    /// A cluster, of which this process may be a node.
    Cluster(ClusterConnection),
}

/// The size of the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stats {
    /// Keys present.
    pub keys: u64,
    /// Bytes that the state files take on the disk, checksums included.
    pub state_bytes: u64,
    /// Bytes in the log's segments.
    pub log_bytes: u64,
    /// Number of the last applied entry of the first range.
    pub applied_index: u64,
}

impl Storage {
    /// Opens the store in `directory`, creating it if absent, and applies what a crash left in the log.
    ///
    /// # Errors
    ///
    /// [`StorageError::InUse`] names the process that has the directory open;
    /// [`StorageError::Corrupt`] the bytes that are damaged;
    /// [`StorageError::Member`] means that the directory belongs to a node of a larger cluster.
    pub fn open(directory: impl AsRef<Path>, config: Config) -> Result<Self, StorageError> {
        config.validate()?;
        let embedded = Embedded::open(directory.as_ref(), config.clone())?;
        Ok(Self::new(config, Kind::Embedded(Box::new(embedded))))
    }

    /// Opens the store in `directory` together with the other processes of its user on this machine: one of them
    /// has the directory open, and the others send it their requests. When it is gone, another one takes over.
    ///
    /// A directory that is absent is made by the first write. A directory that this process may not write to can be
    /// read, as it was within the last second, also while others write to it.
    ///
    /// # Errors
    ///
    /// As [`Storage::open`]; [`StorageError::InUse`] only of a process that lets nobody else in.
    pub fn share(directory: impl AsRef<Path>, config: Config) -> Result<Self, StorageError> {
        config.validate()?;
        let shared = SharedDirectory::open(directory.as_ref(), config.clone())?;
        Ok(Self::new(config, Kind::Shared(shared)))
    }

    /// Checks that there is a directory.
    ///
    /// # Errors
    ///
    /// [`StorageError::NoFolder`] if it is still to be made: then reads find nothing.
    pub fn expect_directory(&self) -> Result<(), StorageError> {
        match &self.inner.store {
            Kind::Shared(directory) => match directory.missing() {
                Some(path) => Err(StorageError::NoFolder { path: path.to_owned() }),
                None => Ok(()),
            },
            Kind::Embedded(_) | Kind::Cluster(_) => Ok(()),
        }
    }

    /// Whether this process only reads a directory of another user; a write may change that, or be refused.
    pub fn is_read_only(&self) -> bool {
        matches!(&self.inner.store, Kind::Shared(directory) if directory.is_read_only())
    }

    /// Waits until a node of the cluster responds, or the process that has the directory open; at once if that is
    /// this one.
    ///
    /// Blocks. A response means that a node is there, not that the cluster can write.
    ///
    /// # Errors
    ///
    /// [`StorageError::Unavailable`] explains why none responded, [`StorageError::NoAnswer`] names the process.
    pub fn wait_for_connection(&self, within: Duration) -> Result<(), StorageError> {
        match &self.inner.store {
            Kind::Embedded(_) => Ok(()),
            Kind::Shared(directory) if !directory.is_client() => Ok(()),
            Kind::Shared(_) | Kind::Cluster(_) => self
                .block_on(self.with_client(|client| async move { client.wait_for_connection(within).await })),
        }
    }

    /// Returns the store of a connection to a cluster.
    pub(crate) fn from_connection(config: Config, connection: ClusterConnection) -> Self {
        Self::new(config, Kind::Cluster(connection))
    }

    fn new(config: Config, store: Kind) -> Self {
        let in_flight = config.write_bytes_in_flight_max / PERMIT_BYTES;
        let writes_in_flight = Arc::new(Semaphore::new(in_flight as usize));
        let inner = Inner { config, store, writes_in_flight, companions: Default::default() };
        Self { inner: Arc::new(inner), freshness: Freshness::default(), attachment: None }
    }

    /// Returns the same store, whose reads are as fresh as this.
    #[must_use]
    pub fn with_freshness(&self, freshness: Freshness) -> Self {
        Self { freshness, ..self.clone() }
    }

    /// Returns the time of day by which values expire: that of most nodes of a cluster, or of this machine.
    pub fn now(&self) -> Timestamp {
        let clock = match &self.inner.store {
            Kind::Cluster(connection) => {
                connection.client().ok().map(|(client, _)| Arc::clone(&client.config.clock))
            }
            Kind::Embedded(_) | Kind::Shared(_) => None,
        };
        clock.as_ref().unwrap_or(&self.inner.config.clock).wall()
    }

    /// Returns the settings that the store was opened with.
    pub fn config(&self) -> &Config {
        &self.inner.config
    }

    /// Returns the same store with a value that only this handle and its clones have, or without one.
    #[must_use]
    pub fn with_attachment(&self, attachment: Option<Arc<dyn Any + Send + Sync>>) -> Self {
        Self { attachment, ..self.clone() }
    }

    /// Returns the value of this handle, if it has one of this type.
    pub fn attachment<T: Any>(&self) -> Option<&T> {
        self.attachment.as_deref()?.downcast_ref()
    }

    /// Whether other processes may write to the store at the same time; a directory that was not opened to be
    /// shared is open nowhere else.
    pub fn is_shared(&self) -> bool {
        matches!(self.inner.store, Kind::Cluster(_) | Kind::Shared(_))
    }

    /// Returns the handle for operators of a cluster; `None` for a directory.
    pub fn admin(&self) -> Option<Admin> {
        match &self.inner.store {
            Kind::Embedded(_) | Kind::Shared(_) => None,
            Kind::Cluster(connection) => Some(Admin::new(connection.clone())),
        }
    }

    /// Returns the client that sends requests, and the timers that it uses.
    async fn client(&self) -> Result<(Arc<Client>, Timers), StorageError> {
        match &self.inner.store {
            Kind::Embedded(embedded) => embedded.client().await,
            Kind::Shared(directory) => directory.client().await,
            Kind::Cluster(connection) => connection.client(),
        }
    }

    /// Returns a reader of the state, if this process has it.
    async fn reader(&self) -> Result<Option<Reader>, StorageError> {
        match &self.inner.store {
            Kind::Embedded(embedded) => Ok(Some(embedded.reader())),
            Kind::Shared(directory) => directory.reader().await,
            Kind::Cluster(_) => Ok(None),
        }
    }

    /// Reads in this process; `None` if others must be queried.
    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Reader) -> Result<Option<T>, StorageError> + Send + 'static,
    ) -> Result<Option<T>, StorageError> {
        match self.reader().await? {
            Some(reader) => crate::runtime::blocking(move || read(&reader)).await,
            None => Ok(None),
        }
    }

    /// As [`Storage::read`], for callers that may block.
    fn read_blocking<T>(
        &self,
        read: impl FnOnce(&Reader) -> Result<Option<T>, StorageError>,
    ) -> Result<Option<T>, StorageError> {
        self.block_on(self.reader())?.map_or(Ok(None), |reader| read(&reader))
    }

    /// Runs a function with the client, in the caller's task, with the store's timers.
    async fn with_client<T, F>(&self, run: impl FnOnce(Arc<Client>) -> F) -> Result<T, StorageError>
    where
        F: Future<Output = Result<T, StorageError>>,
    {
        let (client, timers) = self.client().await?;
        let done = timers.run(run(client)).await.flatten();
        match &self.inner.store {
            Kind::Shared(directory) => done.map_err(|error| directory.explain(error)),
            Kind::Embedded(_) | Kind::Cluster(_) => done,
        }
    }

    /// Reads values; those of one range are of one moment. They come in the order of `keys`.
    pub async fn batch_get(&self, keys: Vec<Key>) -> Result<Vec<Option<Value>>, StorageError> {
        let requested = keys.clone();
        if let Some(values) = self.read(move |reader| reader.batch_get(&requested)).await? {
            return Ok(values);
        }
        let mode = self.freshness.into();
        self.with_client(|client| async move { client.batch_get(Space::User, mode, keys).await }).await
    }

    /// As [`Storage::batch_get`], for callers that may block.
    pub fn batch_get_blocking(&self, keys: &[Key]) -> Result<Vec<Option<Value>>, StorageError> {
        if let Some(values) = self.read_blocking(|reader| reader.batch_get(keys))? {
            return Ok(values);
        }
        let mode = self.freshness.into();
        let keys = keys.to_vec();
        self.block_on(
            self.with_client(|client| async move { client.batch_get(Space::User, mode, keys).await }),
        )
    }

    /// Reads entries of a range in key order, up to `limit`; [`ScanPage::next`] is the rest.
    ///
    /// Each page is read at one moment per range; pages of one scan may be of different moments.
    pub async fn scan(
        &self,
        range: KeyRange,
        limit: ScanLimit,
    ) -> Result<ScanPage<(Key, Value)>, StorageError> {
        check_range(&range, self.config())?;
        let requested = range.clone();
        if let Some(page) = self.read(move |reader| reader.scan(&requested, limit)).await? {
            return Ok(page);
        }
        let mode = self.freshness.into();
        self.with_client(|client| async move { client.scan(Space::User, mode, range, limit).await }).await
    }

    /// As [`Storage::scan`], for callers that may block.
    pub fn scan_blocking(
        &self,
        range: &KeyRange,
        limit: ScanLimit,
    ) -> Result<ScanPage<(Key, Value)>, StorageError> {
        check_range(range, self.config())?;
        if let Some(page) = self.read_blocking(|reader| reader.scan(range, limit))? {
            return Ok(page);
        }
        let (mode, range) = (self.freshness.into(), range.clone());
        let scan =
            self.with_client(|client| async move { client.scan(Space::User, mode, range, limit).await });
        self.block_on(scan)
    }

    /// Reads keys of a range in order, without their values.
    pub async fn scan_keys(&self, range: KeyRange, limit: ScanLimit) -> Result<ScanPage<Key>, StorageError> {
        check_range(&range, self.config())?;
        let requested = range.clone();
        if let Some(page) = self.read(move |reader| reader.scan_keys(&requested, limit)).await? {
            return Ok(page);
        }
        let mode = self.freshness.into();
        self.with_client(|client| async move { client.scan_keys(Space::User, mode, range, limit).await })
            .await
    }

    /// As [`Storage::scan_keys`], for callers that may block.
    pub fn scan_keys_blocking(
        &self,
        range: &KeyRange,
        limit: ScanLimit,
    ) -> Result<ScanPage<Key>, StorageError> {
        check_range(range, self.config())?;
        if let Some(page) = self.read_blocking(|reader| reader.scan_keys(range, limit))? {
            return Ok(page);
        }
        let (mode, range) = (self.freshness.into(), range.clone());
        let scan =
            self.with_client(|client| async move { client.scan_keys(Space::User, mode, range, limit).await });
        self.block_on(scan)
    }

    /// Writes a batch: durable and visible when it returns.
    ///
    /// The part of the batch in one range takes effect whole or not at all; the parts of several ranges do so
    /// one after the other, in the order in which the batch first names a key of each. (A transaction is
    /// atomic over all of them.) Several writes may be in flight at once; in one range they take effect in
    /// the order of the calls' first poll.
    ///
    /// # Errors
    ///
    /// After [`StorageError::Poisoned`] and [`StorageError::Unknown`] it is unknown whether the batch
    /// took effect; after any other error, its part in the range that refused did not and will not.
    pub async fn write(&self, batch: WriteBatch) -> Result<(), StorageError> {
        let transaction = Transaction { conditions: Vec::new(), batch };
        let Some(_permit) = self.admit(&transaction).await? else { return Ok(()) };
        let batch = transaction.batch;
        self.with_client(|client| async move { client.write(Space::User, batch).await }).await
    }

    /// As [`Storage::write`], for callers that may block.
    pub fn write_blocking(&self, batch: WriteBatch) -> Result<(), StorageError> {
        self.block_on(self.write(batch))
    }

    /// Writes a batch if its conditions hold, judged at the moment at which it takes effect; whole or
    /// not at all, whichever ranges its keys are in.
    ///
    /// # Errors
    ///
    /// As [`Storage::write`]. A failed condition is no error but an [`Outcome`].
    pub async fn transact(&self, transaction: Transaction) -> Result<Outcome, StorageError> {
        self.transact_with_results(transaction).await.map(|(outcome, _)| outcome)
    }

    /// As [`Storage::transact`], for callers that may block.
    pub fn transact_blocking(&self, transaction: Transaction) -> Result<Outcome, StorageError> {
        self.block_on(self.transact(transaction))
    }

    /// Checks a write, and waits until there is room for it; `None` if there is nothing to do.
    async fn admit(
        &self,
        transaction: &Transaction,
    ) -> Result<Option<tokio::sync::OwnedSemaphorePermit>, StorageError> {
        check_limits(transaction, self.config())?;
        if transaction.conditions.is_empty() && transaction.batch.is_empty() {
            return Ok(None);
        }
        let max = self.config().write_bytes_in_flight_max / PERMIT_BYTES;
        let units = (transaction.batch.bytes() / PERMIT_BYTES + 1).min(max);
        let units = u32::try_from(units).unwrap_or(u32::MAX);
        let permit = Arc::clone(&self.inner.writes_in_flight).acquire_many_owned(units).await;
        permit.map(Some).map_err(|_| StorageError::Closed)
    }

    /// Returns the metrics of the node of this process.
    ///
    /// # Errors
    ///
    /// If this process has no node, or the node stops.
    pub async fn metrics(&self) -> Result<NodeMetrics, StorageError> {
        self.with_client(|client| async move { Ok(client.node()?.metrics()) }).await
    }

    /// Measures the store of this process.
    pub async fn stats(&self) -> Result<Stats, StorageError> {
        let storage = self.clone();
        crate::runtime::blocking(move || storage.stats_blocking()).await
    }

    /// As [`Storage::stats`], for callers that may block.
    pub fn stats_blocking(&self) -> Result<Stats, StorageError> {
        match &self.inner.store {
            Kind::Embedded(embedded) => embedded.stats(),
            Kind::Shared(directory) => directory.held()?.embedded().stats(),
            Kind::Cluster(connection) => connection.stats(),
        }
    }

    /// Finishes open writes, makes a checkpoint if the disk has space for it, and releases the directory. A connection
    /// to a cluster is only shut.
    ///
    /// Later calls on any clone return [`StorageError::Closed`]; closing twice does nothing.
    pub async fn close(&self) -> Result<(), StorageError> {
        let storage = self.clone();
        crate::runtime::blocking(move || storage.close_blocking()).await
    }

    /// As [`Storage::close`], for callers that may block.
    pub fn close_blocking(&self) -> Result<(), StorageError> {
        self.inner.writes_in_flight.close();
        match &self.inner.store {
            Kind::Embedded(embedded) => embedded.close(),
            Kind::Shared(directory) => directory.close(),
            Kind::Cluster(connection) => connection.close(),
        }
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        let closed = match &self.store {
            Kind::Embedded(embedded) => embedded.close(),
            Kind::Shared(directory) => directory.close(),
            Kind::Cluster(_) => Ok(()),
        };
        if let Err(error) = closed {
            tracing::warn!(%error, "the store was not closed cleanly; the log has what is missing");
        }
    }
}
