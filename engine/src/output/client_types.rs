//! Common types instead of those that some clients cannot read, such as dictionaries and views.

use std::sync::Arc;

use arrow::{
    array::{RecordBatch, RecordBatchOptions},
    compute::{CastOptions, cast_with_options},
    datatypes::{DataType, Field, FieldRef, Schema, SchemaRef},
    error::ArrowError,
};

/// The types that a client can read.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientTypes {
    /// Whether unsigned integers become wider, signed ones.
    pub signed: bool,
}

impl ClientTypes {
    /// Plain values instead of dictionaries and views.
    pub const PLAIN: Self = Self { signed: false };

    /// Returns the schema that the client sees of a result.
    pub fn schema(self, schema: &Schema) -> SchemaRef {
        let fields = Vec::from_iter(schema.fields().iter().map(|own| self.field(own)));
        Arc::new(Schema::new_with_metadata(fields, schema.metadata().clone()))
    }

    fn field(self, field: &FieldRef) -> FieldRef {
        let wanted = self.data_type(field.data_type());
        if wanted == *field.data_type() {
            return Arc::clone(field);
        }
        let plain = Field::new(field.name(), wanted, field.is_nullable());
        Arc::new(plain.with_metadata(field.metadata().clone()))
    }

    fn data_type(self, data_type: &DataType) -> DataType {
        match data_type {
            DataType::UInt8 if self.signed => DataType::Int16,
            DataType::UInt16 if self.signed => DataType::Int32,
            DataType::UInt32 | DataType::UInt64 if self.signed => DataType::Int64,
            DataType::Dictionary(_, values) => self.data_type(values),
            DataType::RunEndEncoded(_, values) => self.data_type(values.data_type()),
            DataType::Utf8View => DataType::Utf8,
            DataType::BinaryView => DataType::Binary,
            DataType::Decimal32(precision, scale) | DataType::Decimal64(precision, scale) => {
                DataType::Decimal128(*precision, *scale)
            }
            DataType::List(item) | DataType::ListView(item) => DataType::List(self.field(item)),
            DataType::LargeList(item) | DataType::LargeListView(item) => {
                DataType::LargeList(self.field(item))
            }
            DataType::FixedSizeList(item, size) => DataType::FixedSizeList(self.field(item), *size),
            DataType::Struct(fields) => DataType::Struct(fields.iter().map(|own| self.field(own)).collect()),
            DataType::Map(entries, sorted) => DataType::Map(self.field(entries), *sorted),
            other => other.clone(),
        }
    }

    /// Gives a batch the schema that clients see; columns of the right type are not copied.
    pub fn convert(schema: &SchemaRef, batch: &RecordBatch) -> Result<RecordBatch, ArrowError> {
        let options = CastOptions { safe: false, ..CastOptions::default() };
        let columns = batch.columns().iter().zip(schema.fields()).map(|(column, field)| {
            match column.data_type() == field.data_type() {
                true => Ok(Arc::clone(column)),
                false => cast_with_options(column, field.data_type(), &options),
            }
        });
        let columns = columns.collect::<Result<Vec<_>, _>>()?;
        let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
        RecordBatch::try_new_with_options(Arc::clone(schema), columns, &options)
    }
}

#[cfg(test)]
mod tests {
    use arrow::array::{
        Array as _, AsArray as _, DictionaryArray, StringArray, StringViewArray, StructArray,
    };
    use arrow::datatypes::{Fields, Int32Type};

    use super::*;

    #[test]
    fn what_some_clients_cannot_read_is_made_plain_at_every_depth() {
        let words: DictionaryArray<Int32Type> = ["a", "b", "a"].into_iter().collect();
        let views = StringViewArray::from(vec![Some("x"), None, Some("z")]);
        let inner = Field::new("word", words.data_type().clone(), false).with_metadata([("unit", "bp")]);
        let fields = Fields::from(vec![inner]);
        let nested = StructArray::new(fields.clone(), vec![Arc::new(words.clone())], None);
        let schema = Schema::new(vec![
            Field::new("word", words.data_type().clone(), false),
            Field::new("view", DataType::Utf8View, true),
            Field::new("nested", DataType::Struct(fields), false),
        ]);
        let columns: Vec<arrow::array::ArrayRef> = vec![Arc::new(words), Arc::new(views), Arc::new(nested)];
        let batch = RecordBatch::try_new(Arc::new(schema.clone()), columns).unwrap();
        let plain = ClientTypes::convert(&ClientTypes::PLAIN.schema(&schema), &batch).unwrap();
        assert_eq!(plain.column(0).as_string::<i32>(), &StringArray::from(vec!["a", "b", "a"]));
        assert_eq!(plain.column(1).as_string::<i32>(), &StringArray::from(vec![Some("x"), None, Some("z")]));
        let inner = plain.column(2).as_struct();
        assert_eq!(inner.column(0).as_string::<i32>().value(1), "b");
        assert_eq!(inner.fields()[0].metadata().get("unit").unwrap(), "bp");
    }
}
