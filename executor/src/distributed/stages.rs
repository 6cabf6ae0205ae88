//! Places the network boundaries of a plan. An operator is divided only if it is named here.
//!
//! A plan with several partitions stays correct with more of them, so each task may compute partitions of its own. The
//! operators at which partitions meet become boundaries: a merge gathers, a hash repartition shuffles, and the collected
//! side of a join is broadcast.

use std::{cell::Cell, collections::BTreeMap, sync::Arc};

use arrow::datatypes::Schema;
use datafusion::{
    common::{
        JoinType, Result,
        tree_node::{TreeNode as _, TreeNodeRecursion},
    },
    physical_expr::{
        LexOrdering, PhysicalExpr, PhysicalSortExpr,
        expressions::{CastExpr, Column},
        scalar_subquery::ScalarSubqueryExpr,
    },
    physical_plan::{
        ExecutionPlan, ExecutionPlanProperties as _, Partitioning,
        aggregates::AggregateExec,
        coalesce_partitions::CoalescePartitionsExec,
        coop::CooperativeExec,
        execution_plan::{ChildrenPropertiesMode, ReplaceChildrenOptions},
        filter::FilterExec,
        joins::{CrossJoinExec, HashJoinExec, NestedLoopJoinExec, PartitionMode, SortMergeJoinExec},
        limit::LocalLimitExec,
        projection::{ProjectionExec, ProjectionExpr},
        repartition::RepartitionExec,
        sorts::{sort::SortExec, sort_preserving_merge::SortPreservingMergeExec},
        union::{InterleaveExec, UnionExec},
        unnest::UnnestExec,
        windows::{BoundedWindowAggExec, WindowAggExec},
    },
};
use datafusion_distributed::{BroadcastExec, NetworkBroadcastExec, NetworkCoalesceExec, NetworkShuffleExec};

use super::{Pieces, Share, Team, task::TaskExec};
use crate::{
    IntervalJoinExec, TableScanExec,
    interval_operator::IntervalExec,
    rules::{adapter::AdapterExec, join_names::NamesExec},
};

pub(crate) type Plan = Arc<dyn ExecutionPlan>;

/// The ways to run a subplan.
struct Ways {
    /// In one process, which may gather rows from stages. It has the partitions and the order of the original.
    whole: Plan,
    divided: Option<Divided>,
    /// Whether it uses the value of a scalar subquery, which only the coordinator has.
    needs_head: bool,
}

/// A subplan of which every task computes some partitions.
#[derive(Clone)]
struct Divided {
    plan: Plan,
    /// Whether the tasks do more than decode: otherwise it is cheaper to fetch the compressed blocks.
    computes: bool,
    /// Whether a scan waits for regions or names from a join above it, which must run in the same process.
    is_narrowed: bool,
}

/// Returns a plan of one partition with its boundaries.
pub(super) fn divide(plan: &Plan, team: &Team) -> Result<Plan> {
    let stages = Stages { team: Arc::new(team.clone()), next: Cell::new(0) };
    Ok(stages.ways(&coalesced(Arc::clone(plan)))?.whole)
}

