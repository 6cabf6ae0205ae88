//! Accepts connections, speaks HTTP/1.1 and HTTP/2 on them, and ends those that keep it waiting.
//!
//! The router decides what a request means; [`Limits`] bounds what a connection may cost.

use std::{
    convert::Infallible,
    io,
    net::SocketAddr,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use axum::{
    Router,
    body::Body,
    extract::Request,
    http::{HeaderValue, Version, header},
    response::{IntoResponse as _, Response},
};
use hyper::body::Incoming;
use hyper_util::{
    rt::{TokioExecutor, TokioIo, TokioTimer},
    server::conn::auto,
    service::TowerToHyperService,
};
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    sync::{OwnedSemaphorePermit, Semaphore, watch},
    task::JoinSet,
};
use tokio_rustls::{TlsAcceptor, server::TlsStream};

use super::metrics::Traffic;
use super::{
    Options, Tls,
    activity::{ActiveRequest, Activity, CountedBody, Late, Watched},
    limits::Limits,
    pace::Paced,
    problem::Problem,
};

/// The longest DATA frame that is accepted; a few large ones cost less than many of 16 KiB.
const FRAME_BYTES: u32 = 1 << 20;
/// The most bytes of one response over HTTP/2 that wait for its window.
const SEND_BYTES: usize = 1 << 20;
/// The interval at which a connection is checked, if no limit is shorter.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// The shortest time between two warnings about too many connections.
const WARN_EVERY: Duration = Duration::from_secs(60);
/// The pause after an error that is not of one connection, such as too many open files.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// The sender of a request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Peer {
    /// The address of the other end of the connection: of the client, or of a proxy before it.
    pub(crate) address: SocketAddr,
}

/// The state that all connections share.
struct Shared {
    router: TowerToHyperService<Router>,
    limits: Limits,
    traffic: Traffic,
    tls: Option<TlsAcceptor>,
    limiter: ConnectionLimiter,
    stop: watch::Receiver<bool>,
}

/// Serves `router` until told to stop, and then until the last connection has ended.
pub(super) async fn serve(
    listener: TcpListener,
    router: Router,
    (options, traffic, connections_max): (Options, Traffic, usize),
    mut stop: watch::Receiver<bool>,
) {
    let Options { limits, tls, .. } = options;
    let connections_max = u32::try_from(connections_max).unwrap_or(u32::MAX);
    let limiter = ConnectionLimiter::new(connections_max as usize);
    let router = TowerToHyperService::new(router);
    let tls = tls.as_ref().map(Tls::acceptor);
    let connections = Arc::clone(&limiter.connections);
    let shared = Arc::new(Shared { router, limits, traffic, tls, limiter, stop: stop.clone() });
    let mut warned = None;
    let mut tasks = JoinSet::new();
    loop {
        let accepting = async {
            let admission = shared.limiter.admission(&mut warned).await;
            let (stream, peer) = accept(&listener).await;
            (admission, stream, peer)
        };
        tokio::select! {
            biased;
            _stopped = stop.wait_for(|stop| *stop) => break,
            (admission, stream, peer) = accepting => {
                tasks.spawn(Arc::clone(&shared).admit(stream, peer, admission));
                // The set keeps tasks that have ended until they are joined.
                while tasks.try_join_next().is_some() {}
            }
        }
    }
    drop(listener);
    // A served connection holds a permit until it ends; nobody closes the semaphore.
    let _all = connections.acquire_many(connections_max).await;
}

/// Returns the number of connections that are served; with the queue, they take a third of the open files at most.
pub(super) fn connections_max(limits: &Limits) -> usize {
    let files = genomdb_storage::open_files_max();
    let connections = limits.connections_max.min((files / 3).saturating_sub(QUEUE_MAX).max(1));
    if connections < limits.connections_max {
        tracing::warn!(files, connections, "the limit of open files lowers connections_max; see `ulimit -n`");
    }
    connections
}

/// The permits for connections that are served, and for those that wait until one of these has ended.
struct ConnectionLimiter {
    connections: Arc<Semaphore>,
    queue: Arc<Semaphore>,
    /// The number of connections in the queue that wait for a permit.
    waiting: watch::Sender<usize>,
}

/// The permit of a connection; `None` stands for a server that is ending.
enum ConnectionPermit {
    Served(Option<OwnedSemaphorePermit>),
    Queued(OwnedSemaphorePermit),
}

/// The most connections in the queue; a health check among them is served at once.
const QUEUE_MAX: usize = 64;

impl ConnectionLimiter {
    fn new(connections_max: usize) -> Self {
        let semaphore = |places| Arc::new(Semaphore::new(places));
        let (waiting, _) = watch::channel(0);
        Self { connections: semaphore(connections_max), queue: semaphore(QUEUE_MAX), waiting }
    }

