//! A full disk in a cluster: refused by name, and over when there is space.

use genomdb_test_support::Wait;

use super::*;
use crate::rpc::Failure;

fn put(storage: &Storage, number: u32) -> Result<(), StorageError> {
    let mut batch = WriteBatch::new();
    batch.put(key(number), value(number));
    storage.write_blocking(batch)
}

fn fill_up(cluster: &Cluster, number: usize) {
    let disk = &cluster.disks[number - 1];
    disk.set_capacity(disk.used_bytes(), true);
}

fn make_space(cluster: &Cluster, number: usize) {
    cluster.disks[number - 1].set_capacity(1 << 40, true);
}

#[test]
fn a_follower_with_a_full_disk_makes_up_for_it_when_there_is_space() {
    let cluster = Cluster::on_simulated_disks();
    let leader = leader(&cluster);
    let storage = cluster.node(leader).storage();
    fill(&storage, 0..20);
    let follower = leader % 3 + 1;
    fill_up(&cluster, follower);
    fill(&storage, 20..150);
    // A client that takes the follower for the leader is sent on.
    let (node, runtime) = (cluster.running(follower), cluster.node(follower).current.threads.handle());
    wait_for("a redirect", || {
        let refused = runtime.block_on(node.propose(RangeId::FIRST_USER, vec![0; 1 << 20].into()));
        matches!(refused, Err(Failure::NotLeader { leader: Some(_), .. })).then_some(())
    });
    make_space(&cluster, follower);
    cluster.wait_healthy();
    read_all(&cluster.node(follower).storage(), 150).unwrap();
    assert!(cluster.node(follower).damage().is_none());
}

/// Writes until the write is accepted; returns whether the node that is `full` refused it meanwhile.
fn is_refused_at_first(storage: &Storage, full: usize) -> bool {
    let (wait, mut is_refused) = (Wait::new(), false);
    while let Err(error) = put(storage, 20) {
        match error {
            StorageError::NodeFull { node, .. } => {
                assert_eq!(node, NodeId(full as u64));
                is_refused = true;
                read_all(storage, 20).unwrap();
            }
            // Another node is about to lead.
            StorageError::Unavailable { .. } => {}
            other => panic!("{other}"),
        }
        wait.pause("still refused");
    }
    is_refused
}

#[test]
fn a_leader_with_a_full_disk_refuses_writes_and_lets_another_lead() {
    let cluster = Cluster::on_simulated_disks();
    let storage = Storage::connect(&[cluster.node(1).address().to_string()], Config::default()).unwrap();
    fill(&storage, 0..20);
    let full = wait_for("a refused write", || {
        let leader = leader(&cluster);
        fill_up(&cluster, leader);
        if is_refused_at_first(&storage, leader) {
            return Some(leader);
        }
        // Another node led before the write arrived.
        make_space(&cluster, leader);
        cluster.wait_healthy();
        storage.block_on(storage.delete(key(20))).unwrap();
        None
    });
    fill(&storage, 21..50);
    make_space(&cluster, full);
    cluster.wait_healthy();
    read_all(&cluster.node(full).storage(), 50).unwrap();
}

#[test]
fn a_leader_with_space_for_small_writes_only_lets_another_lead() {
    let cluster = Cluster::on_simulated_disks();
    let storage = Storage::connect(&[cluster.node(1).address().to_string()], Config::default()).unwrap();
    let disk = &cluster.disks[leader(&cluster) - 1];
    disk.set_capacity(disk.used_bytes() + (1 << 20), true);
    let value = bytes::Bytes::from(vec![7; 2 << 20]);
    wait_for("another leader", || storage.block_on(storage.put("large", value.clone())).ok());
    assert_eq!(storage.block_on(storage.get("large")).unwrap(), Some(value));
}
