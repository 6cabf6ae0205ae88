//! What operators and their clients are told after an accident, and a node without a directory.

use std::{
    fs::{self, File},
    net::TcpStream,
    process::Command,
};

use genomdb_test_support::{eventually, has_program};

use crate::cluster::{
    database::{Database, text},
    process::{Cluster, Node, command, genomdb, parts},
};

/// Returns the position of a new watch.
pub(super) fn position(node: &Node) -> String {
    let (_, line) = node.request("GET /v1/kv/watch?timeout_ms=0", "");
    let event: serde_json::Value = serde_json::from_str(&line).unwrap();
    event.get("position").unwrap().as_str().unwrap().to_owned()
}

pub(super) fn resume(node: &Node, position: &str) -> (u16, String) {
    node.request(&format!("GET /v1/kv/watch?timeout_ms=0&position={position}"), "")
}

fn put(node: &Node, count: usize, value: &str) {
    (0..count).for_each(|number| assert_eq!(node.request(&format!("PUT /v1/kv/{number}"), value).0, 204));
}

#[test]
fn a_watch_position_of_another_history_is_gone() {
    let directory = tempfile::tempdir().unwrap();
    let [data, snapshot, other] = ["data", "snapshot", "other"].map(|name| directory.path().join(name));
    let other = Node::start(&other, &[]);
    assert_eq!(Node::start(&data, &[]).stop(), 0);
    assert!(Command::new("cp").arg("-R").args([&data, &snapshot]).status().unwrap().success());
    let node = Node::start(&data, &[]);
    put(&node, 5, "lost");
    let position = position(&node);
    put(&node, 1, "seen");
    assert!(resume(&node, &position).1.contains("seen"));
    let url = format!("http://{}/v1/kv/watch?prefix=&timeout_ms=0", node.http.as_ref().unwrap());
    let browser = Command::new("curl")
        .args(["--noproxy", "*", "-H", &format!("Last-Event-ID: {position}"), &url])
        .output();
    assert!(!has_program("curl") || parts(browser.unwrap()).1.contains("seen"));
    drop(node);
    for node in [Node::start(&snapshot, &[]), other] {
        put(&node, 30, "skipped");
        assert_eq!(resume(&node, &position).0, 410);
    }
}

#[test]
fn a_used_directory_says_that_it_did_not_join() {
    let cluster = Cluster::start(tempfile::tempdir().unwrap(), 1);
    let [data, log] = ["used", "log"].map(|name| cluster.folder.path().join(name));
    assert_eq!(Node::start(&data, &[]).stop(), 0);
    let logged = |command: &mut Command| _ = command.stderr(File::create(&log).unwrap());
    let _node = Node::start_with(&data, &["--join", &cluster.addresses()], logged);
    eventually("the way out is logged", || {
        fs::read_to_string(&log).unwrap().contains("with an empty directory")
    });
}

#[test]
fn a_removal_that_costs_a_majority_is_warned_of() {
    let mut cluster = Cluster::start(tempfile::tempdir().unwrap(), 1);
    cluster.nodes.push(Node::start(&cluster.folder.path().join("2"), &["--join", &cluster.addresses()]));
    let (_, _, warning) = genomdb(&["cluster", "remove", "1", "--force", "--connect", &cluster.addresses()]);
    assert!(warning.contains("warning: without node 1, range"), "{warning}");
}

#[test]
fn idle_connections_leave_files_for_the_store() {
    let directory = tempfile::tempdir().unwrap();
    let [data, config] = ["data", "small.yaml"].map(|name| directory.path().join(name));
    fs::write(&config, "storage: {segment_bytes: 262144}").unwrap();
    let node = Node::start_with(&data, &["--config", text(&config)], |serve| {
        let mut limited = Command::new("sh");
        limited
            .args(["-c", "ulimit -n 256 && exec \"$0\" \"$@\""])
            .arg(serve.get_program())
            .args(serve.get_args());
        limited.stdout(std::process::Stdio::piped());
        *serve = limited;
    });
    let _idle = Vec::from_iter((0..245).map(|_| TcpStream::connect(node.http.as_ref().unwrap()).unwrap()));
    let database = Database::at(&node.address);
    database.fill();
    assert_ne!(database.rows("SELECT count(*) FROM reads"), "0");
}

#[test]
fn a_node_in_memory_leaves_no_file_and_stays_alone() {
    let (directory, elsewhere) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let inside = |command: &mut Command| _ = command.current_dir(&directory).env("TMPDIR", directory.path());
    let node = Node::start_with(":memory:".as_ref(), &["--config", "/dev/null"], inside);
    let (database, backups) = (Database::at(&node.address), elsewhere.path().join("backups"));
    database.fill();
    database.sql("VACUUM");
    let files = Command::new("find").arg(directory.path()).args(["-type", "f", "-size", "+0"]).output();
    assert_eq!(parts(files.unwrap()).1, "");

    let durable = Node::start(&elsewhere.path().join("durable"), &[]);
    for (verb, node) in [("backup", &node), ("restore", &durable)] {
        assert_eq!(genomdb(&[verb, text(&backups), "--connect", &node.address]).0, 0);
    }
    assert!(Database::at(&durable.address).contents() == database.contents());
    for (data, joined) in [("joining", &node), (":memory:", &durable)] {
        let mut serve =
            command(&["serve", "--data", data, "--listen=127.0.0.1:0", "--join", &joined.address]);
        let (code, _, refusal) = parts(serve.current_dir(&elsewhere).output().unwrap());
        assert!(code == 3 && refusal.contains("in memory"), "{refusal}");
    }
    assert_eq!(node.stop(), 0);
    assert_eq!(fs::read_dir(&directory).unwrap().count(), 0);
}
