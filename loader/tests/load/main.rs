//! Loads through the public interface: files come back as they were, and loads that fail leave nothing.

#![allow(
    deprecated,
    reason = "the released request carries the bytes and the limits of a load, as tests need them"
)]
#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "a test may panic")]

mod conflicts;
mod dropping;
mod faults;
mod features;
mod fixture;
mod genotypes;
mod ingesting;
mod leases;
mod lost_responses;
mod pipes;
mod rejected;
mod round_trip;
