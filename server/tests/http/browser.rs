//! Requests of browsers for the pages that they show, and the responses that pages may read.

use genomdb_server::{Config, http::Options};

use crate::http::{
    Served,
    client::{Reply, call},
};

const LAB: &str = "https://lab.example.org";
const QUERY: &str = "/v1/query?q=SELECT%201";

/// Sends a request as a browser does for a page: `site` tells whose page it is, `mode` and `to` the purpose.
fn fetch(served: &Served, [site, mode, to]: [&str; 3]) -> Reply {
    let headers = [("Site", site), ("Mode", mode), ("Dest", to)];
    let headers = headers.map(|(what, value)| format!("Sec-Fetch-{what}: {value}"));
    call(served.address(), "GET", QUERY, &headers.each_ref().map(String::as_str), "")
}

#[test]
fn a_page_of_another_site_is_not_answered() {
    let served = Served::start();
    let create =
        |name: &str, headers: &[&str]| served.post(&format!("CREATE DATASET {name}"), headers).status;
    assert_eq!(create("a", &["Origin: https://example.org"]), 403);
    assert_eq!(create("a", &["Origin: null"]), 403);
    // The server's own pages have the address by which it was reached.
    assert_eq!(create("a", &["Origin: http://test"]), 200);
    assert_eq!(create("b", &[]), 200);
    // Requests for scripts, pictures and frames come without an origin.
    for requested in [
        ["cross-site", "no-cors", "script"],
        ["same-site", "no-cors", "image"],
        ["cross-site", "navigate", "iframe"],
        ["cross-site", "navigate", "embed"],
    ] {
        assert_eq!(fetch(&served, requested).status, 403, "{requested:?}");
    }
    // The user typed the address or followed a link, or the page is the server's own.
    for requested in [
        ["none", "navigate", "document"],
        ["cross-site", "navigate", "document"],
        ["same-origin", "no-cors", "script"],
    ] {
        assert_eq!(fetch(&served, requested).status, 200, "{requested:?}");
    }
    let form = ["Sec-Fetch-Site: cross-site", "Sec-Fetch-Mode: navigate", "Sec-Fetch-Dest: document"];
    assert_eq!(create("c", &form), 403, "a form of another page");
}

#[test]
fn every_answer_says_that_it_is_no_part_of_another_page() {
    let served = Served::start();
    for path in [QUERY, "/v1/query?q=nonsense", "/nowhere", "/healthz"] {
        let reply = call(served.address(), "GET", path, &[], "");
        assert_eq!(reply.header("x-content-type-options"), Some("nosniff"), "{path}");
        assert_eq!(reply.header("cross-origin-resource-policy"), Some("same-origin"), "{path}");
    }
}

#[test]
fn pages_of_a_site_that_was_named_ask_and_read() {
    let options = Options { authentication: true, origins: vec![LAB.parse().unwrap()], ..Options::default() };
    let served = Served::start_as(&Config::default(), options);
    let of_lab = format!("Origin: {LAB}");
    // The browser first sends a preflight request, which has no token.
    let headers = [
        &*of_lab,
        "Access-Control-Request-Method: POST",
        "Access-Control-Request-Headers: authorization,content-type",
    ];
    let may = call(served.address(), "OPTIONS", "/v1/query", &headers, "");
    assert_eq!((may.status, may.header("access-control-allow-origin")), (200, Some(LAB)), "{may:?}");
    assert_eq!(may.header("access-control-allow-headers"), Some("authorization,content-type"));
    assert!(may.header("access-control-allow-methods").unwrap().contains("POST"));
    // The page may read why it is refused.
    let refused = served.post("SELECT 1", &[&of_lab, "Sec-Fetch-Site: cross-site"]);
    assert_eq!((refused.status, refused.header("access-control-allow-origin")), (401, Some(LAB)));
    let other = served.post("SELECT 1", &["Origin: https://example.org"]);
    assert_eq!((other.status, other.header("access-control-allow-origin")), (403, None));
}
