//! Rules that rewrite an optimized or a physical plan; `session.rs` and `executor/planned.rs` apply them.

pub(crate) mod adapter;
mod buckets;
pub(crate) mod by_position;
pub(crate) mod few_groups;
mod first_of_groups;
pub(crate) mod genome_order;
pub(crate) mod join_bounds;
pub(crate) mod join_names;
pub(crate) mod lambda_variables;
pub(crate) mod large_groups;
pub(crate) mod large_join;
pub(crate) mod large_limit;
pub(crate) mod large_sort;
pub(crate) mod large_values;
mod needs;
pub(crate) mod nulls_first;
pub(crate) mod projection_pushdown;
pub(crate) mod ranks;
mod read_ahead;
pub(crate) mod relative_ranks;
mod segments;
mod sliding_frames;
pub(crate) mod whole_windows;
mod window_totals;
pub(crate) mod yielding;

use std::sync::Arc;

use datafusion::{common::Result, physical_plan::ExecutionPlan};

/// Returns a plan that is about to run and whose inputs may come from other nodes, with GenomDB's own operators.
pub(crate) fn for_stage(plan: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    let plan = few_groups::apply(large_groups::apply(plan)?)?;
    let plan = whole_windows::apply(plan)?;
    large_sort::apply(large_join::apply(plan, large_join::Reading::LeftFirst)?)
}
