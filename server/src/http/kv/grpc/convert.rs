//! Between the messages of `proto/kv.proto` and the engine's types.

use std::time::Duration;

use genomdb_engine::kv::{
    Condition, End, KeyValues, KvError, ScanLimit, Span, Transaction, WriteBatch, watch::Change,
};
use genomdb_storage::Freshness;
use tonic::Status;

use super::proto::{self, Side, condition::Test, event::Kind, freshness::Mode, write::Operation};
use crate::http::{
    kv::{
        scan::{ENTRIES_DEFAULT, ENTRIES_MAX},
        until,
    },
    problem::Problem,
};

/// The bytes after which a page ends. Most clients refuse a message above 4 MiB.
const PAGE_BYTES: usize = 2 << 20;

pub(super) fn failed(error: KvError) -> Status {
    Problem::of_kv(&error).into()
}

pub(super) fn freshness(wanted: Option<proto::Freshness>) -> Freshness {
    match wanted.and_then(|wanted| wanted.mode) {
        None | Some(Mode::Nearby(false)) => Freshness::Linearizable,
        Some(Mode::Nearby(true)) => Freshness::LinearizableNearby,
        Some(Mode::StaleMs(age)) => Freshness::Stale(Duration::from_millis(age)),
    }
}

pub(super) fn limit(entries: u32) -> ScanLimit {
    let entries = if entries == 0 { ENTRIES_DEFAULT } else { ENTRIES_MAX.min(entries as usize) };
    ScanLimit { entries, bytes: PAGE_BYTES }
}

pub(super) fn span(proto::Span { prefix, from, to }: proto::Span) -> Result<Span, Status> {
    match (prefix.is_empty(), from.is_empty() && to.is_none()) {
        (_, true) => Ok(Span::Prefix(prefix.into())),
        (true, false) => Ok(Span::Between { from: from.into(), to: to.map(Into::into) }),
        (false, false) => Err(Status::invalid_argument("use either `prefix`, or `from` and `to`")),
    }
}

pub(super) fn side(side: Side) -> Result<End, Status> {
    match side {
        Side::Front => Ok(End::Front),
        Side::Back => Ok(End::Back),
        Side::Unspecified => Err(Status::invalid_argument("`side` is required: SIDE_FRONT or SIDE_BACK")),
    }
}

pub(super) fn write(kv: &KeyValues, operation: Operation) -> Result<WriteBatch, Status> {
    let (mut batch, key) = (WriteBatch::new(), |name: &[u8]| kv.key(name).map_err(failed));
    match operation {
        Operation::Put(put) => match until(kv, put.expires_at, put.ttl_ms)? {
            Some(until) => batch.put_until(key(&put.key)?, put.value, until),
            None => batch.put(key(&put.key)?, put.value),
        },
        Operation::Delete(delete) => batch.delete(key(&delete.key)?),
        Operation::Add(add) => batch.add(key(&add.key)?, add.delta),
        Operation::Push(push) => batch.push(key(&push.key)?, side(push.side())?, push.value),
    };
    Ok(batch)
}

pub(super) fn transaction(kv: &KeyValues, wanted: proto::TransactRequest) -> Result<Transaction, Status> {
    let mut transaction = Transaction::default();
    for proto::Condition { key, test } in wanted.conditions {
        let key = kv.key(&key).map_err(failed)?;
        transaction.conditions.push(match test {
            Some(Test::Exists(true)) => Condition::Present(key),
            Some(Test::Exists(false)) => Condition::Absent(key),
            Some(Test::Equals(value)) => Condition::Equals(key, value),
            None => return Err(Status::invalid_argument("a condition needs `exists` or `equals`")),
        });
    }
    for proto::Write { operation } in wanted.writes {
        let operation = operation.ok_or_else(|| Status::invalid_argument("a write has no operation"))?;
        transaction.batch.append(write(kv, operation)?);
    }
    Ok(transaction)
}

pub(super) fn event(change: Change) -> proto::Event {
    let (kind, key, value, end, to) = match change {
        Change::Put { key, value } => (Kind::Put, key, value, None, None),
        Change::Deleted { key } => (Kind::Deleted, key, None, None, None),
        Change::DeletedSpan { from, to } => (Kind::DeletedSpan, from, None, None, to),
        Change::Pushed { key, end, value } => (Kind::Pushed, key, value, Some(end), None),
        Change::Popped { key, end } => (Kind::Popped, key, None, Some(end), None),
    };
    let side = end.map_or(Side::Unspecified, |end| if end == End::Front { Side::Front } else { Side::Back });
    proto::Event { kind: kind.into(), key: key.into(), value, side: side.into(), to: to.map(Into::into) }
}
