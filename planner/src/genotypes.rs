//! Queries on genotypes without a value for each call.
//!
//! A function that reads only GT gets its variant's [packed genotypes](genomdb_genome::variant::Calls) instead of the map
//! `genotypes`. [`PackRule`] moves the packing down to the scan, which has them in that form; [`CallCountsRule`] does the
//! same for aggregates over `_calls`.

mod call_counts;
mod pushdown;
mod weighted;

pub use crate::column_metadata::sample_set::SampleSet;
pub use crate::genotype_functions::edit::EditCalls;
pub use crate::genotype_functions::pack::{Effect, PackCalls};
pub use crate::packed_genotypes::{PACKED, PackedArray, counts_of, gt_array};
pub use call_counts::CallCountsRule;
pub use pushdown::PackRule;
