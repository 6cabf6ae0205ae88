//! The body of a result, on its way to a reader who may be slow, or gone.

use std::{
    io,
    sync::Arc,
    time::{Duration, Instant},
};

use arrow::{array::RecordBatch, buffer::Buffer, ipc::writer::StreamEncoder};
use axum::{
    body::{Body, Bytes},
    http::{HeaderMap, HeaderValue},
};
use datafusion::{common::runtime::SpawnedTask, execution::SendableRecordBatchStream};
use futures::{Stream, StreamExt as _, stream};
use genomdb_engine::{
    QueryError, QueryId, RunningQuery, Statement, Warning, milliseconds,
    output::{self, OutputError, ResultFormat, ResultWriter},
};
use http_body::Frame;
use http_body_util::StreamBody;
use parking_lot::Mutex;
use serde_json::json;
use tokio::{runtime::Handle, sync::mpsc};

use crate::{pieces::Pieces, reader::Reader, slices::slices, warnings};

/// The number of bytes that are gathered before they are sent.
const CHUNK_BYTES: usize = 64 << 10;
/// The most chunks that wait for a slow reader; then the query waits, too.
const CHUNKS_MAX: usize = 4;

/// The trailer with the number of rows.
pub(super) const ROWS: &str = "x-genomdb-rows";
/// The trailer with the duration of the query in milliseconds.
pub(super) const ELAPSED: &str = "x-genomdb-elapsed-ms";

/// Part of a result.
enum Chunk {
    /// Bytes of the result, in consecutive pieces.
    Data(Vec<Bytes>),
    /// The trailers at the end of the result.
    Totals(HeaderMap),
}

type Part = Result<Chunk, Broken>;

