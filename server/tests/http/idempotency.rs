//! Requests that are sent again count once: statements that write, and loads.

use genomdb_server::Config;
use genomdb_storage::{KeyRange, ScanLimit, WriteBatch};
use serde_json::{Value, json};

use super::{Served, client::call, numbers};

const NAMED: &str = "Idempotency-Key: one";

fn count(served: &Served, table: &str) -> Value {
    served.post(&format!("SELECT count(*) AS n FROM {table}"), &[]).json()["rows"][0]["n"].clone()
}

/// Deletes the remembered responses to requests, as if the process had died after it wrote the rows.
fn forget_requests(served: &Served) {
    const REQUESTS: u8 = 17;
    let storage = served.node.storage();
    let keys = storage.scan_keys_blocking(&KeyRange::prefix(vec![REQUESTS]), ScanLimit::default()).unwrap();
    assert!(!keys.entries.is_empty());
    let mut batch = WriteBatch::new();
    keys.entries.into_iter().for_each(|key| _ = batch.delete(key));
    storage.write_blocking(batch).unwrap();
}

#[test]
fn a_statement_that_is_sent_again_counts_once() {
    let served = Served::start();
    assert_eq!(served.post("CREATE TABLE t (n BIGINT)", &[]).status, 200);
    let message = |query: &str, headers: &[&str]| {
        let reply = served.post(query, headers);
        assert_eq!(reply.status, 200, "{reply:?}");
        reply.json()["message"].clone()
    };
    for turn in 0..4 {
        assert_eq!(message("INSERT INTO t VALUES (1), (2)", &[NAMED]), "INSERT 2");
        assert_eq!(count(&served, "t"), 2);
        if turn == 1 {
            forget_requests(&served);
        }
    }
    let other = served.post("INSERT INTO t VALUES (3)", &[NAMED]);
    assert_eq!(other.status, 422, "{other:?}");
    assert_eq!(message("INSERT INTO t VALUES (1), (2)", &[]), "INSERT 2");
    assert_eq!(count(&served, "t"), 4);

    for _ in 0..2 {
        let made = message("CREATE TABLE copy AS SELECT n FROM t", &["Idempotency-Key: two"]);
        assert_eq!(made, "CREATE TABLE 4");
    }
    for _ in 0..2 {
        assert_eq!(message("DROP TABLE copy", &["Idempotency-Key: three"]), "DROP TABLE");
    }
    // The table was made by the first request, and is not made again.
    assert_eq!(message("CREATE TABLE copy AS SELECT n FROM t", &["Idempotency-Key: two"]), "CREATE TABLE");
    assert_eq!(served.post("SELECT * FROM copy", &[]).status, 400);
    // Queries that only read may be sent with any key.
    assert_eq!(served.post("SELECT 1 AS one", &[NAMED]).json()["rows"], json!([{ "one": 1 }]));
}

#[test]
fn a_load_that_is_sent_again_is_no_error() {
    let served = Served::start();
    let sam = "@HD\tVN:1.6\n@SQ\tSN:chr1\tLN:100\nr\t0\tchr1\t1\t60\t4M\t*\t0\t0\tACGT\tIIII\n";
    let load = |path: &str| call(served.address(), "POST", path, &[NAMED], sam);
    let (first, again) = (load("/v1/load?name=a.sam"), load("/v1/load?name=a.sam"));
    assert_eq!((first.status, again.status), (200, 200), "{again:?}");
    let (first, again) = (first.json(), again.json());
    for field in ["dataset", "table", "source", "format", "records", "blocks"] {
        assert_eq!(first[field], again[field], "{field}");
    }
    assert_eq!(count(&served, "reads"), 1);
    assert_eq!(load("/v1/load?force=true").status, 400);
}

/// A query always gets the least memory that it needs; beyond that, the response is 429.
#[test]
fn a_node_without_memory_says_so() {
    let mut config = Config::default();
    config.executor.memory_bytes_max = 1;
    let served = Served::start_with(&config);
    assert_eq!(served.post("SELECT 1 AS one", &[]).status, 200);
    // The state of one group cannot spill.
    let strings = format!("SELECT array_agg(n || repeat('x', 300)) AS x FROM ({}) AS numbers", numbers(6));
    let reply = served.post(&format!("SELECT x[1] FROM ({strings}) AS strings"), &[]);
    assert_eq!((reply.status, &reply.json()["code"]), (429, &json!("busy")), "{reply:?}");
    assert!(reply.header("retry-after").is_some());
}
