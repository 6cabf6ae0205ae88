//! Encodes variants as a block: a column for each fixed text and for each field of INFO, and for each field of
//! FORMAT several, each with the calls of some samples. The genotypes of all samples are packed together.

use std::ops::Range;

use foldhash::HashMap;
use genomdb_genome::{
    ContigId,
    variant::{Section, Shape, VariantField},
};

use super::field_page::{FieldPage, base_of};
use super::genotypes::WIDE_PARTS;
use super::{
    Column, ColumnGroup, EncodedBlock, NamedColumn, Selection, build::assembled,
    build_genotypes::GenotypesBuilder, coordinates::Coordinates, pieces,
};
use crate::{
    LayoutError,
    page::{
        self,
        strings::{self, Scratch, Strings},
    },
};

/// The most bytes of several pages in a group of calls: a value of four of redb's pages.
const GROUP_BYTES_MAX: usize = (4 << 12) - pieces::FRAMING;
/// The most parts into which the samples of a source are divided.
const PARTS_MAX: usize = 256;
/// A wide part has at least 16 samples.
const WIDE_SHIFT: u32 = 4;

/// The samples of a source in parts of equal size: a block has a page for each part and field of FORMAT, so that
/// the calls of one sample are read without those of most others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SampleParts {
    samples: usize,
    /// The size of a part is this power of two.
    shift: u32,
}

impl SampleParts {
    /// Divides so many samples.
    ///
    /// # Examples
    ///
    /// ```
    /// use genomdb_layout::block::SampleParts;
    ///
    /// let parts = SampleParts::new(2_504);
    /// assert_eq!((parts.count(), parts.samples(0), parts.samples(156)), (157, 0..16, 2_496..2_504));
    /// assert_eq!(parts.of(17), (1, 1));
    /// assert_eq!(SampleParts::new(3).count(), 3);
    /// ```
    pub const fn new(samples: usize) -> Self {
        Self { samples, shift: samples.div_ceil(PARTS_MAX).next_power_of_two().trailing_zeros() }
    }

    /// Divides the samples as the block with this `directory` does. From layout 15 on, its parts may be wider.
    pub fn of_block(samples: usize, directory: &super::PageDirectory) -> Self {
        let (narrow, wide) = (Self::new(samples), Self::wide(samples));
        if narrow != wide && directory.page(WIDE_PARTS).is_some() { wide } else { narrow }
    }

    /// Divides the samples as a load does. A block of many samples has few variants, and a page of one sample would
    /// consist largely of its tables.
    pub fn wide(samples: usize) -> Self {
        Self {
            samples,
            shift: Self::new(samples).shift.max(if samples > 1 << WIDE_SHIFT { WIDE_SHIFT } else { 0 }),
        }
    }

    /// Returns the number of parts.
    pub const fn count(self) -> usize {
        self.samples.div_ceil(1 << self.shift)
    }

    /// Returns the samples of a part.
    pub fn samples(self, part: usize) -> Range<usize> {
        let start = (part << self.shift).min(self.samples);
        start..((part + 1) << self.shift).min(self.samples)
    }

    /// Returns the part of a sample, and the sample's index in it.
    pub const fn of(self, sample: usize) -> (usize, usize) {
        (sample >> self.shift, sample & ((1 << self.shift) - 1))
    }
}

/// Collects variants of one contig, in order of their starts, and encodes them as a block.
///
/// Its buffers are reused from block to block.
#[derive(Debug)]
pub struct VariantBlockBuilder {
    coordinates: Coordinates,
    parts: SampleParts,
    strings: Vec<Strings>,
    fields: Vec<Field>,
    /// The index in `fields` of each field of INFO.
    info: HashMap<Vec<u8>, usize>,
    /// The index after that of the last field of INFO.
    next_info: usize,
    /// The index in `fields` of each field of FORMAT.
    calls: HashMap<Vec<u8>, usize>,
    /// FORMAT of the last variant, and the indexes of its fields.
    format: (Vec<u8>, Vec<usize>),
    /// Whether AD and PL may be stored as layout 15 does.
    has_ranked_lists: bool,
    /// `None` if GT is stored as any other field, or not selected.
    genotypes: Option<GenotypesBuilder>,
    selection: Selection,
    scratch: Scratch,
}