/// Returns the root of each stage of a divided plan, by its number.
pub(super) fn roots(plan: &Plan) -> Result<BTreeMap<u32, Plan>> {
    let mut roots = BTreeMap::new();
    plan.apply(|node| {
        roots.extend(node.downcast_ref::<TaskExec>().map(|task| (task.number, Arc::clone(node))));
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(roots)
}

/// Makes the boundaries of one query.
pub(crate) struct Stages {
    team: Arc<Team>,
    next: Cell<u32>,
}

impl Stages {
    fn ways(&self, plan: &Plan) -> Result<Ways> {
        let inputs = plan.children().into_iter().map(|input| self.ways(input)).collect::<Result<Vec<_>>>()?;
        let needs_head = inputs.iter().any(|input| input.needs_head) || uses_subquery(plan)?;
        let (gathered, divided) = match needs_head {
            true => (None, None),
            false => (self.gathered(plan, &inputs)?, self.divided(plan, &inputs)?),
        };
        let whole = match gathered {
            Some(gathered) => gathered,
            None => with_inputs(plan, inputs.into_iter().map(|input| input.whole).collect())?,
        };
        Ok(Ways { whole, divided, needs_head })
    }

    /// Returns the operator over the rows of all tasks, if it is one at which partitions meet.
    fn gathered(&self, plan: &Plan, inputs: &[Ways]) -> Result<Option<Plan>> {
        if let Some(scan) = plan.downcast_ref::<TableScanExec>() {
            return scan.in_pieces(self);
        }
        let first =
            inputs.first().and_then(|input| input.divided.as_ref()).filter(|first| !first.is_narrowed);
        if let Some(operator) = plan.downcast_ref::<IntervalExec>() {
            let rows = plan.children().first().copied().and_then(uncoalesced);
            let rows = rows.map(|rows| self.ways(rows)).transpose()?.and_then(|rows| rows.divided);
            let rows = rows.filter(|rows| !rows.is_narrowed).map(|rows| coalesced(rows.plan));
            return operator.divided(self, rows, inputs.get(1).map(|second| &second.whole));
        }
        let Some(first) = first.filter(|first| first.computes && can_be_sent(&first.plan)) else {
            return Ok(None);
        };
        let in_task = match plan.downcast_ref::<RepartitionExec>() {
            Some(_) if plan.output_ordering().is_none() => coalesced(Arc::clone(&first.plan)),
            None if plan.is::<CoalescePartitionsExec>() || plan.is::<SortPreservingMergeExec>() => {
                with_inputs(plan, vec![Arc::clone(&first.plan)])?
            }
            _ => return Ok(None),
        };
        with_inputs(plan, vec![self.gather(in_task)?]).map(Some)
    }

    /// Returns the operator as each task runs it.
    fn divided(&self, plan: &Plan, inputs: &[Ways]) -> Result<Option<Divided>> {
        if plan.output_partitioning().partition_count() < 2 {
            return Ok(None);
        }
        if let Some(scan) = plan.downcast_ref::<TableScanExec>() {
            let Some(spans) = self.team.spans.get(&scan.table().id) else { return Ok(None) };
            let plan = Arc::new(scan.with_share(Share::Blocks(Arc::clone(spans), self.team.own)));
            return Ok(Some(Divided { plan, computes: scan.has_filters(), is_narrowed: scan.is_dynamic() }));
        }
        if let Some(join) = plan.downcast_ref::<IntervalJoinExec>() {
            let (Some(build), Some(probe)) =
                (inputs.get(join.build_index()), inputs.get(1 - join.build_index()))
            else {
                return Ok(None);
            };
            let plan = join.divided(self, &build.whole, probe.divided.as_ref().map(|probe| &probe.plan))?;
            return Ok(plan.map(|plan| Divided { plan, computes: true, is_narrowed: false }));
        }
        if let ([build, Ways { divided: Some(probe), .. }], true) = (inputs, decides_by_probe_rows(plan)) {
            // Each task collects the names for its own scan.
            let names =
                Some(uncoalesced(&build.whole).unwrap_or(&build.whole)).filter(|rows| rows.is::<NamesExec>());
            let rows = names.and_then(|names| names.children().first().copied()).unwrap_or(&build.whole);
            let Some(mut rows) = self.broadcast(rows)? else { return Ok(None) };
            match names {
                Some(names) => rows = with_inputs(names, vec![rows])?,
                None if probe.is_narrowed => return Ok(None),
                None => {}
            }
            let plan = with_inputs(plan, vec![rows, Arc::clone(&probe.plan)])?;
            return Ok(Some(Divided { plan, computes: true, is_narrowed: false }));
        }
        let Some(inputs) = inputs.iter().map(|input| input.divided.clone()).collect::<Option<Vec<_>>>()
        else {
            return Ok(None);
        };
        let is_narrowed = inputs.iter().any(|input| input.is_narrowed);
        let computed = inputs.iter().any(|input| input.computes);
        let inputs: Vec<Plan> = inputs.into_iter().map(|input| input.plan).collect();
        if let (Some(Partitioning::Hash(keys, _)), [input]) =
            (plan.downcast_ref::<RepartitionExec>().map(RepartitionExec::partitioning), inputs.as_slice())
        {
            // A shuffle interleaves its inputs, whatever order it declares.
            if is_narrowed
                || plan.output_ordering().is_some()
                || !keys.iter().all(is_column)
                || !can_be_sent(input)
            {
                return Ok(None);
            }
            let sent = with_inputs(plan, vec![self.task(Arc::clone(input), false)])?;
            let plan = Arc::new(NetworkShuffleExec::try_new(sent, self.team.size)?);
            return Ok(Some(Divided { plan, computes: computed, is_narrowed }));
        }
        let Some(computes) = by_partition(plan) else { return Ok(None) };
        Ok(Some(Divided { plan: with_inputs(plan, inputs)?, computes: computed || computes, is_narrowed }))
    }

    fn task(&self, input: Plan, is_broadcast: bool) -> Plan {
        let (number, properties) = (self.next.replace(self.next.get() + 1), Arc::clone(input.properties()));
        Arc::new(TaskExec {
            number,
            inputs: vec![input],
            properties,
            is_broadcast,
            team: Arc::clone(&self.team),
        })
    }

    /// Returns the rows of a plan of one partition, with one partition for each task.
    pub(crate) fn gather(&self, in_task: Plan) -> Result<Plan> {
        Ok(Arc::new(NetworkCoalesceExec::try_new(self.task(in_task, false), self.team.size, 1)?))
    }

    /// Returns the rows of all tasks in the order of a column, in which each task has them.
    pub(crate) fn merge(&self, in_task: Plan, key: usize) -> Result<Plan> {
        let key = PhysicalSortExpr::new_default(Arc::new(Column::new("__key", key)));
        Ok(Arc::new(SortPreservingMergeExec::new(LexOrdering::from([key]), self.gather(in_task)?)))
    }

    /// As [`Stages::merge`], with only the other columns, those of `schema`.
    pub(crate) fn merge_without_key(&self, in_task: Plan, schema: &Schema, key: usize) -> Result<Plan> {
        let shown = schema.fields().iter().enumerate().map(|(index, field)| {
            ProjectionExpr::new(
                Arc::new(Column::new(field.name(), index + usize::from(index >= key))),
                field.name(),
            )
        });
        Ok(Arc::new(ProjectionExec::try_new(shown, self.merge(in_task, key)?)?))
    }

    /// Returns rows that one task computes, as every task receives them.
    pub(crate) fn broadcast(&self, rows: &Plan) -> Result<Option<Plan>> {
        if !can_be_sent(rows) {
            return Ok(None);
        }
        // The library multiplies the partitions by the number of consumers.
        let sent = BroadcastExec::new(self.task(coalesced(Arc::clone(rows)), true), 1);
        Ok(Some(Arc::new(NetworkBroadcastExec::try_new(Arc::new(sent), 1)?)))
    }

    /// Returns the pieces of the genome for a scan.
    pub(crate) fn pieces(&self, scan: &TableScanExec) -> Option<Pieces> {
        let spans = self.team.spans.get(&scan.table().id).filter(|_| scan.has_coordinates())?;
        Some(Pieces::new(Arc::clone(scan.table()), Arc::clone(spans), scan.block_bases(), self.team.own))
    }
}

/// If an operator computes each partition from the same partition of its inputs, returns whether that is worth a stage.
fn by_partition(plan: &Plan) -> Option<bool> {
    let round_robin = |repartition: &RepartitionExec| {
        matches!(repartition.partitioning(), Partitioning::RoundRobinBatch(_))
    };
    let is_partitioned =
        |join: &HashJoinExec| *join.partition_mode() == PartitionMode::Partitioned && !join.null_aware;
    let passes = plan.is::<ProjectionExec>()
        || plan.is::<CooperativeExec>()
        || plan.is::<AdapterExec>()
        || plan.is::<LocalLimitExec>()
        || plan.is::<UnionExec>()
        || plan.is::<InterleaveExec>()
        || plan.is::<UnnestExec>()
        || plan.downcast_ref::<RepartitionExec>().is_some_and(round_robin);
    let computes = plan.is::<FilterExec>()
        || plan.downcast_ref::<IntervalExec>().is_some_and(IntervalExec::is_by_partition)
        || plan.is::<SortExec>()
        || plan.is::<AggregateExec>()
        || plan.is::<WindowAggExec>()
        || plan.is::<BoundedWindowAggExec>()
        || plan.is::<SortMergeJoinExec>()
        || plan.downcast_ref::<HashJoinExec>().is_some_and(is_partitioned);
    (passes || computes).then_some(computes)
}

/// Whether a join collects its whole left side, and each row of its right side alone decides what is shown.
fn decides_by_probe_rows(plan: &Plan) -> bool {
    let collects =
        |join: &&HashJoinExec| *join.partition_mode() == PartitionMode::CollectLeft && !join.null_aware;
    let join_type = plan.downcast_ref::<HashJoinExec>().filter(collects).map(HashJoinExec::join_type);
    let join_type =
        join_type.or_else(|| plan.downcast_ref::<NestedLoopJoinExec>().map(NestedLoopJoinExec::join_type));
    use JoinType::{Inner, Right, RightAnti, RightMark, RightSemi};
    plan.is::<CrossJoinExec>() || matches!(join_type, Some(Inner | Right | RightSemi | RightAnti | RightMark))
}

/// Whether the rows have a column: Arrow Flight does not keep the number of rows without one.
fn can_be_sent(plan: &Plan) -> bool {
    !plan.schema().fields().is_empty()
}

fn is_column(key: &Arc<dyn PhysicalExpr>) -> bool {
    key.downcast_ref::<CastExpr>().map_or(key, CastExpr::expr).is::<Column>()
}

fn uses_subquery(plan: &Plan) -> Result<bool> {
    let found = plan.apply_expressions(&mut |root| {
        let is_found = root.exists(|expr| Ok(expr.is::<ScalarSubqueryExpr>()))?;
        Ok(if is_found { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue })
    })?;
    Ok(found == TreeNodeRecursion::Stop)
}

/// Returns the rows of a plan in one partition.
pub(crate) fn coalesced(plan: Plan) -> Plan {
    match plan.output_partitioning().partition_count() {
        1 => plan,
        _ => Arc::new(CoalescePartitionsExec::new(plan)),
    }
}

/// Returns the input of an operator that only brings all its rows into one partition.
fn uncoalesced(plan: &Plan) -> Option<&Plan> {
    plan.downcast_ref::<CoalescePartitionsExec>()
        .filter(|_| plan.fetch().is_none())
        .map(CoalescePartitionsExec::input)
}

fn with_inputs(plan: &Plan, inputs: Vec<Plan>) -> Result<Plan> {
    if plan.children().into_iter().zip(&inputs).all(|(old, new)| Arc::ptr_eq(old, new)) {
        return Ok(Arc::clone(plan));
    }
    Arc::clone(plan).replace_children(inputs, ReplaceChildrenOptions::new(ChildrenPropertiesMode::Recompute))
}
