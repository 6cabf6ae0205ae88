//! Ranges of keys that are stored together, and their descriptors. (A "region" is genomic here.)

use crate::kv::KeyRange;

/// Number of a range and of its Raft group; never used again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
#[display("{_0}")]
pub struct RangeId(pub u64);

impl RangeId {
    /// The range of the placement driver's own keys, [`Space::Placement`]; it never splits.
    pub const PLACEMENT: Self = Self(1);
    /// The first range of a new store; it begins with all keys of [`Space::User`].
    pub const FIRST_USER: Self = Self(2);
}

/// Number of a node, chosen by its operator; 1 for a directory that is used by one process alone.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
#[display("{_0}")]
pub struct NodeId(pub u64);

/// The owner of keys: the same bytes are different keys in different spaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Space {
    /// The keys of callers.
    User = 0,
    /// The keys of the placement driver.
    Placement = 1,
}

/// The keys of a range, and their version, which grows with each split and merge.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RangeDescriptor {
    /// The number of the range.
    pub id: RangeId,
    /// The space of its keys.
    pub space: Space,
    /// The keys of that space that the range has.
    pub keys: KeyRange,
    /// The version of its keys; a request that names another one is refused.
    pub version: u64,
}

impl RangeDescriptor {
    /// Returns whether the two ranges have keys in common.
    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        let (ours, theirs) = (&self.keys, &other.keys);
        self.space == other.space
            && !ours.is_empty()
            && !theirs.is_empty()
            && (ours.contains(&theirs.start) || theirs.contains(&ours.start))
    }

    /// Returns whether this descriptor proves that `other` was merged away.
    ///
    /// RANGE-2: a range keeps its first key for as long as it exists, and each later owner of a key has a higher
    /// version.
    pub(crate) fn has_absorbed(&self, other: &Self) -> bool {
        self.id != other.id
            && self.space == other.space
            && self.version > other.version
            && self.keys.contains(&other.keys.start)
    }
}
