//! The id of a query.

use std::{
    hash::{BuildHasher as _, RandomState},
    str::FromStr,
};

/// The id of a query on a server: 16 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
#[display("{:016x}", self.0)]
pub struct QueryId(u64);

impl QueryId {
    /// Returns a random id, which no other query is likely to have.
    pub fn random() -> Self {
        // The hasher has random keys, so its hash of any fixed value is random.
        Self(RandomState::new().hash_one(0))
    }
}

impl FromStr for QueryId {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        u64::from_str_radix(text, 16).map(Self)
    }
}
