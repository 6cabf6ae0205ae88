//! The sidecar index of a BGZF file, built while the file is written: BAI, TBI, or CSI where a contig is too long for
//! these (SAM v1 § 5, and the specifications of tabix and CSI).
//!
//! Records are given with their bytes in the file as it was before compression. [`BlockStarts`] turns these into the
//! virtual offsets of an index, once the threads that compress have said where each block begins. For that
//! reason the bins are filled here; noodles writes them.

use std::{
    collections::{BTreeMap, HashMap},
    io::{self, Write},
    ops::Range,
};

use genomdb_genome::ContigId;
use noodles_bam::bai;
use noodles_bgzf::VirtualPosition;
use noodles_csi::binning_index::{
    Index,
    index::{
        ReferenceSequence, header,
        reference_sequence::{self, Metadata, bin::Chunk},
    },
};

use crate::{bgzf::BlockStarts, merge_chunks};

/// A window of the linear index, and the smallest bin, have 2^14 bases.
const WINDOW_BITS: u32 = 14;
/// The levels of bins in BAI and TBI, which hold contigs of 2^29 bases.
const LEVELS: u32 = 5;
/// The last position that is indexed: the index has a number for each window before it.
const POSITION_MAX: i64 = 1 << 32;

/// Records within so many compressed bytes are close together.
const CLOSE_BYTES: u64 = 1 << 16;

/// The format of an indexed file. It says in which columns tabix finds the position of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IndexedFormat {
    /// BAM.
    Bam,
    /// BCF.
    Bcf,
    /// VCF.
    Vcf,
    /// BED and the formats that begin like it.
    Bed,
    /// GFF3 and GTF.
    Gff,
}

impl IndexedFormat {
    /// Returns the header of a tabix index, which names the columns of the contig, the start and the end.
    pub(crate) fn columns(self) -> header::Builder {
        match self {
            Self::Bam | Self::Bcf | Self::Vcf => header::Builder::vcf(),
            Self::Bed => header::Builder::bed(),
            Self::Gff => header::Builder::gff(),
        }
    }
}

/// The positions of the records of a file.
#[derive(Debug)]
pub struct FileIndex {
    format: IndexedFormat,
    /// The number of each contig in the index.
    numbers: HashMap<ContigId, usize>,
    /// The names that a tabix index lists, in the order of their first lines.
    names: Vec<String>,
    contigs: Vec<ContigIndex>,
    /// The contig and the start of the last record.
    last: (usize, i64),
    /// The reason for which the file has no index.
    fault: Option<&'static str>,
    unplaced: u64,
}

/// An output that remembers where each record is in it, if it gets an index.
#[derive(Debug)]
pub struct RecordOutput<W> {
    output: W,
    written: u64,
    index: Option<FileIndex>,
}

impl<W: Write> RecordOutput<W> {
    /// Writes into `output`.
    pub const fn new(output: W, index: Option<FileIndex>) -> Self {
        Self { output, written: 0, index }
    }

    /// Writes the bytes of a record with a position: its contig, the contig's name, its start and its end.
    ///
    /// # Errors
    ///
    /// If the output fails.
    pub fn record(
        &mut self,
        bytes: &[u8],
        locus: Option<(ContigId, &str, i64, i64)>,
        is_mapped: bool,
    ) -> io::Result<()> {
        let start = self.written;
        self.write_all(bytes)?;
        if let Some(index) = &mut self.index {
            index.push(locus, is_mapped, start..self.written);
        }
        Ok(())
    }

    /// Returns the index of what was written.
    pub fn into_index(self) -> Option<FileIndex> {
        self.index
    }
}

impl<W: Write> Write for RecordOutput<W> {
    fn write(&mut self, new: &[u8]) -> io::Result<usize> {
        let written = self.output.write(new)?;
        self.written += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}

/// The bins and the linear index of a contig. Offsets are those before compression.
#[derive(Debug, Default)]
struct ContigIndex {
    bins: BTreeMap<Bin, Vec<Range<u64>>>,
    /// For each window, the first record that reaches into it.
    linear_index: Vec<Option<u64>>,
    bytes: Option<Range<u64>>,
    mapped: u64,
    unmapped: u64,
}

impl FileIndex {
    /// Prepares to index a file. A BAM or BCF lists `contigs` in its header; other files
    /// have those that their lines name.
    pub fn new(format: IndexedFormat, contigs: &[ContigId]) -> Self {
        Self {
            format,
            numbers: contigs.iter().copied().zip(0..).collect(),
            names: Vec::new(),
            contigs: contigs.iter().map(|_| ContigIndex::default()).collect(),
            last: (0, i64::MIN),
            fault: None,
            unplaced: 0,
        }
    }

