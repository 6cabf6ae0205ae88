//! DataFusion's `MetricBuilder` without its method `bytes_counter`, which would hide the library's own of that name.

use std::borrow::Cow;

use current::physical_plan::metrics::{self, Count, ExecutionPlanMetricsSet, Gauge, Label, MetricValue, Time};

pub struct MetricBuilder<'a>(metrics::MetricBuilder<'a>);

impl<'a> MetricBuilder<'a> {
    pub fn new(set: &'a ExecutionPlanMetricsSet) -> Self {
        Self(metrics::MetricBuilder::new(set))
    }

    pub fn with_label(self, label: Label) -> Self {
        Self(self.0.with_label(label))
    }

    pub fn with_partition(self, partition: usize) -> Self {
        Self(self.0.with_partition(partition))
    }

    pub fn build(self, value: MetricValue) {
        self.0.build(value);
    }

    pub fn counter(self, name: impl Into<Cow<'static, str>>, partition: usize) -> Count {
        self.0.counter(name, partition)
    }

    pub fn output_bytes(self, partition: usize) -> Count {
        self.0.output_bytes(partition)
    }

    pub fn output_rows(self, partition: usize) -> Count {
        self.0.output_rows(partition)
    }

    pub fn global_counter(self, name: impl Into<Cow<'static, str>>) -> Count {
        self.0.global_counter(name)
    }

    pub fn global_gauge(self, name: impl Into<Cow<'static, str>>) -> Gauge {
        self.0.global_gauge(name)
    }

    pub fn elapsed_compute(self, partition: usize) -> Time {
        self.0.elapsed_compute(partition)
    }
}
