//! Ranges that sleep: what wakes them, and what does not.

use super::*;

const KEYS: u32 = 12;

fn wait_asleep(cluster: &Cluster, numbers: &[usize]) {
    let is_asleep = |number: &usize| cluster.running(*number).groups().len() == 1;
    wait_for("sleep", || numbers.iter().all(is_asleep).then_some(()));
}

fn wait_replicas(cluster: &Cluster, healthy: usize) {
    let admin = cluster.admin();
    let is_well = |range: &crate::placement::RangeStatus| range.available && range.healthy == healthy;
    wait_for("healthy replicas", || admin.status().ok()?.ranges.iter().all(is_well).then_some(()));
}

/// SLEEP-1.
#[test]
fn a_range_that_sleeps_is_healthy_and_wakes_without_a_write() {
    let cluster = Cluster::start();
    cluster.split([3, 6, 9]);
    fill(&cluster.node(1).storage(), 0..KEYS);
    wait_asleep(&cluster, &[1, 2, 3]);
    wait_replicas(&cluster, 3);
    assert_eq!(cluster.running(2).metrics().replicas, 5);
    let applied = || {
        let groups = cluster.running(1).store().groups().unwrap();
        groups.into_iter().skip(1).map(|group| group.applied).collect::<Vec<_>>()
    };
    let before = applied();
    read_all(&cluster.node(2).storage(), KEYS).unwrap();
    assert_eq!(applied(), before, "there was an election");
    fill(&cluster.node(3).storage(), KEYS..KEYS + 1);
    read_all(&cluster.node(1).storage(), KEYS + 1).unwrap();
}

#[test]
fn a_range_whose_log_is_empty_wakes_without_a_snapshot() {
    let cluster = Cluster::start();
    let storage = cluster.node(1).storage();
    fill(&storage, 0..KEYS);
    storage.block_on(storage.vacuum()).unwrap();
    wait_asleep(&cluster, &[1, 2, 3]);
    let incoming =
        |number| std::fs::metadata(cluster.path(number).join("incoming")).unwrap().modified().unwrap();
    let before = [1, 2, 3].map(incoming);
    read_all(&storage, KEYS).unwrap();
    fill(&storage, KEYS..KEYS + 1);
    cluster.wait_healthy();
    assert_eq!([1, 2, 3].map(incoming), before);
}

#[test]
fn the_driver_wakes_ranges_when_a_node_goes_and_comes_back() {
    let mut cluster = Cluster::start();
    cluster.split([3, 6, 9]);
    wait_asleep(&cluster, &[1, 2, 3]);
    let gone = leader(&cluster);
    let others: Vec<usize> = (1..=3).filter(|number| *number != gone).collect();
    let node = cluster.nodes[gone - 1].take().unwrap();
    let listen = node.address().to_string();
    drop(node);
    // Nobody uses the ranges that it led.
    wait_replicas(&cluster, 2);
    fill(&cluster.node(others[0]).storage(), 0..KEYS);
    wait_asleep(&cluster, &others);
    let config = NodeConfig { listen, join: Vec::new(), ..cluster.config(gone) };
    cluster.nodes[gone - 1] = Some(ClusterNode::start(config).unwrap());
    let keys = || cluster.running(gone).store().view().unwrap().keys(crate::Space::User).unwrap();
    wait_for("the missed writes", || (keys() == u64::from(KEYS)).then_some(()));
    wait_replicas(&cluster, 3);
}

#[test]
fn the_driver_wakes_followers_if_the_successor_of_their_leader_is_gone() {
    let cluster = Cluster::start();
    let storage = cluster.node(1).storage();
    fill(&storage, 0..KEYS);
    wait_asleep(&cluster, &[1, 2, 3]);
    let first = leader(&cluster);
    let runtime = |number| cluster.node(number).current.threads.handle();
    // As requests would, this keeps the leader awake.
    let group = runtime(first).block_on(cluster.running(first).use_group(RangeId::FIRST_USER)).unwrap();
    let term = group.term();
    runtime(first).block_on(group.transfer(NodeId(9))).unwrap();
    // The followers fall asleep before they stand for election.
    wait_for("silent followers", || {
        for number in (1..=3).filter(|number| *number != first) {
            if let Ok(follower) = cluster.running(number).group(RangeId::FIRST_USER) {
                runtime(number).block_on(cluster.running(number).put_to_sleep(follower));
            }
        }
        let mut followers = group.lead().into_iter().flat_map(|lead| lead.followers);
        followers.all(|(_, progress)| !progress.is_heard(Duration::from_secs(1))).then_some(())
    });
    wait_for("an election", || (group.term() > term).then_some(()));
    fill(&storage, KEYS..KEYS + 1);
    read_all(&storage, KEYS + 1).unwrap();
}

#[test]
fn values_expire_in_a_range_that_sleeps() {
    let cluster = Cluster::start();
    let (storage, node) = (cluster.node(1).storage(), cluster.running(1));
    let mut batch = WriteBatch::new();
    batch.put_until("brief", "value", crate::Timestamp(node.shared.config.clock.wall().0 + 12_000));
    storage.write_blocking(batch).unwrap();
    wait_asleep(&cluster, &[1, 2, 3]);
    wait_for("the removal", || {
        (node.store().view().unwrap().keys(crate::Space::User).unwrap() == 0).then_some(())
    });
}
