//! Comparing replicas, and transactions whose sender is gone.

use bytes::Bytes;
use genomdb_test_support::Wait;

use super::*;
use crate::{
    Space, Timestamp, Transaction, TransactionId,
    action::{Action, Proposal, Response},
    block_on::block_on,
    kv::End,
    runtime::InRuntime,
};

/// Locks a key, as the first step of a transaction that is never finished.
fn lock(node: &ClusterNode, id: u128, key: &'static str, deadline: Timestamp) {
    let running = node.current.running().unwrap();
    let mut part = Transaction::default();
    part.batch.put(key, "locked");
    let primary = Bytes::from_static(key.as_bytes());
    let action = Action::Prepare { id: TransactionId(id), primary, deadline, part };
    let proposal = Proposal { version: 1, session: None, now: Timestamp(1), action };
    let propose = running.node.propose(RangeId(2), proposal.encode());
    let (_, response) = block_on(InRuntime::new(node.current.threads.handle(), propose)).unwrap();
    assert!(matches!(response, Response::Done(_)), "{response:?}");
}

fn locks(node: &ClusterNode, now: Timestamp) -> usize {
    let running = node.current.running().unwrap();
    let view = running.node.store().view().unwrap();
    let range = view.group(RangeId(2)).unwrap().unwrap().descriptor;
    assert_eq!(range.space, Space::User);
    view.overdue_locks(crate::range::Space::User, &range.keys, now, 10).unwrap().len()
}

#[test]
fn replicas_with_everything_are_equal_and_what_is_left_is_settled() {
    let cluster = Cluster::start();
    let leader = cluster.node(leader(&cluster));
    let storage = leader.storage();
    let mut batch = WriteBatch::new();
    batch.put_until("until", "gone some time", Timestamp(u64::MAX));
    batch.push("deque", End::Back, "1").push("deque", End::Front, "0").add("count", 7);
    storage.write_blocking(batch).unwrap();
    lock(leader, 1, "kept", Timestamp(u64::MAX));
    let soon = leader.config.clock.wall().0 + 1500;
    lock(leader, 2, "left", Timestamp(soon));
    let wait = Wait::new();
    while locks(leader, Timestamp(u64::MAX)) > 1 {
        wait.pause("the lock stays");
    }
    cluster.wait_healthy();
    assert_eq!(storage.batch_get_blocking(&["left".into()]).unwrap(), [None]);
    let replicas = cluster.admin().check(RangeId(2)).unwrap();
    assert_eq!(replicas.len(), 3, "{replicas:?}");
    assert!((1..=3).all(|number| locks(cluster.node(number), Timestamp(u64::MAX)) == 1));
}

#[test]
fn a_write_that_meets_a_closed_log_does_not_make_the_stop_fail() {
    let directory = tempfile::tempdir().unwrap();
    let node = ClusterNode::start(NodeConfig::new(directory.path())).unwrap();
    let running = Arc::clone(&node.current.running().unwrap().node);
    node.stop().unwrap();
    assert!(running.shared.health.stopped(&running.shared.log).is_some());
    assert!(running.shared.health.poisoned().is_none());
}

#[test]
fn a_replica_that_differs_is_detected_and_unhealthy_until_it_is_rebuilt() {
    let mut cluster = Cluster::start();
    // Only node 3 applies a write for another version of the range.
    cluster.running(3).store().check_no_versions();
    let mut write = Transaction::default();
    write.batch.put("stray", "value");
    let proposal =
        Proposal { version: 99, session: None, now: Timestamp(1), action: Action::Transact(write) };
    wait_for("the write", || {
        let current = &cluster.node(leader(&cluster)).current;
        let node = Arc::clone(&current.running()?.node);
        let propose = async { node.use_group(RangeId(2)).await?.propose(proposal.encode()).await };
        current.threads.handle().block_on(propose).ok()
    });
    for node in cluster.nodes.iter().flatten() {
        let running = node.current.running().unwrap();
        let (own, client) = (Arc::downgrade(&running.node), Arc::downgrade(&running.client));
        node.current.threads.handle().spawn(crate::cluster::comparison::run(
            own,
            client,
            Duration::from_millis(100),
        ));
    }
    let admin = cluster.admin();
    let differing = || {
        let status = admin.status().ok().filter(|status| status.under_replicated == 2)?;
        let ranges = Vec::from_iter(status.nodes.iter().map(|node| node.differing_range()));
        (ranges == [None, None, Some("2")]).then_some(())
    };
    wait_for("the difference", differing);
    admin.check(RangeId(2)).unwrap();
    (1..=3).for_each(|number| cluster.restart(number, |_| ()));
    wait_for("the difference after a restart", differing);
    let listen = cluster.nodes[2].take().unwrap().address().to_string();
    let empty = NodeConfig { listen, node: Some(NodeId(3)), ..cluster.config(4) };
    cluster.nodes[2] = Some(ClusterNode::start(empty).unwrap());
    cluster.wait_healthy();
}
