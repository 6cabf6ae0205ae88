//! `/v1/load`: an uploaded file, or one of the server, becomes a source of a table.
//!
//! An upload goes into the loader as it comes, no faster than it is loaded; if the client leaves, the load is
//! undone. A load is on the list of queries, and is stopped there.

mod failure;
mod local_file;
mod progress;
mod temporary;
mod upload;

use std::{sync::Arc, time::Instant};

use axum::{
    Extension, Json,
    body::Body,
    extract::State,
    http::{HeaderMap, Uri, header},
    response::{IntoResponse as _, Response},
};
use genomdb_engine::{
    FileLoad, Identity, LoadError, Observer, Outcome, QueryErrorKind, QueryId, Role, Session, milliseconds,
};
use genomdb_formats::{Aliases, FormatWarning, OnBadRecord, RecordLocation, Source};
use genomdb_layout::catalog::SourceSummary;
use genomdb_loader::{CancelToken, LoadReport};
use serde::{Deserialize, Serialize};
use tokio::task::JoinHandle;
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use self::progress::{Latest, LoadEvent};
use super::{
    App, format, idempotency, openapi::Loading, parameters::Parameters, problem::Problem, query::QUERY_ID,
    request_body, session,
};

/// The longest body that names a file of the server.
const JSON_BYTES_MAX: usize = 64 << 10;
pub(super) const LINES: &str = "application/x-ndjson";

pub(super) fn router() -> OpenApiRouter<App> {
    OpenApiRouter::new().routes(routes!(load))
}

/// A file on the server to load.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ServerFile {
    /// Path of the file, in one of the directories of `--allow-load-from`.
    path: String,
    /// Path of a FASTA with the reference sequences of a CRAM, also in one of these directories.
    reference: Option<String>,
}

/// The report of a load.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(super) struct Report {
    /// The dataset.
    dataset: String,
    /// The table.
    table: String,
    /// The name of the source that the file became.
    source: String,
    /// Format of the file, as `BAM` or `GFF3`.
    format: String,
    /// Number of records in the source.
    records: u64,
    /// Number of blocks that hold the records.
    blocks: u32,
    /// Bytes of all values written.
    stored_bytes: u64,
    /// Bytes of the file that were read.
    bytes_read: u64,
    /// Violations of the specification that did not stop the load, one entry for each kind.
    warnings: Vec<Warning>,
    /// Number of unreadable records that were rejected, with `on_bad_record=skip`.
    set_aside: u64,
    /// The table with the records that were rejected; null if there are none.
    set_aside_table: Option<String>,
    /// Whether the records had to be sorted.
    sorted: bool,
    /// Duration of the load, in milliseconds.
    elapsed_ms: u64,
}

/// All violations of one kind in a file.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct Warning {
    /// The kind: a field as the specification names it, or a few words.
    kind: &'static str,
    /// Line of the first violation, in the header or in a tabular file, from 1; null if that is in a record.
    line: Option<u64>,
    /// Number of the record with the first violation, from 1; null if that is in the header.
    record: Option<u64>,
    /// Description of the violation.
    reason: String,
    /// Number of violations of this kind.
    count: u64,
}

impl Warning {
    fn of(slip: FormatWarning) -> Self {
        let FormatWarning { kind, first, reason, count } = slip;
        let (line, record) = match first {
            RecordLocation::Header(line) => (line, None),
            RecordLocation::Line(line) => (Some(line), None),
            RecordLocation::Record(number) => (None, Some(number)),
        };
        Self { kind, line, record, reason, count }
    }
}

