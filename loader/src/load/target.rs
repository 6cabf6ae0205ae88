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
    pub(crate) layout: Layout,
    pub(crate) quota: Option<StorageQuota>,
    /// Whether the blocks go straight into an archive if the rule of the table requires that.
    pub(crate) follows_rule: bool,
    /// The stored form of the source's entry, which is set when the last record is read.
    pub(crate) entry: OnceLock<Bytes>,
}

impl Target {
    /// Sets the entry of the source. It keeps the line endings of the file, unless a node of an earlier release would have to
    /// read them.
    pub(crate) fn set_entry(&self, entry: &SourceEntry, line_ends: &LineEnds) {
        let line_ends = if self.layout == Layout::Version8 { Vec::new() } else { line_ends.to_bytes() };
        self.entry.get_or_init(|| entry.to_bytes_with(&line_ends).into());
    }

    /// Returns the stored form of the source's entry.
    pub(crate) fn stored_entry(&self) -> Bytes {
        self.entry.get().cloned().unwrap_or_default()
    }

    /// Returns the destination of the same file under other numbers.
    pub(crate) fn with_numbers(&self, table: TableId, source: SourceId) -> Self {
        Self { table, source, entry: OnceLock::new(), ..self.clone() }
    }

    /// Returns the form of the blocks that are stored, with all of their columns.
    pub(crate) fn form(&self, config: BlockConfig) -> BlockForm {
        let Self { format, samples, layout, .. } = *self;
        BlockForm { format, samples, config, selection: Selection::default(), layout }
    }
}
