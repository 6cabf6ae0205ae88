//! The last request of each client, and its response.

use redb::ReadableTable as _;

use super::{
    fault::Fault,
    tables::{SessionRow, SessionsTable},
};
use crate::{
    action::{Refusal, Response, Session},
    kv::Timestamp,
    range::RangeId,
};

/// Time after which an unused session may be dropped.
const IDLE_MS: u64 = 60 * 60 * 1000;
/// Number of other sessions that are checked with each new one. Clients are random numbers, so the sessions
/// after the new one are a random choice; of all sessions about one in eight is kept too long.
const SWEEP: usize = 8;

/// Returns the earlier response to a request, or a refusal if the session has a later one; `None` if the
/// request is new.
pub(super) fn earlier_response(
    table: &SessionsTable<'_>,
    range: RangeId,
    session: Session,
) -> Result<Option<Response>, Fault> {
    let Some(row) = table.get((range.0, session.client))? else { return Ok(None) };
    let row = SessionRow::decode(row.value()).map_err(Fault::row("sessions"))?;
    if row.sequence < session.sequence {
        return Ok(None);
    }
    if session.sequence < row.sequence {
        return Ok(Some(Response::Refused(Refusal::Superseded)));
    }
    Response::decode(row.response).map(Some).map_err(Fault::row("sessions"))
}

/// Remembers a response. With a new session, drops some sessions that are long unused.
pub(super) fn remember(
    table: &mut SessionsTable<'_>,
    range: RangeId,
    session: Session,
    now: Timestamp,
    response: &Response,
) -> Result<(), Fault> {
    let row = SessionRow { sequence: session.sequence, stamp: now, response: response.encode() };
    let known = table.insert((range.0, session.client), row.encode().as_ref())?.is_some();
    if known {
        return Ok(());
    }
    let mut idle = Vec::new();
    {
        let this = (range.0, session.client);
        let following = table.range(this..=(range.0, u64::MAX))?.skip(1);
        let before = table.range((range.0, 0)..this)?;
        for row in following.chain(before).take(SWEEP) {
            let (key, row) = row?;
            let row = SessionRow::decode(row.value()).map_err(Fault::row("sessions"))?;
            if row.stamp.0.saturating_add(IDLE_MS) <= now.0 {
                idle.push(key.value());
            }
        }
    }
    for key in idle {
        table.remove(key)?;
    }
    Ok(())
}

/// Copies the sessions of a parent to the child of its split: a request may come again to the child.
pub(super) fn copy(table: &mut SessionsTable<'_>, parent: RangeId, child: RangeId) -> Result<(), Fault> {
    let mut rows = Vec::new();
    for row in table.range((parent.0, 0)..=(parent.0, u64::MAX))? {
        let (key, row) = row?;
        rows.push((key.value().1, row.value().to_vec()));
    }
    for (client, row) in rows {
        table.insert((child.0, client), row.as_slice())?;
    }
    Ok(())
}

/// Returns whether the encoded session of an absorbed range is of a later request than the one that `range` has.
pub(super) fn is_later(
    table: &SessionsTable<'_>,
    range: RangeId,
    client: u64,
    theirs: &[u8],
) -> Result<bool, Fault> {
    let Ok(theirs) = SessionRow::decode(theirs) else { return Ok(false) };
    let Some(ours) = table.get((range.0, client))? else { return Ok(true) };
    Ok(SessionRow::decode(ours.value()).map_err(Fault::row("sessions"))?.sequence < theirs.sequence)
}
