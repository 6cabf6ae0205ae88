//! The position of an entry in the log of a group.

/// Term and index of an entry, ordered as Raft orders them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
#[display("{}:{}", self.term, self.index)]
pub struct LogId {
    /// The term of the leader that wrote the entry.
    pub term: u64,
    /// The number of the entry in the group's log.
    pub index: u64,
}

impl LogId {
    /// The position at which the log of every new group begins: its first state counts as applied up to here.
    ///
    /// A group is never "initialized": a replica that joins later would get the log from its beginning,
    /// without the first state.
    pub const BIRTH: Self = Self { term: 1, index: 5 };
}
