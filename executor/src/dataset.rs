//! A table as a query sees it: pinned to one catalog version, with the store and the index for reading it.

pub(crate) mod contig_names;
pub(crate) mod files;
mod samples;
pub(crate) mod store;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
};

use arrow::array::{ArrayRef, StringArray};
use datafusion::{common::Result, logical_expr::Expr};
use genomdb_genome::{notes::Note, variant::Section};
use genomdb_layout::{
    LayoutError,
    block::BlockReader,
    block::{BlockEntry, Field, NamedColumn, SampleParts},
    catalog::{SourceSummary, TableEntry, TableKind},
    index::{IndexPage, IndexSummary},
    key::SourceId,
    value_index::ValueIndex,
};
use genomdb_planner::{
    BlockGet, ColumnMetadata, ContigNames, FilteredTable, GetCounts, Pruning, TableMetadata, pruning,
};
use parking_lot::Mutex;

use self::{contig_names::contig_names, files::FileTable, samples::Samples, store::Store};
use crate::{
    cache::index::IndexReader,
    columns::{Columns, View, name_selection::NameSelection},
    error::{ExecutorError, HexKey},
};

/// The part of the calls that an export takes from the lines of its variants.
#[derive(Clone, Copy)]
pub(crate) enum LineCalls<'a> {
    None,
    /// All but the values of the FORMAT fields with these IDs.
    Without(&'a [String]),
}

/// A table of one catalog version.
#[derive(Debug)]
pub(crate) struct Dataset {
    pub(crate) entry: Arc<TableEntry>,
    pub(crate) columns: Columns,
    view: View,
    pub(crate) store: Store,
    indexes: Arc<BTreeMap<SourceId, IndexSummary>>,
    /// The indexes of `CREATE INDEX`.
    pub(crate) value_indexes: Vec<ValueIndex>,
    /// The names of the contigs: the values of the dictionaries of `chrom` and `mate_chrom`.
    pub(crate) contig_names: ArrayRef,
    /// The names of the sources: the values of the dictionary of `source`.
    pub(crate) source_names: ArrayRef,
    /// The contigs by every name that region text may give them.
    pub(crate) contigs: Arc<ContigNames>,
    /// The samples of the sources that were read.
    samples: Mutex<BTreeMap<usize, Arc<Samples>>>,
    /// The names that bigBed sources give their own columns.
    column_names: OnceLock<BTreeMap<usize, Vec<String>>>,
    metadata: OnceLock<TableMetadata>,
    /// The results of [`short_extents`](crate::scan::short_extents) for the sources that were searched.
    pub(crate) short_extents: Arc<Mutex<BTreeMap<usize, Option<bool>>>>,
    /// The stored names of the FORMAT fields whose values lines may lack.
    pub(crate) omitted_fields: Vec<u64>,
    /// The files, if the rows are not stored but read directly.
    pub(crate) files: Option<Arc<dyn FileTable>>,
}

impl Dataset {
    /// Returns the names of a BED source's columns from the seventh on, if its file has any. May block on the store.
    pub(crate) fn column_names(&self, source: usize) -> datafusion::common::Result<&[String]> {
        if self.column_names.get().is_none() {
            let of = |header: &[u8]| {
                Some(Note::Columns.all(header).next()?.into_iter().map(str::to_owned).collect())
            };
            let names = self.contigs.headers()?.into_iter().enumerate();
            self.column_names
                .get_or_init(|| names.filter_map(|(source, header)| Some((source, of(&header)?))).collect());
        }
        Ok(self.column_names.get().and_then(|names| names.get(&source)).map_or(&[], Vec::as_slice))
    }

    /// Creates the dataset of a table, with the reference that the table names.
    pub(crate) fn new(
        (entry, reference): (Arc<TableEntry>, Option<Arc<TableEntry>>),
        (store, indexes): (Store, Arc<BTreeMap<SourceId, IndexSummary>>),
        view: View,
        files: Option<Arc<dyn FileTable>>,
    ) -> Self {
        let contigs = entry.contigs.iter().map(|contig| Some(&*contig.name)).collect::<StringArray>();
        let sources = StringArray::from_iter_values(entry.sources.iter().map(|source| &source.name));
        Self {
            columns: if files.is_some() {
                Columns::for_files(&entry, view)
            } else {
                Columns::new(&entry, view)
            },
            view,
            contig_names: Arc::new(contigs),
            source_names: Arc::new(sources),
            contigs: Arc::new(match files.clone().filter(|_| !entry.is_linked()) {
                Some(files) => ContigNames::new(Arc::clone(&entry), Box::new(move || Ok(files.headers()))),
                None => contig_names(&entry, reference, &store),
            }),
            samples: Mutex::default(),
            column_names: OnceLock::new(),
            metadata: OnceLock::new(),
            short_extents: Arc::default(),
            omitted_fields: Vec::new(),
            files,
            entry,
            store,
            indexes,
            value_indexes: Vec::new(),
        }
    }

