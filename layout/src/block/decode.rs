//! Columns as Arrow arrays, in the types of `genome::schema::alignment`.

use std::{ops::Range, sync::Arc};

use arrow_array::{Array, Int32Array, Int64Array, StringArray, UInt8Array, UInt16Array, UInt64Array};
use arrow_buffer::{BooleanBuffer, Buffer, NullBuffer, OffsetBuffer, ScalarBuffer};
use genomdb_genome::{alignment::Cigar, put_decimal};

use super::{BlockReader, Column, RowRanges, reader::offsets};
use crate::{
    LayoutError,
    cursor::Cursor,
    page::{
        COLUMN_BYTES_MAX, Encoding,
        bases::{Alignments, Bases},
        integers,
        names::Names,
        quality_scores::QualityScores,
        strings::StringRows,
    },
};

impl BlockReader {
    /// Returns FLAG.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged. This holds for all methods that read a column.
    pub fn flag(&self, rows: &RowRanges) -> Result<UInt16Array, LayoutError> {
        Ok(rows.select(self.integers::<u16>(Column::Flag)?).into())
    }

    /// Returns the 0-based start, NULL without a position.
    pub fn start(&self, rows: &RowRanges) -> Result<Int64Array, LayoutError> {
        Ok(positions(rows.copy(self.starts()?)))
    }

    /// Returns the exclusive end, NULL without a position.
    pub fn end(&self, rows: &RowRanges) -> Result<Int64Array, LayoutError> {
        let (starts, mut ends) = (rows.copy(self.starts()?), rows.copy(self.spans()?));
        ends.iter_mut().zip(&starts).for_each(|(end, start)| *end = end.wrapping_add(*start));
        let nulls = position_nulls(&starts);
        Ok(Int64Array::new(ends.into(), nulls))
    }

    /// Returns the shortest range of records with all that touch the bases from `from` to `to`, or have no position.
    pub fn records_near(&self, from: i64, to: i64) -> Result<Range<usize>, LayoutError> {
        let records = self.starts()?.iter().zip(self.spans()?);
        let is_near = |(&start, &span): (&i64, &i64)| {
            start < 0 || start <= to && from <= start.saturating_add(span.max(0))
        };
        let first = records.clone().position(is_near);
        Ok(first.zip(records.clone().rposition(is_near)).map_or(0..0, |(first, last)| first..last + 1))
    }

    /// Returns MAPQ, 255 included.
    pub fn mapq(&self, rows: &RowRanges) -> Result<UInt8Array, LayoutError> {
        Ok(rows.select(self.integers::<u8>(Column::Mapq)?).into())
    }

    /// Returns the number of the record in its file.
    pub fn ordinal(&self, rows: &RowRanges) -> Result<UInt64Array, LayoutError> {
        let ordinals = rows.select(self.integers::<i64>(Column::Ordinal)?);
        Ok(ordinals.into_iter().map(i64::cast_unsigned).collect::<Vec<_>>().into())
    }

    /// Returns RNEXT as a number of the table's dictionary, NULL for `*`.
    pub fn mate_contig(&self, rows: &RowRanges) -> Result<Int32Array, LayoutError> {
        let all = self.mate_contigs()?;
        let own = self.entry.contig.map_or(Ok(0), |contig| i32::try_from(contig.0));
        let contigs = match own {
            Ok(own) if rows.len() == all.len() => contig_numbers(all, own),
            Ok(own) => contig_numbers(&rows.copy(all), own),
            Err(_) => None,
        };
        contigs.ok_or_else(|| self.corrupt(Column::MateContig, "a contig number is out of range"))
    }

    /// Returns the mate's 0-based start, NULL without one.
    pub fn mate_start(&self, rows: &RowRanges) -> Result<Int64Array, LayoutError> {
        Ok(positions(rows.copy(self.mate_starts()?)))
    }

    /// Returns TLEN.
    pub fn tlen(&self, rows: &RowRanges) -> Result<Int64Array, LayoutError> {
        Ok(rows.select(self.tlens()?).into())
    }

