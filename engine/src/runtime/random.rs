//! Random numbers for names.

use std::hash::{BuildHasher as _, RandomState};

/// Returns a random number for a name, not for a secret.
pub fn number() -> u64 {
    // The keys of this hasher are random, and so is what it makes of nothing.
    RandomState::new().hash_one(0)
}
