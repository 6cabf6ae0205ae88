//! The connection to the data: a directory open in this process, a cluster, or a server over HTTP, all behind
//! one interface.

mod download;
mod embedded;
mod failure;
mod remote;
mod remote_session;
mod running;
mod target;
mod warnings;

use std::{path::Path, process::ExitCode, sync::Arc, time::Duration};

use arrow::array::RecordBatch;
use genomdb_client::Client;
use genomdb_engine::{Config, Node, OpenError, Principal, Statement};
use genomdb_server::cluster::StorageError;
use serde_json::Value;
use tokio::runtime::Runtime;

pub use download::Download;
pub use failure::Failure;
#[doc(hidden)]
pub use running::Phase;
pub use running::{Event, Progress, Running, Watcher};
pub use target::{ConnectionArgs, ConnectionTarget, ConnectionTargetError, Settings};

pub(crate) use self::embedded::Embedded;
use self::remote::Remote;
#[expect(deprecated)]
pub use crate::compat::{Place, PlaceError, Question, Reach, open_connection as open};
use crate::{args::encryption::add_keys, exit};

/// A statement with its parameters and options.
#[derive(Clone, Debug)]
pub struct QueryRequest {
    /// The statement.
    pub statement: Statement,
    /// The values of `$1`, `$2`, …, as in [`Parameter`](crate::args::Parameter).
    pub parameters: Vec<Value>,
    /// The longest time that the statement may take.
    pub timeout: Option<Duration>,
    /// Whether a load hides its progress.
    pub quiet: bool,
    /// A setting, name and value, that holds for this query alone.
    pub setting: Option<(&'static str, &'static str)>,
}

impl QueryRequest {
    /// Creates a request without parameters and options.
    pub const fn new(statement: Statement) -> Self {
        Self { statement, parameters: Vec::new(), timeout: None, quiet: false, setting: None }
    }
}

/// Whether a connection may change a data directory.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenMode {
    /// Statements may write.
    ReadWrite,
    /// Every change is refused, and no writer has to wait.
    ReadOnly,
}

/// A connection to the data.
#[derive(Debug)]
pub enum Connection {
    /// A directory or cluster, queried in this process.
    Embedded(Embedded),
    /// A server over HTTP.
    Remote(Remote),
}

impl Connection {
    /// Opens a data directory, or connects to a cluster or server. It must be called on a runtime.
    ///
    /// # Errors
    ///
    /// If the directory cannot be opened, or the address is wrong. A server that does not respond is an error of
    /// the first statement.
    #[doc(hidden)]
    pub fn new(target: &ConnectionTarget, mode: OpenMode, config: &Config) -> Result<Self, OpenFailure> {
        let node = match target {
            ConnectionTarget::Folder(directory) if mode == OpenMode::ReadOnly => {
                Node::share_read_only(directory, &with_keys(config, directory)?)?
            }
            ConnectionTarget::Folder(directory) => Node::share(directory, &with_keys(config, directory)?)?,
            ConnectionTarget::Cluster(addresses) => {
                Node::connect(addresses, &with_keys(config, addresses.join(","))?)?
            }
            ConnectionTarget::ClusterWithTls(addresses, tls) => {
                Node::connect_with(addresses, &with_keys(config, addresses.join(","))?, Some(tls.clone()))?
            }
            ConnectionTarget::Server(server) => {
                let client = Client::new(server)?;
                let login = crate::command::login::file_of(&client)
                    .filter(|file| server.token.is_none() && file.is_file());
                return Ok(Self::Remote(Remote::new(login.into_iter().fold(client, Client::with_login))));
            }
        };
        let session = node.session(Principal::local());
        Ok(Self::Embedded(Embedded::new(Arc::new(node), session)))
    }

    /// Starts to execute a request. It must be called on a runtime.
    pub fn execute(&self, request: QueryRequest) -> Running {
        match self {
            Self::Embedded(embedded) => embedded.execute(request),
            Self::Remote(remote) => remote.execute(request),
        }
    }

