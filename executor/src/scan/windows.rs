//! Reads a table of very many sources in short windows of the genome. An operator that needs the rows of all sources at
//! a position would otherwise hold a whole block of each. The price is that a block is decoded for each of its windows.

use std::{collections::HashMap, ops::Range, sync::Arc, time::Instant};

use arrow::array::RecordBatch;
use datafusion::{
    common::{Result, internal_err},
    execution::TaskContext,
    logical_expr::Operator,
    physical_expr::{
        PhysicalExpr,
        expressions::{BinaryExpr, lit},
    },
};
use futures::{
    StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use genomdb_genome::{ContigId, Interval, RegionSet};
use genomdb_planner::BlockGet;

use super::TableScanExec;
use crate::resources::usage::Usage;

/// The fewest rows of a window for each source, which limits how often a block is decoded.
const SOURCE_ROWS_MIN: usize = 16;
/// The most blocks of a window for each source, whose index entries are kept meanwhile.
const SOURCE_BLOCKS_MAX: usize = 8;
/// The bases that count for a record which reaches into an interval from before.
const RECORD_BASES: u64 = 100;

/// An interval of starts, and the blocks that reach into it.
struct Window {
    blocks: Vec<BlockGet>,
    starts: Range<i64>,
    /// An estimate of the rows that start there.
    rows: u64,
}

impl TableScanExec {
    /// As [`TableScanExec::blocks_in_order`], but the rows over any position are about `rows_max` at most. That
    /// function is asked before each window.
    pub(crate) fn windows_in_order(
        &self,
        rows_max: impl Fn() -> usize + Send + Sync + 'static,
        context: &Arc<TaskContext>,
    ) -> Result<BoxStream<'static, Result<(RecordBatch, i64)>>> {
        let (sources, block_rows) = (self.source_count(), self.rows() as usize / self.block_count().max(1));
        let rows_max = move || rows_max().max(SOURCE_ROWS_MIN * sources);
        self.announce_blocks(context);
        if sources < 2 || sources.saturating_mul(block_rows) <= rows_max() {
            return self.blocks_in_order(context);
        }
        let blocks = self.blocks_by_position(context).fuse().boxed();
        let regions = self.running_selection().0.pruning.regions.map(|regions| Wanted::by_contig(&regions));
        let windows = Windows {
            blocks,
            read: Vec::new(),
            blocks_max: SOURCE_BLOCKS_MAX * sources,
            from: i64::MIN,
            regions,
        };
        let windows = stream::try_unfold(windows, move |own| own.next(rows_max() as f64));
        let (scan, context) = (self.clone(), Arc::clone(context));
        let rows = windows.map(move |window| {
            let Window { blocks, starts: Range { start: from, end: to }, rows } = window?;
            Usage::from_context(&context).phases.read_rows(rows, Instant::now());
            let rows = scan.of_window(blocks, from, to)?.blocks_in_order(&context)?;
            Result::<_>::Ok(rows.map_ok(move |(batch, start)| (batch, start.max(from))))
        });
        Ok(rows.try_flatten().boxed())
    }

    /// Returns the part with the rows of some blocks that start in an interval, or have no start.
    fn of_window(&self, blocks: Vec<BlockGet>, from: i64, to: i64) -> Result<Self> {
        let [_, _, start, ..] = &self.output[..] else {
            return internal_err!("a scan lacks its coordinates");
        };
        let both =
            |left, operator, right| Arc::new(BinaryExpr::new(left, operator, right)) as Arc<dyn PhysicalExpr>;
        let compared = |operator, position| both(Arc::clone(&start.expr), operator, lit(position));
        let is_inside = both(compared(Operator::GtEq, from), Operator::And, compared(Operator::Lt, to));
        let (dynamic, target_partitions) = (self.dynamic.clone(), self.target_partitions);
        let part =
            Self { ordered: true, is_progress: false, dynamic, target_partitions, ..self.of_blocks(blocks) };
        Ok(part.with_safe_filter(both(is_inside, Operator::IsDistinctFrom, lit(false))))
    }
}

