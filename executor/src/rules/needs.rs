//! The partitions and the order of a plan that the operators above it rely on. A rule for a finished plan must keep
//! these, and may change the rest.

use std::{cell::RefCell, sync::Arc};

use datafusion::{
    common::{
        Result,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _},
    },
    physical_expr::{PhysicalExpr, expressions::UnKnownColumn},
    physical_plan::{
        ExecutionPlan, ExecutionPlanProperties as _, InputOrderMode, Partitioning,
        aggregates::{AggregateExec, AggregateMode, order::GroupClusteringMode},
        analyze::AnalyzeExec,
        coalesce_partitions::CoalescePartitionsExec,
        coop::CooperativeExec,
        filter::FilterExec,
        projection::ProjectionExec,
        repartition::RepartitionExec,
        sorts::{sort::SortExec, sort_preserving_merge::SortPreservingMergeExec},
        windows::{BoundedWindowAggExec, WindowAggExec},
    },
};

use super::ranks;

type Plan = Arc<dyn ExecutionPlan>;

/// The needs of the operators above a plan.
#[derive(Clone, Copy, Debug)]
pub(super) struct Needs {
    pub(super) partitions: Partitions,
    /// Whether they need the order that the plan declares. Without it, a window still needs the rows of each of its
    /// partitions together and in that order.
    pub(super) order: bool,
}

/// The demands on the partition of a row. Each includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Partitions {
    /// Any partition will do, and any number of them.
    Any,
    /// Rows with equal keys must be in one partition.
    ByKeys,
    /// Each row must be in the partition that the plan declares, as for a join.
    Exact,
}

/// Replaces the nodes for which `replace` returns a plan, from the bottom up.
pub(super) fn transform(plan: Plan, replace: impl Fn(&Plan, Needs) -> Result<Option<Plan>>) -> Result<Plan> {
    let root = Needs::of_result(&plan);
    // The needs of the inputs of each node above the current one.
    let above = RefCell::new(Vec::new());
    let current = || above.borrow().last().copied().unwrap_or(root);
    let down = |plan: Plan| {
        let needs = current().below(&plan)?;
        above.borrow_mut().push(needs);
        Ok(Transformed::no(plan))
    };
    let up = |plan: Plan| {
        above.borrow_mut().pop();
        Ok(replace(&plan, current())?.map_or(Transformed::no(plan), Transformed::yes))
    };
    plan.transform_down_up(down, up).data()
}

impl Needs {
    pub(super) const ALL: Self = Self { partitions: Partitions::Exact, order: true };

    fn of_result(plan: &Plan) -> Self {
        Self { partitions: Partitions::Any, order: plan.output_partitioning().partition_count() == 1 }
    }

    /// Returns the needs of the inputs of an operator.
    fn below(self, plan: &Plan) -> Result<Self> {
        let by_keys = self.partitions.max(Partitions::ByKeys);
        let (partitions, order) = if let Some(analyze) = plan.downcast_ref::<AnalyzeExec>() {
            return Ok(Self::of_result(analyze.input()));
        } else if merges_partitions(plan) {
            // A merge keeps the rows of a window's partition together only if all its inputs are sorted.
            (Partitions::Any, plan.output_ordering().is_some() || plan.is::<SortPreservingMergeExec>())
        } else if let Some(sort) = plan.downcast_ref::<SortExec>() {
            // A sort uses the order of its input, as far as that agrees with its keys.
            let first = [sort.expr().first().clone()];
            (self.partitions, sort.input().equivalence_properties().ordering_satisfy(first)?)
        } else if let Some(aggregate) = plan.downcast_ref::<AggregateExec>() {
            let is_partial = *aggregate.mode() == AggregateMode::Partial;
            (if is_partial { self.partitions } else { by_keys }, uses_order(aggregate))
        } else if takes_rows_alone(plan) {
            (self.partitions, self.order)
        } else if is_sorted_window(plan) {
            (by_keys, self.order || plan.output_partitioning().partition_count() == 1)
        } else {
            (Partitions::Exact, true)
        };
        Ok(Self { partitions, order })
    }

    /// Returns `rows` in the partitions of the `original` plan, as far as those are needed.
    pub(super) fn partitioned_like(self, original: &Plan, rows: Plan) -> Result<Plan> {
        // No operator can rely on keys that a projection has removed.
        let are_known = |keys: &[Arc<dyn PhysicalExpr>]| !keys.iter().any(|key| key.is::<UnKnownColumn>());
        let partitioning = match original.output_partitioning() {
            own if own.partition_count() == 1 => return Ok(rows),
            own @ Partitioning::Hash(keys, _) if self.partitions != Partitions::Any && are_known(keys) => {
                own.clone()
            }
            own if own.partition_count() == rows.output_partitioning().partition_count() => return Ok(rows),
            own => Partitioning::RoundRobinBatch(own.partition_count()),
        };
        Ok(Arc::new(RepartitionExec::try_new(rows, partitioning)?))
    }
}

/// Whether an operator only moves rows between partitions.
pub(super) fn merges_partitions(plan: &Plan) -> bool {
    plan.is::<RepartitionExec>()
        || plan.is::<CoalescePartitionsExec>()
        || plan.is::<SortPreservingMergeExec>()
}

/// Whether the result of an operator for a row depends on no other row.
pub(super) fn takes_rows_alone(plan: &Plan) -> bool {
    (plan.is::<ProjectionExec>() || plan.is::<FilterExec>() || plan.is::<CooperativeExec>())
        && plan.fetch().is_none()
}

/// Whether an aggregate relies on the order of its input.
pub(super) fn uses_order(aggregate: &AggregateExec) -> bool {
    *aggregate.group_clustering_mode() != GroupClusteringMode::None
        || aggregate.aggr_expr().iter().any(|call| !call.order_bys().is_empty())
}

fn is_sorted_window(plan: &Plan) -> bool {
    let is_sorted = |window: &BoundedWindowAggExec| window.input_order_mode == InputOrderMode::Sorted;
    plan.name() == ranks::NAME || plan.is::<WindowAggExec>() || plan.downcast_ref().is_some_and(is_sorted)
}