    /// Adds a record that takes `bytes` of the file; `name` is that of its contig.
    pub fn push(&mut self, locus: Option<(ContigId, &str, i64, i64)>, is_mapped: bool, bytes: Range<u64>) {
        let Some((contig, name, start, end)) = locus else {
            self.unplaced += 1;
            self.last.0 = usize::MAX;
            return;
        };
        let number = *self.numbers.entry(contig).or_insert_with(|| {
            self.names.push(name.to_owned());
            self.contigs.push(ContigIndex::default());
            self.contigs.len() - 1
        });
        let locus = (number, start);
        if locus < self.last {
            self.fault = Some("records are not coordinate-sorted");
        }
        self.last = locus;
        let start = start.max(0);
        let end = end.max(start + 1);
        if end > POSITION_MAX {
            self.fault = Some("a position is beyond 2^32");
        }
        let Some(indexed) = self.contigs.get_mut(number).filter(|_| self.fault.is_none()) else { return };
        let chunks = indexed.bins.entry(Bin::containing(start, end)).or_default();
        match chunks.last_mut().filter(|last| last.end == bytes.start) {
            Some(last) => last.end = bytes.end,
            None => chunks.push(bytes.clone()),
        }
        let windows = (start >> WINDOW_BITS) as usize..((end - 1) >> WINDOW_BITS) as usize + 1;
        if indexed.linear_index.len() < windows.end {
            indexed.linear_index.resize(windows.end, None);
        }
        for window in indexed.linear_index.get_mut(windows).into_iter().flatten() {
            window.get_or_insert(bytes.start);
        }
        indexed.bytes = Some(indexed.bytes.as_ref().map_or(bytes.start, |known| known.start)..bytes.end);
        *if is_mapped { &mut indexed.mapped } else { &mut indexed.unmapped } += 1;
    }

    /// Returns the reason for which the file cannot have an index, if there is one.
    pub const fn fault(&self) -> Option<&'static str> {
        self.fault
    }

    /// Returns the levels of bins below that of the contig.
    fn levels(&self) -> u32 {
        let longest = self.contigs.iter().map(|indexed| indexed.linear_index.len()).max().unwrap_or_default();
        (LEVELS..).find(|levels| longest <= 1 << (3 * levels)).unwrap_or(LEVELS)
    }

    /// Tells whether it is a CSI: BCF has no other index.
    fn is_csi(&self) -> bool {
        self.format == IndexedFormat::Bcf || self.levels() > LEVELS
    }

    /// Returns the extension that the index adds to the name of its file.
    pub fn extension(&self) -> &'static str {
        match self.format {
            _ if self.is_csi() => "csi",
            IndexedFormat::Bam => "bai",
            _ => "tbi",
        }
    }

    /// Returns the bytes of the index of a file with these blocks.
    ///
    /// # Errors
    ///
    /// If there are more contigs or chunks than an index can number.
    pub fn to_bytes(&self, blocks: &BlockStarts) -> io::Result<Vec<u8>> {
        let levels = self.levels();
        if self.is_csi() {
            let index = self.build(blocks, |bins, linear_index| {
                let first = |bin: usize| linear_index.get(first_window(bin as u32, levels)).copied();
                bins.iter().map(|bin| (*bin, first(*bin).unwrap_or_default())).collect()
            });
            let mut writer = noodles_csi::io::Writer::new(Vec::new());
            writer.write_index(&index)?;
            return writer.into_inner().finish();
        }
        let index = self.build(blocks, |_, linear_index| linear_index);
        if self.format == IndexedFormat::Bam {
            let mut writer = bai::io::Writer::new(Vec::new());
            writer.write_index(&index)?;
            return Ok(writer.into_inner());
        }
        let mut writer = noodles_tabix::io::Writer::new(Vec::new());
        writer.write_index(&index)?;
        writer.into_inner().finish()
    }

    /// Builds the index. `firsts` makes the first offsets of a contig from the numbers of its bins, and the offsets of
    /// its windows.
    fn build<I: reference_sequence::Index>(
        &self,
        blocks: &BlockStarts,
        firsts: impl Fn(&[usize], Vec<VirtualPosition>) -> I,
    ) -> Index<I> {
        let levels = self.levels();
        let contigs = self.contigs.iter().map(|indexed| indexed.build(levels, blocks, &firsts));
        let index = Index::builder()
            .set_min_shift(WINDOW_BITS as u8)
            .set_depth(levels as u8)
            .set_reference_sequences(contigs.collect())
            .set_unplaced_unmapped_record_count(self.unplaced);
        if matches!(self.format, IndexedFormat::Bam | IndexedFormat::Bcf) {
            return index.build();
        }
        let names = self.names.iter().map(|name| name.as_str().into()).collect();
        index.set_header(self.format.columns().set_reference_sequence_names(names).build()).build()
    }
}

