//! Tags as Arrow arrays: each record's list of tags shows which of a key's columns holds its value.

use std::{collections::HashMap, sync::Arc};

use arrow_array::{
    ArrayRef, DictionaryArray, Float32Array, Int64Array, ListArray, StringArray, builder::Int32Builder,
    new_null_array, types::Int32Type,
};
use arrow_schema::{DataType, Field as ArrowField};
use genomdb_genome::{
    alignment::tag::{self, TagKey, TagType, value_width},
    schema::alignment::{TagField, TagShape},
};

use super::{
    BlockReader, Column, RowRanges, TagColumn,
    decode::{StringsBuilder, arrow_offsets, nulls, strings},
    reader::{get_or_try, offsets},
    tags::{LIST_LENGTH_MAX, number},
};
use crate::{
    LayoutError,
    cursor::Cursor,
    page::{Encoding, integers, strings::StringRows},
};

/// The list of tags of each row.
#[derive(Debug)]
pub(super) struct TagLists {
    pub(super) columns: Vec<TagColumn>,
    pub(super) lists: Vec<Vec<u16>>,
    /// The list of each row; the number of lists for a row whose tags are raw.
    pub(super) rows: Vec<u32>,
}

/// The values of a tag column, in the order of the rows that have one.
#[derive(Debug)]
pub(super) enum TagValues {
    Numbers(Vec<i64>),
    Strings(StringRows),
    Arrays { offsets: Vec<u64>, elements: Vec<i64> },
}

/// One value of a tag.
#[derive(Clone, Copy, Debug)]
pub(super) enum TagValue<'a> {
    /// `A`, an integer, or the bits of a float.
    Number(i64),
    /// `Z` or `H`.
    Text(&'a [u8]),
    /// `B`: integers, or the bits of floats.
    Array(&'a [i64]),
}

impl TagLists {
    fn decode(cursor: &mut Cursor<'_>, rows: usize) -> Result<Self, LayoutError> {
        let count = cursor.count(5)?;
        let columns: Vec<TagColumn> = (0..count).map(|_| tag_column(cursor)).collect::<Result<_, _>>()?;
        let count = cursor.count(1)?;
        let mut lists = Vec::with_capacity(count);
        for _ in 0..count {
            let length = cursor.count(1)?;
            if length > LIST_LENGTH_MAX {
                return Err(cursor.corrupt("a list of tags is too long"));
            }
            let list: Vec<u16> = (0..length).map(|_| cursor.number(u16::MAX)).collect::<Result<_, _>>()?;
            if list.iter().any(|&column| usize::from(column) >= columns.len()) {
                return Err(cursor.corrupt("a list names no tag"));
            }
            lists.push(list);
        }
        let rows: Vec<u32> = integers::decode(cursor, rows)?;
        if rows.iter().any(|&list| list as usize > lists.len()) {
            return Err(cursor.corrupt("a row names no list of tags"));
        }
        Ok(Self { columns, lists, rows })
    }

    /// Returns the list of a row; `None` for a row whose tags are raw.
    #[inline]
    pub(super) fn list(&self, row: usize) -> Option<&[u16]> {
        self.rows.get(row).and_then(|&list| self.lists.get(list as usize)).map(Vec::as_slice)
    }
}

pub(crate) fn tag_column(cursor: &mut Cursor<'_>) -> Result<TagColumn, LayoutError> {
    let [a, b, kind, element, occurrence] = cursor.array()?;
    let kind = match (kind, element) {
        (b'B', element) if element != b'A' && value_width(element).is_some() => TagType::Array(element),
        (b'Z' | b'H', 0) => TagType::Single(kind),
        (kind, 0) if value_width(kind).is_some() => TagType::Single(kind),
        _ => return Err(cursor.corrupt("a type of a tag is unknown")),
    };
    Ok(TagColumn { key: TagKey([a, b]), kind, occurrence })
}

impl TagValues {
    #[inline]
    pub(super) fn get(&self, index: usize) -> Option<TagValue<'_>> {
        match self {
            Self::Numbers(numbers) => numbers.get(index).copied().map(TagValue::Number),
            Self::Strings(strings) => (index < strings.rows()).then(|| TagValue::Text(strings.get(index))),
            Self::Arrays { offsets, elements } => {
                let (&start, &end) = (offsets.get(index)?, offsets.get(index + 1)?);
                elements.get(start as usize..end as usize).map(TagValue::Array)
            }
        }
    }
}

