//! Snapshots that take long to install.

use openraft::{
    EmptyNode, RaftNetworkFactory as _,
    network::{RPCOption, v2::RaftNetworkV2 as _},
};

use super::*;
use crate::raft::{
    snapshot::{Outgoing, SnapshotData},
    types::{RaftSnapshot, RaftSnapshotMeta, RaftStoredMembership},
};

/// A snapshot of the range without a key, as of `applied`.
fn snapshot(applied: LogId) -> RaftSnapshot {
    let members = RaftMembership::new_with_defaults(vec![[2].into()], [4]);
    let membership = state::Membership { id: applied, bytes: encode_membership(&members) };
    let group = state::Group {
        descriptor: descriptor(),
        applied,
        membership,
        phase: Phase::Live,
        merging: Default::default(),
    };
    let (path, disk) = (Path::new("/leader/0.redb"), SimulatedDisk::new());
    Store::create(path, Arc::new(disk.clone()), &[group]).unwrap();
    let store = Store::open(path.into(), Arc::new(disk), 1 << 20).unwrap().unwrap();
    let (_, reader) = store.snapshot(RangeId(7)).unwrap();
    let id = Some(to_raft_log_id(applied));
    let last_membership = RaftStoredMembership::new(id, members);
    let reader = Box::new(Outgoing::new(reader));
    let snapshot = SnapshotData::Outgoing { descriptor: descriptor(), reader, transfer: 1 };
    RaftSnapshot { meta: RaftSnapshotMeta { last_log_id: id, last_membership }, snapshot }
}

#[tokio::test]
async fn a_snapshot_is_installed_once_however_long_that_takes() {
    /// Time that the leader waits for a response.
    const TIMEOUT: Duration = genomdb_test_support::PATIENCE;
    let raft = RaftConfig { snapshot_timeout: Duration::from_millis(100), ..RaftConfig::default() };
    let made = state::Group::empty(&descriptor(), 9);
    let (node, group) = start(made, raft, Arc::new(NoTransport)).await;

    // The leader's transport to the replica. The second poll whether the snapshot is installed gets lost.
    let (sender, mut requests) = mpsc::unbounded_channel();
    let (receiver, count) = (Arc::clone(&group), std::sync::atomic::AtomicU64::new(0));
    let way = move |to, request: RaftRequest| -> ReplyFuture {
        if matches!(request, RaftRequest::SnapshotEnd { .. }) {
            let number = count.fetch_add(1, std::sync::atomic::Ordering::Relaxed) + 1;
            sender.send(number).unwrap();
            if number == 2 {
                return Box::pin(future::ready(Err(lost(to))));
            }
        }
        let receiver = Arc::clone(&receiver);
        Box::pin(async move { Ok(receiver.receive(request).await) })
    };
    let receivers = Receivers::default();
    let mut network = Network {
        fence: Default::default(),
        range: RangeId(7),
        transport: mock_transport(way),
        confirmed: Arc::default(),
        receivers: receivers.clone(),
        append_timeout: TIMEOUT,
    };
    let mut connection = network.new_client(4, &EmptyNode {}).await;
    let vote = RaftVote { leader_id: RaftLeaderId { term: 5, voted_for: 2 }, committed: true };
    let applied = LogId { term: 4, index: 20 };

    // Nothing is installed as long as the writer of the state is held.
    let (release, held) = std::sync::mpsc::channel::<()>();
    let hold = node.shared.applier.run(move |_| {
        held.recv().unwrap();
        Ok(())
    });
    let snapshot = snapshot(applied);
    let send = async {
        let sent = connection.full_snapshot(vote, snapshot, future::pending(), RPCOption::new(TIMEOUT));
        sent.await.unwrap()
    };
    let meanwhile = async {
        while requests.recv().await.unwrap() < 3 {}
        // The replica responds to no heartbeats while it installs, and needs the log after the snapshot.
        assert!(receivers.is_heard(NodeId(4), TIMEOUT * 10));
        // Another leader would begin a new snapshot, and so would this one if it had given up.
        let meta = SnapshotMeta {
            merging: Default::default(),
            applied,
            membership_id: None,
            membership: Bytes::new(),
        };
        let begin = RaftRequest::SnapshotBegin { transfer: 2, descriptor: descriptor(), meta };
        let reply = group.receive(begin).await;
        release.send(()).unwrap();
        reply
    };
    let (held, sent, reply) = future::join3(hold, send, meanwhile).await;
    held.unwrap();
    assert_eq!(sent.vote, vote);
    assert!(matches!(&reply, RaftReply::Refused(reason) if reason.contains("installed")), "{reply:?}");
    let installed = node.store().group(RangeId(7)).unwrap().unwrap();
    assert_eq!((installed.applied, installed.phase), (applied, Phase::Live));
    node.stop().await.unwrap();
}
