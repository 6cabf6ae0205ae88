//! The kinds of records that can be loaded: how a file of each is opened, and how its records become blocks.

use std::sync::Arc;

use genomdb_formats::{
    AlignmentCodec, AssemblyCodec, AssemblyReader, Codec, FeatureCodec, FeatureReader, Format, FormatError,
    Reader, Survey, VariantCodec, VariantReader, feature_columns, feature_values, packed_line,
    variant_columns, variant_contigs, variant_values,
};
use genomdb_genome::{
    Contigs, Head, Line, LineHead,
    alignment::{Record, RecordHead},
    feature::{FeatureFormat, STRING_COLUMNS},
    masked, variant,
};
use genomdb_layout::{
    LayoutError,
    block::{
        AlignmentBlockBuilder, BlockConfig, EncodedBlock, Selection, TextBlockBuilder, VariantBlockBuilder,
    },
    catalog::TableKind,
};

use crate::{
    catalog::upgrade,
    load::{LoadSettings, input::Input},
    read::{Decode, alignment_decoder, export::variant_decoder},
    sort::records::Sortable,
};

/// A kind of records, by the codec that reads them.
pub(crate) trait Kind: Codec<Head: Sortable> + Sized {
    type Encoder: Encoder<Head = Self::Head>;
    /// The kind of the table that the records become.
    const TABLE: TableKind;
    /// Makes the function that reads stored records as they were loaded, from the contigs and the number of samples. A
    /// kind without one is read twice anyway, so its pipes are kept.
    const DECODER: Option<NewDecoder<Self::Head>> = None;

    /// Opens a file; after the `last` time, a pipe's bytes are not kept any more.
    fn open(input: &Input, settings: &LoadSettings, last: bool) -> Result<Reader<Self>, FormatError>;
}

type NewDecoder<H> = fn(Contigs, usize) -> Decode<H>;

/// The form of the blocks that are made of a file.
#[derive(Clone, Debug)]
pub(crate) struct BlockForm {
    pub(crate) format: Format,
    /// The number of samples whose calls appear in the file.
    pub(crate) samples: usize,
    pub(crate) config: BlockConfig,
    pub(crate) selection: Selection,
    pub(crate) layout: Layout,
}

/// The newest layout that every node reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Layout {
    Version8,
    Version13,
    Version15,
    Current,
}

impl Layout {
    /// Asks the nodes of a cluster. Blocks.
    pub(crate) fn read(database: &crate::Database) -> Result<Self, crate::LoadError> {
        if upgrade::is_held_back_now(database)? {
            return Ok(Self::Version8);
        }
        Ok(match upgrade::shared_layout(database) {
            upgrade::TYPED_PAGES.. => Self::Current,
            15.. => Self::Version15,
            _ => Self::Version13,
        })
    }
}

/// Makes blocks of records, on a thread of its own.
pub(crate) trait Encoder {
    type Head: Sortable;

    /// Returns an encoder for the records of a file.
    fn new(form: &BlockForm) -> Self;
    fn push(&mut self, record: &<Self::Head as Head>::Record<'_>, ordinal: u64) -> Result<(), LayoutError>;
    /// Encodes the records that were pushed as block `number` of their source.
    fn finish(&mut self, number: u32) -> EncodedBlock;
}

impl Kind for AlignmentCodec {
    type Encoder = AlignmentBlockBuilder;
    const TABLE: TableKind = TableKind::Alignments;
    const DECODER: Option<NewDecoder<RecordHead>> = Some(|_, _| alignment_decoder());

    fn open(input: &Input, settings: &LoadSettings, last: bool) -> Result<Reader<Self>, FormatError> {
        let known = Some(Arc::clone(&settings.references));
        genomdb_formats::open_knowing(input.source(last), &settings.options, settings.tolerance, known)
    }
}

impl Encoder for AlignmentBlockBuilder {
    type Head = RecordHead;

    fn new(form: &BlockForm) -> Self {
        let builder = Self::with_selection(form.config, form.selection.clone());
        match form.layout {
            Layout::Version8 => builder.without_fast_codes(),
            Layout::Version13 => builder.for_layout_13(),
            Layout::Version15 | Layout::Current => builder,
        }
    }

    fn push(&mut self, record: &Record<'_>, ordinal: u64) -> Result<(), LayoutError> {
        Self::push(self, record, ordinal)
    }

    fn finish(&mut self, number: u32) -> EncodedBlock {
        Self::finish(self, number)
    }
}

impl Kind for FeatureCodec {
    type Encoder = FeatureEncoder;
    const TABLE: TableKind = TableKind::Features;

    fn open(input: &Input, settings: &LoadSettings, last: bool) -> Result<Reader<Self>, FormatError> {
        let survey = Survey::with_options(input.source(false), &settings.options, &settings.read)?;
        FeatureReader::open(input.source(last), &settings.options, settings.tolerance, survey)
    }
}

/// Divides lines of features into their columns, and makes blocks of these.
pub(crate) struct FeatureEncoder {
    format: FeatureFormat,
    is_stored: bool,
    has_strings: [bool; STRING_COLUMNS],
    builder: TextBlockBuilder,
}

impl Encoder for FeatureEncoder {
    type Head = LineHead;

    fn new(form: &BlockForm) -> Self {
        // A reader of features has no other format.
        let format = form.format.features().unwrap_or(FeatureFormat::Bed);
        Self {
            format,
            is_stored: !form.selection.is_for_one_query(),
            has_strings: selected_strings(&form.selection),
            builder: TextBlockBuilder::with_selection(STRING_COLUMNS, form.selection.clone()),
        }
    }

