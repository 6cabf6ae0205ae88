//! A cluster whose majority is lost for good, and settings that change while it runs.

use genomdb_test_support::Wait;

use crate::cluster::{
    database::{Database, text},
    process::{Cluster, Node, command, genomdb, parts, succeed, succeed_in_time},
};

#[test]
fn one_of_three_nodes_becomes_a_new_cluster_that_refuses_the_old_ones() {
    let mut cluster = Cluster::start(tempfile::tempdir().unwrap(), 3);
    let old = Database::at(&cluster.addresses());
    old.fill();
    let contents = old.contents();
    succeed_in_time(&["cluster", "check", "--all", "--connect", &cluster.addresses()]);
    let places: Vec<_> =
        cluster.nodes.iter().map(|node| (node.folder.clone(), node.address.clone())).collect();
    let [(lost, lost_at), _, (survivor, address)] = places.as_slice() else { panic!("three nodes") };
    let (code, _, err) = genomdb(&["cluster", "recover", text(survivor)]);
    assert!(code == 1 && err.contains("in use"), "{err}");
    cluster.nodes.clear();

    let report = succeed(&["cluster", "recover", text(survivor)]);
    assert!(
        report.contains("may be missing: the last writes")
            && report.contains("every source in the catalog is complete"),
        "{report}"
    );
    cluster.nodes.push(Node::start(survivor, &["--listen", address]));
    let new = Database::at(address);
    assert!(new.contents() == contents);

    // An old member returns, and knows the address of the new cluster.
    let returned = Node::start(lost, &["--listen", lost_at]);
    new.sql("CREATE TABLE later AS SELECT 1 AS x");
    for id in ["7", "8"] {
        cluster
            .nodes
            .push(Node::start(&cluster.folder.path().join(id), &["--node-id", id, "--join", address]));
    }
    cluster.wait_until_settled();
    assert!(cluster.node(1).is_null());
    assert_eq!(returned.stop(), 0);
    assert_eq!(new.rows("FROM later"), "1");
    assert!(new.contents() == contents);
}

#[test]
fn a_directory_that_a_recovery_emptied_founds_no_other_cluster() {
    let mut cluster = Cluster::start(tempfile::tempdir().unwrap(), 2);
    let directories = Vec::from_iter(cluster.nodes.drain(..).map(|node| text(&node.folder).to_owned()));
    let [first, second] = directories.as_slice() else { panic!("two nodes") };
    let notes = cluster.folder.path().join("notes");
    let run = |arguments: &[&str]| parts(command(arguments).env("XDG_STATE_HOME", &notes).output().unwrap());
    assert_eq!(run(&["cluster", "recover", first, second]).0, 0);
    // The address is taken, so that a node which is not refused ends, too.
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let (code, _, err) =
        run(&["serve", "--data", second, "--listen", &taken.local_addr().unwrap().to_string()]);
    assert!(code == 3 && err.contains("a recovered cluster") && err.contains("--join"), "{err}");
}

#[test]
fn a_wait_does_not_trust_the_last_report_of_a_stopped_node() {
    let mut cluster = Cluster::start(tempfile::tempdir().unwrap(), 3);
    cluster.nodes.pop();
    let (code, out, _) = genomdb(&["cluster", "status", "--wait", "8", "--connect", &cluster.addresses()]);
    assert_ne!(code, 0, "{out}");
}

#[test]
fn the_number_of_replicas_and_the_size_of_ranges_change_online() {
    let cluster = Cluster::start(tempfile::tempdir().unwrap(), 3);
    let database = Database::at(&cluster.addresses());
    database.fill();
    let contents = database.contents();
    database.fails(&["cluster", "settings", "--replicas", "2"], "replicas");
    let voters = || -> Vec<usize> {
        let ranges = cluster.ask(&["ranges"]);
        ranges["ranges"]
            .as_array()
            .unwrap()
            .iter()
            .map(|range| range["voters"].as_array().unwrap().len())
            .collect()
    };
    let before = voters().len();
    cluster.ask(&["settings", "--replicas", "1", "--range-size", "128KiB", "--moves-per-minute", "600"]);
    assert_eq!(cluster.ask(&["settings"])["range_bytes"], 128 << 10);
    let wait = Wait::new();
    while voters().len() == before || voters().iter().any(|count| *count != 1) {
        wait.pause(format_args!("{:?}", voters()));
    }
    assert!(database.contents() == contents);
}
