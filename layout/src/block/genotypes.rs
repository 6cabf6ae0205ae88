//! Reads the field GT: as packed genotypes, also from the strings of layouts before 11, and as strings again.

use std::{
    collections::BTreeMap,
    ops::Range,
    sync::{Arc, OnceLock},
};

use arrow_array::{Array as _, ArrayRef, Int64Array, LargeBinaryArray, MapArray, StructArray};
use arrow_buffer::OffsetBuffer;
use arrow_schema::{DataType, Fields};
use genomdb_genome::{
    schema::variant::allele_counts,
    variant::{Calls, CallsBuilder, GenotypeDictionary, SampleSubset, alleles},
};

use super::{BlockReader, Column, NamedColumn, RowRanges, SampleParts};
use crate::{
    LayoutError,
    page::{
        Encoding,
        genotypes::Counts,
        strings::{StringRows, Strings},
    },
};

/// The name of the field GT: `NamedColumn::of(Section::Format, "GT")`.
pub(super) const GT: u64 = 0x7352_e116_fc2a_9ecd;
/// The xxh3-64 of `GENOTYPES`.
const PACKED: u64 = 0x0e0d_6b25_db20_5df9;
/// The pages of packed genotypes.
pub(super) const COUNTS: Column = Column::Named(NamedColumn { name: PACKED, part: 0 });
pub(super) const CODES: Column = Column::Named(NamedColumn { name: PACKED, part: 1 });
/// An empty page that marks a block with wide parts.
pub(super) const WIDE_PARTS: Column = Column::Named(NamedColumn { name: PACKED, part: 2 });

/// The packed genotypes of a block, which the first of several readers of that block decodes for all.
pub type SharedCalls = Arc<OnceLock<LargeBinaryArray>>;

impl BlockReader {
    /// Returns the parts into which the block divides so many samples.
    pub fn parts(&self, samples: usize) -> SampleParts {
        SampleParts::of_block(samples, &self.entry.directory)
    }

    /// Shares the packed genotypes with other readers of the same block.
    pub fn share_calls(&mut self, calls: SharedCalls) {
        self.calls = calls;
    }

    /// Whether a column is a page of genotypes that are decoded already, so that its pieces are not needed.
    pub(super) fn has_decoded(&self, column: Column) -> bool {
        matches!(column, COUNTS | CODES) && self.calls.get().is_some()
    }

    /// Returns the [packed genotypes](Calls) of each variant of a source with so many `samples`. They take the pieces of
    /// [`Field::Calls`](super::Field::Calls).
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn calls(&self, samples: usize) -> Result<&LargeBinaryArray, LayoutError> {
        let calls = match (self.stored_calls()?, self.calls.get()) {
            (Some(calls), _) | (_, Some(calls)) => calls,
            (None, None) => self.calls_from_strings(samples).map(|calls| self.calls.get_or_init(|| calls))?,
        };
        self.check_samples(calls, samples).map(|()| calls)
    }

    /// Returns what [`SampleSubset::put`] makes of the [`BlockReader::calls`], without building those. `None` if they
    /// are decoded already, or are not stored packed.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    #[doc(hidden)]
    pub fn calls_of_subset(
        &self,
        samples: usize,
        subset: &SampleSubset,
    ) -> Result<Option<LargeBinaryArray>, LayoutError> {
        let counts = if self.calls.get().is_some() { None } else { self.counts()? };
        let counts = counts.filter(|counts| counts.samples == samples);
        counts.map(|counts| self.with_codes(&counts, Some(subset))).transpose()
    }

    /// As [`BlockReader::calls`], but the rows may have only counts. They take the pieces of
    /// [`Field::Alleles`](super::Field::Alleles).
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn genotype_counts(&self, samples: usize) -> Result<LargeBinaryArray, LayoutError> {
        let counts = if self.calls.get().is_some() { None } else { self.counts()? };
        let Some(counts) = counts else { return self.calls(samples).cloned() };
        let calls = counts.without_codes().map_err(|error| self.corrupt(COUNTS, error))?;
        self.check_samples(&calls, samples).map(|()| calls)
    }

    fn check_samples(&self, calls: &LargeBinaryArray, samples: usize) -> Result<(), LayoutError> {
        match calls.iter().flatten().next().is_none_or(|first| Calls::of(first).samples() == samples) {
            true => Ok(()),
            false => Err(self.corrupt(COUNTS, "its samples differ from the source's")),
        }
    }

    fn counts(&self) -> Result<Option<Counts>, LayoutError> {
        self.decode_page(COUNTS, |encoding, rows, cursor| match (encoding, rows == self.rows()) {
            (Encoding::GenotypeCounts, true) => Counts::decode(cursor, rows),
            _ => Err(cursor.corrupt("it does not count the genotypes of the block")),
        })
    }

    /// Returns the genotypes of one part of the samples, variant by variant, if the block stores them packed. Only those
    /// of the `rows` are right.
    pub(super) fn genotype_strings(
        &self,
        part: u16,
        rows: &RowRanges,
    ) -> Result<Option<StringRows>, LayoutError> {
        // The blocks of a single sample have no codes.
        let strings = if self.calls.get().is_none() && self.entry.directory.page(CODES).is_none() {
            self.counts()?.map(|counts| {
                let samples = self.parts(counts.samples).samples(part.into()).len();
                (self.rows() * samples == rows.total()).then(|| counts.usual(samples, rows.iter()))
            })
        } else {
            self.stored_calls()?.map(|calls| unpack_part(calls, (self, part), rows))
        };
        strings
            .map(|strings| {
                strings.ok_or_else(|| self.corrupt(COUNTS, "its samples differ from the source's"))
            })
            .transpose()
    }

