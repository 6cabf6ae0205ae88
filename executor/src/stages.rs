//! Divides a plan into stages, by inserting network boundaries. An operator is divided only if it is named here.
//!
//! A plan with several partitions stays correct with more of them, so each task may compute partitions of its own. The
//! operators at which partitions meet become boundaries: a merge gathers, a hash repartition shuffles, and the collected
//! side of a join is broadcast.

mod depth_pieces;
mod interval_join;
mod interval_operator;
mod keyed;
mod left_join;
mod scan;
mod step;
pub(crate) mod task;
pub(crate) mod view_share;
pub(crate) mod worker_set;

use std::{cell::Cell, collections::BTreeMap, sync::Arc};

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
        projection::ProjectionExec,
        repartition::RepartitionExec,
        sorts::{sort::SortExec, sort_preserving_merge::SortPreservingMergeExec},
        union::{InterleaveExec, UnionExec},
        unnest::UnnestExec,
        windows::{BoundedWindowAggExec, WindowAggExec},
    },
};
use datafusion_distributed::{BroadcastExec, NetworkBroadcastExec, NetworkCoalesceExec, NetworkShuffleExec};
use genomdb_layout::catalog::TableEntry;

use self::{
    keyed::{Keyed, columns},
    task::TaskExec,
    view_share::DividedView,
    worker_set::WorkerSet,
};
use crate::{
    IntervalJoinExec, TableScanExec,
    interval_operator::IntervalExec,
    rules::{adapter::AdapterExec, join_names::NamesExec},
    scan::{
        pieces::Pieces,
        spans::{Share, Spans},
    },
};

pub(crate) type Plan = Arc<dyn ExecutionPlan>;

/// The ways to run a subplan.
struct Ways {
    /// In one process, which may gather rows from stages. It has the partitions and the order of the original.
    whole: Plan,
    divided: Option<Divided>,
    /// For a plan of one partition.
    keyed: Option<Keyed>,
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
pub(crate) fn divide(plan: &Plan, workers: &WorkerSet, views: Vec<DividedView>) -> Result<Plan> {
    let stages = Stages { workers: Arc::new(workers.clone()), next: Cell::new(0), views };
    Ok(stages.ways(&coalesced(Arc::clone(plan)))?.whole)
}

/// Returns the root of each stage of a divided plan, by its number.
pub(crate) fn roots(plan: &Plan) -> Result<BTreeMap<u32, Plan>> {
    let mut roots = BTreeMap::new();
    plan.apply(|node| {
        roots.extend(node.downcast_ref::<TaskExec>().map(|task| (task.number, Arc::clone(node))));
        Ok(TreeNodeRecursion::Continue)
    })?;
    Ok(roots)
}

/// Names the scans, joins, windows and table functions of a divided plan that one node runs alone.
pub(crate) fn undivided(plan: &Plan) -> Vec<String> {
    fn add(node: &Plan, is_alone: bool, names: &mut Vec<String>) {
        let is_alone = node.downcast_ref::<TaskExec>().map_or(is_alone, |task| task.is_broadcast);
        let is_named = node.is::<IntervalExec>()
            || node.is::<WindowAggExec>()
            || node.is::<BoundedWindowAggExec>()
            || node.is::<IntervalJoinExec>()
            || node.is::<HashJoinExec>()
            || node.is::<NestedLoopJoinExec>()
            || node.is::<CrossJoinExec>()
            || node.is::<datafusion::physical_plan::streaming::StreamingTableExec>();
        if let Some(scan) = node.downcast_ref::<TableScanExec>().filter(|_| is_alone) {
            names.push(format!("the scan of {}", scan.table().name));
        } else if is_alone && is_named {
            let line = datafusion::physical_plan::displayable(node.as_ref()).one_line().to_string();
            names.extend(line.split([':', '\n']).next().map(str::to_owned));
        }
        node.children().into_iter().for_each(|input| add(input, is_alone, names));
    }
    let mut names = Vec::new();
    add(plan, true, &mut names);
    names.sort_unstable();
    names.dedup();
    names
}

/// Makes the boundaries of one query.
struct Stages {
    workers: Arc<WorkerSet>,
    next: Cell<u32>,
    /// The scans of shared views that can be divided.
    views: Vec<DividedView>,
}

impl Stages {
    fn ways(&self, plan: &Plan) -> Result<Ways> {
        let inputs = plan.children().into_iter().map(|input| self.ways(input)).collect::<Result<Vec<_>>>()?;
        let needs_head = inputs.iter().any(|input| input.needs_head) || uses_subquery(plan)?;
        let keyed = if needs_head { None } else { self.keyed(plan, &inputs)? };
        let (gathered, divided) = match needs_head {
            true => (None, None),
            false if let Some(keyed) = keyed.as_ref().filter(|keyed| keyed.computes && can_be_sent(plan)) => {
                (Some(columns(self.merge(Arc::clone(&keyed.plan), &[keyed.key()])?, 0..keyed.key())?), None)
            }
            false => (self.gathered(plan, &inputs)?, self.divided(plan, &inputs)?),
        };
        let whole = match gathered {
            Some(gathered) => gathered,
            None => with_inputs(plan, inputs.into_iter().map(|input| input.whole).collect())?,
        };
        Ok(Ways { whole, divided, keyed, needs_head })
    }

