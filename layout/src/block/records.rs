//! A block as records again, byte for byte, for an export.

use arrow_array::BinaryArray;
use arrow_buffer::Buffer;
use genomdb_genome::{
    ContigId,
    alignment::{
        Cigar, Record, Records,
        tag::{TagType, value_width},
    },
};

use super::{
    BlockReader, Column, RowRanges,
    decode::{arrow_offsets, mate_contig, span_of},
    decode_tags::{TagValue, TagValues},
    long_fields,
};
use crate::{LayoutError, page::strings::StringRows};

impl BlockReader {
    /// Appends the records of `rows` to `records` in row order, and their numbers in the file to `ordinals`.
    ///
    /// The reader needs every piece of the block. Contigs are numbers of the table's dictionary.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn read_records(
        &self,
        rows: &RowRanges,
        records: &mut Records,
        ordinals: &mut Vec<u64>,
    ) -> Result<(), LayoutError> {
        let (columns, first) = (Columns::read(self)?, ordinals.len());
        let bases = self.base_offsets()?.last().map_or(0, |end| *end as usize) / self.rows().max(1);
        self.each_record(rows, |row, record| {
            if ordinals.len() == first {
                // A vector that grows is copied.
                records.reserve(
                    rows.len() * (2 * bases + (record.name.len() + record.tags.len()).min(512) + 128),
                );
            }
            records.push(&columns.record(row, record));
            ordinals.push(columns.ordinals.get(row).map_or(0, |ordinal| ordinal.cast_unsigned()));
        })
    }

    /// Returns the [long fields](Record::put_long_fields) of each record. A stored block needs the pieces of all of them,
    /// and a block for one query those of [`Field::LONG`](super::Field::LONG).
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn long_fields(&self, rows: &RowRanges) -> Result<BinaryArray, LayoutError> {
        if let Some(page) = self.entry.directory.page(long_fields::COLUMN) {
            let decoded = long_fields::decode(self.page_bytes(page)?.into_owned(), rows);
            let (bytes, ends) = decoded.ok_or_else(|| self.corrupt(page.column, "its ends are wrong"))?;
            return self.binary(page.column, &ends, bytes);
        }
        let (mut bytes, mut ends) = (Vec::new(), Vec::with_capacity(rows.len() + 1));
        ends.push(0);
        self.each_record(rows, |_, record| {
            record.put_long_fields(&mut bytes);
            ends.push(bytes.len());
            if ends.len() == 64 {
                bytes.reserve(rows.len() * (bytes.len() / 56).min(2048));
            }
        })?;
        self.binary(long_fields::COLUMN, &ends, bytes)
    }

    /// Hands over each of the `rows` with its record, which has only the long fields.
    #[inline]
    fn each_record(
        &self,
        rows: &RowRanges,
        mut take: impl FnMut(usize, Record<'_>),
    ) -> Result<(), LayoutError> {
        let (names, cigars) = (self.names()?, self.cigars()?);
        let (quality_offsets, scores) = self.quality_scores(rows)?;
        let base_offsets = self.base_offsets()?;
        self.with_bases(&cigars, |packed| {
            let mut tags = TagBytes::read(self)?;
            let (mut sequence, mut bases) = (Vec::new(), Vec::new());
            let (mut name, mut tag_bytes) = (Vec::new(), Vec::new());
            let mut selected = rows.iter().peekable();
            for row in 0..rows.ranges().last().map_or(0, |last| last.end) {
                let is_selected = selected.next_if_eq(&row).is_some();
                tag_bytes.clear();
                tags.next_row(self, row, is_selected.then_some(&mut tag_bytes))?;
                if !is_selected {
                    continue;
                }
                let (base_start, base_end) = span_of(base_offsets, row);
                bases.clear();
                name.clear();
                names.put(row, &mut name);
                packed.codes(row, &mut sequence, &mut bases);
                let (score_start, score_end) = span_of(&quality_offsets, row);
                let record = Record {
                    name: &name,
                    cigar: Cigar::from_bytes(cigars.get(row)),
                    base_count: (base_end - base_start) as u32,
                    bases: &bases,
                    quality_scores: scores.get(score_start as usize, score_end as usize),
                    tags: &tag_bytes,
                    ..Record::EMPTY
                };
                take(row, record);
            }
            Ok(())
        })
    }

    fn binary(&self, column: Column, ends: &[usize], bytes: Vec<u8>) -> Result<BinaryArray, LayoutError> {
        let offsets =
            arrow_offsets(ends).ok_or_else(|| self.corrupt(column, "its values are longer than 2 GiB"))?;
        BinaryArray::try_new(offsets, Buffer::from_vec(bytes), None)
            .map_err(|error| self.corrupt(column, error))
    }

    /// Returns all tags of each record as BAM stores them: in the order of the file, with their exact types.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn tags(&self, rows: &RowRanges) -> Result<BinaryArray, LayoutError> {
        let mut tags = TagBytes::read(self)?;
        let (mut bytes, mut ends) = (Vec::new(), vec![0]);
        let mut selected = rows.iter().peekable();
        for row in 0..rows.ranges().last().map_or(0, |last| last.end) {
            let is_selected = selected.next_if_eq(&row).is_some();
            tags.next_row(self, row, is_selected.then_some(&mut bytes))?;
            if is_selected {
                ends.push(bytes.len());
                if ends.len() == 64 {
                    bytes.reserve(rows.len() * (bytes.len() / 48).min(1024));
                }
            }
        }
        self.binary(Column::TagLists, &ends, bytes)
    }
}

