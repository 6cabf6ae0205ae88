//! `genomdb session`: one session on a data directory, for the R package.
//!
//! The parent process writes a [`Request`] on each line of standard input, and reads a [`Response`] from a line of standard
//! output. Rows are passed in files. There is no socket, so no other user of the machine can reach the session.

use std::{
    collections::HashMap,
    fs::File,
    io::{BufWriter, Write as _},
    path::{Path, PathBuf},
    process::ExitCode,
};

use arrow::{datatypes::SchemaRef, ipc::writer::StreamWriter};
use genomdb_engine::{Config, Statement, output::ClientTypes};
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

use crate::{
    args::SessionArgs,
    connection::{self, Connection, ConnectionTarget, Event, Failure, QueryRequest, Running},
    exit,
};

/// A file of rows ends with the batch that reaches this size.
const FILE_BYTES: usize = 32 << 20;
/// The most queries of each kind that run at a time. A result that nobody reads keeps its permit.
const QUERIES_MAX: usize = 1 << 16;

/// The parent chooses the number of each result.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    /// Runs a statement up to its columns or its end.
    Run { result: u64, query: String },
    /// Writes at least so many rows, if there are, as an Arrow stream.
    Fetch { result: u64, rows: f64, file: PathBuf },
    /// Ends a result. If the request before it still runs, that is cancelled, and gets its response first.
    Close { result: u64 },
}

#[derive(Debug, Default, Serialize)]
struct Response {
    /// The report of a statement without rows.
    message: Option<String>,
    error: Option<String>,
    code: Option<String>,
    /// Whether the statement has ended; only then are its warnings sent.
    done: bool,
    warnings: Vec<String>,
}

struct OpenResult {
    running: Running,
    schema: Option<SchemaRef>,
}

pub(crate) fn execute(SessionArgs { data, read_only }: &SessionArgs) -> ExitCode {
    let mut config = Config::default();
    (config.admission.light_max, config.admission.heavy_max) = (QUERIES_MAX, QUERIES_MAX);
    let target = ConnectionTarget::Folder(data.clone());
    let (runtime, connection) = match connection::start_with(&target, read_only.mode(), &config) {
        Ok(opened) => opened,
        Err(code) => return code,
    };
    let (sender, lines) = mpsc::channel(1);
    std::thread::spawn(move || {
        std::io::stdin().lines().map_while(Result::ok).try_for_each(|line| sender.blocking_send(line))
    });
    let served = runtime.block_on(serve(&connection, lines));
    match (served, runtime.block_on(connection.close())) {
        (Err(error), _) => exit::fail(exit::FAILED, &error),
        (_, Err(error)) => exit::fail(exit::FAILED, &error),
        _ => ExitCode::from(exit::DONE),
    }
}

/// Responds to requests until the input ends.
async fn serve(connection: &Connection, mut lines: mpsc::Receiver<String>) -> std::io::Result<()> {
    let mut results = HashMap::new();
    let mut next = lines.recv().await;
    while let Some(line) = next.take() {
        let (number, result, fetch) = match serde_json::from_str(&line)? {
            Request::Run { result, query } => (result, begin(connection, &query).map(Some), None),
            Request::Fetch { result, rows, file } => {
                (result, Ok(results.remove(&result)), Some((rows, file)))
            }
            Request::Close { result } => {
                results.remove(&result);
                (result, Ok(None), None)
            }
        };
        let response = match result {
            Err(failure) => failed(&failure),
            Ok(None) => Response { done: true, ..Response::default() },
            Ok(Some(mut result)) => {
                let step = async {
                    match &fetch {
                        None => result.start().await,
                        Some((rows, file)) => result.fetch(*rows as usize, file).await,
                    }
                };
                let ended = tokio::select! {
                    ended = step => Some(ended),
                    line = lines.recv() => { next = line; None }
                };
                match ended {
                    None => cancelled(result.running).await,
                    Some(Ok(response)) if !response.done => {
                        results.insert(number, result);
                        response
                    }
                    Some(ended) => Response {
                        warnings: result.running.warning_messages(),
                        ..ended.unwrap_or_else(|failure| failed(&failure))
                    },
                }
            }
        };
        writeln!(std::io::stdout(), "{}", serde_json::to_string(&response)?)?;
        if next.is_none() {
            next = lines.recv().await;
        }
    }
    Ok(())
}

fn begin(connection: &Connection, query: &str) -> Result<OpenResult, Failure> {
    let statement = Statement::parse(query).map_err(|error| Failure::of_statement(&error))?;
    let running = connection.execute(QueryRequest { quiet: true, ..QueryRequest::new(statement) });
    Ok(OpenResult { running, schema: None })
}

fn failed(failure: &Failure) -> Response {
    let (error, code) = (Some(failure.to_string()), Some(failure.kind().to_owned()));
    Response { error, code, done: true, ..Response::default() }
}

/// A statement that writes may take effect all the same, and then has its report.
async fn cancelled(running: Running) -> Response {
    match running.cancel().await {
        Some(Event::Done(message)) => Response { message: Some(message), done: true, ..Response::default() },
        _ => failed(&Failure::new("the statement was cancelled")),
    }
}

impl OpenResult {
    async fn start(&mut self) -> Result<Response, Failure> {
        match self.running.next().await {
            Event::Columns(schema) => self.schema = Some(ClientTypes::PLAIN.schema(&schema)),
            Event::Done(message) => {
                return Ok(Response { message: Some(message), done: true, ..Response::default() });
            }
            Event::Failed(failure) => return Err(failure),
            Event::Batch(_) | Event::End => {}
        }
        Ok(Response { done: self.schema.is_none(), ..Response::default() })
    }

    async fn fetch(&mut self, rows_min: usize, path: &Path) -> Result<Response, Failure> {
        let schema = self.schema.as_ref().ok_or_else(|| Failure::new("the statement has no rows"))?;
        let file = BufWriter::new(File::create(path).map_err(Failure::new)?);
        let mut writer = StreamWriter::try_new(file, schema).map_err(Failure::new)?;
        let (mut rows, mut bytes, mut done) = (0, 0, false);
        while !done && rows < rows_min && bytes < FILE_BYTES {
            match self.running.next().await {
                Event::Batch(batch) => {
                    let batch = ClientTypes::convert(schema, &batch).map_err(Failure::new)?;
                    (rows, bytes) = (rows + batch.num_rows(), bytes + batch.get_array_memory_size());
                    writer.write(&batch).map_err(Failure::new)?;
                }
                Event::Failed(failure) => return Err(failure),
                Event::End => done = true,
                Event::Columns(_) | Event::Done(_) => {}
            }
        }
        writer.into_inner().map_err(Failure::new)?.flush().map_err(Failure::new)?;
        Ok(Response { done, ..Response::default() })
    }
}
