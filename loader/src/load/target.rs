//! The destination of one load.

use std::sync::OnceLock;

use bytes::Bytes;
use genomdb_formats::{Format, LineEnds};
use genomdb_layout::{
    block::{BlockConfig, Selection},
    catalog::SourceEntry,
    key::{SourceId, TableId},
};

use super::kind::Layout;
use crate::{Database, catalog::policy::StorageQuota, load::kind::BlockForm};

/// The storage, the numbers of table and source, and the source's entry.
#[derive(Clone, Debug)]
pub(crate) struct Target {
    /// The name of the file in messages.
    pub(crate) file: String,
    pub(crate) format: Format,
    /// The number of samples whose calls appear in the file.
    pub(crate) samples: usize,
    pub(crate) database: Database,
    pub(crate) table: TableId,
    pub(crate) source: SourceId,
    pub(crate) entry: SourceEntry,
    pub(crate) layout: Layout,
    pub(crate) quota: Option<StorageQuota>,
    /// Whether the blocks go straight into an archive if the rule of the table requires that.
    pub(crate) follows_rule: bool,
    /// Set when the last record is read.
    pub(crate) line_ends: OnceLock<LineEnds>,
}

impl Target {
    /// Keeps the line endings of the file, unless a node of the previous release would have to read them.
    pub(crate) fn note_line_ends(&self, line_ends: LineEnds) {
        if self.layout != Layout::Version8 {
            self.line_ends.get_or_init(|| line_ends);
        }
    }

    /// Returns the stored form of the source's entry.
    pub(crate) fn stored_entry(&self) -> Bytes {
        self.entry.to_bytes_with(&self.line_ends.get().map(LineEnds::to_bytes).unwrap_or_default()).into()
    }

    /// Returns the form of the blocks that are stored, with all of their columns.
    pub(crate) fn form(&self, config: BlockConfig) -> BlockForm {
        let Self { format, samples, layout, .. } = *self;
        BlockForm { format, samples, config, selection: Selection::default(), layout }
    }
}