impl ContigIndex {
    /// Returns the bins with their chunks as virtual offsets. A bin whose records are close together in the file
    /// tells a reader no more than the one above it, which then has them.
    fn merged_bins(&self, levels: u32, blocks: &BlockStarts) -> BTreeMap<Bin, Vec<(u64, u64)>> {
        let offsets =
            |chunk: &Range<u64>| (blocks.virtual_offset(chunk.start), blocks.virtual_offset(chunk.end));
        let bins = self.bins.iter().map(|(bin, chunks)| (*bin, chunks.iter().map(offsets).collect()));
        let mut bins: BTreeMap<Bin, Vec<(u64, u64)>> = bins.collect();
        for height in 0..levels {
            let first = |height| Bin { height, index: i64::MIN };
            let above = bins.split_off(&first(height + 1));
            let of_height = bins.split_off(&first(height));
            bins.extend(above);
            for (bin, mut chunks) in of_height {
                merge_chunks(&mut chunks);
                let bytes =
                    chunks.first().zip(chunks.last()).map(|(first, last)| (last.1 >> 16) - (first.0 >> 16));
                let bin = match bytes.is_some_and(|bytes| bytes < CLOSE_BYTES) {
                    true => Bin { height: height + 1, index: bin.index >> 3 },
                    false => bin,
                };
                bins.entry(bin).or_default().append(&mut chunks);
            }
        }
        bins.values_mut().for_each(merge_chunks);
        bins
    }

    fn build<I: reference_sequence::Index>(
        &self,
        levels: u32,
        blocks: &BlockStarts,
        firsts: impl Fn(&[usize], Vec<VirtualPosition>) -> I,
    ) -> ReferenceSequence<I> {
        let position = |offset: u64| VirtualPosition::from(blocks.virtual_offset(offset));
        // A window that no record reaches has the offset of the one before.
        let linear_index = self.linear_index.iter().scan(VirtualPosition::MIN, |last, window| {
            *last = window.map_or(*last, position);
            Some(*last)
        });
        let bins = self.merged_bins(levels, blocks);
        let numbers: Vec<usize> = bins.keys().map(|bin| bin.number(levels) as usize).collect();
        let bins = bins.into_values().map(|chunks| {
            let chunks = chunks.into_iter().map(|(start, end)| Chunk::new(start.into(), end.into()));
            reference_sequence::Bin::new(chunks.collect())
        });
        let totals = |bytes: &Range<u64>| {
            Metadata::new(position(bytes.start), position(bytes.end), self.mapped, self.unmapped)
        };
        let firsts = firsts(&numbers, linear_index.collect());
        ReferenceSequence::new(
            numbers.into_iter().zip(bins).collect(),
            firsts,
            self.bytes.as_ref().map(totals),
        )
    }
}

/// Returns the first bin of a level; level 0 is one bin for the whole contig.
pub(crate) const fn first_bin(level: u32) -> u32 {
    ((1_u64 << (3 * level)) / 7) as u32
}

/// A bin: an interval of 2^14 bases, or of eight times as many for each level above that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Bin {
    height: u32,
    /// The bins of its height before it.
    index: i64,
}

impl Bin {
    /// Returns the smallest bin that holds an interval.
    pub(crate) fn containing(start: i64, end: i64) -> Self {
        let index = |height: u32, base: i64| base >> (WINDOW_BITS + 3 * height);
        // Sixteen levels hold all positions.
        let holds = |height: &u32| index(*height, start) == index(*height, end - 1);
        let height = (0..16).find(holds).unwrap_or(16);
        Self { height, index: index(height, start) }
    }

