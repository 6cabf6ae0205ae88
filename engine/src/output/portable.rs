//! Nested values in the forms that other programs read: a map has each key once, and a struct has a field.

use std::{borrow::Cow, sync::Arc};

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, ListArray, MapArray, RecordBatch, RecordBatchOptions,
        StringArray, StringBuilder, StructArray,
    },
    buffer::OffsetBuffer,
    datatypes::{DataType, FieldRef, Schema},
    error::ArrowError,
};

/// The values that a format cannot hold.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Limits {
    /// An Arrow stream: dictionaries with NULL or repeated values, which pandas refuses.
    Dictionaries,
    /// JSON in a cell: keys that are not strings.
    KeyTypes,
    /// JSON: also repeated keys, whose values are joined by commas.
    Keys,
    /// Parquet: repeated keys, and structs without fields, which become NULL.
    KeysAndStructs,
    /// Feather: also dictionaries, which cannot change within a file and are decoded.
    All,
}

impl Limits {
    pub(super) fn apply(self, batch: &RecordBatch) -> Result<RecordBatch, ArrowError> {
        let schema = batch.schema();
        let columns =
            schema.fields().iter().zip(batch.columns()).map(|(field, column)| self.column(field, column));
        let (fields, columns): (Vec<_>, Vec<_>) = columns.collect::<Result<_, _>>()?;
        let schema = Schema::new_with_metadata(fields, schema.metadata().clone());
        let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
        RecordBatch::try_new_with_options(Arc::new(schema), columns, &options)
    }

    const fn is_json(self) -> bool {
        matches!(self, Self::KeyTypes | Self::Keys)
    }

    fn column(self, field: &FieldRef, column: &ArrayRef) -> Result<(FieldRef, ArrayRef), ArrowError> {
        let mut is_nullable = field.is_nullable();
        let column: ArrayRef = match column.data_type() {
            DataType::Struct(fields)
                if fields.is_empty() && matches!(self, Self::KeysAndStructs | Self::All) =>
            {
                is_nullable = true;
                Arc::new(StringArray::new_null(column.len()))
            }
            DataType::Struct(fields) if !fields.is_empty() => Arc::new(self.fields(column.as_struct())?),
            DataType::Dictionary(_, values) if self == Self::All => arrow::compute::cast(column, values)?,
            DataType::Dictionary(..) if self == Self::Dictionaries => distinct_values(column)?,
            DataType::List(item) => {
                let lists = column.as_list::<i32>();
                let (item, values) = self.column(item, lists.values())?;
                Arc::new(ListArray::try_new(item, lists.offsets().clone(), values, lists.nulls().cloned())?)
            }
            DataType::Map(entry, is_sorted) => {
                let maps = column.as_map();
                let joined =
                    if matches!(self, Self::KeyTypes | Self::Dictionaries) { None } else { joined(maps)? };
                let (offsets, entries) =
                    joined.unwrap_or_else(|| (maps.offsets().clone(), maps.entries().clone()));
                let entries =
                    self.fields(&if self.is_json() { with_string_keys(entries)? } else { entries })?;
                let entry = Arc::new(entry.as_ref().clone().with_data_type(entries.data_type().clone()));
                Arc::new(MapArray::try_new(entry, offsets, entries, maps.nulls().cloned(), *is_sorted)?)
            }
            _ => return Ok((Arc::clone(field), Arc::clone(column))),
        };
        let field =
            field.as_ref().clone().with_data_type(column.data_type().clone()).with_nullable(is_nullable);
        Ok((Arc::new(field), column))
    }

    fn fields(self, structs: &StructArray) -> Result<StructArray, ArrowError> {
        let columns =
            structs.fields().iter().zip(structs.columns()).map(|(field, column)| self.column(field, column));
        let (fields, columns): (Vec<_>, Vec<_>) = columns.collect::<Result<_, _>>()?;
        StructArray::try_new(fields.into(), columns, structs.nulls().cloned())
    }
}

/// Returns the same rows and types, with each value once in its dictionary, and NULL in none.
///
/// # Errors
///
/// If a key has no value.
pub fn with_distinct_dictionaries(batch: &RecordBatch) -> Result<RecordBatch, ArrowError> {
    Limits::Dictionaries.apply(batch)
}

fn distinct_values(column: &ArrayRef) -> Result<ArrayRef, ArrowError> {
    let old = column.as_any_dictionary();
    match arrow::compute::cast(old.values(), column.data_type()) {
        Ok(new) if new.as_any_dictionary().values().len() < old.values().len() => {
            arrow::compute::take(&new, old.keys(), None)
        }
        // Arrow encodes no nested values.
        _ => Ok(Arc::clone(column)),
    }
}

fn with_string_keys(entries: StructArray) -> Result<StructArray, ArrowError> {
    let (fields, mut columns, nulls) = entries.into_parts();
    let mut fields = fields.to_vec();
    if let Some((field, keys)) =
        fields.first_mut().zip(columns.first_mut()).filter(|(field, _)| !field.data_type().is_string())
    {
        *keys = arrow::compute::cast(keys, &DataType::Utf8)?;
        Arc::make_mut(field).set_data_type(DataType::Utf8);
    }
    StructArray::try_new(fields.into(), columns, nulls)
}

/// Joins the values of each key of maps of strings; `None` for other maps.
fn joined(maps: &MapArray) -> Result<Option<(OffsetBuffer<i32>, StructArray)>, ArrowError> {
    let Some((keys, values)) = maps.keys().as_string_opt::<i32>().zip(maps.values().as_string_opt::<i32>())
    else {
        return Ok(None);
    };
    let (mut new_keys, mut new_values) = (StringBuilder::new(), StringBuilder::new());
    let (mut lengths, mut row) = (Vec::with_capacity(maps.len()), Vec::new());
    for (start, end) in maps.offsets().iter().zip(maps.offsets().iter().skip(1)) {
        row.clear();
        for entry in *start as usize..*end as usize {
            let (key, value) = (keys.value(entry), values.is_valid(entry).then(|| values.value(entry)));
            match row.iter_mut().find(|(known, _)| *known == key) {
                Some((_, all)) => {
                    *all = [Option::take(all), value.map(Cow::from)]
                        .into_iter()
                        .flatten()
                        .reduce(|a, b| format!("{a},{b}").into())
                }
                None => row.push((key, value.map(Cow::from))),
            }
        }
        for (key, value) in &row {
            new_keys.append_value(key);
            new_values.append_option(value.as_ref());
        }
        lengths.push(row.len());
    }
    let columns: Vec<ArrayRef> = vec![Arc::new(new_keys.finish()), Arc::new(new_values.finish())];
    let entries = StructArray::try_new(maps.entries().fields().clone(), columns, None)?;
    Ok(Some((OffsetBuffer::from_lengths(lengths), entries)))
}
