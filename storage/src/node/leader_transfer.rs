//! Handing the lead of ranges over to nodes that can be elected.

use std::{cmp::Reverse, collections::BTreeSet, time::Duration};

use openraft::AsyncRuntime as _;

use super::Node;
use crate::{
    placement::quorum,
    raft::group::{Lead, Members},
    range::NodeId,
    runtime::Runtime,
};

/// Election timeouts after which a voter that has not responded is taken to be down.
const SILENT_TIMEOUTS_MAX: u32 = 2;

impl Node {
    /// Hands over the ranges that this node leads, as far as other nodes can lead them. Of those that sleep, it wakes
    /// some; the others elect a leader when they are needed.
    pub(crate) async fn hand_over(&self) {
        self.wake_all(self.sleepers(|sleeper| sleeper.lead.is_some())).await;
        self.hand_over_awake().await;
    }

    pub(super) async fn hand_over_awake(&self) {
        /// The time that one range may take.
        const TIMEOUT: Duration = Duration::from_secs(2);
        const LOOK_EVERY: Duration = Duration::from_millis(10);
        let silent_max = self.shared.config.raft.election_timeout * SILENT_TIMEOUTS_MAX;
        for group in self.groups() {
            let Some(lead) = group.lead() else { continue };
            // A vote counts only once it is durable, which needs space.
            let own_vote = self.shared.log.full().is_none().then_some(self.id());
            let Some(to) = successor(&lead, &group.members(), own_vote, silent_max) else { continue };
            group.note_use();
            if group.transfer(to).await.is_err() {
                continue;
            }
            let mut waited = Duration::ZERO;
            while group.leads() && waited < TIMEOUT {
                Runtime::sleep(LOOK_EVERY).await;
                waited += LOOK_EVERY;
            }
        }
    }
}

/// Returns the voter to lead next: the furthest ahead of those that respond. `None` if these, and the leader
/// if it can vote, are too few to elect it: a leader that hands over serves nothing any more, not even reads.
fn successor(
    lead: &Lead,
    members: &Members,
    own_vote: Option<NodeId>,
    silent_max: Duration,
) -> Option<NodeId> {
    let heard = lead.followers.iter().filter(|(_, progress)| progress.is_heard(silent_max));
    let electors: BTreeSet<NodeId> = heard.clone().map(|(node, _)| *node).chain(own_vote).collect();
    let elect = |voters: &BTreeSet<NodeId>| {
        voters.is_empty() || voters.intersection(&electors).count() >= quorum(voters.len())
    };
    if !elect(&members.voters) || !elect(&members.outgoing) {
        return None;
    }
    let voters = heard.filter(|(node, _)| members.voters.contains(node));
    voters.max_by_key(|(node, progress)| (progress.matched, Reverse(*node))).map(|(node, _)| *node)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::group::Progress;

    /// Node 3 leads voters 1 to `voters`. A follower is its number, the last entry that it has of the
    /// leader's log, and the seconds of its silence.
    fn check(voters: u64, followers: &[(u64, u64, Option<u64>)], can_vote: bool, expected: Option<u64>) {
        let progress =
            |matched, silent: Option<u64>| Progress { matched, silent: silent.map(Duration::from_secs) };
        let follower = |(node, matched, silent): &(u64, _, _)| (NodeId(*node), progress(*matched, *silent));
        let followers = followers.iter().map(follower).collect();
        let lead = Lead { term: 2, established: true, last_index: 9, followers };
        let members = Members { voters: (1..=voters).map(NodeId).collect(), ..Members::default() };
        let to = successor(&lead, &members, can_vote.then_some(NodeId(3)), Duration::from_secs(3));
        assert_eq!(to, expected.map(NodeId), "{lead:?}, can vote: {can_vote}");
    }

    #[test]
    fn the_lead_goes_only_to_a_node_that_can_be_elected() {
        check(3, &[(1, 7, Some(0)), (2, 9, Some(0))], true, Some(2));
        check(3, &[(1, 9, Some(0)), (2, 9, Some(0))], false, Some(1));
        // A node that is down may be the furthest ahead.
        check(3, &[(1, 9, Some(60)), (2, 7, Some(0))], true, Some(2));
        check(3, &[(1, 9, None), (2, 7, Some(0))], true, Some(2));
        // The successor would need the vote of the leader, which waits for space.
        check(3, &[(1, 9, Some(60)), (2, 9, Some(0))], false, None);
        check(5, &[(1, 9, Some(0)), (2, 9, Some(0)), (4, 9, Some(60)), (5, 9, None)], false, None);
        check(5, &[(1, 9, Some(0)), (2, 9, Some(0)), (4, 8, Some(0)), (5, 9, None)], false, Some(1));
        // A learner cannot lead.
        check(3, &[(1, 7, Some(0)), (2, 7, Some(60)), (4, 9, Some(0))], true, Some(1));
        check(3, &[], true, None);
    }
}
