//! The store in several processes, in real time. The gate runs these tests; `cargo test` does not.

mod cluster;
mod kill;
mod sharing;