    /// Waits for a permit for one more connection, be it in the queue.
    async fn admission(&self, warned: &mut Option<Instant>) -> ConnectionPermit {
        if let Ok(permit) = Arc::clone(&self.connections).try_acquire_owned() {
            return ConnectionPermit::Served(Some(permit));
        }
        if warned.is_none_or(|warned| warned.elapsed() > WARN_EVERY) {
            tracing::warn!("the connection limit is reached; new connections wait");
            *warned = Some(Instant::now());
        }
        match Arc::clone(&self.queue).acquire_owned().await {
            Ok(admission) => ConnectionPermit::Queued(admission),
            Err(_) => ConnectionPermit::Served(None),
        }
    }

    /// Waits in the queue for the end of another connection.
    async fn enter(&self, queued: OwnedSemaphorePermit) -> Option<OwnedSemaphorePermit> {
        self.waiting.send_modify(|waiting| *waiting += 1);
        let permit = Arc::clone(&self.connections).acquire_owned().await.ok();
        drop(queued);
        self.waiting.send_modify(|waiting| *waiting -= 1);
        permit
    }
}

/// Returns whether a connection begins with a health check, which needs no permit.
async fn is_health_check(stream: &TcpStream) -> bool {
    const REQUEST: &[u8; 12] = b"GET /healthz";
    let mut first = [0; REQUEST.len()];
    stream.peek(&mut first).await.is_ok_and(|_| first == *REQUEST)
}

