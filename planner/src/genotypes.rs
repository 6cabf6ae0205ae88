//! Queries on genotypes without a value for each call.
//!
//! A function that reads only GT gets its variant's [packed genotypes](genomdb_genome::variant::Calls) instead of the map
//! `genotypes`. [`PackRule`] moves the packing down to the scan, which has them in that form; [`CallCountsRule`] does the
//! same for aggregates over `_calls`.

mod call_counts;
mod count;
mod mask;
mod pack;
mod packed;
mod pushdown;
mod sample_set;
mod weighted;

pub use call_counts::CallCountsRule;
pub(crate) use count::CountGenotypes;
pub(crate) use mask::MaskCalls;
pub use pack::{Effect, PackCalls};
pub use packed::{PackedArray, counts_of, gt_array};
pub(crate) use packed::{counts_type, packed_type};
pub use pushdown::PackRule;
pub(crate) use pushdown::with_input;
pub use sample_set::SampleSet;

/// The name of a column of packed genotypes that an operator takes or returns.
pub const PACKED: &str = "__calls";