/// The values of a field: one for each variant, and of FORMAT one for each of its samples.
#[derive(Debug)]
struct Field {
    section: Section,
    id: String,
    /// The column of its first part.
    column: NamedColumn,
    /// Whether its values are encoded.
    is_selected: bool,
    /// Whether it is GT, and packed.
    is_packed: bool,
    values: Strings,
}

impl VariantBlockBuilder {
    /// Creates a builder for variants of so many fixed strings and samples.
    pub fn new(strings: usize, samples: usize) -> Self {
        Self::with_selection((strings, samples), Selection::default())
    }

    /// Creates a builder for variants of so many fixed strings and samples, of which only selected columns are encoded.
    pub fn with_selection((strings, samples): (usize, usize), selection: Selection) -> Self {
        Self {
            coordinates: Coordinates::default(),
            parts: SampleParts::new(samples),
            strings: vec![Strings::default(); strings],
            fields: Vec::new(),
            info: HashMap::default(),
            next_info: 0,
            calls: HashMap::default(),
            format: Default::default(),
            has_ranked_lists: !selection.is_for_one_query(),
            genotypes: (samples > 0 && selection.has(Column::Named(NamedColumn::of(Section::Format, "GT"))))
                .then(Default::default),
            selection,
            scratch: Scratch::default(),
        }
    }

    /// Stores genotypes as strings, as layouts before 11 did.
    #[must_use]
    pub fn without_packing(self) -> Self {
        Self { genotypes: None, ..self.for_layout_13() }
    }

    /// Makes wide parts, which a reader finds by [`SampleParts::of_block`].
    #[must_use]
    pub fn with_wide_parts(self) -> Self {
        Self { parts: SampleParts::wide(self.parts.samples), ..self }
    }

    /// Uses only the encodings of layout 13.
    #[must_use]
    pub fn for_layout_13(self) -> Self {
        Self { has_ranked_lists: false, ..self }
    }

    /// Appends a variant; `ordinal` is its number in its file, and `index` its contig, start and end. Its fields
    /// follow with [`Self::info`], [`Self::format`] and [`Self::call`].
    ///
    /// # Errors
    ///
    /// If the strings hold more than 256 MiB.
    ///
    /// # Panics
    ///
    /// If the variant is of another contig than the last one, or starts before it.
    pub fn push(
        &mut self,
        interval: (Option<ContigId>, i64, i64),
        ordinal: u64,
        strings: &[&[u8]],
    ) -> Result<(), LayoutError> {
        self.genotypes
            .iter_mut()
            .for_each(|genotypes| genotypes.end_rows(self.coordinates.rows(), self.parts.samples));
        self.coordinates.push_strings(interval, ordinal, (&mut self.strings, strings))
    }

    /// Sets the value of a field of INFO of the last variant. Of several with one name, the first counts.
    #[inline]
    pub fn info(&mut self, id: &[u8], value: &[u8]) {
        let row = self.coordinates.rows() - 1;
        // Most variants have their fields in one order.
        let is_next =
            |field: &Field| field.section == Section::Info && strings::is_same(field.id.as_bytes(), id);
        let index = if self.fields.get(self.next_info).is_some_and(is_next) {
            self.next_info
        } else {
            self.field_index(Section::Info, id)
        };
        self.next_info = index + 1;
        self.fields.get_mut(index).into_iter().for_each(|field| field.set(row, value));
    }

