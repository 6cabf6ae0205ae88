//! A statement that is being executed.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use genomdb_client::{Client, QueryId};
use genomdb_engine::{Node, RunningQuery};
use tokio::{
    sync::{mpsc, watch},
    task::JoinSet,
};

use super::{Failure, warnings::Warnings};

/// The most batches that wait for a slow terminal.
const BATCHES_MAX: usize = 4;
/// The time between two polls of the progress of a query.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The time that a server has to stop a query.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(2);

/// An event of a running statement. In turn: columns, batches and the end; or a report and the end; or a
/// failure at any point.
#[derive(Debug)]
pub enum Event {
    /// The columns of the result.
    Columns(SchemaRef),
    /// Some rows of the result.
    Batch(RecordBatch),
    /// The report of a statement that returns no rows.
    Done(String),
    /// The end of the result.
    End,
    /// The failure of the statement; nothing follows.
    Failed(Failure),
}

/// The progress of a query.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// Rows that it has returned.
    pub rows: u64,
    /// Bytes that it has read from the store.
    pub bytes_read: u64,
    /// Blocks that it has read.
    pub blocks_read: u64,
    /// Blocks that it need not read.
    pub blocks_pruned: u64,
}

/// A phase of a long query.
#[derive(Clone, Debug, derive_more::Display)]
#[display("{name}: {percent} %, about {} left", indicatif::HumanDuration(*remaining))]
pub struct Phase {
    pub(crate) name: String,
    /// The share of the phase that is done.
    pub percent: u8,
    pub(crate) remaining: Duration,
}

/// A statement that is being executed; dropping it ends the work.
#[derive(Debug)]
pub struct Running {
    events: mpsc::Receiver<Event>,
    /// The task that executes it; it ends when this value is dropped.
    _work: JoinSet<()>,
    location: QueryLocation,
    /// Whether the statement may change stored data.
    writes: bool,
    /// Whether a load draws a bar of its own.
    has_bar: bool,
    began: Instant,
    warnings: Warnings,
}

/// The node or server of a query, with the key that finds it among those that run.
#[derive(Clone, Debug)]
pub(super) enum QueryLocation {
    Node(Arc<Node>, Arc<str>),
    Server(Client, QueryId),
}

/// The sender of a statement's events.
#[derive(Clone, Debug)]
pub(super) struct Events {
    sender: mpsc::Sender<Event>,
    pub(super) warnings: Warnings,
}

impl Events {
    /// Sends an event; returns false if the receiver is gone.
    pub(super) async fn send(&self, event: Event) -> bool {
        self.sender.send(event).await.is_ok()
    }
}

impl Running {
    /// Starts `work` on the runtime.
    pub(super) fn start<F>(location: QueryLocation, writes: bool, work: impl FnOnce(Events) -> F) -> Self
    where
        F: Future<Output = Result<(), Failure>> + Send + 'static,
    {
        let (sender, events) = mpsc::channel(BATCHES_MAX);
        let warnings = Warnings::default();
        let sender = Events { sender, warnings: warnings.clone() };
        let execution = work(sender.clone());
        let mut work = JoinSet::new();
        work.spawn(async move {
            let last = match execution.await {
                Ok(()) => Event::End,
                Err(failure) => Event::Failed(failure),
            };
            let _nobody_listens = sender.send(last).await;
        });
        Self { events, _work: work, location, writes, has_bar: false, began: Instant::now(), warnings }
    }

    /// Sets whether a load draws a bar of its own.
    pub(super) fn with_bar(self, has_bar: bool) -> Self {
        Self { has_bar, ..self }
    }

    /// Returns whether a load draws a bar of its own, which replaces the progress line.
    pub const fn has_bar(&self) -> bool {
        self.has_bar
    }

    /// Waits for the next event. The future may be dropped, and the function called again.
    pub async fn next(&mut self) -> Event {
        let lost = || Event::Failed(Failure::new("the query ended in an unexpected way"));
        self.events.recv().await.unwrap_or_else(lost)
    }

    /// Returns the warnings, which are complete with the last event.
    pub(crate) fn warnings(&self) -> Warnings {
        self.warnings.clone()
    }

    /// Returns the warnings so far, as the shell prints them.
    pub fn warning_messages(&self) -> Vec<String> {
        self.warnings.messages()
    }

    /// Returns the time at which the statement began.
    pub const fn began(&self) -> Instant {
        self.began
    }

    /// Cancels the statement, also on the server. For one that writes, waits for its end and returns its
    /// report or failure.
    pub async fn cancel(mut self) -> Option<Event> {
        self.location.stop().await;
        while self.writes {
            match self.next().await {
                last @ (Event::Done(_) | Event::Failed(_)) => return Some(last),
                Event::Columns(_) | Event::Batch(_) => {}
                Event::End => return None,
            }
        }
        None
    }

    /// Starts to watch the progress of the query.
    pub fn watch(&self) -> Watcher {
        let (sender, progress) = watch::channel(Default::default());
        let location = self.location.clone();
        let mut looking = JoinSet::new();
        looking.spawn(async move {
            loop {
                if let Some(progress) = location.progress().await {
                    sender.send_replace(progress);
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        });
        Watcher { progress, _looking: looking }
    }
}

impl QueryLocation {
    /// Tells the query to stop.
    pub(super) async fn stop(&self) {
        match self {
            Self::Node(node, text) => {
                if let Some(query) = running(node, text) {
                    node.queries().cancel(query.id, &query.principal);
                }
            }
            Self::Server(client, id) => {
                // The response does not matter: the connection closes all the same.
                let _late = tokio::time::timeout(CANCEL_TIMEOUT, client.cancel(*id)).await;
            }
        }
    }

    async fn progress(&self) -> Option<(Progress, Option<Phase>)> {
        match self {
            Self::Node(node, text) => {
                let query = running(node, text)?;
                let used = query.used();
                let (bytes_read, blocks_read) = (used.bytes_read, used.blocks_read);
                let progress = Progress {
                    rows: query.rows(),
                    bytes_read,
                    blocks_read,
                    blocks_pruned: used.blocks_pruned(),
                };
                let phase = query.phase().map(|own| Phase {
                    name: own.name.to_owned(),
                    percent: own.percent,
                    remaining: own.remaining,
                });
                Some((progress, phase))
            }
            Self::Server(client, id) => {
                let status = client.status(*id).await.ok()??;
                let genomdb_client::Progress { rows, bytes_read, blocks_read, blocks_pruned, .. } =
                    status.progress;
                let phase = status.phase.map(|own| Phase {
                    name: own.name,
                    percent: own.percent,
                    remaining: Duration::from_millis(own.remaining_ms),
                });
                Some((Progress { rows, bytes_read, blocks_read, blocks_pruned }, phase))
            }
        }
    }
}

/// Returns the running query of a text.
fn running(node: &Node, text: &Arc<str>) -> Option<Arc<RunningQuery>> {
    node.queries().list().into_iter().find(|query| Arc::ptr_eq(&query.text, text))
}

/// Watches the progress of a query.
#[derive(Debug)]
pub struct Watcher {
    progress: watch::Receiver<(Progress, Option<Phase>)>,
    /// The task that polls the progress; it ends when this value is dropped.
    _looking: JoinSet<()>,
}

impl Watcher {
    /// Returns the latest known progress.
    pub fn progress(&self) -> Progress {
        self.progress.borrow().0
    }

    /// Returns the latest known phase.
    #[doc(hidden)]
    pub fn phase(&self) -> Option<Phase> {
        self.progress.borrow().1.clone()
    }
}
