//! Finds the blocks and the keys that a scan reads, from its filters and the index.

use std::sync::Arc;

use genomdb_genome::{ContigId, Interval, RegionSet};
use genomdb_layout::{
    block::{BlockEntry, Field},
    index::{IndexLine, IndexPage, IndexRoot, overlap},
};

use crate::{Pruning, ZoneMap, pruning::regions::RowExtent};

/// A block that is read.
#[derive(Clone, Debug)]
pub struct BlockGet {
    /// Its source, as a position in the table's list.
    pub source: usize,
    /// The index page that names the block.
    pub page: Arc<IndexPage>,
    /// The block's position in that page.
    pub index: usize,
    /// The part of its samples whose calls are read as rows; `None` where the records are the rows.
    pub part: Option<u16>,
    /// Its contig.
    pub contig: Option<ContigId>,
    /// Its smallest start.
    pub start: i64,
    /// Its largest end.
    pub end: i64,
    /// The number of its rows: records, or their calls.
    pub records: u32,
}

/// The cost of a list of gets, for EXPLAIN.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GetCounts {
    /// Index pages that were read.
    pub index_pages: usize,
    /// All index pages.
    pub index_pages_known: usize,
    /// Blocks that are read.
    pub blocks: usize,
    /// All blocks.
    pub blocks_known: u64,
    /// Records in the blocks that are read.
    pub records: u64,
}

impl Pruning {
    /// Narrows to rows that also overlap `regions`.
    pub fn narrowed(&self, regions: RegionSet) -> Self {
        let mine = self.regions.clone().map_or(RowExtent::Everything, RowExtent::Regions);
        let regions = match mine.and(RowExtent::Regions(regions)) {
            RowExtent::Regions(set) => Some(set),
            _ => None,
        };
        Self { regions, zone: self.zone.clone() }
    }

    /// Returns the lines of a root whose pages may name a block that must be read.
    pub fn lines<'a>(&'a self, root: &'a IndexRoot) -> impl Iterator<Item = &'a IndexLine> + 'a {
        root.lines.iter().filter(|line| {
            let map = ZoneMap {
                flag_and: line.flag_and,
                flag_or: line.flag_or,
                mapq_min: line.mapq_min,
                mapq_max: line.mapq_max,
            };
            let reached = self
                .regions
                .as_ref()
                .is_none_or(|regions| is_whole(regions, line.contig) || line.overlaps(regions));
            let reached = reached || has_stray_positions(line.contig, line.end);
            reached && self.zone.may_hold(map)
        })
    }

    /// Returns the blocks of an index page that must be read, in order of their starts.
    pub fn blocks(&self, page: &Arc<IndexPage>, source: usize) -> Vec<BlockGet> {
        let reached: Vec<usize> = match &self.regions {
            Some(regions) if page.contig().is_none() && !regions.unplaced => {
                let ends = (0..page.len()).filter_map(|index| Some((index, page.summary(index)?.end)));
                ends.filter(|(_, end)| has_stray_positions(None, *end)).map(|(index, _)| index).collect()
            }
            Some(regions) if !is_whole(regions, page.contig()) => overlap(page, regions),
            _ => (0..page.len()).collect(),
        };
        let block = |index: usize| {
            let entry = page.summary(index)?;
            let map = ZoneMap {
                flag_and: entry.flag_and,
                flag_or: entry.flag_or,
                mapq_min: entry.mapq_min,
                mapq_max: entry.mapq_max,
            };
            self.zone.may_hold(map).then(|| BlockGet {
                source,
                page: Arc::clone(page),
                index,
                part: None,
                contig: entry.contig,
                start: entry.start,
                end: entry.end,
                records: entry.records,
            })
        };
        reached.into_iter().filter_map(block).collect()
    }
}

/// Whether records up to this end have positions and no contig, as some writers leave them: a filter on
/// positions alone may be true of them, though they are in no region (PLAN-1).
fn has_stray_positions(contig: Option<ContigId>, end: i64) -> bool {
    contig.is_none() && end > 0
}

/// Whether a whole contig is wanted, with its records without a position, which overlap no region.
fn is_whole(regions: &RegionSet, contig: Option<ContigId>) -> bool {
    contig.is_some_and(|contig| regions.intervals(contig) == [Interval::ALL])
}

impl BlockGet {
    /// Returns its number in its source.
    pub fn number(&self) -> u32 {
        self.page.summary(self.index).map_or(0, |entry| entry.number)
    }

    /// Returns the index's entry for the block; never `None` for a block that a page named.
    pub fn entry(&self) -> Option<BlockEntry> {
        self.page.entry(self.index)
    }

    /// Tells whether every record is inside one of the regions.
    pub fn is_inside(&self, regions: &RegionSet) -> bool {
        let positions = u64::try_from(self.start).ok().zip(u64::try_from(self.end).ok());
        let interval = positions.and_then(|(start, end)| Interval::new(start, end).ok());
        self.contig.zip(interval).is_some_and(|(contig, interval)| regions.contains(contig, interval))
    }

    /// Returns the key that sorts blocks by position: contig, start, then source; records without a contig come
    /// last. Blocks of one source are in order already, which a stable sort keeps.
    pub fn order(&self) -> (bool, Option<ContigId>, i64, usize) {
        (self.contig.is_none(), self.contig, self.start, self.source)
    }
}

/// Counts the values, and their bytes, that reading the `fields` of blocks takes.
pub fn count_gets<'a>(
    blocks: impl IntoIterator<Item = &'a BlockGet>,
    fields: impl Fn(&BlockGet) -> Vec<Field>,
) -> (usize, u64) {
    let mut counts = (0, 0);
    for (block, entry) in blocks.into_iter().filter_map(|block| Some((block, block.entry()?))) {
        for piece in entry.pieces(fields(block)) {
            counts.0 += 1;
            counts.1 += entry.directory.piece_bytes(piece) as u64;
        }
    }
    counts
}
