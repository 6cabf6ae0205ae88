//! The queries of a node: those that run, and the last ones that ran.

pub(crate) mod admission;
pub(crate) mod metrics;
pub(crate) mod noted;
pub(crate) mod quota;
mod rows;
mod running;
pub(crate) mod system;
pub(crate) mod trace;

use std::{
    collections::{BTreeMap, VecDeque},
    pin::pin,
    sync::Arc,
    time::{Duration, Instant},
};

use datafusion::{error::DataFusionError, execution::SendableRecordBatchStream};
use genomdb_executor::{QueryOptions, Usage};
use genomdb_loader::CancelToken;
use parking_lot::Mutex;

pub(crate) use self::rows::Started;
pub use self::running::{Outcome, ParseQueryIdError, QueryId, QueryState, RunningQuery};
use self::{
    admission::{Admission, Lane, Permit},
    metrics::Metrics,
    rows::Rows,
};
use crate::{Identity, Interruption, Principal, QueryError, accounts::audit::Audit};

/// The most queries that the log remembers.
const LOG_MAX: usize = 1_000;

/// A query counts against its quotas until this is dropped.
pub(crate) type Slot = tokio::sync::oneshot::Sender<()>;

/// All queries of a node; clones share the lists.
#[derive(Clone, Debug, Default)]
pub struct Queries(Arc<Mutex<Lists>>);

#[derive(Debug, Default)]
struct Lists {
    running: BTreeMap<QueryId, Arc<RunningQuery>>,
    /// The queries that ended, the latest last.
    ended: VecDeque<Arc<RunningQuery>>,
    metrics: Metrics,
    audit: Audit,
}

impl Queries {
    /// Returns the running queries, the oldest first.
    pub fn list(&self) -> Vec<Arc<RunningQuery>> {
        let mut running: Vec<_> = self.0.lock().running.values().cloned().collect();
        running.sort_by_key(|query| query.since);
        running
    }

    /// Returns the last queries that ended, the latest last.
    pub fn log(&self) -> Vec<Arc<RunningQuery>> {
        self.0.lock().ended.iter().cloned().collect()
    }

    /// Returns the counters of the queries, and of everything else on the node.
    pub fn metrics(&self) -> Metrics {
        self.0.lock().metrics.clone()
    }

    pub(crate) fn audit(&self) -> Audit {
        self.0.lock().audit.clone()
    }

    /// Returns a query that runs, or one of the last that ended, if `principal` may see it.
    pub fn find(&self, id: QueryId, principal: &Principal) -> Option<Arc<RunningQuery>> {
        let lists = self.0.lock();
        let ended = || lists.ended.iter().rev().find(|query| query.id == id);
        let query = lists.running.get(&id).or_else(ended)?;
        is_visible_to(query, principal).then(|| Arc::clone(query))
    }

    /// Stops a query; returns false if none with this id runs that `principal` may stop.
    pub fn cancel(&self, id: QueryId, principal: &Principal) -> bool {
        let query = self.0.lock().running.get(&id).cloned().filter(|query| is_visible_to(query, principal));
        query.inspect(|query| query.stop(Interruption::Cancelled)).is_some()
    }

    /// Lists a query until the registration is dropped.
    pub fn begin(&self, text: Arc<str>, principal: &Principal) -> Registration {
        self.begin_for(text, &principal.clone().into())
    }

    /// As [`Queries::begin`], for a sender whose access may be revoked.
    pub fn begin_for(&self, text: Arc<str>, sender: &Identity) -> Registration {
        loop {
            if let Some(registration) = self.begin_with_id(QueryId::random(), Arc::clone(&text), sender) {
                return registration;
            }
        }
    }

    /// Lists a query under a given id; `None` if there is a query with this id.
    pub fn begin_with_id(&self, id: QueryId, text: Arc<str>, sender: &Identity) -> Option<Registration> {
        let query = Arc::new(RunningQuery::new(id, text, sender.clone()));
        let mut lists = self.0.lock();
        let is_known = lists.running.contains_key(&id) || lists.ended.iter().any(|query| query.id == id);
        if is_known {
            return None;
        }
        if lists.audit.is_on() {
            query.usage.keep_reads();
        }
        lists.running.insert(id, Arc::clone(&query));
        Some(Registration { list: self.clone(), query, deadline: None, slot: tokio::sync::OnceCell::new() })
    }
}

/// As [`Identity::may_see`], by name. That suffices for running queries: those of a dropped user are stopped.
pub fn is_visible_to(query: &RunningQuery, principal: &Principal) -> bool {
    Identity::from(principal.clone()).may_see(query)
}

/// The entry of a query in the list of running ones, until this is dropped.
#[derive(Debug)]
pub struct Registration {
    list: Queries,
    query: Arc<RunningQuery>,
    deadline: Option<(Instant, Duration)>,
    /// Set once the quotas of its user have admitted the query.
    pub(crate) slot: tokio::sync::OnceCell<Option<Slot>>,
}

impl Drop for Registration {
    fn drop(&mut self) {
        // A query that is dropped before its outcome is known was left by its reader, or has failed by its
        // timeout if its time is over.
        let over = self.deadline.filter(|(deadline, _)| *deadline <= Instant::now());
        self.query.end(match over.map(|(_, timeout)| Interruption::Timeout(timeout)) {
            Some(timeout) => Outcome::of(Some(&timeout), &timeout),
            None => Outcome::Abandoned,
        });
        self.query.trace.end_query(&self.query);
        let audit = self.list.audit();
        if audit.is_on() && !self.query.noted.lock().is_recorded {
            audit.add_with(self.query.audit_record(), self.query.usage.reads());
        }
        let mut lists = self.list.0.lock();
        lists.running.remove(&self.query.id);
        lists.metrics.query_ended(&self.query);
        while lists.ended.len() >= LOG_MAX {
            lists.ended.pop_front();
        }
        lists.ended.push_back(Arc::clone(&self.query));
    }
}

