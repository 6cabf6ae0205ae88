//! The replicas of a node, which the nodes of a restored cluster compare.

use bytes::Bytes;

use super::Route;
use crate::{
    fence::LastEntries,
    fields::{Reader, Reason, Writer},
    log_id::LogId,
    range::RangeId,
};

/// The answer to [`Request::Inventory`](super::Request::Inventory).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Inventory {
    /// The replicas of a node that waits for the comparison; `None` from a node that takes part in its cluster.
    pub(crate) replicas: Option<Vec<Route>>,
    /// The last entries of these replicas, or else the result of the node's comparison.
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
        writer.finish()
    }

    pub(crate) fn decode(bytes: Bytes) -> Result<Self, Reason> {
        let mut reader = Reader::new(bytes);
        let replicas = reader.option(|reader| reader.list(Route::read))?;
        let last_entries = reader.list(|reader| {
            Ok((RangeId(reader.u64()?), LogId { term: reader.u64()?, index: reader.u64()? }))
        })?;
        reader.finish(Self { replicas, last_entries: last_entries.into_iter().collect() })
    }
}
