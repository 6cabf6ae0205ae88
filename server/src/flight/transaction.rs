//! `BeginTransaction` and `EndTransaction`, for clients that request them. A connection has one transaction at a time.

use arrow_flight::sql::{
    ActionBeginTransactionResult, ActionEndTransactionRequest, EndTransaction, ProstMessageExt as _,
};
use bytes::Bytes;
use genomdb_grammar::ast::TransactionControl;
use prost::Message as _;
use tonic::Status;

use super::{
    Caller, Flight,
    handle::Handle,
    session::{MARK_LIFETIME, in_progress, unavailable},
    statement, status,
};
use crate::sessions::random_name;

/// Drivers begin the next transaction as soon as one has ended, so its first statement takes the snapshot.
pub(super) async fn begin(flight: &Flight, caller: &Caller) -> Result<Bytes, Status> {
    let (session, id, storage) =
        (flight.session_of_connection(caller)?, random_name(), flight.node.storage());
    let (Some(own), Some(mark)) = (&caller.own, caller.mark_of(id.as_bytes())) else {
        return Err(Status::failed_precondition("a transaction needs a session"));
    };
    if session.in_transaction() || session.open_transaction_id().is_some() {
        return Err(in_progress());
    }
    flight.follow(&own.mark, &session, None).await?;
    mark.keep_for(storage, Some(MARK_LIFETIME)).await.map_err(unavailable)?;
    session.for_transaction(id.as_bytes()).begin_deferred().map_err(status::of)?;
    Ok(ActionBeginTransactionResult { transaction_id: id.into() }.as_any().encode_to_vec().into())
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
    let transaction_id = request.transaction_id;
    if control == TransactionControl::Rollback && end_lost(flight, caller, &transaction_id).await? {
        return Ok(());
    }
    let mut handle = Handle { needs_transaction: true, transaction_id, ..Handle::of(control.keyword()) };
    statement::reserve(&mut handle);
    flight.run(statement::begin(flight, caller, (control.into(), &handle), None)?).await.map(drop)
}

/// Ends a transaction that this node has lost, so that a driver can begin the next; returns whether it was one.
async fn end_lost(flight: &Flight, caller: &Caller, id: &[u8]) -> Result<bool, Status> {
    let (is_open, storage) =
        (flight.session(caller).for_transaction(id).in_transaction(), flight.node.storage());
    let Some(mark) = caller.mark_of(id).filter(|_| !is_open) else { return Ok(false) };
    let is_lost = mark.was_done(storage).await.map_err(unavailable)?;
    if is_lost {
        mark.keep_for(storage, None).await.map_err(unavailable)?;
    }
    Ok(is_lost)
}
