//! Sends the bytes of a file to the client, as rows: every way to a client takes rows. The last one has no bytes, but the
//! number of records.

use std::{
    io::{self, Write},
    sync::Arc,
};

use arrow::{
    array::{BinaryArray, RecordBatch, UInt64Array},
    datatypes::{DataType, Field, Schema, SchemaRef},
};
use datafusion::{
    common::DataFusionError, execution::SendableRecordBatchStream,
    physical_plan::stream::RecordBatchStreamAdapter,
};
use futures::{StreamExt as _, stream};
use tokio::sync::mpsc;

use super::{Working, joined};
use crate::{QueryError, RunningQuery, runtime::blocking::CancelOnDrop};

/// The most chunks that wait for a slow client; then the work waits, too.
const CHUNKS_MAX: usize = 4;

/// The beginning of the way to a client.
pub(super) struct Chunks(mpsc::Sender<Vec<u8>>);

/// Makes a way to a client: its beginning, and its end.
pub(super) fn way() -> (Chunks, mpsc::Receiver<Vec<u8>>) {
    let (sender, receiver) = mpsc::channel(CHUNKS_MAX);
    (Chunks(sender), receiver)
}

impl Write for Chunks {
    fn write(&mut self, new: &[u8]) -> io::Result<usize> {
        let sent = self.0.blocking_send(new.to_vec());
        sent.map(|()| new.len())
            .map_err(|_| io::Error::new(io::ErrorKind::BrokenPipe, "the client disconnected"))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns the rows with the bytes that some work sends. It ends when they are dropped.
///
/// Waits for the first bytes, so that an error before them is one of the statement, with its status and its message.
pub(super) async fn rows(
    mut chunks: mpsc::Receiver<Vec<u8>>,
    Working { work, cancel, .. }: Working,
    query: Arc<RunningQuery>,
) -> Result<SendableRecordBatchStream, QueryError> {
    let stopping = CancelOnDrop::new(&cancel);
    let columns =
        vec![Field::new("file", DataType::Binary, false), Field::new("records", DataType::UInt64, true)];
    let schema: SchemaRef = Arc::new(Schema::new(columns));
    let known = Arc::clone(&schema);
    let row = move |bytes: Vec<u8>, records: Option<u64>| {
        *query.exported.lock() = Some(records.unwrap_or_default());
        let bytes = Arc::new(BinaryArray::new(
            arrow::buffer::OffsetBuffer::from_lengths([bytes.len()]),
            bytes.into(),
            None,
        ));
        let records = Arc::new(UInt64Array::from(vec![records]));
        RecordBatch::try_new(Arc::clone(&known), vec![bytes, records]).map_err(DataFusionError::from)
    };
    let mut first = Vec::new();
    // A writer that fails still sends what it has buffered, so one chunk does not show that the work goes on.
    while first.len() < 2 {
        let Some(bytes) = chunks.recv().await else {
            first.push(row(Vec::new(), Some(joined(work).await?)));
            return Ok(Box::pin(RecordBatchStreamAdapter::new(schema, stream::iter(first))));
        };
        first.push(row(bytes, None));
    }
    let first = stream::iter(first);
    let rest = stream::unfold(Some((chunks, work, stopping)), move |state| {
        let row = row.clone();
        async move {
            let (mut chunks, work, stopping) = state?;
            if let Some(bytes) = chunks.recv().await {
                return Some((row(bytes, None), Some((chunks, work, stopping))));
            }
            let last = match joined(work).await {
                Ok(records) => row(Vec::new(), Some(records)),
                Err(failed) => Err(DataFusionError::External(Box::new(failed))),
            };
            Some((last, None))
        }
    });
    Ok(Box::pin(RecordBatchStreamAdapter::new(schema, first.chain(rest))))
}