    fn keyed(&self, plan: &Plan, inputs: &[Ways]) -> Result<Option<Keyed>> {
        let first = inputs.first().and_then(|first| first.keyed.as_ref());
        if let Some(scan) = plan.downcast_ref::<TableScanExec>() {
            Ok(scan.in_pieces(self))
        } else if let Some(operator) = plan.downcast_ref::<IntervalExec>() {
            operator.keyed(self, first)
        } else {
            first.map_or(Ok(None), |first| first.through(plan))
        }
    }

    /// Returns a task's share of a plan of one partition, for a reader that takes its rows in any order.
    fn dealt(&self, plan: &Plan, ways: &Ways) -> Result<Option<Divided>> {
        let (plan, computes) = match (&ways.keyed, self.views.iter().find(|view| view.is_read_by(plan))) {
            (Some(keyed), _) => (columns(Arc::clone(&keyed.plan), 0..keyed.key())?, keyed.computes),
            (None, Some(view)) => (view.scan_of_share(plan)?, true),
            (None, None) => return Ok(None),
        };
        Ok(Some(Divided { plan, computes, is_narrowed: false }))
    }

    /// Returns the operator over the rows of all tasks, if it is one at which partitions meet.
    fn gathered(&self, plan: &Plan, inputs: &[Ways]) -> Result<Option<Plan>> {
        let first =
            inputs.first().and_then(|input| input.divided.as_ref()).filter(|first| !first.is_narrowed);
        if let Some(operator) = plan.downcast_ref::<IntervalExec>() {
            let rows = plan.children().first().copied().and_then(uncoalesced);
            let rows = rows.map(|rows| self.ways(rows)).transpose()?.and_then(|rows| rows.divided);
            let dealt =
                plan.children().first().zip(inputs.first()).map(|(rows, ways)| self.dealt(rows, ways));
            let rows = rows
                .or(dealt.transpose()?.flatten())
                .filter(|rows| !rows.is_narrowed)
                .map(|rows| coalesced(rows.plan));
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
            let Some(plan) = self.blocks(scan).map(Arc::new) else { return Ok(None) };
            return Ok(Some(Divided { plan, computes: scan.computes(), is_narrowed: scan.is_dynamic() }));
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
        if let ([rows, second], true) =
            (inputs, plan.downcast_ref().is_some_and(IntervalExec::is_by_partition))
        {
            let Some(rows) = rows.divided.as_ref().filter(|rows| !rows.is_narrowed) else { return Ok(None) };
            let plan = self
                .broadcast(&second.whole)?
                .map(|second| with_inputs(plan, vec![Arc::clone(&rows.plan), second]));
            return Ok(plan.transpose()?.map(|plan| Divided { plan, computes: true, is_narrowed: false }));
        }
        if let [build, Ways { divided: Some(probe), .. }] = inputs
            && (!probe.is_narrowed || without_names(&build.whole).1.is_some())
            && let Some(plan) = self.joined(plan, &build.whole, &probe.plan)?
        {
            return Ok(Some(Divided { plan, computes: true, is_narrowed: false }));
        }
        let inputs: Option<Vec<_>> = match (plan.downcast_ref::<RepartitionExec>(), inputs) {
            (Some(dealer), [only @ Ways { divided: None, .. }]) => {
                self.dealt(dealer.input(), only)?.map(|only| vec![only])
            }
            _ => inputs.iter().map(|input| input.divided.clone()).collect(),
        };
        let Some(inputs) = inputs else { return Ok(None) };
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
            let plan = Arc::new(NetworkShuffleExec::try_new(sent, self.workers.size)?);
            return Ok(Some(Divided { plan, computes: computed, is_narrowed }));
        }
        let Some(computes) = by_partition(plan) else { return Ok(None) };
        Ok(Some(Divided { plan: with_inputs(plan, inputs)?, computes: computed || computes, is_narrowed }))
    }

    /// Returns a join that collects its left side, given the task's share of the other.
    fn joined(&self, plan: &Plan, build: &Plan, share: &Plan) -> Result<Option<Plan>> {
        if decides_by_probe_rows(plan) {
            return self
                .broadcast_with_names(build)?
                .map(|rows| with_inputs(plan, vec![rows, Arc::clone(share)]))
                .transpose();
        }
        plan.downcast_ref::<HashJoinExec>().map_or(Ok(None), |join| left_join::divided(self, join, share))
    }

