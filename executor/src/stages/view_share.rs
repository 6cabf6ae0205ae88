//! A shared view as one of several tasks reads it. Its query stays one of its own (ACCESS-2), which each task runs on
//! its share of one scan.

use std::sync::Arc;

use datafusion::{
    common::{Result, internal_datafusion_err},
    physical_plan::{
        displayable,
        joins::HashJoinExec,
        streaming::{PartitionStream, StreamingTableExec},
    },
};

use super::{
    Plan, decides_by_probe_rows,
    left_join::{is_by_row, is_repeatable},
    with_inputs, without_names,
    worker_set::WorkerSet,
};
use crate::scan::{TableScanExec, spans::Share};

/// The share of a task. As an extension of the view's session, it applies to each plan of the view's query.
#[derive(Clone, Debug)]
pub(crate) struct ViewShare {
    workers: WorkerSet,
    /// A hash of the scan that is divided, on which all tasks must agree.
    pub(crate) fingerprint: u64,
}

impl ViewShare {
    /// Returns `None` if the rows of a plan are not those of its shares together.
    pub(crate) fn from_plan(plan: &Plan, workers: &WorkerSet) -> Result<Option<Self>> {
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

/// One scan of a shared view that can be divided.
pub(crate) struct DividedView {
    /// All of its rows.
    pub(crate) whole: Arc<dyn PartitionStream>,
    /// The rows of this task.
    pub(crate) share: Arc<dyn PartitionStream>,
}

impl DividedView {
    /// Whether a plan is the scan of all these rows.
    pub(super) fn is_read_by(&self, plan: &Plan) -> bool {
        let scan = plan.downcast_ref::<StreamingTableExec>().filter(|scan| scan.limit().is_none());
        scan.is_some_and(|scan| scan.partitions().iter().any(|own| Arc::ptr_eq(own, &self.whole)))
    }

    /// Returns a `scan` of these rows for only the share of the task.
    pub(super) fn scan_of_share(&self, scan: &Plan) -> Result<Plan> {
        let columns = scan.downcast_ref::<StreamingTableExec>().and_then(|scan| scan.projection().as_deref());
        let (schema, rows) = (Arc::clone(self.share.schema()), vec![Arc::clone(&self.share)]);
        Ok(Arc::new(StreamingTableExec::try_new(schema, rows, columns, [], false, None)?))
    }
}