    /// Returns the same records with the columns from which files are written again; for calls, their variants.
    pub(crate) fn with_lines(&self, calls: LineCalls<'_>) -> Self {
        let sites = self.store.sites.filter(|_| matches!(calls, LineCalls::None));
        let mut raw = self.seen_as(if sites.is_some() { View::Sites } else { View::Written });
        raw.store.lines = sites.or(raw.store.packed_lines).unwrap_or(raw.store.lines);
        if let LineCalls::Without(ids) = calls {
            raw.omitted_fields = ids.iter().map(|id| NamedColumn::of(Section::Format, id).name).collect();
        }
        raw
    }

    /// Returns the same table in another form.
    pub(crate) fn seen_as(&self, view: View) -> Self {
        let store = (self.store.clone(), Arc::clone(&self.indexes));
        Self {
            contigs: Arc::clone(&self.contigs),
            value_indexes: self.value_indexes.clone(),
            short_extents: Arc::clone(&self.short_extents),
            ..Self::new((Arc::clone(&self.entry), None), store, view, self.files.clone())
        }
    }

    /// Whether the rows have coordinates, by which the index finds them and which order them.
    pub(crate) fn has_coordinates(&self) -> bool {
        self.entry.kind != TableKind::Rows
    }

    /// Whether these are files that the query names itself, and that the catalog does not know.
    pub(crate) fn is_direct(&self) -> bool {
        self.files.is_some() && !self.entry.is_linked()
    }

    /// Whether the rows are the calls of variants.
    pub(crate) fn has_calls(&self) -> bool {
        self.view == View::Calls
    }

    /// Whether the blocks, one after the other, have their rows in order of their coordinates.
    pub(crate) fn is_in_order(&self) -> bool {
        let has_parts = || self.entry.sources.iter().any(|source| source.samples.len() > 1);
        self.entry.sources.len() <= 1 && !(self.has_calls() && has_parts())
    }

    /// Returns the number of rows.
    pub(crate) fn rows(&self) -> u64 {
        (0..self.entry.sources.len()).map(|source| self.rows_of(source)).sum()
    }

    /// Returns the number of rows of a source.
    pub(crate) fn rows_of(&self, source: usize) -> u64 {
        self.source(source).map_or(0, |source| match self.has_calls() {
            true => source.records * source.samples.len() as u64,
            false => source.records,
        })
    }

    /// Returns the parts into which a block divides its samples.
    fn parts(&self, block: &BlockGet) -> SampleParts {
        let samples = self.source(block.source).map_or(0, |source| source.samples.len());
        block
            .page
            .directories()
            .get(block.index)
            .map_or(SampleParts::new(samples), |own| SampleParts::of_block(samples, own))
    }

    /// Divides a block of variants into the parts of its samples.
    pub(crate) fn calls(&self, block: BlockGet) -> impl Iterator<Item = BlockGet> + use<> {
        let parts = self.parts(&block);
        (0..parts.count()).map(move |part| BlockGet {
            part: Some(part as u16),
            records: block.records.saturating_mul(parts.samples(part).len() as u32),
            ..block.clone()
        })
    }

    /// Returns the samples whose calls are the rows of a block; of another block, none.
    pub(crate) fn samples_of(&self, block: &BlockGet) -> &[String] {
        let found = self.source(block.source).zip(block.part);
        found
            .and_then(|(source, part)| source.samples.get(self.parts(block).samples(part.into())))
            .unwrap_or_default()
    }

    /// Returns the fields that are read of a block: of those that are divided by sample, the parts with the
    /// `samples`.
    pub(crate) fn fields_of(
        &self,
        block: &BlockGet,
        fields: &BTreeSet<Field>,
        samples: &NameSelection,
    ) -> Vec<Field> {
        let wanted: Option<BTreeSet<u16>> = match (block.part, samples) {
            _ if !fields.iter().any(|field| matches!(field, Field::Named(_, None))) => None,
            (Some(part), _) => Some(BTreeSet::from([part])),
            (None, NameSelection::All) => None,
            (None, samples) => self.source(block.source).map(|source| {
                let found = source.samples.iter().enumerate().filter(|(_, name)| samples.has(name));
                let parts = self.parts(block);
                found.map(|(sample, _)| parts.of(sample).0 as u16).collect()
            }),
        };
        let mut found = Vec::with_capacity(fields.len());
        for field in fields {
            match (field, &wanted) {
                (Field::Named(name, None), Some(parts)) => {
                    found.extend(parts.iter().map(|part| Field::Named(*name, Some(*part))));
                }
                _ => found.push(*field),
            }
        }
        found
    }