/// The reason why a result breaks off; its reader sees a broken connection.
#[derive(Debug, thiserror::Error)]
pub(super) enum Broken {
    #[error(transparent)]
    Query(#[from] QueryError),
    #[error(transparent)]
    Output(#[from] OutputError),
    #[error("the query took longer than its timeout")]
    Timeout,
    #[error("the query failed in an unexpected way")]
    Lost,
}

/// The rows of a query that has begun.
pub(super) struct Rows {
    pub(super) id: QueryId,
    /// The query, if it still runs and may find more warnings.
    pub(super) query: Option<Arc<RunningQuery>>,
    pub(super) statement: Statement,
    pub(super) format: ResultFormat,
    /// The first rows, which came before anything was sent.
    pub(super) first: Option<RecordBatch>,
    pub(super) rest: SendableRecordBatchStream,
    pub(super) began: Instant,
    /// The first warning about a value that the format cannot hold.
    pub(super) loss: Option<Warning>,
}

impl Rows {
    pub(super) fn note_loss(&mut self, batch: &RecordBatch) -> Result<(), QueryError> {
        if self.loss.is_none()
            && let Some(loss) = self.format.loss(batch)
        {
            self.query.iter().try_for_each(|query| query.warn(loss.clone()))?;
            self.loss = Some(loss);
        }
        Ok(())
    }

    /// Sends the rows; the query runs as fast as they are read. It ends at the deadline, or when the reader
    /// leaves or takes nothing for as long as `timeout`.
    pub(super) fn into_body(
        self,
        queries: &Handle,
        (deadline, timeout): (Option<Instant>, Duration),
    ) -> Body {
        let (sender, receiver) = mpsc::channel(CHUNKS_MAX);
        let end = deadline.map(|deadline| SpawnedTask::spawn(end_at(deadline, sender.clone())));
        queries.spawn(async move {
            let (id, text) = (self.id, Arc::clone(self.statement.script()));
            let reader = Reader { sender, timeout };
            if let Err(broken) = self.send(&reader).await {
                tracing::warn!(%id, %text, %broken, "a result is truncated");
                // The reader may be gone, too.
                let _gone = reader.give(Err(broken)).await;
            }
        });
        Body::new(StreamBody::new(frames(receiver, end)))
    }

    async fn send(mut self, reader: &Reader<Part>) -> Result<(), Broken> {
        let sink = Sink::new();
        let mut document = Document::begin(&self, &sink)?;
        let mut rows = 0;
        let mut next = self.first.take();
        loop {
            if let Some(batch) = next.take() {
                rows += batch.num_rows() as u64;
                self.note_loss(&batch)?;
                for slice in document.slices(batch) {
                    document.write(&sink, &slice)?;
                    if sink.0.lock().len() >= CHUNK_BYTES && !sink.send(reader).await {
                        return Ok(());
                    }
                }
            }
            let batch = tokio::select! {
                biased;
                () = reader.sender.closed() => return Ok(()),
                batch = self.rest.next() => batch,
            };
            match batch {
                Some(batch) => next = Some(batch.map_err(|error| self.statement.error(error))?),
                None => break,
            }
        }
        let elapsed = milliseconds::of(self.began.elapsed());
        let found =
            self.query.as_ref().map_or_else(|| Vec::from_iter(self.loss.clone()), |query| query.warnings());
        let found = warnings::to_json(&found, self.statement.script());
        document.end(&sink, rows, elapsed, found.as_deref().filter(|_| self.loss.is_some()))?;
        if sink.send(reader).await {
            let mut trailers = HeaderMap::new();
            trailers.insert(ROWS, HeaderValue::from(rows));
            trailers.insert(ELAPSED, HeaderValue::from(elapsed));
            if let Some(Ok(found)) = found.map(HeaderValue::try_from) {
                trailers.insert(warnings::HEADER, found);
            }
            let _gone = reader.give(Ok(Chunk::Totals(trailers))).await;
        }
        Ok(())
    }
}

/// Returns the frames of all chunks, up to the totals or an error. If neither comes, as when the query's task
/// panicked, the result ends with an error.
fn frames(
    receiver: mpsc::Receiver<Result<Chunk, Broken>>,
    end: Option<SpawnedTask<()>>,
) -> impl Stream<Item = Result<Frame<Bytes>, Broken>> + Send + 'static {
    let chunks = stream::unfold(Some((receiver, end)), |state| async {
        let (mut receiver, end) = state?;
        let chunk = receiver.recv().await.unwrap_or(Err(Broken::Lost));
        let is_last = !matches!(chunk, Ok(Chunk::Data(_)));
        Some((chunk, (!is_last).then_some((receiver, end))))
    });
    chunks.flat_map(|chunk| {
        let frames = match chunk {
            Ok(Chunk::Data(pieces)) => pieces.into_iter().map(|piece| Ok(Frame::data(piece))).collect(),
            Ok(Chunk::Totals(trailers)) => vec![Ok(Frame::trailers(trailers))],
            Err(broken) => vec![Err(broken)],
        };
        stream::iter(frames)
    })
}

/// Breaks a result off at its deadline.
async fn end_at(deadline: Instant, sender: mpsc::Sender<Part>) {
    tokio::time::sleep_until(deadline.into()).await;
    let _gone = sender.send(Err(Broken::Timeout)).await;
}

/// The bytes that the writer of a format wrote, and that were not sent yet.
#[derive(Clone)]
struct Sink(Arc<Mutex<Pieces>>);

impl io::Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Sink {
    fn new() -> Self {
        // A writer of text goes beyond a chunk by some thousand bytes.
        Self(Arc::new(Mutex::new(Pieces::with_room(CHUNK_BYTES * 5 / 4))))
    }

    /// Adds buffers; long ones are not copied.
    fn push(&self, buffers: Vec<Buffer>) {
        let mut pieces = self.0.lock();
        buffers.into_iter().for_each(|buffer| pieces.push(buffer));
    }

