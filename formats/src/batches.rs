//! Files whose columns have names and types: Parquet, Arrow and JSON lines.

mod parquet_bytes;
mod parquet_file;
mod parquet_strings;

pub use parquet_bytes::FetchRange;

use std::{
    io::{Read as _, Seek as _},
    sync::Arc,
};

use arrow_array::{ArrayRef, RecordBatch, RecordBatchOptions, new_null_array};
use arrow_cast::{CastOptions, cast_with_options};
use arrow_ipc::reader::{FileReader, StreamReader};
use arrow_schema::{ArrowError, DataType, Field, Schema, SchemaRef};
use genomdb_encryption::TempFile;
use parquet::arrow::{ProjectionMask, arrow_reader::statistics::StatisticsConverter};

use self::parquet_bytes::ParquetFile;
use self::parquet_file::RowGroups;
use crate::{Format, FormatError, OpenOptions, Source, json};

/// The most rows of a batch that is made of text.
pub(crate) const BATCH_ROWS: usize = 8192;
/// Bytes of text at which a batch ends.
pub(crate) const BATCH_BYTES: usize = 8 << 20;

/// The first bytes of a stream of record batches.
pub(crate) const STREAM_MARK: [u8; 4] = [0xff; 4];

pub(crate) type Batches = Box<dyn Iterator<Item = Result<RecordBatch, ArrowError>> + Send>;

/// A file of record batches.
pub struct BatchReader {
    file: Arc<str>,
    format: Format,
    /// The columns of the batches that leave.
    schema: SchemaRef,
    /// The same, with wider types where they cannot hold the values of the file.
    widened: SchemaRef,
    /// For each of these columns, its index in the file; `None` if the file lacks it.
    indexes: Vec<Option<usize>>,
    batches: Batches,
    /// A Parquet file of which no batch is read yet.
    unread: Option<RowGroups>,
    /// The rows that have been read, and those that a Parquet file is going to return.
    rows: (u64, Option<u64>),
}

impl BatchReader {
    /// Opens a file; its rows get the columns of `table` if there is one, which are found by their names.
    ///
    /// # Errors
    ///
    /// If it cannot be read or is damaged, or has a column that the table lacks.
    pub fn open(
        file: impl Into<TempFile>,
        name: &str,
        format: Format,
        table: Option<SchemaRef>,
    ) -> Result<Self, FormatError> {
        let name: Arc<str> = name.into();
        if format == Format::Parquet {
            return Self::from_parquet(ParquetFile::local(file.into()), name, table);
        }
        let found = open_arrow(file.into()).map_err(|error| damaged(&name, format, &error))?;
        Self::new(name, format, found, table)
    }

    /// Opens a remote Parquet file of this `size`, of which only the row groups and columns that are read get fetched.
    ///
    /// # Errors
    ///
    /// As [`BatchReader::open`].
    pub fn of_remote_parquet(
        (size, fetch): (u64, FetchRange),
        name: &str,
        table: Option<SchemaRef>,
    ) -> Result<Self, FormatError> {
        Self::from_parquet(ParquetFile::remote(size, fetch), name.into(), table)
    }

    fn from_parquet(
        file: parquet::errors::Result<ParquetFile>,
        name: Arc<str>,
        table: Option<SchemaRef>,
    ) -> Result<Self, FormatError> {
        let unread = file.and_then(RowGroups::open);
        let unread = unread.map_err(|error| damaged(&name, Format::Parquet, &error.into()))?;
        let found = (Arc::clone(unread.footer.schema()), Box::new(std::iter::empty()) as Batches);
        Ok(Self { unread: Some(unread), ..Self::new(name, Format::Parquet, found, table)? })
    }

    /// Opens a file of JSON lines, which is read once before for its columns. `source` returns its bytes, the last
    /// time with `true`.
    ///
    /// # Errors
    ///
    /// If it cannot be read or is damaged, or has a column that the table lacks.
    pub fn of_json(
        source: impl Fn(bool) -> Source,
        options: &OpenOptions,
        table: Option<SchemaRef>,
    ) -> Result<Self, FormatError> {
        let (name, found) = json::columns(source(false), options)?;
        let batches = json::rows(source(true), options, &found)?;
        Self::new(name, Format::Json, (found, batches), table)
    }

    fn new(
        name: Arc<str>,
        format: Format,
        (found, batches): (SchemaRef, Batches),
        table: Option<SchemaRef>,
    ) -> Result<Self, FormatError> {
        let (schema, indexes): (_, Vec<Option<usize>>) = match table {
            None => (Arc::clone(&found), (0..found.fields().len()).map(Some).collect()),
            Some(table) => {
                let unknown =
                    found.fields().iter().find(|field| table.column_with_name(field.name()).is_none());
                if let Some(field) = unknown {
                    let reason = format!("the table has no column `{}`", field.name());
                    return Err(FormatError::Header { file: name, line: None, reason });
                }
                let indexes =
                    table.fields().iter().map(|field| Some(found.column_with_name(field.name())?.0));
                let indexes = indexes.collect();
                (table, indexes)
            }
        };
        let widened = widened(
            &schema,
            indexes.iter().map(|index| Some(found.fields().get((*index)?)?.data_type().clone())),
        );
        Ok(Self { file: name, format, schema, widened, indexes, batches, unread: None, rows: (0, None) })
    }