    /// Reads from the filters of a scan which blocks need not be read.
    pub(crate) fn pruning(&self, filters: &[Expr]) -> Result<Pruning> {
        if !self.has_coordinates() {
            return Ok(Pruning::default());
        }
        pruning(filters, FilteredTable { name: &self.entry.name, contigs: &self.entry.contigs })
    }

    /// Returns the samples of a source.
    pub(crate) fn samples(&self, source: usize) -> Arc<Samples> {
        let collected = || Arc::new(Samples::from_source(self.source(source)));
        Arc::clone(self.samples.lock().entry(source).or_insert_with(collected))
    }

    /// Returns the genomic metadata of the columns.
    pub(crate) fn metadata(&self) -> &TableMetadata {
        self.metadata.get_or_init(|| ColumnMetadata::of_table(&self.contigs, &self.columns.schema))
    }

    pub(crate) fn source(&self, index: usize) -> Option<&SourceSummary> {
        self.entry.sources.get(index)
    }

    /// Describes blocks of a file that is read directly, as an index page would.
    pub(crate) fn gets_of(&self, source: usize, blocks: Vec<BlockEntry>) -> Vec<BlockGet> {
        let pages = blocks.into_iter().map(|entry| Arc::new(IndexPage::new(vec![entry])));
        let gets = pages.flat_map(|page| Pruning::default().blocks(&page, source));
        match self.has_calls() {
            true => gets.flat_map(|block| self.calls(block)).collect(),
            false => gets.collect(),
        }
    }

    /// Fetches some fields of a block, outside a scan, and returns what `read` makes of them. Blocks.
    pub(crate) fn read_block<T>(
        &self,
        block: &BlockGet,
        fields: impl IntoIterator<Item = Field>,
        read: impl FnOnce(&BlockReader) -> Result<T, LayoutError>,
    ) -> Result<Option<T>, ExecutorError> {
        let Some((entry, source)) = block.entry().zip(self.source(block.source)) else { return Ok(None) };
        let (mut reader, pieces) = (BlockReader::new(entry.clone()), entry.pieces(fields));
        let keys = pieces.iter().map(|piece| entry.key(self.entry.id, source.id, *piece).to_bytes().into());
        let keys: Vec<bytes::Bytes> = keys.collect();
        for ((piece, key), value) in pieces.iter().zip(&keys).zip(self.store.blocks.values(&keys)?) {
            let missing = || ExecutorError::Missing { key: HexKey(key.to_vec()), named_by: "an index page" };
            reader.insert(*piece, value.ok_or_else(missing)?);
        }
        let key = || HexKey(keys.first().map(|key| key.to_vec()).unwrap_or_default());
        read(&reader).map(Some).map_err(|source| ExecutorError::Corrupt { key: key(), source })
    }

    /// Returns the reader of the table's indexes, which may keep them in the node's cache.
    pub(crate) fn index(&self, is_caching: bool) -> IndexReader<'_> {
        IndexReader {
            cache: &self.store.cache.index,
            storage: self.store.of_indexes(self.entry.id),
            table: self.entry.id,
            is_caching,
        }
    }

    /// Returns the catalog's summary of a source's index.
    pub(crate) fn index_of(&self, source: usize) -> Option<&IndexSummary> {
        self.indexes.get(&self.source(source)?.id)
    }

    /// Counts the rows of sources, and their pages and blocks as far as the catalog knows them.
    pub(crate) fn counts_of(&self, sources: impl Iterator<Item = usize>) -> GetCounts {
        let mut counts = GetCounts::default();
        for source in sources {
            counts.records += self.rows_of(source);
            if let Some(index) = self.index_of(source) {
                let parts = self
                    .source(source)
                    .filter(|_| self.has_calls())
                    .map_or(1, |source| SampleParts::wide(source.samples.len()).count());
                counts.index_pages_known += index.pages as usize;
                counts.blocks_known += u64::from(index.blocks);
                counts.blocks += index.blocks as usize * parts;
            }
        }
        counts
    }
}
