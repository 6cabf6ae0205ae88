//! Reading some blocks: pages of the filters' columns first, then, where rows are left, those of the output.
//!
//! All functions here block; they run off the reactor.

mod carriers;
mod narrow;

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use arrow::{
    array::{
        ArrayRef, AsArray, Int32Array, Int64Array, RecordBatch, RecordBatchOptions, StringArray, StructArray,
    },
    datatypes::{DataType, Int64Type, SchemaRef},
};
use bytes::Bytes;
use datafusion::{
    common::{DataFusionError, Result, internal_err},
    physical_expr::PhysicalExpr,
};
use genomdb_genome::{ContigId, RegionSet};
use genomdb_layout::{
    LayoutError,
    block::{
        BlockEntry, BlockReader, Column as StoredColumn, Field, NamedColumn, PageDirectory, PartRows, Piece,
        RowRanges,
    },
    key::SourceId,
};
use genomdb_planner::BlockGet;

use super::{
    calls::{SharedBlock, SharedGenotypes, repeated, variants},
    decode::{self, ColumnError},
    genotypes::genotypes,
    named_rows::NamedRows,
    read_columns::ReadColumns,
    read_metrics::ReadMetrics,
    repeated_calls::RepeatedCalls,
    samples::{BlockCalls, counts_of_samples},
    top::Top,
};
use crate::{
    columns::{Origin, StructField, name_selection::NameSelection},
    dataset::Dataset,
    error::{ExecutorError, HexKey},
};

/// The plan for reading each block of a scan.
#[derive(Debug)]
pub(super) struct ReadPlan {
    pub(super) dataset: Arc<Dataset>,
    /// Filters in the order in which they are tried: those of cheap columns first.
    pub(super) stages: Vec<(RepeatedCalls, Stage)>,
    /// The tests for the names of joins, which follow the filters.
    pub(super) named_rows: Vec<NamedRows>,
    /// Of calls: those that read only the variant, and those that read only GT, if there are any of the latter.
    pub(super) carriers: Option<[Stage; 2]>,
    /// The regions that every row overlaps, if the filters read starts and ends.
    pub(super) regions: Option<RegionSet>,
    /// The first rows of the sort above, and its keys.
    pub(super) top: Option<(Arc<Top>, Stage)>,
    pub(super) output: Stage,
    pub(super) schema: SchemaRef,
    /// Whether the pages of the output are fetched together with those of the filters.
    pub(super) fetch_at_once: bool,
    /// The estimated bytes of a block's values.
    pub(super) block_bytes: u64,
    /// The samples whose calls are read of `genotypes`.
    pub(super) samples: NameSelection,
    /// The most rows that are wanted of all blocks.
    pub(super) limit: Option<usize>,
    /// The field by which the rows of several blocks are put in order, if they are: the start of each record, or its
    /// number in its file.
    pub(super) keys: Option<Field>,
    pub(super) shared: SharedGenotypes,
}

/// Expressions and the columns that they read.
#[derive(Clone, Debug)]
pub(super) struct Stage {
    pub(super) columns: ReadColumns,
    pub(super) exprs: Vec<Arc<dyn PhysicalExpr>>,
}

/// The rows of a block that are left.
#[derive(Debug)]
pub(super) struct BlockRows {
    pub(super) batch: RecordBatch,
    pub(super) contig: Option<ContigId>,
    /// The index of its source in the table's list.
    pub(super) source: usize,
    /// The smallest start of the whole block, filtered or not: no later block has a smaller one.
    pub(super) start: i64,
    /// The values of [`ReadPlan::keys`].
    pub(super) keys: Option<Int64Array>,
}

/// A function that returns the values of keys.
type GetValues<'a> = dyn Fn(&[Bytes]) -> Result<Vec<Option<Bytes>>> + 'a;

/// A block while it is read.
struct Block<'a> {
    get: &'a BlockGet,
    source: SourceId,
    entry: BlockEntry,
    reader: BlockReader,
    rows: RowRanges,
    /// The decoded columns, for the rows that are left.
    columns: HashMap<Part, ArrayRef>,
    /// Present for the calls of several samples.
    shared: Option<Arc<SharedBlock>>,
}

/// A column, or a field of one that is a struct, by its index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Part {
    Column(usize),
    Field(usize, usize),
}

impl ReadPlan {
    /// Reads blocks and returns those with rows left, in their order.
    pub(super) fn read(
        &self,
        gets: &[BlockGet],
        regions: Option<&RegionSet>,
        metrics: &ReadMetrics,
    ) -> Result<Vec<BlockRows>> {
        let _timer = metrics.time.timer();
        let mut gets = Vec::from_iter(gets);
        self.top.iter().try_for_each(|(top, _)| top.retain(&mut gets))?;
        let blocks = gets.into_iter().map(|get| self.begin(get)).collect::<Result<Vec<_>>>()?;
        let get = |keys: &[Bytes]| Ok(self.dataset.store.blocks.values(keys).map_err(ExecutorError::from)?);
        self.read_blocks(blocks, &get, regions, metrics)
    }

