//! A query that neither sorts nor groups shows its rows in order of (contig, start), or as they came if they have no
//! coordinates.
//!
//! A scan is planned as several streams, because aggregates and joins use them in parallel. Where nothing
//! but filters, projections, limits and splits of variants are above it, their interleaving would lose the order:
//! there the scan becomes one stream, which reads ahead and decodes in parallel and leaves in order.

use std::sync::Arc;

use datafusion::{
    common::{Result, config::ConfigOptions},
    datasource::source::DataSourceExec,
    physical_optimizer::PhysicalOptimizerRule,
    physical_plan::{
        ExecutionPlan, Partitioning,
        analyze::AnalyzeExec,
        coalesce_partitions::CoalescePartitionsExec,
        coop::CooperativeExec,
        filter::FilterExec,
        limit::{GlobalLimitExec, LocalLimitExec},
        projection::ProjectionExec,
        repartition::RepartitionExec,
        streaming::StreamingTableExec,
        unnest::UnnestExec,
    },
};
use genomdb_planner::alleles::is_new_record;

use crate::{
    interval_operator::{IntervalExec, in_genome_order},
    scan::{TableScanExec, narrowing::with_input},
};

/// Keeps the order of a scan that reaches the query's result.
#[derive(Debug, Default)]
pub struct GenomeOrderRule;

impl PhysicalOptimizerRule for GenomeOrderRule {
    fn optimize(
        &self,
        plan: Arc<dyn ExecutionPlan>,
        config: &ConfigOptions,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let plan = one_stream(&plan, true)?.unwrap_or(plan);
        if crate::settings::pushdown(config) { in_genome_order(plan, ordered) } else { Ok(plan) }
    }

    fn name(&self) -> &str {
        "GenomeOrder"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

/// Returns the plan as one ordered stream; `None` where something in it makes its own order.
fn ordered(plan: &Arc<dyn ExecutionPlan>) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    one_stream(plan, false)
}

/// As [`ordered`]. If it `keeps_sorts`, a sort ends the search: DataFusion deals out sorted rows to a projection above
/// it, such as that for a writer, and so loses their order.
fn one_stream(plan: &Arc<dyn ExecutionPlan>, keeps_sorts: bool) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    if let Some(scan) = plan.downcast_ref::<TableScanExec>() {
        return Ok(Some(Arc::new(scan.ordered())));
    }
    // The rows of a temporary table or a shared view are in order as long as they are one stream.
    if plan.is::<DataSourceExec>() || plan.is::<StreamingTableExec>() {
        return Ok((plan.properties().partitioning.partition_count() == 1).then(|| Arc::clone(plan)));
    }
    if let Some(operator) = plan.downcast_ref::<IntervalExec>() {
        return Ok((!operator.is_by_partition()).then(|| Arc::clone(plan)));
    }
    let sorted = (keeps_sorts
        && plan.properties().partitioning.partition_count() == 1
        && plan.properties().output_ordering().is_some())
    .then(|| Arc::clone(plan));
    let children = plan.children();
    let [input] = children.as_slice() else { return Ok(sorted) };
    // EXPLAIN ANALYZE shows the plan that the query has on its own.
    let keeps = plan.is::<AnalyzeExec>()
        || plan.is::<FilterExec>()
        || plan.is::<ProjectionExec>()
        || plan.is::<CooperativeExec>()
        || plan.is::<GlobalLimitExec>()
        || plan.is::<LocalLimitExec>()
        || keeps_sorts && is_split(plan);
    let round_robin = plan
        .downcast_ref::<RepartitionExec>()
        .is_some_and(|repartition| matches!(repartition.partitioning(), Partitioning::RoundRobinBatch(_)));
    let coalesce = plan.downcast_ref::<CoalescePartitionsExec>();
    if !keeps && !round_robin && coalesce.is_none() {
        return Ok(sorted);
    }
    let Some(input) = one_stream(input, keeps_sorts)? else { return Ok(None) };
    Ok(Some(match coalesce.map(ExecutionPlan::fetch) {
        Some(Some(fetch)) => Arc::new(GlobalLimitExec::new(input, 0, Some(fetch))),
        Some(None) => input,
        None if round_robin => input,
        None => with_input(plan, input)?,
    }))
}

/// Whether an operator gives each variant the rows of its parts. In their order, an export needs no sort.
fn is_split(plan: &Arc<dyn ExecutionPlan>) -> bool {
    plan.is::<UnnestExec>() && plan.schema().fields().iter().any(|field| is_new_record(field.data_type()))
}
