//! Columns of a Parquet file with few distinct strings. The library copies each of these with a call of its own, so
//! they are read as dictionaries and expanded here.

use std::sync::Arc;

use arrow_array::{
    Array as _, ArrayRef, DictionaryArray, RecordBatch, RecordBatchOptions, StringArray, cast::AsArray as _,
    types::Int32Type,
};
use arrow_buffer::OffsetBuffer;
use arrow_schema::{ArrowError, DataType, Field, Schema, SchemaRef};
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions};

/// The rows that are compared with each other at once.
const RUN: usize = 128;

/// Returns the footer with which to read such columns of a row group as dictionaries; `None` if it has none.
pub(super) fn as_dictionaries(
    footer: &ArrowReaderMetadata,
    group: usize,
    is_read: impl Fn(usize) -> bool,
) -> Option<ArrowReaderMetadata> {
    let (mut fields, mut has_any) = (footer.schema().fields().to_vec(), false);
    for (leaf, chunk) in footer.metadata().row_group(group).columns().iter().enumerate() {
        // A value outside of the dictionary takes four bytes for its length alone.
        let is_coded = chunk.uncompressed_size() / 3 < chunk.num_values();
        let field = fields.get_mut(footer.parquet_schema().get_column_root_idx(leaf))?;
        if is_read(leaf) && is_coded && *field.data_type() == DataType::Utf8 {
            let coded = DataType::Dictionary(DataType::Int32.into(), DataType::Utf8.into());
            (*field, has_any) = (Arc::new(Field::clone(field).with_data_type(coded)), true);
        }
    }
    let options = has_any.then(|| ArrowReaderOptions::new().with_schema(Arc::new(Schema::new(fields))))?;
    ArrowReaderMetadata::try_new(Arc::clone(footer.metadata()), options).ok()
}

/// Returns a batch with the strings that its `schema` asks for in place of dictionaries.
pub(super) fn expanded(batch: &RecordBatch, schema: &SchemaRef) -> Result<RecordBatch, ArrowError> {
    let columns = batch.columns().iter().zip(schema.fields()).map(|(column, field)| {
        match column.as_dictionary_opt().filter(|_| *field.data_type() == DataType::Utf8) {
            Some(coded) => Ok(Arc::new(strings(coded)?) as ArrayRef),
            None => Ok(Arc::clone(column)),
        }
    });
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    RecordBatch::try_new_with_options(
        Arc::clone(schema),
        columns.collect::<Result<_, ArrowError>>()?,
        &options,
    )
}

fn strings(coded: &DictionaryArray<Int32Type>) -> Result<StringArray, ArrowError> {
    let (values, nulls) = (coded.values().as_string::<i32>(), coded.logical_nulls());
    let (offsets, nulls) = (values.value_offsets(), nulls.filter(|nulls| nulls.null_count() > 0));
    let range = |key: i32| match offsets.get(key as u32 as usize..) {
        Some(&[start, end, ..]) => start as usize..end as usize,
        _ => 0..0,
    };
    // `append_range` is fast only for strings that more bytes follow.
    let padded = (values.value_data().len() < 4096).then(|| [values.value_data(), &[0; 32]].concat());
    let data = padded.as_deref().unwrap_or(values.value_data());
    let (mut bytes, mut ends) = (Vec::new(), Vec::with_capacity(coded.len() + 1));
    ends.push(0);
    for (keys, first) in coded.keys().values().chunks(RUN).zip((0..).step_by(RUN)) {
        let start = bytes.len();
        match *keys {
            [key, ..] if nulls.is_none() && keys.iter().fold(true, |all, own| all & (*own == key)) => {
                genomdb_kernels::append_range(data, range(key), &mut bytes);
                let length = bytes.len() - start;
                let end = start + keys.len() * length;
                while bytes.len() < end {
                    bytes.extend_from_within(start..bytes.len().min(start + end - bytes.len()));
                }
                // Sums of 32 bits become vector instructions. An overflow is refused below.
                let mut last = start as i32;
                ends.extend(keys.iter().map(|_| {
                    last = last.wrapping_add(length as i32);
                    last
                }));
            }
            _ => ends.extend(keys.iter().zip(first..).map(|(key, row)| {
                if nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row)) {
                    genomdb_kernels::append_range(data, range(*key), &mut bytes);
                }
                bytes.len() as i32
            })),
        }
        if bytes.len() > i32::MAX as usize {
            return Err(ArrowError::OffsetOverflowError(bytes.len()));
        } else if first == 0 {
            bytes.reserve((bytes.len() * coded.len().div_ceil(RUN * 7 / 8)).min(super::BATCH_BYTES));
        }
    }
    StringArray::try_new(OffsetBuffer::new(ends.into()), bytes.into(), nulls)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_dictionary_becomes_its_strings(
            runs in prop::collection::vec((prop::option::weighted(0.9, 0..4_usize), 1..400_usize), 0..8),
        ) {
            let text = |key: &Option<usize>| Some(["", "chr1", "é", "a name of more than thirty-two bytes"][(*key)?]);
            let cells = || runs.iter().flat_map(|(key, length)| std::iter::repeat_n(text(key), *length));
            prop_assert_eq!(strings(&cells().collect()).unwrap(), StringArray::from_iter(cells()));
        }
    }
}
