//! Tests with several processes, real time, outside clients and a browser. The gate runs them; `cargo test` does not.

// Tests start in the order of their names, and this one takes longest.
mod browser;
mod clients;
mod cluster;
mod crash;
mod manual_commands;
mod remote;
mod sharing;
