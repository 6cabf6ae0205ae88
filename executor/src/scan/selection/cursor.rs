//! Reads the indexes of a selection in batches. It keeps a few entries of each source, and no root or page.

use std::{
    collections::{BTreeMap, VecDeque},
    ops::Range,
    sync::Arc,
};

use datafusion::common::Result;
use genomdb_genome::ContigId;
use genomdb_layout::{
    catalog::SourceSummary,
    index::{IndexLine, IndexPage, IndexRoot},
};
use genomdb_planner::BlockGet;

use super::Selection;
use crate::scan::retain_zones;

/// The most sources, and the most pages of one source, that are read together.
const SOURCES_MAX: usize = 32;
const PAGES_MAX: usize = 256;
/// The most entries that are kept of all sources together, unless that leaves one fewer than [`ENTRIES_MIN`].
const ENTRIES_MAX: usize = 16 << 10;
const ENTRIES_MIN: usize = 8;
/// Consecutive blocks that go to one partition.
const STRIPE_BLOCKS: u32 = 16;

/// The key by which blocks are ordered: see [`BlockGet::order`].
type Order = (bool, Option<ContigId>, i64, usize);

/// The blocks of a selection, some at a time.
#[derive(Debug)]
pub(crate) struct BlockCursor {
    selection: Selection,
    /// The sources with blocks to come, each under a key that none of these precedes.
    queue: BTreeMap<Order, Source>,
    /// Whether blocks come in coordinate order, and not source by source.
    is_ordered: bool,
    partition: (usize, usize),
    is_caching: bool,
    /// Doubles with each read, so that a query with a limit reads little.
    appetite: usize,
    counts: Seen,
}

/// The part of the index that a cursor has read.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Seen {
    pub(super) index_pages: usize,
    /// The rows, selected or not, of the sources as far as their blocks were returned.
    pub(super) rows_passed: u64,
    /// The pages and blocks of sources whose summary the catalog lacks.
    pub(super) pages_unsummarized: usize,
    pub(super) blocks_unsummarized: u64,
}

#[derive(Debug, Default)]
struct Source {
    source_index: usize,
    entries: VecDeque<BlockGet>,
    /// The number of the first block that was not looked at; `None` at the end.
    next: Option<u32>,
    /// The share of the source's blocks that was looked at since entries were last returned.
    share: f64,
}

/// A page to read, and the numbers of its blocks.
type PageRequest<'r> = (Option<&'r IndexLine>, Range<u32>);

impl BlockCursor {
    /// Returns the blocks of one partition of some, source by source.
    pub(crate) fn by_source(selection: Selection, partition: (usize, usize)) -> Self {
        Self::new(selection, false, partition)
    }

    /// Returns all blocks in coordinate order.
    pub(crate) fn in_coordinate_order(selection: Selection) -> Self {
        Self::new(selection, true, (0, 1))
    }

    fn new(selection: Selection, is_ordered: bool, partition: (usize, usize)) -> Self {
        let queue = selection.sources.iter().map(|&source_index| {
            let first =
                selection.dataset.index_of(source_index).filter(|_| is_ordered).map(|index| index.first);
            let key = first.map_or((false, None, i64::MIN, source_index), |(contig, start)| {
                (contig.is_none(), contig, start, source_index)
            });
            (key, Source { source_index, next: Some(0), ..Source::default() })
        });
        Self {
            queue: queue.collect(),
            selection,
            is_ordered,
            partition,
            is_caching: false,
            appetite: 1,
            counts: Seen::default(),
        }
    }

    /// Keeps the roots and pages in the node's cache; a long scan would only push others out.
    pub(crate) fn caching(self) -> Self {
        Self { is_caching: true, ..self }
    }

    pub(super) const fn counts(&self) -> Seen {
        self.counts
    }