    /// Returns the packed genotypes if the block stores them so.
    fn stored_calls(&self) -> Result<Option<&LargeBinaryArray>, LayoutError> {
        if let Some(calls) = self.calls.get() {
            return Ok(self.entry.directory.page(COUNTS).map(|_| calls));
        }
        let Some(counts) = self.counts()? else { return Ok(None) };
        let calls = self.with_codes(&counts, None)?;
        Ok(Some(self.calls.get_or_init(|| calls)))
    }

    fn with_codes(
        &self,
        counts: &Counts,
        subset: Option<&SampleSubset>,
    ) -> Result<LargeBinaryArray, LayoutError> {
        let calls = self.decode_page(CODES, |encoding, _, cursor| match encoding {
            Encoding::GenotypeCodes => counts.with_codes(Some(cursor), subset),
            _ => Err(cursor.corrupt("its encoding is not that of genotypes")),
        })?;
        calls.map_or_else(|| counts.with_codes(None, subset), Ok).map_err(|error| self.corrupt(COUNTS, error))
    }

    fn calls_from_strings(&self, samples: usize) -> Result<LargeBinaryArray, LayoutError> {
        let (parts, mut strings) = (self.parts(samples), Vec::new());
        for column in self.entry.directory.parts(GT) {
            let own = parts.samples(column.part.into());
            strings
                .push((self.strings(Column::Named(column), &RowRanges::all(self.rows() * own.len()))?, own));
        }
        let (mut builder, mut packed) = (CallsBuilder::default(), Strings::default());
        for row in 0..self.rows() {
            for (strings, own) in &strings {
                let indexes =
                    own.clone().zip(row * own.len()..).filter(|(_, index)| strings.is_valid(*index));
                indexes.for_each(|(sample, index)| builder.set(sample, strings.value(index).as_bytes()));
            }
            builder.finish(samples, &mut packed.bytes);
            packed.ends.push(packed.bytes.len());
        }
        Ok(LargeBinaryArray::from_iter_values(packed.iter()))
    }

    /// Returns for some variants how often each allele is called in all samples, of which the source has `samples`:
    /// a map from the allele's number, 0 for REF, to its count.
    ///
    /// # Errors
    ///
    /// If a piece is missing or damaged.
    pub fn alleles(&self, samples: usize, rows: &RowRanges) -> Result<MapArray, LayoutError> {
        let calls = self.genotype_counts(samples)?;
        let (mut keys, mut values, mut lengths) = (Vec::new(), Vec::new(), Vec::with_capacity(rows.len()));
        for row in rows.iter().filter(|row| *row < calls.len()) {
            let mut counts = BTreeMap::<i64, i64>::new();
            for (text, count) in Calls::of(calls.value(row)).genotypes().filter(|(_, count)| *count > 0) {
                alleles(text).for_each(|allele| *counts.entry(allele).or_default() += i64::from(count));
            }
            keys.extend(counts.keys().copied());
            values.extend(counts.values().copied());
            lengths.push(counts.len());
        }
        let entries = allele_counts();
        let fields = match entries.data_type() {
            DataType::Struct(fields) => fields.clone(),
            _ => Fields::empty(),
        };
        let values: Vec<ArrayRef> =
            vec![Arc::new(Int64Array::from(keys)), Arc::new(Int64Array::from(values))];
        let map = StructArray::try_new(fields, values, None).and_then(|entry| {
            MapArray::try_new(entries, OffsetBuffer::from_lengths(lengths), entry, None, false)
        });
        map.map_err(|error| self.corrupt(COUNTS, error))
    }
}

/// Unpacks the `rows` of one part of the samples; `None` if the part has another number of calls.
fn unpack_part(
    calls: &LargeBinaryArray,
    (block, part): (&BlockReader, u16),
    rows: &RowRanges,
) -> Option<StringRows> {
    let samples = Calls::of(calls.iter().flatten().next()?).samples();
    let own: Range<usize> = block.parts(samples).samples(part.into());
    let (count, width) = (rows.total(), own.len().max(1));
    if calls.len() * own.len() != count {
        return None;
    }
    let (mut dictionary, mut numbers, mut of_codes) =
        (GenotypeDictionary::default(), vec![0; count], Vec::new());
    let (variants, mut last) =
        (rows.ranges().iter().flat_map(|rows| rows.start / width..rows.end.div_ceil(width)), None);
    let mut palette: &[u8] = &[];
    for variant in variants.filter(|variant| last.replace(*variant) != Some(*variant)) {
        let (calls, numbers) = (Calls::of(calls.value(variant)), numbers.chunks_mut(width).nth(variant)?);
        if let [only] = numbers {
            *only = dictionary.number(Calls::palette_genotypes(calls.palette()).nth(calls.code(own.start))?);
            continue;
        }
        if std::mem::replace(&mut palette, calls.palette()) != palette {
            of_codes.clear();
            of_codes.extend(calls.genotypes().map(|(text, _)| dictionary.number(text)));
        }
        numbers.fill(*of_codes.first()?);
        calls.each_in(own.clone(), |sample, code| {
            if let Some((number, of_code)) = numbers.get_mut(sample - own.start).zip(of_codes.get(code)) {
                *number = *of_code;
            }
        });
    }
    Some(StringRows::from_dictionary(dictionary.genotypes(), numbers))
}