    /// Returns QNAME, NULL for `*`.
    pub fn qname(&self, rows: &RowRanges) -> Result<StringArray, LayoutError> {
        let names = self.names()?;
        let mut strings = StringsBuilder::with_capacity(rows.len(), rows.len() * 48);
        // The second mate copies the name that was put together for the first.
        let mut written = vec![0..0; self.rows()];
        for row in rows.iter() {
            let before = strings.bytes.len();
            match names.owner(row).and_then(|owner| written.get_mut(owner)) {
                Some(range) if range.start < range.end => strings.bytes.extend_from_within(range.clone()),
                Some(range) => {
                    names.put(row, &mut strings.bytes);
                    *range = before..strings.bytes.len();
                }
                None => {}
            }
            let valid = strings.bytes.len() > before;
            strings.end_row(valid);
        }
        strings.finish(self, Column::Qname)
    }

    /// Returns CIGAR as text, NULL for `*`.
    pub fn cigar(&self, rows: &RowRanges) -> Result<StringArray, LayoutError> {
        let cigars = self.cigars()?;
        let mut strings = StringsBuilder::with_capacity(rows.len(), rows.len() * 6);
        if cigars.is_dictionary() {
            let mut known = StringsBuilder::with_capacity(cigars.distinct(), cigars.distinct() * 8);
            (0..cigars.distinct()).for_each(|number| known.push_cigar(cigars.string(number)));
            known.bytes.extend(crate::page::strings::PADDING);
            for range in rows.ranges() {
                strings.extend_from(&known, range.clone().map(|row| cigars.number(row)));
            }
        } else {
            rows.iter().for_each(|row| strings.push_cigar(cigars.get(row)));
        }
        strings.finish(self, Column::Cigar)
    }

    /// Returns SEQ, NULL for `*`.
    pub fn seq(&self, rows: &RowRanges) -> Result<StringArray, LayoutError> {
        let offsets = self.base_offsets()?;
        self.with_bases(&self.cigars()?, |bases| {
            let mut strings = StringsBuilder::with_capacity(rows.len(), selected_bytes(rows, offsets));
            for row in rows.iter() {
                let (start, end) = span_of(offsets, row);
                bases.append_bases(row, &mut strings.bytes);
                strings.end_row(start < end);
            }
            strings.finish(self, Column::Seq)
        })
    }

    /// Returns the length of SEQ, NULL for `*`.
    pub fn seq_length(&self, rows: &RowRanges) -> Result<Int32Array, LayoutError> {
        let counts: Vec<u32> = self.integers(Column::BaseCount)?;
        // A record has at most 256 MiB.
        let length = |row: usize| counts.get(row).map_or(0, |count| count.cast_signed());
        let lengths = Vec::from_iter(rows.iter().map(length));
        let nulls = lengths.contains(&0).then(|| lengths.iter().map(|length| *length != 0).collect());
        Ok(Int32Array::new(lengths.into(), nulls))
    }

    /// Returns QUAL as SAM writes it, NULL for `*`.
    pub fn qual(&self, rows: &RowRanges) -> Result<StringArray, LayoutError> {
        // SAM can write 33 to 126; a codec lets no other score in.
        let to_char = |score: u8| score.min(93) + 33;
        let (offsets, scores) = self.quality_scores(rows)?;
        let mut strings = if rows.is_all() {
            StringsBuilder::from_rows(scores.into_scores(), &offsets)
        } else {
            let mut strings = StringsBuilder::with_capacity(rows.len(), selected_bytes(rows, &offsets));
            for (start, end) in rows.iter().map(|row| span_of(&offsets, row)) {
                strings.bytes.extend_from_slice(scores.get(start as usize, end as usize));
                strings.end_row(start < end);
            }
            strings
        };
        strings.bytes.iter_mut().for_each(|score| *score = to_char(*score));
        strings.finish(self, Column::Qual)
    }

    pub(super) fn names(&self) -> Result<Names, LayoutError> {
        let rows = self.rows();
        self.decode_column(Column::Qname, |encoding, cursor| match encoding {
            Encoding::Names => Names::decode(cursor, rows),
            _ => Err(cursor.corrupt("its encoding is not that of names")),
        })
    }

    pub(super) fn cigars(&self) -> Result<StringRows, LayoutError> {
        let rows = self.rows();
        let cigars = self.decode_column(Column::Cigar, |encoding, cursor| strings(encoding, rows, cursor))?;
        let whole = (0..cigars.distinct()).all(|number| cigars.string(number).len() % 4 == 0);
        if whole { Ok(cigars) } else { Err(self.corrupt(Column::Cigar, "an operation is truncated")) }
    }

