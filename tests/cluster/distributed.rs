//! Queries on several nodes while nodes die, stall and move their ranges, and while clients leave.

#![expect(clippy::indexing_slicing, reason = "a test may panic")]

use std::{
    fmt::Write as _,
    io::{Read as _, Write as _},
    net::TcpStream,
};

use genomdb_test_support::{PATIENCE, Wait, eventually};
use rustix::process::Signal;
use serde_json::{Value, json};

use super::process::{Cluster, Node, succeed};

const READS: u64 = 80_000;
/// The work for each read, so that a query takes some seconds.
const REPEATS: u64 = if cfg!(debug_assertions) { 30 } else { 600 };

fn send(node: &Node, request: &str, body: &str) -> TcpStream {
    let mut stream = TcpStream::connect(node.http.as_ref().unwrap()).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    let head = format!("Host: test\r\nContent-Type: application/json\r\nContent-Length: {}", body.len());
    write!(stream, "{request} HTTP/1.0\r\n{head}\r\n\r\n{body}").unwrap();
    stream
}

fn begin(node: &Node, query: &str, mut settings: Value) -> TcpStream {
    settings.as_object_mut().unwrap().insert("query.distributed".to_owned(), json!("always"));
    send(node, "POST /v1/query", &json!({ "query": query, "settings": settings }).to_string())
}

fn text(mut stream: TcpStream) -> String {
    let mut text = String::new();
    stream.read_to_string(&mut text).unwrap();
    text
}

fn body(text: &str) -> Value {
    serde_json::from_str(text.split_once("\r\n\r\n").unwrap().1).unwrap_or_else(|_| panic!("{text:.500}"))
}

fn ask(node: &Node, query: &str) -> Value {
    body(&text(begin(node, query, json!({}))))
}

fn metric(node: &Node, name: &str) -> u64 {
    let page = text(send(node, "GET /metrics", ""));
    page.lines()
        .find_map(|line| line.strip_prefix(&format!("genomdb_queries_{name} "))?.parse().ok())
        .unwrap()
}

fn wait_until_idle(nodes: &[Node]) {
    let is_idle =
        |node| ["running", "working", "memory_bytes"].into_iter().all(|name| metric(node, name) == 0);
    eventually("a task or its memory is left", || nodes.iter().all(is_idle));
}

/// Waits until the tasks of a query hold memory on a node.
fn wait_until_busy(node: &Node) {
    let wait = Wait::brief();
    while metric(node, "working") == 0 || metric(node, "memory_bytes") == 0 {
        wait.pause("the node gets no task");
    }
}

/// Waits until all nodes get tasks again.
fn wait_for_team(cluster: &Cluster) {
    cluster.wait_until_settled();
    let plan = || ask(&cluster.nodes[0], "EXPLAIN SELECT sum(pos) FROM reads").to_string();
    eventually("a node stays out of the team", || plan().contains("on nodes 1, 2, 3\\n"));
}

fn start() -> Cluster {
    let (folder, mut sam) = (tempfile::tempdir().unwrap(), "@SQ\tSN:chr1\tLN:10000000\n".to_owned());
    for read in 1..=READS {
        writeln!(sam, "read{read}\t0\tchr1\t{}\t{}\t50M\t*\t0\t0\t*\t*", read * 10, read % 61).unwrap();
    }
    let (file, data) = (folder.path().join("reads.sam"), folder.path().join("node1"));
    std::fs::write(&file, sam).unwrap();
    succeed(&["load", file.to_str().unwrap(), "--data", data.to_str().unwrap()]);
    let cluster = Cluster::start(folder, 3);
    wait_for_team(&cluster);
    cluster
}

/// Returns a query that scans, and one that also shuffles every read; both count all reads.
fn slow_queries() -> [String; 2] {
    let hash = format!("md5(repeat(qname, {REPEATS}))");
    [
        format!("SELECT count(*) AS n FROM reads WHERE {hash} <> ''"),
        format!("SELECT count(*) AS n FROM (SELECT {hash}, max(pos) FROM reads GROUP BY 1)"),
    ]
}

#[track_caller]
fn assert_all_reads(query: TcpStream) {
    let answer = body(&text(query));
    assert_eq!(answer["rows"], json!([{ "n": READS }]), "{answer}");
}

#[test]
fn a_query_starts_again_or_fails_when_it_loses_a_node() {
    let mut cluster = start();
    let [scan, shuffle] = slow_queries();
    for (query, signal) in
        [(&scan, Signal::KILL), (&shuffle, Signal::STOP), (&shuffle, Signal::KILL), (&scan, Signal::STOP)]
    {
        let restarts = metric(&cluster.nodes[0], "restarted_total");
        let running = begin(&cluster.nodes[0], query, json!({}));
        wait_until_busy(&cluster.nodes[2]);
        cluster.nodes[2].signal(signal);
        assert_all_reads(running);
        assert_eq!(metric(&cluster.nodes[0], "restarted_total"), restarts + 1);
        if signal == Signal::STOP {
            cluster.nodes[2].signal(Signal::CONT);
        } else {
            let dead = cluster.nodes.pop().unwrap();
            let (folder, address) = (dead.folder.clone(), dead.address.clone());
            drop(dead);
            cluster.nodes.push(Node::start(&folder, &["--listen", &address]));
        }
        wait_until_idle(&cluster.nodes);
        wait_for_team(&cluster);
    }

    // The result is larger than all buffers on its way.
    let mut running =
        begin(&cluster.nodes[0], "SELECT repeat(qname, 160) FROM reads WHERE mapq > 0", json!({}));
    running.read_exact(&mut [0; 4096]).unwrap();
    drop(cluster.nodes.pop());
    running.read_to_end(&mut Vec::new()).expect_err("the connection is aborted");
    eventually("the log names the node", || {
        let log = ask(&cluster.nodes[0], "SELECT * FROM system.query_log WHERE text LIKE 'SELECT repeat%'");
        log["rows"].to_string().contains("node 3 was lost")
    });
    wait_until_idle(&cluster.nodes);
}