/// Loads a file into a table: all of it, or nothing.
///
/// The body is a file that can be loaded, compressed or not, recognised by its content; or, for
/// administrators, JSON that names a file on the server. With `Accept: application/x-ndjson`, a line of the
/// response shows the progress about once a second, and the last line is `{"report": …}` or `{"error": …}`;
/// otherwise the response is the report.
#[utoipa::path(
    post, path = "/v1/load", tag = "loads",
    params(
        ("table" = Option<String>, Query, description = "The table, created if it does not exist; by default `reads`, `variants`, `features`, or the \
             name of a tabular file."),
        ("dataset" = Option<String>, Query, description = "The dataset of the table; by default `main`."),
        ("name" = Option<String>, Query, description = "The name of the source, instead of the name of the file."),
        ("sample" = Option<String>, Query, description = "The sample of every read, instead of the sample of its read group."),
        ("header" = Option<bool>, Query, description = "Whether the first row of a tabular file has the column names; detected by default."),
        ("format" = Option<String>, Query, description = "The format of a text with columns, such as `bed` or `tsv`; detected by default."),
        ("delimiter" = Option<String>, Query, description = "The character between the cells of a tabular file; detected by default."),
        ("sheet" = Option<String>, Query, description = "The worksheet of a workbook; by default the first one with values."),
        ("nullstr" = Option<String>, Query, description = "The text of a cell that stands for NULL in a tabular file."),
        ("replace" = Option<bool>, Query, description = "Loads the file in place of the table's source with the same name."),
        ("as_reference" = Option<bool>, Query, description = "Stores a FASTA as the new reference `table`, as CREATE REFERENCE does."),
        ("force" = Option<bool>, Query, description = "Loads the file even if the table has the same content already."),
        ("strict" = Option<bool>, Query, description = "Refuses what the specification of the format forbids."),
        ("on_bad_record" = Option<String>, Query, description = "Treatment of unreadable records: `fail` (default), or `skip`, which rejects them and loads the \
             rest."),
        ("Accept" = Option<String>, Header, description = "`application/json` (default) or `application/x-ndjson`."),
        ("Idempotency-Key" = Option<String>, Header, description = "Idempotency key, which makes retries safe: content that is loaded already is not an error.", min_length = 1, max_length = 255),
    ),
    request_body(content((Vec<u8> = "application/octet-stream"), (ServerFile = "application/json"))),
    responses(
        (status = 200, description = "The report of the load, or lines with its progress.",
            content((Report = "application/json"), (LoadEvent = "application/x-ndjson")),
            headers(("X-GenomDB-Query-Id" = String, description = "The id of the load, by which it can be stopped."))),
        Loading,
    ),
)]
pub(super) async fn load(
    State(app): State<App>,
    Extension(sender): Extension<Identity>,
    uri: Uri,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    let session = session::of_request(&app, &sender, &headers)?;
    load_in(app, Arc::clone(&session), uri, headers, body).await.inspect_err(|_| session.abort_transaction())
}