    /// Estimates the bytes of the entries that are kept.
    pub(crate) fn memory_bytes(&self) -> usize {
        const ENTRY_BYTES: usize = 640;
        self.queue.values().map(|source| source.entries.len() * ENTRY_BYTES).sum()
    }

    /// Returns the next blocks, at least one; `None` at the end. Blocks.
    pub(crate) fn next_blocks(&mut self) -> Result<Option<Vec<BlockGet>>> {
        let mut blocks = Vec::new();
        while let Some((key, mut source)) = self.queue.pop_first() {
            let rows = self.selection.dataset.rows_of(source.source_index);
            self.counts.rows_passed += (rows as f64 * std::mem::take(&mut source.share)) as u64;
            let bound = self.queue.first_key_value().map(|(bound, _)| *bound).filter(|_| self.is_ordered);
            let mut key = key;
            while let Some(first) = source.entries.front() {
                key = if self.is_ordered { first.order() } else { key };
                if bound.is_some_and(|bound| bound < key) {
                    break;
                }
                blocks.extend(source.entries.pop_front().into_iter().flat_map(|block| self.rows_of(block)));
            }
            let needs_more = source.entries.is_empty() && source.next.is_some();
            if needs_more || !source.entries.is_empty() {
                self.queue.insert(key, source);
            }
            match (needs_more, blocks.is_empty()) {
                (true, true) => self.read()?,
                (true, false) => break,
                (false, _) => {}
            }
        }
        Ok(Some(blocks).filter(|blocks| !blocks.is_empty()))
    }

    /// Returns a block as its rows are read: for calls, once for each wanted part of its samples.
    fn rows_of(&self, block: BlockGet) -> Vec<BlockGet> {
        let Selection { dataset, samples, .. } = &self.selection;
        if !dataset.has_calls() {
            return vec![block];
        }
        let is_wanted = |part: &BlockGet| {
            samples
                .as_ref()
                .is_none_or(|wanted| dataset.samples_of(part).iter().any(|name| wanted.contains(name)))
        };
        dataset.calls(block).filter(is_wanted).collect()
    }

    /// Reads more entries for the first source, and for some after it that have none, in two gets.
    fn read(&mut self) -> Result<()> {
        let waiting = if self.is_ordered { self.queue.len() } else { self.queue.len().min(SOURCES_MAX) };
        let quota = (ENTRIES_MAX / waiting.max(1)).max(ENTRIES_MIN).min(64 * self.appetite);
        let window = self.appetite.min(SOURCES_MAX);
        self.appetite = (self.appetite * 2).min(SOURCES_MAX);
        let (selection, partition, counts) = (&self.selection, self.partition, &mut self.counts);
        let dataset = &selection.dataset;
        let empty = self
            .queue
            .values_mut()
            .take(window)
            .filter(|source| source.entries.is_empty() && source.next.is_some());
        let mut sources: Vec<(&mut Source, &SourceSummary)> = empty
            .filter_map(|source| dataset.source(source.source_index).map(|summary| (source, summary)))
            .collect();
        let index = dataset.index(self.is_caching);
        let roots = match dataset.has_coordinates() {
            true => index.roots(sources.iter().map(|(_, summary)| *summary))?.into_iter().map(Some).collect(),
            false => vec![None; sources.len()],
        };
        let mut wanted = Vec::new();
        for ((source, _), root) in sources.iter_mut().zip(&roots) {
            if let Some(root) = root
                .as_ref()
                .filter(|_| source.next == Some(0) && dataset.index_of(source.source_index).is_none())
            {
                counts.pages_unsummarized += root.lines.len();
                counts.blocks_unsummarized += root.blocks();
            }
            wanted.push(source.pages(selection, root.as_deref(), partition, quota));
        }
        let of_source = |((_, summary), wanted): (&(_, _), &Vec<PageRequest<'_>>)| {
            wanted.iter().map(|(line, _)| (*summary, line.copied())).collect::<Vec<_>>()
        };
        let mut pages = index.pages(sources.iter().zip(&wanted).flat_map(of_source))?.into_iter();
        for ((source, _), wanted) in sources.iter_mut().zip(wanted) {
            for ((line, numbers), page) in wanted.into_iter().zip(&mut pages) {
                counts.index_pages +=
                    usize::from(line.is_some_and(|line| numbers.len() == line.blocks as usize));
                if line.is_none() && dataset.index_of(source.source_index).is_none() {
                    counts.blocks_unsummarized += page.len() as u64;
                }
                source.take(selection, &page, numbers, (partition, quota))?;
            }
        }
        Ok(())
    }
}

