//! The greeting that nodes exchange each second: time, addresses, and the ends of their logs.

use bytes::Bytes;

use super::Peer;
use crate::{
    fields::{Reader, Reason, Writer},
    kv::Timestamp,
    log::LogEnd,
    range::NodeId,
};

/// A node's description of itself. A process that is no node sends an empty one, to hear the time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Hello {
    pub(crate) node: NodeId,
    /// The incarnation of its data directory.
    pub(crate) incarnation: u64,
    /// The address at which others reach it.
    pub(crate) address: String,
    /// The end of the durable part of its log.
    pub(crate) log_end: LogEnd,
}

/// The response to a [`Hello`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Welcome {
    /// The time on the clock of the node that responds.
    pub(crate) time: Timestamp,
    /// The times of further nodes, as far as it knows them.
    pub(crate) times: Vec<(NodeId, Timestamp)>,
    /// The addresses of the node that responds and of those that greeted it.
    pub(crate) peers: Vec<Peer>,
    pub(crate) last_heard: LastHeard,
}

/// The last that a node has heard of the directory which greets it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LastHeard {
    /// The end of its durable log.
    LogEnd(LogEnd),
    /// The incarnation of a directory that has replaced it. It is sent as a log end in the last possible segment,
    /// from which earlier releases also learn that they are outdated.
    Successor(u64),
}

impl Default for LastHeard {
    fn default() -> Self {
        Self::LogEnd(LogEnd::default())
    }
}

fn write_end(writer: &mut Writer, end: LogEnd) {
    writer.u64(end.segment).u64(end.offset);
}

fn read_end(reader: &mut Reader) -> Result<LogEnd, Reason> {
    Ok(LogEnd { segment: reader.u64()?, offset: reader.u64()? })
}

impl Hello {
    pub(super) fn write(&self, writer: &mut Writer) {
        writer.u64(self.node.0).u64(self.incarnation).bytes(self.address.as_bytes());
        write_end(writer, self.log_end);
    }

    pub(super) fn read(reader: &mut Reader) -> Result<Self, Reason> {
        let (node, incarnation, address) = (NodeId(reader.u64()?), reader.u64()?, reader.text()?);
        Ok(Self { node, incarnation, address, log_end: read_end(reader)? })
    }
}

impl Welcome {
    pub(crate) fn encode(&self) -> Bytes {
        let mut writer = Writer::default();
        writer.u64(self.time.0).list(self.times.iter(), |writer, (node, time)| {
            writer.u64(node.0).u64(time.0);
        });
        writer.list(self.peers.iter(), |writer, peer| {
            writer.u64(peer.node.0).bytes(peer.address.as_bytes());
        });
        let end = match self.last_heard {
            LastHeard::LogEnd(end) => end,
            LastHeard::Successor(incarnation) => LogEnd { segment: u64::MAX, offset: incarnation },
        };
        write_end(&mut writer, end);
        writer.finish()
    }

    pub(crate) fn decode(bytes: Bytes) -> Result<Self, Reason> {
        let mut reader = Reader::new(bytes);
        let time = Timestamp(reader.u64()?);
        let times = reader.list(|reader| Ok((NodeId(reader.u64()?), Timestamp(reader.u64()?))))?;
        let peers =
            reader.list(|reader| Ok(Peer { node: NodeId(reader.u64()?), address: reader.text()? }))?;
        let last_heard = match read_end(&mut reader)? {
            LogEnd { segment: u64::MAX, offset } => LastHeard::Successor(offset),
            end => LastHeard::LogEnd(end),
        };
        reader.finish(Self { time, times, peers, last_heard })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_welcome_comes_back() {
        let log_end = LogEnd { segment: 7, offset: 4096 };
        let times = vec![(NodeId(3), Timestamp(12)), (NodeId(4), Timestamp(u64::MAX))];
        let peers = vec![Peer { node: NodeId(2), address: "b:2".into() }];
        for last_heard in [LastHeard::LogEnd(log_end), LastHeard::Successor(9)] {
            let welcome =
                Welcome { time: Timestamp(11), times: times.clone(), peers: peers.clone(), last_heard };
            let bytes = welcome.encode();
            assert_eq!(Welcome::decode(bytes.clone()), Ok(welcome));
            assert!(Welcome::decode(bytes.slice(1..)).is_err());
        }
    }
}
