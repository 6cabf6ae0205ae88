//! The results of a vacuum.

use bytes::Bytes;

use crate::{
    fields::{Reader, Reason, Writer},
    range::NodeId,
};

/// The result of a vacuum on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeVacuum {
    /// The node.
    pub node: NodeId,
    /// The bytes of its state and log before and after; or the reason for which its files may still hold deleted
    /// values.
    pub bytes: Result<(u64, u64), String>,
}

pub(crate) fn encode_vacuums(results: &[NodeVacuum]) -> Bytes {
    let mut writer = Writer::default();
    writer.list(results.iter(), |writer, NodeVacuum { node, bytes }| {
        match bytes {
            Ok((before, after)) => writer.u64(node.0).flag(true).u64(*before).u64(*after),
            Err(reason) => writer.u64(node.0).flag(false).bytes(reason.as_bytes()),
        };
    });
    writer.finish()
}

pub(crate) fn decode_vacuums(bytes: Bytes) -> Result<Vec<NodeVacuum>, Reason> {
    let mut reader = Reader::new(bytes);
    let results = reader.list(|reader| {
        let node = NodeId(reader.u64()?);
        let bytes = if reader.flag()? { Ok((reader.u64()?, reader.u64()?)) } else { Err(reader.text()?) };
        Ok(NodeVacuum { node, bytes })
    })?;
    reader.finish(results)
}
