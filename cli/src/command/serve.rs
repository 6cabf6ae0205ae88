//! `genomdb serve`: runs a node of a cluster until a signal ends it.

mod access;
mod members;
pub(crate) mod membership_note;
mod memory;
pub mod settings;
mod small_pages;

use std::{
    net::{SocketAddr, TcpListener},
    path::PathBuf,
    process::ExitCode,
    sync::Arc,
    time::Duration,
};

use genomdb_engine::{ENCRYPTED_SUFFIX, Node, VERSION, check_data_directory};
use genomdb_server::{
    cluster::{ClusterNode, ClusterTls, NodeOptions, StorageError, relaxed_durability},
    http::{AccessOptions, Options, Server, Tls},
};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::signal::unix::{Signal, SignalKind, signal};

use self::{
    members::StartError,
    settings::{Http, Settings},
};
#[expect(deprecated)]
pub use crate::compat::run_serve as run;
use crate::{
    args::{encryption::add_keys, serve::ServeArgs},
    exit, logging,
};

/// The time in which a node that is told to stop may still complete its start.
const START_GRACE: Duration = Duration::from_secs(2);

/// Runs `genomdb serve`.
pub(crate) fn execute(arguments: &ServeArgs) -> ExitCode {
    serve(arguments).unwrap_or_else(|code| code)
}

fn node_options(settings: &Settings) -> Result<NodeOptions, ExitCode> {
    let load = |(directory, is_optional): &(PathBuf, bool)| {
        ClusterTls::load(directory).map(|tls| if *is_optional { tls.optional() } else { tls })
    };
    let mut options = NodeOptions::default();
    options.version = VERSION.to_owned() + settings.node.storage.disk.keys().map_or("", |_| ENCRYPTED_SUFFIX);
    options.tls = settings.cluster_tls.as_ref().map(load).transpose().map_err(exit::failing(exit::USAGE))?;
    options.relaxed_durability = settings
        .relaxed_durability
        .map(relaxed_durability)
        .transpose()
        .map_err(exit::failing(exit::USAGE))?;
    Ok(options)
}

fn serve(arguments: &ServeArgs) -> Result<ExitCode, ExitCode> {
    let (mut settings, further) = Settings::from_arguments(arguments).map_err(exit::failing(exit::USAGE))?;
    let is_production = further.is_production;
    if is_production {
        rustix::process::umask(rustix::fs::Mode::RWXG | rustix::fs::Mode::RWXO);
    }
    check_data_directory(&settings.node.folder).map_err(exit::failing(exit::UNREACHABLE))?;
    small_pages::ensure();
    genomdb_kernels::keep_freed_memory();
    raise_open_files_limit();
    let _spills = memory::prepare(&mut settings.node).map_err(exit::failing(exit::UNREACHABLE))?;
    add_keys(&mut settings.node.storage).map_err(exit::failing(exit::UNREACHABLE))?;
    if let Err(reason) = logging::begin() {
        eprintln!("error: {reason}");
        return Err(ExitCode::from(exit::USAGE));
    }
    let files = settings.http.as_ref().and_then(|http| http.tls.as_ref());
    // The certificate is read before the directory is opened: a wrong one should cost no restart of the store.
    let tls =
        files.map(|(cert, key)| Tls::load(cert, key)).transpose().map_err(exit::failing(exit::USAGE))?;
    let options = node_options(&settings)?;
    let access = access::options(&settings, &further).map_err(exit::failing(exit::USAGE))?;
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(exit::failing(exit::FAILED))?;
    let _entered = runtime.enter();
    let mut signals = Signals::new(tls.clone(), options.tls.clone()).map_err(exit::failing(exit::FAILED))?;
    let directory = settings.node.folder.clone();
    let node =
        start(move || members::start(settings.node, options, &further.members), &runtime, &mut signals)?;
    let _traces = logging::traces::begin(node.id().0)
        .inspect_err(|error| tracing::warn!(error = exit::chain(error), "no traces are exported"));
    let engine = Arc::new(
        Node::within(&node, &directory, &settings.server).map_err(exit::failing(exit::UNREACHABLE))?,
    );
    engine.work_for(&node);
    if !node.has_others() {
        engine.note_directory(&directory);
    }
    let scheme = if tls.is_some() { "https" } else { "http" };
    let needs_token = settings.http.as_ref().is_some_and(|http| http.authentication);
    let http = settings
        .http
        .map(|http| start_http(Arc::clone(&engine), http, tls, access))
        .transpose()
        .map_err(exit::failing(exit::UNREACHABLE))?;
    // All lines are written at once: the program that started the node may close the pipe after the first.
    print!("{}", greeting(&node, http.as_ref().map(|http| (scheme, http.address())), needs_token));
    let refusal = runtime.block_on(async {
        let running = async {
            membership_note::remember(&node, &directory).await;
            std::future::pending().await
        };
        tokio::select! {
            biased;
            () = signals.next() => None,
            refusal = access::refusal(&engine, is_production) => Some(refusal),
            never = running => never,
        }
    });
    tracing::info!("stopping: transferring leadership; a second signal exits at once");
    let code = stop(node, http, &runtime, &mut signals);
    Ok(refusal.map_or(code, |refusal| exit::fail(exit::USAGE, &refusal)))
}

