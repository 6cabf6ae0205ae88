//! `BeginTransaction` and `EndTransaction`, for clients that ask for them. The transaction is that of the session.

use arrow_flight::sql::{
    ActionBeginTransactionResult, ActionEndTransactionRequest, EndTransaction, ProstMessageExt as _,
};
use bytes::Bytes;
use genomdb_grammar::ast::TransactionControl;
use prost::Message as _;
use tonic::Status;

use super::{Caller, Flight, handle::Handle, statement, status};
use crate::sessions::random_name;

/// Drivers begin the next transaction as soon as one has ended, so its first statement takes the snapshot.
pub(super) async fn begin(flight: &Flight, caller: &Caller) -> Result<Bytes, Status> {
    let session = flight.session_to_run(caller, Some(&TransactionControl::Begin.into()), false).await?;
    session.begin_deferred().map_err(status::of)?;
    Ok(ActionBeginTransactionResult { transaction_id: random_name().into() }.as_any().encode_to_vec().into())
}

pub(super) async fn end(
    flight: &Flight,
    caller: &Caller,
    request: ActionEndTransactionRequest,
) -> Result<(), Status> {
    let control = match request.action() {
        EndTransaction::Commit => TransactionControl::Commit,
        EndTransaction::Rollback => TransactionControl::Rollback,
        EndTransaction::Unspecified => {
            return Err(Status::invalid_argument("a transaction ends with a commit or a rollback"));
        }
    };
    let mut handle = Handle::of(control.keyword());
    statement::reserve(&mut handle);
    flight.run(statement::begin(flight, caller, (control.into(), &handle), None)?).await.map(drop)
}
