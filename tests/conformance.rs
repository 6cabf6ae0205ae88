//! Loads every file of the shared corpus and reads it back.
//!
//! The corpus is in `$GENOMDB_CORPUS`; without it the tests
//! say that they were skipped.

mod alignments;
mod corpus;
mod exported_alignments;
mod exported_variants;
mod exports;
mod features;
#[path = "../formats/tests/cram/references.rs"]
mod references;
mod round_trip;
mod sequences;
mod simulated_variants;
mod variant_queries;
mod variants;
