//! JSON: an array of objects, or an object a line.

use std::{fmt::Display, io::Write};

use arrow::{
    array::{Array, ArrayAccessor, AsArray as _, PrimitiveArray, RecordBatch},
    datatypes::{ArrowPrimitiveType, DataType, FieldRef, Int64Type, SchemaRef, UInt64Type},
    error::ArrowError,
    json::{
        Writer, WriterBuilder,
        writer::{Encoder, EncoderFactory, EncoderOptions, JsonFormat, NullableEncoder},
    },
};

use super::{OutputError, ResultWriter, distinct, portable::Limits, renamed};

/// Writes rows as objects; a missing value is `null`.
pub(super) struct JsonWriter<W: Write, F: JsonFormat> {
    schema: SchemaRef,
    writer: Writer<W, F>,
}

impl<W: Write, F: JsonFormat> JsonWriter<W, F> {
    pub(super) fn new(schema: &SchemaRef, output: W, integers: Integers) -> Self {
        let builder = WriterBuilder::new().with_explicit_nulls(true);
        let writer = builder.with_encoder_factory(std::sync::Arc::new(Encoders(integers))).build(output);
        Self { schema: distinct(schema), writer }
    }
}

impl<W: Write + Send, F: JsonFormat + Send> ResultWriter for JsonWriter<W, F> {
    fn write(&mut self, batch: &RecordBatch) -> Result<(), OutputError> {
        Ok(self.writer.write(&Limits::Keys.apply(&renamed(batch, &self.schema)?)?)?)
    }

    fn finish(mut self: Box<Self>) -> Result<(), OutputError> {
        self.writer.finish()?;
        Ok(self.writer.get_mut().flush()?)
    }
}

/// The form of integers of 64 bits. Many programs read a number as a double, which holds 53.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Integers {
    Numbers,
    Strings,
}

/// Encoders for strings, as most of a read is bases and qualities, which arrow's own encoder looks at byte by
/// byte; and for integers, if they are to be strings.
#[derive(Debug)]
struct Encoders(Integers);

impl EncoderFactory for Encoders {
    fn make_default_encoder<'a>(
        &self,
        _: &'a FieldRef,
        array: &'a dyn Array,
        _: &'a EncoderOptions,
    ) -> Result<Option<NullableEncoder<'a>>, ArrowError> {
        let encoder: Box<dyn Encoder + 'a> = match array.data_type() {
            DataType::Utf8 => Box::new(TextEncoder(array.as_string::<i32>())),
            DataType::LargeUtf8 => Box::new(TextEncoder(array.as_string::<i64>())),
            DataType::Utf8View => Box::new(TextEncoder(array.as_string_view())),
            DataType::Int64 if self.0 == Integers::Strings => {
                Box::new(IntegerEncoder(array.as_primitive::<Int64Type>()))
            }
            DataType::UInt64 if self.0 == Integers::Strings => {
                Box::new(IntegerEncoder(array.as_primitive::<UInt64Type>()))
            }
            _ => return Ok(None),
        };
        Ok(Some(NullableEncoder::new(encoder, array.nulls().cloned())))
    }
}

/// Writes integers as strings.
struct IntegerEncoder<'a, T: ArrowPrimitiveType>(&'a PrimitiveArray<T>);

impl<T: ArrowPrimitiveType<Native: Display>> Encoder for IntegerEncoder<'_, T> {
    fn encode(&mut self, row: usize, out: &mut Vec<u8>) {
        // Writing into memory cannot fail.
        let _written = write!(out, "\"{}\"", self.0.value(row));
    }
}

struct TextEncoder<A>(A);

impl<'a, A: ArrayAccessor<Item = &'a str>> Encoder for TextEncoder<A> {
    fn encode(&mut self, row: usize, out: &mut Vec<u8>) {
        let text = self.0.value(row);
        // The loop has no early end, so that many bytes are looked at in one instruction.
        let is_special = |byte: u8| (byte < b' ') | (byte == b'"') | (byte == b'\\');
        if text.bytes().fold(false, |found, byte| found | is_special(byte)) {
            // Writing a text into memory cannot fail.
            let _written = serde_json::to_writer(out, text);
            return;
        }
        out.reserve(text.len() + 2);
        out.push(b'"');
        out.extend_from_slice(text.as_bytes());
        out.push(b'"');
    }
}
