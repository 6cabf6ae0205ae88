//! Packs encoded blocks, and then their index, into writes that carry their own journal entries.

use std::collections::BTreeSet;

use bytes::Bytes;
use genomdb_genome::alignment::tag::{TagKey, TagType};
use genomdb_layout::{
    block::{self, EncodedBlock, PieceRule},
    catalog::SourceSummary,
    index::{IndexLine, IndexPageBuilder, IndexRoot},
    key::{Key, SourceId, TableId},
};

use super::kind::Layout;
use crate::{
    load::fields::{self, FieldsSeen},
    write::journaled::JournaledWriter,
};

/// The counts and the index of the blocks that a load has written.
#[derive(Clone, Debug, Default)]
pub(crate) struct Written {
    pub(crate) records: u64,
    pub(crate) blocks: u32,
    /// Bytes of all values.
    pub(crate) bytes: u64,
    /// Every tag, with each exact type.
    pub(crate) tags_seen: BTreeSet<(TagKey, TagType)>,
    /// Every field of variants that has a value.
    pub(crate) fields_seen: FieldsSeen,
    pub(crate) index: IndexRoot,
    pub(crate) index_root_bytes: usize,
    pub(crate) entry_bytes: usize,
    /// Entries of the journal, numbered from 0.
    pub(crate) journal_parts: u32,
}

impl Written {
    /// Returns the summary of a source with these counts.
    pub(crate) fn described(&self, source: SourceSummary) -> SourceSummary {
        let narrow = |bytes: usize| u32::try_from(bytes).unwrap_or(u32::MAX);
        SourceSummary {
            records: self.records,
            bytes: self.index.bytes(),
            index_root_bytes: narrow(self.index_root_bytes),
            entry_bytes: narrow(self.entry_bytes),
            ..source
        }
    }
}

/// Packs blocks that come in order.
pub(crate) struct Collector<'a> {
    ids: (TableId, SourceId),
    layout: Layout,
    writer: JournaledWriter<'a>,
    page: IndexPageBuilder,
    written: Written,
}

impl<'a> Collector<'a> {
    pub(crate) fn new(ids: (TableId, SourceId), layout: Layout, writer: JournaledWriter<'a>) -> Self {
        Self { ids, layout, writer, page: IndexPageBuilder::default(), written: Written::default() }
    }

    pub(crate) fn push(&mut self, mut block: EncodedBlock) {
        block.cut_by(if self.layout == Layout::Current { PieceRule::ByPages } else { PieceRule::ByLength });
        self.writer.put_block(&block);
        let EncodedBlock { mut entry, tags_seen, fields_seen, .. } = block;
        self.written.records += u64::from(entry.records);
        self.written.blocks += 1;
        self.written.tags_seen.extend(tags_seen);
        fields::add(&mut self.written.fields_seen, fields_seen);
        if self.layout == Layout::Version8 {
            entry.directory.clear_zones();
        }
        if !self.page.accepts(&entry) {
            self.finish_page();
        }
        self.page.push(entry);
    }

    /// Writes the rest: the last page of the index, its root, the entry of the source.
    pub(crate) fn finish(mut self, entry: Bytes) -> Written {
        if !self.page.is_empty() {
            self.finish_page();
        }
        let (table, source) = self.ids;
        self.written.entry_bytes = entry.len();
        let root = Bytes::from(match self.layout {
            Layout::Version15 | Layout::Current => self.written.index.to_bytes_of_layout_15(),
            Layout::Version8 | Layout::Version13 => self.written.index.to_bytes(),
        });
        self.written.index_root_bytes = root.len();
        let roots = (0..).zip(block::cut(root));
        self.writer.put_pieces(roots.map(|(piece, value)| (Key::IndexRoot { table, source, piece }, value)));
        let entries = (0..).zip(block::cut(entry));
        self.writer.put_pieces(entries.map(|(piece, value)| (Key::Source { table, source, piece }, value)));
        (self.written.bytes, self.written.journal_parts) = self.writer.finish();
        self.written
    }

    fn finish_page(&mut self) {
        let (table, source) = self.ids;
        let lines = &mut self.written.index.lines;
        let page = self.page.finish();
        let bytes = Bytes::from(page.to_bytes());
        // 4 billion blocks have fewer pages than a u32 can number.
        let line = IndexLine::new(&page, lines.len() as u32, bytes.len());
        self.writer.put_pieces(line.keys(table, source).into_iter().zip(block::cut(bytes)));
        lines.push(line);
    }
}
