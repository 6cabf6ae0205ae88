//! A node as a worker: it plans the queries of coordinators, runs their tasks, and reports what these use.

use std::{
    sync::{Arc, Weak},
    time::{Duration, UNIX_EPOCH},
};

use futures::{
    FutureExt as _, StreamExt as _, TryFutureExt as _,
    future::{BoxFuture, MapOk},
    stream::BoxStream,
};
use genomdb_executor::{
    Origin, Usage,
    distributed::{Restart, Staged},
};
use genomdb_storage::{ClusterNode, KeyId};
use tokio::sync::mpsc;
use tonic::{
    Response, Status, Streaming,
    body::Body,
    codegen::{Service, http},
    server::{Grpc, StreamingService},
};
use tonic_prost::ProstCodec;

use crate::{
    Node, OwnedTask, Principal, QueryError, QueryState, Role, Statement,
    catalog::Pin,
    command,
    distributed::{
        Peers, VERSION, exchange,
        protocol::{
            self, ARCHIVE, ArchiveProbe, ArchiveVerdict, CANCEL, LIST, MESSAGE_BYTES_MAX, OPEN, Open,
            Progress, REPORT_EVERY, RUN_HEADER,
        },
    },
    queries::trace::Trace,
    statement::{
        bind::{self, Action, BoundStatement},
        stack::with_stack,
    },
};

impl Node {
    /// Lets the other nodes of its cluster run parts of their queries on this one, and list and stop its queries.
    pub fn work_for(self: &Arc<Self>, cluster: &ClusterNode) {
        let node = Arc::downgrade(self);
        cluster.extend(Arc::new(move |request| respond(&node, request)));
    }
}

fn respond(node: &Weak<Node>, request: http::Request<Body>) -> BoxFuture<'static, http::Response<Body>> {
    let refuse = |status: Status| std::future::ready(status.into_http()).boxed();
    let parts = |node: Arc<Node>| Some((Arc::clone(node.peers()?), node.heavy()?.handle()?, node));
    let Some((peers, threads, node)) = node.upgrade().and_then(parts) else {
        return refuse(Status::unavailable("the node is stopping"));
    };
    match request.uri().path() {
        OPEN => streaming(Method(move |request| open(Arc::clone(&node), request).boxed()), request),
        LIST => unary(move |requested| node.listing(&requested), request),
        CANCEL => unary(move |requested| node.cancel_for(&requested), request),
        ARCHIVE => {
            let method = Method(move |probe| {
                let node = Arc::clone(&node);
                tokio::task::spawn_blocking(move || node.verdict(&probe))
                    .map_err(|error| Status::internal(error.to_string()))
            });
            Box::pin(async move { Grpc::new(ProstCodec::default()).unary(method, request).await })
        }
        _ => {
            let run = request.headers().get(RUN_HEADER).and_then(|run| run.to_str().ok()?.parse().ok());
            let Some(worker) = run.and_then(|run| peers.runs.lock().get(&run).cloned()) else {
                return refuse(Status::not_found("the node has no such query"));
            };
            // The tasks that a request spawns run on the same threads.
            let answer = OwnedTask::spawn(&threads, worker.into_worker_server().call(request));
            Box::pin(answer.map(|answer| match answer {
                Ok(Ok(response)) => response,
                Err(error) => Status::internal(error.to_string()).into_http(),
            }))
        }
    }
}

fn streaming<S>(method: S, request: http::Request<Body>) -> BoxFuture<'static, http::Response<Body>>
where
    S: StreamingService<Open, Response = Progress, Future: Send, ResponseStream: Send + 'static>
        + Send
        + 'static,
{
    let mut grpc = Grpc::new(ProstCodec::default()).max_decoding_message_size(MESSAGE_BYTES_MAX);
    Box::pin(async move { grpc.streaming(method, request).await })
}

fn unary<A: prost::Message + 'static>(
    answer: impl Fn(protocol::Request) -> A + Send + 'static,
    request: http::Request<Body>,
) -> BoxFuture<'static, http::Response<Body>> {
    let method = Method(move |requested| std::future::ready(Ok(answer(requested))));
    Box::pin(async move { Grpc::new(ProstCodec::default()).unary(method, request).await })
}

/// A function as a gRPC method.
struct Method<F>(F);

impl<F, A, R, StatementResult> Service<tonic::Request<A>> for Method<F>
where
    F: FnMut(A) -> StatementResult,
    StatementResult: Future<Output = Result<R, Status>>,
{
    type Response = Response<R>;
    type Error = Status;
    type Future = MapOk<StatementResult, fn(R) -> Response<R>>;

    fn poll_ready(&mut self, _: &mut std::task::Context<'_>) -> std::task::Poll<Result<(), Status>> {
        std::task::Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: tonic::Request<A>) -> Self::Future {
        self.0(request.into_inner()).map_ok(Response::new)
    }
}

async fn open(
    node: Arc<Node>,
    mut request: Streaming<Open>,
) -> Result<BoxStream<'static, Result<Progress, Status>>, Status> {
    let open =
        request.message().await?.ok_or_else(|| Status::invalid_argument("the request has no query"))?;
    if open.version != VERSION {
        return Err(Status::unimplemented(format!("it runs version {VERSION}")));
    }
    let (sender, reports) = mpsc::channel(1);
    let work = OwnedTask::spawn(&tokio::runtime::Handle::current(), async move {
        if let Err(status) = work(node, open, request, &sender).await {
            let _unheard = sender.send(Err(status)).await;
        }
    });
    let next =
        async |(mut reports, work): (mpsc::Receiver<_>, _)| Some((reports.recv().await?, (reports, work)));
    Ok(futures::stream::unfold((reports, work), next).boxed())
}

