//! Requests.

use std::time::Duration;

use bytes::Bytes;

use super::{Failure, Hello, read_key_range, read_ranges, write_key_range, write_ranges};
use crate::{
    action::TransactionId,
    clock::milliseconds,
    error::StorageError,
    fields::{Reader, Reason, Writer},
    kv::{Key, KeyRange, ScanLimit, Timestamp},
    range::{NodeId, RangeId},
    state::Listing,
};

/// The reason for which a node refuses a request that a later version has added.
const UNKNOWN_REQUEST: Reason = "unknown request";

/// Returns whether a request was refused by a node of a version that does not know it.
pub(crate) fn is_unknown_request(error: &StorageError) -> bool {
    matches!(error, StorageError::Refused { reason } if reason.ends_with(UNKNOWN_REQUEST))
}

impl Failure {
    /// As [`is_unknown_request`].
    pub(crate) fn is_unknown_request(&self) -> bool {
        matches!(self, Self::Invalid(reason) if reason.ends_with(UNKNOWN_REQUEST))
    }
}

/// A request to a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    /// Return the identity of the node, and the nodes that it knows.
    Identify,
    /// Propose an encoded [`Proposal`](crate::action::Proposal) to the group of a range.
    Propose { range: RangeId, proposal: Bytes },
    /// As [`Request::Propose`], for a step towards deleting data, which a full disk takes.
    ProposeToDelete { range: RangeId, proposal: Bytes },
    /// Read from a range that has this version.
    Read { range: RangeId, version: u64, mode: ReadMode, query: Query },
    /// Return the index up to which a replica must have applied to serve a read that begins now.
    ReadIndex { range: RangeId },
    /// Return the changes after the entry `after` in a range; wait for one, up to `wait`.
    Watch { range: RangeId, keys: KeyRange, after: u64, wait: Duration },
    /// The checksum of a range as of the entry `index`, which was a `Verify`.
    Checksum { range: RangeId, index: u64 },
    /// A node's report to the placement driver.
    Report(Bytes),
    /// As [`Request::Report`], without the sleeping replicas that the driver knows.
    Update(Bytes),
    /// Make sure that the state durably has this version of a range, or a later one.
    Persist { range: RangeId, version: u64 },
    /// A node asks to become a member.
    Join(Bytes),
    /// A node asks whether it may give up all that it has, because it is damaged.
    GiveUp { node: NodeId },
    /// A node asks whether it may give up some replicas, because they are damaged.
    GiveUpRanges { node: NodeId, ranges: Vec<RangeId> },
    /// The greeting of a node to the others, each second.
    Hello(Hello),
    /// A request of an operator.
    Admin(Admin),
    /// Start a vacuum of this node, or of all; the same ticket again requests its results.
    Vacuum { ticket: u64, everywhere: bool },
    /// Return the version of the node's program.
    Version,
    /// Return the replicas of a restored node.
    Inventory,
    /// Check that a watch position, which was given out at this time, is of the present history of its range.
    Resume { range: RangeId, after: u64, issued: Timestamp },
}

/// The freshness that a read needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadMode {
    /// The leader returns everything acknowledged before the read began.
    Linearizable,
    /// Any replica returns the same, and asks the leader only for an index.
    Follower,
    /// Any replica returns the state that it has, if it heard from its leader within this time.
    Stale(Duration),
}

/// The data that a request reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Query {
    Values(Vec<Key>),
    Scan(KeyRange, ScanLimit),
    ScanKeys(KeyRange, ScanLimit),
    List(Listing, KeyRange, ScanLimit),
    /// Elements of a deque from an index on, counted from the front.
    Deque {
        key: Key,
        from: u64,
        limit: ScanLimit,
    },
    /// The time at which a key expires.
    Expiry(Key),
    /// The decision about a transaction, in the range of its primary key.
    Decision {
        primary: Key,
        id: TransactionId,
    },
}

/// The requests of an operator, which any node takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Admin {
    Status,
    Drain {
        node: NodeId,
        on: bool,
    },
    Remove {
        node: NodeId,
        force: bool,
    },
    Split {
        range: RangeId,
        at: Option<Key>,
    },
    TransferLeader {
        range: RangeId,
        to: NodeId,
    },
    Lags,
    /// Begin the tasks that are due, and return the status.
    Survey,
    Merge {
        range: RangeId,
    },
    /// Replace the settings of placement with these encoded ones; without any, return them.
    Settings(Option<Bytes>),
    Promote {
        node: NodeId,
    },
    /// Note that a comparison found this replica to differ.
    Differs {
        range: RangeId,
        node: NodeId,
    },
}

