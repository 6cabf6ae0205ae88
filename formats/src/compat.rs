//! Released names and entry points that the product no longer uses.

use std::{io, ops::Range};

use arrow_schema::SchemaRef;
use genomdb_genome::{
    Line,
    alignment::Records,
    feature::{FeatureColumns, FeatureFormat},
};

use crate::{
    BcfField, Chunk, ChunkReader, Codec, FastaFile, FileIndex, FormatError, FormatWarning, Header,
    OpenOptions, PIECE_BASES, ReadOptions, Reader, RegionIndex, RejectedRecord, SequenceReader, SidecarFile,
    Source, TabularLayout, TabularReader, Tolerance, VcfColumns, feature_columns, merge_chunks,
    packed_line::PackedGenotypes, sam::Parser, variant_columns, warning::Warnings,
};
pub use crate::{RecordLocation as Place, SidecarFile as Beside};

/// See [`PackedGenotypes`].
#[deprecated(note = "renamed to `PackedGenotypes`")]
pub type Letters<'a> = PackedGenotypes<'a>;

/// See [`RejectedRecord`].
#[deprecated(note = "renamed to `RejectedRecord`")]
pub type SetAside = RejectedRecord;

/// See [`TabularLayout`].
#[deprecated(note = "renamed to `TabularLayout`")]
pub type Sheet = TabularLayout;

/// See [`TabularReader`].
#[deprecated(note = "renamed to `TabularReader`")]
pub type SheetReader = TabularReader;

/// See [`FormatWarning`].
#[deprecated(note = "renamed to `FormatWarning`")]
pub type Slip = FormatWarning;

/// See [`Chunk`].
#[deprecated(note = "renamed to `Chunk`")]
pub type Stretch = Chunk;

/// See [`ChunkReader`].
#[deprecated(note = "renamed to `ChunkReader`")]
pub type Stretches<R> = ChunkReader<R>;

/// See [`VcfColumns`].
#[deprecated(note = "renamed to `VcfColumns`")]
pub type VariantTexts<'a> = VcfColumns<'a>;

/// See [`PIECE_BASES`].
#[deprecated(note = "renamed to `PIECE_BASES`")]
pub const PIECE_LETTERS: usize = PIECE_BASES;

/// See [`feature_columns`].
#[deprecated(note = "renamed to `feature_columns`")]
pub fn feature_texts<'a>(format: FeatureFormat, line: &Line<'a>) -> FeatureColumns<'a> {
    feature_columns(format, line)
}

/// See [`variant_columns`].
#[deprecated(note = "renamed to `variant_columns`")]
pub fn variant_texts<'a>(line: &Line<'a>) -> VcfColumns<'a> {
    variant_columns(line)
}

/// See [`merge_chunks`].
#[deprecated(note = "renamed to `merge_chunks`")]
pub fn join_stretches(stretches: &mut Vec<Chunk>) {
    merge_chunks(stretches);
}

/// Appends the records of lines that a program made, the first of which has this `number` among all.
///
/// # Errors
///
/// If a line is no record, or names a contig that the header lacks.
#[deprecated(note = "`AlignmentEncoder` makes records of rows without SAM text")]
pub fn read_lines(
    lines: &[u8],
    header: &Header,
    number: u64,
    records: &mut Records,
) -> Result<(), FormatError> {
    let (mut parser, mut warnings, file) = (Parser::default(), Warnings::new(false), "the result".into());
    let lines = lines.split(|&byte| byte == b'\n').filter(|line| !line.is_empty());
    (number..).zip(lines).try_for_each(|(number, line)| {
        let name = line.split(|&byte| byte == b'\t').next();
        let pushed = parser.push(line, header, records, &mut warnings);
        pushed.map_err(|fault| FormatError::record(&file, number, name, fault))
    })
}

/// The options of [`TabularLayout::of`].
#[derive(Clone, Debug, Default)]
pub struct SheetOptions {
    /// Whether the first row has the names of the columns; by default, this is detected.
    pub header: Option<bool>,
    /// The columns of the table that takes the rows, if there is one.
    pub table: Option<SchemaRef>,
}

