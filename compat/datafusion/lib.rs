//! DataFusion 56, under the version that `datafusion-distributed` asks for.

pub use current::*;

pub mod physical_plan {
    pub use current::physical_plan::*;

    pub mod metrics {
        pub use current::physical_plan::metrics::*;

        pub use crate::metric_builder::MetricBuilder;
    }
}

pub mod physical_expr_common {
    pub use current::physical_expr_common::*;

    pub use crate::physical_plan::metrics;
}

mod metric_builder;
