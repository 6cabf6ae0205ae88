//! Records of any kind in a load: what is stored of them in a checksum, and in the files of a sort.

use genomdb_genome::{
    Arena, ContigId, Head, Line, LineHead,
    alignment::{Cigar, Record, RecordHead},
};
use genomdb_layout::key::contig_number;
use xxhash_rust::xxh3::xxh3_128;

/// A kind of records that a load can compare and sort.
pub(crate) trait Sortable: Head {
    /// Adds a record to the checksum of its file, with the file's numbers for contigs; `variable` are its variable
    /// fields.
    fn add_to_checksum(record: &Self::Record<'_>, variable: &[u8], sum: u128) -> u128;
    /// Returns the variable fields of a record as its file has them, which for a packed line is in the `buffer`.
    fn unpacked<'a>(variable: &'a [u8], _samples: usize, _buffer: &'a mut Vec<u8>) -> &'a [u8] {
        variable
    }
    /// Returns contig and start of a borrowed record.
    fn position_of(record: &Self::Record<'_>) -> (Option<ContigId>, i64);
    /// Appends a record in a form that [`Sortable::take`] reads.
    fn put(record: &Self::Record<'_>, out: &mut Vec<u8>);
    /// Reads the record at the front of bytes, and returns its length.
    fn take(bytes: &[u8]) -> Option<(Self::Record<'_>, usize)>;
}

/// Returns the bytes that a record takes in a block before it is encoded; builders of blocks count in the same way.
pub(crate) fn block_bytes(records: &Arena<impl Head>, index: usize) -> usize {
    records.variable_bytes(index).len() + 64
}

fn contig(number: u32) -> Option<ContigId> {
    (number != u32::MAX).then_some(ContigId(number))
}

fn number<const N: usize>(head: &mut &[u8]) -> Option<[u8; N]> {
    let (number, rest) = head.split_first_chunk::<N>()?;
    *head = rest;
    Some(*number)
}

impl Sortable for RecordHead {
    fn add_to_checksum(record: &Record<'_>, variable: &[u8], sum: u128) -> u128 {
        // The lengths keep fields apart; base_count stands for the length of the bases.
        let lengths = [record.name, record.cigar.as_bytes(), record.quality_scores];
        let content = xxh3_128(variable);
        let words = [
            sum as u64,
            (sum >> 64) as u64,
            content as u64,
            (content >> 64) as u64,
            record.start.cast_unsigned(),
            record.mate_start.cast_unsigned(),
            record.template_length.cast_unsigned(),
            u64::from(contig_number(record.contig)) << 32 | u64::from(contig_number(record.mate_contig)),
            u64::from(record.base_count) << 32
                | u64::from(record.flag) << 8
                | u64::from(record.mapping_quality),
            lengths.iter().fold(0, |sum, field| sum << 21 ^ field.len() as u64),
        ];
        let mut bytes = [0; 80];
        for (bytes, word) in bytes.as_chunks_mut::<8>().0.iter_mut().zip(words) {
            bytes.copy_from_slice(&word.to_le_bytes());
        }
        xxh3_128(&bytes)
    }

    fn position_of(record: &Record<'_>) -> (Option<ContigId>, i64) {
        (record.contig, record.start)
    }

    fn put(record: &Record<'_>, out: &mut Vec<u8>) {
        let cigar = record.cigar.as_bytes();
        // `Arena::push` has checked that every field is shorter than 4 GiB.
        let length = |field: &[u8]| (field.len() as u32).to_le_bytes();
        for number in [record.start, record.mate_start, record.template_length] {
            out.extend_from_slice(&number.to_le_bytes());
        }
        for number in [contig_number(record.contig), contig_number(record.mate_contig), record.base_count] {
            out.extend_from_slice(&number.to_le_bytes());
        }
        for field in [record.name, cigar, record.quality_scores, record.tags] {
            out.extend_from_slice(&length(field));
        }
        out.extend_from_slice(&record.flag.to_le_bytes());
        out.push(record.mapping_quality);
        for field in [record.name, cigar, record.bases, record.quality_scores, record.tags] {
            out.extend_from_slice(field);
        }
    }

    fn take(bytes: &[u8]) -> Option<(Record<'_>, usize)> {
        /// The bytes of the fixed fields.
        const HEAD_BYTES: usize = 55;
        let (head, rest) = bytes.split_first_chunk::<HEAD_BYTES>()?;
        let mut head = head.as_slice();
        let start = i64::from_le_bytes(number(&mut head)?);
        let mate_start = i64::from_le_bytes(number(&mut head)?);
        let template_length = i64::from_le_bytes(number(&mut head)?);
        let own_contig = u32::from_le_bytes(number(&mut head)?);
        let mate_contig = u32::from_le_bytes(number(&mut head)?);
        let base_count = u32::from_le_bytes(number(&mut head)?);
        let mut length = || Some(u32::from_le_bytes(number(&mut head)?) as usize);
        let (name, cigar, qualities, tags) = (length()?, length()?, length()?, length()?);
        let flag = u16::from_le_bytes(number(&mut head)?);
        let [mapping_quality] = number(&mut head)?;
        let (name, rest) = rest.split_at_checked(name)?;
        let (cigar, rest) = rest.split_at_checked(cigar)?;
        let (bases, rest) = rest.split_at_checked(base_count.div_ceil(2) as usize)?;
        let (quality_scores, rest) = rest.split_at_checked(qualities)?;
        let (tags, rest) = rest.split_at_checked(tags)?;
        let record = Record {
            flag,
            contig: contig(own_contig),
            start,
            mapping_quality,
            mate_contig: contig(mate_contig),
            mate_start,
            template_length,
            name,
            cigar: Cigar::from_bytes(cigar),
            base_count,
            bases,
            quality_scores,
            tags,
        };
        Some((record, bytes.len() - rest.len()))
    }
}

impl Sortable for LineHead {
    fn add_to_checksum(_: &Line<'_>, text: &[u8], sum: u128) -> u128 {
        // The text holds the position.
        let sums = [sum.to_le_bytes(), xxh3_128(text).to_le_bytes()];
        xxh3_128(sums.as_flattened())
    }

    fn unpacked<'a>(text: &'a [u8], samples: usize, buffer: &'a mut Vec<u8>) -> &'a [u8] {
        genomdb_formats::packed_line::unpacked(text, samples, buffer)
    }

    fn position_of(line: &Line<'_>) -> (Option<ContigId>, i64) {
        (line.contig, line.start)
    }

    fn put(line: &Line<'_>, out: &mut Vec<u8>) {
        out.extend_from_slice(&line.start.to_le_bytes());
        out.extend_from_slice(&line.end.to_le_bytes());
        out.extend_from_slice(&contig_number(line.contig).to_le_bytes());
        out.extend_from_slice(&(line.text.len() as u64).to_le_bytes());
        out.extend_from_slice(line.text);
    }

    fn take(bytes: &[u8]) -> Option<(Line<'_>, usize)> {
        let mut head = bytes;
        let start = i64::from_le_bytes(number(&mut head)?);
        let end = i64::from_le_bytes(number(&mut head)?);
        let own_contig = u32::from_le_bytes(number(&mut head)?);
        let length = usize::try_from(u64::from_le_bytes(number(&mut head)?)).ok()?;
        let (text, rest) = head.split_at_checked(length)?;
        Some((Line { contig: contig(own_contig), start, end, text }, bytes.len() - rest.len()))
    }
}
