//! An aggregate whose keys include the contig and the start. No group reaches beyond one position, so the ordered rows
//! are cut between two positions, and each segment is aggregated alone.

use std::sync::Arc;

use datafusion::{
    common::Result,
    physical_plan::{
        ExecutionPlanProperties as _, Partitioning,
        aggregates::{AggregateExec, AggregateMode},
        coop::CooperativeExec,
    },
};
use futures::StreamExt as _;

use super::{Plan, STARTS, last_position};
use crate::{
    columns::Origin,
    rules::{
        adapter::{over, replacing},
        genome_order::ordered,
        needs::{merges_partitions, uses_order},
        segments::Segments,
    },
    scan::{origin_below, plain_column},
};

/// Returns the step of an aggregate that takes the rows, if `plan` is the step that returns its results.
fn first_step(plan: &Plan) -> Option<&AggregateExec> {
    let is_plain = |own: &&AggregateExec| {
        own.group_expr().is_single() && own.limit_options().is_none() && !uses_order(own)
    };
    let last = plan.downcast_ref().filter(is_plain).filter(|_| plan.output_ordering().is_none())?;
    match last.mode() {
        AggregateMode::Single => Some(last),
        AggregateMode::Final | AggregateMode::FinalPartitioned => {
            let mut below = last.input();
            while (merges_partitions(below) || below.is::<CooperativeExec>()) && below.fetch().is_none() {
                below = below.children().into_iter().next()?;
            }
            below.downcast_ref().filter(is_plain).filter(|own| *own.mode() == AggregateMode::Partial)
        }
        _ => None,
    }
}

/// Returns the groups of an aggregate as one stream; `None` if it is no aggregate by position.
pub(super) fn by_segment(plan: &Plan, rows_min: usize) -> Result<Option<Plan>> {
    let Some(first) = first_step(plan) else { return Ok(None) };
    let key_from = |origins: &[Origin]| {
        let is_suitable = |key: &usize| {
            let found = origin_below(first.input(), *key);
            found.is_some_and(|(scan, origin)| origins.contains(origin) && scan.is_worth_ordering(rows_min))
        };
        first.group_expr().expr().iter().filter_map(|(key, _)| plain_column(key)).find(is_suitable)
    };
    let (Some(contig), Some(start)) = (key_from(&[Origin::Contig]), key_from(&STARTS)) else {
        return Ok(None);
    };
    let Some(input) = ordered(first.input())? else { return Ok(None) };
    let (keys, calls, filters) =
        (first.group_expr().clone(), first.aggr_expr().to_vec(), first.filter_expr().to_vec());
    let aggregate: Plan = Arc::new(AggregateExec::try_new(
        AggregateMode::Single,
        keys,
        calls,
        filters,
        Arc::clone(&input),
        first.input_schema(),
    )?);
    let properties =
        Arc::new(plan.properties().as_ref().clone().with_partitioning(Partitioning::UnknownPartitioning(1)));
    Ok(Some(replacing(("GroupsByPositionExec", &properties), input, move |rows, context| {
        let segments =
            Segments::new(rows.boxed(), move |_, batch| last_position(batch, [contig, start]), context);
        let (aggregate, context) = (Arc::clone(&aggregate), Arc::clone(context));
        let cores = context.session_config().target_partitions();
        segments.map(cores, move |rows| Ok(over(&aggregate, rows)?.execute(0, Arc::clone(&context))?.boxed()))
    })))
}
