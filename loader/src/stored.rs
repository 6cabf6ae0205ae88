//! Reads stored structures of a source: index root, index pages, header, blocks.

mod header;
mod tiered;

use std::collections::BTreeMap;

use bytes::Bytes;
use genomdb_formats::LineEnds;
use genomdb_layout::{
    block::{BlockEntry, BlockReader, EncodedBlock, Field, Piece},
    catalog::{Link, SourceEntry, SourceSummary, TableEntry, TableKind},
    index::{IndexLine, IndexPage, IndexRoot},
    key::{Key, SourceId, TableId},
    rows::index_from_bytes,
};
use genomdb_storage::ValueStore as _;

use crate::{LoadError, TieredStorage};

pub use header::{StoredHeader, has_samples};

/// The bytes of blocks that a copy reads at once.
const COPY_BYTES: u64 = 4 << 20;

/// A function that takes the values of a source.
type Sink<'a> = dyn FnMut(Key, Bytes) -> Result<(), LoadError> + 'a;

/// A source in storage.
#[derive(Clone, Debug)]
pub(crate) struct Stored {
    pub(crate) storage: TieredStorage,
    pub(crate) table: TableId,
    pub(crate) source: SourceId,
}

/// Counts the blocks of a source of alignments.
///
/// # Errors
///
/// If its index cannot be read.
pub fn count_blocks(
    storage: &TieredStorage,
    table: TableId,
    source: &SourceSummary,
) -> Result<u32, LoadError> {
    let stored = storage.source(table, source.id);
    Ok(stored.lines(source)?.iter().map(|line| line.blocks).sum())
}

/// Reads the header and the contigs of a source of records, stored or attached. Blocks.
///
/// # Errors
///
/// If they are missing or damaged.
pub fn source_entry(
    storage: &TieredStorage,
    table: TableId,
    source: &SourceSummary,
) -> Result<SourceEntry, LoadError> {
    storage.source(table, source.id).entry(source)
}

/// Reads the entry and the link of a linked source.
pub(crate) fn source_link(
    storage: &TieredStorage,
    table: TableId,
    source: &SourceSummary,
) -> Result<(SourceEntry, Link), LoadError> {
    let stored = storage.source(table, source.id);
    let (entry, link) =
        SourceEntry::with_link(&stored.joined(&source.entry_keys(table), "the source entry")?)?;
    Ok((entry, link.ok_or_else(|| LoadError::refused(format!("source '{}' has no link", source.name)))?))
}

/// Reads every value of a source. Blocks.
///
/// # Errors
///
/// If one is missing, or the index is damaged.
pub fn check_source(
    storage: &TieredStorage,
    table: &TableEntry,
    source: &SourceSummary,
) -> Result<(), LoadError> {
    let stored = storage.source(table.id, source.id);
    stored.copy_index(table.kind, source, &mut |_, _| Ok(()))?;
    stored.copy_blocks(table.kind, source, &mut |_, _| Ok(()))
}

impl TieredStorage {
    pub(crate) fn source(&self, table: TableId, source: SourceId) -> Stored {
        Stored { storage: self.clone(), table, source }
    }
}

impl Stored {
    /// Calls `take` with the entry of each block, in their order.
    pub(crate) fn each_block(
        &self,
        kind: TableKind,
        summary: &SourceSummary,
        take: &mut dyn FnMut(BlockEntry) -> Result<(), LoadError>,
    ) -> Result<(), LoadError> {
        match kind {
            TableKind::Rows => self.index_of_rows(summary)?.entries().try_for_each(take),
            _ => self
                .lines(summary)?
                .iter()
                .try_for_each(|line| self.page(line)?.entries().try_for_each(&mut *take)),
        }
    }

    /// Returns the keys of all pieces of a block.
    pub(crate) fn keys_of(&self, block: &BlockEntry) -> impl Iterator<Item = Key> {
        block.directory.all_pieces().into_iter().map(|piece| block.key(self.table, self.source, piece))
    }

