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
    pub(crate) reads_layout_15: bool,
    pub(crate) reads_layout_18: bool,
    pub(crate) has_blob_files: bool,
}

impl Version {
    /// Returns the version of a node that does not know the request.
    pub(crate) fn unnumbered() -> Self {
        Self {
            text: "0.1.0 (no build id)".to_owned(),
            is_cluster_upgraded: false,
            knows_read_replicas: false,
            lock: String::new(),
            reads_layout_15: false,
            reads_layout_18: false,
            has_blob_files: false,
        }
    }

    /// Returns the newest layout of tables that the node reports to read, or 0.
    pub(crate) const fn layout(&self) -> u16 {
        match (self.reads_layout_18, self.reads_layout_15) {
            (true, _) => 18,
            (false, true) => 15,
            (false, false) => 0,
        }
    }

    pub(crate) fn encode(&self) -> Bytes {
        let mut writer = Writer::default();
        writer
            .bytes(self.text.as_bytes())
            .flag(self.is_cluster_upgraded)
            .flag(self.knows_read_replicas)
            .bytes(self.lock.as_bytes())
            .flag(self.reads_layout_15)
            .flag(self.reads_layout_18)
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
            reads_layout_15: reader.flag().unwrap_or(false),
            reads_layout_18: reader.flag().unwrap_or(false),
            has_blob_files: reader.flag().unwrap_or(false),
        })
    }
}