    /// Reads rows that come from the file with this index in the table's list.
    pub(super) fn read_part(
        &self,
        source: usize,
        rows: PartRows,
        regions: Option<&RegionSet>,
        metrics: &ReadMetrics,
    ) -> Result<Vec<BlockRows>> {
        let _timer = metrics.time.timer();
        let (entries, values, batch) = match rows {
            PartRows::Blocks(blocks) => {
                let (table, source) =
                    (self.dataset.entry.id, self.dataset.source(source).map(|source| source.id));
                let all = blocks.iter().flat_map(|block| block.values(table, source.unwrap_or(SourceId(0))));
                let values: HashMap<Vec<u8>, Bytes> =
                    all.map(|(key, value)| (key.to_bytes(), value)).collect();
                (blocks.into_iter().map(|block| block.entry).collect(), values, None)
            }
            PartRows::Batch(batch) => {
                let entry = BlockEntry::of_rows(0, batch.num_rows() as u32, PageDirectory::default());
                (vec![entry], HashMap::new(), Some(batch))
            }
        };
        let gets = self.dataset.gets_of(source, entries);
        let mut blocks = gets.iter().map(|get| self.begin(get)).collect::<Result<Vec<_>>>()?;
        if let (Some(batch), [block]) = (batch, blocks.as_mut_slice()) {
            let columns = (0..).zip(batch.columns());
            block.columns =
                columns.map(|(position, column)| (Part::Column(position), Arc::clone(column))).collect();
        }
        let get = |keys: &[Bytes]| Ok(keys.iter().map(|key| values.get(&**key).cloned()).collect());
        self.read_blocks(blocks, &get, regions, metrics)
    }

    /// Reads the blocks whose values `get` returns.
    fn read_blocks(
        &self,
        mut blocks: Vec<Block<'_>>,
        get: &GetValues<'_>,
        regions: Option<&RegionSet>,
        metrics: &ReadMetrics,
    ) -> Result<Vec<BlockRows>> {
        let rows = blocks.iter().map(|block| block.rows.total()).sum();
        metrics.blocks.add(blocks.len());
        metrics.rows.add(rows);
        metrics.usage.read_blocks(blocks.len() as u64, rows as u64);
        let mut first = BTreeSet::new();
        let tests = self.stages.iter().map(|(_, stage)| stage).chain(self.top.as_ref().map(|(_, keys)| keys));
        let tests = tests.chain(self.named_rows.iter().map(|test| &test.column));
        tests.for_each(|stage| first.extend(&stage.columns.fields));
        if regions.is_some() {
            first.extend([Field::Start, Field::End]);
        }
        let mut last = self.output.columns.fields.clone();
        last.extend(self.keys);
        if self.fetch_at_once {
            first.extend(&last);
        }
        self.fetch(&mut blocks, &first, get, metrics)?;
        let (mut finished, mut waiting) = (Vec::new(), Vec::new());
        // Each block is freed when it is done, so that the next one reuses memory that is in the cache.
        for mut block in blocks {
            self.filter(&mut block, regions)?;
            self.cut(&mut block)?;
            self.keep_top(&mut block)?;
            match (block.rows.is_empty(), last.is_subset(&first)) {
                (true, _) => {}
                (false, true) => finished.push(self.finish(&mut block)?),
                (false, false) => waiting.push(block),
            }
        }
        // Later blocks may have better rows.
        waiting.iter_mut().try_for_each(|block| self.keep_top(block))?;
        waiting.retain(|block| !block.rows.is_empty());
        self.fetch(&mut waiting, &last, get, metrics)?;
        for mut block in waiting {
            finished.push(self.finish(&mut block)?);
        }
        Ok(finished)
    }

