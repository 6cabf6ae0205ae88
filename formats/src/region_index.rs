//! The sidecar index of a BGZF file, as samtools, bcftools and tabix write it: it tells in which chunks of the file the
//! records of a region may be (SAM v1 § 5, and the specifications of tabix and CSI).

mod sizes;

use std::{
    io::{Read as _, Write as _},
    sync::Arc,
};

use flate2::read::MultiGzDecoder;
use noodles_bam::bai;
use noodles_core::Position;
use noodles_csi::{
    BinningIndex,
    binning_index::index::{Header, reference_sequence::Bin},
};

use crate::{
    BgzfWriter, FormatError, bgzf,
    file_index::{IndexedFormat, first_bin},
};

/// The most bytes of an inflated index. That of a human genome has about 10 MB.
const BYTES_MAX: u64 = 1 << 30;

/// The first and the last byte of a chunk, as virtual offsets: the start of a block in the file, and in the lowest
/// 16 bits the offset in the inflated block.
pub type Chunk = (u64, u64);

/// An index that was read.
#[derive(Debug)]
pub struct RegionIndex {
    /// The contigs that a tabix index names; other indexes have those of the file's header, in its order.
    names: Vec<String>,
    index: Index,
    /// The bases of the smallest bins, as a power of two, and the levels of bins above these.
    window_bits: u32,
    levels: u32,
}

#[derive(Debug)]
enum Index {
    /// BAI or TBI, which have an offset for each window.
    Linear(bai::Index),
    /// CSI, which has one for each bin.
    Binned(noodles_csi::Index),
}

impl Index {
    /// Parses the `inflated` bytes of a file whose sizes are checked.
    fn parse(file: &[u8], inflated: &[u8]) -> std::io::Result<Self> {
        if inflated.starts_with(b"BAI") {
            return bai::io::Reader::new(inflated).read_index().map(Self::Linear);
        }
        if !bgzf::is_bgzf(file) {
            let mut compressed = BgzfWriter::new(Vec::new());
            compressed.write_all(inflated)?;
            return Self::parse(&compressed.finish()?, inflated);
        }
        match inflated.starts_with(b"TBI") {
            true => noodles_tabix::io::Reader::new(file).read_index().map(Self::Linear),
            false => noodles_csi::io::Reader::new(file).read_index().map(Self::Binned),
        }
    }

    fn any(&self) -> &dyn BinningIndex {
        match self {
            Self::Linear(index) => index,
            Self::Binned(index) => index,
        }
    }

    /// Returns the chunks of a bin of a contig.
    fn bin(&self, contig: usize, bin: u32) -> impl Iterator<Item = Chunk> {
        let bins = match self {
            Self::Linear(index) => index.reference_sequences().get(contig).map(|contig| contig.bins()),
            Self::Binned(index) => index.reference_sequences().get(contig).map(|contig| contig.bins()),
        };
        bins.and_then(|bins| bins.get(&(bin as usize))).into_iter().flat_map(chunks_of)
    }

    /// Returns the offset before which no record reaches a 0-based position; 0 if the index does not tell.
    fn first_at(&self, contig: usize, start: u64) -> u64 {
        let (bits, levels) = (self.any().min_shift(), self.any().depth());
        let first = || {
            let start = Position::new(usize::try_from(start + 1).ok()?)?;
            Some(match self {
                Self::Linear(index) => {
                    index.reference_sequences().get(contig)?.min_offset(bits, levels, start)
                }
                Self::Binned(index) => {
                    index.reference_sequences().get(contig)?.min_offset(bits, levels, start)
                }
            })
        };
        first().map_or(0, u64::from)
    }

    /// Returns the offset of the first record of each contig; `None` for one without records.
    fn contig_starts(&self) -> Vec<Option<u64>> {
        fn first<'b>(bins: impl Iterator<Item = &'b Bin>) -> Option<u64> {
            bins.flat_map(chunks_of).map(|chunk| chunk.0).min()
        }
        match self {
            Self::Linear(index) => {
                index.reference_sequences().iter().map(|own| first(own.bins().values())).collect()
            }
            Self::Binned(index) => {
                index.reference_sequences().iter().map(|own| first(own.bins().values())).collect()
            }
        }
    }

    fn all_bins(&self) -> Box<dyn Iterator<Item = &Bin> + '_> {
        match self {
            Self::Linear(index) => {
                Box::new(index.reference_sequences().iter().flat_map(|own| own.bins().values()))
            }
            Self::Binned(index) => {
                Box::new(index.reference_sequences().iter().flat_map(|own| own.bins().values()))
            }
        }
    }
}

fn chunks_of(bin: &Bin) -> impl Iterator<Item = Chunk> {
    bin.chunks().iter().map(|chunk| (chunk.start().into(), chunk.end().into()))
}

