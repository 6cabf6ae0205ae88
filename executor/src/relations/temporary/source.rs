//! The scan of rows in memory: one stream, in their order.
//!
//! Operators count the whole buffers of a batch against the memory limit. A data frame is often one batch, so each of
//! its slices would count as the whole frame; such slices are copied.

use std::{fmt, sync::Arc};

use datafusion::{
    catalog::memory::MemorySourceConfig,
    common::{Result, Statistics, tree_node::TreeNodeRecursion},
    datasource::source::DataSource,
    execution::{SendableRecordBatchStream, TaskContext},
    physical_expr::{EquivalenceProperties, PhysicalExpr, projection::ProjectionExprs},
    physical_plan::{DisplayFormatType, Partitioning, stream::RecordBatchStreamAdapter},
};
use futures::{TryStreamExt as _, stream};

use crate::compact;

/// The most bytes of buffers that a slice may share.
const SHARED_BYTES_MAX: usize = 1 << 20;

#[derive(Debug)]
pub(super) struct SlicedSource(pub(super) MemorySourceConfig);

impl DataSource for SlicedSource {
    fn open(&self, partition: usize, context: Arc<TaskContext>) -> Result<SendableRecordBatchStream> {
        let rows_max = context.session_config().batch_size();
        let batches = self.0.open(partition, context)?;
        let schema = batches.schema();
        let slices = batches.map_ok(move |batch| {
            let is_large = batch.get_array_memory_size() > SHARED_BYTES_MAX;
            stream::iter((0..batch.num_rows()).step_by(rows_max).map(move |first| {
                let slice = batch.slice(first, rows_max.min(batch.num_rows() - first));
                Ok(if is_large { compact::batch(&slice, slice.schema_ref())? } else { slice })
            }))
        });
        Ok(Box::pin(RecordBatchStreamAdapter::new(schema, slices.try_flatten())))
    }

    fn fmt_as(&self, format: DisplayFormatType, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt_as(format, f)
    }

    fn output_partitioning(&self) -> Partitioning {
        self.0.output_partitioning()
    }

    fn eq_properties(&self) -> EquivalenceProperties {
        self.0.eq_properties()
    }

    fn partition_statistics(&self, partition: Option<usize>) -> Result<Arc<Statistics>> {
        self.0.partition_statistics(partition)
    }

    fn with_fetch(&self, _: Option<usize>) -> Option<Arc<dyn DataSource>> {
        None
    }

    fn fetch(&self) -> Option<usize> {
        None
    }

    fn try_swapping_with_projection(&self, _: &ProjectionExprs) -> Result<Option<Arc<dyn DataSource>>> {
        Ok(None)
    }

    fn apply_expressions(
        &self,
        visit: &mut dyn FnMut(&Arc<dyn PhysicalExpr>) -> Result<TreeNodeRecursion>,
    ) -> Result<TreeNodeRecursion> {
        self.0.apply_expressions(visit)
    }
}
