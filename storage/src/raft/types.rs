//! openraft's types with the parameters of this store, and conversions between them and our own types.

use bytes::Bytes;
use openraft::{EmptyNode, impls::leader_id_std, vote::leader_id_std::CommittedLeaderId};

use crate::{action::Response, log, log_id::LogId, range::NodeId, runtime::Runtime};

openraft::declare_raft_types!(
    /// The types of every group.
    pub(crate) TypeConfig:
        D = Command,
        R = Applied,
        NodeId = u64,
        Node = EmptyNode,
        Term = u64,
        LeaderId = leader_id_std::LeaderId<u64, u64>,
        AsyncRuntime = Runtime,
);

/// A leader or candidate: term and node.
pub(crate) type RaftLeaderId = leader_id_std::LeaderId<u64, u64>;
/// The id of an entry in openraft; a committed leader is its term.
pub(crate) type RaftLogId = openraft::LogId<CommittedLeaderId<u64>>;
/// A vote.
pub(crate) type RaftVote = openraft::Vote<RaftLeaderId>;
/// The members of a group.
pub(crate) type RaftMembership = openraft::Membership<u64, EmptyNode>;
/// The members of a group, and the id of the entry that set them.
pub(crate) type RaftStoredMembership = openraft::StoredMembership<CommittedLeaderId<u64>, u64, EmptyNode>;
/// The last entry and the membership of a snapshot.
pub(crate) type RaftSnapshotMeta = openraft::storage::SnapshotMeta<CommittedLeaderId<u64>, u64, EmptyNode>;
/// A snapshot.
pub(crate) type RaftSnapshot =
    openraft::storage::Snapshot<CommittedLeaderId<u64>, u64, EmptyNode, super::snapshot::SnapshotData>;
/// The payload of an entry.
pub(crate) type RaftPayload = openraft::EntryPayload<Command, u64, EmptyNode>;
/// An entry.
pub(crate) type RaftEntry = openraft::Entry<CommittedLeaderId<u64>, RaftPayload>;

/// An encoded [`Proposal`](crate::action::Proposal), which Raft copies and does not decode.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("command of {} bytes", self.0.len())]
pub(crate) struct Command(pub(crate) Bytes);

/// The response to an entry; `None` for an entry without a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Applied(pub(crate) Option<Response>);

/// Converts openraft's log id to ours.
pub(crate) fn from_raft_log_id(id: &RaftLogId) -> LogId {
    LogId { term: id.committed_leader_id().term, index: id.index() }
}

/// Converts our log id to openraft's.
pub(crate) fn to_raft_log_id(id: LogId) -> RaftLogId {
    RaftLogId::new(CommittedLeaderId::new(id.term), id.index)
}

/// Converts openraft's vote to that of the log.
pub(crate) fn from_raft_vote(vote: &RaftVote) -> log::Vote {
    let RaftVote { leader_id, committed } = *vote;
    log::Vote { term: leader_id.term, node: NodeId(leader_id.voted_for), committed }
}

/// Converts the log's vote to that of openraft.
pub(crate) fn to_raft_vote(vote: log::Vote) -> RaftVote {
    let log::Vote { term, node, committed } = vote;
    RaftVote { leader_id: RaftLeaderId { term, voted_for: node.0 }, committed }
}

/// Returns the approximate bytes of an entry in the log and in a message.
pub(crate) fn entry_bytes(entry: &RaftEntry) -> u64 {
    const OVERHEAD: u64 = 64;
    OVERHEAD
        + match &entry.payload {
            openraft::EntryPayload::Normal(Command(bytes)) => bytes.len() as u64,
            openraft::EntryPayload::Blank | openraft::EntryPayload::Membership(_) => 0,
        }
}