    /// Sets FORMAT of the last variant, whose fields `ids` are.
    pub fn format<'a>(&mut self, format: &[u8], ids: impl Iterator<Item = &'a [u8]>) {
        if self.format.0 != format {
            let coordinates = ids.map(|id| self.field_index(Section::Format, id)).collect();
            self.format = (format.to_vec(), coordinates);
        }
    }

    /// Sets the value of a call of the last variant: of a sample, and of a field by its index in FORMAT.
    #[inline]
    pub fn call(&mut self, sample: usize, field: usize, value: &[u8]) {
        let row = (self.coordinates.rows() - 1) * self.parts.samples + sample;
        // A call beyond the last sample has no slot.
        let index = self.format.1.get(field).filter(|_| sample < self.parts.samples);
        match (index.and_then(|&field| self.fields.get_mut(field)), &mut self.genotypes) {
            (Some(Field { is_packed: true, .. }), Some(genotypes)) => genotypes.last.set(sample, value),
            (field, _) => field.into_iter().for_each(|field| field.set(row, value)),
        }
    }

    /// Sets all calls of the last variant from the text of their columns, if they need not be set one by one.
    pub fn all_calls(&mut self, columns: &[u8]) -> bool {
        let mut fields = self.format.1.iter().filter_map(|&field| self.fields.get(field));
        let first = fields.next();
        if fields.any(|field| field.is_selected) || self.format.0.starts_with(b":") {
            return false;
        }
        match (first, &mut self.genotypes) {
            (Some(Field { is_packed: true, .. }), Some(genotypes)) => genotypes.last.set_all(columns),
            (Some(Field { is_selected: true, .. }), _) => return false,
            _ => {}
        }
        true
    }

    /// Sets the [packed genotypes](genomdb_genome::variant::Calls) of the last variant, whose FORMAT is GT alone.
    pub fn packed_calls(&mut self, packed: &[u8]) {
        if let Some(genotypes) = &mut self.genotypes {
            return genotypes.rows.push(packed);
        }
        let calls = genomdb_genome::variant::Calls::of(packed);
        for sample in 0..calls.samples() {
            calls
                .genotypes()
                .nth(calls.code(sample))
                .into_iter()
                .for_each(|(text, _)| self.call(sample, 0, text));
        }
    }

    /// Finds a field, or adds it.
    fn field_index(&mut self, section: Section, id: &[u8]) -> usize {
        let known = match section {
            Section::Info => &mut self.info,
            Section::Format => &mut self.calls,
        };
        if let Some(&index) = known.get(id) {
            return index;
        }
        known.insert(id.to_vec(), self.fields.len());
        let id = String::from_utf8_lossy(id).into_owned();
        let column = NamedColumn::of(section, &id);
        let is_selected = self.selection.has(Column::Named(column));
        let is_packed = section == Section::Format && id == "GT" && self.genotypes.is_some();
        self.fields.push(Field { section, id, column, is_selected, is_packed, values: Strings::default() });
        self.fields.len() - 1
    }

    /// Returns the section and the name of each field that a variant had so far, selected or not.
    pub fn fields(&self) -> impl Iterator<Item = (Section, &str)> {
        self.fields.iter().map(|field| (field.section, field.id.as_str()))
    }

    /// Encodes the variants as block `number` of their source, and is ready for the next block.
    ///
    /// # Panics
    ///
    /// If no variant was pushed.
    pub fn finish(&mut self, number: u32) -> EncodedBlock {
        let _uncompressed = self.selection.is_for_one_query().then(page::Uncompressed::begin);
        let rows = self.coordinates.rows();
        let mut pages = self.coordinates.pages();
        if self.parts != SampleParts::new(self.parts.samples) {
            let mut mark = Vec::new();
            page::write(&mut mark, page::Encoding::Strings, 0, |_| ());
            pages.push((WIDE_PARTS, ColumnGroup::STRINGS, mark));
        }
        // The strings and INFO are stored in one group, and each field of FORMAT in others, which one value holds: the
        // calls of one sample are read with few others.
        let mut last = ColumnGroup::STRINGS;
        let (has_zones, mut zones) = (self.selection.has_zones(rows), Vec::new());
        let strings = (0..).zip(&self.strings).filter(|(index, _)| self.selection.has(Column::Value(*index)));
        for (index, column) in strings {
            let FieldPage { bytes: page, bounds, .. } =
                FieldPage::encode(column, None, has_zones, &mut self.scratch);
            pages.push((Column::Value(index), ColumnGroup::STRINGS, page));
            zones.extend(has_zones.then_some((Column::Value(index), bounds)));
        }
        let mut fields_seen = Vec::new();
        self.genotypes.iter_mut().for_each(|genotypes| genotypes.end_rows(rows, self.parts.samples));
        let mut genotypes = self.genotypes.as_mut().map(std::mem::take);
        let mut scratch = std::mem::take(&mut self.scratch);
        for field in self.fields.iter_mut().filter(|field| field.values.len() > 0) {
            field.values.pad(rows * if field.section == Section::Info { 1 } else { self.parts.samples });
        }
        for field in self.fields.iter().filter(|field| field.is_packed || !field.values.bytes.is_empty()) {
            let shape = if let Some(genotypes) = genotypes.take_if(|_| field.is_packed) {
                let (distinct, packed) =
                    genotypes.finish(self.parts.samples, !self.selection.is_for_one_query(), &mut scratch);
                for (column, page) in packed {
                    last.0 = last.0.saturating_add(1);
                    pages.push((column, last, page));
                }
                FieldPage::encode(&distinct, None, false, &mut scratch).shape
            } else if field.section == Section::Info {
                let page = FieldPage::encode(&field.values, None, has_zones, &mut scratch);
                pages.push((Column::Named(field.column), ColumnGroup::STRINGS, page.bytes));
                zones.extend(has_zones.then_some((Column::Named(field.column), page.bounds)));
                page.shape
            } else {
                self.encode_parts(field, (&mut pages, &mut last), &mut scratch)
            };
            // A field without any value adds nothing.
            fields_seen.extend(shape.map(|shape| VariantField {
                section: field.section,
                id: field.id.clone(),
                shape,
            }));
        }
        self.scratch = scratch;
        self.fields.iter_mut().for_each(|field| field.values.clear());
        let (mut directory, groups) = assembled(pages);
        directory.set_zones(zones);
        let entry = self.coordinates.take_entry(number, directory);
        self.strings.iter_mut().for_each(Strings::clear);
        EncodedBlock { entry, groups, tags_seen: Vec::new(), fields_seen, zones: Vec::new() }
    }

    /// Adds the pages of a field of FORMAT, in groups after the `last`; returns the form of its values.
    fn encode_parts(
        &self,
        field: &Field,
        (pages, last): (&mut Vec<super::coordinates::Page>, &mut ColumnGroup),
        scratch: &mut Scratch,
    ) -> Option<Shape> {
        let base = base_of(field.column.name).filter(|_| self.has_ranked_lists);
        let of_base = base.and_then(|(name, _)| self.fields.iter().find(|other| other.column.name == name));
        let (mut own, mut bases, mut shapes, mut bytes) =
            (Strings::default(), Strings::default(), Vec::new(), GROUP_BYTES_MAX);
        for part in 0..self.parts.count() {
            own.clear();
            own.extend_columns(&field.values, self.parts.samples, self.parts.samples(part));
            // A part without any value has no page.
            if own.bytes.is_empty() {
                continue;
            }
            bases.clear();
            of_base.into_iter().for_each(|base| {
                bases.extend_columns(&base.values, self.parts.samples, self.parts.samples(part))
            });
            bases.pad(own.len());
            let page = FieldPage::encode(&own, base.map(|(_, base)| (base, &bases)), false, scratch);
            shapes.extend(page.shape);
            bytes += page.bytes.len();
            if bytes > GROUP_BYTES_MAX {
                (last.0, bytes) = (last.0.saturating_add(1), page.bytes.len());
            }
            pages.push((Column::Named(NamedColumn { part: part as u16, ..field.column }), *last, page.bytes));
        }
        shapes.into_iter().reduce(Shape::or)
    }
}

