//! The values of parameters: from a client, and in the handle of a statement.

use super::ingest::unreadable;
use arrow::{
    array::{AsArray as _, RecordBatch},
    error::ArrowError,
    ipc::{reader::StreamReader, writer::StreamWriter},
};
use arrow_flight::{FlightData, decode::FlightRecordBatchStream, error::FlightError};
use bytes::Bytes;
use futures::{Stream, TryStreamExt as _};
use genomdb_engine::Parameters;
use tonic::Status;

/// Receives the values that a client binds, at most `bytes_max` bytes.
pub(super) async fn receive(
    messages: impl Stream<Item = Result<FlightData, Status>> + Send + 'static,
    bytes_max: usize,
) -> Result<Parameters, Status> {
    // The first message may hold only a descriptor.
    let messages = messages.try_filter(|message| {
        let says_something = !message.data_header.is_empty();
        async move { says_something }
    });
    let mut decoded = FlightRecordBatchStream::new_from_flight_data(messages.map_err(FlightError::from));
    let (mut batches, mut bytes) = (Vec::new(), 0);
    while let Some(batch) = decoded.try_next().await.map_err(unreadable)? {
        bytes += batch.get_array_memory_size();
        if bytes > bytes_max {
            let message =
                format!("the parameters are longer than {bytes_max} bytes; bulk ingest takes any number");
            return Err(Status::invalid_argument(message));
        }
        batches.push(without_unions(batch).map_err(|error| unreadable(error.into()))?);
    }
    Ok(Parameters::new(batches))
}

/// Some clients send each value of a run as a union of all their types.
fn without_unions(batch: RecordBatch) -> Result<RecordBatch, ArrowError> {
    if batch.num_rows() != 1 || batch.columns().iter().all(|column| column.as_union_opt().is_none()) {
        return Ok(batch);
    }
    let values = batch
        .columns()
        .iter()
        .map(|column| column.as_union_opt().map_or_else(|| column.clone(), |union| union.value(0)));
    RecordBatch::try_from_iter(batch.schema_ref().fields().iter().map(|field| field.name()).zip(values))
}

/// Reads the parameters in a handle, which is from [`to_bytes`] or made up by a client.
pub(super) fn from_bytes(bytes: &Bytes) -> Result<Parameters, Status> {
    if bytes.is_empty() {
        return Ok(Parameters::default());
    }
    let refused = |_| Status::invalid_argument("invalid handle");
    let reader = StreamReader::try_new(bytes.as_ref(), None).map_err(refused)?;
    Ok(Parameters::new(reader.collect::<Result<_, _>>().map_err(refused)?))
}

/// Writes parameters for the handle of a statement.
pub(super) fn to_bytes(parameters: &Parameters) -> Result<Bytes, Status> {
    let batches = parameters.batches();
    let Some(first) = batches.first() else { return Ok(Bytes::new()) };
    let write = || {
        let mut writer = StreamWriter::try_new(Vec::new(), first.schema_ref())?;
        batches.iter().try_for_each(|batch| writer.write(batch))?;
        writer.into_inner()
    };
    Ok(write().map_err(|error| Status::internal(error.to_string()))?.into())
}
