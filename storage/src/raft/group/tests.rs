//! The responses and messages of one replica to others, which the tests play.

#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod confirmed;
mod snapshots;

use std::path::Path;

use futures_util::future::{self, BoxFuture};
use openraft::raft::VoteRequest;

use super::*;
use crate::{
    data_directory::DataDirectory,
    kv::KeyRange,
    log_id::LogId,
    network::{CallError, MockTransport, NoTransport},
    node::{Node, NodeIdentity, Opened},
    raft::{
        membership::encode_membership,
        message::{RaftReply, RaftRequest, SnapshotMeta},
        types::{RaftLeaderId, RaftMembership, RaftVote, to_raft_log_id},
    },
    range::{RangeDescriptor, Space},
    state::{self, Phase},
    testing::SimulatedDisk,
};

/// The response of a mocked replica, or the reason for which there is none.
type ReplyFuture = BoxFuture<'static, Result<RaftReply, CallError>>;

/// Returns a transport to replicas that a test plays.
fn mock_transport(
    respond: impl Fn(NodeId, RaftRequest) -> ReplyFuture + Send + Sync + 'static,
) -> Arc<dyn Transport> {
    Arc::new(MockTransport(move |to, _, request, timeout| {
        let (_, request) = RaftRequest::decode(request).unwrap();
        let result = Runtime::timeout(timeout, respond(to, request));
        Box::pin(async move {
            let result = result.await.unwrap_or_else(|_| Err(lost(to)));
            result.map(|reply| reply.encode())
        }) as BoxFuture<'static, _>
    }))
}

fn lost(to: NodeId) -> CallError {
    CallError::TimedOut { address: to.to_string(), timeout: Duration::ZERO, maybe_sent: true }
}

fn descriptor() -> RangeDescriptor {
    RangeDescriptor { id: RangeId(7), space: Space::User, keys: KeyRange::all(), version: 3 }
}

/// Starts node 4, with nothing but a replica of range 7.
async fn start(
    made: state::Group,
    raft: RaftConfig,
    transport: Arc<dyn Transport>,
) -> (Arc<Node>, Arc<Group>) {
    let disk = SimulatedDisk::new();
    let directory = DataDirectory::open(Path::new("/data"), &disk).unwrap();
    let config = Config { cache_bytes: 1 << 20, disk: Arc::new(disk), raft, ..Config::default() };
    let who = NodeIdentity { node: NodeId(4), cluster: 9, incarnation: 1 };
    let opened = Opened::open(directory, config, who, false).unwrap();
    let node = Node::start(opened, transport).await.unwrap();
    node.shared.applier.run(move |store| store.create_group(&made)).await.unwrap();
    node.start_group(RangeId(7)).await.unwrap();
    let group = node.group(RangeId(7)).unwrap();
    (node, group)
}

/// RAFT-2: a replica that was made under entry 9 gives no candidate its vote, and takes no older snapshot.
#[tokio::test]
async fn an_empty_replica_does_not_vote_and_takes_no_snapshot_from_before_it_was_made() {
    let descriptor = descriptor();
    let made = state::Group::empty(&descriptor, 9);
    let (node, group) = start(made, RaftConfig::default(), Arc::new(NoTransport)).await;

    let vote = RaftVote { leader_id: RaftLeaderId { term: 5, voted_for: 2 }, committed: false };
    let last = Some(to_raft_log_id(LogId { term: 4, index: 100 }));
    for request in [RaftRequest::Vote, RaftRequest::PreVote] {
        let reply = group.receive(request(VoteRequest::new(vote, last))).await;
        assert!(matches!(&reply, RaftReply::Refused(reason) if reason.contains("vote")), "{reply:?}");
    }
    let members = RaftMembership::new_with_defaults(vec![[2].into()], [4]);
    let begin = async |index| {
        let meta = SnapshotMeta {
            merging: Default::default(),
            applied: LogId { term: 4, index },
            membership_id: None,
            membership: encode_membership(&members),
        };
        group.receive(RaftRequest::SnapshotBegin { transfer: 1, descriptor: descriptor.clone(), meta }).await
    };
    let reply = begin(8).await;
    assert!(matches!(&reply, RaftReply::Refused(reason) if reason.contains("older")), "{reply:?}");
    assert!(matches!(begin(9).await, RaftReply::More));
    node.stop().await.unwrap();
}

#[tokio::test]
async fn a_request_that_a_stopped_raft_never_replies_to_fails() {
    let made = state::Group::empty(&descriptor(), 9);
    let (node, group) = start(made, RaftConfig::default(), Arc::new(NoTransport)).await;
    group.raft.shutdown().await.unwrap();
    let lost = group.wait_for_reply(future::pending::<Result<(), Fatal<TypeConfig>>>());
    assert_eq!(Runtime::timeout(genomdb_test_support::PATIENCE, lost).await.ok(), Some(Err(Fatal::Stopped)));
    node.stop().await.unwrap();
}
