//! The members of a group, the progress of each, and changes of the members.

use std::{collections::BTreeSet, time::Duration};

use openraft::{
    AsyncRuntime as _, ChangeMembers, EmptyNode, Instant as _, ServerState,
    async_runtime::watch::WatchReceiver as _,
    errors::{ClientWriteError, RaftError},
};

use super::Group;
use crate::{
    durability::ONLY_ALONE,
    raft::{
        membership::decode_membership,
        types::{RaftStoredMembership, TypeConfig, to_raft_log_id},
    },
    range::NodeId,
    rpc::Failure,
    runtime::Runtime,
    state,
};

/// Longest time that a change of members may take before it is requested anew.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(20);

/// The members of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Members {
    pub(crate) voters: BTreeSet<NodeId>,
    /// The old voters, while voters are exchanged.
    pub(crate) outgoing: BTreeSet<NodeId>,
    pub(crate) learners: BTreeSet<NodeId>,
    /// Index of the entry that set these members.
    pub(crate) configuration: u64,
}

impl Members {
    /// Returns the members of a group as of its last applied entry; none for an empty replica.
    pub(crate) fn applied(group: &state::Group) -> Self {
        let membership = decode_membership(&group.membership.bytes).unwrap_or_default();
        members(&RaftStoredMembership::new(Some(to_raft_log_id(group.membership.id)), membership))
    }
}

fn members(stored: &RaftStoredMembership) -> Members {
    let sets = stored.get_joint_config();
    let nodes =
        |set: Option<&BTreeSet<u64>>| set.into_iter().flatten().copied().map(NodeId).collect::<BTreeSet<_>>();
    Members {
        voters: nodes(sets.last()),
        outgoing: nodes(sets.first().filter(|_| sets.len() > 1)),
        learners: stored.membership().learner_ids().map(NodeId).collect(),
        configuration: stored.log_id().as_ref().map_or(0, |id| id.index()),
    }
}

/// The progress of another replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Progress {
    /// Index up to which its log is the leader's.
    pub(crate) matched: u64,
    /// Time since the replica last responded, if it ever did.
    pub(crate) silent: Option<Duration>,
}

impl Progress {
    /// Returns whether the replica has responded within this time.
    pub(crate) fn is_heard(&self, within: Duration) -> bool {
        self.silent.is_some_and(|silent| silent < within)
    }
}

/// A leader's knowledge of its group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lead {
    pub(crate) term: u64,
    /// Whether an entry of this term is committed.
    pub(crate) established: bool,
    pub(crate) last_index: u64,
    /// The other replicas.
    pub(crate) followers: Vec<(NodeId, Progress)>,
}

impl Group {
    /// Returns the members of the group, as far as this replica knows.
    pub(crate) fn members(&self) -> Members {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        members(&metrics.membership_config)
    }

    /// Returns the members of the group by the newest committed membership.
    pub(crate) fn committed_members(&self) -> Members {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        members(&metrics.committed_membership_config)
    }

    /// Fails if the membership is not that of the entry `configuration`, or is being changed.
    pub(crate) fn expect(&self, configuration: u64) -> Result<(), Failure> {
        let same = self.committed_members().configuration == configuration
            && self.members().configuration == configuration;
        if same { Ok(()) } else { Err(Failure::Busy("the membership is another one".into())) }
    }

    /// Returns the leader's knowledge of the group; `None` unless this replica leads.
    pub(crate) fn lead(&self) -> Option<Lead> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        // A group that ended by an error keeps the old metrics of its followers.
        let replication = metrics.replication.as_ref().filter(|_| metrics.state == ServerState::Leader)?;
        let heartbeat = metrics.heartbeat.as_ref();
        let followers = replication
            .iter()
            .filter(|(node, _)| **node != self.shared.node.0)
            .map(|(node, matched)| {
                let replied = heartbeat.and_then(|heartbeat| heartbeat.get(node).cloned().flatten());
                let before = self.activity.progress_before_sleep(NodeId(*node));
                let progress = Progress {
                    matched: matched
                        .as_ref()
                        .map(|id| id.index())
                        .or(before.map(|before| before.matched))
                        .unwrap_or(0),
                    silent: replied
                        .map(|at| at.into_inner().elapsed())
                        .or(before.and_then(|before| before.silent)),
                };
                (NodeId(*node), progress)
            })
            .collect();
        let committed = metrics.local_committed.as_ref().map(|id| id.committed_leader_id().term);
        Some(Lead {
            term: metrics.current_term,
            established: committed == Some(metrics.current_term),
            last_index: metrics.last_log_index.unwrap_or(0),
            followers,
        })
    }

    /// Newest term in which this replica has voted or heard of a leader.
    pub(crate) fn term(&self) -> u64 {
        self.raft.metrics().borrow_watched().current_term
    }

    async fn change(&self, change: ChangeMembers<u64, EmptyNode>) -> Result<(), Failure> {
        self.changed(self.raft.change_membership(change, false)).await
    }

    /// Waits for a change of members, for a while: a leader that takes itself out of the group never hears
    /// that the change is done.
    async fn changed<T>(
        &self,
        change: impl Future<Output = Result<T, RaftError<TypeConfig, ClientWriteError<TypeConfig>>>> + Send,
    ) -> Result<(), Failure> {
        match Runtime::timeout(CHANGE_TIMEOUT, change).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(RaftError::APIError(error))) => Err(self.refused(error)),
            Ok(Err(RaftError::Fatal(error))) => Err(self.stopped(&error)),
            Err(_) => Err(Failure::Busy("the change of members is not done in time".into())),
        }
    }

    /// Makes a node receive the group's log without voting.
    pub(crate) async fn add_learner(&self, node: NodeId) -> Result<(), Failure> {
        if self.shared.log.is_relaxed() {
            return Err(Failure::Invalid(ONLY_ALONE.into()));
        }
        self.changed(self.raft.add_learner(node.0, EmptyNode {}, false)).await
    }

    /// Makes exactly these nodes the voters; a voter that is none of them leaves the group.
    pub(crate) async fn set_voters(&self, voters: &BTreeSet<NodeId>) -> Result<(), Failure> {
        let voters: BTreeSet<u64> = voters.iter().map(|node| node.0).collect();
        self.change(ChangeMembers::ReplaceAllVoters(voters)).await
    }

    /// Makes a learner leave the group.
    pub(crate) async fn remove_learner(&self, node: NodeId) -> Result<(), Failure> {
        self.change(ChangeMembers::RemoveNodes(BTreeSet::from([node.0]))).await
    }

    /// Asks another voter to lead.
    pub(crate) async fn transfer(&self, to: NodeId) -> Result<(), Failure> {
        self.raft.trigger().transfer_leader(to.0).await.map_err(|error| self.stopped(&error))
    }
}
