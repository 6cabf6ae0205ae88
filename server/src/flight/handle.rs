//! The content of tickets and prepared statements: all that it takes to run a statement, so that no node has
//! to remember it.
//!
//! A handle carries no rights: whoever holds it runs the statement with their own.

use bytes::Bytes;
use prost::Message;
use tonic::Status;

/// The longest handle that is accepted or made, in bytes.
pub(super) const BYTES_MAX: usize = 4 << 20;

/// A statement, the values of its parameters, and the number of its query.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Handle {
    /// The text of the statement.
    #[prost(string, tag = "1")]
    pub(super) text: String,
    /// The parameters as an Arrow IPC stream: a column for each, a row for each run; empty if there are none.
    #[prost(bytes = "bytes", tag = "2")]
    pub(super) parameters: Bytes,
    /// The number of the query while it runs.
    #[prost(fixed64, tag = "3")]
    pub(super) query: u64,
    /// Whether the statement returns no rows, and was carried out when the ticket was made.
    #[prost(bool, tag = "4")]
    pub(super) is_done: bool,
    /// Whether the client named a transaction, so that the statement must not commit on its own.
    #[prost(bool, tag = "5")]
    pub(super) needs_transaction: bool,
    /// The random number of a prepared statement.
    #[prost(fixed64, tag = "6")]
    pub(super) statement: u64,
    /// The id of the named transaction; empty in a handle of an earlier release.
    #[prost(bytes = "bytes", tag = "7")]
    pub(super) transaction_id: Bytes,
}

impl Handle {
    /// A statement without parameters.
    pub(super) fn of(text: impl Into<String>) -> Self {
        Self { text: text.into(), ..Self::default() }
    }

    pub(super) fn in_transaction(self, id: Option<Bytes>) -> Self {
        let transaction_id = id.unwrap_or_default();
        Self { needs_transaction: !transaction_id.is_empty(), transaction_id, ..self }
    }

    pub(super) fn from_bytes(bytes: &[u8]) -> Result<Self, Status> {
        if bytes.len() > BYTES_MAX {
            return Err(Status::invalid_argument("invalid handle: too long"));
        }
        Self::decode(bytes).map_err(|_| Status::invalid_argument("invalid handle"))
    }

    pub(super) fn to_bytes(&self) -> Result<Bytes, Status> {
        let bytes = self.encode_to_vec();
        if bytes.len() > BYTES_MAX {
            let message = format!("the statement and its parameters are longer than {BYTES_MAX} bytes");
            return Err(Status::invalid_argument(message));
        }
        Ok(bytes.into())
    }
}