    /// Sends the gathered bytes; returns false if the reader is gone.
    async fn send(&self, reader: &Reader<Part>) -> bool {
        let pieces = self.0.lock().take();
        pieces.is_empty() || reader.give(Ok(Chunk::Data(pieces))).await
    }
}

/// The document in which a result is written.
enum Document {
    Arrow(Box<StreamEncoder>),
    /// JSON with the schema before the rows, and their number after them.
    Json(Box<dyn ResultWriter>),
    Other(Box<dyn ResultWriter>),
}

impl Document {
    fn begin(rows: &Rows, sink: &Sink) -> Result<Self, Broken> {
        let schema = rows.rest.schema();
        match rows.format {
            ResultFormat::Arrow => {
                let encoder = StreamEncoder::try_new(&schema).map_err(OutputError::from)?;
                Ok(Self::Arrow(Box::new(encoder)))
            }
            ResultFormat::Json | ResultFormat::JsonQuoted => {
                let mut keys = Vec::from_iter(schema.fields().iter().map(|field| field.name().clone()));
                genomdb_planner::deduplicate_names(&mut keys);
                let fields = schema.fields().iter().zip(keys).map(|(field, key)| {
                    json!({
                        "name": key,
                        "type": field.data_type().to_string(),
                        "nullable": field.is_nullable(),
                    })
                });
                let fields = serde_json::Value::Array(fields.collect());
                let begin = format!("{{\"query_id\":\"{}\",\"schema\":{fields},\"rows\":", rows.id);
                sink.0.lock().copy(begin.as_bytes());
                Ok(Self::Json(rows.format.writer(schema, sink.clone())?))
            }
            format => Ok(Self::Other(format.writer(schema, sink.clone())?)),
        }
    }

    /// Cuts a batch, so that the reader gets the first text while the next is written. Arrow needs no such
    /// work, and its readers prefer long batches.
    fn slices(&self, batch: RecordBatch) -> Vec<RecordBatch> {
        match self {
            Self::Arrow(_) => vec![batch],
            Self::Json(_) | Self::Other(_) => slices(batch, CHUNK_BYTES),
        }
    }

    fn write(&mut self, sink: &Sink, batch: &RecordBatch) -> Result<(), OutputError> {
        match self {
            Self::Arrow(encoder) => sink.push(encoder.encode(&output::with_distinct_dictionaries(batch)?)?),
            Self::Json(writer) | Self::Other(writer) => writer.write(batch)?,
        }
        Ok(())
    }

    fn end(self, sink: &Sink, rows: u64, elapsed_ms: u64, warnings: Option<&str>) -> Result<(), OutputError> {
        match self {
            Self::Arrow(encoder) => sink.push(encoder.finish()?),
            Self::Other(writer) => writer.finish()?,
            Self::Json(writer) => {
                writer.finish()?;
                let stats = json!({ "rows": rows, "elapsed_ms": elapsed_ms });
                // Few clients read trailers.
                let warnings = warnings.map(|json| format!(",\"warnings\":{json}")).unwrap_or_default();
                sink.0.lock().copy(format!("{warnings},\"stats\":{stats}}}\n").as_bytes());
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn received(sent: Vec<Result<Chunk, Broken>>) -> Vec<Result<Frame<Bytes>, Broken>> {
        let (sender, receiver) = mpsc::channel(CHUNKS_MAX);
        for chunk in sent {
            sender.send(chunk).await.unwrap();
        }
        drop(sender);
        frames(receiver, None).collect().await
    }

    #[tokio::test]
    async fn only_the_totals_end_a_result_well() {
        let data = || Ok(Chunk::Data(vec![Bytes::from_static(b"1"), Bytes::from_static(b"\n")]));
        let whole = received(vec![data(), Ok(Chunk::Totals(HeaderMap::new()))]).await;
        assert!(matches!(whole.as_slice(), [Ok(_), Ok(_), Ok(last)] if last.is_trailers()));
        // The task ended without totals or an error.
        let lost = received(vec![data()]).await;
        assert!(matches!(lost.as_slice(), [Ok(_), Ok(_), Err(Broken::Lost)]));
        let broken = received(vec![data(), Err(Broken::Timeout), data()]).await;
        assert!(matches!(broken.as_slice(), [Ok(_), Ok(_), Err(Broken::Timeout)]));
    }
}
