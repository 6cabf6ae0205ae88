//! Writes alignments with their header: as SAM, as BAM before it is compressed, or as CRAM.

use std::io::{self, Write};

use genomdb_genome::{
    ContigId, Contigs,
    alignment::{
        Record,
        tag::{TagKey, keep},
    },
};

use crate::{CramOptions, CramWriter, Header, SidecarFile, bam::BamWriter, sam};

/// The format of a file with alignments.
#[derive(Clone, Debug, Default)]
pub enum AlignmentForm {
    /// SAM.
    #[default]
    Sam,
    /// BAM, before it is compressed.
    Bam,
    /// CRAM.
    Cram(CramOptions),
}

/// The file that alignments become.
#[derive(Clone, Debug, Default)]
pub struct AlignmentFile<'a> {
    /// The format.
    pub form: AlignmentForm,
    /// The text of the header.
    pub header: &'a [u8],
    /// The contigs by whose numbers records have their positions, with their names in the file.
    pub contigs: Contigs,
    /// The contigs of the header, in its order.
    pub listed: &'a [ContigId],
    /// The tags that records keep, if not all.
    pub tags: Option<Vec<TagKey>>,
    /// Whether an index is made.
    pub has_index: bool,
}

/// Writes a header and records.
pub struct AlignmentWriter<W: Write> {
    output: Output<W>,
    tags: Option<Vec<TagKey>>,
    kept: Vec<u8>,
}

enum Output<W: Write> {
    Sam(sam::Writer<W>, Contigs),
    Bam(BamWriter<W>),
    Cram(Box<CramWriter<W>>),
}

impl<W: Write> AlignmentWriter<W> {
    /// Writes the header.
    ///
    /// # Errors
    ///
    /// If the output fails, or the header is longer than BAM allows.
    pub fn new(output: W, file: AlignmentFile<'_>) -> io::Result<Self> {
        let AlignmentFile { form, header, contigs, listed, tags, has_index } = file;
        let output = match form {
            AlignmentForm::Bam => Output::Bam(BamWriter::new(output, header, (&contigs, listed), has_index)?),
            AlignmentForm::Cram(options) => {
                let options = CramOptions { has_index, ..options };
                Output::Cram(Box::new(CramWriter::begin(output, header, (&contigs, listed), &options, true)?))
            }
            AlignmentForm::Sam => {
                let mut writer = sam::Writer::new(output);
                writer.write_header(&Header { text: header.to_vec(), ..Header::default() })?;
                Output::Sam(writer, contigs)
            }
        };
        Ok(Self { output, tags, kept: Vec::new() })
    }

    /// Writes a record.
    ///
    /// # Errors
    ///
    /// If the output fails, or the format cannot hold the record.
    pub fn write(&mut self, record: &Record<'_>) -> io::Result<()> {
        let mut record = *record;
        if let Some(tags) = &self.tags {
            self.kept.clear();
            keep(record.tags, tags, &mut self.kept);
            record.tags = &self.kept;
        }
        match &mut self.output {
            Output::Sam(writer, contigs) => writer.write(&record, contigs),
            Output::Bam(writer) => writer.write(&record),
            Output::Cram(writer) => writer.write(&record),
        }
    }

    /// Ends the file, and returns its index, if one was requested and the format has one.
    ///
    /// # Errors
    ///
    /// If the output fails.
    pub fn finish(self) -> io::Result<Option<SidecarFile>> {
        Ok(match self.output {
            Output::Sam(..) => None,
            Output::Bam(writer) => writer.into_index().map(SidecarFile::Records),
            Output::Cram(writer) => writer.finish()?.1.map(|index| SidecarFile::Other("crai", index)),
        })
    }
}
