//! The vector kernels, against their scalar references.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| genomdb_kernels::compare_with_references(bytes));
