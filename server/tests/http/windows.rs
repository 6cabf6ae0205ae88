//! Some rows of a kept result, by `offset` and `limit`.

use genomdb_test_support::Wait;

use super::{
    Served,
    client::{Reply, call},
};

fn window(served: &Served, id: &str, parameters: &str) -> Reply {
    call(served.address(), "GET", &format!("/v1/queries/{id}/result?format=csv&{parameters}"), &[], "")
}

#[test]
fn every_window_has_the_rows_of_the_whole() {
    let served = Served::start();
    // Each batch has another dictionary, and some of them fill a part of the file.
    let query =
        "SELECT value, arrow_cast(repeat('x', 40) || value, 'Dictionary(Int32, Utf8)') FROM range(100000)";
    let whole = served.post(query, &["Prefer: respond-async, wait=60", "Accept: text/csv"]);
    let (id, lines) = (whole.header("x-genomdb-query-id").unwrap(), whole.text().lines().skip(1));
    assert_eq!(lines.clone().count(), 100_000);
    let edges = (1..13).map(|batch| (batch * 8192 - 1, 2));
    for (offset, limit) in
        edges.chain([(0, 0), (0, 1), (9000, 70_000), (99_999, 5), (100_000, 1), (usize::MAX, 9)])
    {
        let some = window(&served, id, &format!("offset={offset}&limit={limit}"));
        assert!(some.text().lines().skip(1).eq(lines.clone().skip(offset).take(limit)), "{offset}+{limit}");
        assert_eq!((some.whole, some.header("x-genomdb-result-rows")), (true, Some("100000")));
    }
}

#[test]
fn a_running_query_answers_only_with_full_windows() {
    let served = Served::start();
    let query = "SELECT value FROM range(1000000000000) WHERE value % 100 = 0";
    let begun = served.post(query, &["Prefer: respond-async"]);
    let (id, wait) = (begun.header("x-genomdb-query-id").unwrap(), Wait::new());
    let first = loop {
        let reply = window(&served, id, "limit=3");
        if reply.status != 409 {
            break reply;
        }
        wait.pause(reply.text());
    };
    assert_eq!((first.text().lines().count(), first.header("x-genomdb-result-rows")), (4, None));
    assert!(first.header("x-genomdb-result-rows-so-far").unwrap().parse::<u64>().unwrap() >= 3);
    for parameters in ["offset=0", "limit=9000000000"] {
        assert_eq!(window(&served, id, parameters).json()["code"], "running", "{parameters}");
    }
    assert_eq!(call(served.address(), "DELETE", &format!("/v1/queries/{id}"), &[], "").status, 204);
}
