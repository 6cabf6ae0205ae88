//! Reads stored structures of a source: index root, index pages, header, blocks.

use bytes::Bytes;
use genomdb_formats::LineEnds;
use genomdb_layout::{
    block::{BlockEntry, BlockReader, Field, Piece},
    catalog::{SourceEntry, SourceSummary},
    index::{IndexLine, IndexPage, IndexRoot},
    key::{Key, SourceId, TableId},
    rows::index_from_bytes,
};
use genomdb_storage::Storage;

use crate::LoadError;

/// A source in storage.
#[derive(Clone, Debug)]
pub(crate) struct Stored {
    pub(crate) storage: Storage,
    pub(crate) table: TableId,
    pub(crate) source: SourceId,
}

/// Counts the blocks of a source of alignments.
///
/// # Errors
///
/// If its index cannot be read.
pub fn count_blocks(storage: &Storage, table: TableId, source: &SourceSummary) -> Result<u32, LoadError> {
    let stored = Stored { storage: storage.clone(), table, source: source.id };
    Ok(stored.root(source)?.lines.iter().map(|line| line.blocks).sum())
}

impl Stored {
    pub(crate) fn root(&self, summary: &SourceSummary) -> Result<IndexRoot, LoadError> {
        let bytes = self.joined(&summary.index_root_keys(self.table), "the index root")?;
        Ok(IndexRoot::from_bytes(&bytes)?)
    }

    /// Reads the index of a source of rows, which is one page.
    pub(crate) fn index_of_rows(&self, summary: &SourceSummary) -> Result<IndexPage, LoadError> {
        let bytes = self.joined(&summary.index_root_keys(self.table), "the index")?;
        Ok(index_from_bytes(&bytes)?)
    }

    pub(crate) fn entry(&self, summary: &SourceSummary) -> Result<SourceEntry, LoadError> {
        Ok(self.entry_of_text(summary)?.0)
    }

    pub(crate) fn entry_of_text(
        &self,
        summary: &SourceSummary,
    ) -> Result<(SourceEntry, LineEnds), LoadError> {
        let bytes = self.joined(&summary.entry_keys(self.table), "the source entry")?;
        let (entry, line_ends) = SourceEntry::with_line_ends(&bytes)?;
        Ok((entry, LineEnds::from_bytes(&line_ends)))
    }

    pub(crate) fn page(&self, line: &IndexLine) -> Result<IndexPage, LoadError> {
        let bytes = self.joined(&line.keys(self.table, self.source), "an index page")?;
        Ok(IndexPage::from_bytes(&bytes)?)
    }

    /// Reads every piece of a block.
    pub(crate) fn block(&self, entry: BlockEntry) -> Result<BlockReader, LoadError> {
        let pieces = entry.directory.all_pieces();
        self.pieces(entry, pieces)
    }

    /// Reads some fields of a block.
    pub(crate) fn fields(
        &self,
        entry: BlockEntry,
        fields: impl IntoIterator<Item = Field>,
    ) -> Result<BlockReader, LoadError> {
        let pieces = entry.pieces(fields);
        self.pieces(entry, pieces)
    }

    fn pieces(&self, entry: BlockEntry, pieces: Vec<Piece>) -> Result<BlockReader, LoadError> {
        let key = |piece| entry.key(self.table, self.source, piece);
        let values = self.values(&pieces.iter().map(|&piece| key(piece)).collect::<Vec<_>>(), "a block")?;
        let mut reader = BlockReader::new(entry);
        pieces.into_iter().zip(values).for_each(|(piece, value)| reader.insert(piece, value));
        Ok(reader)
    }

    fn joined(&self, keys: &[Key], what: &str) -> Result<Vec<u8>, LoadError> {
        Ok(self.values(keys, what)?.concat())
    }

    fn values(&self, keys: &[Key], what: &str) -> Result<Vec<Bytes>, LoadError> {
        let bytes: Vec<Bytes> = keys.iter().map(|key| key.to_bytes().into()).collect();
        let values = self.storage.batch_get_blocking(&bytes)?;
        let missing = || LoadError::MissingValue {
            table_id: self.table.0,
            source_id: self.source.0,
            what: what.to_owned(),
        };
        values.into_iter().map(|value| value.ok_or_else(missing)).collect()
    }
}
