//! Queries on several nodes, with `datafusion-distributed`.
//!
//! Every node plans the query itself, and divides the plan into the same stages (`crate::stages`). So no operator and no
//! function is ever encoded: a task is sent as the number of its stage (`stages/task.rs`). Each task of a stage reads its own
//! share of a table (`scan/spans.rs`, `scan/pieces.rs`).

#[cfg(feature = "distributed")]
mod staged;

#[cfg(feature = "distributed")]
#[expect(deprecated)]
pub use crate::compat::Team;
pub use crate::scan::spans::{Span, Spans};
#[cfg(feature = "distributed")]
pub use crate::stages::{task::with_stage_number, worker_set::WorkerSet};
#[cfg(feature = "distributed")]
pub use staged::{Explanation, Restart, Staged};
