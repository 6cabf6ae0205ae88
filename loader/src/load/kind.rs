//! The kinds of records that can be loaded: how a file of each is opened, and how its records become blocks.

use std::sync::Arc;

use genomdb_formats::{
    AlignmentCodec, AssemblyCodec, AssemblyReader, Codec, FeatureCodec, FeatureReader, Format, FormatError,
    Reader, Survey, VariantCodec, VariantReader, feature_texts, variant_contigs, variant_texts,
};
use genomdb_genome::{
    Head, Line, LineHead,
    alignment::{Record, RecordHead},
    feature::{FeatureFormat, TEXTS},
    masked, variant,
};
use genomdb_layout::{
    LayoutError,
    block::{
        AlignmentBlockBuilder, BlockConfig, EncodedBlock, Selection, TextBlockBuilder, VariantBlockBuilder,
    },
    catalog::TableKind,
};

use crate::load::{LoadSettings, input::Input, records::Sortable};

/// A kind of records, by the codec that reads them.
pub(crate) trait Kind: Codec<Head: Sortable> + Sized {
    type Encoder: Encoder<Head = Self::Head>;
    /// The kind of the table that the records become.
    const TABLE: TableKind;

    /// Opens a file; after the `last` time, a pipe's bytes are not kept any more.
    fn open(input: &Input, settings: &LoadSettings, last: bool) -> Result<Reader<Self>, FormatError>;
}

/// The form of the blocks that are made of a file.
#[derive(Clone, Debug)]
pub(crate) struct BlockForm {
    pub(crate) format: Format,
    /// The number of samples whose calls stand in the file.
    pub(crate) samples: usize,
    pub(crate) config: BlockConfig,
    pub(crate) selection: Selection,
    /// Whether a node of the previous release may have to read them.
    pub(crate) is_held_back: bool,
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

    fn open(input: &Input, settings: &LoadSettings, last: bool) -> Result<Reader<Self>, FormatError> {
        let known = Some(Arc::clone(&settings.references));
        genomdb_formats::open_knowing(input.source(last), &settings.options, settings.tolerance, known)
    }
}

impl Encoder for AlignmentBlockBuilder {
    type Head = RecordHead;

    fn new(form: &BlockForm) -> Self {
        let builder = Self::with_selection(form.config, form.selection.clone());
        if form.is_held_back { builder.without_fast_codes() } else { builder }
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

/// Divides lines of features into their texts, and makes blocks of these.
pub(crate) struct FeatureEncoder {
    format: FeatureFormat,
    builder: TextBlockBuilder,
}

impl Encoder for FeatureEncoder {
    type Head = LineHead;

    fn new(form: &BlockForm) -> Self {
        // A reader of features has no other format.
        let format = form.format.features().unwrap_or(FeatureFormat::Bed);
        Self { format, builder: TextBlockBuilder::with_selection(TEXTS, form.selection.clone()) }
    }

    fn push(&mut self, line: &Line<'_>, ordinal: u64) -> Result<(), LayoutError> {
        let locus = (line.contig, line.start, line.end);
        self.builder.push(locus, ordinal, &feature_texts(self.format, line).all())
    }

    fn finish(&mut self, number: u32) -> EncodedBlock {
        self.builder.finish(number)
    }
}

impl Kind for VariantCodec {
    type Encoder = VariantBlockBuilder;
    const TABLE: TableKind = TableKind::Variants;

    fn open(input: &Input, settings: &LoadSettings, last: bool) -> Result<Reader<Self>, FormatError> {
        let contigs = match settings.finds_contigs {
            true => Some(variant_contigs(input.source(false), &settings.options)?),
            false => None,
        };
        VariantReader::open(input.source(last), &settings.options, settings.tolerance, contigs)
    }
}

impl Encoder for VariantBlockBuilder {
    type Head = LineHead;

    fn new(form: &BlockForm) -> Self {
        let builder = Self::with_selection((variant::TEXTS, form.samples), form.selection.clone());
        if form.is_held_back { builder.without_packing() } else { builder }
    }

    fn push(&mut self, line: &Line<'_>, ordinal: u64) -> Result<(), LayoutError> {
        let texts = variant_texts(line);
        Self::push(self, (line.contig, line.start, line.end), ordinal, &texts.all())?;
        texts.info().for_each(|(id, value)| self.info(id, value));
        self.format(texts.format(), texts.format_ids());
        if !self.all_calls(texts.calls()) {
            texts.each_call(|sample, field, value| self.call(sample, field, value));
        }
        Ok(())
    }

    fn finish(&mut self, number: u32) -> EncodedBlock {
        Self::finish(self, number)
    }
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