impl Request {
    /// Whether the request reads or writes the keys of a range.
    pub(crate) const fn is_for_data(&self) -> bool {
        matches!(
            self,
            Self::Propose { .. }
                | Self::ProposeToDelete { .. }
                | Self::Read { .. }
                | Self::ReadIndex { .. }
                | Self::Watch { .. }
                | Self::Resume { .. }
        )
    }

    pub(crate) fn encode(&self) -> Bytes {
        let mut writer = Writer::default();
        match self {
            Self::Identify => {
                writer.u8(0);
            }
            Self::Propose { range, proposal } => {
                writer = Writer::with_capacity(proposal.len() + 13);
                writer.u8(1).u64(range.0).bytes(proposal);
            }
            Self::ProposeToDelete { range, proposal } => {
                writer.u8(11).u64(range.0).bytes(proposal);
            }
            Self::Read { range, version, mode, query } => {
                writer.u8(2).u64(range.0).u64(*version);
                mode.write(&mut writer);
                query.write(&mut writer);
            }
            Self::ReadIndex { range } => {
                writer.u8(3).u64(range.0);
            }
            Self::Watch { range, keys, after, wait } => {
                writer.u8(4).u64(range.0).u64(*after).u64(milliseconds(*wait));
                write_key_range(&mut writer, keys);
            }
            Self::Checksum { range, index } => {
                writer.u8(8).u64(range.0).u64(*index);
            }
            Self::Report(report) => {
                writer.u8(5).bytes(report);
            }
            Self::Join(join) => {
                writer.u8(6).bytes(join);
            }
            Self::GiveUp { node } => {
                writer.u8(9).u64(node.0);
            }
            Self::Vacuum { ticket, everywhere } => {
                writer.u8(12).u64(*ticket).flag(*everywhere);
            }
            Self::Update(update) => {
                writer.u8(13).bytes(update);
            }
            Self::Persist { range, version } => {
                writer.u8(14).u64(range.0).u64(*version);
            }
            Self::GiveUpRanges { node, ranges } => write_ranges(writer.u8(15).u64(node.0), ranges),
            Self::Version => {
                writer.u8(16);
            }
            Self::Inventory => {
                writer.u8(17);
            }
            Self::Resume { range, after, issued } => {
                writer.u8(18).u64(range.0).u64(*after).u64(issued.0);
            }
            Self::Hello(hello) => hello.write(writer.u8(10)),
            Self::Admin(admin) => {
                writer.u8(7);
                admin.write(&mut writer);
            }
        }
        writer.finish()
    }

    pub(crate) fn decode(bytes: Bytes) -> Result<Self, Reason> {
        let mut reader = Reader::new(bytes);
        let request = match reader.u8()? {
            0 => Self::Identify,
            1 => Self::Propose { range: RangeId(reader.u64()?), proposal: reader.bytes()? },
            2 => Self::Read {
                range: RangeId(reader.u64()?),
                version: reader.u64()?,
                mode: ReadMode::read(&mut reader)?,
                query: Query::read(&mut reader)?,
            },
            3 => Self::ReadIndex { range: RangeId(reader.u64()?) },
            4 => {
                let (range, after, wait) = (RangeId(reader.u64()?), reader.u64()?, reader.u64()?);
                let keys = read_key_range(&mut reader)?;
                Self::Watch { range, keys, after, wait: Duration::from_millis(wait) }
            }
            5 => Self::Report(reader.bytes()?),
            6 => Self::Join(reader.bytes()?),
            7 => Self::Admin(Admin::read(&mut reader)?),
            8 => Self::Checksum { range: RangeId(reader.u64()?), index: reader.u64()? },
            9 => Self::GiveUp { node: NodeId(reader.u64()?) },
            10 => Self::Hello(Hello::read(&mut reader)?),
            11 => Self::ProposeToDelete { range: RangeId(reader.u64()?), proposal: reader.bytes()? },
            12 => Self::Vacuum { ticket: reader.u64()?, everywhere: reader.flag()? },
            13 => Self::Update(reader.bytes()?),
            14 => Self::Persist { range: RangeId(reader.u64()?), version: reader.u64()? },
            15 => Self::GiveUpRanges { node: NodeId(reader.u64()?), ranges: read_ranges(&mut reader)? },
            16 => Self::Version,
            17 => Self::Inventory,
            18 => Self::Resume {
                range: RangeId(reader.u64()?),
                after: reader.u64()?,
                issued: Timestamp(reader.u64()?),
            },
            _ => return Err(UNKNOWN_REQUEST),
        };
        reader.finish(request)
    }
}

impl ReadMode {
    fn write(self, writer: &mut Writer) {
        match self {
            Self::Linearizable => writer.u8(0),
            Self::Follower => writer.u8(1),
            Self::Stale(bound) => writer.u8(2).u64(milliseconds(bound)),
        };
    }