    /// Gives the values of all blocks to `sink`, in their order.
    pub(crate) fn copy_blocks(
        &self,
        kind: TableKind,
        summary: &SourceSummary,
        sink: &mut Sink<'_>,
    ) -> Result<(), LoadError> {
        let (mut keys, mut bytes) = (Vec::new(), 0);
        self.each_block(kind, summary, &mut |block| {
            keys.extend(self.keys_of(&block));
            bytes += block.directory.total_bytes();
            if bytes < COPY_BYTES {
                return Ok(());
            }
            bytes = 0;
            self.copy(std::mem::take(&mut keys), "a block", sink)
        })?;
        self.copy(keys, "a block", sink)
    }

    /// Gives the values of the index and the header to `sink`.
    pub(crate) fn copy_index(
        &self,
        kind: TableKind,
        summary: &SourceSummary,
        sink: &mut Sink<'_>,
    ) -> Result<(), LoadError> {
        let lines = if kind == TableKind::Rows { Vec::new() } else { self.lines(summary)? };
        for lines in lines.chunks(256) {
            self.copy(
                lines.iter().flat_map(|line| line.keys(self.table, self.source)).collect(),
                "an index page",
                sink,
            )?;
        }
        self.copy(
            [summary.index_root_keys(self.table), summary.entry_keys(self.table)].concat(),
            "the index",
            sink,
        )
    }

    fn copy(&self, keys: Vec<Key>, what: &str, sink: &mut Sink<'_>) -> Result<(), LoadError> {
        let values = self.values(&keys, what)?;
        keys.into_iter().zip(values).try_for_each(|(key, value)| sink(key, value))
    }

    /// Returns the index pages that the store has of a source; of a linked one, none.
    pub(crate) fn lines(&self, summary: &SourceSummary) -> Result<Vec<IndexLine>, LoadError> {
        if summary.is_linked() { Ok(Vec::new()) } else { Ok(self.root(summary)?.lines) }
    }

    /// Reads the way to all records of a source, which a linked one lacks.
    pub(crate) fn root(&self, summary: &SourceSummary) -> Result<IndexRoot, LoadError> {
        if summary.is_linked() {
            return Err(LoadError::refused(format!(
                "source '{}' is a linked file, which cannot be rewritten; DROP SOURCE removes it",
                summary.name
            )));
        }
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

    /// Reads a block as it was written, without what its encoder has seen.
    pub(crate) fn encoded(&self, entry: BlockEntry) -> Result<EncodedBlock, LoadError> {
        let (values, mut groups) =
            (self.values(&Vec::from_iter(self.keys_of(&entry)), "a block")?, BTreeMap::<_, Vec<_>>::new());
        for (piece, value) in entry.directory.all_pieces().into_iter().zip(values) {
            groups.entry(piece.group).or_default().push(value);
        }
        let (tags_seen, fields_seen, zones) = Default::default();
        Ok(EncodedBlock { entry, groups: groups.into_iter().collect(), tags_seen, fields_seen, zones })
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
        Ok(values_of_sources(&[(self.clone(), keys.to_vec())], what)?.concat())
    }
}

/// Reads values of several sources of one storage in one request.
pub(crate) fn values_of_sources(
    wanted: &[(Stored, Vec<Key>)],
    what: &str,
) -> Result<Vec<Vec<Bytes>>, LoadError> {
    let Some((first, _)) = wanted.first() else { return Ok(Vec::new()) };
    let keys: Vec<Bytes> =
        wanted.iter().flat_map(|(_, keys)| keys).map(|key| key.to_bytes().into()).collect();
    let mut values = first.storage.values(&keys)?.into_iter();
    let of_source = |(stored, keys): &(Stored, Vec<Key>)| {
        let missing = || LoadError::MissingValue {
            table_id: stored.table.0,
            source_id: stored.source.0,
            what: what.to_owned(),
        };
        values.by_ref().take(keys.len()).map(|value| value.ok_or_else(missing)).collect()
    };
    wanted.iter().map(of_source).collect()
}
