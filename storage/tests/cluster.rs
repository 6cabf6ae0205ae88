//! Clusters of real processes: they form, grow, lose nodes, and are cut off from each other.
//!
//! A node is this very program, started again with an environment variable. `GENOMDB_LOG=1` lets nodes write
//! their events to `node-*.log` next to their directories; `GENOMDB_KEEP=1` keeps the directories.

#![allow(clippy::unwrap_used, clippy::indexing_slicing, clippy::print_stdout, reason = "a test")]

mod accidents;
mod bank;
mod basics;
mod faults;
mod harness;
mod load;
mod members;
mod network_namespace;
mod node;
mod testbed;