impl Field {
    /// Sets the value of a row, if values of the field are encoded.
    #[inline]
    fn set(&mut self, row: usize, value: &[u8]) {
        if self.is_selected {
            self.values.set(row, value);
        }
    }
}

impl Strings {
    /// Sets the text of a row, those before it that have none being empty; a text that is set stays.
    #[inline]
    fn set(&mut self, row: usize, text: &[u8]) {
        if self.len() < row {
            self.pad(row);
        }
        if self.len() == row {
            self.push(text);
        }
    }

    /// Appends empty strings until there are so many rows.
    fn pad(&mut self, rows: usize) {
        self.ends.resize(rows, self.bytes.len());
    }

    /// Appends some columns of a table that is stored in `all` row by row, `width` strings each.
    fn extend_columns(&mut self, all: &Self, width: usize, columns: Range<usize>) {
        let mut first = columns.start;
        while let Some(ends @ &[.., end]) = all.ends.get(first..first + columns.len()) {
            let (start, shift) =
                (all.ends.get(first.wrapping_sub(1)).copied().unwrap_or(0), self.bytes.len());
            ends.iter().for_each(|end| self.ends.push(end - start + shift));
            genomdb_kernels::append_range(&all.bytes, start..end, &mut self.bytes);
            first += width;
        }
    }
}

#[cfg(test)]
mod tests;
