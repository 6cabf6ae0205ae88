//! The confirmations that a leader sends of its lead.

use std::sync::atomic::{AtomicBool, Ordering};

use openraft::raft::{AppendEntriesResponse, VoteResponse};

use super::*;

/// Starts node 4, which asks to lead five voters.
async fn candidate(
    voters: impl Fn(NodeId, RaftRequest) -> ReplyFuture + Send + Sync + 'static,
) -> (Arc<Node>, Arc<Group>) {
    let members = RaftMembership::new_with_defaults(vec![[1, 2, 3, 4, 5].into()], []);
    let membership = state::Membership { id: LogId::BIRTH, bytes: encode_membership(&members) };
    let (descriptor, applied) = (descriptor(), LogId::BIRTH);
    let born =
        state::Group { descriptor, applied, membership, phase: Phase::Live, merging: Default::default() };
    let raft = RaftConfig {
        heartbeat_interval: Duration::from_millis(10),
        election_timeout: Duration::from_millis(50),
        ..RaftConfig::default()
    };
    let (node, group) = start(born, raft, mock_transport(voters)).await;
    group.elect(false).await;
    (node, group)
}

/// A caller that hears that the old leader leads would call it for ever.
#[tokio::test]
async fn a_leader_that_was_taken_out_does_not_name_itself() {
    let voters = |_, request| -> ReplyFuture {
        let reply = match request {
            RaftRequest::Vote(request) => {
                RaftReply::Vote(VoteResponse::new(request.vote, request.last_log_id, true))
            }
            _ => RaftReply::Append(AppendEntriesResponse::Success),
        };
        Box::pin(future::ready(Ok(reply)))
    };
    let (node, group) = candidate(voters).await;
    assert!(group.wait_leads(genomdb_test_support::PATIENCE).await);
    assert_eq!(group.leader(), Some(NodeId(4)));
    group.set_voters(&[1, 2, 3].map(NodeId).into()).await.unwrap();
    let left = group.raft.wait(Some(genomdb_test_support::PATIENCE));
    left.state(ServerState::Learner, "it was taken out").await.unwrap();
    assert_eq!(group.leader(), None);
    let refused = group.read_index().await;
    assert!(matches!(refused, Err(Failure::NotLeader { leader: None, .. })), "{refused:?}");
    node.stop().await.unwrap();
}

/// Otherwise the follower that the leader still reaches would take its own state for new, however old it is.
#[tokio::test]
async fn a_leader_that_is_cut_off_from_the_quorum_does_not_confirm_its_leadership() {
    // Voters that agree to everything, until all but node 1 are unreachable.
    let is_cut_off = Arc::new(AtomicBool::new(false));
    let (sender, mut heard) = mpsc::unbounded_channel();
    let is_unreachable = Arc::clone(&is_cut_off);
    let voters = move |to, request| -> ReplyFuture {
        if is_unreachable.load(Ordering::Relaxed) && to != NodeId(1) {
            return Box::pin(future::ready(Err(lost(to))));
        }
        let reply = match request {
            RaftRequest::Vote(request) => {
                RaftReply::Vote(VoteResponse::new(request.vote, request.last_log_id, true))
            }
            RaftRequest::Append { confirmed, .. } => {
                if to == NodeId(1) {
                    // The test may be over.
                    let _gone = sender.send(confirmed);
                }
                RaftReply::Append(AppendEntriesResponse::Success)
            }
            other => RaftReply::Refused(format!("{other:?} was not expected")),
        };
        Box::pin(future::ready(Ok(reply)))
    };
    let (node, _) = candidate(voters).await;
    while heard.recv().await.unwrap().is_none() {}

    is_cut_off.store(true, Ordering::Relaxed);
    let clock = Arc::clone(&node.shared.config.clock);
    let cut_off = clock.wall();
    while clock.wall().0 < cut_off.0 + 100 {
        let confirmed = heard.recv().await.unwrap().unwrap();
        assert!(confirmed.at <= cut_off, "{confirmed:?} after {cut_off:?}");
    }
    node.stop().await.unwrap();
}
