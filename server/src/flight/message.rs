//! Batches as gRPC messages, whose columns are sent without a copy.
//!
//! A message is `FlightData` as `Flight.proto` defines it: the metadata of an Arrow IPC message, and after
//! it, as the last field, its body. The body is most of a result; a codec that takes a finished `FlightData`
//! would copy it twice.

use arrow::{
    array::RecordBatch,
    buffer::Buffer,
    datatypes::SchemaRef,
    error::ArrowError,
    ipc::writer::{IpcWriteOptions, StreamEncoder},
};
use arrow_flight::{FlightData, SchemaAsIpc};
use bytes::Bytes;
use prost::Message as _;

use crate::pieces::Pieces;

/// The key of `FlightData.data_body`: field 1000, of a length that follows.
const DATA_BODY: [u8; 2] = [0xc2, 0x3e];
/// The length of the prefix of an Arrow IPC message: a mark, and the length of its metadata.
const PREFIX_BYTES: usize = 8;

/// Encodes the batches of one result.
pub(super) struct MessageEncoder(StreamEncoder);

impl MessageEncoder {
    /// Returns the encoder of a result, and its first message: the schema.
    pub(super) fn new(schema: &SchemaRef) -> Result<(Self, Vec<Bytes>), ArrowError> {
        let mut encoder = StreamEncoder::try_new(schema)?;
        // The encoder writes the schema with its first batch; in Flight, the schema is a message of its own.
        encoder.encode(&RecordBatch::new_empty(schema.clone()))?;
        let options = IpcWriteOptions::default();
        let first = FlightData::from(SchemaAsIpc::new(schema, &options));
        Ok((Self(encoder), message(first.data_header, Vec::new())?))
    }

    /// Encodes a batch without dictionaries.
    pub(super) fn encode(&mut self, batch: &RecordBatch) -> Result<Vec<Bytes>, ArrowError> {
        let mut buffers = self.0.encode(batch)?.into_iter();
        let mut head = Vec::new();
        let head_bytes = loop {
            let length = head.get(4..PREFIX_BYTES).and_then(|length| length.try_into().ok());
            let needed =
                length.map_or(PREFIX_BYTES, |length| PREFIX_BYTES + u32::from_le_bytes(length) as usize);
            if length.is_some() && head.len() >= needed {
                break needed;
            }
            let next =
                buffers.next().ok_or_else(|| ArrowError::IpcError("a message has no end".to_owned()))?;
            head.extend_from_slice(&next);
        };
        let begun = Buffer::from(head.split_off(head_bytes));
        let metadata = Bytes::from(head).slice(PREFIX_BYTES..);
        message(metadata, std::iter::once(begun).chain(buffers).collect())
    }
}

/// Makes an uncompressed gRPC message: a zero, the length, `FlightData`.
fn message(metadata: Bytes, body: Vec<Buffer>) -> Result<Vec<Bytes>, ArrowError> {
    let body_bytes: usize = body.iter().map(Buffer::len).sum();
    let mut data = FlightData { data_header: metadata, ..FlightData::default() }.encode_to_vec();
    if body_bytes > 0 {
        data.extend(DATA_BODY);
        prost::encode_length_delimiter(body_bytes, &mut data)
            .map_err(|error| ArrowError::ExternalError(Box::new(error)))?;
    }
    let length = u32::try_from(data.len() + body_bytes)
        .map_err(|_| ArrowError::IpcError("a row exceeds the maximum message size".to_owned()))?;
    let mut pieces = Pieces::default();
    pieces.copy(&[0]);
    pieces.copy(&length.to_be_bytes());
    pieces.copy(&data);
    body.into_iter().for_each(|buffer| pieces.push(buffer));
    Ok(pieces.take())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::array::{Int64Array, StringArray};
    use arrow_flight::utils::flight_data_to_batches;

    use super::*;

    fn decoded(pieces: &[Bytes]) -> FlightData {
        let bytes = pieces.concat();
        let (prefix, data) = bytes.split_at(5);
        assert_eq!(prefix, [&[0][..], &u32::try_from(data.len()).unwrap().to_be_bytes()].concat());
        FlightData::decode(data).unwrap()
    }

    #[test]
    fn what_is_written_is_what_every_reader_of_flight_reads() {
        let long = "ACGT".repeat(20_000);
        let texts = StringArray::from(vec![Some("a"), None, Some(&long)]);
        let numbers = Int64Array::from(vec![Some(1), Some(-1), None]);
        let batch =
            RecordBatch::try_from_iter([("text", Arc::new(texts) as _), ("n", Arc::new(numbers) as _)]);
        let batch = batch.unwrap();
        let (mut encoder, schema) = MessageEncoder::new(&batch.schema()).unwrap();
        let slices = [batch.clone(), batch.slice(1, 1), batch.slice(0, 0)];
        let mut messages = vec![decoded(&schema)];
        messages.extend(slices.iter().map(|slice| decoded(&encoder.encode(slice).unwrap())));
        assert_eq!(flight_data_to_batches(&messages).unwrap(), slices);
    }

    #[test]
    fn a_column_is_not_copied() {
        let values: Int64Array = (0..100_000).collect();
        let place = values.values().inner().as_ptr();
        let batch = RecordBatch::try_from_iter([("n", Arc::new(values) as _)]).unwrap();
        let (mut encoder, _) = MessageEncoder::new(&batch.schema()).unwrap();
        let pieces = encoder.encode(&batch).unwrap();
        assert!(pieces.iter().any(|piece| piece.as_ptr() == place));
    }
}
