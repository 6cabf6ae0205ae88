//! Hash joins that show rows of their collected side by whether any task has a match for them.
//!
//! A first stage finds the keys that have one, and reads only the keys of the large side. Both sides are therefore read
//! more than once, and must give the same rows each time.

use std::sync::Arc;

use datafusion::{
    common::{
        JoinType, Result,
        tree_node::{TreeNode, TreeNodeRecursion},
    },
    physical_expr::{PhysicalExpr, expressions::Column},
    physical_plan::{
        ExecutionPlan,
        coalesce_partitions::CoalescePartitionsExec,
        coop::CooperativeExec,
        empty::EmptyExec,
        execution_plan::reset_plan_states,
        filter::FilterExec,
        joins::{HashJoinExec, PartitionMode},
        projection::ProjectionExec,
        repartition::RepartitionExec,
        union::UnionExec,
    },
};

use super::{Plan, Stages, coalesced, keyed::projected, step::StepExec, without_names};
use crate::scan::TableScanExec;

/// Whether an operator takes each row by itself, and gives the same rows whenever it runs.
pub(super) fn is_by_row(node: &Plan) -> Result<bool> {
    let is_known = node.is::<TableScanExec>()
        || node.is::<ProjectionExec>()
        || node.is::<FilterExec>()
        || node.is::<CooperativeExec>()
        || node.is::<RepartitionExec>()
        || node.is::<CoalescePartitionsExec>();
    let volatile = node.apply_expressions(&mut |root| {
        Ok(if root.exists(|expr| Ok(expr.is_volatile_node()))? {
            TreeNodeRecursion::Stop
        } else {
            TreeNodeRecursion::Continue
        })
    })?;
    Ok(is_known && node.fetch().is_none() && volatile != TreeNodeRecursion::Stop)
}

/// Whether a plan gives the same rows whenever it runs.
pub(super) fn is_repeatable(plan: &Plan) -> Result<bool> {
    Ok(!plan.exists(|node| Ok(!is_by_row(node)?))?)
}

/// Returns a LEFT, semi or anti join as each task runs it, given its `share` of the large side.
pub(super) fn divided(stages: &Stages, join: &HashJoinExec, share: &Plan) -> Result<Option<Plan>> {
    let is_plain = *join.partition_mode() == PartitionMode::CollectLeft
        && !join.null_aware
        && join.filter().is_none()
        && join.fetch().is_none();
    let (small, kind) = (without_names(join.left()).0, *join.join_type());
    if !is_plain
        || !matches!(kind, JoinType::Left | JoinType::LeftSemi | JoinType::LeftAnti)
        || !is_repeatable(small)?
        || !is_repeatable(share)?
    {
        return Ok(None);
    }
    let again = |plan: &Plan| reset_plan_states(Arc::clone(plan));
    let joined = |kind, inputs| {
        Ok::<_, datafusion::common::DataFusionError>(
            join.builder().reset_state().with_new_children(inputs)?.with_type(kind).recompute_properties(),
        )
    };
    let (own_keys, other_keys): (Vec<_>, Vec<_>) = join.on().iter().cloned().unzip();
    let values = (0..).map(|index| Arc::new(Column::new("__value", index)) as Arc<dyn PhysicalExpr>);
    let on_values = Vec::from_iter(own_keys.iter().cloned().zip(values));
    let by_keys =
        |kind, inputs| joined(kind, inputs)?.with_on(on_values.clone()).with_projection(None).build_exec();

    let Some(everywhere) = stages.broadcast_with_names(&again(join.left())?)? else { return Ok(None) };
    let partnered =
        by_keys(JoinType::LeftSemi, vec![everywhere, projected(again(share)?, other_keys.into_iter())?])?;
    let keys = stages.gather(coalesced(projected(partnered, own_keys.iter().cloned())?))?;
    let alone = by_keys(
        if kind == JoinType::LeftSemi { kind } else { JoinType::LeftAnti },
        vec![coalesced(again(small)?), keys],
    )?;
    let Some(alone) = stages.broadcast(&alone)? else { return Ok(None) };
    let is_first = stages.task_index() == 0;
    let alone = StepExec::plan("FirstTaskExec", (alone, small.schema()), move |batch| {
        Ok(batch.filter(|_| is_first).map(|batch| batch.columns().to_vec()))
    });
    // A join with no rows gives these the columns of the result.
    let nothing = Arc::new(
        EmptyExec::new(share.schema()).with_partitions(share.properties().partitioning.partition_count()),
    );
    let alone = joined(if kind == JoinType::Left { kind } else { JoinType::LeftAnti }, vec![alone, nothing])?
        .build_exec()?;
    if kind != JoinType::Left {
        return Ok(Some(alone));
    }
    let Some(everywhere) = stages.broadcast_with_names(&again(join.left())?)? else { return Ok(None) };
    UnionExec::try_new(vec![
        alone,
        joined(JoinType::Inner, vec![everywhere, Arc::clone(share)])?.build_exec()?,
    ])
    .map(Some)
}