async fn accept(listener: &TcpListener) -> (TcpStream, SocketAddr) {
    loop {
        match listener.accept().await {
            Ok(accepted) => return accepted,
            // The client is gone already.
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::ConnectionAborted | io::ErrorKind::ConnectionReset
                ) => {}
            Err(error) => {
                tracing::warn!(%error, "no connection was accepted");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

impl Shared {
    /// Serves a connection when it has its permit.
    async fn admit(self: Arc<Self>, stream: TcpStream, address: SocketAddr, admission: ConnectionPermit) {
        let (_counts, _queued) = match admission {
            ConnectionPermit::Served(permit) => (permit, None),
            ConnectionPermit::Queued(queued) => {
                let question = is_health_check(&stream);
                let is_short = self.tls.is_none()
                    && tokio::time::timeout(self.limits.header_timeout, question).await.unwrap_or(false);
                if is_short { (None, Some(queued)) } else { (self.limiter.enter(queued).await, None) }
            }
        };
        self.connection(stream, address).await;
    }

    async fn connection(self: Arc<Self>, stream: TcpStream, address: SocketAddr) {
        let _counted = self.traffic.connection_begins();
        // With this option small responses go at once; without it they are only late.
        let _late = stream.set_nodelay(true);
        let activity = Activity::new(Instant::now());
        let stream = Watched { stream, activity: activity.clone(), resets: false };
        let peer = Peer { address };
        let Some(tls) = self.tls.clone() else { return self.speak(stream, peer, activity).await };
        let mut stop = self.stop.clone();
        let shaken = tokio::select! {
            _stopped = stop.wait_for(|stop| *stop) => return,
            shaken = tokio::time::timeout(self.limits.header_timeout, shake_hands(&tls, stream)) => shaken,
        };
        match shaken {
            Ok(Ok(Some(stream))) => self.speak(stream, peer, activity).await,
            Ok(Ok(None)) | Err(_) => {}
            Ok(Err(error)) => tracing::debug!(peer = %address, %error, "the TLS handshake failed"),
        }
    }

    /// Speaks HTTP until the other side or a limit ends it.
    async fn speak<S>(self: Arc<Self>, stream: S, peer: Peer, activity: Activity)
    where
        S: AsyncRead + AsyncWrite + Unpin + 'static,
    {
        let service = {
            let (shared, activity) = (Arc::clone(&self), activity.clone());
            hyper::service::service_fn(move |request| {
                Arc::clone(&shared).respond(request, peer, activity.begin())
            })
        };
        let builder = builder(&self.limits);
        let mut connection = pin!(builder.serve_connection(TokioIo::new(stream), service));
        let (mut stop, mut waiting) = (self.stop.clone(), self.limiter.waiting.subscribe());
        let look_every = LOOK_EVERY.min(self.limits.shortest());
        let mut closing = None;
        loop {
            let now = Instant::now();
            let deadline = activity.deadline(&self.limits, closing);
            let late = deadline.filter(|(deadline, _)| *deadline <= now).map(|(_, late)| late);
            let unwanted =
                *stop.borrow_and_update() || (*waiting.borrow_and_update() > 0 && activity.is_spare());
            match (late, closing) {
                (Some(late), Some(_)) | (Some(late @ Late::Unread), None) => {
                    tracing::debug!(peer = %peer.address, ?late, "a connection is cut");
                    return;
                }
                (Some(Late::Idle), None) => closing = Some(now),
                (None, None) if unwanted => closing = Some(now),
                (None, _) => {
                    let look = now + look_every;
                    let until = deadline.map_or(look, |(deadline, _)| deadline.min(look));
                    tokio::select! {
                        biased;
                        ended = connection.as_mut() => {
                            if let Err(error) = ended {
                                tracing::debug!(peer = %peer.address, %error, "a connection broke");
                            }
                            return;
                        }
                        // The senders outlive all connections.
                        Ok(()) = stop.changed(), if closing.is_none() => {}
                        Ok(()) = waiting.changed(), if closing.is_none() => {}
                        () = tokio::time::sleep_until(until.into()) => {}
                    }
                    continue;
                }
            }
            connection.as_mut().graceful_shutdown();
        }
    }

    async fn respond(
        self: Arc<Self>,
        request: hyper::Request<Incoming>,
        peer: Peer,
        active: ActiveRequest,
    ) -> Result<Response, Infallible> {
        let late = Arc::new(AtomicBool::new(false));
        let mut request = match is_grpc(&request) {
            // A gRPC stream may be silent for any time; pings tell whether the client lives.
            true => request.map(Body::new),
            false => request.map(|body| Body::new(Paced::new(body, &self.limits, Arc::clone(&late)))),
        };
        request.extensions_mut().insert(peer);
        request.extensions_mut().insert(active.activity());
        let ends_connection = request.version() == Version::HTTP_10;
        let response = call(&self.router, request).await;
        let response = match late.load(Ordering::Relaxed) {
            true => too_slow(),
            false => response,
        };
        let has_length = response.headers().contains_key(header::CONTENT_LENGTH);
        Ok(response.map(|body| {
            Body::new(CountedBody { body, active, ends_connection: ends_connection && !has_length })
        }))
    }
}

/// Begins TLS; a client that speaks plain HTTP gets an error, and no more.
async fn shake_hands(tls: &TlsAcceptor, mut stream: Watched) -> io::Result<Option<TlsStream<Watched>>> {
    const PLAIN: &[u8] =
        b"HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nConnection: close\r\n\r\nThis port \
         requires TLS: use https://\n";
    /// The first byte of a TLS connection.
    const HANDSHAKE: u8 = 22;
    let mut first = [0];
    if stream.stream.peek(&mut first).await? == 0 {
        return Ok(None);
    }
    if first == [HANDSHAKE] {
        return tls.accept(stream).await.map(Some);
    }
    // Unread bytes would break the connection before the response is read.
    let _some = stream.stream.try_read(&mut [0; 8 << 10]);
    stream.write_all(PLAIN).await?;
    stream.shutdown().await?;
    Ok(None)
}

async fn call(router: &TowerToHyperService<Router>, request: Request) -> Response {
    match hyper::service::Service::call(router, request).await {
        Ok(response) => response,
        Err(never) => match never {},
    }
}

fn is_grpc<B>(request: &hyper::Request<B>) -> bool {
    let media_type = request.headers().get(header::CONTENT_TYPE);
    media_type.is_some_and(|media_type| media_type.as_bytes().starts_with(b"application/grpc"))
}

/// Returns the response to a body that comes too slowly. Its rest is not waited for, so nothing else can come
/// on the connection.
fn too_slow() -> Response {
    let mut response = Problem::request_timeout().into_response();
    response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    response
}

fn builder(limits: &Limits) -> auto::Builder<TokioExecutor> {
    let mut builder = auto::Builder::new(TokioExecutor::new());
    let http1 = &mut builder.http1();
    http1
        .timer(TokioTimer::new())
        // `Activity` watches the timeouts for heads and idle connections.
        .header_read_timeout(None)
        .max_headers(limits.headers_max)
        .max_buf_size(limits.header_bytes_max as usize);
    builder
        .http2()
        .timer(TokioTimer::new())
        .max_concurrent_streams(limits.streams_max)
        .max_header_list_size(limits.header_bytes_max)
        .initial_connection_window_size(limits.window_bytes)
        .initial_stream_window_size(limits.window_bytes / 4)
        .max_frame_size(FRAME_BYTES)
        .max_send_buf_size(SEND_BYTES)
        .keep_alive_interval(limits.ping_interval)
        .keep_alive_timeout(limits.ping_interval);
    builder
}
