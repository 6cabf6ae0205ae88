//! Replaces hash joins by contig whose condition is an overlap.

use std::sync::Arc;

use arrow::datatypes::SchemaRef;
use datafusion::{
    common::{
        JoinSide, JoinType, Result,
        config::ConfigOptions,
        tree_node::{Transformed, TreeNode},
    },
    physical_optimizer::PhysicalOptimizerRule,
    physical_plan::{
        ExecutionPlan,
        aggregates::AggregateExec,
        joins::HashJoinExec,
        projection::ProjectionExec,
        statistics::{StatisticsArgs, StatisticsContext},
    },
};
use genomdb_layout::block::Field;

use super::{
    Column, IntervalJoinExec,
    condition::{Condition, IntervalExprs, column, recognise},
    counted::{counted, numbered},
    kind::Kind,
};
use crate::{
    columns::Origin,
    scan::{DynamicRegions, TableScanExec, narrowed_below},
    settings::pushdown,
};

/// Replaces hash joins by contig whose condition is an overlap by [`IntervalJoinExec`].
#[derive(Debug, Default)]
pub struct IntervalJoinRule;

impl PhysicalOptimizerRule for IntervalJoinRule {
    fn optimize(
        &self,
        plan: Arc<dyn ExecutionPlan>,
        config: &ConfigOptions,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        if !pushdown(config) {
            return Ok(plan);
        }
        let replaced = plan.transform_down(|node| {
            let replaced = if let Some(aggregate) = node.downcast_ref::<AggregateExec>() {
                counted(aggregate)?
            } else if let Some(projection) = node.downcast_ref::<ProjectionExec>() {
                numbered(projection)?
            } else {
                node.downcast_ref::<HashJoinExec>().map(replace).transpose()?.flatten()
            };
            Ok(replaced.map_or_else(|| Transformed::no(node), Transformed::yes))
        })?;
        Ok(replaced.data)
    }

    fn name(&self) -> &str {
        "IntervalJoin"
    }

    fn schema_check(&self) -> bool {
        true
    }
}

fn replace(join: &HashJoinExec) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    let Some(condition) = recognise(join)? else { return Ok(None) };
    let kind = Kind::new(*join.join_type(), build_side(join.left(), join.right()));
    let column = |origin: Option<InputColumn>| match origin {
        Some((side, index)) if side == kind.build => Column::Build(index),
        Some((_, index)) => Column::Probe(index),
        None => Column::HasMatch,
    };
    let output = origins(join).into_iter().map(column).collect();
    planned(join, condition, kind, (join.schema(), output)).map(Some)
}

/// Plans an interval join of the inputs of a hash join.
pub(super) fn planned(
    join: &HashJoinExec,
    condition: Condition,
    kind: Kind,
    output: (SchemaRef, Vec<Column>),
) -> Result<Arc<dyn ExecutionPlan>> {
    let inputs = (Arc::clone(join.left()), Arc::clone(join.right()));
    Ok(Arc::new(narrowing(inputs, condition, kind, output)?))
}

/// Returns a join whose probe side reads only the regions of the collected side, if it can.
pub(super) fn narrowing(
    (mut left, mut right): (Arc<dyn ExecutionPlan>, Arc<dyn ExecutionPlan>),
    condition: Condition,
    kind: Kind,
    output: (SchemaRef, Vec<Column>),
) -> Result<IntervalJoinExec> {
    let mut regions = None;
    if kind.shown.may_skip_probe_rows() {
        let (probe, interval_exprs) = match kind.build {
            JoinSide::Left => (&mut right, &condition.right),
            _ => (&mut left, &condition.left),
        };
        let handle = DynamicRegions::default();
        if let Some(narrowed) = narrowed(probe, interval_exprs, &handle)? {
            *probe = narrowed;
            regions = Some(handle);
        }
    }
    Ok(IntervalJoinExec::new((left, right), condition, kind, output, regions))
}