impl TabularLayout {
    /// Reads a tabular file to its end.
    ///
    /// # Errors
    ///
    /// As [`Self::with_options`].
    pub fn of(
        source: Source,
        options: &OpenOptions,
        tolerance: Tolerance,
        wish: &SheetOptions,
    ) -> Result<Self, FormatError> {
        let read = ReadOptions { header: wish.header, ..ReadOptions::default() };
        Self::with_options(source, (options, read), tolerance, wish.table.as_ref())
    }

    /// See [`Self::warnings`].
    #[deprecated(note = "renamed to `warnings`")]
    pub fn slips(&self) -> &[FormatWarning] {
        self.warnings()
    }
}

impl TabularReader {
    /// See [`Self::layout`].
    #[deprecated(note = "renamed to `layout`")]
    pub fn sheet(&self) -> &TabularLayout {
        self.layout()
    }

    /// See [`Self::take_rejected`].
    #[deprecated(note = "renamed to `take_rejected`")]
    pub fn take_set_aside(&mut self) -> Vec<RejectedRecord> {
        self.take_rejected()
    }
}

impl<C: Codec> Reader<C> {
    /// See [`Self::warnings`].
    #[deprecated(note = "renamed to `warnings`")]
    pub fn slips(&self) -> &[FormatWarning] {
        self.warnings()
    }

    /// See [`Self::take_rejected`].
    #[deprecated(note = "renamed to `take_rejected`")]
    pub fn take_set_aside(&mut self) -> Vec<RejectedRecord> {
        self.take_rejected()
    }
}

impl SequenceReader {
    /// See [`Self::warnings`].
    #[deprecated(note = "renamed to `warnings`")]
    pub fn slips(&self) -> &[FormatWarning] {
        self.warnings()
    }

    /// See [`Self::take_rejected`].
    #[deprecated(note = "renamed to `take_rejected`")]
    pub fn take_set_aside(&mut self) -> Vec<RejectedRecord> {
        self.take_rejected()
    }
}

impl SidecarFile {
    /// See [`Self::extension`].
    #[deprecated(note = "renamed to `extension`")]
    pub fn ending(&self) -> &'static str {
        self.extension()
    }
}

impl FileIndex {
    /// See [`Self::extension`].
    #[deprecated(note = "renamed to `extension`")]
    pub fn ending(&self) -> &'static str {
        self.extension()
    }
}

impl RegionIndex {
    /// See [`Self::chunks`].
    #[deprecated(note = "renamed to `chunks`")]
    pub fn stretches(&self, contig: usize, start: u64, end: u64) -> Vec<Chunk> {
        self.chunks(contig, start, end)
    }
}

impl FastaFile {
    /// See [`Self::bases`].
    #[deprecated(note = "renamed to `bases`")]
    pub fn letters(&self, name: &str, bases: Range<u64>) -> Result<String, String> {
        self.bases(name, bases)
    }
}

impl BcfField<'_> {
    /// See [`Self::put_strings`].
    #[deprecated(note = "renamed to `put_strings`")]
    pub fn put_texts(self, values: &[Option<&[u8]>]) -> io::Result<()> {
        self.put_strings(values)
    }
}

/// Appends the pieces of a reference as the text that they were; `header` is the one of its source.
#[deprecated(note = "it holds a whole sequence in memory")]
pub fn put_assembly(header: &[u8], bases: impl Fn(&str) -> String, out: &mut Vec<u8>) {
    let mut lines = header.split(|&byte| byte == b'\n');
    while let (Some(name), Some(fields)) = (lines.next(), lines.next()) {
        let fields = String::from_utf8_lossy(fields);
        let field = |key: &str| fields.split('\t').find_map(|field| field.strip_prefix(key));
        out.extend_from_slice(name);
        out.push(b'\n');
        let (bases, form) = (bases(field("SN:").unwrap_or_default()), field("li:").unwrap_or_default());
        if !bases.is_empty() || !form.is_empty() {
            crate::sequences::text::put_lines(&bases, form, out);
        }
    }
}