struct Windows {
    blocks: BoxStream<'static, Result<BlockGet>>,
    /// The blocks that have been taken from the stream, and may have rows for later windows.
    read: Vec<BlockGet>,
    blocks_max: usize,
    /// The start of the next window.
    from: i64,
    /// `None` if all rows are read.
    regions: Option<HashMap<ContigId, Wanted>>,
}

/// The intervals of one contig that are read, each with the number of bases in those before it.
struct Wanted(Vec<(Interval, u64)>);

impl Wanted {
    fn by_contig(regions: &RegionSet) -> HashMap<ContigId, Self> {
        let counted = |before: &mut u64, own: &Interval| {
            let after = before.saturating_add(own.end() - own.start()).saturating_add(RECORD_BASES);
            Some((*own, std::mem::replace(before, after)))
        };
        regions.contigs().map(|(contig, all)| (contig, Self(all.iter().scan(0, counted).collect()))).collect()
    }

    /// Returns the number of bases before a position.
    fn before(&self, position: f64) -> f64 {
        let begun = self.0.get(..self.0.partition_point(|(own, _)| (own.start() as f64) < position));
        begun.and_then(<[_]>::last).map_or(0.0, |(own, before)| {
            before.saturating_add(RECORD_BASES) as f64 + position.min(own.end() as f64) - own.start() as f64
        })
    }
}

impl Windows {
    /// Reads blocks until the next window cannot reach the last one, and returns the position that it cannot pass.
    async fn read_ahead(&mut self, rows_max: f64) -> Result<i64> {
        loop {
            if let Some((first, last)) = self.read.first().zip(self.read.last()) {
                let are_many = self.read.len() > self.blocks_max && last.start > first.start.max(self.from);
                if first.contig != last.contig {
                    return Ok(i64::MAX);
                } else if last.contig.is_some() && (are_many || self.rows_before(last.start) > rows_max) {
                    return Ok(last.start);
                }
            }
            let more: Vec<_> = self.blocks.by_ref().take(self.read.len() / 4 + 1).try_collect().await?;
            if more.is_empty() {
                return Ok(i64::MAX);
            }
            self.read.extend(more);
        }
    }

    async fn next(mut self, rows_max: f64) -> Result<Option<(Window, Self)>> {
        let mut beyond = self.read_ahead(rows_max).await?;
        let Some((contig, start)) = self.read.first().map(|first| (first.contig, first.start)) else {
            return Ok(None);
        };
        // A binary search for the end of the window. Rows without a contig have no order, and get one window.
        let mut to = self.from.max(start).saturating_add(1);
        if contig.is_none() || self.rows_before(beyond) <= rows_max {
            to = beyond;
        }
        while to < beyond - 1 {
            let middle = to.midpoint(beyond);
            *(if self.rows_before(middle) <= rows_max { &mut to } else { &mut beyond }) = middle;
        }
        let blocks = self.read.iter().take_while(|block| block.contig == contig && block.start < to);
        let window = Window {
            blocks: blocks.cloned().collect(),
            starts: self.from..to,
            rows: self.rows_before(to) as u64,
        };
        self.read.retain(|block| block.contig != contig || to < i64::MAX && block.end >= to);
        // A window that ends before its contig does leaves a block of that contig.
        self.from = if self.read.first().is_some_and(|first| first.contig == contig) { to } else { i64::MIN };
        Ok(Some((window, self)))
    }

    /// Estimates the rows that start in the next window if it ends at a position, as if those of a block were evenly
    /// spread.
    fn rows_before(&self, position: i64) -> f64 {
        let contig = self.read.first().map(|first| first.contig);
        let wanted = self.regions.as_ref().and_then(|regions| regions.get(&contig??));
        let rows = self.read.iter().take_while(|block| Some(block.contig) == contig).map(|block| {
            let (start, end) = (block.start as f64, block.end as f64 + 1.0);
            let (from, to) = (start.max(self.from as f64), end.min(position as f64));
            let inside = wanted.map_or(to - from, |own| (own.before(to) - own.before(from)).min(to - from));
            f64::from(block.records) * inside.max(0.0) / (end - start).max(1.0)
        });
        rows.sum()
    }
}