impl RegionIndex {
    /// Reads the index file `name`; `None` if it is not one for files of this format.
    ///
    /// # Errors
    ///
    /// If it is damaged.
    pub fn of(name: &str, bytes: Vec<u8>, format: IndexedFormat) -> Result<Option<Self>, FormatError> {
        let file: Arc<str> = name.into();
        let damaged = |reason: String| FormatError::Container {
            file: Arc::clone(&file),
            place: "index",
            offset: None,
            reason,
        };
        let mut inflated = Vec::new();
        if bytes.starts_with(&[0x1f, 0x8b]) {
            let read = MultiGzDecoder::new(bytes.as_slice()).take(BYTES_MAX).read_to_end(&mut inflated);
            if read.map_err(|error| damaged(error.to_string()))? as u64 == BYTES_MAX {
                return Err(damaged("it has more than 1 GiB".to_owned()));
            }
        }
        let inflated = if inflated.is_empty() { &bytes } else { &inflated };
        if !sizes::check(inflated).ok_or_else(|| damaged("it is truncated".to_owned()))? {
            return Ok(None);
        }
        // A complete index may have columns that tabix alone knows. The whole file is then read.
        let Ok(index) = Index::parse(&bytes, inflated) else { return Ok(None) };
        let header = index.any().header();
        let columns = |header: &Header| {
            let columns = [header.reference_sequence_name_index(), header.start_position_index()];
            (header.format(), columns, header.end_position_index())
        };
        if header.is_some_and(|header| columns(header) != columns(&format.columns().build())) {
            return Ok(None);
        }
        let names = header.into_iter().flat_map(Header::reference_sequence_names);
        let names = names.map(|name| String::from_utf8_lossy(name).into_owned()).collect();
        let (window_bits, levels) = (index.any().min_shift().into(), index.any().depth().into());
        Ok(Some(Self { names, index, window_bits, levels }))
    }

    /// Returns the names of the contigs, if the index has them.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// Returns the chunks that may hold records of a region. `contig` is the contig's number in the file's header
    /// or, if the index has names, among these.
    pub fn chunks(&self, contig: usize, start: u64, end: u64) -> Vec<Chunk> {
        let last = (end.max(start + 1) - 1).min((1 << (self.window_bits + 3 * self.levels)) - 1);
        let start = start.min(last);
        let first = self.index.first_at(contig, start);
        let bins = (0..=self.levels).flat_map(|level| {
            let shift = self.window_bits + 3 * (self.levels - level);
            (start >> shift..=last >> shift).map(move |index| first_bin(level) + index as u32)
        });
        // Records without a position are in the bin before the smallest ones.
        let bins = bins.chain((start == 0).then(|| first_bin(self.levels).saturating_sub(1)));
        let found = bins.flat_map(|bin| self.index.bin(contig, bin));
        let after = self.first_after(contig, last);
        let found = found.map(|(from, to)| (from.max(first), to.min(after)));
        let mut chunks = found.filter(|(from, to)| from < to).collect();
        merge_chunks(&mut chunks);
        chunks
    }

    /// Returns the offset of a record that begins after the base `last`. In a file that has an index, no record follows
    /// it that begins before.
    fn first_after(&self, contig: usize, last: u64) -> u64 {
        let bins = (1..=self.levels).rev().flat_map(|level| {
            let next = (last >> (self.window_bits + 3 * (self.levels - level))) + 1;
            // The bins after these are in one of the level above.
            (next..next.next_multiple_of(8)).map(move |index| first_bin(level) + index as u32)
        });
        let mut chunks = bins.filter_map(|bin| self.index.bin(contig, bin).min());
        chunks.next().map_or(u64::MAX, |chunk| chunk.0)
    }

    /// Whether the indexed records end in `bytes`: the first of the `remaining` bytes of a file, from the block at which
    /// [`RegionIndex::placed`] ends. Only unplaced reads may follow, which have the contig -1.
    pub fn ends_in(&self, bytes: &[u8], remaining: u64) -> bool {
        let skipped = self.placed().map_or(0, |(_, last)| last & 0xffff);
        let mut inflated = Vec::new();
        let read = MultiGzDecoder::new(bytes).take(skipped + 8).read_to_end(&mut inflated);
        let next = usize::try_from(skipped).ok().and_then(|skipped| inflated.get(skipped..));
        remaining == 0 && skipped == 0
            || read.is_ok() && matches!(next, Some([] | [_, _, _, _, 0xff, 0xff, 0xff, 0xff]))
    }

