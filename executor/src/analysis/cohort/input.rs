//! The records that a cohort reads: of a scan, block by block, and only those that the wanted sites need.

use std::{collections::HashMap, sync::Arc};

use arrow::array::RecordBatch;
use datafusion::{common::Result, execution::TaskContext};
use futures::{StreamExt as _, TryStreamExt as _, stream::BoxStream};

use super::Cohort;
use crate::scan::{DynamicRegions, TableScanExec};

/// Batches, each in genome order. If one comes with a position, the later ones may start there, before its last row.
pub(super) type Rows = BoxStream<'static, Result<(RecordBatch, Option<i64>)>>;

/// By contig, the ascending and disjoint stretches in which the wanted sites start.
pub(super) type Wanted = HashMap<String, Vec<(i64, i64)>>;

pub(super) async fn rows(cohort: &Cohort, context: &Arc<TaskContext>) -> Result<(Rows, Option<Wanted>)> {
    let scan = cohort
        .input
        .downcast_ref::<TableScanExec>()
        .filter(|scan| cohort.is_scanned && scan.has_blocks_in_order());
    let Some(scan) = scan else {
        return Ok((
            cohort.input.execute(0, Arc::clone(context))?.map_ok(|batch| (batch, None)).boxed(),
            None,
        ));
    };
    // The rows of blocks depend on their neighbours.
    let regions = if cohort.options.has_blocks { None } else { scan.stretches_of(&cohort.options.filters)? };
    let wanted = match regions {
        Some(regions) => Some(with_earlier_starts(scan, regions, context).await?),
        None => None,
    };
    let scan = wanted
        .as_ref()
        .map_or_else(|| scan.clone(), |wanted| scan.within(DynamicRegions::of(wanted.clone())));
    Ok((scan.blocks_in_order(context)?.map_ok(|(batch, start)| (batch, Some(start))).boxed(), wanted))
}

/// Adds the starts of the records that reach into regions from before: their sites need the other records there, too.
async fn with_earlier_starts(
    scan: &TableScanExec,
    mut regions: Wanted,
    context: &Arc<TaskContext>,
) -> Result<Wanted> {
    let first_bases = |regions: &Vec<(i64, i64)>| {
        regions.iter().filter(|(start, _)| *start > 0).map(|(start, _)| (*start, start + 1)).collect()
    };
    let first_bases =
        regions.iter().map(|(contig, regions)| (contig.clone(), first_bases(regions))).collect();
    let mut places =
        scan.within(DynamicRegions::of(first_bases)).with_first_columns(4)?.blocks_in_order(context)?;
    while let Some((batch, _)) = places.try_next().await? {
        let places = crate::interval_operator::Places::of(&batch)?;
        for (contig, rows) in places.contigs() {
            let starts = rows.map(|row| places.interval(row).0).map(|start| (start, start + 1));
            contig
                .and_then(|contig| regions.get_mut(contig))
                .into_iter()
                .for_each(|regions| regions.extend(starts.clone()));
        }
    }
    regions.values_mut().for_each(|stretches| crate::interval_operator::join_stretches(stretches, 0));
    Ok(regions)
}
