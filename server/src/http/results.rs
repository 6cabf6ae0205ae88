//! Results that are fetched later: of queries that were sent with `Prefer: respond-async`.

mod spool;

use std::{
    collections::BTreeMap,
    path::PathBuf,
    sync::{Arc, atomic::AtomicU64},
    time::{Duration, Instant},
};

use arrow::array::RecordBatch;
use datafusion::execution::SendableRecordBatchStream;
use futures::{StreamExt as _, stream};
use genomdb_engine::{Principal, QueryId, Statement};
use parking_lot::Mutex;
use tokio::task::AbortHandle;

use self::spool::{Spool, Stored};
use super::problem::Problem;

/// The time for which a result is kept, counted anew after each fetch.
const KEPT_FOR: Duration = Duration::from_secs(3600);
/// The most queries whose results are kept or expected.
const RESULTS_MAX: usize = 1_000;

/// All results of a server; clones share them.
#[derive(Clone, Debug)]
pub(super) struct Results(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    folder: PathBuf,
    kept: Mutex<BTreeMap<QueryId, Kept>>,
    bytes: Arc<AtomicU64>,
}

#[derive(Debug)]
struct Kept {
    owner: Principal,
    /// The time when the result is deleted; `None` while the query runs.
    until: Option<Instant>,
    work: Option<AbortHandle>,
    result: Later,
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
    pub(super) fn new(folder: PathBuf) -> Self {
        Self(Arc::new(Shared { folder, kept: Mutex::default(), bytes: Arc::default() }))
    }

    /// Registers a query whose result comes later.
    pub(super) fn expect(&self, id: QueryId, owner: &Principal) -> Result<(), Problem> {
        let mut kept = self.0.kept.lock();
        let now = Instant::now();
        kept.retain(|_, kept| kept.until.is_none_or(|until| until > now));
        if kept.len() >= RESULTS_MAX {
            return Err(Problem::busy(format!("{RESULTS_MAX} results wait to be fetched")));
        }
        kept.insert(id, Kept { owner: owner.clone(), until: None, work: None, result: Later::Running });
        Ok(())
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
            kept.until = Instant::now().checked_add(KEPT_FOR);
        }
    }

    /// Returns the state of a query, if it is registered here and belongs to `principal`.
    pub(super) fn find(&self, id: QueryId, principal: &Principal) -> Option<Later> {
        let mut kept = self.0.kept.lock();
        let now = Instant::now();
        kept.retain(|_, kept| kept.until.is_none_or(|until| until > now));
        let kept = kept.get_mut(&id).filter(|kept| kept.owner == *principal)?;
        if kept.until.is_some() {
            kept.until = now.checked_add(KEPT_FOR);
        }
        Some(kept.result.clone())
    }

    /// Returns the same for an id as a client writes it.
    pub(super) fn named(&self, id: &str, principal: &Principal) -> Result<(QueryId, Later), Problem> {
        let found = id.parse().ok().and_then(|id| Some((id, self.find(id, principal)?)));
        found.ok_or_else(|| {
            Problem::not_found(format!("no result of a query `{id}` is available on this node"))
        })
    }

    /// Deletes a result, or stops its query; returns false if there is none.
    pub(super) fn forget(&self, id: QueryId, principal: &Principal) -> bool {
        let mut kept = self.0.kept.lock();
        if kept.get(&id).is_none_or(|kept| kept.owner != *principal) {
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
        (id, statement): (QueryId, Statement),
        first: Option<RecordBatch>,
        rest: SendableRecordBatchStream,
    ) -> Result<Arc<Stored>, Problem> {
        let (folder, schema, held) = (self.0.folder.clone(), rest.schema(), Arc::clone(&self.0.bytes));
        let mut spool = blocking(move || Spool::begin(&folder, statement, schema, held)).await?;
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
