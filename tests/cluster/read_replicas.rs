//! One voter with a read replica.

use genomdb_test_support::eventually;
use rustix::process::Signal;
use serde_json::json;

use crate::cluster::{
    database::Database,
    process::{Cluster, Node, genomdb, succeed, succeed_in_time},
};

fn start() -> (Cluster, Node) {
    let cluster = Cluster::start(tempfile::tempdir().unwrap(), 1);
    Database::at(&cluster.addresses()).fill();
    let reader = Node::start(
        &cluster.folder.path().join("reader"),
        &["--read-replica", "--join", &cluster.addresses()],
    );
    eventually("the replica is ready", || reader.request("GET /readyz", "").0 == 200);
    (cluster, reader)
}

#[test]
fn a_read_replica_follows_serves_and_holds_up_no_write() {
    let (mut cluster, reader) = start();
    let (voter, connect) = (&cluster.nodes[0], format!("--connect={}", cluster.addresses()));
    let is_behind = || !succeed(&["cluster", "status", &connect]).contains("ranges, 0 log entries behind");
    reader.signal(Signal::STOP);
    assert_eq!(voter.request("PUT /v1/kv/missed", "later").0, 204);
    succeed_in_time(&["cluster", "split", "2", &connect]);
    eventually("the lag is reported", is_behind);
    reader.signal(Signal::CONT);

    // The role needs no flag after a restart.
    let reader = reader.restart(&[]);
    assert_eq!(reader.request("PUT /v1/kv/forwarded", "yes").0, 204);
    assert_eq!(voter.request("GET /v1/kv/forwarded", "").1, "yes");
    let query =
        |node: &Node| node.request("POST /v1/query?format=csv", "SELECT count(*), sum(pos) FROM reads");
    assert_eq!(query(&reader), (200, query(voter).1));
    cluster.wait_until_settled();
    eventually("the replica catches up", || !is_behind());
    for range in cluster.ask(&["ranges"])["ranges"].as_array().unwrap() {
        assert_eq!([&range["voters"], &range["learners"]], [&json!([1]), &json!([2])]);
    }
    assert_eq!(cluster.ask(&["check", "--all"])["ranges"][2]["replicas"][1]["node"], 2);

    let stale = "GET /v1/kv/missed?stale_ms=3600000";
    assert_eq!(reader.request(stale, ""), (200, "later".to_owned()));
    cluster.nodes.clear();
    assert_eq!(reader.request(stale, ""), (200, "later".to_owned()));
}

#[test]
fn a_promoted_read_replica_takes_over() {
    let (mut cluster, reader) = start();
    let contents = Database::at(&cluster.addresses()).contents();
    let (code, _, refusal) = genomdb(&["cluster", "drain", "1", "--connect", &reader.address]);
    assert_eq!(code, 1, "the last voter is drained: {refusal}");
    Database::at(&reader.address).fails(&["cluster", "promote", "1"], "no read replica");
    cluster.ask(&["promote", "2"]);
    cluster.ask(&["drain", "1", "--wait", "300"]);
    cluster.nodes.clear();
    assert_eq!(reader.request("PUT /v1/kv/alone", "yes").0, 204);
    assert!(Database::at(&reader.address).contents() == contents);
}

#[test]
fn a_restored_voter_serves_nothing_until_it_has_met_its_read_replica() {
    let (mut cluster, reader) = start();
    let (voter, reader_directory) = (cluster.nodes.remove(0), reader.folder.clone());
    let voter_directory = voter.folder.clone();
    voter.request("PUT /v1/kv/kept", "yes");
    assert_eq!([reader.stop(), voter.stop()], [0, 0]);
    for directory in [&voter_directory, &reader_directory] {
        std::fs::remove_file(directory.join("PEERS")).unwrap();
    }
    let voter = Node::start(&voter_directory, &[]);
    let (status, refusal) = voter.request("GET /v1/kv/kept", "");
    assert!(status == 503 && refusal.contains("was restored"), "{status} {refusal}");
    let reader = Node::start(&reader_directory, &["--join", &voter.address]);
    eventually("the nodes serve", || reader.request("GET /v1/kv/kept", "").1 == "yes");
}
