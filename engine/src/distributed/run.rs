//! One attempt at a query on several workers, which are watched from their first report to their last.

use std::{fmt::Display, sync::Arc};

use datafusion::{
    common::{DataFusionError, Result},
    execution::SendableRecordBatchStream,
    physical_plan::stream::RecordBatchStreamAdapter,
};
use futures::{
    StreamExt as _, TryStreamExt as _,
    channel::mpsc,
    future::join_all,
    stream::{self, FuturesUnordered},
};
use genomdb_executor::{Usage, Used, WorkCounts, distributed::Restart};
use tokio::{runtime::Handle, time::timeout};
use tonic::{Code, Status, Streaming, codegen::http::uri::PathAndQuery};
use tonic_prost::ProstCodec;

use super::{
    Peers,
    protocol::{self, Member, OPEN, Open, Progress, SILENCE_MAX},
};
use crate::{OwnedTask, error::remote::RemoteError};

/// Workers that have planned a query; dropping this ends their tasks.
pub(super) struct Run {
    /// Dropping one asks a worker for its last report.
    requests: Vec<mpsc::UnboundedSender<Open>>,
    /// One message of each worker that agrees to the first row.
    agreements: mpsc::UnboundedReceiver<()>,
    watchers: FuturesUnordered<OwnedTask<Result<()>>>,
}

/// The reason why a node does not take part.
pub(super) struct Refusal {
    pub(super) node: u64,
    pub(super) reason: String,
    /// Whether the cause is the query, and not the node.
    pub(super) is_of_query: bool,
}

impl Run {
    /// Sends a query to its workers, and waits until all have planned it.
    pub(super) async fn open(peers: &Peers, open: &Open, usage: &Arc<Usage>) -> Result<Self, Vec<Refusal>> {
        let send = |(own, member)| send(peers, member, Open { own, ..open.clone() });
        let answers = join_all((0..).zip(&open.team).map(send)).await;
        let (agree, agreements) = mpsc::unbounded();
        let (mut run, mut refusals) =
            (Self { requests: Vec::new(), agreements, watchers: FuturesUnordered::new() }, Vec::new());
        for (&Member { node, .. }, result) in open.team.iter().zip(answers) {
            match result {
                Ok((request, reports)) => {
                    let counted = Counted {
                        usage: Arc::clone(usage),
                        last: Used::default(),
                        last_work: WorkCounts::default(),
                        has_plan: run.requests.is_empty(),
                    };
                    run.requests.push(request);
                    run.watchers.push(OwnedTask::spawn(
                        &Handle::current(),
                        watch(node, reports, counted, agree.clone()),
                    ));
                }
                Err(status) => refusals.push(Refusal {
                    node,
                    reason: if status.code() == Code::Unimplemented {
                        "it runs another build"
                    } else {
                        status.message()
                    }
                    .to_owned(),
                    is_of_query: status.code() == Code::FailedPrecondition,
                }),
            }
        }
        if refusals.is_empty() { Ok(run) } else { Err(refusals) }
    }

    /// Returns the rows of the query. They end without an error only after every worker has sent its last report.
    pub(super) fn guard(
        self,
        restart: Option<Restart>,
        rows: SendableRecordBatchStream,
    ) -> SendableRecordBatchStream {
        let schema = rows.schema();
        let rows = stream::try_unfold((self, restart, rows), async |(mut run, restart, mut rows)| {
            let batch = watching(&mut run.watchers, rows.try_next()).await?;
            if restart.as_ref().is_some_and(|restart| !restart.rule_out()) {
                return Err(RemoteError::large_value().portable());
            }
            if let Some(batch) = batch? {
                if restart.is_some() {
                    run.announce_first_row().await?;
                }
                return Ok(Some((batch, (run, None, rows))));
            }
            run.requests.clear();
            while let Some(watched) = run.watchers.next().await {
                watched.map_err(joined)??;
            }
            Ok(None)
        });
        Box::pin(RecordBatchStreamAdapter::new(schema, rows))
    }

