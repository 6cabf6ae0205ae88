//! Loads that are killed, and loads on a full disk, in real processes and on a real disk.
//!
//! Accidents that a simulated disk can show (a power cut at any operation) are tested in `loader`. Here the
//! system kills the process, or has no space.

#![allow(
    deprecated,
    reason = "the released request carries the bytes and the limits of a load, as tests need them"
)]
#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test may panic")]
#![expect(clippy::print_stdout, reason = "a killed process tells by it how far it is")]

mod fixture;
mod full_disk;
mod killed;
mod killed_ingest;