/// Returns the lines with the addresses of the node.
fn greeting(node: &ClusterNode, http: Option<(&str, SocketAddr)>, needs_token: bool) -> String {
    let mut lines =
        format!("node {} of cluster {:016x} listens at {}\n", node.id(), node.cluster(), node.address());
    if let Some((scheme, address)) = http {
        lines.push_str(&format!("queries are answered at {scheme}://{address}/v1/query\n"));
        if needs_token {
            lines.push_str("requests need a token; `genomdb token create` creates one\n");
        }
        lines.push_str(&format!("open {scheme}://{}/ in a browser\n", for_browser(address)));
    }
    lines
}

/// Raises the soft limit of open files, which is often 1,024, as far as the system permits.
fn raise_open_files_limit() {
    /// The most that every version of macOS takes, whatever the hard limit is.
    const OPEN_MAX: u64 = 10_240;
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let raise = |current| setrlimit(Resource::Nofile, Rlimit { current, maximum });
    let _stays = raise(maximum).or_else(|_| raise(current.map(|current| current.max(OPEN_MAX))));
}

/// Starts the node in a thread of its own, since it may wait for other nodes while a signal comes.
fn start(
    start_node: impl FnOnce() -> Result<ClusterNode, StartError> + Send + 'static,
    runtime: &tokio::runtime::Runtime,
    signals: &mut Signals,
) -> Result<ClusterNode, ExitCode> {
    /// As much as the main thread has.
    const STACK_BYTES: usize = 8 << 20;
    let (done, mut starting) = tokio::sync::oneshot::channel();
    let thread = std::thread::Builder::new().name("start".to_owned()).stack_size(STACK_BYTES);
    thread.spawn(move || drop(done.send(start_node()))).map_err(exit::failing(exit::FAILED))?;
    let started = runtime.block_on(async {
        tokio::select! {
            biased;
            started = &mut starting => Some(started),
            () = signals.next() => None,
        }
    });
    let Some(started) = started else {
        tracing::info!("stopping during the start");
        return Err(match runtime.block_on(async { tokio::time::timeout(START_GRACE, starting).await }) {
            Ok(Ok(Ok(node))) => stop(node, None, runtime, signals),
            // The next start resumes, as after a crash.
            _ => ExitCode::from(exit::DONE),
        });
    };
    started.map_err(exit::failing(exit::FAILED))?.map_err(|error| match error {
        StartError::Storage(StorageError::InvalidConfig { .. }) => exit::fail(exit::USAGE, &error),
        _ => exit::fail(exit::UNREACHABLE, &error),
    })
}