#[test]
fn limits_errors_and_cancellation_reach_every_node() {
    let cluster = start();
    let ([first, second, third], [scan, shuffle]) = (&cluster.nodes[..], slow_queries()) else {
        panic!("three nodes")
    };

    let left = begin(first, &shuffle, json!({}));
    wait_until_busy(third);
    drop(left);
    wait_until_idle(&cluster.nodes);

    let killed = begin(first, &scan, json!({}));
    wait_until_busy(third);
    let listed = &ask(second, "SHOW QUERIES")["rows"][0];
    assert_eq!((&listed["text"], &listed["node"]), (&json!(scan), &json!(1)), "{listed}");
    ask(third, &format!("KILL QUERY '{}'", listed["id"].as_str().unwrap()));
    assert_eq!(body(&text(killed))["code"], "cancelled");

    let hog = "SELECT max(length(array_to_string(a, ''))) FROM (SELECT array_agg(repeat(qname, 100)) AS a FROM reads)";
    for (query, settings, code) in [
        (scan.as_str(), json!({ "query.timeout": "100ms" }), "timeout"),
        (&scan, json!({ "query.max_bytes_scanned": 1000 }), "resources"),
        (hog, json!({ "query.max_memory": "16MiB" }), "resources"),
        ("SELECT sum(100 / (mapq - 7)) FROM reads", json!({}), "failed"),
    ] {
        let answer = body(&text(begin(first, query, settings)));
        assert_eq!(answer["code"], code, "{query}: {answer}");
    }
    let analysis = ask(first, "EXPLAIN ANALYZE SELECT mapq, count(*) FROM reads GROUP BY 1").to_string();
    assert!(analysis.contains("NetworkShuffleExec") && analysis.contains("output_rows"), "{analysis}");
    let with_parameter = json!({ "query": "SELECT count(*) AS n FROM reads WHERE mapq >= $1", "params": [0], "settings": { "query.distributed": "always" } });
    let started = metric(first, "distributed_total");
    assert_all_reads(send(first, "POST /v1/query", &with_parameter.to_string()));
    assert_eq!(metric(first, "distributed_total"), started + 1);
    wait_until_idle(&cluster.nodes);
}

#[test]
fn a_join_with_a_sample_table_is_divided() {
    let cluster = start();
    let (node, file) = (&cluster.nodes[0], cluster.folder.path().join("few.sam"));
    std::fs::write(&file, "@SQ\tSN:chr1\tLN:10000000\nonly\t0\tchr1\t7\t1\t50M\t*\t0\t0\t*\t*\n").unwrap();
    succeed(&["load", file.to_str().unwrap(), "--connect", &node.address]);
    ask(node, "CREATE TABLE sheet AS SELECT DISTINCT CAST(source AS TEXT) AS source FROM reads");
    for (sheet, reads) in [("sheet", READS + 1), ("(SELECT * FROM sheet WHERE source LIKE 'few%')", 1)] {
        let (query, before) = (
            format!("SELECT count(qname) AS n FROM reads JOIN {sheet} s USING (source)"),
            metric(node, "distributed_total"),
        );
        assert_eq!(ask(node, &query)["rows"], json!([{ "n": reads }]));
        assert_eq!(metric(node, "distributed_total"), before + 1);
    }
}

#[test]
fn ranges_split_and_move_under_a_query() {
    let mut cluster = start();
    cluster.ask(&["settings", "--moves-per-minute", "600"]);
    let (folder, first) = (cluster.folder.path().join("node4"), cluster.nodes[0].address.clone());
    let running = begin(&cluster.nodes[0], &slow_queries()[1], json!({}));
    wait_until_busy(&cluster.nodes[2]);
    cluster.ask(&["split", "2"]);
    cluster.nodes.push(Node::start(&folder, &["--node-id", "4", "--join", &first]));
    cluster.ask(&["drain", "3"]);
    assert_all_reads(running);
    // Further queries meet every step of the moves.
    eventually("node 3 keeps its replicas", || {
        assert_all_reads(begin(
            &cluster.nodes[0],
            "SELECT count(*) AS n FROM reads WHERE qname <> ''",
            json!({}),
        ));
        cluster.node(3)["replicas"] == 0
    });
    assert!(cluster.ask(&["ranges"])["ranges"].as_array().unwrap().len() > 2);
    wait_until_idle(&cluster.nodes);
}

#[test]
fn a_divided_join_spills() {
    let cluster = start();
    let side = "(SELECT qname, sha512(qname) AS x, sha512(md5(qname)) AS y FROM reads)";
    let query = format!("SELECT count(*) AS n FROM {side} a JOIN {side} b USING (qname, x, y)");
    let settings = json!({
        "query.max_memory": "4MiB",
        "datafusion.optimizer.hash_join_single_partition_threshold_rows": 0,
        "datafusion.optimizer.hash_join_single_partition_threshold": 0,
    });
    // Without our rules, DataFusion's join holds a whole side.
    let mut plain = settings.clone();
    plain["genomdb.pushdown"] = json!(false);
    let refused = body(&text(begin(&cluster.nodes[0], &query, plain)));
    assert_eq!(refused["code"], "resources", "{refused}");
    let before = metric(&cluster.nodes[0], "distributed_total");
    assert_all_reads(begin(&cluster.nodes[0], &query, settings));
    assert_eq!(metric(&cluster.nodes[0], "distributed_total"), before + 1);
    wait_until_idle(&cluster.nodes);
}
