//! Vector kernels: the only `unsafe` code of GenomDB.
//!
//! Every function is safe for any arguments. It picks its instructions at run time, and falls back to a scalar
//! reference. [`compare_with_references`] checks the two against each other, in a property test and a fuzz target.

mod allocator;
mod bases;
mod bits;
mod check;
mod copy;
pub mod rans;
mod search;
mod varints;

pub use allocator::{keep_freed_memory, release_freed_memory};
pub use bases::{count_gc, pack_bases, unpack_bases, unpack_two_bits};
pub use bits::extract_bits;
pub use check::compare_with_references;
pub use copy::{append, append_range, reverse};
pub use search::{find, positions, split};
pub use varints::small_varints;
