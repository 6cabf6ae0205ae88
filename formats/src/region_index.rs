//! The index beside a BGZF file, as samtools, bcftools and tabix write it: it tells in which stretches of the file the
//! records of a region may lie (SAM v1 § 5, and the specifications of tabix and CSI).

use std::{collections::HashMap, io::Read as _, sync::Arc};

use flate2::read::MultiGzDecoder;

use crate::{
    FormatError,
    file_index::{IndexedFormat, LEVELS, WINDOW_BITS, first_bin},
};

/// The first and the last byte of a stretch, as virtual offsets: the start of a block in the file, and in the lowest
/// 16 bits the place in the inflated block.
pub type Stretch = (u64, u64);

/// An index that was read.
#[derive(Debug)]
pub struct RegionIndex {
    /// The contigs that a tabix index names; other indexes have those of the file's header, in its order.
    names: Vec<String>,
    contigs: Vec<Places>,
    /// The bases of the smallest bins, as a power of two, and the levels of bins above these.
    window_bits: u32,
    levels: u32,
}

/// The places of the records of a contig.
#[derive(Debug, Default)]
struct Places {
    bins: HashMap<u32, Vec<Stretch>>,
    /// For each window, where the first record that reaches into it begins.
    windows: Vec<u64>,
    /// The same in a CSI, which has it for each bin.
    firsts: HashMap<u32, u64>,
}

impl RegionIndex {
    /// Reads the index file `name`; `None` if it is not one for files of this format.
    ///
    /// # Errors
    ///
    /// If it is damaged.
    pub fn of(name: &str, mut bytes: Vec<u8>, format: IndexedFormat) -> Result<Option<Self>, FormatError> {
        let file: Arc<str> = name.into();
        let damaged = |reason: String| FormatError::Container {
            file: Arc::clone(&file),
            place: "index",
            offset: None,
            reason,
        };
        if bytes.starts_with(&[0x1f, 0x8b]) {
            let mut inflated = Vec::new();
            let read = MultiGzDecoder::new(bytes.as_slice()).read_to_end(&mut inflated);
            read.map_err(|error| damaged(error.to_string()))?;
            bytes = inflated;
        }
        let (index, columns) = Self::read(&bytes).ok_or_else(|| damaged("it is truncated".to_owned()))?;
        Ok(columns.is_none_or(|columns| columns == format.columns()).then_some(index))
    }

    /// Reads an index, and the columns of the places that a tabix index names.
    fn read(bytes: &[u8]) -> Option<(Self, Option<[i32; 4]>)> {
        let mut input = Numbers(bytes);
        let magic = input.array::<4>()?;
        let (mut window_bits, mut levels) = (WINDOW_BITS, LEVELS);
        let (mut lines, contigs) = match &magic {
            b"BAI\x01" => (Numbers(&[]), input.count()?),
            b"TBI\x01" => {
                let contigs = input.count()?;
                let names = i32::from_le_bytes(*input.0.get(..28)?.last_chunk()?);
                (Numbers(input.take(28 + usize::try_from(names).ok()?)?), contigs)
            }
            b"CSI\x01" => {
                (window_bits, levels) = (input.number()?.try_into().ok()?, input.number()?.try_into().ok()?);
                let length = input.count()?;
                (Numbers(input.take(length)?), input.count()?)
            }
            _ => return None,
        };
        // Positions have 63 bits.
        if levels > 10 || window_bits + 3 * levels > 62 {
            return None;
        }
        let (columns, names) = match lines.0.is_empty() {
            true => (None, Vec::new()),
            false => {
                let columns = [lines.number()?, lines.number()?, lines.number()?, lines.number()?];
                let names = lines.0.get(12..)?.split(|byte| *byte == 0);
                let names = names.filter(|name| !name.is_empty());
                (Some(columns), names.map(|name| String::from_utf8_lossy(name).into_owned()).collect())
            }
        };
        let is_csi = magic == *b"CSI\x01";
        let totals = first_bin(levels + 1) + 1;
        let contigs = (0..contigs).map(|_| Places::read(&mut input, totals, is_csi));
        let contigs = contigs.collect::<Option<_>>()?;
        Some((Self { names, contigs, window_bits, levels }, columns))
    }

