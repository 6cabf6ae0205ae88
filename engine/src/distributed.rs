//! Queries on several nodes.
//!
//! The process that receives a query is its coordinator (`coordinator.rs`). It sends the statement to a team of workers
//! (`worker.rs`), each of which plans it again; `genomdb_executor::distributed` divides the plan.

mod archives;
#[cfg(feature = "distributed")]
mod coordinator;
#[cfg(feature = "distributed")]
mod exchange;
mod listing;
mod peers;
mod protocol;
mod remote_error;
#[cfg(feature = "distributed")]
mod run;
#[cfg(feature = "distributed")]
mod worker;

pub use archives::ENCRYPTED_SUFFIX;
pub(crate) use archives::check_nodes;
#[cfg(feature = "distributed")]
pub(crate) use coordinator::Job;
pub use listing::QuerySummary;
pub use peers::DistributionCounts;
pub(crate) use peers::Peers;
pub(crate) use remote_error::RemoteError;

/// The version of the program with its build id. Only nodes of one build run a query together.
pub const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), "+", env!("GENOMDB_BUILD"));
