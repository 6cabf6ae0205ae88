//! JSON lines: an object for each row, whose names become columns in the order in which they come.
//!
//! All of a file is read before the types of its columns are known. Strings stay strings, whatever they look like.

use std::{
    cell::Cell,
    io::{self, BufReader, Read},
    sync::Arc,
};

use arrow_json::ReaderBuilder;
use arrow_schema::{ArrowError, DataType, Field, Schema, SchemaRef};
use serde::{
    Deserialize, Deserializer,
    de::{Error, MapAccess, SeqAccess, Visitor},
};

use crate::{
    FormatError, OpenOptions, Source, batches::Batches, byte_stream::ByteStream, detect::detect,
    source::Input,
};

/// The type of some values.
#[derive(Clone, Debug, PartialEq)]
enum Kind {
    Null,
    Boolean,
    Integer,
    Float,
    Text,
    List(Box<Kind>),
    Object(Object),
}

/// The names of an object with the types of their values.
#[derive(Clone, Debug, Default, PartialEq)]
struct Object(Vec<(String, Kind)>);

impl Kind {
    /// Adds the type of another value; fails with a reason if no type holds both.
    fn add(&mut self, other: Self) -> Result<(), String> {
        match (&mut *self, other) {
            (_, Self::Null) => {}
            (Self::Null, other) => *self = other,
            (Self::List(item), Self::List(other)) => item.add(*other)?,
            (Self::Object(object), Self::Object(other)) => {
                for (index, (name, kind)) in other.0.into_iter().enumerate() {
                    object.add(index, name, kind)?;
                }
            }
            (Self::List(_) | Self::Object(_), _) | (_, Self::List(_) | Self::Object(_)) => {
                return Err("it has lists or objects in some rows, and other values in others".to_owned());
            }
            (Self::Integer, Self::Float) => *self = Self::Float,
            (Self::Float, Self::Integer) => {}
            (known, other) if *known == other => {}
            _ => *self = Self::Text,
        }
        Ok(())
    }

    fn data_type(&self) -> DataType {
        match self {
            Self::Null | Self::Text => DataType::Utf8,
            Self::Boolean => DataType::Boolean,
            Self::Integer => DataType::Int64,
            Self::Float => DataType::Float64,
            Self::List(item) => DataType::List(Arc::new(Field::new_list_field(item.data_type(), true))),
            Self::Object(object) => DataType::Struct(object.fields().into()),
        }
    }
}

impl Object {
    /// Adds a value; objects of a file mostly have each name at the same index.
    fn add(&mut self, index: usize, name: String, kind: Kind) -> Result<(), String> {
        let is_there = self.0.get(index).is_some_and(|(known, _)| *known == name);
        let index = if is_there { Some(index) } else { self.0.iter().position(|(known, _)| *known == name) };
        match index.and_then(|index| self.0.get_mut(index)) {
            Some((_, known)) => known.add(kind).map_err(|reason| format!("`{name}`: {reason}")),
            None => {
                self.0.push((name, kind));
                Ok(())
            }
        }
    }

    fn fields(&self) -> Vec<Field> {
        self.0.iter().map(|(name, kind)| Field::new(name, kind.data_type(), true)).collect()
    }
}

impl<'de> Deserialize<'de> for Kind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Values)
    }
}

impl<'de> Deserialize<'de> for Object {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match Kind::deserialize(deserializer)? {
            Kind::Object(object) => Ok(object),
            _ => Err(D::Error::custom("a row is not an object")),
        }
    }
}

/// Tells the types of values without keeping them.
struct Values;

impl<'de> Visitor<'de> for Values {
    type Value = Kind;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a value of JSON")
    }

    fn visit_unit<E>(self) -> Result<Kind, E> {
        Ok(Kind::Null)
    }

    fn visit_bool<E>(self, _: bool) -> Result<Kind, E> {
        Ok(Kind::Boolean)
    }

    fn visit_i64<E>(self, _: i64) -> Result<Kind, E> {
        Ok(Kind::Integer)
    }

    fn visit_u64<E>(self, value: u64) -> Result<Kind, E> {
        // A larger number would lose digits in any other type.
        Ok(if i64::try_from(value).is_ok() { Kind::Integer } else { Kind::Text })
    }

    fn visit_f64<E>(self, _: f64) -> Result<Kind, E> {
        Ok(Kind::Float)
    }

    fn visit_str<E>(self, _: &str) -> Result<Kind, E> {
        Ok(Kind::Text)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Kind, A::Error> {
        let mut item = Kind::Null;
        while let Some(next) = items.next_element()? {
            item.add(next).map_err(A::Error::custom)?;
        }
        Ok(Kind::List(Box::new(item)))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Kind, A::Error> {
        let mut object = Object::default();
        while let Some((name, kind)) = entries.next_entry::<String, Kind>()? {
            object.add(object.0.len(), name, kind).map_err(A::Error::custom)?;
        }
        Ok(Kind::Object(object))
    }
}

/// The longest row; it is held in memory several times.
const ROW_BYTES_MAX: usize = 64 << 20;

/// The inflated text of a file, as a reader.
struct Text(ByteStream);

/// A reader that fails when a row grows too long; `bytes` counts from the end of the last row.
struct Limited<'a> {
    text: Text,
    bytes: &'a Cell<usize>,
}