/// The columns of a block that are fixed fields.
struct Columns<'a> {
    contig: Option<ContigId>,
    flags: Vec<u16>,
    starts: &'a [i64],
    mapqs: Vec<u8>,
    mate_contigs: &'a [i64],
    mate_starts: &'a [i64],
    tlens: Vec<i64>,
    ordinals: Vec<i64>,
}

impl<'a> Columns<'a> {
    fn read(reader: &'a BlockReader) -> Result<Self, LayoutError> {
        Ok(Self {
            contig: reader.entry.contig,
            flags: reader.integers(Column::Flag)?,
            starts: reader.starts()?,
            mapqs: reader.integers(Column::Mapq)?,
            mate_contigs: reader.mate_contigs()?,
            mate_starts: reader.mate_starts()?,
            tlens: reader.tlens()?,
            ordinals: reader.integers(Column::Ordinal)?,
        })
    }

    /// Returns the record of a row, given one with its `long` fields.
    ///
    /// Each column has a value for each row: the pages were checked for it.
    #[inline]
    fn record<'r>(&self, row: usize, long: Record<'r>) -> Record<'r> {
        fn at<T: Copy + Default>(values: &[T], row: usize) -> T {
            values.get(row).copied().unwrap_or_default()
        }
        let own = self.contig.map(|contig| contig.0);
        Record {
            flag: at(&self.flags, row),
            contig: self.contig,
            start: at(self.starts, row),
            mapping_quality: at(&self.mapqs, row),
            mate_contig: mate_contig(at(self.mate_contigs, row), own).map(ContigId),
            mate_start: at(self.mate_starts, row),
            template_length: at(&self.tlens, row),
            ..long
        }
    }
}

/// The tags of each row as BAM's bytes, row after row.
struct TagBytes {
    columns: Vec<(TagValues, usize)>,
    raw: Option<StringRows>,
    next_raw: usize,
}

impl TagBytes {
    fn read(reader: &BlockReader) -> Result<Self, LayoutError> {
        let lists = reader.tag_lists()?;
        let columns = lists.columns.iter().map(|column| Ok((reader.tag_values(*column)?, 0)));
        Ok(Self {
            columns: columns.collect::<Result<_, LayoutError>>()?,
            raw: reader.raw_tags()?,
            next_raw: 0,
        })
    }

    /// Passes over the values of the next row, appending them to `out` if there is one.
    fn next_row(
        &mut self,
        reader: &BlockReader,
        row: usize,
        mut out: Option<&mut Vec<u8>>,
    ) -> Result<(), LayoutError> {
        let lists = reader.tag_lists()?;
        let Some(list) = lists.list(row) else {
            let bytes =
                self.raw.as_ref().filter(|raw| self.next_raw < raw.rows()).map(|raw| raw.get(self.next_raw));
            let bytes = bytes.ok_or_else(|| reader.corrupt(Column::RawTags, "a row has no tags there"))?;
            self.next_raw += 1;
            out.into_iter().for_each(|out| out.extend_from_slice(bytes));
            return Ok(());
        };
        for &number in list {
            let column = lists.columns.get(usize::from(number)).copied();
            let values = self.columns.get_mut(usize::from(number));
            let (Some(column), Some((values, next))) = (column, values) else {
                return Err(reader.corrupt(Column::TagLists, "a list names no tag"));
            };
            let index = std::mem::replace(next, *next + 1);
            if out.as_deref_mut().is_some_and(|out| put_tag(column, values, index, out).is_none()) {
                return Err(reader.corrupt(Column::Tag(column), "a tag has fewer values than rows"));
            }
        }
        Ok(())
    }
}

/// Appends a tag as BAM stores it; `None` if its column has no such value.
#[inline(always)]
fn put_tag(column: super::TagColumn, values: &TagValues, index: usize, out: &mut Vec<u8>) -> Option<()> {
    let ([a, b], TagType::Single(kind) | TagType::Array(kind)) = (column.key.0, column.kind);
    let put_word = |word: i64, before: usize, out: &mut Vec<u8>| {
        let end = out.len() + before + value_width(kind).unwrap_or(1);
        out.extend_from_slice(&word.to_le_bytes());
        out.truncate(end);
    };
    // `TagValues` are read by the type of their column.
    match values {
        TagValues::Numbers(numbers) => {
            put_word(numbers.get(index)? << 24 | i64::from(u32::from_le_bytes([a, b, kind, 0])), 3, out)
        }
        TagValues::Strings(strings) if index < strings.rows() => {
            out.extend_from_slice(&[a, b, kind]);
            strings.put(index, out);
            out.push(0);
        }
        _ => {
            let TagValue::Array(elements) = values.get(index)? else { return None };
            out.extend_from_slice(&[a, b, b'B', kind]);
            out.extend_from_slice(&(elements.len() as u32).to_le_bytes());
            elements.iter().for_each(|element| put_word(*element, 0, out));
        }
    }
    Some(())
}