async fn load_in(
    app: App,
    session: Arc<Session>,
    uri: Uri,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, Problem> {
    let mut parameters = Parameters::of(&uri)?;
    let table = parameters.text("table")?;
    if let Some(table) = table
        .clone()
        .filter(|own| session.has_temporary(own) && parameters.names().all(|name| name == "force"))
    {
        return Ok(Json(temporary::append(&app, &session, table, body).await?).into_response());
    }
    Problem::unless_allowed(session.principal(), Role::Writer)?;
    let as_lines = as_lines(&headers)?;
    let mut request = FileLoad {
        table: table.clone().unwrap_or_default(),
        dataset: parameters.text("dataset")?.unwrap_or_default(),
        name: parameters.text("name")?,
        sample: parameters.text("sample")?,
        assembly: parameters.flag("as_reference")?.then(Aliases::default),
        replace: parameters.flag("replace")?,
        force: parameters.flag("force")?,
        strict: parameters.flag("strict")?,
        on_bad_record: on_bad_record(&mut parameters)?,
        ..FileLoad::default()
    };
    set_read_options(&mut request, &mut parameters)?;
    parameters.finish()?;
    check_names(&request, table.as_deref())?;
    if request.assembly.is_some() {
        check_new_reference(&app, &session, &request).await?;
    }
    let may_come_again = idempotency::is_named(&headers) && !session.in_transaction();
    if may_come_again && request.force {
        let detail = "`force` reloads existing content, and `Idempotency-Key` does not: use one of them";
        return Err(Problem::bad_request(detail));
    }
    let running = match request_body::media_type(&headers)?.as_deref() {
        Some("application/json") => {
            Problem::unless_allowed(session.principal(), Role::Admin)?;
            let body = axum::body::to_bytes(body, JSON_BYTES_MAX).await;
            let body =
                body.map_err(|_| Problem::too_large("the body is too long for a request that names a file"))?;
            let file: ServerFile = request_body::json(&headers, &body)?;
            request.path = Some(local_file::find(&app, &file.path).await?);
            if let Some(reference) = &file.reference {
                request.reference = Some(local_file::find(&app, reference).await?);
            }
            request.check = Some(app.node.client_path_check());
            Running::begin(&app, session, request, None, may_come_again)
        }
        // The media type that a client gives is no more than a guess: the content tells the format.
        _ => Running::begin(&app, session, request, Some(body), may_come_again),
    };
    let id = running.id;
    let mut response = match as_lines {
        true => {
            let headers = [(header::CONTENT_TYPE, LINES)];
            (headers, Extension(super::Unpacked), progress::lines(running)).into_response()
        }
        false => Json(running.end().await.map_err(|problem| problem.of_query(id))?).into_response(),
    };
    if let Ok(id) = header::HeaderValue::from_str(&id.to_string()) {
        response.headers_mut().insert(QUERY_ID, id);
    }
    Ok(response)
}

fn set_read_options(request: &mut FileLoad, parameters: &mut Parameters) -> Result<(), Problem> {
    request.read.header = parameters.flag_if_given("header")?;
    for name in ["format", "delimiter", "sheet", "nullstr"] {
        if let Some(value) = parameters.text(name)? {
            request.read.set(name, &value).map_err(Problem::bad_request)?;
        }
    }
    Ok(())
}

/// Returns the treatment of records that cannot be read.
fn on_bad_record(parameters: &mut Parameters) -> Result<OnBadRecord, Problem> {
    let Some(name) = parameters.text("on_bad_record")? else { return Ok(OnBadRecord::default()) };
    OnBadRecord::of_name(&name).ok_or_else(|| Problem::bad_request("`on_bad_record` must be fail or skip"))
}

/// Returns whether the client wants lines that report the progress.
fn as_lines(headers: &HeaderMap) -> Result<bool, Problem> {
    let media_ranges = format::media_ranges(headers)?;
    if media_ranges.is_empty() {
        return Ok(false);
    }
    for range in media_ranges {
        match range.as_str() {
            LINES => return Ok(true),
            "application/json" | "application/*" | "*/*" => return Ok(false),
            _ => {}
        }
    }
    Err(Problem::not_acceptable(format!("the response can be application/json or {LINES}")))
}

/// Refuses names that are empty or too long, or have control characters.
fn check_names(request: &FileLoad, table: Option<&str>) -> Result<(), Problem> {
    /// The longest name, in bytes.
    const NAME_BYTES_MAX: usize = 255;
    let names = [
        ("table", table),
        ("dataset", Some(request.dataset.as_str())),
        ("name", request.name.as_deref()),
        ("sample", request.sample.as_deref()),
    ];
    for (what, name) in names {
        let Some(name) = name else { continue };
        let is_missing = name.is_empty() && what != "dataset";
        if is_missing || name.len() > NAME_BYTES_MAX || name.chars().any(char::is_control) {
            let detail =
                format!("`{what}` has 1 to {NAME_BYTES_MAX} bytes, none of them a control character");
            return Err(Problem::bad_request(detail));
        }
    }
    Ok(())
}

/// Refuses a reference without a name, or with that of a table: a reference is one file.
async fn check_new_reference(app: &App, session: &Session, request: &FileLoad) -> Result<(), Problem> {
    if request.table.is_empty() {
        return Err(Problem::bad_request("a reference needs a name: `table`"));
    }
    let catalog = app.node.catalog_in(session).await.map_err(|error| Problem::of_statement(&error, ""))?;
    match catalog.table(dataset_of(request), &request.table) {
        Some(table) => Err(Problem::conflict(format!("there is a table `{}` already", table.name))),
        None => Ok(()),
    }
}

fn dataset_of(request: &FileLoad) -> &str {
    if request.dataset.is_empty() { genomdb_planner::DEFAULT_DATASET } else { &request.dataset }
}

/// The outcome of a load.
enum Loaded {
    Now(LoadReport),
    /// An earlier request loaded the same content into the table of this name.
    Before(String, SourceSummary, u32),
}

/// A running load. If dropped, it ends and removes what it wrote.
struct Running {
    id: QueryId,
    work: JoinHandle<Result<Loaded, Problem>>,
    latest: Arc<Latest>,
    dataset: String,
    began: Instant,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.work.abort();
    }
}

