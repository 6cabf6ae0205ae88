//! A query that neither sorts nor groups shows its rows in order of (contig, start), or as they came if they have no
//! coordinates.
//!
//! A scan is planned as several streams, because aggregates and joins use them in parallel. Where nothing
//! but filters, projections, limits and splits of variants are above it, their interleaving would lose the order:
//! there the scan becomes one stream, which reads ahead and decodes in parallel and leaves in order. The same happens
//! below a window without keys, and below an aggregate without groups that depends on the order of its rows.

use std::sync::Arc;

use datafusion::{
    common::{
        Result,
        config::ConfigOptions,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
    },
    datasource::source::DataSourceExec,
    physical_expr::aggregate::AggregateFunctionExpr,
    physical_optimizer::PhysicalOptimizerRule,
    physical_plan::{
        ExecutionPlan, Partitioning,
        aggregates::AggregateExec,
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
use genomdb_planner::depends_on_order;

use crate::{
    interval_operator::{IntervalExec, in_genome_order, is_split, is_window_without_keys},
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
        let plan = plan.transform_up(with_ordered_input).data()?;
        let reach = if crate::settings::keeps_table_order(config) { Reach::Streams } else { Reach::Sorts };
        let plan = one_stream(&plan, reach)?.unwrap_or(plan);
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
pub(super) fn ordered(plan: &Arc<dyn ExecutionPlan>) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    one_stream(plan, Reach::Scans)
}

/// The orders that are kept. Each includes those before it.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Reach {
    /// Those of tables and table functions.
    Scans,
    /// Those of sorts, and of sources such as `range`. DataFusion deals their rows out to a projection above.
    Sorts,
    /// Those of lists that are unnested.
    Streams,
}

/// Orders the input of an operator that takes its rows as they come.
fn with_ordered_input(plan: Arc<dyn ExecutionPlan>) -> Result<Transformed<Arc<dyn ExecutionPlan>>> {
    if (is_window_without_keys(&plan) || plan.downcast_ref().is_some_and(collects_in_order))
        && let [input] = plan.children().as_slice()
        && let Some(input) = one_stream(input, Reach::Streams)?
    {
        return with_input(&plan, input).map(Transformed::yes);
    }
    Ok(Transformed::no(plan))
}

fn collects_in_order(aggregate: &AggregateExec) -> bool {
    let takes_order = |call: &Arc<AggregateFunctionExpr>| {
        depends_on_order(call.fun().name()) && call.order_bys().is_empty() && !call.is_distinct()
    };
    aggregate.group_expr().is_empty() && aggregate.aggr_expr().iter().any(takes_order)
}

/// As [`ordered`], for the orders within a `reach`.
fn one_stream(plan: &Arc<dyn ExecutionPlan>, reach: Reach) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    if let Some(scan) = plan.downcast_ref::<TableScanExec>() {
        return Ok(Some(Arc::new(scan.ordered())));
    }
    // The rows of a temporary table or a shared view are in order as long as they are one stream.
    let is_other_source = reach >= Reach::Sorts && plan.children().is_empty();
    if plan.is::<DataSourceExec>() || plan.is::<StreamingTableExec>() || is_other_source {
        return Ok((plan.properties().partitioning.partition_count() == 1).then(|| Arc::clone(plan)));
    }
    if let Some(operator) = plan.downcast_ref::<IntervalExec>() {
        return Ok((!operator.is_by_partition()).then(|| Arc::clone(plan)));
    }
    let sorted = (reach >= Reach::Sorts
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
        || is_window_without_keys(plan)
        || is_split(plan)
        || reach == Reach::Streams && plan.is::<UnnestExec>();
    let round_robin = plan
        .downcast_ref::<RepartitionExec>()
        .is_some_and(|repartition| matches!(repartition.partitioning(), Partitioning::RoundRobinBatch(_)));
    let coalesce = plan.downcast_ref::<CoalescePartitionsExec>();
    if !keeps && !round_robin && coalesce.is_none() {
        return Ok(sorted);
    }
    let Some(input) = one_stream(input, reach)? else { return Ok(None) };
    Ok(Some(match coalesce.map(ExecutionPlan::fetch) {
        Some(Some(fetch)) => Arc::new(GlobalLimitExec::new(input, 0, Some(fetch))),
        Some(None) => input,
        None if round_robin => input,
        None => with_input(plan, input)?,
    }))
}
