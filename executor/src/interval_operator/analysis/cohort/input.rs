//! The records that a cohort reads: of a scan, block by block, and only those that the wanted sites need.

use std::{
    collections::{HashMap, VecDeque},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use arrow::array::RecordBatch;
use datafusion::{common::Result, execution::TaskContext};
use futures::{StreamExt as _, TryStreamExt as _, stream::BoxStream};
use genomdb_genome::variant::Inheritance;

use super::{Cohort, ploidy::Ploidies, small_batches};
use crate::{
    interval_operator::{IntervalColumns, merge_intervals},
    resources::memory::limit_bytes,
    scan::{DynamicRegions, TableScanExec},
};

/// The most bytes of records that are read ahead for the ploidies of their samples.
const AHEAD_BYTES_MAX: usize = 128 << 20;

/// The records over one position take one part in so many of the query's memory. Those before them take as much again.
const MEMORY_PARTS: usize = 6;

/// Batches, each in genome order. If one comes with a position, the later ones may start there, before its last row.
type Rows = BoxStream<'static, Result<(RecordBatch, Option<i64>)>>;

/// By contig, the ascending and disjoint intervals in which the wanted sites start.
pub(super) type SiteIntervals = HashMap<String, Vec<(i64, i64)>>;

pub(super) struct Input {
    rows: Rows,
    ahead: VecDeque<(RecordBatch, Option<i64>)>,
    /// The scan of all records, whatever the wanted sites are.
    scan: Option<TableScanExec>,
    context: Arc<TaskContext>,
    /// The contigs whose ploidies are needed next.
    contigs: Vec<String>,
}

impl Input {
    /// Starts to read. `row_bytes` is the memory that a record takes, as far as that is known.
    pub(super) async fn open(
        cohort: &Cohort,
        positions: Option<&SiteIntervals>,
        row_bytes: Arc<AtomicUsize>,
        context: &Arc<TaskContext>,
    ) -> Result<(Self, Option<SiteIntervals>)> {
        let scan = cohort
            .input
            .downcast_ref::<TableScanExec>()
            .filter(|scan| cohort.is_scanned && scan.has_blocks_in_order());
        // The rows of blocks depend on their neighbours.
        let regions = match scan.filter(|_| !cohort.options.has_blocks) {
            Some(scan) => positions.cloned().or(scan.intervals_of(&cohort.options.filters)?),
            None => None,
        };
        let wanted = match scan.zip(regions) {
            Some((scan, regions)) => Some(with_earlier_starts(scan, regions, context).await?),
            None => None,
        };
        let narrowed =
            scan.zip(wanted.clone()).map(|(scan, wanted)| scan.within(DynamicRegions::new(wanted)));
        let rows = match narrowed.as_ref().or(scan) {
            Some(scan) => {
                let bytes_max = limit_bytes(context.memory_pool().as_ref()) / MEMORY_PARTS;
                let rows_max = move || bytes_max / row_bytes.load(Ordering::Relaxed).max(1);
                let batches = scan.windows_in_order(rows_max, context)?;
                // Without calls there are few arrays, and neighbouring reference blocks of a source become one record.
                let has_calls = cohort.schema.index_of("genotypes").is_ok();
                let batches = if has_calls { small_batches::merged(batches) } else { batches };
                batches.map_ok(|(batch, start)| (batch, Some(start))).fuse().boxed()
            }
            None => {
                cohort.input.execute(0, Arc::clone(context))?.map_ok(|batch| (batch, None)).fuse().boxed()
            }
        };
        let contigs = scan.and(positions).into_iter().flat_map(SiteIntervals::keys).cloned().collect();
        let scan = scan.cloned().map(TableScanExec::without_share);
        Ok((Self { rows, ahead: VecDeque::new(), scan, context: Arc::clone(context), contigs }, wanted))
    }

    /// Returns the next records, once the `ploidies` of their contigs are known as far as they can be.
    pub(super) async fn next(
        &mut self,
        ploidies: Option<&mut Ploidies>,
    ) -> Result<Option<(RecordBatch, Option<i64>)>> {
        let next = match self.ahead.pop_front() {
            None => self.rows.try_next().await?,
            ahead => ahead,
        };
        let Some(ploidies) = ploidies else { return Ok(next) };
        if let Some((batch, _)) = &next {
            self.contigs.extend(
                IntervalColumns::from_batch(batch)?
                    .contigs()
                    .filter_map(|(contig, _)| contig.map(str::to_owned)),
            );
            if self.scan.is_none() {
                ploidies.learn(batch)?;
            }
        }
        for inheritance in ploidies.newly_needed(&std::mem::take(&mut self.contigs)) {
            self.search(inheritance, ploidies).await?;
        }
        Ok(next)
    }

    /// Reads records until each sample has had a call. A scan reads them apart, so that no filter changes a ploidy.
    async fn search(&mut self, inheritance: Inheritance, ploidies: &mut Ploidies) -> Result<()> {
        if let Some(scan) = &self.scan {
            let scan = scan.within(DynamicRegions::new(ploidies.regions(inheritance, scan.contigs())));
            let mut rows = scan.with_first_columns(5)?.blocks_in_order(&self.context)?;
            while ploidies.lacks(inheritance)
                && let Some((batch, _)) = rows.try_next().await?
            {
                ploidies.learn(&batch)?;
            }
            return Ok(());
        }
        let mut bytes: usize = self.ahead.iter().map(|(batch, _)| batch.get_array_memory_size()).sum();
        while ploidies.lacks(inheritance)
            && bytes < AHEAD_BYTES_MAX
            && let Some(next) = self.rows.try_next().await?
        {
            bytes += next.0.get_array_memory_size();
            ploidies.learn(&next.0)?;
            self.ahead.push_back(next);
        }
        Ok(())
    }
}

/// Adds the starts of the records that reach into regions from before: their sites need the other records there, too.
async fn with_earlier_starts(
    scan: &TableScanExec,
    mut regions: SiteIntervals,
    context: &Arc<TaskContext>,
) -> Result<SiteIntervals> {
    let first_bases = |regions: &Vec<(i64, i64)>| {
        regions.iter().filter(|(start, _)| *start > 0).map(|(start, _)| (*start, start + 1)).collect()
    };
    let first_bases =
        regions.iter().map(|(contig, regions)| (contig.clone(), first_bases(regions))).collect();
    let mut coordinates =
        scan.within(DynamicRegions::new(first_bases)).with_first_columns(4)?.blocks_in_order(context)?;
    while let Some((batch, _)) = coordinates.try_next().await? {
        let coordinates = IntervalColumns::from_batch(&batch)?;
        for (contig, rows) in coordinates.contigs() {
            let starts = rows.map(|row| coordinates.interval(row).0).map(|start| (start, start + 1));
            contig
                .and_then(|contig| regions.get_mut(contig))
                .into_iter()
                .for_each(|regions| regions.extend(starts.clone()));
        }
    }
    regions.values_mut().for_each(|intervals| merge_intervals(intervals, 0));
    Ok(regions)
}