    fn begin<'a>(&self, get: &'a BlockGet) -> Result<Block<'a>> {
        let (Some(entry), Some(source)) = (get.entry(), self.dataset.source(get.source)) else {
            return internal_err!("an index page names a block that it does not have");
        };
        let mut reader = BlockReader::new(entry.clone());
        let shared =
            (get.part.is_some() && source.samples.len() > 1).then(|| self.shared.share(get, &mut reader));
        Ok(Block {
            get,
            source: source.id,
            reader,
            rows: RowRanges::all(get.records as usize),
            entry,
            columns: HashMap::new(),
            shared,
        })
    }

    /// Gets the values that hold `fields` of the blocks, all at once.
    fn fetch(
        &self,
        blocks: &mut [Block<'_>],
        fields: &BTreeSet<Field>,
        get: &GetValues<'_>,
        metrics: &ReadMetrics,
    ) -> Result<()> {
        let mut wanted = Vec::new();
        let mut keys: Vec<Bytes> = Vec::new();
        for (number, block) in blocks.iter().enumerate() {
            let fields = self.dataset.fields_of(block.get, fields, &self.samples);
            for piece in block.reader.lacks(fields) {
                keys.push(block.entry.key(self.dataset.entry.id, block.source, piece).to_bytes().into());
                wanted.push((number, piece));
            }
        }
        if keys.is_empty() {
            return Ok(());
        }
        let values = get(&keys)?;
        metrics.gets.add(keys.len());
        let bytes: usize = values.iter().flatten().map(Bytes::len).sum();
        metrics.bytes.add(bytes);
        metrics.usage.read_bytes(bytes as u64)?;
        for (((number, piece), key), value) in wanted.into_iter().zip(&keys).zip(values) {
            let missing = || ExecutorError::Missing { key: HexKey(key.to_vec()), named_by: "an index page" };
            let value = value.ok_or_else(missing)?;
            if let Some(block) = blocks.get_mut(number) {
                block.reader.insert(piece, value);
            }
        }
        Ok(())
    }

    /// Computes the output of the rows that are left.
    fn finish(&self, block: &mut Block<'_>) -> Result<BlockRows> {
        let batch = self.batch(block, &self.output.columns)?;
        let rows = batch.num_rows();
        let arrays = self.output.exprs.iter().map(|expr| expr.evaluate(&batch)?.into_array(rows));
        let options = RecordBatchOptions::new().with_row_count(Some(rows));
        let arrays = arrays.collect::<Result<Vec<_>>>()?;
        let batch = RecordBatch::try_new_with_options(Arc::clone(&self.schema), arrays, &options)?;
        let keys = self.keys.map(|field| {
            let keys = self.of_records(block, |rows| {
                Ok(match field {
                    // Numbers of records are far below 2^63.
                    Field::Ordinal => {
                        Arc::new(block.reader.ordinal(rows)?.unary::<_, Int64Type>(u64::cast_signed))
                    }
                    _ => Arc::new(block.reader.start(rows)?),
                })
            })?;
            Ok::<_, DataFusionError>(keys.as_primitive::<Int64Type>().clone())
        });
        Ok(BlockRows {
            batch,
            contig: block.get.contig,
            source: block.get.source,
            start: block.get.start,
            keys: keys.transpose()?,
        })
    }

    /// Decodes columns of the rows that are left.
    fn batch(&self, block: &mut Block<'_>, columns: &ReadColumns) -> Result<RecordBatch> {
        let mut arrays: Vec<ArrayRef> = Vec::with_capacity(columns.schema.fields().len());
        for (&index, field) in columns.columns.iter().zip(columns.schema.fields()) {
            arrays.push(match (self.dataset.columns.origin(index), field.data_type()) {
                (Some(Origin::Struct(_)), DataType::Struct(fields)) => {
                    let positions = columns.struct_fields.iter().filter(|(column, _)| *column == index);
                    let positions = positions.map(|&(_, position)| self.field(block, index, position));
                    let arrays = positions.collect::<Result<Vec<_>>>()?;
                    Arc::new(StructArray::try_new_with_length(
                        fields.clone(),
                        arrays,
                        None,
                        block.rows.len(),
                    )?)
                }
                (Some(Origin::Genotypes(_)), data_type) => {
                    let names = self.dataset.source(block.get.source).map(|source| source.samples.as_slice());
                    let (names, samples) = (names.unwrap_or_default(), &columns.calls.samples);
                    let decoded = genotypes(&block.reader, names, samples, data_type, &block.rows);
                    decoded.map_err(|error| self.failed(block, error))?
                }
                _ => self.column(block, index)?,
            });
        }
        let options = RecordBatchOptions::new().with_row_count(Some(block.rows.len()));
        if !columns.counts.is_empty() {
            let names = self.dataset.source(block.get.source).map(|source| source.samples.as_slice());
            let (reader, source, names) = (&block.reader, block.get.source, names.unwrap_or_default());
            let calls = BlockCalls { reader, source, names, rows: &block.rows };
            let counts = counts_of_samples(columns, &self.dataset.columns, calls, &arrays);
            arrays.extend(counts.map_err(|error| self.failed(block, error))?);
        }
        Ok(RecordBatch::try_new_with_options(Arc::clone(&columns.schema), arrays, &options)?)
    }

    fn column(&self, block: &mut Block<'_>, index: usize) -> Result<ArrayRef> {
        if let Some(array) = block.columns.get(&Part::Column(index)) {
            return Ok(Arc::clone(array));
        }
        let array = match self.dataset.columns.origin(index) {
            Some(Origin::SampleOfCall) => self.samples_of_calls(block)?,
            _ => self.shared_column(block, Part::Column(index), |rows| {
                decode::column(&self.dataset, block.get.source, &block.reader, index, rows)
            })?,
        };
        block.columns.insert(Part::Column(index), Arc::clone(&array));
        Ok(array)
    }

    fn field(&self, block: &mut Block<'_>, column: usize, position: usize) -> Result<ArrayRef> {
        if let Some(array) = block.columns.get(&Part::Field(column, position)) {
            return Ok(Arc::clone(array));
        }
        let (reader, part) = (&block.reader, Part::Field(column, position));
        let array = match self.dataset.columns.field(column, position) {
            Some((StructField::Tag(field), _)) => self.of_records(block, |rows| Ok(reader.tag(field, rows)?)),
            Some((StructField::RawTags, _)) => {
                self.of_records(block, |rows| Ok(Arc::new(reader.tags(rows)?)))
            }
            Some((StructField::Info(name), data_type)) => {
                let column = StoredColumn::Named(NamedColumn { name, part: 0 });
                self.shared_column(block, part, |rows| Ok(reader.typed(column, data_type, rows)?))
            }
            Some((StructField::Format(name), data_type)) => {
                let column = NamedColumn { name, part: block.get.part.unwrap_or_default() };
                let decoded = reader.typed(StoredColumn::Named(column), data_type, &block.rows);
                decoded.map_err(|error| self.damaged(block, error).into())
            }
            None => internal_err!("column {column} has no field {position}"),
        }?;
        block.columns.insert(Part::Field(column, position), Arc::clone(&array));
        Ok(array)
    }

    /// Decodes values of records for the rows that are left, each of which may be a call of a record.
    fn of_records(
        &self,
        block: &Block<'_>,
        decode: impl FnOnce(&RowRanges) -> Result<ArrayRef, ColumnError>,
    ) -> Result<ArrayRef> {
        if block.get.part.is_none() {
            return decode(&block.rows).map_err(|error| self.failed(block, error));
        }
        let (records, positions) = variants(&block.rows, self.dataset.samples_of(block.get).len());
        repeated(decode(&records).map_err(|error| self.failed(block, error))?, positions.as_ref())
    }

    /// As [`ReadPlan::of_records`], once for all parts of the samples.
    fn shared_column(
        &self,
        block: &Block<'_>,
        part: Part,
        decode: impl FnOnce(&RowRanges) -> Result<ArrayRef, ColumnError>,
    ) -> Result<ArrayRef> {
        let Some(shared) = &block.shared else { return self.of_records(block, decode) };
        let known = shared.columns.lock().get(&part).cloned();
        let all = known
            .map_or_else(|| decode(&RowRanges::all(block.reader.rows())), Ok)
            .map_err(|error| self.failed(block, error))?;
        shared.columns.lock().insert(part, Arc::clone(&all));
        let width = self.dataset.samples_of(block.get).len().max(1) as u32;
        let variants = (width > 1 || !block.rows.is_all())
            .then(|| Vec::from_iter(block.rows.iter().map(|row| row as u32 / width)).into());
        repeated(all, variants.as_ref())
    }

    /// Returns the sample of each call.
    fn samples_of_calls(&self, block: &Block<'_>) -> Result<ArrayRef> {
        let samples = self.dataset.samples_of(block.get);
        let names: ArrayRef = Arc::new(StringArray::from_iter_values(samples));
        let keys = block.rows.iter().map(|row| (row % samples.len().max(1)) as i32);
        let decoded = decode::dictionary(Int32Array::from_iter_values(keys), &names);
        decoded.map_err(|error| self.failed(block, error))
    }

    fn failed(&self, block: &Block<'_>, error: ColumnError) -> DataFusionError {
        match error {
            ColumnError::Layout(error) => self.damaged(block, error).into(),
            ColumnError::Other(error) => error,
        }
    }

    /// Names the key of the value that is damaged.
    fn damaged(&self, block: &Block<'_>, error: LayoutError) -> ExecutorError {
        let piece = match &error {
            LayoutError::CorruptPage { column, .. } => {
                block.entry.directory.pieces([*column]).first().copied()
            }
            LayoutError::MissingPiece { group, piece, .. } => Some(Piece { group: *group, number: *piece }),
            _ => None,
        };
        let table = self.dataset.entry.id;
        let key = match piece {
            Some(piece) => block.entry.key(table, block.source, piece).to_bytes(),
            None => block.entry.prefix(table, block.source),
        };
        ExecutorError::Corrupt { key: HexKey(key), source: error }
    }
}
