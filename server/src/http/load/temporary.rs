//! An uploaded Arrow stream becomes rows of a temporary table.

use std::time::Instant;

use arrow::{error::ArrowError, ipc::reader::StreamReader};
use axum::body::Body;
use datafusion::physical_plan::stream::RecordBatchStreamAdapter;
use futures::{TryStreamExt as _, stream};
use genomdb_engine::{CancelToken, IngestMode, IngestRequest, Session, milliseconds};
use genomdb_planner::DEFAULT_DATASET;

use super::{App, Problem, Report};

/// The longest upload. The table is in memory, and has a limit of its own.
const BYTES_MAX: usize = 256 << 20;

pub(super) async fn append(
    app: &App,
    session: &Session,
    table: String,
    body: Body,
) -> Result<Report, Problem> {
    let began = Instant::now();
    let body = axum::body::to_bytes(body, BYTES_MAX).await;
    let body = body.map_err(|_| Problem::too_large("an upload to a temporary table has at most 256 MiB"))?;
    let bytes_read = body.len() as u64;
    let reader = StreamReader::try_new(std::io::Cursor::new(body), None).map_err(|error: ArrowError| {
        Problem::bad_request(format!("the temporary table `{table}` takes only an Arrow stream: {error}"))
    })?;
    let rows = RecordBatchStreamAdapter::new(reader.schema(), stream::iter(reader).err_into());
    let request = IngestRequest { dataset: String::new(), table: table.clone(), mode: IngestMode::Append };
    let records = app.node.ingest_temporary(session, request, Box::pin(rows), &CancelToken::new()).await;
    Ok(Report {
        dataset: DEFAULT_DATASET.to_owned(),
        table,
        format: "Arrow".to_owned(),
        records: records.map_err(|error| Problem::of_statement(&error, ""))?,
        bytes_read,
        elapsed_ms: milliseconds::of(began.elapsed()),
        ..Report::default()
    })
}