    /// Returns the names of the contigs, if the index has them.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// Returns the stretches in which records of a region may lie. `contig` is the contig's number in the file's header
    /// or, if the index has names, among these.
    pub fn stretches(&self, contig: usize, start: u64, end: u64) -> Vec<Stretch> {
        let Some(places) = self.contigs.get(contig) else { return Vec::new() };
        let last = (end.max(start + 1) - 1).min((1 << (self.window_bits + 3 * self.levels)) - 1);
        let start = start.min(last);
        let first = places.first_in(start >> self.window_bits, first_bin(self.levels));
        let bins = (0..=self.levels).flat_map(|level| {
            let shift = self.window_bits + 3 * (self.levels - level);
            (start >> shift..=last >> shift).map(move |place| first_bin(level) + place as u32)
        });
        // Records without a position lie in the bin before the smallest ones.
        let bins = bins.chain((start == 0).then(|| first_bin(self.levels).saturating_sub(1)));
        let found = bins.filter_map(|bin| places.bins.get(&bin)).flatten().copied();
        let behind = self.first_behind(places, last);
        let found = found.map(|(from, to)| (from.max(first), to.min(behind)));
        let mut stretches = found.filter(|(from, to)| from < to).collect();
        join_stretches(&mut stretches);
        stretches
    }

    /// Returns the offset of a record that begins behind the base `last`. In a file that has an index, no record follows
    /// it that begins before.
    fn first_behind(&self, places: &Places, last: u64) -> u64 {
        let bins = (1..=self.levels).rev().flat_map(|level| {
            let next = (last >> (self.window_bits + 3 * (self.levels - level))) + 1;
            // The bins behind these lie in one of the level above.
            (next..next.next_multiple_of(8)).map(move |place| first_bin(level) + place as u32)
        });
        let mut stretches = bins.filter_map(|bin| places.bins.get(&bin)?.iter().min());
        stretches.next().map_or(u64::MAX, |stretch| stretch.0)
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

    /// Returns the stretch from the first to the last record with a place; `None` without such records.
    pub fn placed(&self) -> Option<Stretch> {
        let all = || self.contigs.iter().flat_map(|places| places.bins.values().flatten());
        Some((all().map(|stretch| stretch.0).min()?, all().map(|stretch| stretch.1).max()?))
    }
}

impl Places {
    /// Reads the bins of a contig; the bin `totals` has no records, but counts.
    fn read(input: &mut Numbers<'_>, totals: u32, is_csi: bool) -> Option<Self> {
        let mut places = Self::default();
        for _ in 0..input.count()? {
            let bin = u32::from_le_bytes(input.array()?);
            if is_csi {
                places.firsts.insert(bin, input.offset()?);
            }
            let stretches = (0..input.count()?).map(|_| Some((input.offset()?, input.offset()?)));
            let stretches: Vec<Stretch> = stretches.collect::<Option<_>>()?;
            if bin != totals {
                places.bins.insert(bin, stretches);
            }
        }
        if !is_csi {
            places.windows = (0..input.count()?).map(|_| input.offset()).collect::<Option<_>>()?;
        }
        Some(places)
    }

    /// Returns the offset before which no record reaches into a window; 0 if the index does not tell.
    fn first_in(&self, window: u64, first_bin: u32) -> u64 {
        let of_window = usize::try_from(window).ok().and_then(|window| self.windows.get(window));
        let of_bin = || self.firsts.get(&first_bin.checked_add(u32::try_from(window).ok()?)?);
        of_window.or_else(of_bin).copied().unwrap_or_default()
    }
}

/// Sorts stretches, and joins those that overlap or meet in one block.
pub fn join_stretches(stretches: &mut Vec<Stretch>) {
    stretches.sort_unstable();
    stretches.dedup_by(|next, last| {
        let meets = next.0 >> 16 <= last.1 >> 16;
        if meets {
            last.1 = last.1.max(next.1);
        }
        meets
    });
}

/// The little-endian numbers of an index.
struct Numbers<'a>(&'a [u8]);

