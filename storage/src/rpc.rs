//! Requests and responses of nodes and clients, and their bytes; Raft's own messages are in `raft::message`.

mod events;
mod failure;
mod hello;
mod inventory;
mod placement;
mod reply;
mod request;
mod update;
mod vacuum;
mod version;

pub(crate) use version::Version;

pub(crate) use events::{decode_events, encode_events};
pub(crate) use failure::Failure;
pub(crate) use hello::{Hello, LastHeard, Welcome};
pub(crate) use inventory::Inventory;
pub(crate) use placement::{
    Joined, Orders, decode_join, decode_joined, decode_lags, decode_orders, decode_report, decode_status,
    encode_join, encode_joined, encode_lags, encode_orders, encode_report, encode_status,
};
pub(crate) use reply::{Identity, Peer, Reply};
pub(crate) use request::{Admin, Query, ReadMode, Request, is_unknown_request};
pub(crate) use update::{decode_reply, decode_update, encode_reply, encode_update};
pub use vacuum::NodeVacuum;
pub(crate) use vacuum::{decode_vacuums, encode_vacuums};

use bytes::Bytes;

use crate::{
    action::TransactionId,
    fields::{Reader, Reason, Writer},
    kv::{Key, KeyRange, Timestamp},
    range::{NodeId, RangeDescriptor, RangeId},
};

/// A lock that a read met.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lock {
    pub(crate) key: Key,
    pub(crate) id: TransactionId,
    /// The key whose range knows whether the transaction is decided.
    pub(crate) primary: Key,
    /// The time from which anybody may decide against the transaction.
    pub(crate) deadline: Timestamp,
}

impl Lock {
    fn write(writer: &mut Writer, lock: &Self) {
        writer.bytes(&lock.key).u128(lock.id.0).bytes(&lock.primary).u64(lock.deadline.0);
    }

    fn read(reader: &mut Reader) -> Result<Self, Reason> {
        Ok(Self {
            key: reader.bytes()?,
            id: TransactionId(reader.u128()?),
            primary: reader.bytes()?,
            deadline: Timestamp(reader.u64()?),
        })
    }
}

/// A range, and the nodes that have it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Route {
    pub(crate) descriptor: RangeDescriptor,
    /// The voters of its group.
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) leader: Option<NodeId>,
}

impl Route {
    fn write(writer: &mut Writer, route: &Self) {
        writer.descriptor(&route.descriptor);
        writer
            .list(route.nodes.iter(), |writer, node| {
                writer.u64(node.0);
            })
            .option(route.leader, |writer, node| {
                writer.u64(node.0);
            });
    }

    fn read(reader: &mut Reader) -> Result<Self, Reason> {
        let node = |reader: &mut Reader| reader.u64().map(NodeId);
        let descriptor = reader.descriptor()?;
        Ok(Self { descriptor, nodes: reader.list(node)?, leader: reader.option(node)? })
    }
}

pub(crate) fn write_key_range(writer: &mut Writer, range: &KeyRange) {
    writer.bytes(&range.start).option(range.end.as_ref(), |writer, end| {
        writer.bytes(end);
    });
}

pub(crate) fn read_key_range(reader: &mut Reader) -> Result<KeyRange, Reason> {
    Ok(KeyRange { start: reader.bytes()?, end: reader.option(Reader::bytes)? })
}

/// Encodes the response to a request.
pub(crate) fn encode_result(result: &Result<Reply, Failure>) -> Bytes {
    match result {
        Ok(reply) => {
            let mut writer = Writer::with_capacity(reply.size_hint());
            writer.u8(0);
            reply.write(&mut writer);
            writer.finish()
        }
        Err(failure) => {
            let mut writer = Writer::default();
            writer.u8(1);
            failure.write(&mut writer);
            writer.finish()
        }
    }
}

/// Decodes the response to a request.
pub(crate) fn decode_result(bytes: Bytes) -> Result<Result<Reply, Failure>, Reason> {
    let mut reader = Reader::new(bytes);
    let result = match reader.u8()? {
        0 => Ok(Reply::read(&mut reader)?),
        1 => Err(Failure::read(&mut reader)?),
        _ => return Err("neither a response nor a failure"),
    };
    reader.finish(result)
}

/// Decodes the bytes of a response; that of a version without the request is empty.
pub(crate) fn decode_or_default<T: Default>(
    reply: Bytes,
    decode: fn(Bytes) -> Result<T, Reason>,
) -> Option<T> {
    match decode_result(reply).ok()? {
        Ok(Reply::Bytes(bytes)) => decode(bytes).ok(),
        Err(failure) if failure.is_unknown_request() => Some(T::default()),
        Ok(_) | Err(_) => None,
    }
}

fn write_ranges(writer: &mut Writer, ranges: &[RangeId]) {
    writer.list(ranges.iter(), |writer, range| {
        writer.u64(range.0);
    });
}

fn read_ranges(reader: &mut Reader) -> Result<Vec<RangeId>, Reason> {
    reader.list(|reader| reader.u64().map(RangeId))
}
