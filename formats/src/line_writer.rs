//! Writes variants or features, given as lines, as a file with its header and, if that is requested, its index.

use std::io::{self, Write};

use genomdb_genome::{ContigId, Contigs, variant::Calls};

use crate::packed_line;
use crate::{
    LineEnds, SidecarFile,
    file_index::{FileIndex, IndexedFormat, RecordOutput},
    variants::{BcfEncoder, COUNTED_FIELDS, UsedNames, put_recounted, put_samples},
};

/// The file that lines become.
#[derive(Clone, Debug, Default)]
pub struct LineFile<'a> {
    /// The format; `None` for text that tabix does not know.
    pub format: Option<IndexedFormat>,
    /// The lines before the first record.
    pub header: &'a [u8],
    /// The contigs by whose numbers records have their positions, with their names in the file.
    pub contigs: Option<&'a Contigs>,
    /// The contigs of the header, in its order.
    pub listed: &'a [ContigId],
    /// The names that a BCF must define.
    pub used: UsedNames,
    /// The indexes of the samples of variants, if not all are written.
    pub samples: Option<Vec<usize>>,
    /// Whether the header of variants tells that this program chose some of them.
    pub has_program: bool,
    /// Whether an index is made.
    pub has_index: bool,
}

/// Writes lines; [`BgzfWriter`](crate::BgzfWriter) compresses the bytes.
pub struct LineWriter<W> {
    output: RecordOutput<W>,
    bcf: Option<BcfEncoder>,
    samples: Option<Vec<usize>>,
    /// The number of samples that the lines come with.
    sample_count: usize,
    keeps_packed_lines: bool,
    /// Whether AC and AN are counted anew for all samples.
    recounts: bool,
    line: Vec<u8>,
    record: Vec<u8>,
    ends: LineEnds,
    /// The number of records up to the end of the file, if it is known to end with one.
    records_left: Option<u64>,
}

impl<W: Write> LineWriter<W> {
    /// Writes the header.
    ///
    /// # Errors
    ///
    /// If the output fails, or the header is none of a VCF although the file is to be a BCF.
    pub fn new(output: W, file: LineFile<'_>) -> io::Result<Self> {
        Self::with_line_ends(output, file, LineEnds::default(), None)
    }

    /// Writes the header of a text with other line endings than LF. `records` is the number of its records, unless
    /// other lines follow these.
    ///
    /// # Errors
    ///
    /// As [`LineWriter::new`].
    pub fn with_line_ends(
        output: W,
        file: LineFile<'_>,
        ends: LineEnds,
        records: Option<u64>,
    ) -> io::Result<Self> {
        let LineFile { format, header, contigs, listed, used, samples, has_program, has_index } = file;
        let names = header.split(|byte| *byte == b'\n').rfind(|line| line.starts_with(b"#CHROM\t"));
        let names = names
            .filter(|_| matches!(format, Some(IndexedFormat::Vcf | IndexedFormat::Bcf)))
            .unwrap_or_default();
        let sample_count = names.split(|byte| *byte == b'\t').skip(9).count();
        let header = with_choice(header, has_program, samples.as_deref());
        let name = |id: &ContigId| Some(&*contigs?.get(*id)?.name);
        let bcf = match format {
            Some(IndexedFormat::Bcf) => {
                Some(BcfEncoder::new(&header, listed.iter().filter_map(name), &used)?)
            }
            _ => None,
        };
        // The index of a BCF numbers contigs as its header does.
        let numbered = bcf.iter().flat_map(BcfEncoder::contigs);
        let numbered = numbered.map(|name| contigs.and_then(|contigs| contigs.id(&name)));
        let numbered: Vec<ContigId> = numbered.map(|id| id.unwrap_or(ContigId(u32::MAX))).collect();
        let index = format.filter(|_| has_index).map(|format| FileIndex::new(format, &numbered));
        let mut output = RecordOutput::new(output, index);
        match &bcf {
            Some(bcf) => output.write_all(&bcf.header()?)?,
            None => output.write_all(&ends.apply(&header, records == Some(0)))?,
        }
        Ok(Self {
            output,
            bcf,
            samples,
            sample_count,
            keeps_packed_lines: false,
            recounts: false,
            line: Vec::new(),
            record: Vec::new(),
            ends,
            records_left: records,
        })
    }

