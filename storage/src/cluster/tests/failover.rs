//! A cluster that loses its leader.

use super::*;

#[test]
fn two_nodes_go_on_without_the_leader_and_it_catches_up() {
    let mut cluster = Cluster::on_simulated_disks();
    fill(&cluster.node(1).storage(), 0..5);
    let lost = leader(&cluster);
    let survivor = cluster.node(lost % 3 + 1).storage();
    cluster.restart(lost, |_| {
        for number in 5..10 {
            wait_for("a write", || survivor.block_on(survivor.put(key(number), value(number))).ok());
        }
        wait_for("a read", || read_all(&survivor, 10).ok());
    });
    cluster.wait_healthy();
    read_all(&cluster.node(lost).storage(), 10).unwrap();
}