    fn task_index(&self) -> usize {
        self.workers.own
    }

    fn task(&self, input: Plan, is_broadcast: bool) -> Plan {
        let (number, properties) = (self.next.replace(self.next.get() + 1), Arc::clone(input.properties()));
        Arc::new(TaskExec {
            number,
            inputs: vec![input],
            properties,
            is_broadcast,
            workers: Arc::clone(&self.workers),
        })
    }

    /// Returns the rows of a plan of one partition, with one partition for each task.
    fn gather(&self, in_task: Plan) -> Result<Plan> {
        Ok(Arc::new(NetworkCoalesceExec::try_new(self.task(in_task, false), self.workers.size, 1)?))
    }

    /// Returns the rows of all tasks in the order of some columns, in which each task has them.
    fn merge(&self, in_task: Plan, keys: &[usize]) -> Result<Plan> {
        let keys = keys
            .iter()
            .map(|key| PhysicalSortExpr::new_default(Arc::new(Column::new("__key", *key))).nulls_last());
        let Some(order) = LexOrdering::new(keys) else {
            return datafusion::common::internal_err!("a merge has a key");
        };
        Ok(Arc::new(SortPreservingMergeExec::new(order, self.gather(in_task)?)))
    }

    /// As [`Stages::merge`], without the last of the `keys`.
    fn merge_without_key(&self, in_task: Plan, keys: &[usize]) -> Result<Plan> {
        let shown = (0..in_task.schema().fields().len()).filter(|index| keys.last() != Some(index));
        columns(self.merge(in_task, keys)?, shown)
    }

    /// Returns rows that one task computes, as every task receives them.
    fn broadcast(&self, rows: &Plan) -> Result<Option<Plan>> {
        if !can_be_sent(rows) {
            return Ok(None);
        }
        // The library multiplies the partitions by the number of consumers.
        let sent = BroadcastExec::new(self.task(coalesced(Arc::clone(rows)), true), 1);
        Ok(Some(Arc::new(NetworkBroadcastExec::try_new(Arc::new(sent), 1)?)))
    }

    /// As [`Stages::broadcast`] for the collected side of a join: each task collects the names for its own scan.
    fn broadcast_with_names(&self, rows: &Plan) -> Result<Option<Plan>> {
        let (rows, names) = without_names(rows);
        self.broadcast(rows)?
            .map(|rows| names.into_iter().try_fold(rows, |rows, names| with_inputs(names, vec![rows])))
            .transpose()
    }

    /// Returns the scan of the blocks that this task takes.
    fn blocks(&self, scan: &TableScanExec) -> Option<TableScanExec> {
        Some(scan.with_share(Share::Blocks(self.workers.spans_of(scan)?, self.workers.own)))
    }

    /// Returns whole contigs as the pieces for a scan, if it reads several.
    fn contigs(&self, scan: &TableScanExec) -> Option<Pieces> {
        Pieces::whole_contigs(self.genome(scan)?, &scan.contig_weights(), self.workers.size)
    }

    /// Returns the pieces of the genome for a scan; a task also reads the rows within `margin` of its own.
    fn pieces(&self, scan: &TableScanExec, margin: i64) -> Option<Pieces> {
        Some(Pieces::new(self.genome(scan)?, scan.survey(), margin))
    }

    /// Returns the table of a scan, its spans and this task, if it is divided by position.
    fn genome(&self, scan: &TableScanExec) -> Option<(Arc<TableEntry>, Arc<Spans>, usize)> {
        let spans =
            self.workers.spans_of(scan).filter(|_| scan.has_coordinates() && !scan.table().is_linked())?;
        Some((Arc::clone(scan.table()), spans, self.workers.own))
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
fn coalesced(plan: Plan) -> Plan {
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

/// Returns the rows of a join's collected side, and the operator that collects their names, if there is one.
fn without_names(side: &Plan) -> (&Plan, Option<&Plan>) {
    let names = Some(uncoalesced(side).unwrap_or(side)).filter(|rows| rows.is::<NamesExec>());
    (names.and_then(|names| names.children().first().copied()).unwrap_or(side), names)
}

fn with_inputs(plan: &Plan, inputs: Vec<Plan>) -> Result<Plan> {
    if plan.children().into_iter().zip(&inputs).all(|(old, new)| Arc::ptr_eq(old, new)) {
        return Ok(Arc::clone(plan));
    }
    Arc::clone(plan).replace_children(inputs, ReplaceChildrenOptions::new(ChildrenPropertiesMode::Recompute))
}