impl BlockReader {
    /// Returns a view of a tag: the first value of its shape in each record.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged, or a value is of a type that the table does not know.
    pub fn tag(&self, field: TagField, rows: &RowRanges) -> Result<ArrayRef, LayoutError> {
        if let Some(numbers) = self.whole_column(field, rows)? {
            return Ok(Arc::new(Int64Array::from(numbers)));
        }
        let fits = |kind| TagShape::of(kind) == field.shape;
        let is_elsewhere = self.entry.directory.tag_columns(field.key).all(|column| !fits(column.kind));
        if field.has_others && is_elsewhere && self.entry.directory.page(Column::RawTags).is_none() {
            return Ok(new_null_array(&field.data_type(), rows.len()));
        }
        let mut sink = Sink::new(field.shape, rows.len());
        let mut misfit = false;
        self.walk_tag(field.key, fits, rows, |value| {
            let shown = value.filter(|(kind, _)| fits(*kind));
            misfit |= value.is_some() && shown.is_none() && !field.has_others;
            sink.push(shown);
        })?;
        if misfit {
            return Err(self.corrupt(
                Column::TagLists,
                format_args!("a tag {} is of a type that the table does not know", field.key),
            ));
        }
        sink.finish(self)
    }

    /// Returns the integers of a tag that each record has once, as `NM` mostly is: no list need be looked at.
    fn whole_column(&self, field: TagField, rows: &RowRanges) -> Result<Option<Vec<i64>>, LayoutError> {
        let mut columns = self.entry.directory.tag_columns(field.key);
        let (Some(column), None) = (columns.next(), columns.next()) else {
            return Ok(None);
        };
        let is_integer = TagShape::of(column.kind) == TagShape::Integer;
        let raw = self.entry.directory.page(Column::RawTags);
        if !is_integer || field.shape != TagShape::Integer || column.occurrence > 0 || raw.is_some() {
            return Ok(None);
        }
        match self.tag_values(column)? {
            // With as many values as rows, each record has one: a second tag of the key would be in another
            // column.
            TagValues::Numbers(numbers) if numbers.len() == rows.total() => Ok(Some(rows.select(numbers))),
            _ => Ok(None),
        }
    }

