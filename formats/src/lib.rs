//! Genomic file formats to records and back; the only crate that knows how they are compressed.
//!
//! [`FileType`] is the registry of formats, and [`format_of`] detects that of a file. [`FeatureReader`] reads BED, GFF3 and GTF as
//! [lines](genomdb_genome::Lines), [`VariantReader`] VCF and BCF, [`SequenceReader`] FASTA and FASTQ.
//!
//! [`open`] sniffs SAM (plain, gzip, BGZF), BAM and CRAM by content and returns an [`AlignmentReader`] that
//! fills [`genomdb_genome::alignment::Records`]. Every codec checks the records that it reads, so that no
//! later stage checks them again; a mistake is a [`FormatError`] that names file, record, field and reason. A
//! breach of a specification that loses nothing is a [`FormatWarning`], which is counted and read over. The crate does
//! not sort. [`FileIndex`] makes the sidecar index of a file that is written, and [`RegionIndex`] reads it.

mod alignment_writer;
mod alignments;
mod assembly;
mod bam;
mod batches;
mod bgzf;
mod big_writer;
mod byte_stream;
#[deprecated(note = "only programs of earlier releases use this")]
mod compat;
mod cram;
mod cram_index;
mod decompressed;
mod detect;
mod encode;
mod error;
mod features;
mod file_index;
mod header;
mod json;
mod line_ends;
mod line_writer;
mod long_cigar;
mod mentions;
mod merge;
mod plink;
mod read_options;
mod reader;
mod reference;
mod region_index;
mod registry;
mod rejected;
mod rules;
pub mod sam;
mod sequences;
mod sidecar;
mod source;
mod tabular;
pub mod text;
mod variants;
mod warning;
mod workers;

pub use alignment_writer::{AlignmentFile, AlignmentForm, AlignmentWriter};
pub use alignments::{AlignmentCodec, AlignmentReader, open, open_knowing, open_with};
pub use assembly::{Aliases, AssemblyCodec, AssemblyReader, PIECE_BASES, write_assembly};
pub use bam::{BamWriter, LongFields};
pub use batches::{BatchReader, FetchRange, with_columns_of};
pub use bgzf::{BgzfWriter, BlockStarts, ChunkReader};
pub use big_writer::{BigFile, BigFormat, BigWriter};
pub use cram::{CramOptions, CramVersion, CramWriter};
pub use cram_index::{CramIndex, CramParts};
pub use decompressed::decompressed;
pub use detect::{Format, format_of, format_with, is_named_as_features};
pub use encode::{
    AlignmentEncoder, ColumnUse, FeatureEncoder, Genes, RecordFormat, RowLayout, VariantEncoder,
    tags_as_text, variant_fields,
};
pub use error::{Fault, FormatError};
pub use features::{
    FeatureCodec, FeatureReader, Survey, columns as feature_columns, feature_header, put_line as put_feature,
    values as feature_values,
};
pub use file_index::{FileIndex, IndexedFormat, RecordOutput};
pub use header::{Header, ReadGroup};
pub use line_ends::LineEnds;
pub use line_writer::{LineFile, LineWriter};
pub use mentions::{has_word, is_distinctive, without_history, without_mentions};
pub use merge::{
    AlignmentHeader, Renames, VariantHeader, interval_list_header, merged_feature_header,
    missing_definitions, renamed_info_line, with_allele_numbers, with_contig_names, with_definitions,
    with_read_groups, with_sample_of_calls, with_sample_of_reads,
};
pub use plink::PlinkEncoder;
pub use read_options::ReadOptions;
pub use reader::{Codec, OpenOptions, Reader};
pub use reference::{FastaFile, FastaScan, KnownSequence, KnownSequences};
pub use region_index::{Chunk, RegionIndex, merge_chunks};
pub use registry::FileType;
pub use rejected::{OnBadRecord, RejectedRecord, Tolerance};
pub use sequences::{SequenceReader, put_sequences};
pub use sidecar::SidecarFile;
pub use source::Source;
pub use tabular::{TabularLayout, TabularReader};
pub use variants::{
    BcfEncoder, BcfField, UsedNames, VariantCodec, VariantReader, VcfColumns, Withdrawal,
    columns as variant_columns, is_reserved_field, packed_line, put_line as put_variant, put_samples,
    put_site, values as variant_values, variant_contigs,
};
pub use warning::{FormatWarning, RecordLocation};
pub use workers::Workers;

#[expect(deprecated)]
pub use crate::compat::{
    Beside, PIECE_LETTERS, Place, SetAside, Sheet, SheetOptions, SheetReader, Slip, Stretch, Stretches,
    VariantTexts, feature_texts, join_stretches, put_assembly, variant_texts,
};
