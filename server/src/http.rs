//! HTTP: queries, loads, keys and values, and the state of the node and its cluster.
//!
//! | method and path | what it does |
//! |---|---|
//! | `GET /` | the web UI |
//! | `POST /v1/query` | runs one statement: the body is its text, or JSON with parameters |
//! | `GET /v1/query?q=…` | the same for statements that only read |
//! | `GET /v1/queries` | the queries that run on this node |
//! | `GET /v1/queries/{id}` | the progress or the outcome of a query |
//! | `GET /v1/queries/{id}/result` | the rows of a query that was sent with `Prefer: respond-async` |
//! | `DELETE /v1/queries/{id}` | stops a query, and deletes its result |
//! | `POST /v1/sessions`, `DELETE /v1/sessions/{id}` | state that several requests share |
//! | `/v1/downloads…` | responses that a browser saves as files |
//! | `POST /v1/complete`, `/v1/check` | names at a cursor, and errors of a script, for editors |
//! | `GET /v1/user` | the name, role and limits of the sender |
//! | `POST /v1/load` | loads a file: the body, or one of the server |
//! | `POST /graphql` | tables as GraphQL types |
//! | `/htsget/…` | whole records of a region, for samtools, IGV and igv.js |
//! | `/refget/sequence/{digest}` | the bases of a stored sequence |
//! | `/v1/cluster…` | the state of the cluster, and changes of it |
//! | `/v1/kv/…` | keys and values that clients keep beside the tables: see `docs/guides/kv.md` |
//! | `GET /metrics` | metrics for Prometheus |
//! | `GET /openapi.json` | the description of all requests and responses |
//! | `GET`, `POST /v1/tokens`, `DELETE /v1/tokens/{name}` | the tokens of users, for admins |
//! | `/v1/login…` | single sign-on, for the web UI and the shell |
//! | `GET /v1/audit` | the audit log as lines of JSON, for admins |
//! | `GET /healthz` | 200 while the process lives |
//! | `GET /readyz` | 200 while statements can run |
//!
//! Errors are `application/problem+json` (RFC 9457). An error after the first byte of a result breaks the
//! connection within the body, so that no client takes a part for the whole.

mod activity;
mod admission;
mod audit;
mod auth;
mod body;
mod browser;
mod cluster;
mod downloads;
mod editor;
mod format;
mod graphql;
mod health;
mod htsget;
mod idempotency;
mod kv;
mod limits;
mod listen;
mod load;
mod locus;
mod metrics;
mod oidc;
mod on_behalf;
mod openapi;
mod own_address;
mod pace;
mod page;
mod parameters;
mod problem;
mod queries;
mod query;
mod refget;
mod request_body;
mod results;
mod session;
mod statement;
mod tls;
mod tokens;
mod user;

use std::{
    net::{SocketAddr, TcpListener},
    sync::Arc,
    time::Duration,
};

use axum::{
    Router,
    extract::DefaultBodyLimit,
    http::{Extensions, HeaderMap, StatusCode, Version, header},
    middleware,
};
use genomdb_engine::{Node, Pool};
use tokio::{
    runtime::{Handle, Runtime},
    sync::{OnceCell, watch},
    task::JoinHandle,
};
use tower_http::compression::{CompressionLayer, DefaultPredicate, Predicate as _};
use utoipa_axum::{router::OpenApiRouter, routes};

pub use self::browser::{NoOrigin, Origin};
pub use self::limits::{Limits, OutOfBounds};
pub use self::oidc::{Oidc, OidcError, OidcSettings};
pub use self::tls::{Tls, TlsError};
use self::{auth::Gate, downloads::Downloads, metrics::Traffic, problem::Problem, results::Results};
pub(crate) use self::{auth::Secret, listen::Peer};
use crate::{flight, sessions::Sessions};

/// The longest body with a statement: the longest text, with room for JSON around it.
const BODY_BYTES_MAX: usize = 4 << 20;
/// The longest time that running responses may take when the server stops.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// The most requests of a user that watch keys at a time.
const WATCHES_MAX: u64 = 1_000;
/// The number of users at their limits for whom a shared pool has room.
const USERS_AT_LIMIT: u64 = 4;

/// The options of a server.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The limits of connections.
    pub limits: Limits,
    /// The certificate for TLS; without one, connections are not encrypted.
    pub tls: Option<Tls>,
    /// Whether requests need a token of [`Accounts`](genomdb_engine::Accounts).
    pub authentication: bool,
    /// Origins whose web pages may send requests and read the responses, besides the server's own.
    pub origins: Vec<Origin>,
}