impl Running {
    /// Begins to load the file of the request, or the body.
    fn begin(
        app: &App,
        session: Arc<Session>,
        request: FileLoad,
        body: Option<Body>,
        may_come_again: bool,
    ) -> Self {
        let what =
            request.path.as_ref().map_or_else(|| "an upload".to_owned(), |path| path.display().to_string());
        let space = if request.table.is_empty() { "" } else { " " };
        let text = format!("LOAD{space}{} FROM {what}", request.table);
        let registration = app.node.queries().begin_for(text.into(), &session.identity());
        let latest = Arc::new(Latest::default());
        let (id, node, updated) = (registration.id(), Arc::clone(&app.node), Arc::clone(&latest));
        let dataset = dataset_of(&request).to_owned();
        let work = async move {
            let cancel = CancelToken::new();
            let observer: Arc<dyn Observer> = updated;
            let done = async {
                node.authorize_file_load(registration.query(), &request)
                    .await
                    .inspect_err(|_| session.abort_transaction())?;
                let loaded = match body {
                    Some(body) => {
                        let (reader, feed) = upload::pipe(body);
                        // This default name is made unique in the table.
                        let name = request.name.clone().unwrap_or_else(|| "upload".to_owned());
                        let source = Source::Reader { name, reader: Box::new(reader) };
                        let feed = async {
                            tokio::select! {
                                () = cancel.cancelled() => {}
                                () = feed => {}
                            }
                        };
                        tokio::join!(
                            node.load_file_in(&session, &request, Some(source), &observer, &cancel),
                            feed
                        )
                        .0
                    }
                    None => {
                        let source = Source::Path(request.path.clone().unwrap_or_default());
                        node.load_file_in(&session, &request, Some(source), &observer, &cancel).await
                    }
                };
                let report = loaded?;
                registration.query().changes(dataset_of(&request), &report.table_name);
                registration.query().count_written(report.records);
                Ok::<_, genomdb_engine::QueryError>(report)
            };
            let mut done = registration.write(&cancel, done).await.map(Loaded::Now);
            if may_come_again
                && let Err(error) = &done
                && let QueryErrorKind::Load(LoadError::Duplicate { dataset, table, existing, .. }) =
                    error.kind()
                && let Ok(Some((summary, blocks))) = node.loaded(dataset, table, existing).await
            {
                done = Ok(Loaded::Before(table.clone(), summary, blocks));
            }
            match &done {
                Ok(_) => registration.query().end(Outcome::Done),
                Err(error) => registration.query().fail(error),
            }
            done.map_err(|error| match error.kind() {
                QueryErrorKind::Load(error) => failure::problem(error),
                _ => Problem::of_statement(&error, ""),
            })
        };
        Self { id, work: app.queries.spawn(work), latest, dataset, began: Instant::now() }
    }

    /// Waits for the end of the load.
    async fn end(mut self) -> Result<Report, Problem> {
        let loaded = (&mut self.work).await;
        self.report(loaded)
    }

    fn report(
        &self,
        loaded: Result<Result<Loaded, Problem>, tokio::task::JoinError>,
    ) -> Result<Report, Problem> {
        let loaded = loaded.map_err(|_| Problem::internal("the load failed in an unexpected way"))??;
        let report = match loaded {
            Loaded::Now(report) => report,
            Loaded::Before(table, summary, blocks) => {
                return Ok(Report {
                    dataset: self.dataset.clone(),
                    table,
                    source: summary.name,
                    format: summary.format,
                    records: summary.records,
                    blocks,
                    stored_bytes: summary.bytes,
                    bytes_read: 0,
                    warnings: Vec::new(),
                    set_aside: 0,
                    set_aside_table: None,
                    sorted: false,
                    elapsed_ms: milliseconds::of(self.began.elapsed()),
                });
            }
        };
        Ok(Report {
            dataset: self.dataset.clone(),
            table: report.table_name,
            source: report.name,
            format: report.format.to_string(),
            records: report.records,
            blocks: report.blocks,
            stored_bytes: report.stored_bytes,
            bytes_read: report.bytes_read,
            warnings: report.slips.into_iter().map(Warning::of).collect(),
            set_aside: report.set_aside.as_ref().map_or(0, |rows| rows.records),
            set_aside_table: report.set_aside.map(|rows| rows.table),
            sorted: report.sorted_here,
            elapsed_ms: milliseconds::of(self.began.elapsed()),
        })
    }
}