    fn read(reader: &mut Reader) -> Result<Self, Reason> {
        Ok(match reader.u8()? {
            0 => Self::Linearizable,
            1 => Self::Follower,
            2 => Self::Stale(Duration::from_millis(reader.u64()?)),
            _ => return Err("unknown read mode"),
        })
    }
}

fn write_limit(writer: &mut Writer, limit: ScanLimit) {
    writer.u64(limit.entries as u64).u64(limit.bytes as u64);
}

fn read_limit(reader: &mut Reader) -> Result<ScanLimit, Reason> {
    let mut size = || reader.u64().map(|size| usize::try_from(size).unwrap_or(usize::MAX));
    Ok(ScanLimit { entries: size()?, bytes: size()? })
}

impl Query {
    fn write(&self, writer: &mut Writer) {
        match self {
            Self::Values(keys) => {
                writer.u8(0).list(keys.iter(), |writer, key| {
                    writer.bytes(key);
                });
            }
            Self::Scan(range, limit) | Self::ScanKeys(range, limit) => {
                writer.u8(if matches!(self, Self::Scan(..)) { 1 } else { 2 });
                write_key_range(writer, range);
                write_limit(writer, *limit);
            }
            Self::List(listing, range, limit) => {
                writer.u8(if *listing == Listing::Expiries { 6 } else { 7 });
                write_key_range(writer, range);
                write_limit(writer, *limit);
            }
            Self::Deque { key, from, limit } => {
                writer.u8(3).bytes(key).u64(*from);
                write_limit(writer, *limit);
            }
            Self::Expiry(key) => {
                writer.u8(4).bytes(key);
            }
            Self::Decision { primary, id } => {
                writer.u8(5).bytes(primary).u128(id.0);
            }
        }
    }

    fn read(reader: &mut Reader) -> Result<Self, Reason> {
        Ok(match reader.u8()? {
            0 => Self::Values(reader.list(Reader::bytes)?),
            1 => Self::Scan(read_key_range(reader)?, read_limit(reader)?),
            2 => Self::ScanKeys(read_key_range(reader)?, read_limit(reader)?),
            3 => Self::Deque { key: reader.bytes()?, from: reader.u64()?, limit: read_limit(reader)? },
            4 => Self::Expiry(reader.bytes()?),
            5 => Self::Decision { primary: reader.bytes()?, id: TransactionId(reader.u128()?) },
            6 => Self::List(Listing::Expiries, read_key_range(reader)?, read_limit(reader)?),
            7 => Self::List(Listing::Deques, read_key_range(reader)?, read_limit(reader)?),
            _ => return Err("unknown query"),
        })
    }
}

impl Admin {
    fn write(&self, writer: &mut Writer) {
        match self {
            Self::Status => writer.u8(0),
            Self::Drain { node, on } => writer.u8(1).u64(node.0).flag(*on),
            Self::Remove { node, force } => writer.u8(2).u64(node.0).flag(*force),
            Self::Split { range, at } => writer.u8(3).u64(range.0).option(at.as_ref(), |writer, at| {
                writer.bytes(at);
            }),
            Self::TransferLeader { range, to } => writer.u8(4).u64(range.0).u64(to.0),
            Self::Lags => writer.u8(5),
            Self::Survey => writer.u8(8),
            Self::Promote { node } => writer.u8(9).u64(node.0),
            Self::Differs { range, node } => writer.u8(10).u64(range.0).u64(node.0),
            Self::Merge { range } => writer.u8(7).u64(range.0),
            Self::Settings(new) => writer.u8(6).option(new.as_ref(), |writer, new| {
                writer.bytes(new);
            }),
        };
    }

    fn read(reader: &mut Reader) -> Result<Self, Reason> {
        Ok(match reader.u8()? {
            0 => Self::Status,
            1 => Self::Drain { node: NodeId(reader.u64()?), on: reader.flag()? },
            2 => Self::Remove { node: NodeId(reader.u64()?), force: reader.flag()? },
            3 => Self::Split { range: RangeId(reader.u64()?), at: reader.option(Reader::bytes)? },
            4 => Self::TransferLeader { range: RangeId(reader.u64()?), to: NodeId(reader.u64()?) },
            5 => Self::Lags,
            8 => Self::Survey,
            9 => Self::Promote { node: NodeId(reader.u64()?) },
            10 => Self::Differs { range: RangeId(reader.u64()?), node: NodeId(reader.u64()?) },
            6 => Self::Settings(reader.option(Reader::bytes)?),
            7 => Self::Merge { range: RangeId(reader.u64()?) },
            _ => return Err("unknown operation"),
        })
    }
}