    /// Waits until no task can make the query start again.
    async fn announce_first_row(&mut self) -> Result<()> {
        for request in &self.requests {
            let _lost_node_is_watched = request.unbounded_send(Open::default());
        }
        for _ in &self.requests {
            let agreement = self.agreements.by_ref().chain(stream::pending()).into_future();
            let _agreed = watching(&mut self.watchers, agreement).await?;
        }
        Ok(())
    }
}

/// Waits for some work, unless a worker fails.
async fn watching<T>(
    watchers: &mut FuturesUnordered<OwnedTask<Result<()>>>,
    mut work: impl Future<Output = T> + Unpin,
) -> Result<T> {
    loop {
        tokio::select! {
            biased;
            Some(watched) = watchers.next() => watched.map_err(joined)??,
            done = &mut work => return Ok(done),
        }
    }
}

fn joined(error: tokio::task::JoinError) -> DataFusionError {
    DataFusionError::ExecutionJoin(Box::new(error))
}

async fn within<T>(result: impl Future<Output = Result<T, Status>>) -> Result<T, Status> {
    let silent = |_| Status::unavailable(format!("no response for {} s", SILENCE_MAX.as_secs()));
    timeout(SILENCE_MAX, result).await.map_err(silent)?
}

async fn next(reports: &mut Streaming<Progress>) -> Result<Progress, Status> {
    within(reports.message()).await?.ok_or_else(|| Status::unavailable("it closed the connection"))
}

async fn send(
    peers: &Peers,
    member: &Member,
    open: Open,
) -> Result<(mpsc::UnboundedSender<Open>, Streaming<Progress>), Status> {
    let (request, later) = mpsc::unbounded();
    let messages = stream::iter([open]).chain(later);
    let call = async {
        let mut client = protocol::client(peers.channel(&member.address)).await?;
        client
            .streaming(tonic::Request::new(messages), PathAndQuery::from_static(OPEN), ProstCodec::default())
            .await
    };
    let mut reports = within(call).await?.into_inner();
    while !next(&mut reports).await?.is_ready {}
    Ok((request, reports))
}

/// The part of a query's usage that one worker has reported.
struct Counted {
    usage: Arc<Usage>,
    last: Used,
    last_work: WorkCounts,
    /// Whether this worker counts the planned blocks: all have the same.
    has_plan: bool,
}

impl Counted {
    fn update_work(&mut self, now: WorkCounts) {
        let now = WorkCounts { rows_planned: if self.has_plan { now.rows_planned } else { 0 }, ..now };
        self.usage.add_remote_work(&std::mem::replace(&mut self.last_work, now), &now);
    }

    fn update(&mut self, mut now: Used) -> Result<()> {
        if !self.has_plan {
            (now.blocks_planned, now.blocks_known) = (0, 0);
        }
        self.usage.add_remote(&std::mem::replace(&mut self.last, now), &now)
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        let _reported_before = self.update(Used { memory: 0, ..self.last });
    }
}

async fn watch(
    node: u64,
    mut reports: Streaming<Progress>,
    mut counted: Counted,
    agree: mpsc::UnboundedSender<()>,
) -> Result<()> {
    let lost = |cause: &dyn Display| RemoteError::lost(node, cause).portable();
    let mut counts = std::collections::HashMap::new();
    loop {
        let progress = next(&mut reports).await.map_err(|status| lost(&status.message()))?;
        counted.update(progress.used())?;
        counted.update_work(progress.work());
        for mut warning in progress.warnings() {
            // Each report has the node's counts so far.
            if let Some(count) = warning.count {
                let before = counts.insert(warning.finding().to_owned(), count).unwrap_or(0);
                warning = warning.with_count(count.saturating_sub(before));
            }
            counted.usage.warnings().report(warning)?;
        }
        match progress.goes_on {
            Some(true) => _ = agree.unbounded_send(()),
            Some(false) => return Err(RemoteError::large_value().portable()),
            None => {}
        }
        if progress.is_last {
            return Ok(());
        }
    }
}