    /// Returns whether the file has a column of the batches.
    pub fn has_column(&self, index: usize) -> bool {
        self.indexes.get(index).is_some_and(Option::is_some)
    }

    /// Returns the columns of the batches.
    pub fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    /// Returns the columns of the table, with wider types where its own cannot hold the values of this file.
    pub fn widened_schema(&self) -> &SchemaRef {
        &self.widened
    }

    /// Returns the smallest and the largest value and the number of NULLs of a column in each row group of a Parquet
    /// file; `None` unless the file has statistics that are in the order of queries.
    pub fn bounds(&self, column: usize) -> Option<(ArrayRef, ArrayRef, Vec<u32>)> {
        let file = &self.unread.as_ref()?.footer;
        let field = file.schema().fields().get((*self.indexes.get(column)?)?)?;
        let (own, groups) = (field.data_type(), file.metadata().row_groups());
        // Statistics leave out NaN.
        let has_order =
            own.is_integer() || own.is_string() || matches!(own, DataType::Date32 | DataType::Timestamp(..));
        let is_unique =
            file.schema().fields().iter().filter(|other| other.name() == field.name()).count() == 1;
        if !has_order || !is_unique || own != self.schema.fields().get(column)?.data_type() {
            return None;
        }
        let converter =
            StatisticsConverter::try_new(field.name(), file.schema(), file.parquet_schema()).ok()?;
        let index = converter.parquet_column_index()?;
        let nulls = groups.iter().map(|group| {
            // Early writers compared bytes and unsigned integers as signed ones.
            let known =
                group.columns().get(index)?.statistics().filter(|known| !known.is_min_max_deprecated())?;
            u32::try_from(known.null_count_opt()?).ok()
        });
        let nulls = nulls.collect::<Option<_>>()?;
        Some((converter.row_group_mins(groups).ok()?, converter.row_group_maxes(groups).ok()?, nulls))
    }

    /// Reads only the row groups of a Parquet file that `keep` chooses, which gets the number of rows of each.
    pub fn keep_row_groups(&mut self, keep: impl FnOnce(&[u64]) -> Vec<bool>) {
        let Some(unread) = &mut self.unread else { return };
        let groups = unread.footer.metadata().row_groups().iter();
        let rows: Vec<_> = groups.map(|group| group.num_rows().unsigned_abs()).collect();
        let kept = keep(&rows);
        let kept = (0..rows.len()).filter(|group| kept.get(*group) != Some(&false));
        unread.kept = kept.collect();
    }

    /// Asks, just before a row group of a Parquet file is read, whether it is needed. The function gets its number.
    #[doc(hidden)]
    pub fn ask_before_row_groups(&mut self, is_needed: impl Fn(usize) -> bool + Send + 'static) {
        if let Some(unread) = &mut self.unread {
            unread.is_needed = Box::new(is_needed);
        }
    }

    /// Reads only some columns of a Parquet file, by their indexes; the others get the type Null. It has no effect
    /// once a batch is read.
    pub fn read_only(&mut self, is_read: impl Fn(usize) -> bool) {
        let Some(unread) = &mut self.unread else { return };
        let columns = self.indexes.iter().enumerate();
        let mut read: Vec<usize> =
            columns.filter_map(|(index, position)| position.filter(|_| is_read(index))).collect();
        read.sort_unstable();
        self.indexes
            .iter_mut()
            .for_each(|position| *position = position.and_then(|old| read.binary_search(&old).ok()));
        self.schema = with_only(&self.schema, is_read);
        unread.columns = ProjectionMask::roots(unread.footer.parquet_schema(), read);
    }

    /// Returns the next rows; `None` at the end.
    ///
    /// # Errors
    ///
    /// If the file is damaged, or a value does not fit its column.
    pub fn next_batch(&mut self) -> Result<Option<RecordBatch>, FormatError> {
        if let Some(unread) = self.unread.take() {
            self.rows.1 = Some(unread.rows());
            self.batches = unread.into_batches();
        }
        let Some(batch) = self.batches.next() else { return Ok(None) };
        let batch = batch.and_then(|batch| self.fitted(&batch));
        self.rows.0 += batch.as_ref().map_or(0, RecordBatch::num_rows) as u64;
        batch.map(Some).map_err(|error| damaged(&self.file, self.format, &error))
    }

    /// Returns the share of the rows that has been read, from 0 to 1. It is 0 for a format that does not state its rows.
    #[doc(hidden)]
    pub fn share_read(&self) -> f64 {
        self.rows.1.map_or(0.0, |all| (self.rows.0 as f64 / all.max(1) as f64).min(1.0))
    }

    /// Gives rows the columns and types of the table.
    fn fitted(&self, batch: &RecordBatch) -> Result<RecordBatch, ArrowError> {
        fitted(Arc::clone(&self.schema), &self.indexes, batch)
    }
}