    /// Reads the bases, whose stored form depends on the position of each read.
    pub(super) fn with_bases<T>(
        &self,
        cigars: &StringRows,
        read: impl FnOnce(&Bases<'_>) -> Result<T, LayoutError>,
    ) -> Result<T, LayoutError> {
        let alignments = Alignments { starts: self.starts()?, base_offsets: self.base_offsets()?, cigars };
        self.decode_column(Column::Seq, |encoding, cursor| match encoding {
            Encoding::Bases => Bases::decode(cursor, alignments).map(|bases| read(&bases)),
            _ => Err(cursor.corrupt("its encoding is not that of bases")),
        })?
    }

    /// Returns the offsets of each row's scores, and all scores.
    pub(super) fn quality_scores(
        &self,
        selected: &RowRanges,
    ) -> Result<(Vec<u64>, QualityScores), LayoutError> {
        let bases = self.base_offsets()?;
        let rows = self.rows();
        self.decode_column(Column::Qual, |encoding, cursor| {
            if encoding != Encoding::QualityScores {
                return Err(cursor.corrupt("its encoding is not that of quality scores"));
            }
            let differences: Vec<i64> = integers::decode(cursor, rows)?;
            let counts = differences.iter().zip(bases.windows(2));
            let counts: Option<Vec<u64>> = counts
                .map(|(&difference, span)| match span {
                    [start, end] => (end - start).checked_add_signed(difference),
                    _ => None,
                })
                .collect();
            let counts = counts.ok_or_else(|| cursor.corrupt("a count of scores is negative"))?;
            let offsets = offsets(counts.into_iter());
            if offsets.last().is_none_or(|total| *total > COLUMN_BYTES_MAX as u64) {
                return Err(cursor.corrupt("its scores are too many"));
            }
            let span = |range: &Range<usize>| {
                let offset = |row| offsets.get(row).map_or(0, |&offset| offset as usize);
                offset(range.start)..offset(range.end)
            };
            let scores = QualityScores::decode_reads(
                cursor,
                &offsets,
                || self.integers(Column::Flag),
                selected.ranges().iter().map(span),
            )?;
            Ok((offsets, scores))
        })
    }
}

/// Decodes mates' contigs (see [`mate_contig`]); `None` where one is beyond an `i32`.
fn contig_numbers(stored: &[i64], own: i32) -> Option<Int32Array> {
    if stored.iter().any(|&stored| stored > i64::from(i32::MAX) + 2) {
        return None;
    }
    // A row without a mate holds 0 under its NULL, which is a number of the dictionary.
    let number = |&stored: &i64| if stored == 1 { own } else { (stored - 2).max(0) as i32 };
    let numbers: Vec<i32> = stored.iter().map(number).collect();
    Some(Int32Array::new(numbers.into(), nulls(stored.iter().map(|&stored| stored != 0))))
}

/// Decodes a mate's contig: 0 is none, 1 the record's own, others are larger by 2.
pub(super) fn mate_contig(stored: i64, own: Option<u32>) -> Option<u32> {
    match stored {
        0 => None,
        1 => own,
        number => u32::try_from(number - 2).ok(),
    }
}

pub(super) fn strings(
    encoding: Encoding,
    rows: usize,
    cursor: &mut Cursor<'_>,
) -> Result<StringRows, LayoutError> {
    match encoding {
        Encoding::Strings => StringRows::decode(cursor, rows),
        _ => Err(cursor.corrupt("its encoding is not that of strings")),
    }
}

pub(super) fn span_of(offsets: &[u64], row: usize) -> (u64, u64) {
    match (offsets.get(row), offsets.get(row + 1)) {
        (Some(&start), Some(&end)) => (start, end),
        _ => (0, 0),
    }
}

fn selected_bytes(rows: &RowRanges, offsets: &[u64]) -> usize {
    let bytes = |range: &Range<usize>| match (offsets.get(range.start), offsets.get(range.end)) {
        (Some(start), Some(end)) => end - start,
        _ => 0,
    };
    rows.ranges().iter().map(bytes).sum::<u64>() as usize
}

fn positions(values: Vec<i64>) -> Int64Array {
    let nulls = position_nulls(&values);
    Int64Array::new(values.into(), nulls)
}

/// Returns the validity of positions; a negative one is NULL.
fn position_nulls(values: &[i64]) -> Option<NullBuffer> {
    let some_negative = values.iter().fold(0, |signs, value| signs | value) < 0;
    some_negative.then(|| values.iter().map(|&value| value >= 0).collect())
}

/// Returns a validity buffer; `None` where every row is valid.
pub(super) fn nulls(valid: impl Iterator<Item = bool> + Clone) -> Option<NullBuffer> {
    // A loop without an early end is vectorised.
    if valid.clone().fold(true, |all, valid| all & valid) {
        return None;
    }
    let mut flags = Vec::from_iter(valid.map(u8::from));
    let rows = flags.len();
    flags.resize(rows.next_multiple_of(8), 0);
    // The product gathers the lowest bit of each of eight bytes in its highest byte.
    let bits =
        flags.as_chunks().0.iter().map(|own| u64::from_le_bytes(*own).wrapping_mul(0x0102_0408_1020_4080));
    let bytes = Vec::from_iter(bits.map(|bits| (bits >> 56) as u8));
    Some(BooleanBuffer::new(Buffer::from_vec(bytes), 0, rows).into())
}

/// Returns the offsets of an Arrow array; `None` where they are beyond its 2^31.
pub(super) fn arrow_offsets(ends: &[usize]) -> Option<OffsetBuffer<i32>> {
    // The ends ascend, so the last one decides.
    i32::try_from(*ends.last()?).ok()?;
    Some(OffsetBuffer::new(ends.iter().map(|&end| end as i32).collect::<ScalarBuffer<_>>()))
}

/// The strings of an Arrow array, being appended.
#[derive(Debug)]
pub(super) struct StringsBuilder {
    pub(super) bytes: Vec<u8>,
    ends: Vec<usize>,
    valid: Vec<bool>,
}

impl StringsBuilder {
    pub(super) fn with_capacity(rows: usize, bytes: usize) -> Self {
        let mut ends = Vec::with_capacity(rows + 1);
        ends.push(0);
        Self { bytes: Vec::with_capacity(bytes + 64), ends, valid: Vec::with_capacity(rows) }
    }

