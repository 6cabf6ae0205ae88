//! One query: its id, its user, its progress and its outcome.

use std::{
    fmt,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU8, AtomicU64, Ordering},
    },
    time::{Duration, Instant, SystemTime},
};

use genomdb_executor::{Phase, Priority, Usage, Used, WorkCounts};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::{noted::Noted, trace::Trace};
use crate::{
    ErrorClass, Identity, Interruption, Principal, QueryError, Role, Warning,
    runtime::{milliseconds, random},
};

/// The id of a query: 16 hexadecimal digits, random, so that those of several nodes differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
#[display("{:016x}", self.0)]
pub struct QueryId(u64);

impl QueryId {
    /// The header with the id of a query, in requests and responses.
    pub const HEADER: &str = "x-genomdb-query-id";

    /// Returns a random id.
    pub fn random() -> Self {
        Self(random::number())
    }

    /// Returns the id with this number.
    pub const fn from_number(number: u64) -> Self {
        Self(number)
    }

    /// Returns the number of the id.
    pub const fn number(self) -> u64 {
        self.0
    }
}

/// The error of a text that is no id of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a query id must be 16 hexadecimal digits")]
pub struct ParseQueryIdError;

impl std::str::FromStr for QueryId {
    type Err = ParseQueryIdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_hex = text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        is_hex.then(|| u64::from_str_radix(text, 16).ok().map(Self)).flatten().ok_or(ParseQueryIdError)
    }
}

/// The state of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QueryState {
    /// The query is read and planned.
    Planning,
    /// The query waits for its turn.
    Queued,
    /// The query reads and computes, or waits for its reader.
    Running,
    /// The query has ended.
    Ended,
}

impl QueryState {
    /// Returns the name of the state in lists.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Planning => "planning",
            Self::Queued => "queued",
            Self::Running => "running",
            Self::Ended => "ended",
        }
    }
}

/// The outcome of a query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// All rows were returned.
    Done,
    /// Somebody stopped the query.
    Cancelled,
    /// The reader of the rows went away.
    Abandoned,
    /// The query was not admitted: there were too many others.
    Refused(String),
    /// The query failed.
    Failed(String),
}

impl Outcome {
    /// Returns the name of the outcome in lists.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Cancelled => "cancelled",
            Self::Abandoned => "abandoned",
            Self::Refused(_) => "refused",
            Self::Failed(_) => "failed",
        }
    }

    /// Returns the error of a query that was refused or failed.
    pub fn error(&self) -> Option<&str> {
        match self {
            Self::Refused(error) | Self::Failed(error) => Some(error),
            Self::Done | Self::Cancelled | Self::Abandoned => None,
        }
    }

    pub(super) fn of(interruption: Option<&Interruption>, error: &impl fmt::Display) -> Self {
        match interruption {
            Some(Interruption::Cancelled) => Self::Cancelled,
            Some(Interruption::Busy(busy)) => Self::Refused(busy.to_string()),
            _ => Self::Failed(error.to_string()),
        }
    }
}

/// A query that runs, or has run.
#[derive(Debug)]
pub struct RunningQuery {
    /// The id of the query.
    pub id: QueryId,
    /// The text of the query.
    pub text: Arc<str>,
    /// The user who sent the query.
    pub principal: Principal,
    /// The time when the query began, by the clock of the machine.
    pub began: SystemTime,
    pub(crate) identity: Identity,
    pub(super) since: Instant,
    pub(crate) usage: Arc<Usage>,
    rows: AtomicU64,
    result_bytes: AtomicU64,
    written: AtomicU64,
    /// A [`QueryState`] and a [`Priority`].
    state: AtomicU8,
    priority: AtomicU8,
    queued_ms: AtomicU64,
    outcome: OnceLock<(Outcome, Duration)>,
    pub(super) class: OnceLock<ErrorClass>,
    /// The reason why the query is to stop.
    pub(super) stop: watch::Sender<Option<Interruption>>,
    pub(crate) noted: Mutex<Noted>,
    /// The records of the file that the query has sent; its own rows are chunks of bytes.
    pub(crate) exported: Mutex<Option<u64>>,
    pub(crate) trace: Trace,
}

impl RunningQuery {
    pub(super) fn new(id: QueryId, text: Arc<str>, identity: Identity) -> Self {
        Self {
            id,
            text,
            principal: Principal::clone(&identity),
            identity,
            began: SystemTime::now(),
            since: Instant::now(),
            usage: Arc::default(),
            rows: AtomicU64::new(0),
            result_bytes: AtomicU64::new(0),
            written: AtomicU64::new(0),
            state: AtomicU8::new(QueryState::Planning as u8),
            priority: AtomicU8::new(Priority::Normal as u8),
            queued_ms: AtomicU64::new(0),
            outcome: OnceLock::new(),
            class: OnceLock::new(),
            stop: watch::Sender::new(None),
            noted: Mutex::default(),
            exported: Mutex::default(),
            trace: Trace::of_query(),
        }
    }

    /// Returns how long the query has run, or ran.
    pub fn elapsed(&self) -> Duration {
        self.outcome.get().map_or_else(|| self.since.elapsed(), |(_, elapsed)| *elapsed)
    }

    /// Returns how long the query waited for its turn.
    pub fn queued(&self) -> Duration {
        Duration::from_millis(self.queued_ms.load(Ordering::Relaxed))
    }

