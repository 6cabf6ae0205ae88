//! Queries on several nodes, with `datafusion-distributed`.
//!
//! Every node plans the query itself, and divides the plan into the same stages (`stages.rs`). So no operator and no
//! function is ever encoded: a task is sent as the number of its stage (`task.rs`). Each task of a stage reads its own
//! share of a table (`spans.rs`, `pieces.rs`).

#[cfg(feature = "distributed")]
mod keyed;
#[cfg(feature = "distributed")]
mod left_join;
mod pieces;
mod spans;
#[cfg(feature = "distributed")]
mod staged;
#[cfg(feature = "distributed")]
mod stages;
#[cfg(feature = "distributed")]
mod step;
#[cfg(feature = "distributed")]
mod task;
#[cfg(feature = "distributed")]
mod view_share;

pub(crate) use pieces::Pieces;
pub(crate) use spans::Share;
pub use spans::{Span, Spans};
#[cfg(feature = "distributed")]
pub(crate) use {
    keyed::{Keyed, projected},
    staged::reason_to_stay_local,
    stages::{Plan, Stages, coalesced},
    step::StepExec,
    view_share::ViewShare,
};
#[cfg(feature = "distributed")]
pub use {
    staged::{Explanation, Restart, Staged, WorkerSet},
    task::with_stage_number,
};

#[cfg(feature = "distributed")]
#[expect(deprecated)]
pub use crate::compat::Team;

/// Marks the session of a query that is planned for several nodes.
#[derive(Debug, Default)]
pub(crate) struct Dividing {
    /// The scans of shared views in its plan.
    pub(crate) views: parking_lot::Mutex<Vec<std::sync::Arc<crate::relations::shared_view::Rows>>>,
}
