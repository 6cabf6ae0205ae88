//! Merging the many small sources that INSERTs leave in a plain table.

use std::sync::Arc;

use arrow_array::RecordBatch;
use arrow_schema::ArrowError;
use bytes::Bytes;
use genomdb_layout::{
    block::{BlockEntry, BlockReader, RowRanges},
    catalog::{SourceSummary, TableEntry, TableKind},
    history::compacted_name,
    rows::index_from_bytes,
};

use super::{IngestMode, IngestRequest, merged::MergedInserts, write};
use crate::{
    CancelToken, Config, Database, LoadError,
    catalog::{
        change_together,
        names::{is_staging, is_unnamed},
        read_catalog, settled, source_numbered,
    },
    stored::values_of_sources,
};

/// The fewest and the most adjacent small sources that are merged.
const SOURCES_MIN: usize = 64;
const SOURCES_MAX: usize = 1024;
/// How many blocks are read at once.
const BLOCKS_PER_READ: usize = 64;
/// The size from which a source is not small.
const SMALL_BYTES: u64 = 256 << 10;

fn is_mergeable(source: &SourceSummary) -> bool {
    source.bytes < SMALL_BYTES && is_unnamed(source)
}

/// Whether a source is the result of a merge.
pub(super) fn is_merged(source: &SourceSummary) -> bool {
    source.name.starts_with("ingest-") && source.name.contains("..")
}

/// Returns the first sources of a table that are worth merging.
pub fn small_sources(table: &TableEntry) -> Option<&[SourceSummary]> {
    let mut runs = table.sources.split(|source| !is_mergeable(source));
    runs.find(|run| table.kind == TableKind::Rows && !is_staging(table) && run.len() >= SOURCES_MIN)?
        .chunks(SOURCES_MAX)
        .next()
}

/// Merges small sources in all tables; the rows keep their order. Blocks.
///
/// # Errors
///
/// If the storage fails, or a table changes meanwhile; it is then as it was.
pub fn compact(database: &Database, config: &Config, cancel: &CancelToken) -> Result<(), LoadError> {
    loop {
        let catalog = read_catalog(database)?;
        let Some((table, run)) = catalog.tables.iter().find_map(|table| Some((table, small_sources(table)?)))
        else {
            return Ok(());
        };
        merge(database, table, run, config, cancel)?;
    }
}

fn merge(
    database: &Database,
    table: &TableEntry,
    run: &[SourceSummary],
    config: &Config,
    cancel: &CancelToken,
) -> Result<(), LoadError> {
    let (Some(first), Some(last)) = (run.first(), run.last()) else { return Ok(()) };
    let (dataset, name, schema) = (table.dataset.clone(), table.name.clone(), Arc::clone(&table.schema));
    let changed = || LoadError::TableChanged { dataset: table.dataset.clone(), table: table.name.clone() };
    let (mode, config) = (IngestMode::Append, config.clone());
    let request = IngestRequest { dataset, table: name, mode, schema, name: None, file: None, config };
    let (inserts, mut blocks) =
        (MergedInserts::for_merge(database, table, run)?, blocks(database, table, run)?);
    let rows = write(database, &request, &mut || blocks.next().transpose(), cancel)?;
    let (id, source) = (rows.job.reservation.table, rows.job.reservation.source);
    let published = change_together(database, |catalog, transaction| {
        rows.add_to(catalog, transaction)?;
        let sources = &mut catalog.table_mut(&table.dataset, &table.name).ok_or_else(changed)?.sources;
        let merged = sources.pop().filter(|merged| merged.id == source).ok_or_else(changed)?;
        let start = sources.iter().position(|known| known.id == first.id).ok_or_else(changed)?;
        let index = Some(start..start + run.len()).filter(|index| sources.get(index.clone()) == Some(run));
        let (name, loaded_at_ms) = (compacted_name(&first.name, &last.name), last.loaded_at_ms);
        let entry_bytes = inserts.put(&mut transaction.batch, id, source);
        sources.splice(
            index.ok_or_else(changed)?,
            [SourceSummary { name, loaded_at_ms, entry_bytes, ..merged }],
        );
        Ok(())
    });
    let published = settled(database, published, |catalog| source_numbered(catalog, id, source).map(drop));
    published.map(drop).inspect_err(|error| rows.undo(error))
}

