//! Queries on several nodes.
//!
//! The process that receives a query is its coordinator (`coordinator.rs`). It sends the statement to workers
//! (`query/worker.rs`), each of which plans it again; `genomdb_executor::distributed` divides the plan.

mod archives;
#[cfg(feature = "distributed")]
mod coordinator;
#[cfg(feature = "distributed")]
pub(crate) mod exchange;
mod listing;
mod peers;
pub(crate) mod protocol;
#[cfg(feature = "distributed")]
mod run;

pub use archives::ENCRYPTED_SUFFIX;
pub(crate) use archives::check_nodes;
#[cfg(feature = "distributed")]
pub(crate) use coordinator::Job;
pub use listing::QuerySummary;
pub use peers::DistributionCounts;
pub(crate) use peers::Peers;

/// The version of the program with its build id. Only nodes of one build run a query together.
pub const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), "+", env!("GENOMDB_BUILD"));