/// Returns the side to collect where the rows of `counted` are shown with their numbers of matches.
pub(super) fn build_side_of_counts(join: &HashJoinExec, counted: JoinSide) -> JoinSide {
    /// To count in a collected side is cheap for each row of it, but not for each row that looks for matches.
    const TIMES_LARGER: usize = 8;
    let (input, other) = match counted {
        JoinSide::Left => (join.left(), join.right()),
        _ => (join.right(), join.left()),
    };
    match rows(input).zip(rows(other)) {
        Some((rows, others)) if others <= rows.saturating_mul(TIMES_LARGER) => counted.negate(),
        Some(_) => counted,
        None => build_side(join.left(), join.right()),
    }
}

/// Returns the smaller side; where the sizes are not known, the one without a scan.
pub(super) fn build_side(left: &Arc<dyn ExecutionPlan>, right: &Arc<dyn ExecutionPlan>) -> JoinSide {
    let (left_rows, right_rows) = (rows(left), rows(right));
    match (left_rows, right_rows) {
        (Some(left), Some(right)) if left != right => {
            if left < right {
                JoinSide::Left
            } else {
                JoinSide::Right
            }
        }
        _ if has_scan(left) && !has_scan(right) => JoinSide::Right,
        _ => JoinSide::Left,
    }
}

fn rows(plan: &Arc<dyn ExecutionPlan>) -> Option<usize> {
    let statistics = StatisticsContext::new().compute(plan.as_ref(), &StatisticsArgs::new()).ok()?;
    statistics.num_rows.get_value().copied()
}

fn has_scan(plan: &Arc<dyn ExecutionPlan>) -> bool {
    let has_coordinates = |node: &Arc<dyn ExecutionPlan>| {
        node.downcast_ref::<TableScanExec>().is_some_and(TableScanExec::has_coordinates)
    };
    plan.exists(|node| Ok(has_coordinates(node))).unwrap_or(false)
}

/// A column of a join's input.
pub(super) type InputColumn = (JoinSide, usize);

/// Returns where the columns of a hash join's output come from: `None` is a mark of the rows that have a match.
pub(super) fn origins(join: &HashJoinExec) -> Vec<Option<InputColumn>> {
    let of = |side, plan: &Arc<dyn ExecutionPlan>| {
        (0..plan.schema().fields().len()).map(|index| Some((side, index))).collect::<Vec<_>>()
    };
    let (left, right) = (of(JoinSide::Left, join.left()), of(JoinSide::Right, join.right()));
    let all = match join.join_type() {
        JoinType::LeftSemi | JoinType::LeftAnti => left,
        JoinType::RightSemi | JoinType::RightAnti => right,
        JoinType::LeftMark => [left, vec![None]].concat(),
        JoinType::RightMark => [right, vec![None]].concat(),
        JoinType::Inner | JoinType::Left | JoinType::Right | JoinType::Full => [left, right].concat(),
    };
    match &join.projection {
        Some(projection) => projection.iter().filter_map(|&index| all.get(index).copied()).collect(),
        None => all,
    }
}

/// Lets the scan below read only the regions of the build side, if the join compares the scan's own columns.
fn narrowed(
    plan: &Arc<dyn ExecutionPlan>,
    interval_exprs: &IntervalExprs,
    regions: &DynamicRegions,
) -> Result<Option<Arc<dyn ExecutionPlan>>> {
    // Groups of several keys have no regions of their own.
    let [contig] = interval_exprs.keys.as_slice() else { return Ok(None) };
    match [contig, &interval_exprs.start, &interval_exprs.end].map(column) {
        [Some(chrom), Some(start), Some(end)] => {
            let interval = [Origin::Contig, Origin::Stored(Field::Start), Origin::Stored(Field::End)];
            narrowed_below(plan, [chrom, start, end], column, &|scan, origins| {
                (origins == interval.each_ref()).then(|| scan.within(regions.clone()))
            })
        }
        _ => Ok(None),
    }
}