    /// Decides whether [packed lines](packed_line) may stay packed, for a reader in this process.
    #[must_use]
    pub fn keeping_packed_lines(self, keeps_packed_lines: bool) -> Self {
        Self { keeps_packed_lines, ..self }
    }

    /// Decides whether AC and AN are counted anew, as they are in any case for a choice of samples.
    #[doc(hidden)]
    #[must_use]
    pub fn recounting(self, recounts: bool) -> Self {
        Self { recounts, ..self }
    }

    /// Writes a record: its line, and its contig with its name, its start and its end.
    ///
    /// # Errors
    ///
    /// If the output fails, or BCF cannot hold the line.
    pub fn write(&mut self, line: &[u8], locus: Option<(ContigId, &str, i64, i64)>) -> io::Result<()> {
        let mut recounted = Vec::new();
        if self.recounts {
            put_recounted(line, (self.sample_count, None), &COUNTED_FIELDS, &mut recounted);
        }
        let line = if self.recounts { &recounted } else { line };
        if let (Some(bcf), None) = (&mut self.bcf, &self.samples)
            && let Some((site, genotypes)) = packed_line::split(line, self.sample_count)
        {
            let (packed, length) = (genotypes.bytes(), locus.map_or(0, |(_, _, start, end)| end - start));
            self.record.clear();
            bcf.put_with(site, length, &mut self.record, |_, field| field.put_genotypes(Calls::of(&packed)))?;
            return self.output.record(&self.record, locus, true);
        }
        self.line.clear();
        match &self.samples {
            Some(samples) => put_samples(
                packed_line::unpacked(line, self.sample_count, &mut self.record),
                samples,
                &mut self.line,
            ),
            None if !self.keeps_packed_lines && packed_line::split(line, self.sample_count).is_some() => {
                _ = packed_line::unpacked(line, self.sample_count, &mut self.line)
            }
            None => self.line.extend_from_slice(line),
        }
        let Some(bcf) = &mut self.bcf else {
            self.line.push(b'\n');
            self.records_left = self.records_left.map(|left| left.saturating_sub(1));
            return self.output.record(
                &self.ends.apply(&self.line, self.records_left == Some(0)),
                locus,
                true,
            );
        };
        self.record.clear();
        bcf.put(&self.line, locus.map_or(0, |(_, _, start, end)| end - start), &mut self.record)?;
        self.output.record(&self.record, locus, true)
    }

    /// Returns an encoder for [`LineWriter::write_encoded`], if the file is a BCF with all samples of its lines.
    pub fn bcf_encoder(&self) -> Option<BcfEncoder> {
        self.bcf.clone().filter(|_| self.samples.is_none() && !self.recounts)
    }

    /// As [`LineWriter::write`], for a record of BCF.
    ///
    /// # Errors
    ///
    /// If the output fails.
    pub fn write_encoded(
        &mut self,
        record: &[u8],
        locus: Option<(ContigId, &str, i64, i64)>,
    ) -> io::Result<()> {
        self.output.record(record, locus, true)
    }

    /// Writes what appears after the records, and returns the index, if one was requested and the format has one.
    ///
    /// # Errors
    ///
    /// If the output fails.
    pub fn finish(mut self, after: &[u8]) -> io::Result<Option<SidecarFile>> {
        self.output.write_all(&self.ends.apply(after, true))?;
        Ok(self.output.into_index().map(SidecarFile::Records))
    }
}

/// Returns a header that says what was chosen of its file.
fn with_choice(header: &[u8], has_program: bool, samples: Option<&[usize]>) -> Vec<u8> {
    let mut out = Vec::with_capacity(header.len());
    for line in header.split_inclusive(|&byte| byte == b'\n') {
        let names = line.starts_with(b"#CHROM\t").then_some(line);
        if names.is_some() && has_program {
            out.extend_from_slice(concat!("##genomdbVersion=", env!("CARGO_PKG_VERSION"), "\n").as_bytes());
        }
        match samples.zip(names) {
            Some((samples, names)) => {
                put_samples(names.trim_ascii_end(), samples, &mut out);
                out.push(b'\n');
            }
            None => out.extend_from_slice(line),
        }
    }
    out
}