    fn push(&mut self, line: &Line<'_>, ordinal: u64) -> Result<(), LayoutError> {
        let locus = (line.contig, line.start, line.end);
        if self.has_strings == [false; STRING_COLUMNS] {
            return self.builder.push(locus, ordinal, &[]);
        }
        let mut strings = if self.is_stored {
            feature_columns(self.format, line)
        } else {
            feature_values(self.format, line)
        };
        if !self.is_stored {
            strings.line = line.text;
        }
        self.builder.push(locus, ordinal, &only(strings.all(), self.has_strings))
    }

    fn finish(&mut self, number: u32) -> EncodedBlock {
        self.builder.finish(number)
    }
}

impl Kind for VariantCodec {
    type Encoder = VariantEncoder;
    const TABLE: TableKind = TableKind::Variants;
    const DECODER: Option<NewDecoder<LineHead>> = Some(variant_decoder);

    fn open(input: &Input, settings: &LoadSettings, last: bool) -> Result<Reader<Self>, FormatError> {
        let contigs = match settings.finds_contigs {
            true => Some(variant_contigs(input.source(false), &settings.options)?),
            false => None,
        };
        let mut reader =
            VariantReader::open_packed(input.source(last), &settings.options, settings.tolerance, contigs)?;
        if input.is_own() {
            reader.take_packed_lines();
        }
        if matches!(input, Input::Stream { .. }) {
            reader.take_unlisted_contigs();
        }
        Ok(reader)
    }
}

/// Divides lines of variants into their columns and fields, and makes blocks of these.
pub(crate) struct VariantEncoder {
    pub(crate) builder: VariantBlockBuilder,
    samples: usize,
    is_stored: bool,
    has_info: bool,
    has_strings: [bool; variant::STRING_COLUMNS],
}

impl Encoder for VariantEncoder {
    type Head = LineHead;

    fn new(&BlockForm { samples, ref selection, layout, .. }: &BlockForm) -> Self {
        let builder =
            VariantBlockBuilder::with_selection((variant::STRING_COLUMNS, samples), selection.clone());
        let builder = match layout {
            Layout::Version8 => builder.without_packing(),
            Layout::Version13 => builder.for_layout_13(),
            Layout::Version15 | Layout::Current => builder.with_wide_parts(),
        };
        Self {
            builder,
            samples,
            is_stored: !selection.is_for_one_query(),
            has_info: selection.has_info(),
            has_strings: selected_strings(selection),
        }
    }

    fn push(&mut self, line: &Line<'_>, ordinal: u64) -> Result<(), LayoutError> {
        let packed = packed_line::split(line.text, self.samples).filter(|_| self.is_stored);
        let site = Line { text: packed.map_or(line.text, |(site, _)| site), ..*line };
        let strings = if self.is_stored { variant_columns(&site) } else { variant_values(&site) };
        // A line that is stored as a whole needs its columns.
        if packed.is_some() && !matches!(strings.all(), [.., b""]) {
            return self.push(
                &Line { text: packed_line::unpacked(line.text, self.samples, &mut Vec::new()), ..*line },
                ordinal,
            );
        }
        let builder = &mut self.builder;
        builder.push((line.contig, line.start, line.end), ordinal, &only(strings.all(), self.has_strings))?;
        if self.has_info {
            strings.info().for_each(|(id, value)| builder.info(id, value));
        }
        builder.format(strings.format(), strings.format_ids());
        if let Some((_, genotypes)) = packed {
            builder.packed_calls(&genotypes.bytes());
        } else if !builder.all_calls(strings.calls()) {
            strings.each_call(|sample, field, value| builder.call(sample, field, value));
        }
        Ok(())
    }

    fn finish(&mut self, number: u32) -> EncodedBlock {
        self.builder.finish(number)
    }
}

fn selected_strings<const N: usize>(selection: &Selection) -> [bool; N] {
    std::array::from_fn(|index| selection.has(genomdb_layout::block::Column::Value(index as u16)))
}

/// Empties the columns that are not `selected`.
fn only<const N: usize>(mut strings: [&[u8]; N], selected: [bool; N]) -> [&[u8]; N] {
    strings
        .iter_mut()
        .zip(selected)
        .filter(|(_, is_selected)| !is_selected)
        .for_each(|(text, _)| *text = b"");
    strings
}

impl Kind for AssemblyCodec {
    type Encoder = PieceEncoder;
    const TABLE: TableKind = TableKind::Sequences;

    fn open(input: &Input, settings: &LoadSettings, last: bool) -> Result<Reader<Self>, FormatError> {
        let aliases = settings.assembly.clone().unwrap_or_default();
        let source = |is_second: bool| input.source(last && is_second);
        AssemblyReader::open(source, &settings.options, settings.tolerance, &aliases)
    }
}

/// Makes blocks of pieces of sequences.
pub(crate) struct PieceEncoder {
    builder: TextBlockBuilder,
    kept: Vec<u8>,
}

impl Encoder for PieceEncoder {
    type Head = LineHead;

    fn new(form: &BlockForm) -> Self {
        Self { builder: TextBlockBuilder::with_selection(1, form.selection.clone()), kept: Vec::new() }
    }

    fn push(&mut self, piece: &Line<'_>, ordinal: u64) -> Result<(), LayoutError> {
        self.kept.clear();
        masked::put(piece.text, &mut self.kept);
        self.builder.push((piece.contig, piece.start, piece.end), ordinal, &[&self.kept])
    }

    fn finish(&mut self, number: u32) -> EncodedBlock {
        self.builder.finish(number)
    }
}
