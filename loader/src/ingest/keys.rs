//! Checks `PRIMARY KEY` and `UNIQUE`: new rows among themselves, and against the stored ones.

use std::collections::HashSet;

use arrow_array::{Array as _, ArrayRef, RecordBatch};
use arrow_cast::display::array_value_to_string;
use arrow_row::{RowConverter, SortField};
use arrow_schema::{ArrowError, FieldRef, Schema};
use genomdb_layout::{
    block::{Field, RowRanges},
    catalog::{SourceSummary, TableKind, unique_keys},
    key::TableId,
};
use xxhash_rust::xxh3::xxh3_128;

use crate::{Database, LoadError};

/// The most rows that one statement writes to a table with a key; each takes about 32 bytes of memory.
const ROWS_MAX: usize = 25_000_000;

/// The values of all keys in the new rows of a table.
#[derive(Debug, Default)]
pub(super) struct Keys(Vec<Key>);

#[derive(Debug)]
struct Key {
    table: String,
    columns: Vec<(u16, FieldRef)>,
    converter: RowConverter,
    digests: HashSet<u128>,
}

impl Keys {
    pub(super) fn new(table: &str, schema: &Schema) -> Result<Self, LoadError> {
        let key = |indexes: Vec<usize>| {
            let columns = (0..).zip(schema.fields().iter().cloned());
            let columns: Vec<(u16, FieldRef)> =
                columns.filter(|(index, _)| indexes.contains(&usize::from(*index))).collect();
            let fields = columns.iter().map(|(_, field)| SortField::new(field.data_type().clone()));
            let converter = RowConverter::new(fields.collect()).map_err(refused)?;
            Ok(Key { table: table.to_owned(), columns, converter, digests: HashSet::new() })
        };
        unique_keys(schema).into_iter().map(key).collect::<Result<_, _>>().map(Self)
    }

    /// Whether no new row has a value of a key.
    pub(super) fn is_empty(&self) -> bool {
        self.0.iter().all(|key| key.digests.is_empty())
    }

    /// Takes new rows, unless one repeats a key.
    pub(super) fn add(&mut self, batch: &RecordBatch) -> Result<(), LoadError> {
        for key in &mut self.0 {
            let values: Vec<_> =
                key.columns.iter().map(|(index, _)| batch.column(usize::from(*index)).clone()).collect();
            for (row, digest) in key.digests_of(&values)? {
                if !key.digests.insert(digest) {
                    return Err(key.repeated(&values, row));
                }
            }
            if key.digests.len() > ROWS_MAX {
                return Err(LoadError::refused(format!(
                    "a table with a key takes at most {ROWS_MAX} rows at once"
                )));
            }
        }
        Ok(())
    }

    /// Fails if a stored source has the key of a new row. Blocks.
    pub(super) fn check(
        &self,
        database: &Database,
        table: TableId,
        source: &SourceSummary,
    ) -> Result<(), LoadError> {
        let stored = database.source(table, source.id);
        self.0.iter().try_for_each(|key| {
            stored.each_block(TableKind::Rows, source, &mut |entry| {
                let block =
                    stored.fields(entry, key.columns.iter().map(|(index, _)| Field::Value(*index)))?;
                let rows = RowRanges::all(block.rows());
                let values = key.columns.iter().map(|(index, field)| block.value(*index, field, &rows));
                let values = values.collect::<Result<Vec<_>, _>>()?;
                let found =
                    key.digests_of(&values)?.into_iter().find(|(_, digest)| key.digests.contains(digest));
                found.map_or(Ok(()), |(row, _)| Err(key.repeated(&values, row)))
            })
        })
    }
}

impl Key {
    /// Returns the rows without NULL in the key, each with a digest of its values.
    fn digests_of(&self, values: &[ArrayRef]) -> Result<Vec<(usize, u128)>, LoadError> {
        let rows = self.converter.convert_columns(values).map_err(refused)?;
        let nulls: Vec<_> = values.iter().filter_map(|column| column.logical_nulls()).collect();
        let whole = rows.iter().enumerate().filter(|(row, _)| nulls.iter().all(|nulls| nulls.is_valid(*row)));
        Ok(whole.map(|(row, bytes)| (row, xxh3_128(bytes.as_ref()))).collect())
    }

    fn repeated(&self, values: &[ArrayRef], row: usize) -> LoadError {
        let pairs = self.columns.iter().zip(values).map(|((_, field), values)| {
            format!("{} = {}", field.name(), array_value_to_string(values, row).unwrap_or_default())
        });
        let pairs = Vec::from_iter(pairs).join(", ");
        LoadError::refused(format!("duplicate key: table `{}` would have two rows with {pairs}", self.table))
    }
}

fn refused(error: ArrowError) -> LoadError {
    LoadError::refused(format!("these columns cannot be a key: {error}"))
}
