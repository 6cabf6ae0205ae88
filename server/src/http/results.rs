//! Results that are fetched later: of queries that were sent with `Prefer: respond-async`.

mod spool;

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use arrow::array::RecordBatch;
use datafusion::execution::SendableRecordBatchStream;
use futures::{StreamExt as _, stream};
use genomdb_engine::{Identity, Node, Pool, QueryError, QueryId, RunningQuery, Share, Statement};
use parking_lot::Mutex;
use tokio::task::AbortHandle;

use self::spool::{Spool, Stored};
use super::{USERS_AT_LIMIT, problem::Problem};

/// The time for which a result is kept, counted anew after each fetch.
const RETENTION: Duration = Duration::from_secs(3600);
/// The most queries of a user whose results are kept or expected, and the most bytes of these.
const RESULTS_MAX: u64 = 1_000;
const BYTES_MAX: u64 = 10 << 30;
const SWEEP_EVERY: Duration = Duration::from_secs(1);

/// All results of a server; clones share them.
#[derive(Clone, Debug)]
pub(super) struct Results(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    node: Arc<Node>,
    kept: Mutex<BTreeMap<QueryId, ResultEntry>>,
    places: Pool,
    bytes: Pool,
}

#[derive(Debug)]
struct ResultEntry {
    owner: Identity,
    query: Arc<RunningQuery>,
    _share: Share,
    /// The time when the result is deleted; `None` while the query runs.
    until: Option<Instant>,
    work: Option<AbortHandle>,
    result: Later,
}

/// A result, with the query whose rights its reader needs.
pub(super) struct StoredResult {
    pub(super) query: Arc<RunningQuery>,
    pub(super) result: Later,
}

/// The state of a query whose result comes later.
#[derive(Clone, Debug)]
pub(super) enum Later {
    /// The query runs, and has no rows yet.
    Running,
    /// The query runs, and adds to these rows.
    Growing(Arc<Stored>),
    /// The message of a statement without rows.
    Done(String),
    /// The rows of the query.
    Rows(Arc<Stored>),
    /// The error of the query.
    Failed(Problem),
}

impl Results {
    pub(super) fn new(node: Arc<Node>) -> Self {
        let [places, bytes] = [RESULTS_MAX, BYTES_MAX].map(|each_max| Pool::new(each_max, USERS_AT_LIMIT));
        Self(Arc::new(Shared { node, kept: Mutex::default(), places, bytes }))
    }

    /// Registers a query whose result comes later; returns the share in which the bytes of its rows count.
    pub(super) fn expect(&self, query: &Arc<RunningQuery>, owner: &Identity) -> Result<Share, Problem> {
        let place = self.0.places.take_one(owner);
        let place =
            place.ok_or_else(|| Problem::busy(format!("{RESULTS_MAX} results wait to be fetched")))?;
        let (query, result) = (Arc::clone(query), Later::Running);
        self.0.kept.lock().insert(
            query.id,
            ResultEntry { owner: owner.clone(), query, _share: place, until: None, work: None, result },
        );
        Ok(self.0.bytes.share_of(owner))
    }

    /// Deletes the results that have expired, and those of data that was erased.
    async fn sweep(&self) -> Result<(), QueryError> {
        self.0.kept.lock().retain(|_, kept| kept.until.is_none_or(|until| until > Instant::now()));
        if !self.0.kept.lock().is_empty() {
            let is_erased = self.0.node.erased_results().await?;
            self.0.kept.lock().retain(|_, kept| kept.until.is_none() || !is_erased(&kept.query));
        }
        Ok(())
    }

    pub(super) async fn delete_erased(self) {
        loop {
            tokio::time::sleep(SWEEP_EVERY).await;
            let _next_time = self.sweep().await;
        }
    }

    /// Sets the task of a query, so that [`Results::forget`] can stop it at once.
    pub(super) fn work(&self, id: QueryId, work: AbortHandle) {
        if let Some(kept) = self.0.kept.lock().get_mut(&id) {
            kept.work = Some(work);
        }
    }

    /// Keeps the result of a query.
    pub(super) fn keep(&self, id: QueryId, result: Later) {
        if let Some(kept) = self.0.kept.lock().get_mut(&id) {
            (kept.result, kept.work) = (result, None);
            kept.until = Instant::now().checked_add(RETENTION);
        }
    }

    /// Returns the state of a query, if it is registered here and belongs to `sender`.
    pub(super) fn find(&self, id: QueryId, sender: &Identity) -> Option<StoredResult> {
        let mut kept = self.0.kept.lock();
        let kept = kept.get_mut(&id).filter(|kept| kept.owner.is(sender))?;
        if kept.until.is_some() {
            kept.until = Instant::now().checked_add(RETENTION);
        }
        Some(StoredResult { query: Arc::clone(&kept.query), result: kept.result.clone() })
    }

    /// Returns the same for an id as a client writes it, if the sender still has the rights of the query.
    pub(super) async fn named(&self, id: &str, sender: &Identity) -> Result<StoredResult, Problem> {
        let refused = |error| Problem::of_statement(&error, "");
        self.sweep().await.map_err(refused)?;
        let found = id.parse().ok().and_then(|id| self.find(id, sender));
        let found = found.ok_or_else(|| {
            Problem::not_found(format!("no result of a query `{id}` is available on this node"))
        })?;
        self.0.node.confirm(sender, Some(&found.query)).await.map_err(refused)?;
        Ok(found)
    }

    /// Deletes a result, or stops its query; returns false if there is none.
    pub(super) fn forget(&self, id: QueryId, sender: &Identity) -> bool {
        let mut kept = self.0.kept.lock();
        if kept.get(&id).is_none_or(|kept| !kept.owner.is(sender)) {
            return false;
        }
        let gone = kept.remove(&id);
        if let Some(work) = gone.and_then(|kept| kept.work) {
            work.abort();
        }
        true
    }

    /// Writes the rows of a query into a file, where they can be read at once.
    pub(super) async fn store(
        &self,
        (id, statement, held): (QueryId, Statement, Share),
        first: Option<RecordBatch>,
        rest: SendableRecordBatchStream,
    ) -> Result<Arc<Stored>, Problem> {
        let (directory, schema) = (self.0.node.spill_directory().join("results"), rest.schema());
        let mut spool = blocking(move || Spool::begin(&directory, statement, schema, held)).await?;
        let stored = spool.stored();
        if let Some(kept) = self.0.kept.lock().get_mut(&id) {
            kept.result = Later::Growing(Arc::clone(&stored));
        }
        let failed = |error| Problem::of_statement(&stored.statement.error(error), stored.statement.script());
        let mut batches = stream::iter(first.map(Ok)).chain(rest);
        while let Some(batch) = batches.next().await {
            let batch = batch.map_err(failed)?;
            spool = blocking(move || spool.write(&batch).map(|()| spool)).await?;
        }
        Ok(stored)
    }
}

/// Runs work that waits for the disk on a thread that may block.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
) -> Result<T, Problem> {
    let done = tokio::task::spawn_blocking(work).await;
    done.unwrap_or_else(|lost| Err(std::io::Error::other(lost))).map_err(Problem::spool)
}