    /// Runs a statement that returns few rows, and gathers them.
    ///
    /// # Errors
    ///
    /// If the statement is wrong or fails.
    pub async fn rows(&self, text: &str) -> Result<Vec<RecordBatch>, Failure> {
        let statement = Statement::parse(text).map_err(|error| Failure::of_statement(&error))?;
        let mut running = self.execute(QueryRequest::new(statement));
        let mut batches = Vec::new();
        loop {
            match running.next().await {
                Event::Columns(_) | Event::Done(_) => {}
                Event::Batch(batch) => batches.push(batch),
                Event::End => return Ok(batches),
                Event::Failed(failure) => return Err(failure),
            }
        }
    }

    /// Returns the client of the server, if the connection is one to a server.
    pub const fn client(&self) -> Option<&Client> {
        match self {
            Self::Embedded(_) => None,
            Self::Remote(remote) => Some(remote.client()),
        }
    }

    /// Whether a transaction has begun, and has not ended.
    pub fn in_transaction(&self) -> bool {
        match self {
            Self::Embedded(embedded) => embedded.session().in_transaction(),
            Self::Remote(remote) => remote.session.in_transaction(),
        }
    }

    /// Keeps the transaction, if there is one, from being committed: a change that was meant for it has failed.
    pub fn abort_transaction(&self) {
        match self {
            Self::Embedded(embedded) => embedded.session().abort_transaction(),
            Self::Remote(remote) => remote.session.abort(),
        }
    }

    /// Fails if the statements have ended within a transaction, which [`Connection::close`] will discard.
    pub(crate) fn expect_no_transaction(&self) -> Result<(), Failure> {
        if self.in_transaction() {
            Err(Failure::new("the transaction has no COMMIT, and is rolled back"))
        } else {
            Ok(())
        }
    }

    /// Rolls back an open transaction, ends the work of this process on a data directory, and releases it.
    ///
    /// # Errors
    ///
    /// If the store cannot write its last checkpoint.
    pub async fn close(&self) -> Result<(), OpenError> {
        match self {
            Self::Embedded(embedded) => {
                embedded.session().close().await;
                embedded.node().close().await
            }
            Self::Remote(remote) => {
                remote.close().await;
                Ok(())
            }
        }
    }
}

/// Returns a configuration with the encryption keys of the flags or the environment; an error names `path`.
fn with_keys(config: &Config, path: impl AsRef<Path>) -> Result<Config, OpenError> {
    let mut config = config.clone();
    add_keys(&mut config.storage).map_err(|error| StorageError::from_key_error(path.as_ref(), error))?;
    Ok(config)
}

/// The connection cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenFailure {
    /// The directory cannot be opened, or the cluster cannot be reached.
    #[error(transparent)]
    Node(#[from] OpenError),
    /// The client for the server cannot be made.
    #[error(transparent)]
    Server(#[from] genomdb_client::Error),
}

/// Builds the runtime, and opens the connection.
///
/// # Errors
///
/// With the exit code; the reason has been printed.
pub(crate) fn start(target: &ConnectionTarget, mode: OpenMode) -> Result<(Runtime, Connection), ExitCode> {
    start_with(target, mode, &Config::default())
}

/// As [`start`], for a process that reads most pages once: memory to keep them costs more time than it saves.
pub(crate) fn start_briefly(
    target: &ConnectionTarget,
    mode: OpenMode,
) -> Result<(Runtime, Connection), ExitCode> {
    let mut config = Config::default();
    config.storage.cache_bytes = 4 << 20;
    start_with(target, mode, &config)
}

pub(crate) fn start_with(
    target: &ConnectionTarget,
    mode: OpenMode,
    config: &Config,
) -> Result<(Runtime, Connection), ExitCode> {
    if matches!(target, ConnectionTarget::Folder(directory) if directory.as_os_str() == ":memory:") {
        eprintln!("warning: using the directory `./:memory:`; only `genomdb serve` keeps its data in memory");
    }
    if mode == OpenMode::ReadOnly && !matches!(target, ConnectionTarget::Folder(_)) {
        eprintln!(
            "error: --read-only is for a data directory; on a server, a token with the role `reader` only reads"
        );
        return Err(ExitCode::from(exit::USAGE));
    }
    genomdb_kernels::keep_freed_memory();
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let runtime = runtime.map_err(exit::failing(exit::FAILED))?;
    let entered = runtime.enter();
    let connection = Connection::new(target, mode, config).map_err(exit::failing(exit::UNREACHABLE))?;
    drop(entered);
    Ok((runtime, connection))
}
