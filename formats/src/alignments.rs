//! Alignments in any of their formats: opens a file, and reads it with the format's codec.

use std::sync::Arc;

use genomdb_genome::alignment::{RecordHead, Records};

use crate::{
    Format, FormatError, Header, KnownSequences, LongFields, OpenOptions, Source, Tolerance, bam,
    byte_stream::ByteStream,
    cram,
    detect::detect,
    reader::{Codec, Progress, Reader},
    rejected::Findings,
    sam,
    source::Input,
};

/// A reader of alignments.
pub type AlignmentReader = Reader<AlignmentCodec>;

/// The codec of one of the formats.
pub struct AlignmentCodec(Inner);

enum Inner {
    Sam(sam::Reader),
    Bam(bam::Reader),
    Cram(cram::Reader),
}

impl Reader<AlignmentCodec> {
    /// Leaves out long fields that nobody needs, where that saves time: of a BAM or a CRAM.
    pub fn read_only(&mut self, fields: LongFields) {
        match &mut self.codec_mut().0 {
            Inner::Bam(reader) => reader.fields = fields,
            Inner::Cram(reader) => reader.read_only(fields),
            Inner::Sam(_) => {}
        }
    }

    /// Leaves out all tags but these, where that saves time: of a BAM.
    pub fn read_only_tags(&mut self, keys: Vec<genomdb_genome::alignment::tag::TagKey>) {
        if let Inner::Bam(reader) = &mut self.codec_mut().0 {
            reader.tags = Some(keys);
        }
    }

    /// Tells that nobody needs CIGAR, the ends of alignments, or TLEN. Those of a CRAM may then be wrong.
    pub fn skip_cigars(&mut self) {
        if let Inner::Cram(reader) = &mut self.codec_mut().0 {
            reader.skip_cigars();
        }
    }
}

impl Codec for AlignmentCodec {
    type Head = RecordHead;

    fn read(
        &mut self,
        header: &Header,
        records: &mut Records,
        findings: &mut Findings,
    ) -> Result<bool, FormatError> {
        match &mut self.0 {
            Inner::Sam(reader) => reader.read(header, records, findings),
            Inner::Bam(reader) => reader.read(header, records, findings),
            Inner::Cram(reader) => reader.read(records, findings),
        }
    }

    fn breaks_off(&self) -> bool {
        matches!(&self.0, Inner::Sam(reader) if reader.breaks_off())
    }
}

/// Opens a source and reads its header; the format is detected from the content, never by the name.
///
/// # Errors
///
/// If it cannot be read, is of no known format, or its header is damaged.
pub fn open(source: Source, options: &OpenOptions) -> Result<AlignmentReader, FormatError> {
    open_with(source, options, Tolerance::default())
}

/// Opens a source as [`open`] does, with a treatment for mistakes in the file.
///
/// # Errors
///
/// If it cannot be read, is of no known format, or its header is damaged; to a strict reader, also if its header
/// breaks the specification.
pub fn open_with(
    source: Source,
    options: &OpenOptions,
    tolerance: Tolerance,
) -> Result<AlignmentReader, FormatError> {
    open_knowing(source, options, tolerance, None)
}

/// Opens a source as [`open_with`] does; the reads of a CRAM may be packed against the `known` sequences.
///
/// # Errors
///
/// As [`open_with`].
pub fn open_knowing(
    source: Source,
    options: &OpenOptions,
    tolerance: Tolerance,
    known: Option<Arc<dyn KnownSequences>>,
) -> Result<AlignmentReader, FormatError> {
    let mut findings = Findings::new(tolerance);
    let mut input = Input::open(source)?;
    let (compression, format) = detect(&mut input)?;
    let progress = Progress::new(&input);
    let (header, codec) = match format {
        Format::Cram => {
            let (header, reader) = cram::Reader::open(input, options, known, &mut findings.warnings)?;
            (header, Inner::Cram(reader))
        }
        Format::Bam => {
            let bytes = ByteStream::new(input, compression, options.threads)?;
            let (header, reader) = bam::Reader::open(bytes, &mut findings.warnings)?;
            (header, Inner::Bam(reader))
        }
        Format::Sam => {
            let bytes = ByteStream::new(input, compression, options.threads)?;
            let (header, reader) = sam::Reader::open(bytes, &mut findings.warnings)?;
            (header, Inner::Sam(reader))
        }
        _ => {
            let (file, found) = (input.name.clone(), format!("found {format}, not alignments"));
            return Err(FormatError::UnknownFormat { file, found });
        }
    };
    Ok(Reader::new((format, header), AlignmentCodec(codec), progress, findings))
}
