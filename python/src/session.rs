//! A connection with its threads.

use std::{path::PathBuf, sync::Arc, time::Duration};

use arrow::{
    array::RecordBatch,
    datatypes::{DataType, SchemaRef},
};
use arrow_pyarrow::PyArrowType;
use genomdb_cli::connection::{
    Connection, ConnectionArgs, ConnectionTarget, Download, OpenMode, QueryRequest, Settings,
};
use genomdb_engine::{Config, ErrorClass, MemoryTable, OwnedTask};
use parking_lot::Mutex;
use pyo3::prelude::*;
use tokio::runtime::{Builder, Handle, Runtime};

use crate::{
    error::Error, function, keys::Keys, load, process_local::ProcessLocal, rows::Rows, statement::Statement,
    wait::wait,
};

/// The most queries of each kind that run at a time. A result that nobody reads keeps its permit.
const QUERIES_MAX: usize = 1 << 16;
/// The time that running queries have to release Python's objects when their connection is closed.
const STOP_WITHIN: Duration = Duration::from_secs(5);

/// The rows of a data frame.
#[pyclass(frozen, module = "genomdb._native")]
pub(crate) struct Table(SchemaRef, Vec<RecordBatch>);

#[pymethods]
impl Table {
    #[new]
    fn new(table: PyArrowType<arrow_pyarrow::Table>) -> Self {
        let (batches, schema) = table.0.into_inner();
        Self(schema, batches)
    }
}

/// The flags that name the location of the data.
#[derive(FromPyObject)]
#[pyo3(from_item_all)]
struct Flags {
    data: Option<PathBuf>,
    host: Option<String>,
    connect: Vec<String>,
    token: Option<String>,
    ca_file: Option<PathBuf>,
    cluster_tls: Option<PathBuf>,
}

/// The threads of a connection.
pub(crate) struct Threads {
    pub(crate) handle: Handle,
    runtime: Mutex<Option<Runtime>>,
}

impl Threads {
    /// Begins work; dropping the task ends it.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> OwnedTask<T> {
        OwnedTask::spawn(&self.handle, work)
    }

    /// Runs work to its end, or to Ctrl-C.
    pub(crate) fn run<T: Send + 'static>(
        &self,
        py: Python<'_>,
        work: impl Future<Output = Result<T, Error>> + Send + 'static,
    ) -> PyResult<T> {
        Ok(wait(py, self.spawn(work))?.map_err(lost)??)
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        self.runtime.get_mut().take().into_iter().for_each(Runtime::shutdown_background);
    }
}

/// Returns the error of a task that did not come to its end.
pub(crate) fn lost(error: tokio::task::JoinError) -> Error {
    if error.is_cancelled() { Error::closed() } else { Error::with_class(ErrorClass::Internal, &error) }
}

/// A connection, and the threads that work for it.
#[derive(Clone)]
pub(crate) struct Open {
    pub(crate) connection: Arc<Connection>,
    pub(crate) threads: Arc<Threads>,
}

/// A connection to a data directory, a cluster or a server.
#[pyclass(frozen, module = "genomdb._native")]
pub(crate) struct Session {
    open: ProcessLocal<Open>,
    /// The data directory, as an absolute path.
    #[pyo3(get)]
    directory: Option<PathBuf>,
    /// The target in words.
    #[pyo3(get)]
    place: String,
}

#[pymethods]
impl Session {
    #[new]
    fn new(py: Python<'_>, flags: Flags) -> PyResult<Self> {
        let Flags { data, host, connect, token, ca_file, cluster_tls } = flags;
        let arguments = ConnectionArgs { data, connect, cluster_tls, host, ca_file, token, token_file: None };
        let mut target = arguments
            .target(&Settings::default())
            .map_err(|error| Error::with_class(ErrorClass::Unavailable, &error))?;
        let mut directory = None;
        if let ConnectionTarget::Folder(path) = &mut target {
            // A notebook may change its working directory.
            *path = std::path::absolute(&path)?;
            directory = Some(path.clone());
        }
        let runtime = Builder::new_multi_thread().thread_name("genomdb").enable_all().build()?;
        let threads =
            Arc::new(Threads { handle: runtime.handle().clone(), runtime: Mutex::new(Some(runtime)) });
        let (words, mut config) = (target.to_string(), Config::default());
        (config.admission.light_max, config.admission.heavy_max) = (QUERIES_MAX, QUERIES_MAX);
        let opened = wait(
            py,
            threads.handle.spawn_blocking(move || Connection::new(&target, OpenMode::ReadWrite, &config)),
        )?;
        let connection =
            opened.map_err(lost)?.map_err(|error| Error::with_class(ErrorClass::Unavailable, &error))?;
        Ok(Self {
            open: ProcessLocal::new(Open { connection: Arc::new(connection), threads }),
            directory,
            place: words,
        })
    }

