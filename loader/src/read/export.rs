//! Writes a source as the text that its file was: SAM, VCF, BED and the like, GFF3, GTF, FASTA, FASTQ.

mod bcf;
mod lines;
mod sequences;
mod variants;

pub(crate) use lines::variant_decoder;
pub use lines::{indexed, lines_of, packed_lines_of, sites_of};

use std::{
    borrow::Cow,
    io::{self, Write},
};

use genomdb_formats::{
    AlignmentFile, AlignmentForm, AlignmentWriter, CramOptions, Format, SidecarFile, UsedNames,
    with_sample_of_calls, with_sample_of_reads,
};
use genomdb_genome::{alignment::tag::TagKey, pseudonyms::Pseudonyms};
use genomdb_layout::catalog::{Catalog, SourceSummary, TableKind};

use crate::{
    CancelToken, Config, Database, LoadError, OtherKind, catalog::names::find_source, read::SourceReader,
};

/// The form in which a source is written.
#[derive(Clone, Debug, Default)]
pub enum SourceForm {
    /// The text of its file, or of one that says the same: SAM of BAM and CRAM, VCF of BCF.
    #[default]
    Text,
    /// Alignments as BAM, before it is compressed.
    Bam,
    /// Alignments as CRAM.
    Cram(CramOptions),
    /// Variants as BCF, before it is compressed.
    Bcf,
}

/// The part of a source that is written, and its form.
#[derive(Clone, Debug, Default)]
pub struct Export {
    /// The form.
    pub form: SourceForm,
    /// Whether an index is made.
    pub has_index: bool,
    /// The indexes of the samples of variants, if not all.
    pub samples: Option<Vec<usize>>,
    /// The tags that alignments keep, if not all.
    pub tags: Option<Vec<TagKey>>,
    /// Whether the header of variants tells that this program chose some of their samples.
    pub has_program: bool,
}

/// The reader of a source that is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Recipient {
    /// Gets the file as it came.
    User,
    /// Also gets the [notes](genomdb_genome::notes) of its header.
    Table,
    /// Gets the notes, and [packed lines](genomdb_formats::packed_line).
    Plink,
    /// Gets the notes, and packed lines in which each genotype is as it was loaded. Each line ends with LF.
    #[doc(hidden)]
    Copy,
}

/// The error of writing a source.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// The source cannot be read, or has no text.
    #[error(transparent)]
    Read(#[from] LoadError),
    /// The output refused the bytes.
    #[error(transparent)]
    Write(#[from] io::Error),
}

/// The records that were written, and their index if one was requested and their format has one.
#[derive(Debug)]
pub struct Written {
    /// The number of records.
    pub records: u64,
    /// The index.
    pub index: Option<SidecarFile>,
}

/// Returns the header of a source with the names that its samples were given, wherever it has those of the file.
pub fn named_header<'a>(kind: TableKind, source: &SourceSummary, header: &'a [u8]) -> Cow<'a, [u8]> {
    named_header_within(&Pseudonyms::default(), kind, source, header)
}

/// As [`named_header`], also for the samples of other sources that the header mentions.
#[doc(hidden)]
pub fn named_header_within<'a>(
    of_table: &Pseudonyms<'_>,
    kind: TableKind,
    source: &SourceSummary,
    header: &'a [u8],
) -> Cow<'a, [u8]> {
    let is_of_all = |sample| source.read_groups.iter().all(|group| group.sample.as_ref() == Some(sample));
    let mentions = source.pseudonyms(kind, header).within(of_table).in_header(header);
    let named = match (kind, source.samples.as_slice()) {
        (TableKind::Variants, [_, ..]) => with_sample_of_calls(&mentions, &source.samples),
        (TableKind::Alignments, [sample]) if is_of_all(sample) => with_sample_of_reads(&mentions, sample),
        _ => Cow::Borrowed(&*mentions),
    };
    match named {
        Cow::Owned(named) => named.into(),
        Cow::Borrowed(_) => mentions,
    }
}

/// Reads the names of filters and fields that the variants of a source use. Blocks.
///
/// # Errors
///
/// If there is no such source, or it cannot be read.
pub fn used_names(
    database: &Database,
    catalog: &Catalog,
    (dataset, table, source): (&str, &str, &str),
) -> Result<UsedNames, LoadError> {
    let (entry, summary) = find_source(catalog, dataset, table, source)?;
    lines::used_names(&database.source(entry.id, summary.id), summary)
}

/// Writes the header and the records of a source, in the order of its file. Blocks.
///
/// # Errors
///
/// If there is no such source, it has no text, or it cannot be read; if the output refuses the bytes; if cancelled.
pub fn write_with_notes(
    database: &Database,
    catalog: &Catalog,
    (dataset, table, source): (&str, &str, &str),
    (export, recipient): (&Export, Recipient),
    (config, cancel): (&Config, &CancelToken),
    output: &mut dyn Write,
) -> Result<Written, ExportError> {
    let (entry, summary) = find_source(catalog, dataset, table, source)?;
    let stored = database.source(entry.id, summary.id);
    let (pseudonyms, mut index) = (catalog.people().pseudonyms(entry), None);
    match entry.kind {
        TableKind::Alignments => {
            let mut reader = SourceReader::open(database, entry, summary, config.clone())?;
            let header = named_header_within(&pseudonyms, entry.kind, summary, reader.header_text());
            let file = AlignmentFile {
                form: match &export.form {
                    SourceForm::Bam => AlignmentForm::Bam,
                    SourceForm::Cram(options) => AlignmentForm::Cram(options.clone()),
                    SourceForm::Text | SourceForm::Bcf => AlignmentForm::Sam,
                },
                header: &header,
                contigs: reader.contigs().clone(),
                listed: reader.contigs_of_header(),
                tags: export.tags.clone(),
                has_index: export.has_index,
            };
            let mut writer = AlignmentWriter::new(output, file)?;
            while let Some(records) = reader.next_batch()? {
                cancel.check()?;
                records.iter().try_for_each(|record| writer.write(&record))?;
            }
            index = writer.finish()?;
        }
        TableKind::Variants | TableKind::Features => {
            index = lines::write(
                stored,
                (entry, summary, &pseudonyms),
                (export, recipient),
                (config, cancel),
                output,
            )?;
        }
        TableKind::Sequences => sequences::write_reference(&stored, entry, summary, output)?,
        TableKind::Rows
            if [Format::Fasta, Format::Fastq].iter().any(|format| summary.format == format.to_string()) =>
        {
            sequences::write_rows(&stored, entry, summary, cancel, output)?;
        }
        TableKind::Rows => {
            let (dataset, table, loaded) = (dataset.to_owned(), table.to_owned(), TableKind::Sequences);
            let found = OtherKind::Table(entry.kind);
            return Err(LoadError::WrongKind { dataset, table, found, loaded }.into());
        }
    }
    Ok(Written { records: summary.records, index })
}
