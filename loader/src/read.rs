//! Reads a source back as it was in its file.

pub mod export;

use std::{sync::Arc, vec};

use genomdb_formats::Workers;
use genomdb_genome::{
    Arena, ContigId, Contigs,
    alignment::{RecordHead, Records},
};
use genomdb_layout::{
    block::{BlockEntry, BlockReader, RowRanges},
    catalog::{Catalog, SourceEntry, SourceSummary, TableEntry, TableKind},
    index::IndexLine,
};

use crate::{
    CancelToken, Config, Database, LoadError, OtherKind,
    catalog::names::find_source,
    sort::{
        self, Order, SortConfig, Sorted,
        batch::{Batch, Ordinals, Pool},
        records::Sortable,
    },
    stored::Stored,
};

/// The header and the records of a source, in the order of its file.
///
/// The records of a file that was sorted stream; otherwise they are sorted by their numbers in the file, in
/// bounded memory. Blocks.
#[derive(Debug)]
pub struct SourceReader {
    header: SourceEntry,
    contigs: Contigs,
    records: InFileOrder<RecordHead>,
}

/// Opens a source of a table as `catalog` shows it.
///
/// # Errors
///
/// If there is no such source, its table is not of alignments, the storage fails, or stored bytes are
/// damaged.
pub fn read_source(
    database: &Database,
    catalog: &Catalog,
    dataset: &str,
    table: &str,
    source: &str,
    config: Config,
) -> Result<SourceReader, LoadError> {
    let (entry, summary) = find_source(catalog, dataset, table, source)?;
    if entry.kind != TableKind::Alignments {
        let (dataset, table, found) = (dataset.to_owned(), table.to_owned(), OtherKind::Table(entry.kind));
        let loaded = TableKind::Alignments;
        return Err(LoadError::WrongKind { dataset, table, found, loaded });
    }
    SourceReader::open(database, entry, summary, config)
}

impl SourceReader {
    pub(crate) fn open(
        database: &Database,
        table: &TableEntry,
        summary: &SourceSummary,
        config: Config,
    ) -> Result<Self, LoadError> {
        let stored = database.source(table.id, summary.id);
        let header = stored.entry(summary)?;
        let contigs = header.contigs_as_named(&table.contigs);
        let records = InFileOrder::open(stored, summary, config, alignment_decoder())?;
        Ok(Self { header, contigs, records })
    }

    /// Returns the text of the header, byte for byte.
    pub fn header_text(&self) -> &[u8] {
        &self.header.header
    }

    /// Returns the table's dictionary, from which the records' contigs have their numbers, with the names of the file.
    pub fn contigs(&self) -> &Contigs {
        &self.contigs
    }

    /// Returns the contigs of the header, in its order, as numbers of the table's dictionary.
    pub fn contigs_of_header(&self) -> &[ContigId] {
        &self.header.contigs
    }

    /// Returns the next records, `None` at the end.
    ///
    /// # Errors
    ///
    /// If the storage fails, or stored bytes are damaged.
    pub fn next_batch(&mut self) -> Result<Option<Records>, LoadError> {
        self.records.next_batch()
    }
}

/// Appends records of a block, and their numbers in the file.
pub(crate) type Decode<H> = Arc<
    dyn Fn(&BlockReader, &RowRanges, &mut Arena<H>, &mut Vec<u64>) -> Result<(), LoadError> + Send + Sync,
>;

/// Returns a function that reads the alignments of a block.
pub(crate) fn alignment_decoder() -> Decode<RecordHead> {
    Arc::new(|block, rows, records, ordinals| Ok(block.read_records(rows, records, ordinals)?))
}

/// The records of a source in the order of its file.
#[derive(derive_more::Debug)]
#[debug("InFileOrder {{ next: {next_ordinal:?}, .. }}")]
pub(crate) struct InFileOrder<H> {
    blocks: Blocks<H>,
    /// The records from the first one that was not in file order.
    sorted: Option<Sorted<H>>,
    next_ordinal: u64,
    config: Config,
}

impl<H: Sortable> InFileOrder<H> {
    pub(crate) fn open(
        stored: Stored,
        summary: &SourceSummary,
        config: Config,
        decode: Decode<H>,
    ) -> Result<Self, LoadError> {
        let pages = stored.root(summary)?.lines;
        let blocks = Blocks::of_pages(stored, pages, decode, config.threads);
        Ok(Self { blocks, sorted: None, next_ordinal: 0, config: config.bounded() })
    }

    /// Returns the next records, `None` at the end.
    pub(crate) fn next_batch(&mut self) -> Result<Option<Arena<H>>, LoadError> {
        if let Some(sorted) = &mut self.sorted {
            let batch = sorted.next_batch(self.config.batch_bytes, &Pool::default())?;
            return Ok(batch.map(|batch| batch.records));
        }
        let Some(batch) = self.blocks.next()? else { return Ok(None) };
        let records = batch.records.len();
        if (self.next_ordinal..)
            .zip(0..records)
            .all(|(expected, index)| expected == batch.ordinals.get(index))
        {
            self.next_ordinal += records as u64;
            return Ok(Some(batch.records));
        }
        // The records given out so far are the first of the file; the rest is sorted.
        self.sort_rest(batch)?;
        self.next_batch()
    }

    fn sort_rest(&mut self, first: Batch<H>) -> Result<(), LoadError> {
        let config = SortConfig {
            order: Order::Ordinal,
            directory: self.config.spill_folder.clone(),
            memory_bytes: self.config.memory_bytes,
            threads: self.config.threads,
            batch_bytes: self.config.batch_bytes,
        };
        let mut first = Some(first);
        let mut next = || match first.take() {
            Some(first) => Ok(Some(first)),
            None => self.blocks.next(),
        };
        self.sorted = Some(sort::sort(&mut next, (&config, &Pool::default()), &CancelToken::new())?);
        Ok(())
    }
}

/// The blocks of a source, in genomic order.
pub(crate) struct Blocks<H> {
    stored: Stored,
    lines: vec::IntoIter<IndexLine>,
    entries: vec::IntoIter<BlockEntry>,
    decode: Decode<H>,
    workers: Workers<Result<Batch<H>, LoadError>>,
}

impl<H: Sortable> Blocks<H> {
    pub(crate) fn of_pages(stored: Stored, pages: Vec<IndexLine>, decode: Decode<H>, threads: usize) -> Self {
        let (lines, entries) = (pages.into_iter(), Vec::new().into_iter());
        Self { stored, lines, entries, decode, workers: Workers::new(threads) }
    }

    /// Reads the records of the next block, and their numbers in the file.
    pub(crate) fn next(&mut self) -> Result<Option<Batch<H>>, LoadError> {
        while self.workers.has_room()
            && let Some(reader) = self.fetch()?
        {
            let decode = Arc::clone(&self.decode);
            self.workers.push(move || {
                let (mut records, mut ordinals) = (Arena::default(), Vec::new());
                decode(&reader, &RowRanges::all(reader.rows()), &mut records, &mut ordinals)?;
                Ok(Batch { records, ordinals: Ordinals::Listed(ordinals) })
            });
        }
        self.workers.pop().transpose()
    }

    fn fetch(&mut self) -> Result<Option<BlockReader>, LoadError> {
        let entry = loop {
            match self.entries.next() {
                Some(entry) => break entry,
                None => match self.lines.next() {
                    Some(line) => {
                        let page = self.stored.page(&line)?;
                        self.entries = page.entries().collect::<Vec<_>>().into_iter();
                    }
                    None => return Ok(None),
                },
            }
        };
        self.stored.block(entry).map(Some)
    }
}