/// Gives rows the columns of a table, by their names, as a load does. All of them allow NULL.
#[doc(hidden)]
pub fn with_columns_of(table: &Schema, batch: &RecordBatch) -> Result<RecordBatch, ArrowError> {
    let indexes =
        Vec::from_iter(table.fields().iter().map(|field| batch.schema_ref().index_of(field.name()).ok()));
    let fields = Vec::from_iter(table.fields().iter().map(|field| Field::clone(field).with_nullable(true)));
    fitted(Arc::new(Schema::new(fields)), &indexes, batch)
}

/// Converts the columns of a batch that have some indexes. A column without one is NULL.
fn fitted(
    schema: SchemaRef,
    indexes: &[Option<usize>],
    batch: &RecordBatch,
) -> Result<RecordBatch, ArrowError> {
    let columns = schema.fields().iter().zip(indexes).map(|(field, index)| {
        match index.and_then(|index| batch.columns().get(index)) {
            None => Ok(new_null_array(field.data_type(), batch.num_rows())),
            Some(column) if column.data_type() == field.data_type() => Ok(Arc::clone(column)),
            Some(column) => cast_exactly(column, field.data_type())
                .map_err(|error| ArrowError::CastError(format!("{}: {error}", field.name()))),
        }
    });
    let (columns, options) = (
        columns.collect::<Result<_, _>>()?,
        RecordBatchOptions::new().with_row_count(Some(batch.num_rows())),
    );
    RecordBatch::try_new_with_options(schema, columns, &options)
}

/// Returns a schema in which the columns that are not read have the type Null.
pub(crate) fn with_only(schema: &Schema, is_read: impl Fn(usize) -> bool) -> SchemaRef {
    let fields = schema.fields().iter().enumerate().map(|(index, field)| match is_read(index) {
        true => Arc::clone(field),
        false => Arc::new(Field::new(field.name(), DataType::Null, true)),
    });
    Arc::new(Schema::new(fields.collect::<Vec<_>>()))
}

/// Returns a schema whose numeric columns also hold the values of these types.
pub(crate) fn widened(schema: &Schema, types: impl Iterator<Item = Option<DataType>>) -> SchemaRef {
    let widen = |(field, other): (&Arc<Field>, Option<DataType>)| {
        let (own, other) = (field.data_type(), other.filter(|other| other != field.data_type())?);
        let wider = match own {
            DataType::Null => other,
            _ if own.is_integer() && other.is_integer() && *own != DataType::UInt64 => DataType::Int64,
            _ if (own.is_integer() || own.is_floating()) && other.is_floating() => DataType::Float64,
            _ => return None,
        };
        Some(Arc::new(Field::clone(field).with_data_type(wider)))
    };
    let fields = schema.fields().iter().zip(types).map(|pair| (pair.0, widen(pair)));
    let fields: Vec<_> = fields.map(|(field, wider)| wider.unwrap_or_else(|| Arc::clone(field))).collect();
    Arc::new(Schema::new_with_metadata(fields, schema.metadata().clone()))
}

/// Casts values, and fails where one would lose its fraction or its time of day, or become TRUE.
fn cast_exactly(values: &ArrayRef, to: &DataType) -> Result<ArrayRef, ArrowError> {
    let options = CastOptions { safe: false, ..CastOptions::default() };
    let cast = cast_with_options(values, to, &options)?;
    let has = |within: &DataType, test: fn(&DataType) -> bool| {
        let holder = Schema::new(vec![Field::new("", within.clone(), true)]);
        holder.flattened_fields().iter().any(|field| test(field.data_type()))
    };
    let from = |test| has(values.data_type(), test);
    let loss = if from(DataType::is_numeric) && has(to, |to| *to == DataType::Boolean) {
        Some("numbers other than 0 and 1")
    } else if from(|from| from.is_numeric() && !from.is_integer()) && has(to, DataType::is_integer) {
        Some("fractions")
    } else {
        (from(|from| matches!(from, DataType::Timestamp(..))) && *to == DataType::Date32)
            .then_some("times of day")
    };
    if let Some(loss) = loss
        && cast_with_options(&cast, values.data_type(), &options)? != Arc::clone(values)
    {
        return Err(ArrowError::CastError(format!("it has {loss}, and the column of the table is {to}")));
    }
    Ok(cast)
}

fn open_arrow(mut file: TempFile) -> Result<(SchemaRef, Batches), ArrowError> {
    let mut first = [0; 4];
    file.read_exact(&mut first)?;
    file.rewind()?;
    // An Arrow file begins with its name, a stream with the mark of a message.
    if first == STREAM_MARK {
        let reader = StreamReader::try_new_buffered(file, None)?;
        return Ok((reader.schema(), Box::new(reader)));
    }
    let reader = FileReader::try_new_buffered(file, None)?;
    Ok((reader.schema(), Box::new(reader)))
}

fn damaged(file: &Arc<str>, format: Format, error: &ArrowError) -> FormatError {
    let place = match format {
        Format::Parquet => "Parquet",
        Format::Json => "JSON",
        _ => "Arrow",
    };
    FormatError::Container { file: Arc::clone(file), place, offset: None, reason: error.to_string() }
}
