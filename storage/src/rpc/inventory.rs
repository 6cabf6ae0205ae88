//! The replicas of a node, which the nodes of a restored cluster compare.

use bytes::Bytes;

use super::Route;
use crate::{
    fence::LastEntries,
    fields::{Reader, Reason, Writer},
    log_id::LogId,
    range::{NodeId, RangeId},
};

/// The response to [`Request::Inventory`](super::Request::Inventory).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Inventory {
    /// The replicas of a node whose cluster does not run yet; else `None`.
    pub(crate) replicas: Option<Vec<Route>>,
    /// The learners of these replicas.
    pub(crate) learners: Vec<NodeId>,
    /// The last entries of the node's replicas, or those of its comparison if they are later.
    pub(crate) last_entries: LastEntries,
}

impl Inventory {
    pub(crate) fn encode(&self) -> Bytes {
        let mut writer = Writer::default();
        writer.option(self.replicas.as_ref(), |writer, replicas| {
            writer.list(replicas.iter(), Route::write);
        });
        writer.list(self.last_entries.iter(), |writer, (range, last)| {
            writer.u64(range.0).u64(last.term).u64(last.index);
        });
        writer.list(self.learners.iter(), |writer, node| {
            writer.u64(node.0);
        });
        writer.finish()
    }

    pub(crate) fn decode(bytes: Bytes) -> Result<Self, Reason> {
        let mut reader = Reader::new(bytes);
        let replicas = reader.option(|reader| reader.list(Route::read))?;
        let last_entries = reader.list(|reader| {
            Ok((RangeId(reader.u64()?), LogId { term: reader.u64()?, index: reader.u64()? }))
        })?;
        let learners = reader.list(|reader| reader.u64().map(NodeId))?;
        reader.finish(Self { replicas, learners, last_entries: last_entries.into_iter().collect() })
    }
}
