//! The entries of history, archives and backups, beneath their frame.
#![no_main]

#[path = "../../../tests/fuzz/targets.rs"]
mod targets;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| targets::history(bytes));