    /// Returns its number where the smallest bins are so many levels below that of the contig.
    const fn number(self, levels: u32) -> u32 {
        match levels.checked_sub(self.height) {
            // Before the first base, where positions are missing, is the bin before the first of its height.
            Some(level) => (first_bin(level) as i64 + self.index) as u32,
            None => 0,
        }
    }

    /// Returns its number in BAM and BAI.
    pub(crate) const fn number_in_bam(self) -> u16 {
        self.number(LEVELS) as u16
    }
}

/// Returns the first window of a bin.
fn first_window(bin: u32, levels: u32) -> usize {
    let level = (0..=levels).rev().find(|level| first_bin(*level) <= bin).unwrap_or(0);
    ((bin - first_bin(level)) as usize) << (3 * (levels - level))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{BgzfWriter, RegionIndex};

    proptest! {
        #[test]
        fn a_region_is_read_whole(
            mut loci in prop::collection::vec((0..400_000_000_i64, 1..3_000_000_i64), 1..300),
            regions in prop::collection::vec((0..400_000_000_i64, 1..9_000_000_i64), 1..20),
            bytes in 50..6_000_u64,
            format in prop::sample::select(vec![IndexedFormat::Bam, IndexedFormat::Bcf, IndexedFormat::Gff]),
        ) {
            loci.sort_unstable();
            let mut output = BgzfWriter::new(Vec::new());
            let index = FileIndex::new(format, &[ContigId(0)]);
            let mut records = RecordOutput::new(&mut output, Some(index));
            records.write_all(b"header").unwrap();
            for &(start, length) in &loci {
                let locus = Some((ContigId(0), "", start, start + length));
                records.record(&vec![b'A'; bytes as usize], locus, true).unwrap();
            }
            let index = records.into_index().unwrap();
            output.flush().unwrap();
            let index = RegionIndex::of("index", index.to_bytes(output.blocks()).unwrap(), format).unwrap().unwrap();
            let last = output.blocks().virtual_offset(6 + loci.len() as u64 * bytes);
            prop_assert_eq!(index.placed(), Some((output.blocks().virtual_offset(6), last)));
            for (start, length) in regions {
                let found = index.chunks(0, start as u64, (start + length) as u64);
                for (number, locus) in (0..).zip(&loci) {
                    let at = output.blocks().virtual_offset(6 + number * bytes);
                    let overlaps = locus.0 < start + length && start < locus.0 + locus.1;
                    let is_read = found.iter().any(|chunk| chunk.0 <= at && at < chunk.1);
                    prop_assert!(is_read || !overlaps, "{locus:?} in {start}+{length}");
                }
            }
        }
    }

    #[test]
    fn some_files_have_no_index() {
        let fault = |loci: &[(i64, i64)]| {
            let mut index = FileIndex::new(IndexedFormat::Bed, &[]);
            let loci = loci.iter().map(|(start, end)| Some((ContigId(0), "c", *start, *end)));
            loci.for_each(|locus| index.push(locus, true, 0..1));
            (index.fault().is_some(), index.extension())
        };
        assert_eq!(fault(&[(5, 9), (5, 6), (6, 1 << 29)]), (false, "tbi"));
        assert_eq!(fault(&[(5, 9), (5, (1 << 29) + 1)]), (false, "csi"));
        assert!(fault(&[(5, 9), (4, 9)]).0);
        assert!(fault(&[(5, i64::MAX)]).0);
    }

    #[test]
    fn bins_are_those_of_the_specification() {
        for (start, end, expected) in [
            (-1, 0, 4680),
            (0, 1, 4681),
            (16_383, 16_385, 585),
            (0, 1 << 26, 1),
            (0, 1 << 29, 0),
            (0, 1 << 30, 0),
            (1 << 20, (1 << 20) + 5, 4745),
        ] {
            assert_eq!(Bin::containing(start, end).number_in_bam(), expected, "{start}..{end}");
        }
        assert_eq!((first_bin(LEVELS + 1) + 1, first_bin(0)), (37_450, 0));
        assert_eq!([0, 1, 585, 586, 4745].map(|bin| first_window(bin, LEVELS)), [0, 0, 0, 8, 64]);
    }
}