/// Whether a partition reads a block of a source.
fn is_own((partition, partitions): (usize, usize), source: usize, block: u32) -> bool {
    ((block / STRIPE_BLOCKS) as usize + source) % partitions == partition
}

impl Source {
    /// Returns the next pages to read, with about `quota` blocks, and moves after them.
    fn pages<'r>(
        &mut self,
        selection: &Selection,
        root: Option<&'r IndexRoot>,
        partition: (usize, usize),
        quota: usize,
    ) -> Vec<PageRequest<'r>> {
        let from = self.next.take().unwrap_or_default();
        let Some(root) = root else {
            self.share = 1.0;
            return vec![(None, 0..u32::MAX)];
        };
        let mut matching = selection.pruning.lines(root).peekable();
        let (mut wanted, mut blocks, mut end) = (Vec::new(), 0, 0_u32);
        for line in &root.lines {
            let numbers = end.max(from)..end.saturating_add(line.blocks);
            end = numbers.end;
            let is_match = matching.next_if(|next| next.page == line.page).is_some()
                && selection.share.as_ref().is_none_or(|share| share.may_have(line))
                && selection.candidates.has_one(self.source_index, numbers.clone());
            if !is_match || !numbers.clone().any(|block| is_own(partition, self.source_index, block)) {
                continue;
            }
            if blocks >= quota || wanted.len() == PAGES_MAX {
                self.next = Some(numbers.start);
                break;
            }
            blocks += numbers.len();
            wanted.push((Some(line), numbers));
        }
        let total = root.blocks().max(1) as f64;
        self.share = (self.next.map_or(total, f64::from) - f64::from(from)) / total;
        wanted
    }

    /// Keeps the selected blocks of a page; beyond the quota, the rest of the page is read again later.
    fn take(
        &mut self,
        selection: &Selection,
        page: &Arc<IndexPage>,
        numbers: Range<u32>,
        (partition, quota): ((usize, usize), usize),
    ) -> Result<()> {
        let mut blocks = selection.pruning.blocks(page, self.source_index);
        blocks.retain(|block| {
            let number = block.number();
            numbers.contains(&number)
                && is_own(partition, self.source_index, number)
                && selection.candidates.has_one(self.source_index, number..number.saturating_add(1))
        });
        blocks.retain(|block| selection.is_in_share(block));
        if let Some(test) = &selection.bounds {
            blocks
                .retain(|block| page.directories().get(block.index).is_none_or(|block| test.may_hold(block)));
        }
        if let Some(zones) = &selection.zones {
            retain_zones(&selection.dataset.columns.schema, zones, page, &mut blocks)?;
        }
        // With many sources, the entries of a few blocks must not keep their whole page in memory.
        if selection.dataset.has_coordinates() && selection.sources.len() > SOURCES_MAX && page.len() > 1 {
            if let Some(first_left) = blocks.get(quota) {
                self.next = Some(first_left.number());
                blocks.truncate(quota);
            }
            let own = Arc::new(IndexPage::new(blocks.iter().filter_map(BlockGet::entry).collect()));
            blocks
                .iter_mut()
                .enumerate()
                .for_each(|(index, block)| (block.page, block.index) = (Arc::clone(&own), index));
        }
        self.entries.extend(blocks);
        Ok(())
    }
}