    /// Returns the text of the `RG` tag, each distinct one once.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn read_group(&self, rows: &RowRanges) -> Result<DictionaryArray<Int32Type>, LayoutError> {
        /// A block has few read groups as a rule; comparing so many is faster than a hash.
        const COMPARED_MAX: usize = 8;
        let (mut names, mut later) = (Vec::<Vec<u8>>::new(), HashMap::new());
        let mut keys = Int32Builder::with_capacity(rows.len());
        let is_text = |kind| TagShape::of(kind) == TagShape::Text;
        self.walk_tag(TagKey(*b"RG"), is_text, rows, |value| {
            let Some((_, TagValue::Text(name))) = value else { return keys.append_null() };
            let known = names.iter().take(COMPARED_MAX).position(|known| known == name);
            let key = known.or_else(|| later.get(name).copied()).unwrap_or_else(|| {
                later.insert(name.to_vec(), names.len());
                names.push(name.to_vec());
                names.len() - 1
            });
            keys.append_value(key as i32);
        })?;
        let names = StringArray::from_iter_values(names.iter().map(|name| String::from_utf8_lossy(name)));
        DictionaryArray::try_new(keys.finish(), Arc::new(names))
            .map_err(|error| self.corrupt(Column::TagLists, error))
    }

    /// Hands over the first tag of a key of each selected row: of a type that `fits`, if there is one.
    fn walk_tag(
        &self,
        key: TagKey,
        fits: impl Fn(TagType) -> bool,
        rows: &RowRanges,
        mut visit: impl FnMut(Option<(TagType, TagValue<'_>)>),
    ) -> Result<(), LayoutError> {
        let lists = self.tag_lists()?;
        let raw = self.raw_tags()?;
        let mut columns = Vec::new();
        for (number, column) in lists.columns.iter().enumerate().filter(|(_, column)| column.key == key) {
            let values = self.tag_values(*column)?;
            columns.push(KeyColumn { number: number as u16, kind: column.kind, values, next: 0 });
        }
        // The key's columns that each list holds, in the order of the list.
        let held: Vec<Vec<usize>> = lists
            .lists
            .iter()
            .map(|list| {
                list.iter()
                    .filter_map(|held| columns.iter().position(|column| column.number == *held))
                    .collect()
            })
            .collect();
        let mut raw_rows = 0..;
        let mut selected = rows.iter().peekable();
        for (row, list) in lists.rows.iter().enumerate() {
            let is_selected = selected.next_if_eq(&row).is_some();
            let Some(held) = held.get(*list as usize) else {
                let bytes = raw.as_ref().zip(raw_rows.next()).map_or(&[][..], |(raw, row)| raw.get(row));
                if is_selected {
                    visit_raw(bytes, key, &fits, &mut visit);
                }
                continue;
            };
            if is_selected {
                let held = || held.iter().filter_map(|&column| columns.get(column));
                let first = held().find(|column| fits(column.kind)).or_else(|| held().next());
                let value =
                    first.map(|column| column.values.get(column.next).map(|value| (column.kind, value)));
                let missing = || self.corrupt(Column::TagLists, "a tag has fewer values than rows");
                visit(value.map(|value| value.ok_or_else(missing)).transpose()?);
            }
            held.iter()
                .for_each(|&column| columns.get_mut(column).into_iter().for_each(|column| column.next += 1));
        }
        Ok(())
    }

    pub(super) fn tag_lists(&self) -> Result<&TagLists, LayoutError> {
        let rows = self.rows();
        get_or_try(&self.lists, || {
            self.decode_column(Column::TagLists, |encoding, cursor| match encoding {
                Encoding::Integers => TagLists::decode(cursor, rows),
                _ => Err(cursor.corrupt("its encoding is not that of tag lists")),
            })
        })
    }

    pub(super) fn raw_tags(&self) -> Result<Option<StringRows>, LayoutError> {
        self.decode_page(Column::RawTags, strings)
    }

    pub(super) fn tag_values(&self, column: TagColumn) -> Result<TagValues, LayoutError> {
        let values =
            self.decode_page(Column::Tag(column), |encoding, rows, cursor| match (column.kind, encoding) {
                (TagType::Single(b'Z' | b'H'), encoding) => {
                    strings(encoding, rows, cursor).map(TagValues::Strings)
                }
                (TagType::Single(_), Encoding::Integers) => {
                    integers::decode(cursor, rows).map(TagValues::Numbers)
                }
                (TagType::Array(_), Encoding::Integers) => {
                    let counts: Vec<u32> = integers::decode(cursor, rows)?;
                    let offsets = offsets(counts.into_iter().map(u64::from));
                    let total = cursor.elements(offsets.last().copied().unwrap_or(0))?;
                    Ok(TagValues::Arrays { offsets, elements: integers::decode(cursor, total)? })
                }
                _ => Err(cursor.corrupt("its encoding is not that of its type")),
            })?;
        Ok(values.unwrap_or_else(|| TagValues::Numbers(Vec::new())))
    }
}

/// One of the columns of a key, and the value that comes next in it.
struct KeyColumn {
    number: u16,
    kind: TagType,
    values: TagValues,
    next: usize,
}

/// Finds the first tag of a key in the BAM bytes of a record's tags: of a type that `fits`, if there is one.
fn visit_raw(
    bytes: &[u8],
    key: TagKey,
    fits: &impl Fn(TagType) -> bool,
    visit: &mut impl FnMut(Option<(TagType, TagValue<'_>)>),
) {
    let tags = || tag::tags(bytes).flatten().filter(|tag| tag.key == key);
    let found = tags().find(|tag| fits(tag.kind)).or_else(|| tags().next());
    match found.map(|tag| (tag.kind, tag.value)) {
        None => visit(None),
        Some((kind @ TagType::Single(b'Z' | b'H'), value)) => visit(Some((kind, TagValue::Text(value)))),
        Some((kind @ TagType::Single(code), value)) => {
            visit(Some((kind, TagValue::Number(number(code, value)))))
        }
        Some((kind @ TagType::Array(code), value)) => {
            let width = value_width(code).unwrap_or(1);
            let elements: Vec<i64> = value.chunks_exact(width).map(|element| number(code, element)).collect();
            visit(Some((kind, TagValue::Array(&elements))));
        }
    }
}

/// An array of a tag's shape, being appended.
enum Sink {
    Integers(Vec<i64>, Vec<bool>),
    Floats(Vec<f32>, Vec<bool>),
    Strings(StringsBuilder),
    IntegerLists(Vec<i64>, Vec<usize>, Vec<bool>),
    FloatLists(Vec<f32>, Vec<usize>, Vec<bool>),
}

impl Sink {
    fn new(shape: TagShape, rows: usize) -> Self {
        let valid = Vec::with_capacity(rows);
        match shape {
            TagShape::Integer => Self::Integers(Vec::with_capacity(rows), valid),
            TagShape::Float => Self::Floats(Vec::with_capacity(rows), valid),
            TagShape::Text => Self::Strings(StringsBuilder::with_capacity(rows, rows * 8)),
            TagShape::Integers => Self::IntegerLists(Vec::new(), vec![0], valid),
            TagShape::Floats => Self::FloatLists(Vec::new(), vec![0], valid),
        }
    }

    /// Appends a value of the shape.
    #[inline]
    fn push(&mut self, value: Option<(TagType, TagValue<'_>)>) {
        let number = || match value {
            Some((_, TagValue::Number(number))) => number,
            _ => 0,
        };
        let elements = || match value {
            Some((_, TagValue::Array(elements))) => elements,
            _ => &[],
        };
        let float = |bits: i64| f32::from_bits(bits as u32);
        match self {
            Self::Integers(values, valid) => {
                values.push(number());
                valid.push(value.is_some());
            }
            Self::Floats(values, valid) => {
                values.push(float(number()));
                valid.push(value.is_some());
            }
            Self::Strings(strings) => {
                match value {
                    Some((_, TagValue::Text(text))) => genomdb_kernels::append(text, &mut strings.bytes),
                    Some((_, TagValue::Number(character))) => strings.bytes.push(character as u8),
                    Some((_, TagValue::Array(_))) | None => {}
                }
                strings.end_row(value.is_some());
            }
            Self::IntegerLists(values, ends, valid) => {
                values.extend_from_slice(elements());
                ends.push(values.len());
                valid.push(value.is_some());
            }
            Self::FloatLists(values, ends, valid) => {
                values.extend(elements().iter().map(|&bits| float(bits)));
                ends.push(values.len());
                valid.push(value.is_some());
            }
        }
    }

    fn finish(self, reader: &BlockReader) -> Result<ArrayRef, LayoutError> {
        let list =
            |values: ArrayRef, item, ends: Vec<usize>, valid: Vec<bool>| -> Result<ArrayRef, LayoutError> {
                let item = Arc::new(ArrowField::new("item", item, false));
                let ends = arrow_offsets(&ends).ok_or_else(|| {
                    reader.corrupt(Column::TagLists, "its arrays have more than 2^31 elements")
                })?;
                let list = ListArray::try_new(item, ends, values, nulls(valid.into_iter()));
                list.map(|list| Arc::new(list) as ArrayRef)
                    .map_err(|error| reader.corrupt(Column::TagLists, error))
            };
        match self {
            Self::Integers(values, valid) => {
                Ok(Arc::new(Int64Array::new(values.into(), nulls(valid.into_iter()))))
            }
            Self::Floats(values, valid) => {
                Ok(Arc::new(Float32Array::new(values.into(), nulls(valid.into_iter()))))
            }
            Self::Strings(strings) => strings.finish_shared(reader, Column::TagLists),
            Self::IntegerLists(values, ends, valid) => {
                list(Arc::new(Int64Array::from(values)), DataType::Int64, ends, valid)
            }
            Self::FloatLists(values, ends, valid) => {
                list(Arc::new(Float32Array::from(values)), DataType::Float32, ends, valid)
            }
        }
    }
}
