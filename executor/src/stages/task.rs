//! The root of a stage, and its form on the wire: the number of the stage, and where its inputs run.

use std::{collections::BTreeMap, fmt, panic::AssertUnwindSafe, sync::Arc};

use datafusion::{
    common::{
        Result, internal_datafusion_err, internal_err, resources_err,
        tree_node::{Transformed, TreeNode as _, TreeNodeRecursion},
    },
    execution::{SendableRecordBatchStream, TaskContext, memory_pool::MemoryLimit},
    physical_expr::PhysicalExpr,
    physical_plan::{
        DisplayAs, DisplayFormatType, ExecutionPlan, PlanProperties, stream::RecordBatchStreamAdapter,
    },
};
use datafusion_distributed::NetworkBoundaryExt as _;
use datafusion_proto::physical_plan::{PhysicalExtensionCodec, PhysicalProtoConverterExtension};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use super::worker_set::WorkerSet;
use crate::rules::{for_stage, nulls_first};

/// The root of a stage. Its rows end with an error, never silently, whatever happens below it.
#[derive(Clone, Debug)]
pub(super) struct TaskExec {
    pub(super) number: u32,
    /// The plan of the stage; on the wire, only its network boundaries.
    pub(super) inputs: Vec<Arc<dyn ExecutionPlan>>,
    pub(super) properties: Arc<PlanProperties>,
    /// Whether all rows stay in memory until every consumer has them.
    pub(super) is_broadcast: bool,
    pub(super) workers: Arc<WorkerSet>,
}

/// Returns a stage as it is sent: its operators are left out, since the receiver has planned them itself.
///
/// # Errors
///
/// If the plan cannot be rebuilt, which is a bug.
pub fn with_stage_number(stage: Arc<dyn ExecutionPlan>) -> Result<Arc<dyn ExecutionPlan>> {
    let sent = stage.transform_down(|node| {
        let Some(task) = node.downcast_ref::<TaskExec>() else { return Ok(Transformed::no(node)) };
        let mut inputs = Vec::new();
        node.apply(|below| {
            inputs.extend(below.is_network_boundary().then(|| Arc::clone(below)));
            Ok(TreeNodeRecursion::Continue)
        })?;
        Ok(Transformed::new(
            Arc::new(TaskExec { inputs, ..task.clone() }) as _,
            true,
            TreeNodeRecursion::Stop,
        ))
    })?;
    Ok(sent.data)
}

/// Encodes a stage as its number, and decodes it as the stage that this node has planned.
#[derive(Debug)]
pub(crate) struct StageCodec {
    pub(crate) stages: BTreeMap<u32, Arc<dyn ExecutionPlan>>,
    pub(crate) watches_nulls: bool,
    pub(crate) takes_shortcuts: bool,
}

impl PhysicalExtensionCodec for StageCodec {
    fn try_decode(
        &self,
        bytes: &[u8],
        inputs: &[Arc<dyn ExecutionPlan>],
        _: &TaskContext,
        _: &dyn PhysicalProtoConverterExtension,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        let stage = bytes.try_into().ok().and_then(|number| self.stages.get(&u32::from_le_bytes(number)));
        let Some(stage) = stage else { return internal_err!("the query has no such stage") };
        let mut inputs = inputs.iter().filter_map(|input| input.as_network_boundary());
        let connected = Arc::clone(stage).transform_down(|node| {
            let Some(own) = node.as_network_boundary() else { return Ok(Transformed::no(node)) };
            let Some(sent) = inputs.next() else { return internal_err!("an input of a stage is missing") };
            Ok(Transformed::new(
                own.with_input_stage(sent.input_stage().clone())? as _,
                true,
                TreeNodeRecursion::Jump,
            ))
        })?;
        let stage = if self.watches_nulls { nulls_first::watched(connected.data)? } else { connected.data };
        if self.takes_shortcuts { for_stage(stage) } else { Ok(stage) }
    }

    fn try_encode(
        &self,
        node: Arc<dyn ExecutionPlan>,
        bytes: &mut Vec<u8>,
        _: &dyn PhysicalProtoConverterExtension,
    ) -> Result<()> {
        let Some(task) = node.downcast_ref::<TaskExec>() else {
            return internal_err!("{} is no stage", node.name());
        };
        bytes.extend(task.number.to_le_bytes());
        Ok(())
    }
}

impl DisplayAs for TaskExec {
    fn fmt_as(&self, _: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TaskExec")
    }
}

impl ExecutionPlan for TaskExec {
    fn name(&self) -> &str {
        "TaskExec"
    }

    fn properties(&self) -> &Arc<PlanProperties> {
        &self.properties
    }

    fn children(&self) -> Vec<&Arc<dyn ExecutionPlan>> {
        self.inputs.iter().collect()
    }

    fn apply_expressions(
        &self,
        _: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        Ok(TreeNodeRecursion::Continue)
    }

    fn with_new_children(
        self: Arc<Self>,
        inputs: Vec<Arc<dyn ExecutionPlan>>,
    ) -> Result<Arc<dyn ExecutionPlan>> {
        Ok(Arc::new(Self { inputs, ..Self::clone(&self) }))
    }

    fn execute(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let [input] = self.inputs.as_slice() else { return internal_err!("a task has one input") };
        let mut room = match context.memory_pool().memory_limit() {
            MemoryLimit::Finite(bytes) if self.is_broadcast => Some(bytes / 2),
            _ => None,
        };
        let input = Arc::clone(input);
        let batches = stream::once(async move { input.execute(partition, context) }).try_flatten();
        let portable = Arc::clone(&self.workers.portable);
        let batches = AssertUnwindSafe(batches).catch_unwind().map(move |batch| {
            let batch =
                batch.unwrap_or_else(|_| Err(internal_datafusion_err!("a task of the query panicked")))?;
            match room.map(|room| room.checked_sub(batch.get_array_memory_size())) {
                Some(None) => {
                    return resources_err!("a side of a join is too large to be sent to every node");
                }
                rest => room = rest.flatten(),
            }
            Ok(batch)
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(
            self.schema(),
            batches.map_err(move |error| portable(error)),
        )))
    }
}