/// The options of a server with authentication, beside [`Options`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct AccessOptions {
    /// The provider whose tokens are accepted, too.
    pub oidc: Option<Oidc>,
    /// Whether the server makes its database one for production, where a token without a user has no rights.
    pub is_production: bool,
}

/// An HTTP server, on threads of its own; its queries run on others, so that no query keeps a timeout, a
/// cancellation or another reader waiting.
#[derive(Debug)]
pub struct Server {
    node: Arc<Node>,
    sessions: Arc<Sessions>,
    runtime: Runtime,
    queries: Runtime,
    address: SocketAddr,
    stop: watch::Sender<bool>,
    serving: JoinHandle<()>,
}

impl Server {
    /// Starts a server on `listener`, with default limits and without authentication.
    ///
    /// # Errors
    ///
    /// If the listener or threads cannot be used.
    pub fn start(node: Arc<Node>, listener: TcpListener) -> std::io::Result<Self> {
        Self::start_with(node, listener, Options::default())
    }

    /// Starts a server on `listener`, with these options.
    ///
    /// # Errors
    ///
    /// If a limit is out of its bounds, or the listener or threads cannot be used.
    pub fn start_with(node: Arc<Node>, listener: TcpListener, options: Options) -> std::io::Result<Self> {
        Self::start_with_access(node, listener, options, AccessOptions::default())
    }

    /// As [`Server::start_with`], with further options of access.
    ///
    /// # Errors
    ///
    /// As [`Server::start_with`].
    pub fn start_with_access(
        node: Arc<Node>,
        listener: TcpListener,
        options: Options,
        access: AccessOptions,
    ) -> std::io::Result<Self> {
        options.limits.check().map_err(std::io::Error::other)?;
        let threads =
            |name: &str| tokio::runtime::Builder::new_multi_thread().thread_name(name).enable_all().build();
        let (runtime, queries) = (threads("http")?, threads("query")?);
        let results = Results::new(Arc::clone(&node));
        drop(runtime.spawn(results.clone().delete_erased()));
        let address = listener.local_addr()?;
        let is_local = address.ip().is_loopback() && options.tls.is_none();
        let gate = Gate {
            node: Arc::clone(&node),
            is_closed: options.authentication,
            is_local,
            oidc: access.oidc.clone(),
            origins: options.origins.as_slice().into(),
        };
        let (write_timeout, connections_max) =
            (options.limits.write_timeout, listen::connections_max(&options.limits));
        let scheme = if options.tls.is_some() { "https" } else { "http" };
        let (queries_on, traffic) = (queries.handle().clone(), Traffic::default());
        let kept = Arc::clone(&node);
        drop(queries.spawn(async move { kept.keep_up().await }));
        if options.authentication {
            drop(runtime.spawn(node.start_audit()));
            drop(runtime.spawn(Arc::clone(&node).enforce_revocations()));
            drop(access.oidc.clone().map(|oidc| runtime.spawn(oidc.keep_keys_current())));
        }
        let sessions = Arc::new(Sessions::default());
        drop(runtime.spawn(Arc::clone(&sessions).expire()));
        let app = App {
            sessions: Arc::clone(&sessions),
            node: Arc::clone(&node),
            schemas: graphql::Schemas::default(),
            queries: queries_on,
            results,
            downloads: Downloads::default(),
            watches: Pool::new(WATCHES_MAX, USERS_AT_LIMIT),
            connections: Pool::new((connections_max as u64 * 3).div_ceil(4), u64::MAX),
            oidc: access.oidc,
            production: (access.is_production, Arc::default()),
            write_timeout,
            traffic: traffic.clone(),
            scheme,
        };
        listener.set_nonblocking(true)?;
        let listener = {
            let _entered = runtime.enter();
            tokio::net::TcpListener::from_std(listener)?
        };
        let (stop, stopping) = watch::channel(false);
        let serving = runtime.spawn(listen::serve(
            listener,
            router(app, gate),
            (options, traffic, connections_max),
            stopping,
        ));
        Ok(Self { node, sessions, runtime, queries, address, stop, serving })
    }

    /// Returns the address at which the server listens.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Stops the server: refuses new requests, lets running ones end, and cuts off those that take too long.
    pub fn stop(self) {
        self.stop.send_replace(true);
        // Requests that take longer are cut off with the threads.
        let serving = self.serving;
        let _late = self.runtime.block_on(async { tokio::time::timeout(STOP_TIMEOUT, serving).await });
        let _late = self
            .runtime
            .block_on(async { tokio::time::timeout(STOP_TIMEOUT, self.sessions.close_all()).await });
        // The queries that are cut off leave their audit entries.
        self.queries.shutdown_timeout(Duration::from_millis(100));
        let audit =
            self.runtime.block_on(async { tokio::time::timeout(STOP_TIMEOUT, self.node.end_audit()).await });
        if !matches!(audit, Ok(Ok(()))) {
            tracing::error!("the last entries of the audit log were not written");
        }
        self.runtime.shutdown_background();
    }
}

