//! The numbers that a scan counts while it reads.

use std::sync::Arc;

use datafusion::physical_plan::metrics::{Count, ExecutionPlanMetricsSet, MetricBuilder, Time};

use crate::resources::usage::Usage;

/// The counters of a scan.
#[derive(Clone, Debug)]
pub(super) struct ReadMetrics {
    pub(super) blocks: Count,
    pub(super) gets: Count,
    pub(super) bytes: Count,
    pub(super) rows: Count,
    /// The time that threads spend on reading, decoding and filtering.
    pub(super) time: Time,
    /// The usage of the whole query.
    pub(super) usage: Arc<Usage>,
}

impl ReadMetrics {
    pub(super) fn new(metrics: &ExecutionPlanMetricsSet, partition: usize, usage: Arc<Usage>) -> Self {
        let counter = |name: &'static str| MetricBuilder::new(metrics).counter(name, partition);
        Self {
            blocks: counter("blocks_read"),
            gets: counter("gets"),
            bytes: counter("bytes_scanned"),
            rows: counter("rows_read"),
            time: MetricBuilder::new(metrics).elapsed_compute(partition),
            usage,
        }
    }
}
