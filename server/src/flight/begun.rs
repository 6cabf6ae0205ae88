//! Queries that begin when their ticket is made, so that the first rows are ready when the reader comes.
//!
//! A ticket holds all that it takes to run its query, so that a query that was given up can begin again.

use std::{collections::HashMap, sync::Arc, time::Duration};

use futures::{StreamExt as _, TryFutureExt as _, stream};
use genomdb_engine::{Identity, OwnedTask};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tonic::Status;

use super::{Caller, done, statement::Run};
use crate::sessions::Key;

/// The most queries that wait for their readers; further ones begin when their readers come.
const BEGUN_MAX: usize = 128;
/// The longest time that a query waits for its reader.
const TIMEOUT: Duration = Duration::from_secs(1);

type Task = OwnedTask<Result<Run, Status>>;

/// The queries that have begun, by their numbers.
#[derive(Clone, Default)]
pub(super) struct Begun(Arc<Mutex<HashMap<u64, Entry>>>);

struct Entry {
    /// The user of the query; another one sees other system tables, and has other settings.
    sender: Identity,
    sessions: [Option<Key>; 2],
    task: Task,
    _end: OwnedTask<()>,
}

impl Begun {
    /// Returns whether one more query may wait.
    pub(super) fn has_room(&self) -> bool {
        self.0.lock().len() < BEGUN_MAX
    }

    /// Begins a query for a reader who will come soon.
    pub(super) fn begin(
        &self,
        (query, caller): (u64, &Caller),
        queries: &Handle,
        run: impl Future<Output = Result<Run, Status>> + Send + 'static,
    ) {
        let own = self.clone();
        let end = async move {
            tokio::time::sleep(TIMEOUT).await;
            let _given_up = own.0.lock().remove(&query);
        };
        let entry = Entry {
            sender: caller.sender.clone(),
            sessions: caller.sessions(),
            task: OwnedTask::spawn(queries, with_first_rows(run, queries.clone())),
            _end: OwnedTask::spawn(queries, end),
        };
        self.0.lock().insert(query, entry);
    }

    /// Takes the query that was begun for the same caller, if it is still there.
    pub(super) fn take(&self, query: u64, caller: &Caller) -> Option<Task> {
        let mut begun = self.0.lock();
        let entry = begun.get(&query)?;
        let is_theirs = entry.sender.is(&caller.sender) && entry.sessions == caller.sessions();
        is_theirs.then(|| begun.remove(&query).map(|entry| entry.task)).flatten()
    }
}

/// Runs a query up to its first rows, which wait for the reader.
async fn with_first_rows(
    run: impl Future<Output = Result<Run, Status>>,
    queries: Handle,
) -> Result<Run, Status> {
    let mut run = run.await?;
    let mut rows = std::mem::replace(&mut run.rows, stream::empty().boxed());
    let first = OwnedTask::spawn(&queries, async move {
        let first = rows.next().await;
        Ok((first, rows))
    });
    let all = async move {
        let (first, rest) = done(first).await?;
        Ok(stream::iter(first).chain(rest))
    };
    run.rows = all.try_flatten_stream().boxed();
    Ok(run)
}
