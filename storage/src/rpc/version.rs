//! The version of a node's program.

use bytes::Bytes;

use crate::fields::{Reader, Reason, Writer};

/// The response to [`Request::Version`](super::Request::Version).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Version {
    pub(crate) text: String,
    /// Whether the node has seen a time at which all nodes knew directory format 3.
    pub(crate) is_cluster_upgraded: bool,
    pub(crate) knows_read_replicas: bool,
    /// The text of `LOCK` in its directory.
    pub(crate) lock: String,
    /// The newest layout of tables that the node reports to read, or 0.
    pub(crate) layout: u16,
    pub(crate) has_blob_files: bool,
}

impl Version {
    /// The newest layout of tables that this program reads.
    pub(crate) const LAYOUT: u16 = 22;

    /// Returns the version of a node that does not know the request.
    pub(crate) fn unnumbered() -> Self {
        Self {
            text: "0.1.0 (no build id)".to_owned(),
            is_cluster_upgraded: false,
            knows_read_replicas: false,
            lock: String::new(),
            layout: 0,
            has_blob_files: false,
        }
    }

    pub(crate) fn encode(&self) -> Bytes {
        let mut writer = Writer::default();
        writer
            .bytes(self.text.as_bytes())
            .flag(self.is_cluster_upgraded)
            .flag(self.knows_read_replicas)
            .bytes(self.lock.as_bytes())
            .flag(self.layout >= 15)
            .u64(self.layout.into())
            .flag(self.has_blob_files);
        writer.finish()
    }

    /// Reads a version; later ones may have further fields.
    pub(crate) fn decode(bytes: Bytes) -> Result<Self, Reason> {
        let mut reader = Reader::new(bytes);
        Ok(Self {
            text: reader.text()?,
            is_cluster_upgraded: reader.flag()?,
            knows_read_replicas: reader.flag().unwrap_or(false),
            lock: reader.text().unwrap_or_default(),
            layout: read_layout(&mut reader),
            has_blob_files: reader.flag().unwrap_or(false),
        })
    }
}

/// Reads the number of the layout. Earlier releases send only the flag before it, or neither.
fn read_layout(reader: &mut Reader) -> u16 {
    let by_flag = if reader.flag().unwrap_or(false) { 15 } else { 0 };
    reader.u64().map_or(by_flag, |layout| u16::try_from(layout).unwrap_or(u16::MAX))
}
