//! The schema that clients see, both in announcements and with the rows.

use std::sync::Arc;

use arrow::{
    datatypes::{Schema, SchemaRef},
    ipc::writer::IpcWriteOptions,
};
use arrow_flight::{IpcMessage, SchemaAsIpc};
use bytes::Bytes;
use genomdb_engine::output::ClientTypes;
use tonic::Status;

/// Returns the schema that clients see of a result.
pub(super) fn of(schema: &Schema) -> SchemaRef {
    ClientTypes::PLAIN.schema(schema)
}

/// Returns the schema as [`of()`] does, with nullable columns: one run may yield NULL, and the next none.
pub(super) fn of_any_run(schema: &Schema) -> SchemaRef {
    let fields =
        Vec::from_iter(of(schema).fields().iter().map(|field| field.as_ref().clone().with_nullable(true)));
    Arc::new(Schema::new_with_metadata(fields, schema.metadata().clone()))
}

/// Encodes a schema for Flight.
pub(super) fn to_bytes(schema: &Schema) -> Result<Bytes, Status> {
    let message = IpcMessage::try_from(SchemaAsIpc::new(schema, &IpcWriteOptions::default()));
    match message {
        Ok(IpcMessage(bytes)) => Ok(bytes),
        Err(error) => Err(Status::internal(format!("the schema cannot be written: {error}"))),
    }
}