/// Waits until a query is stopped, or its time is over.
async fn interrupted(query: &RunningQuery, deadline: Option<(Instant, Duration)>) -> Interruption {
    let over = async {
        match deadline {
            Some((at, timeout)) => {
                tokio::time::sleep_until(at.into()).await;
                timeout
            }
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        biased;
        reason = query.stopped() => reason,
        timeout = over => Interruption::Timeout(timeout),
    }
}

impl Registration {
    /// Returns the id of the query.
    pub fn id(&self) -> QueryId {
        self.query.id
    }

    /// Returns the query.
    pub fn query(&self) -> &Arc<RunningQuery> {
        &self.query
    }

    /// Returns a function that tells why the query was stopped, if it was.
    pub(crate) fn interruption(&self) -> Arc<dyn Fn() -> Option<Interruption> + Send + Sync> {
        let (query, deadline) = (Arc::clone(&self.query), self.deadline);
        Arc::new(move || {
            let over = deadline.filter(|(deadline, _)| *deadline <= Instant::now());
            over.map(|(_, timeout)| Interruption::Timeout(timeout)).or_else(|| query.stop.borrow().clone())
        })
    }

    /// Returns the usage of the query; its scans add to it.
    pub(crate) fn usage(&self) -> Arc<Usage> {
        Arc::clone(&self.query.usage)
    }

    /// Ends the query `timeout` after its beginning, unless an earlier end is set.
    pub fn set_timeout(&mut self, timeout: Duration) {
        let Some(at) = self.query.since.checked_add(timeout) else { return };
        if self.deadline.is_none_or(|(earlier, _)| at < earlier) {
            self.deadline = Some((at, timeout));
        }
    }

    /// Waits for the beginning of the query, unless it is stopped before.
    pub(crate) async fn unless_stopped<T, E: From<DataFusionError>>(
        &self,
        begin: impl Future<Output = Result<T, E>>,
    ) -> Result<T, E> {
        tokio::select! {
            biased;
            interruption = interrupted(&self.query, self.deadline) => {
                Err(DataFusionError::from(interruption).into())
            }
            begun = begin => begun,
        }
    }

    /// Waits for a write that looks at `cancel`, even if the query is stopped: the write may be done by then,
    /// and a client that was told otherwise would repeat it.
    ///
    /// # Errors
    ///
    /// That of the write; or why the query was stopped, if the write did not take effect.
    pub async fn write<T, E: Into<QueryError>>(
        &self,
        cancel: &CancelToken,
        write: impl Future<Output = Result<T, E>>,
    ) -> Result<T, QueryError> {
        let mut write = pin!(write);
        let interruption = tokio::select! {
            biased;
            interruption = interrupted(&self.query, self.deadline) => interruption,
            written = &mut write => return written.map_err(Into::into),
        };
        cancel.cancel();
        write.await.map_err(|error| {
            let error = error.into();
            if error.is_unknown() { error } else { DataFusionError::from(interruption).into() }
        })
    }

    /// Waits for the turn of the query.
    pub(crate) async fn admitted(
        &self,
        admission: &Admission,
        lane: Lane,
        options: &QueryOptions,
    ) -> Result<Permit, DataFusionError> {
        let since = self.query.set_queued(options.priority);
        let turn = async {
            admission
                .admit_user(&self.query.identity, lane, options.priority)
                .await
                .map_err(|busy| Interruption::Busy(busy).into())
        };
        let permit = self.unless_stopped(turn).await;
        self.query.set_running(since);
        permit
    }

    /// Returns the rows of the query, which is listed until the last of them, or until they are dropped.
    pub(crate) fn rows(self, started: Started) -> SendableRecordBatchStream {
        Box::pin(Rows::new(started, self))
    }
}

#[cfg(test)]
mod tests {
    use genomdb_loader::LoadError;
    use genomdb_storage::StorageError;

    use super::*;

    #[tokio::test]
    async fn a_write_that_is_stopped_says_itself_what_became_of_it() {
        let unknown = StorageError::Unknown { reason: "no answer".into() };
        let ends = [Ok(5), Err(LoadError::Cancelled), Err(LoadError::Storage(unknown))];
        let expected = [Ok(5), Err(Some(Interruption::Cancelled)), Err(None)];
        for (end, expected) in ends.into_iter().zip(expected) {
            let queries = Queries::default();
            let registration = queries.begin("INSERT".into(), &Principal::local());
            let cancel = CancelToken::new();
            let write = async {
                assert!(queries.cancel(registration.id(), &Principal::local()));
                cancel.cancelled().await;
                end
            };
            let written = registration.write(&cancel, write).await;
            assert_eq!(written.map_err(|error| Interruption::of_query(&error).cloned()), expected);
        }
    }

    #[test]
    fn a_query_left_behind_its_time_has_failed_by_its_timeout() {
        let queries = Queries::default();
        let outcome = |timeout| {
            let mut registration = queries.begin("SELECT 1".into(), &Principal::local());
            registration.set_timeout(timeout);
            let query = Arc::clone(registration.query());
            drop(registration);
            query.outcome().cloned().unwrap()
        };
        assert_eq!(outcome(Duration::from_secs(3600)), Outcome::Abandoned);
        let failed = outcome(Duration::ZERO);
        assert!(matches!(&failed, Outcome::Failed(why) if why.contains("0 ms")), "{failed:?}");
    }
}
