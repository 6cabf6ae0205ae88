//! Writes alignments as BAM (SAM v1 § 4.2), before it is compressed.

use std::{collections::HashMap, io, io::Write};

use genomdb_genome::{
    ContigId, Contigs,
    alignment::{Cigar, Record},
};

use crate::file_index::{Bin, FileIndex, IndexedFormat, RecordOutput};

/// The bit of FLAG of a read that is not mapped.
const UNMAPPED: u16 = 0x4;
/// The most operations of a CIGAR that BAM stores as such; longer ones become the tag `CG`.
const OPERATIONS_MAX: usize = u16::MAX as usize;

/// Writes a header and records; [`BgzfWriter`](crate::BgzfWriter) makes a BAM of the bytes.
pub struct BamWriter<W> {
    output: RecordOutput<W>,
    /// The numbers that the contigs have in the header.
    numbers: HashMap<ContigId, i32>,
    record: Vec<u8>,
}

impl<W: Write> BamWriter<W> {
    /// Writes the header: its text, and the contigs `ids`, in their order, of a table's dictionary. The records are
    /// indexed if that is requested.
    ///
    /// # Errors
    ///
    /// If the output fails, or the header is longer than BAM allows.
    pub fn new(
        output: W,
        text: &[u8],
        (contigs, ids): (&Contigs, &[ContigId]),
        has_index: bool,
    ) -> io::Result<Self> {
        let mut header = b"BAM\x01".to_vec();
        header.extend(number(text.len(), "the header")?);
        header.extend_from_slice(text);
        header.extend(number(ids.len(), "the number of contigs")?);
        for contig in ids.iter().filter_map(|id| contigs.get(*id)) {
            header.extend(number(contig.name.len() + 1, "a name")?);
            header.extend_from_slice(contig.name.as_bytes());
            header.push(0);
            header.extend(number(contig.length.unwrap_or_default(), "the length of a contig")?);
        }
        let index = has_index.then(|| FileIndex::new(IndexedFormat::Bam, ids));
        let mut output = RecordOutput::new(output, index);
        output.write_all(&header)?;
        let numbers = ids.iter().copied().zip(0..).collect();
        Ok(Self { output, numbers, record: Vec::new() })
    }

    /// Writes a record.
    ///
    /// # Errors
    ///
    /// If the output fails, or a number of the record does not fit BAM.
    pub fn write(&mut self, record: &Record<'_>) -> io::Result<()> {
        let contig = |id: Option<ContigId>| match id {
            None => Ok(-1),
            Some(id) => self.numbers.get(&id).copied().ok_or_else(|| io::Error::other("a contig is unknown")),
        };
        let (number_of_contig, mate_contig) = (contig(record.contig)?, contig(record.mate_contig)?);
        let long = (record.cigar.operations().count() > OPERATIONS_MAX).then(|| placeholder(record));
        let cigar = long.as_deref().unwrap_or(record.cigar.as_bytes());
        let name = if record.name.is_empty() { b"*" } else { record.name };
        let name_length = u8::try_from(name.len() + 1).map_err(|_| too_large("QNAME"))?;
        let out = &mut self.record;
        out.clear();
        out.extend([0; 4]);
        out.extend(number_of_contig.to_le_bytes());
        out.extend(number(record.start, "POS")?);
        out.extend([name_length, record.mapping_quality]);
        out.extend(Bin::containing(record.start, record.end()).number_in_bam().to_le_bytes());
        // A placeholder has two operations, other CIGARs as many as fit.
        out.extend(((cigar.len() / 4) as u16).to_le_bytes());
        out.extend(record.flag.to_le_bytes());
        out.extend(record.base_count.to_le_bytes());
        out.extend(mate_contig.to_le_bytes());
        out.extend(number(record.mate_start, "PNEXT")?);
        out.extend(number(record.template_length, "TLEN")?);
        out.extend_from_slice(name);
        out.push(0);
        out.extend_from_slice(cigar);
        out.extend_from_slice(record.bases);
        match record.quality_scores {
            [] => out.resize(out.len() + record.base_count as usize, 0xff),
            scores => out.extend_from_slice(scores),
        }
        out.extend_from_slice(record.tags);
        if long.is_some() {
            out.extend_from_slice(b"CGBI");
            out.extend(number(record.cigar.as_bytes().len() / 4, "CIGAR")?);
            out.extend_from_slice(record.cigar.as_bytes());
        }
        let length = number(out.len() - 4, "a record")?;
        out.iter_mut().zip(length).for_each(|(out, byte)| *out = byte);
        let locus = record.contig.map(|contig| (contig, "", record.start, record.end()));
        self.output.record(out, locus, record.flag & UNMAPPED == 0)
    }

    /// Returns the index of the records, if one was requested.
    pub fn into_index(self) -> Option<FileIndex> {
        self.output.into_index()
    }
}

/// Returns a number as BAM stores it, in 32 bits with a sign.
fn number(value: impl TryInto<i32>, what: &str) -> io::Result<[u8; 4]> {
    value.try_into().map(i32::to_le_bytes).map_err(|_| too_large(what))
}

#[cold]
fn too_large(what: &str) -> io::Error {
    io::Error::other(format!("{what} is too large for BAM; SAM has no such limit"))
}

/// Returns the CIGAR that stands for one in the tag `CG`: all bases clipped, and the bases of the reference skipped.
fn placeholder(record: &Record<'_>) -> Vec<u8> {
    let mut cigar = Vec::new();
    let text = format!("{}S{}N", record.base_count, Cigar::reference_length(record.cigar));
    // Two operations with lengths of 28 bits, as those of the CIGAR have.
    let _parsed = genomdb_genome::alignment::CigarOperation::parse_into(text.as_bytes(), &mut cigar);
    cigar
}
