//! A shared view as one of several tasks reads it. Its query stays one of its own (ACCESS-2), which each task runs on
//! its share of one scan.

use std::sync::Arc;

use datafusion::{
    common::{Result, internal_datafusion_err},
    physical_plan::{displayable, joins::HashJoinExec},
};

use super::{
    Plan, Share, WorkerSet,
    left_join::{is_by_row, is_repeatable},
    stages::{decides_by_probe_rows, with_inputs, without_names},
};
use crate::scan::TableScanExec;

/// The share of a task. As an extension of the view's session, it applies to each plan of the view's query.
#[derive(Clone, Debug)]
pub(crate) struct ViewShare {
    workers: WorkerSet,
    /// A hash of the scan that is divided, on which all tasks must agree.
    pub(super) fingerprint: u64,
}

impl ViewShare {
    /// Returns `None` if the rows of a plan are not those of its shares together.
    pub(super) fn from_plan(plan: &Plan, workers: &WorkerSet) -> Result<Option<Self>> {
        Ok(restricted(plan, workers)?.map(|(_, fingerprint)| Self { workers: workers.clone(), fingerprint }))
    }

    pub(crate) fn apply(&self, plan: &Plan) -> Result<Plan> {
        let same =
            restricted(plan, &self.workers)?.filter(|(_, fingerprint)| *fingerprint == self.fingerprint);
        same.map(|(plan, _)| plan)
            .ok_or_else(|| internal_datafusion_err!("the plan of a divided view has changed"))
    }
}

fn restricted(plan: &Plan, workers: &WorkerSet) -> Result<Option<(Plan, u64)>> {
    let mut inputs = Vec::from_iter(plan.children().into_iter().cloned());
    let is_divisible = match &inputs[..] {
        // Each task reads the whole small side.
        [small, _] if let Some(join) = plan.downcast_ref::<HashJoinExec>() => {
            decides_by_probe_rows(plan)
                && join.filter().is_none()
                && plan.fetch().is_none()
                && is_repeatable(without_names(small).0)?
        }
        _ => is_by_row(plan)?,
    };
    if let Some(scan) = plan.downcast_ref::<TableScanExec>().filter(|_| is_divisible) {
        let fingerprint = xxhash_rust::xxh3::xxh3_64(displayable(scan).one_line().to_string().as_bytes());
        return Ok(workers.spans_of(scan).map(|spans| {
            (Arc::new(scan.with_share(Share::Blocks(spans, workers.own))) as Plan, fingerprint)
        }));
    }
    let large = inputs.pop().filter(|_| is_divisible).map(|large| restricted(&large, workers));
    let Some((large, fingerprint)) = large.transpose()?.flatten() else { return Ok(None) };
    inputs.push(large);
    Ok(Some((with_inputs(plan, inputs)?, fingerprint)))
}