/// A query for which this node is a worker, until this is dropped.
struct Registered {
    peers: Arc<Peers>,
    run: u64,
    usage: Arc<Usage>,
    trace: Trace,
}

impl Drop for Registered {
    fn drop(&mut self) {
        self.usage.end();
        self.trace.end(&self.usage.now());
        let worker = self.peers.runs.lock().remove(&self.run);
        drop(worker);
    }
}

/// Plans the query, and reports on it until the coordinator ends its request.
async fn work(
    node: Arc<Node>,
    open: Open,
    mut request: Streaming<Open>,
    reports: &mpsc::Sender<Result<Progress, Status>>,
) -> Result<(), Status> {
    let stopping = || Status::unavailable("the node is stopping");
    let (peers, threads) =
        node.peers().cloned().zip(node.heavy().and_then(|heavy| heavy.handle())).ok_or_else(stopping)?;
    let run =
        Registered { peers, run: open.run, usage: Arc::default(), trace: Trace::of_worker(&open.trace) };
    let planning = plan(Arc::clone(&node), Arc::clone(&run.peers), open, Arc::clone(&run.usage));
    let (mut planning, mut pin) = (OwnedTask::spawn(&threads, with_stack(true, planning)), None);
    let (mut restart, mut goes_on) = (None, None);
    loop {
        let is_last = tokio::select! {
            planned = &mut planning, if pin.is_none() => {
                let planned = planned.map_err(|error| Status::internal(error.to_string()))?;
                let (staged, pinned) = planned.map_err(|error| Status::failed_precondition(error.to_string()))?;
                restart = staged.restart();
                run.peers.runs.lock().insert(run.run, staged.into_worker());
                pin = Some(pinned);
                run.trace.enter(QueryState::Running);
                false
            }
            message = request.message() => {
                goes_on = message.ok().flatten().map(|_| restart.as_ref().is_none_or(Restart::rule_out));
                goes_on.is_none()
            }
            () = tokio::time::sleep(REPORT_EVERY) => false,
        };
        let mut progress = Progress::new(&run.usage);
        (progress.is_ready, progress.is_last, progress.goes_on) = (pin.is_some(), is_last, goes_on.take());
        if reports.send(Ok(progress)).await.is_err() || is_last {
            return Ok(());
        }
    }
}

/// Plans a query as its coordinator did.
async fn plan(
    node: Arc<Node>,
    peers: Arc<Peers>,
    open: Open,
    usage: Arc<Usage>,
) -> Result<(Staged, Pin), QueryError> {
    let differs = || QueryError::invalid("it has another plan for the statement");
    let mut statements = Statement::parse_script(&open.script)?.into_iter();
    let statement =
        statements.find(|statement| statement.span().start as u64 == open.offset).ok_or_else(differs)?;
    let user = open.restricted_user.as_deref();
    let user = user.map_or_else(Principal::local, |name| Principal { name: name.into(), role: Role::Reader });
    let bound = BoundStatement::new(&statement);
    let pin = node.catalogs().pin_version(&bound, open.catalog_version).await?.restricted_to(&user);
    let origin = Origin { time: UNIX_EPOCH + Duration::from_nanos(open.time), seed: open.seed };
    let parameters = protocol::decode_parameters(&open.parameters)?;
    let executor = node
        .executor()
        .with_settings(&open.settings)?
        .with_origin(origin)
        .with_files(Arc::new(node.files().of_sent(&open.files)))
        .with_purpose(bound.purpose())
        .with_warnings(usage.warnings().clone())
        .with_parameters(parameters.clone());
    let (prepared, values) = match bound.action {
        Action::Insert(insert) => {
            let table = (pin.catalog(), command::names::table(pin.catalog(), &insert.rows.table)?);
            (command::insert::prepare(&executor, table, (insert, &statement), &parameters)?, None)
        }
        _ => {
            let prepared = executor.prepare(
                pin.catalog(),
                bound.query.as_deref().ok_or_else(differs)?,
                &statement.text,
            )?;
            let values = bind::values(&parameters, &prepared)?;
            (prepared, values)
        }
    };
    let planned = executor.physical(&prepared, values, usage).await?;
    let staged = planned.staged(&exchange::workers(&open, &peers, &statement)).await?;
    Ok((staged.filter(|staged| staged.fingerprint() == open.fingerprint).ok_or_else(differs)?, pin))
}

impl Node {
    /// Returns whether this node is encrypted, and why it could not read an archive. Blocks.
    fn verdict(&self, ArchiveProbe { target, key, is_alone }: &ArchiveProbe) -> ArchiveVerdict {
        let directory = self.spill_directory().parent().filter(|_| *is_alone);
        let expected =
            genomdb_loader::archives::expect_archive(self.database(), (target, key.map(KeyId)), directory);
        let is_encrypted = self.database().config().disk.keys().is_some();
        ArchiveVerdict {
            is_encrypted,
            fault: expected.err().map(|error| error.to_string()).unwrap_or_default(),
        }
    }
}