    /// Whether the first contigs that begin within `bytes`, the start of a file, have a record where the index states.
    pub fn begins_in(&self, bytes: &[u8], format: IndexedFormat) -> bool {
        /// Each check inflates a block.
        const CONTIGS_MAX: usize = 32;
        let starts = self.index.contig_starts().into_iter().enumerate();
        let mut starts = starts.filter_map(|(contig, start)| Some((contig, start?))).take(CONTIGS_MAX);
        starts.all(|(contig, start)| {
            let number = (contig as u32).to_le_bytes();
            let name = self.names.get(contig).map(|name| format!("{name}\t"));
            // The contig follows the length of a BAM record, and the two lengths of a BCF record.
            let (offset, expected) = match (format, &name) {
                (IndexedFormat::Bam, _) => (4, &number[..]),
                (IndexedFormat::Bcf, _) => (8, &number[..]),
                (IndexedFormat::Vcf, Some(name)) => (0, name.as_bytes()),
                _ => return true,
            };
            let block = usize::try_from(start >> 16).ok().and_then(|block| bytes.get(block..));
            let (skipped, mut inflated) = ((start & 0xffff) as usize + offset, Vec::new());
            let mut reader =
                MultiGzDecoder::new(block.unwrap_or_default()).take((skipped + expected.len()) as u64);
            match reader.read_to_end(&mut inflated) {
                Ok(_) => inflated.get(skipped..).is_none_or(|found| {
                    expected.starts_with(found) || format == IndexedFormat::Vcf && found.starts_with(b"#")
                }),
                // The bytes may end within the block.
                Err(error) => error.kind() == std::io::ErrorKind::UnexpectedEof,
            }
        })
    }

    /// Returns the chunk from the first to the last record with a position; `None` without such records.
    pub fn placed(&self) -> Option<Chunk> {
        let all = || self.index.all_bins().flat_map(chunks_of);
        Some((all().map(|chunk| chunk.0).min()?, all().map(|chunk| chunk.1).max()?))
    }
}

/// Sorts chunks, and joins those that overlap or meet in one block.
pub fn merge_chunks(chunks: &mut Vec<Chunk>) {
    chunks.sort_unstable();
    chunks.dedup_by(|next, last| {
        let meets = next.0 >> 16 <= last.1 >> 16;
        if meets {
            last.1 = last.1.max(next.1);
        }
        meets
    });
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    /// Returns a tabix index of a VCF with one contig, whose bins have one chunk of blocks each.
    fn index(bins: &[(i32, Range<u64>)]) -> Vec<u8> {
        let mut bytes = b"TBI\x01\x01\0\0\0".to_vec();
        bytes.extend([2, 1, 2, 0, i32::from(b'#'), 0, 5].into_iter().flat_map(i32::to_le_bytes));
        bytes.extend(b"chr1\0");
        bytes.extend((bins.len() as i32).to_le_bytes());
        for (bin, blocks) in bins {
            bytes.extend([*bin, 1].into_iter().flat_map(i32::to_le_bytes));
            bytes.extend([blocks.start << 16, blocks.end << 16].into_iter().flat_map(u64::to_le_bytes));
        }
        bytes.extend(0_i32.to_le_bytes());
        bytes
    }

    fn open(bytes: &[u8], format: IndexedFormat) -> Result<Option<RegionIndex>, FormatError> {
        RegionIndex::of("x.vcf.gz.tbi", bytes.to_vec(), format)
    }

    #[test]
    fn a_damaged_index_is_an_error() {
        let bytes = index(&[(4681, 7..9)]);
        let index = open(&bytes, IndexedFormat::Vcf).unwrap().unwrap();
        assert_eq!(index.names(), ["chr1"]);
        assert_eq!((index.chunks(0, 0, 100), index.chunks(1, 0, 100)), (vec![(7 << 16, 9 << 16)], vec![]));
        for length in 0..bytes.len() {
            let error = open(&bytes[..length], IndexedFormat::Vcf).unwrap_err().to_string();
            assert_eq!(error, "x.vcf.gz.tbi: index: it is truncated", "{length}");
        }
        assert!(open(&bytes, IndexedFormat::Bed).unwrap().is_none(), "its columns are others");
        let numbers = |magic: &[u8], numbers: &[i32]| {
            let numbers = numbers.iter().flat_map(|number| number.to_le_bytes());
            open(&magic.iter().copied().chain(numbers).collect::<Vec<_>>(), IndexedFormat::Bam)
        };
        assert!(numbers(b"CSI\x01", &[14, i32::MAX, 0, 0]).is_err(), "its levels are too many");
        assert!(numbers(b"BAI\x01", &[i32::MAX]).is_err(), "its contigs are not allocated");
        assert!(numbers(b"BAI\x01", &[1, i32::MAX]).is_err(), "its bins are not allocated");
    }

    #[test]
    fn what_begins_after_a_region_is_not_read() {
        // The first three windows, and the bin of eight: its records reach from one window into another.
        let bins = [(4681, 7..9), (4682, 12..14), (4683, 20..30), (585, 9..10), (585 + 73, 40..50)];
        let index = open(&index(&bins), IndexedFormat::Vcf).unwrap().unwrap();
        let blocks = |start, end| -> Vec<_> {
            index.chunks(0, start, end).into_iter().map(|(from, to)| (from >> 16, to >> 16)).collect()
        };
        assert_eq!(blocks(0, 100), [(7, 10)]);
        assert_eq!(blocks(20_000, 20_001), [(9, 10), (12, 14)]);
        assert_eq!(blocks(0, 1 << 29), [(7, 10), (12, 14), (20, 30), (40, 50)]);
    }
}
