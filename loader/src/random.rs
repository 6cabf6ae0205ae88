//! Random numbers for ids and tokens that need not be secret.

use std::hash::{BuildHasher, RandomState};

/// Returns a random number.
pub(crate) fn random() -> u64 {
    // The keys of this hasher are random, and so are its hashes.
    RandomState::new().hash_one(std::process::id())
}
