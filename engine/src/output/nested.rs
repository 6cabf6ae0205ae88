//! Lists and structs as JSON text, for formats whose cells are text.

use std::sync::Arc;

use arrow::array::Array as _;
use arrow::{
    array::{ArrayRef, RecordBatch, StringBuilder},
    datatypes::{DataType, Field, Schema, SchemaRef},
    error::ArrowError,
    json::{LineDelimitedWriter, WriterBuilder, writer::LineDelimited},
};
use arrow::{
    array::{AsArray as _, BinaryBuilder, ListArray, StringArray},
    datatypes::{ArrowPrimitiveType, Int8Type, Int64Type},
};

use super::portable::Limits;

/// Tells whether values of a type are lists or structs, which a text cell holds as JSON.
pub(super) fn is_nested(data_type: &DataType) -> bool {
    data_type.is_nested() && !matches!(data_type, DataType::Dictionary(_, _))
}

/// Returns the schema with text in the place of nested columns.
pub(super) fn flat_schema(schema: &Schema) -> SchemaRef {
    let fields = schema.fields().iter().map(|field| {
        if is_nested(field.data_type()) {
            Arc::new(Field::new(field.name(), DataType::Utf8, field.is_nullable()))
        } else {
            field.clone()
        }
    });
    Arc::new(Schema::new(fields.collect::<Vec<_>>()))
}

/// Returns the batch with JSON text in the place of nested columns; a missing value stays missing.
pub(super) fn flatten(batch: &RecordBatch, schema: &SchemaRef) -> Result<RecordBatch, ArrowError> {
    let columns = batch
        .columns()
        .iter()
        .map(|column| if is_nested(column.data_type()) { json_text(column) } else { Ok(column.clone()) });
    RecordBatch::try_new(schema.clone(), columns.collect::<Result<_, _>>()?)
}

/// As [`json_text`], for dosages, depths and likelihoods, of which results have the most.
fn integer_lists<T: ArrowPrimitiveType<Native: Into<i64>>>(
    lists: &ListArray,
) -> Result<ArrayRef, ArrowError> {
    let (numbers, mut text, mut texts) =
        (lists.values().as_primitive::<T>(), Vec::new(), BinaryBuilder::new());
    for (row, &[start, end]) in lists.offsets().array_windows().enumerate() {
        text.clear();
        text.push(b'[');
        let (start, end) = (start as usize, end as usize);
        let digits = numbers
            .values()
            .get(start..end)
            .filter(|own| {
                numbers.nulls().is_none_or(|nulls| nulls.slice(start, own.len()).null_count() == 0)
                    && own.iter().fold(true, |all, &number| all & (0..10).contains(&number.into()))
            })
            .unwrap_or_default();
        text.extend(digits.iter().flat_map(|&digit| [b'0' + digit.into() as u8, b',']));
        for index in start + digits.len()..end {
            if numbers.is_valid(index) {
                genomdb_genome::put_integer(numbers.value(index).into(), &mut text)
            } else {
                text.extend_from_slice(b"null")
            }
            text.push(b',');
        }
        text.pop_if(|last| *last == b',');
        text.push(b']');
        texts.append_option(lists.is_valid(row).then_some(&text));
    }
    Ok(Arc::new(StringArray::try_from_binary(texts.finish())?))
}

/// Writes each value of a nested column as JSON; NULL fields of a struct are left out.
fn json_text(column: &ArrayRef) -> Result<ArrayRef, ArrowError> {
    const NAME: &str = "v";
    if let Some(lists) = column.as_list_opt() {
        match lists.value_type() {
            DataType::Int8 => return integer_lists::<Int8Type>(lists),
            DataType::Int64 => return integer_lists::<Int64Type>(lists),
            _ => {}
        }
    }
    let field = Field::new(NAME, column.data_type().clone(), true);
    let batch = RecordBatch::try_new(Arc::new(Schema::new(vec![field])), vec![column.clone()])?;
    let mut lines = Vec::new();
    let mut writer: LineDelimitedWriter<_> = WriterBuilder::new().build::<_, LineDelimited>(&mut lines);
    writer.write(&Limits::KeyTypes.apply(&batch)?)?;
    writer.finish()?;
    let mut texts = StringBuilder::with_capacity(column.len(), lines.len());
    for (row, line) in String::from_utf8_lossy(&lines).lines().enumerate() {
        let value = line.strip_prefix("{\"v\":").and_then(|line| line.strip_suffix('}'));
        texts.append_option(value.filter(|_| column.is_valid(row)));
    }
    Ok(Arc::new(texts.finish()))
}
