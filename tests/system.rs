//! Tests with several processes, real time, outside clients and a browser. The gate runs them; `cargo test` does not.

mod clients;
mod cluster;
mod crash;
mod manual_commands;
mod page;
mod remote;
mod sharing;