/// The state that all requests share.
#[derive(Clone, Debug)]
struct App {
    node: Arc<Node>,
    /// The threads on which queries run.
    queries: Handle,
    sessions: Arc<Sessions>,
    results: Results,
    downloads: Downloads,
    schemas: graphql::Schemas,
    /// The permits for requests that watch keys.
    watches: Pool,
    /// The connections, by the user of their latest request.
    connections: Pool,
    oidc: Option<Oidc>,
    /// Whether the server is one for production, and a cell that is set once the catalog agrees.
    production: (bool, Arc<OnceCell<()>>),
    /// The longest time that a response waits for a reader that takes nothing.
    write_timeout: Duration,
    traffic: Traffic,
    /// `http` or `https`.
    scheme: &'static str,
}

/// Marks a response that is not compressed: its lines must not be held back, or its length must be told.
#[derive(Clone, Copy, Debug)]
struct Unpacked;

/// Tells nginx not to hold back the lines of a response either.
async fn unbuffered(mut response: axum::response::Response) -> axum::response::Response {
    if response.extensions().get::<Unpacked>().is_some() {
        response.headers_mut().insert("x-accel-buffering", header::HeaderValue::from_static("no"));
    }
    response
}

/// Returns whether a response may be compressed. One with an ETag may not: that is a digest of the stored
/// bytes.
fn may_be_packed(_: StatusCode, _: Version, headers: &HeaderMap, extensions: &Extensions) -> bool {
    let is_packed = headers.get(header::CONTENT_TYPE).is_some_and(format::is_packed);
    !is_packed && extensions.get::<Unpacked>().is_none() && !headers.contains_key(header::ETAG)
}

fn router(app: App, gate: Gate) -> Router {
    let origins = Arc::clone(&gate.origins);
    let router = openapi::with_document(routes())
        .merge(flight::routes(
            Arc::clone(&app.node),
            Arc::clone(&app.sessions),
            app.queries.clone(),
            app.write_timeout,
        ))
        .merge(kv::grpc::router(app.clone()))
        .merge(page::router())
        .fallback(async || Problem::not_found("there is nothing at this path"))
        .method_not_allowed_fallback(async || Problem::method_not_allowed())
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .layer(middleware::from_fn(request_body::refuse_part))
        .layer(middleware::map_response(problem::instead_of_text))
        .layer(middleware::map_response(unbuffered))
        // For clients that take gzip; gRPC has a compression of its own.
        .layer(CompressionLayer::new().compress_when(DefaultPredicate::new().and(may_be_packed)))
        .layer(middleware::from_fn_with_state(app.clone(), admission::admit))
        .layer(middleware::from_fn_with_state(app.clone(), metrics::count))
        .layer(middleware::from_fn_with_state(gate, auth::authenticate))
        .layer(middleware::map_response(browser::protect))
        .with_state(app);
    // Outermost: a browser's preflight request has no token.
    if origins.is_empty() { router } else { router.layer(browser::cors(&origins)) }
}

/// Returns all routes; each handler describes itself (`utoipa::path`).
fn routes() -> OpenApiRouter<App> {
    OpenApiRouter::new()
        .routes(routes!(query::get, query::post))
        .routes(routes!(queries::list))
        .routes(routes!(queries::get, queries::cancel))
        .routes(routes!(queries::result))
        .routes(routes!(session::begin_session))
        .routes(routes!(session::end_session))
        .routes(routes!(downloads::begin_download))
        .routes(routes!(downloads::download))
        .routes(routes!(editor::complete))
        .routes(routes!(editor::check_script))
        .routes(routes!(locus::read_locus))
        .routes(routes!(graphql::graphql))
        .routes(routes!(user::user))
        .routes(routes!(oidc::routes::login_settings))
        .routes(routes!(oidc::routes::begin_device_login))
        .routes(routes!(oidc::routes::login_token))
        .routes(routes!(audit::audit_log))
        .routes(routes!(health::live))
        .routes(routes!(health::ready))
        .routes(routes!(metrics::page))
        .routes(routes!(tokens::list, tokens::create))
        .routes(routes!(tokens::revoke))
        .routes(routes!(htsget::get, htsget::post))
        .routes(routes!(htsget::service_info))
        .routes(routes!(refget::get))
        .routes(routes!(refget::metadata))
        .routes(routes!(refget::service_info))
        .merge(load::router())
        .merge(kv::router())
        .merge(cluster::router())
}