    /// Returns the number of rows that the query has returned.
    pub fn rows(&self) -> u64 {
        self.rows.load(Ordering::Relaxed)
    }

    /// Returns the bytes that the returned rows took in memory.
    pub fn result_bytes(&self) -> u64 {
        self.result_bytes.load(Ordering::Relaxed)
    }

    /// Returns the number of rows that the statement has added to tables.
    pub fn written(&self) -> u64 {
        self.written.load(Ordering::Relaxed)
    }

    /// Returns what the query has read, and the memory that it holds.
    pub fn used(&self) -> Used {
        self.usage.now()
    }

    /// Returns the counters from which its phase follows.
    #[doc(hidden)]
    pub fn work(&self) -> WorkCounts {
        self.usage.work()
    }

    /// Returns its current phase, if it has run for some seconds and the end of that phase is known.
    pub fn phase(&self) -> Option<Phase> {
        self.usage.phase().filter(|_| self.outcome().is_none())
    }

    /// Returns the warnings so far; some are found only while the rows are read.
    pub fn warnings(&self) -> Vec<Warning> {
        self.usage.warnings().to_vec()
    }

    /// Adds a warning, unless the settings of the query turn it off.
    ///
    /// # Errors
    ///
    /// If they make it an error.
    pub fn warn(&self, warning: Warning) -> Result<(), QueryError> {
        Ok(self.usage.warnings().report(warning)?)
    }

    /// Returns the priority of the query.
    pub fn priority(&self) -> Priority {
        let all = [Priority::Low, Priority::Normal, Priority::High];
        let number = self.priority.load(Ordering::Relaxed);
        all.into_iter().find(|priority| *priority as u8 == number).unwrap_or_default()
    }

    /// Returns the state of the query.
    pub fn state(&self) -> QueryState {
        if self.outcome.get().is_some() {
            return QueryState::Ended;
        }
        let all = [QueryState::Queued, QueryState::Running];
        let number = self.state.load(Ordering::Relaxed);
        all.into_iter().find(|state| *state as u8 == number).unwrap_or(QueryState::Planning)
    }

    /// Returns the outcome of the query; `None` while it runs.
    pub fn outcome(&self) -> Option<&Outcome> {
        self.outcome.get().map(|(outcome, _)| outcome)
    }

    pub(super) fn set_state(&self, state: QueryState) {
        self.state.store(state as u8, Ordering::Relaxed);
        self.trace.enter(state);
    }

    pub(super) fn set_queued(&self, priority: Priority) -> Instant {
        self.priority.store(priority as u8, Ordering::Relaxed);
        self.set_state(QueryState::Queued);
        Instant::now()
    }

    pub(super) fn set_running(&self, queued_since: Instant) {
        let queued = milliseconds::of(queued_since.elapsed());
        self.queued_ms.store(queued, Ordering::Relaxed);
        self.set_state(QueryState::Running);
    }

    /// Counts returned rows and bytes; returns the totals.
    pub(super) fn count(&self, rows: u64, bytes: u64) -> (u64, u64) {
        let rows = self.rows.fetch_add(rows, Ordering::Relaxed) + rows;
        (rows, self.result_bytes.fetch_add(bytes, Ordering::Relaxed) + bytes)
    }

    /// Counts rows that were added to a table.
    pub fn count_written(&self, rows: u64) {
        self.written.fetch_add(rows, Ordering::Relaxed);
    }

    /// Forgets the rows and the warnings of an attempt that has changed nothing.
    pub(crate) fn start_again(&self) {
        self.written.store(0, Ordering::Relaxed);
        self.usage.warnings().clear();
    }

    /// Sets the outcome of the query, unless it has one.
    pub fn end(&self, outcome: Outcome) {
        self.usage.end();
        let _first = self.outcome.set((outcome, self.since.elapsed()));
    }

    /// Returns the class of the error with which the query has ended.
    pub fn error_class(&self) -> Option<ErrorClass> {
        self.class.get().copied()
    }

    /// Sets the outcome of a query that failed.
    pub fn fail(&self, error: &QueryError) {
        if *self.class.get_or_init(|| error.class()) == ErrorClass::Forbidden {
            self.noted.lock().is_refused = true;
        }
        self.end(Outcome::of(Interruption::of_query(error), error));
    }

    /// Stops the query, unless it was stopped before.
    pub(crate) fn stop(&self, reason: Interruption) {
        self.stop.send_modify(|stop| _ = stop.get_or_insert(reason));
    }

    /// Completes when the query is to stop.
    pub(crate) async fn stopped(&self) -> Interruption {
        // The sender is here, so the channel is open.
        let mut stop = self.stop.subscribe();
        let reason = stop.wait_for(Option::is_some).await.ok().and_then(|reason| reason.clone());
        reason.unwrap_or(Interruption::Cancelled)
    }
}

impl Identity {
    /// Whether the user may see a query, and stop it.
    pub fn may_see(&self, query: &RunningQuery) -> bool {
        let is_named = |identity: &Self| matches!(identity.credential, crate::identity::Credential::Given);
        let is_same = self.id() == query.identity.id() || is_named(self) || is_named(&query.identity);
        self.role == Role::Admin || self.name == query.principal.name && is_same
    }
}
