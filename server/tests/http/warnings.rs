//! Query warnings in headers, trailers and the query log.

use serde_json::{Value, json};

use super::{Served, client::call};

const HEADER: &str = "x-genomdb-warnings";

#[test]
fn a_warning_is_in_the_header_and_leaves_the_body_unchanged() {
    let served = Served::start();
    let run = |level: &str| {
        let settings = json!({ "query.warnings": level });
        let body = json!({ "query": "SELECT\n 10 ^ 3 AS n", "settings": settings, "format": "csv" });
        served.post(&body.to_string(), &["Content-Type: application/json"])
    };
    let (on, off, error) = (run("on"), run("off"), run("error"));
    assert_eq!((on.text(), off.text(), off.header(HEADER)), ("n\n9\n", "n\n9\n", None));
    let warnings: Value = serde_json::from_str(on.header(HEADER).unwrap()).unwrap();
    let fields = ["code", "line", "column", "offset", "end"].map(|name| &warnings[0][name]);
    assert_eq!(json!(fields), json!(["xor_operator", 2, 2, 8, 14]));
    let path = format!("/v1/queries/{}", on.header("x-genomdb-query-id").unwrap());
    assert_eq!(call(served.address(), "GET", &path, &[], "").json()["warnings"], warnings);
    assert!(error.status == 400 && error.text().contains("xor_operator"), "{}", error.text());
}

#[test]
fn a_streamed_result_has_its_warnings_in_a_trailer() {
    let served = Served::start();
    let reply = served.post(&format!("SELECT n ^ 2 FROM ({})", super::numbers(5)), &["TE: trailers"]);
    assert!(reply.trailers.contains("xor_operator"), "{}{}", reply.head, reply.trailers);
}