    /// Contiguous strings, NULL where one is empty.
    fn from_rows(bytes: Vec<u8>, offsets: &[u64]) -> Self {
        let ends = offsets.iter().map(|&end| end as usize).collect();
        Self { bytes, ends, valid: offsets.array_windows().map(|[start, end]| start < end).collect() }
    }

    /// Ends a row whose bytes were appended.
    #[inline]
    pub(super) fn end_row(&mut self, valid: bool) {
        self.ends.push(self.bytes.len());
        self.valid.push(valid);
    }

    /// Appends the strings of `known` that have these numbers, NULL where one is empty.
    fn extend_from(&mut self, known: &Self, numbers: impl Iterator<Item = usize>) {
        for number in numbers {
            let [start, end] =
                known.ends.get(number..).and_then(<[_]>::first_chunk).copied().unwrap_or_default();
            genomdb_kernels::append_range(&known.bytes, start..end, &mut self.bytes);
            self.end_row(start < end);
        }
    }

    fn push_cigar(&mut self, operations: &[u8]) {
        for operation in Cigar::from_bytes(operations).operations() {
            put_decimal(u64::from(operation.length), &mut self.bytes);
            self.bytes.push(operation.kind.letter() as u8);
        }
        self.end_row(!operations.is_empty());
    }

    fn get(&self, row: usize) -> &[u8] {
        match (self.ends.get(row), self.ends.get(row + 1)) {
            (Some(&start), Some(&end)) => self.bytes.get(start..end).unwrap_or_default(),
            _ => &[],
        }
    }

    /// Ends the array; bytes that are not UTF-8 are shown as U+FFFD.
    pub(super) fn finish(self, reader: &BlockReader, column: Column) -> Result<StringArray, LayoutError> {
        let nulls = nulls(self.valid.iter().copied());
        if !self.bytes.is_ascii() && str::from_utf8(&self.bytes).is_err() {
            let text = |row| String::from_utf8_lossy(self.get(row));
            let strings = self.valid.iter().enumerate().map(|(row, valid)| valid.then(|| text(row)));
            return Ok(strings.collect());
        }
        let offsets = arrow_offsets(&self.ends)
            .ok_or_else(|| reader.corrupt(column, "its strings are longer than 2 GiB"))?;
        StringArray::try_new(offsets, Buffer::from_vec(self.bytes), nulls)
            .map_err(|error| reader.corrupt(column, error))
    }

    pub(super) fn finish_shared(
        self,
        reader: &BlockReader,
        column: Column,
    ) -> Result<Arc<dyn Array>, LayoutError> {
        Ok(Arc::new(self.finish(reader, column)?))
    }
}
