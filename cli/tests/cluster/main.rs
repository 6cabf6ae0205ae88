//! Clusters of real processes, as an operator runs them.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod cluster_load;
mod deploy;
mod lifecycle;
mod loads;
mod ports;
mod process;
mod security;
mod serving;
mod settings;
