//! An input that can run again and again, each time on a part of its table, and the operator that runs such inputs.

use std::{fmt, sync::Arc};

use datafusion::{
    common::{
        Result, internal_err,
        tree_node::{Transformed, TransformedResult as _, TreeNode as _, TreeNodeRecursion},
    },
    execution::{SendableRecordBatchStream, TaskContext},
    physical_expr::PhysicalExpr,
    physical_expr_common::physical_expr::is_volatile,
    physical_plan::{
        DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties,
        filter::FilterExec,
        metrics::{BaselineMetrics, ExecutionPlanMetricsSet, MetricsSet, RecordOutput as _},
        stream::RecordBatchStreamAdapter,
    },
};
use futures::TryStreamExt as _;

use super::Plan;
use crate::{
    columns::Origin,
    resources::Batches,
    rules::needs::{merges_partitions, takes_rows_alone},
    scan::{TableScanExec, narrowing::with_input, origin_below, plain_column},
};

/// The scan of a loaded table, below operators that take each row alone.
#[derive(Clone, Debug)]
pub(super) struct TableRows {
    /// The operators and the scan, without those that move rows between partitions.
    plan: Plan,
    pub(super) scan: TableScanExec,
}

impl TableRows {
    /// Returns `None` for any other plan, and for a scan that has at most so many rows.
    pub(super) fn new(mut plan: &Plan, rows_min: usize) -> Result<Option<Self>> {
        let mut operators = Vec::new();
        while let [input] = plan.children()[..] {
            if takes_rows_alone(plan) && !has_volatile(plan)? {
                operators.push(plan);
            } else if !merges_partitions(plan) || plan.fetch().is_some() {
                return Ok(None);
            }
            plan = input;
        }
        let is_suitable = |scan: &&TableScanExec| scan.is_divisible() && scan.is_worth_ordering(rows_min);
        let Some(scan) = plan.downcast_ref().filter(is_suitable).cloned() else { return Ok(None) };
        let plan = operators.iter().try_rfold(Arc::clone(plan), |input, own| with_input(own, input))?;
        Ok(Some(Self { plan, scan }))
    }

    /// Returns the origin of a key that is a column of the table.
    pub(super) fn origin(&self, key: &Arc<dyn PhysicalExpr>) -> Option<&Origin> {
        Some(origin_below(&self.plan, plain_column(key)?)?.1)
    }

    /// Whether a condition leaves out rows.
    pub(super) fn is_filtered(&self) -> Result<bool> {
        Ok(self.scan.has_filters() || self.plan.exists(|node| Ok(node.is::<FilterExec>()))?)
    }

    /// Returns the operators above a part of the scan.
    pub(super) fn over(&self, part: TableScanExec) -> Result<Plan> {
        let part: Plan = Arc::new(part);
        let replace = |node: Plan| match node.is::<TableScanExec>() {
            true => Ok(Transformed::yes(Arc::clone(&part))),
            false => Ok(Transformed::no(node)),
        };
        Arc::clone(&self.plan).transform_up(replace).data()
    }
}

fn has_volatile(plan: &Plan) -> Result<bool> {
    let stop_at = |is_found| if is_found { TreeNodeRecursion::Stop } else { TreeNodeRecursion::Continue };
    Ok(plan.apply_expressions(&mut |expr| Ok(stop_at(is_volatile(expr))))? == TreeNodeRecursion::Stop)
}

type Run<const N: usize> = dyn Fn([TableRows; N], usize, Arc<TaskContext>) -> Batches + Send + Sync;

/// An operator whose partitions each run parts of its inputs.
#[derive(Clone, derive_more::Debug)]
#[debug("{name}({inputs:?})")]
pub(super) struct InPartsExec<const N: usize> {
    name: String,
    inputs: [TableRows; N],
    /// Returns the rows of a partition.
    run: Arc<Run<N>>,
    properties: Arc<PlanProperties>,
    metrics: ExecutionPlanMetricsSet,
}

impl<const N: usize> InPartsExec<N> {
    pub(super) fn plan(
        (name, properties): (String, PlanProperties),
        inputs: [TableRows; N],
        run: impl Fn([TableRows; N], usize, Arc<TaskContext>) -> Batches + Send + Sync + 'static,
    ) -> Plan {
        let (run, properties) = (Arc::new(run), Arc::new(properties));
        Arc::new(Self { name, inputs, run, properties, metrics: ExecutionPlanMetricsSet::new() })
    }
}

impl<const N: usize> DisplayAs for InPartsExec<N> {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

impl<const N: usize> ExecutionPlan for InPartsExec<N> {
    fn name(&self) -> &str {
        self.name.split(':').next().unwrap_or_default()
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Plan> {
        self.inputs.iter().map(|input| &input.plan).collect()
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(self: Arc<Self>, children: Vec<Plan>) -> Result<Plan> {
        if children.len() != N {
            return internal_err!("{} has {N} inputs", self.name());
        }
        let mut own = Self::clone(&self);
        own.inputs.iter_mut().zip(children).for_each(|(input, plan)| input.plan = plan);
        Ok(Arc::new(own))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        if partition == 0 {
            self.inputs.iter().for_each(|input| input.scan.announce_blocks(&context));
        }
        let metrics = BaselineMetrics::new(&self.metrics, partition);
        let rows = (self.run)(self.inputs.clone(), partition, context);
        let rows = rows.map_ok(move |batch| batch.record_output(&metrics));
        Ok(Box::pin(RecordBatchStreamAdapter::new(self.schema(), rows)))
    }

    fn metrics(&self) -> Option<MetricsSet> {
        Some(self.metrics.clone_inner())
    }
}
