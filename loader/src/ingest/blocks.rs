//! Writes the blocks of a source of rows, and their index.

use arrow_array::RecordBatch;
use bytes::Bytes;
use genomdb_formats::Workers;
use genomdb_layout::{
    block::{self, BlockEntry, EncodedBlock},
    index::IndexPage,
    key::{Key, SourceId, TableId},
    rows::{Zone, index_to_bytes, index_to_bytes_of_layout_20, with_typed_pages},
};
use genomdb_storage::WriteBatch;
use xxhash_rust::xxh3::xxh3_128;

use super::{Written, keys::Keys};
use crate::{
    Database,
    catalog::upgrade,
    write::{journaled::JournaledWriter, reservation::Reservation},
};

/// The fewest rows of a block with typed pages. A small INSERT then need not ask the nodes for their layout.
const TYPED_ROWS_MIN: usize = 1024;

/// Packs blocks, and then their index, into writes.
pub(super) struct BlockWriter<'a> {
    database: &'a Database,
    table: TableId,
    source: SourceId,
    pub(super) writer: JournaledWriter<'a>,
    entries: Vec<BlockEntry>,
    zones: Vec<Vec<Zone>>,
    checksum: u128,
    /// Whether all nodes read typed pages; `None` until a block is large enough for them.
    is_typed: Option<bool>,
    /// The blocks that are getting typed pages, while the next ones are made.
    pending: Workers<EncodedBlock>,
}

impl<'a> BlockWriter<'a> {
    pub(super) fn new(database: &'a Database, to: &Reservation, writer: JournaledWriter<'a>) -> Self {
        let Reservation { table, source, .. } = *to;
        Self {
            database,
            table,
            source,
            writer,
            entries: Vec::new(),
            zones: Vec::new(),
            checksum: 0,
            is_typed: None,
            pending: Workers::new(2),
        }
    }

    pub(super) fn push(&mut self, block: EncodedBlock, rows: &RecordBatch) {
        // The checksum recognises a file that any release has loaded or erased, so it is that of the untyped pages.
        for (_, value) in block.values(self.table, self.source) {
            let sums = [self.checksum.to_le_bytes(), xxh3_128(&value).to_le_bytes()];
            self.checksum = xxh3_128(&sums.concat());
        }
        if rows.num_rows() >= TYPED_ROWS_MIN
            && *self
                .is_typed
                .get_or_insert_with(|| upgrade::shared_layout(self.database) >= upgrade::TYPED_PAGES)
        {
            let rows = rows.clone();
            self.pending.push(move || with_typed_pages(&block, &rows));
            self.put_pending(|pending| !pending.has_room());
        } else {
            self.put_pending(|_| true);
            self.put(block);
        }
    }

    /// Waits for pending blocks and writes them, as long as they are due.
    fn put_pending(&mut self, is_due: impl Fn(&Workers<EncodedBlock>) -> bool) {
        while is_due(&self.pending)
            && let Some(block) = self.pending.pop()
        {
            self.put(block);
        }
    }

    fn put(&mut self, block: EncodedBlock) {
        self.writer.put_block(&block);
        self.entries.push(block.entry);
        self.zones.push(block.zones);
    }

    /// Writes the index; without rows there is none.
    pub(super) fn finish(mut self) -> Written {
        self.put_pending(|_| true);
        let (table, source) = (self.table, self.source);
        let bytes = self.entries.iter().map(|entry| entry.directory.total_bytes()).sum();
        let index = IndexPage::new(self.entries).with_zones(&self.zones);
        let to_bytes = if self.is_typed == Some(true) { index_to_bytes_of_layout_20 } else { index_to_bytes };
        let stored = if index.is_empty() { Vec::new() } else { to_bytes(&index) };
        let index_bytes = stored.len();
        let pieces = (0..).zip(block::cut(Bytes::from(stored)));
        self.writer.put_pieces(pieces.map(|(piece, value)| (Key::IndexRoot { table, source, piece }, value)));
        let (_, journal_parts) = self.writer.finish();
        // Blocks are numbered by a u32.
        let blocks = index.len() as u32;
        let (rows, checksum, pending) = (index.rows(), self.checksum, WriteBatch::new());
        Written { rows, blocks, bytes, checksum, index_bytes, journal_parts, pending, keys: Keys::default() }
    }
}