impl<'a> Numbers<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(taken)
    }

    fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.take(N)?.first_chunk().copied()
    }

    fn number(&mut self) -> Option<i32> {
        self.array().map(i32::from_le_bytes)
    }

    /// Reads how many things follow, each of which takes a byte at least.
    fn count(&mut self) -> Option<usize> {
        usize::try_from(self.number()?).ok().filter(|count| *count <= self.0.len())
    }

    fn offset(&mut self) -> Option<u64> {
        self.array().map(u64::from_le_bytes)
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    #[test]
    fn a_damaged_index_is_an_error() {
        let mut bytes = b"TBI\x01\x01\0\0\0".to_vec();
        bytes.extend([2, 1, 2, 0, i32::from(b'#'), 0, 5].into_iter().flat_map(i32::to_le_bytes));
        bytes.extend(b"chr1\0");
        bytes.extend([1_i32, 4681, 1].into_iter().flat_map(i32::to_le_bytes));
        bytes.extend([7_u64, 9].into_iter().flat_map(u64::to_le_bytes));
        bytes.extend(0_i32.to_le_bytes());
        let (index, columns) = RegionIndex::read(&bytes).unwrap();
        assert_eq!((index.names(), columns), (&["chr1".to_owned()][..], Some([2, 1, 2, 0])));
        assert_eq!((index.stretches(0, 0, 100), index.stretches(1, 0, 100)), (vec![(7, 9)], vec![]));
        for length in 0..bytes.len() {
            assert!(RegionIndex::read(&bytes[..length]).is_none(), "{length}");
        }
        let open = |length: usize, format| RegionIndex::of("x.vcf.gz.tbi", bytes[..length].to_vec(), format);
        let error = open(40, IndexedFormat::Vcf).unwrap_err().to_string();
        assert_eq!(error, "x.vcf.gz.tbi: index: it is truncated");
        assert!(open(bytes.len(), IndexedFormat::Vcf).unwrap().is_some());
        assert!(open(bytes.len(), IndexedFormat::Bed).unwrap().is_none(), "its columns are others");
        let mut bytes = b"CSI\x01".to_vec();
        bytes.extend([14, i32::MAX, 0, 0].into_iter().flat_map(i32::to_le_bytes));
        assert!(RegionIndex::read(&bytes).is_none(), "its levels are too many");
    }

    #[test]
    fn what_begins_behind_a_region_is_not_read() {
        let bin = |bin: u32, blocks: Range<u64>| (bin, vec![(blocks.start << 16, blocks.end << 16)]);
        // The first three windows, and the bin of eight: its records reach from one window into another.
        let bins =
            [bin(4681, 7..9), bin(4682, 12..14), bin(4683, 20..30), bin(585, 9..10), bin(585 + 73, 40..50)];
        let places = Places { bins: HashMap::from(bins), ..Places::default() };
        let (window_bits, levels) = (WINDOW_BITS, LEVELS);
        let index = RegionIndex { names: Vec::new(), contigs: vec![places], window_bits, levels };
        let blocks = |start, end| -> Vec<_> {
            index.stretches(0, start, end).into_iter().map(|(from, to)| (from >> 16, to >> 16)).collect()
        };
        assert_eq!(blocks(0, 100), [(7, 10)]);
        assert_eq!(blocks(20_000, 20_001), [(9, 10), (12, 14)]);
        assert_eq!(blocks(0, 1 << 29), [(7, 10), (12, 14), (20, 30), (40, 50)]);
    }
}