/// Returns a host and port at which this machine reaches the server: browsers refuse 0.0.0.0.
fn for_browser(address: SocketAddr) -> String {
    match address.ip().is_unspecified() {
        true => format!("localhost:{}", address.port()),
        false => address.to_string(),
    }
}

/// The HTTP server cannot start.
#[derive(Debug, thiserror::Error)]
#[error("cannot serve HTTP at {address}; set --http to another address, or to off")]
struct HttpError {
    address: SocketAddr,
    #[source]
    source: std::io::Error,
}

/// Starts the HTTP server of the node.
fn start_http(
    node: Arc<Node>,
    http: Http,
    tls: Option<Tls>,
    access: AccessOptions,
) -> Result<Server, HttpError> {
    let Http { address, authentication, limits, origins, .. } = http;
    let failed = |source| HttpError { address, source };
    let listener = TcpListener::bind(address).map_err(failed)?;
    let options = Options { limits, tls, authentication, origins };
    Server::start_with_access(node, listener, options, access).map_err(failed)
}

/// Hands leadership over to other nodes and stops the node, unless a second signal comes.
fn stop(
    node: ClusterNode,
    http: Option<Server>,
    runtime: &tokio::runtime::Runtime,
    signals: &mut Signals,
) -> ExitCode {
    let (done, stopped) = tokio::sync::oneshot::channel();
    // A stopping node waits for the disk and for other nodes; in its own thread, it leaves this one to
    // signals.
    let stopping = std::thread::Builder::new().name("stop".to_owned()).spawn(move || {
        if let Some(http) = http {
            http.stop();
        }
        node.hand_over();
        // The receiver is gone if a second signal came.
        let _unheard = done.send(node.stop());
    });
    if let Err(error) = stopping {
        return exit::fail(exit::FAILED, &error);
    }
    let stopped = runtime.block_on(async {
        tokio::select! {
            biased;
            stopped = stopped => Some(stopped),
            () = signals.next() => None,
        }
    });
    match stopped {
        Some(Ok(Ok(()))) => ExitCode::from(exit::DONE),
        Some(Ok(Err(error))) => exit::fail(exit::FAILED, &error),
        Some(Err(lost)) => exit::fail(exit::FAILED, &lost),
        None => {
            eprintln!("interrupted: the log has what the checkpoint would have saved");
            ExitCode::from(exit::INTERRUPTED)
        }
    }
}

/// The signals that end a node, and the one at which it reads its certificate again.
struct Signals {
    interrupt: Signal,
    terminate: Signal,
    /// SIGHUP; without a certificate to reload, the signal has its usual effect.
    hangup: Option<Signal>,
    http: Option<Tls>,
    cluster: Option<ClusterTls>,
}

impl Signals {
    fn new(http: Option<Tls>, cluster: Option<ClusterTls>) -> std::io::Result<Self> {
        let (interrupt, terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        let hangup =
            (http.is_some() || cluster.is_some()).then(|| signal(SignalKind::hangup())).transpose()?;
        Ok(Self { interrupt, terminate, hangup, http, cluster })
    }

    /// Waits for a signal that ends the node; SIGHUP reloads the certificate meanwhile.
    async fn next(&mut self) {
        loop {
            let hangup = async {
                match &mut self.hangup {
                    Some(hangup) => hangup.recv().await,
                    None => std::future::pending().await,
                }
            };
            tokio::select! {
                _ = self.interrupt.recv() => return,
                _ = self.terminate.recv() => return,
                _ = hangup => self.reload(),
            }
        }
    }

    fn reload(&self) {
        let http = self.http.as_ref().map(|tls| tls.reload().map_err(|error| exit::chain(&error)));
        let cluster = self.cluster.as_ref().map(|tls| tls.reload().map_err(|error| exit::chain(&error)));
        for (of, reloaded) in [("http", http), ("cluster", cluster)] {
            match reloaded {
                Some(Ok(())) => tracing::info!(of, "the certificate was reloaded"),
                Some(Err(error)) => tracing::error!(of, error, "the previous certificate stays in use"),
                None => {}
            }
        }
    }
}
