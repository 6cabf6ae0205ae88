//! Decides where a query runs, and starts it again if it loses a node before its first row.

use std::{
    collections::{BTreeSet, HashMap},
    sync::{Arc, atomic::Ordering},
    time::UNIX_EPOCH,
};

use arrow::array::{ArrayRef, RecordBatch, StringArray};
use datafusion::{
    common::{DataFusionError, ParamValues, Result},
    execution::SendableRecordBatchStream,
    physical_plan::stream::RecordBatchStreamAdapter,
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use genomdb_executor::{
    ByteCount, Distribution, Executor, Planned, Prepared, Usage,
    distributed::{Explanation, Spans, Staged},
};
use genomdb_layout::catalog::TableEntry;
use genomdb_planner::Parameters;
use genomdb_planner::{FILES, TableName};
use genomdb_storage::{Space, placement::Status};

use super::{
    Peers, VERSION, exchange,
    protocol::{self, Member, Open},
    run::Run,
};
use crate::{
    ErrorClass, Registration, Statement,
    error::remote::RemoteError,
    files::{DataFiles, sent},
    runtime::{heavy::HeavyThreads, random},
    statement::bind::BoundStatement,
};

/// Below this many bytes, starting tasks costs more than they save.
const BYTES_MIN: ByteCount = ByteCount(16 << 20);
/// The teams that are tried before the query runs here alone.
const ATTEMPTS: usize = 3;

/// A query that may run on several nodes.
pub(crate) struct Job {
    peers: Arc<Peers>,
    executor: Executor,
    statement: Statement,
    /// The request for the workers, without their list.
    open: Open,
    usage: Arc<Usage>,
    planned: Planned,
    /// The files of the session, and the names of those that the query reads.
    files: (DataFiles, Vec<String>),
    heavy: Option<Arc<HeavyThreads>>,
}

/// The result of an attempt to recruit workers.
enum Attempt {
    Opened(Box<Staged>, Run, String),
    /// Some nodes refused, and are avoided from now on.
    Refused,
    Local(String),
}

/// Returns the tables that a query scans, or the reason why it is not worth dividing.
fn tables(planned: &Planned, distribution: Distribution) -> Result<Vec<Arc<TableEntry>>, String> {
    if distribution == Distribution::Never {
        return Err("query.distributed is 'never'".to_owned());
    }
    match planned.scans()? {
        (tables, _) if tables.is_empty() => Err("it scans no table".to_owned()),
        (_, bytes) if distribution == Distribution::Auto && bytes < BYTES_MIN.0 => {
            Err(format!("it reads about {bytes} bytes, less than {BYTES_MIN}"))
        }
        (tables, _) => Ok(tables),
    }
}

impl Job {
    /// Returns the job of a statement's query; `None` if it is plain that it runs here.
    pub(crate) fn new(
        cluster: Option<(&Arc<Peers>, &DataFiles)>,
        (statement, parameters, registration): (&Statement, &Parameters, &Registration),
        (executor, prepared, values): (&Executor, &Prepared, Option<&ParamValues>),
        planned: &Planned,
        heavy: Option<Arc<HeavyThreads>>,
    ) -> Result<Option<Self>> {
        let Some((peers, files)) = cluster else { return Ok(None) };
        if planned.explanation().is_none() && tables(planned, executor.query_options().distributed).is_err() {
            return Ok(None);
        }
        let (statement, origin) = (statement.clone(), prepared.origin());
        let parameters = values.map(Parameters::of_values).transpose()?.unwrap_or_else(|| parameters.clone());
        let open = Open {
            version: VERSION.to_owned(),
            script: statement.text.to_string(),
            offset: statement.span().start as u64,
            parameters: protocol::encode_parameters(&parameters)?,
            settings: executor
                .settings()
                .into_iter()
                .filter_map(|(name, value, _)| Some((name, value?)))
                .collect(),
            catalog_version: prepared.catalog().version,
            time: origin.time.duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos() as u64,
            seed: origin.seed,
            restricted_user: prepared
                .catalog()
                .unrestricted
                .as_ref()
                .map(|_| registration.query().principal.name.to_string()),
            trace: registration.query().trace.headers(),
            ..Open::default()
        };
        let (executor, usage, planned) = (executor.clone(), registration.usage(), planned.clone());
        let read = BoundStatement::new(&statement)
            .query
            .map(|query| TableName::read_by(prepared.catalog(), &query, &statement.text));
        let names = read
            .into_iter()
            .flatten()
            .filter(|table| table.dataset == FILES && open.restricted_user.is_none());
        let files = (files.clone(), names.map(|table| table.name).collect());
        Ok(Some(Self { peers: Arc::clone(peers), files, executor, statement, open, usage, planned, heavy }))
    }

    /// Returns the rows of the query; it starts when they are first polled.
    pub(crate) fn rows(self) -> SendableRecordBatchStream {
        let schema = self.planned.schema();
        let rows = stream::once(self.start()).try_flatten();
        let rows = rows.map_err(|error| RemoteError::within(&error).map_or(error, DataFusionError::from));
        Box::pin(RecordBatchStreamAdapter::new(schema, rows))
    }

    async fn start(self) -> Result<SendableRecordBatchStream> {
        let Some(status) = self.peers.status().await.filter(|status| status.nodes.len() > 1) else {
            return self.here(self.planned.clone());
        };
        let (query, mut notes) = (self.planned.explained().await?, Vec::new());
        let mut reason = format!("{ATTEMPTS} teams have failed");
        for _ in 0..ATTEMPTS {
            let (staged, run, nodes) = match self.attempt(&query, &status, &mut notes).await? {
                Attempt::Opened(staged, run, nodes) => (staged, run, nodes),
                Attempt::Refused => continue,
                Attempt::Local(why) => {
                    reason = why;
                    break;
                }
            };
            let alone = staged.undivided().join(", ");
            let nodes = format!(
                "on nodes {nodes}{}{}{alone}",
                notes.concat(),
                if alone.is_empty() { "" } else { "; on one node: " }
            );
            if self.planned.explanation() == Some(Explanation::Plan) {
                return self.explained(
                    self.here(self.planned.clone())?,
                    format!("{nodes}\n{}", staged.description()),
                );
            }
            self.peers.coordinated.fetch_add(1, Ordering::Relaxed);
            let mut rows = run.guard(staged.restart(), self.here(staged.into_head())?);
            let first = rows.next().await;
            let error = first.as_ref().and_then(|first| first.as_ref().err());
            match error.and_then(RemoteError::within) {
                Some(error @ RemoteError { lost: Some(node), .. }) => {
                    tracing::warn!(%error, "a query starts again");
                    self.peers.restarted.fetch_add(1, Ordering::Relaxed);
                    self.peers.avoid(node);
                }
                // Rows that are broadcast cannot be spilled, as they can here.
                Some(RemoteError { class: ErrorClass::Resources, .. }) => {
                    reason = "its tasks exceeded a limit".to_owned();
                    break;
                }
                _ => {
                    let rows = Box::pin(RecordBatchStreamAdapter::new(
                        rows.schema(),
                        stream::iter(first).chain(rows.fuse()),
                    ));
                    return self.explained(rows, nodes);
                }
            }
        }
        self.explained(self.here(self.planned.clone())?, format!("local: {reason}{}", notes.concat()))
    }

    fn here(&self, planned: Planned) -> Result<SendableRecordBatchStream> {
        HeavyThreads::run_on(self.heavy.as_deref(), planned)
    }

    async fn attempt(&self, query: &Planned, status: &Status, notes: &mut Vec<String>) -> Result<Attempt> {
        let tables = match tables(query, self.executor.query_options().distributed) {
            Ok(tables) => tables,
            Err(reason) => return Ok(Attempt::Local(reason)),
        };
        if status.nodes.iter().any(|node| Some(node.id) == self.peers.own && node.is_read_replica()) {
            return Ok(Attempt::Local("this node is a read replica".to_owned()));
        }
        let mut open = Open { run: random::number(), ..self.open.clone() };
        (open.team, open.tables) = self.divide(&tables, status);
        if open.team.len() < 2 {
            return Ok(Attempt::Local(
                "fewer than two nodes of this build hold its data and respond".to_owned(),
            ));
        }
        let Some(staged) = query.staged(&exchange::workers(&open, &self.peers, &self.statement)).await?
        else {
            return Ok(Attempt::Local("none of its operators can be divided".to_owned()));
        };
        open.fingerprint = staged.fingerprint();
        let (files, names) = self.files.clone();
        let Ok(Some(files)) = tokio::task::spawn_blocking(move || files.to_send(&names)).await else {
            return Ok(Attempt::Local(format!(
                "it reads files by a pattern, or more than {} of them",
                ByteCount(sent::BYTES_MAX)
            )));
        };
        open.files = files;
        let refusals = match Run::open(&self.peers, &open, &self.usage).await {
            Ok(run) => {
                let nodes: Vec<_> = open.team.iter().map(|member| member.node.to_string()).collect();
                return Ok(Attempt::Opened(Box::new(staged), run, nodes.join(", ")));
            }
            Err(refusals) => refusals,
        };
        for refusal in refusals {
            if refusal.is_of_query {
                return Ok(Attempt::Local(format!(
                    "node {} cannot run it: {}",
                    refusal.node, refusal.reason
                )));
            }
            notes.push(format!("; not on node {}: {}", refusal.node, refusal.reason));
            self.peers.avoid(refusal.node);
        }
        Ok(Attempt::Refused)
    }

    /// Returns the nodes that get a share of the tables, and the division of each table among them.
    fn divide(
        &self,
        tables: &[Arc<TableEntry>],
        status: &Status,
    ) -> (Vec<Member>, HashMap<u32, protocol::Spans>) {
        let nodes = status.nodes.iter().filter(|node| node.live && node.takes_voters());
        let nodes: Vec<_> = nodes.filter(|node| !self.peers.is_avoided(node.id.0)).collect();
        if nodes.is_empty() {
            return Default::default();
        }
        let tasks: HashMap<_, u32> = nodes.iter().map(|node| node.id).zip(0..).collect();
        let ranges =
            status.ranges.iter().filter(|range| range.descriptor.space == Space::User).map(|range| {
                let holders = range.voters.iter().filter_map(|voter| tasks.get(voter).copied());
                (&range.descriptor.keys, range.bytes, holders)
            });
        let mut spans: Vec<_> =
            tables.iter().map(|table| (table.id.0, Spans::new(table, ranges.clone(), nodes.len()))).collect();
        let slots = spans.iter().flat_map(|(_, spans)| &spans.0).flat_map(|span| span.slots.iter().copied());
        let used = Vec::from_iter(BTreeSet::from_iter(slots));
        for slot in spans.iter_mut().flat_map(|(_, spans)| &mut spans.0).flat_map(|span| &mut span.slots) {
            *slot = used.partition_point(|task| task < slot) as u32;
        }
        let team = used.iter().filter_map(|task| nodes.get(*task as usize));
        let team = team.map(|node| Member { node: node.id.0, address: node.address.clone() }).collect();
        (team, spans.into_iter().map(|(table, spans)| (table, spans.into())).collect())
    }

    /// Adds a row about the distribution to the rows of an EXPLAIN.
    fn explained(&self, rows: SendableRecordBatchStream, text: String) -> Result<SendableRecordBatchStream> {
        if self.planned.explanation().is_none() {
            return Ok(rows);
        }
        let columns =
            ["distribution".to_owned(), text].map(|text| Arc::new(StringArray::from(vec![text])) as ArrayRef);
        let row = RecordBatch::try_new(rows.schema(), columns.into())?;
        Ok(Box::pin(RecordBatchStreamAdapter::new(rows.schema(), rows.chain(stream::iter([Ok(row)])))))
    }
}
