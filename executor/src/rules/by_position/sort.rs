//! A sort whose first keys are the contig and the start, as for a window with `PARTITION BY chrom ORDER BY pos`. It reads
//! the contigs in the order of their names, and sorts only within segments, if there are further keys.

use std::sync::Arc;

use arrow::{array::RecordBatch, compute::SortOptions};
use datafusion::{
    common::Result,
    execution::TaskContext,
    physical_plan::{ExecutionPlanProperties as _, Partitioning, sorts::sort::SortExec},
};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use genomdb_genome::ContigId;

use super::{
    Plan, STARTS, last_position,
    table_rows::{InPartsExec, TableRows},
};
use crate::{
    columns::Origin,
    resources::Batches,
    rules::{
        needs::{Needs, Partitions},
        segments::Segments,
    },
    scan::plain_column,
    sort::Sort,
};

/// The most contigs of a table. Each needs a search of the index.
const CONTIGS_MAX: usize = 8192;

/// Returns the sorted rows; `None` if `plan` is no sort by position.
pub(super) fn by_contig(plan: &Plan, needs: Needs, rows_min: usize) -> Result<Option<Plan>> {
    let Some(sort) = plan.downcast_ref::<SortExec>().filter(|_| plan.fetch().is_none()) else {
        return Ok(None);
    };
    let [contig, start, ..] = &sort.expr()[..] else { return Ok(None) };
    let Some(input) = TableRows::new(sort.input(), rows_min)? else { return Ok(None) };
    let is_by_position = input.origin(&contig.expr) == Some(&Origin::Contig)
        && input.origin(&start.expr).is_some_and(|origin| STARTS.contains(origin))
        && !start.options.descending
        && input.scan.contigs().len() <= CONTIGS_MAX;
    let (true, Some(contigs), Some(starts)) =
        (is_by_position, plain_column(&contig.expr), plain_column(&start.expr))
    else {
        return Ok(None);
    };
    let partitioning = match (needs.partitions, plan.output_partitioning()) {
        (_, own) if own.partition_count() == 1 => own.clone(),
        (Partitions::Any, _) => Partitioning::UnknownPartitioning(1),
        // Rows with equal keys are on one contig.
        (Partitions::ByKeys, own @ Partitioning::Hash(keys, _)) if keys.contains(&contig.expr) => own.clone(),
        _ => return Ok(None),
    };
    let sorter = Sorter {
        sort: Arc::new(sort.clone()),
        columns: [contigs, starts],
        options: [contig.options, start.options],
        partitions: partitioning.partition_count(),
    };
    let name = format!("SortByPositionExec: expr=[{}]", sort.expr());
    let properties = plan.properties().as_ref().clone().with_partitioning(partitioning);
    Ok(Some(InPartsExec::plan((name, properties), [input], move |[input], partition, context| {
        stream::once(sorter.clone().partition(input, partition, context)).try_flatten().boxed()
    })))
}

#[derive(Clone)]
struct Sorter {
    sort: Arc<SortExec>,
    /// The columns of the contig and the start, and their orders.
    columns: [usize; 2],
    options: [SortOptions; 2],
    partitions: usize,
}

impl Sorter {
    async fn partition(
        self,
        input: TableRows,
        partition: usize,
        context: Arc<TaskContext>,
    ) -> Result<Batches> {
        let mut contigs = share(input.scan.rows_by_contig(&context).await?, partition, self.partitions);
        let SortOptions { descending, nulls_first } = self.options[0];
        let name = |contig: &Option<ContigId>| Some(&input.scan.contigs().get((*contig)?)?.name);
        contigs.sort_by(|one, other| match (name(one), name(other)) {
            (Some(one), Some(other)) if descending => other.cmp(one),
            (one, other) if one.is_some() == other.is_some() || nulls_first => one.cmp(&other),
            (one, other) => other.cmp(&one),
        });
        let sorted = move |contig| self.clone().contig(input.clone(), contig, Arc::clone(&context));
        Ok(stream::iter(contigs).then(sorted).try_flatten().boxed())
    }

    async fn contig(
        self,
        input: TableRows,
        contig: Option<ContigId>,
        context: Arc<TaskContext>,
    ) -> Result<Batches> {
        let cores = context.session_config().target_partitions().div_ceil(self.partitions);
        let rows = input
            .over(input.scan.of_contig(contig, cores, &context).await?)?
            .execute(0, Arc::clone(&context))?;
        let Self { sort, columns, options: [_, SortOptions { nulls_first, .. }], .. } = self;
        // Rows without a start are stored first. If they belong last, the whole contig is sorted.
        let cut = move |earlier: &[RecordBatch], batch: &RecordBatch| {
            let has_nulls = earlier.iter().chain([batch]).any(|own| own.column(columns[1]).null_count() > 0);
            if has_nulls && !nulls_first { Ok(None) } else { last_position(batch, columns) }
        };
        let mut is_first = true;
        Ok(Segments::new(rows.boxed(), cut, &context).map(cores, move |rows| {
            if !std::mem::take(&mut is_first) && sort.expr().len() == columns.len() {
                return Ok(rows);
            }
            Ok(Sort::by(sort.expr().clone()).of(rows, sort.input().schema(), Arc::clone(&context)))
        }))
    }
}

/// Returns the contigs of a partition. The largest come first, each to the partition with the fewest rows so far.
fn share(
    mut contigs: Vec<(Option<ContigId>, u64)>,
    partition: usize,
    partitions: usize,
) -> Vec<Option<ContigId>> {
    contigs.sort_by_key(|(_, rows)| std::cmp::Reverse(*rows));
    let mut loads = vec![0; partitions];
    let own = contigs.into_iter().filter_map(|(contig, rows)| {
        let (least, load) = loads.iter_mut().enumerate().min_by_key(|(_, load)| **load)?;
        *load += rows;
        (least == partition).then_some(contig)
    });
    own.collect()
}