impl Read for Limited<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.bytes.get() > ROW_BYTES_MAX {
            return Err(io::Error::other(format!("a row is limited to {} MiB", ROW_BYTES_MAX >> 20)));
        }
        self.text.read(buffer).inspect(|read| self.bytes.update(|bytes| bytes + read))
    }
}

impl Read for Text {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(|error| io::Error::other(error.without_file()))
    }
}

fn open(source: Source, options: &OpenOptions) -> Result<BufReader<Text>, FormatError> {
    let mut input = Input::open(source)?;
    let (compression, _) = detect(&mut input)?;
    Ok(BufReader::with_capacity(1 << 16, Text(ByteStream::new(input, compression, options.threads)?)))
}

fn damaged(file: &Arc<str>, error: impl ToString) -> FormatError {
    FormatError::Container { file: Arc::clone(file), place: "JSON", offset: None, reason: error.to_string() }
}

/// Reads a file to its end for its name and the columns of its rows.
pub(crate) fn columns(source: Source, options: &OpenOptions) -> Result<(Arc<str>, SchemaRef), FormatError> {
    let text = open(source, options)?;
    let file = Arc::clone(text.get_ref().0.file());
    let (mut rows, bytes) = (Object::default(), Cell::new(0));
    let text = BufReader::with_capacity(1 << 16, Limited { text: text.into_inner(), bytes: &bytes });
    for (number, row) in (1_u64..).zip(serde_json::Deserializer::from_reader(text).into_iter::<Object>()) {
        bytes.set(0);
        for (index, (name, kind)) in row.map_err(|error| damaged(&file, error))?.0.into_iter().enumerate() {
            rows.add(index, name, kind)
                .map_err(|reason| damaged(&file, format!("row {number}: {reason}")))?;
        }
    }
    Ok((file, Arc::new(Schema::new(rows.fields()))))
}

/// Reads the rows of a file whose columns are known.
pub(crate) fn rows(
    source: Source,
    options: &OpenOptions,
    schema: &SchemaRef,
) -> Result<Batches, FormatError> {
    let text = open(source, options)?;
    let file = Arc::clone(text.get_ref().0.file());
    // Numbers and truth values in a column of strings become strings.
    let reader = ReaderBuilder::new(Arc::clone(schema)).with_coerce_primitive(true).build(text);
    let reader = reader.map_err(|error| damaged(&file, error))?;
    Ok(Box::new(reader.map(|batch| batch.map_err(|error| ArrowError::JsonError(error.to_string())))))
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;
    use crate::BatchReader;

    fn source(text: &str) -> Source {
        Source::Reader { name: "x".into(), reader: Box::new(Cursor::new(text.as_bytes().to_vec())) }
    }

    #[test]
    fn an_endless_row_is_refused() {
        let reader = Box::new(b"{\"a\": \"".chain(io::repeat(b'x')));
        let error =
            columns(Source::Reader { name: "x".into(), reader }, &OpenOptions::default()).unwrap_err();
        assert!(error.to_string().starts_with("x: JSON: a row is limited to 64 MiB"), "{error}");
    }

    /// Reads a file; returns its columns and its rows, written as JSON again.
    fn read(text: &str) -> Result<(String, String), String> {
        let options = OpenOptions::default();
        let opened = BatchReader::of_json(|_| source(text), &options, None);
        let mut reader = opened.map_err(|error| error.to_string())?;
        let columns =
            reader.schema().fields().iter().map(|field| format!("{} {}", field.name(), field.data_type()));
        let columns = columns.collect::<Vec<_>>().join(", ");
        let mut writer = arrow_json::LineDelimitedWriter::new(Vec::new());
        while let Some(batch) = reader.next_batch().map_err(|error| error.to_string())? {
            writer.write(&batch).unwrap();
        }
        Ok((columns, String::from_utf8(writer.into_inner()).unwrap()))
    }

    #[test]
    fn values_keep_their_types() {
        let (columns, rows) = read(
            "{\"b\":\"007\",\"a\":1}\n{\"a\":2.5,\"c\":[1,null],\"d\":{\"x\":true}}\n\n\
             {\"b\":1,\"e\":18446744073709551615,\"d\":{\"y\":\"z\"}}",
        )
        .unwrap();
        assert_eq!(
            columns,
            "b Utf8, a Float64, c List(Int64), d Struct(\"x\": Boolean, \"y\": Utf8), e Utf8"
        );
        let expected = "{\"b\":\"007\",\"a\":1.0}\n{\"a\":2.5,\"c\":[1,null],\"d\":{\"x\":true}}\n\
            {\"b\":\"1\",\"d\":{\"y\":\"z\"},\"e\":\"18446744073709551615\"}\n";
        assert_eq!(rows, expected);
    }

    #[test]
    fn what_is_no_row_is_an_error() {
        for (text, expected) in [
            ("{\"a\":1}\n{\"a\":", "x: JSON: EOF while parsing a value at line 2 column 5"),
            ("{\"a\":1}\n[1]", "x: JSON: a row is not an object"),
            (
                "{\"a\":1}\n{\"a\":[1]}",
                "x: JSON: row 2: `a`: it has lists or objects in some rows, and other values in others",
            ),
        ] {
            assert_eq!(read(text).unwrap_err(), expected);
        }
    }
}