/// Reads all rows of a plain table, in their order. Blocks.
///
/// # Errors
///
/// If a stored value cannot be read.
pub fn rows_of<'a>(
    database: &Database,
    table: &'a TableEntry,
) -> Result<impl Iterator<Item = Result<RecordBatch, LoadError>> + use<'a>, LoadError> {
    blocks(database, table, &table.sources)
}

/// As [`rows_of`], and decodes only the columns with some indexes, which ascend.
///
/// # Errors
///
/// As [`rows_of`].
pub fn columns_of<'a>(
    database: &Database,
    table: &'a TableEntry,
    columns: &'a [usize],
) -> Result<impl Iterator<Item = Result<RecordBatch, LoadError>> + use<'a>, LoadError> {
    projected_blocks(database, (table, Some(columns)), &table.sources)
}

/// Reads the rows of sources, a block at a time, with few requests.
pub(super) fn blocks<'a>(
    database: &Database,
    table: &'a TableEntry,
    sources: &[SourceSummary],
) -> Result<impl Iterator<Item = Result<RecordBatch, LoadError>> + use<'a>, LoadError> {
    projected_blocks(database, (table, None), sources)
}

fn projected_blocks<'a>(
    database: &Database,
    (table, columns): (&'a TableEntry, Option<&'a [usize]>),
    sources: &[SourceSummary],
) -> Result<impl Iterator<Item = Result<RecordBatch, LoadError>> + use<'a>, LoadError> {
    let stored = |source: &SourceSummary| database.source(table.id, source.id);
    let wanted: Vec<_> =
        sources.iter().map(|source| (stored(source), source.index_root_keys(table.id))).collect();
    let mut blocks = Vec::new();
    for (source, parts) in sources.iter().zip(values_of_sources(&wanted, "the index")?) {
        blocks.extend(index_from_bytes(&parts.concat())?.entries().map(|entry| (stored(source), entry)));
    }
    let groups: Vec<Vec<_>> = blocks.chunks(BLOCKS_PER_READ).map(<[_]>::to_vec).collect();
    Ok(groups.into_iter().flat_map(move |blocks| {
        let wanted: Vec<_> =
            blocks.iter().map(|(stored, entry)| (stored.clone(), stored.keys_of(entry).collect())).collect();
        let (values, error) = values_of_sources(&wanted, "a block")
            .map_or_else(|error| (Vec::new(), Some(error)), |values| (values, None));
        let batches = blocks
            .into_iter()
            .zip(values)
            .map(move |((_, entry), values)| decode((table, columns), entry, values));
        batches.chain(error.map(Err))
    }))
}

fn decode(
    (table, wanted): (&TableEntry, Option<&[usize]>),
    entry: BlockEntry,
    values: Vec<Bytes>,
) -> Result<RecordBatch, LoadError> {
    let pieces = entry.directory.all_pieces();
    let mut reader = BlockReader::new(entry);
    pieces.into_iter().zip(values).for_each(|(piece, value)| reader.insert(piece, value));
    let (rows, refused) =
        (RowRanges::all(reader.rows()), |error: ArrowError| LoadError::refused(error.to_string()));
    let fields = (0..).zip(table.schema.fields().iter().enumerate());
    let fields = fields.filter(|(_, (index, _))| wanted.is_none_or(|wanted| wanted.contains(index)));
    let columns = fields.map(|(position, (_, field))| reader.value(position, field, &rows));
    let schema =
        wanted.map_or(Ok(Arc::clone(&table.schema)), |wanted| table.schema.project(wanted).map(Arc::new));
    RecordBatch::try_new(schema.map_err(refused)?, columns.collect::<Result<_, _>>()?).map_err(refused)
}