    /// Starts a statement. The `tables` are for this statement alone.
    fn ask(&self, py: Python<'_>, statement: &Statement, tables: Vec<(String, Py<Table>)>) -> PyResult<Rows> {
        let Open { connection, threads } = self.open.get()?.clone();
        let mut request = QueryRequest { quiet: true, ..QueryRequest::new(statement.0.clone()) };
        let mut download = None;
        if let Some((statement, path)) = connection.client().and_then(|_| request.statement.to_client()) {
            request.statement = statement;
            download = Some(
                Download::create(&path).map_err(|error| Error::with_class(ErrorClass::Storage, &error))?,
            );
        }
        let table = |(name, table): (String, Py<Table>)| {
            let Table(schema, batches) = table.get();
            MemoryTable { name, schema: Arc::clone(schema), batches: batches.clone() }
        };
        let tables: Vec<_> = tables.into_iter().map(table).collect();
        if !tables.is_empty() && !request.statement.writes() && request.statement.sent_format().is_none() {
            // The strings of polars go back to it without a conversion.
            request.setting = Some(("datafusion.optimizer.expand_views_at_output", "false"));
        }
        let running = threads.run(py, async move {
            match (&*connection, tables.first()) {
                (_, None) => Ok(connection.execute(request)),
                (Connection::Embedded(own), _) => Ok(own.execute_in(own.session().with_tables(tables)?.into(), request)),
                (Connection::Remote(_), Some(MemoryTable { name, .. })) => {
                    let message = format!("a server cannot read the data frame `{name}`; store it there with load({name}, \"{name}\")");
                    Err(Error::new(ErrorClass::NotImplemented.code(), message))
                }
            }
        })?;
        Ok(Rows::new(running, download, threads))
    }

    /// Loads a file, with the options of `/v1/load`; returns its table, source, records and warnings.
    fn load(
        &self,
        py: Python<'_>,
        file: PathBuf,
        options: Vec<(String, String)>,
        progress: &Bound<'_, PyAny>,
    ) -> PyResult<load::Report> {
        load::run(py, self.open.get()?, file, options, progress)
    }

    /// Adds a function that takes a list of arrays, and returns an array of the type `returns`.
    fn add_function(
        &self,
        py: Python<'_>,
        name: String,
        callable: Py<PyAny>,
        returns: PyArrowType<DataType>,
        is_volatile: bool,
    ) -> Result<(), Error> {
        let Connection::Embedded(own) = &*self.open.get()?.connection else {
            let message = "a server cannot call Python functions; CREATE MACRO defines a function in GQL";
            return Err(Error::new(ErrorClass::NotImplemented.code(), message));
        };
        let function = function::from_callable(name, callable, returns.0, is_volatile);
        Ok(py.detach(|| own.session().add_function(function))?)
    }

    /// Whether a transaction has begun, and has not ended.
    #[getter]
    fn in_transaction(&self) -> Result<bool, Error> {
        Ok(self.open.get()?.connection.in_transaction())
    }

    /// Keeps an open transaction from being committed.
    fn abort_transaction(&self) {
        self.open.get().into_iter().for_each(|open| open.connection.abort_transaction());
    }

    /// Returns the key-value store.
    fn keys(&self) -> Result<Keys, Error> {
        Ok(Keys(ProcessLocal::new(self.open.get()?.clone())))
    }

    /// Waits for the loads that run, releases the data directory, and ends the queries.
    fn close(&self, py: Python<'_>) -> PyResult<()> {
        let Ok(Open { connection, threads }) = self.open.get().cloned() else { return Ok(()) };
        let closed = threads.run(py, async move {
            connection.close().await.map_err(|error| Error::with_class(ErrorClass::Storage, &error))
        });
        let runtime = threads.runtime.lock().take();
        py.detach(|| runtime.into_iter().for_each(|runtime| runtime.shutdown_timeout(STOP_WITHIN)));
        closed
    }
}
