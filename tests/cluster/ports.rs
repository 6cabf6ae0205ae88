//! A port of the other protocol is called by its name.

use super::process::{Node, genomdb};

#[test]
fn the_port_of_nodes_and_that_of_http_are_told_apart() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(&directory.path().join("node1"), &["--replicas", "1"]);
    let http = node.http.clone().unwrap();
    let (code, _, err) = genomdb(&["query", "--host", &format!("http://{}", node.address), "SELECT 1"]);
    assert!(code == 3 && err.contains("`--connect`"), "{code}: {err}");
    let (code, _, err) = genomdb(&["query", "--host", &format!("https://{http}"), "SELECT 1"]);
    assert!(code == 3 && err.contains("http://"), "{code}: {err}");
    let (code, _, err) = genomdb(&["query", "--connect", &http, "SELECT 1"]);
    assert!(code == 3 && err.contains("`--host`"), "{code}: {err}");
    assert_eq!(node.stop(), 0);
}
