//! Mutual TLS between nodes: who is refused, and the way from a cluster without it.

use std::{path::Path, process::Command};

use genomdb_test_support::has_program;

use super::process::{BAM, Cluster, Node, command, genomdb, parts, succeed, succeed_in_time};

const COUNT: &str =
    "SET query.distributed = 'always'; EXPLAIN ANALYZE SELECT count(*) FROM reads WHERE mapq > 0";

fn certs(out: &Path, names: &[&str]) -> Vec<String> {
    succeed(&[&["cluster", "certs", "--out", out.to_str().unwrap()], names].concat());
    names.iter().map(|name| out.join(name).to_str().unwrap().to_owned()).collect()
}

/// Posts an empty message to a method with curl; returns the headers of the response, if there is one.
fn post(node: &Node, method: &str, certificate: Option<&str>, is_encrypted: bool) -> String {
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--noproxy", "*", "--max-time", "60", "--dump-header", "-", "--data", ""]);
    curl.args(["--header", "content-type: application/grpc", "--insecure"]);
    if let Some(directory) = certificate {
        curl.args(["--cert", &format!("{directory}/cert.pem"), "--key", &format!("{directory}/key.pem")]);
    }
    let (scheme, version) =
        if is_encrypted { ("https", "--http2") } else { ("http", "--http2-prior-knowledge") };
    parts(curl.arg(version).arg(format!("{scheme}://{}{method}", node.address)).output().unwrap()).1
}

#[test]
fn without_a_valid_certificate_nobody_joins_reads_or_sends_a_plan() {
    let folder = tempfile::tempdir().unwrap();
    let [own, admin] = &certs(&folder.path().join("ours"), &["node1", "admin"])[..] else {
        panic!("two names")
    };
    let [stranger] = &certs(&folder.path().join("theirs"), &["node2"])[..] else { panic!("one name") };
    let node = Node::start(
        &folder.path().join("node1"),
        &["--cluster-tls", own, "--replicas", "1", "--http", "off"],
    );
    let read = |more: &[&str]| genomdb(&[&["kv", "get", "key", "--connect", &node.address], more].concat());
    succeed(&["kv", "put", "key", "secret", "--connect", &node.address, "--cluster-tls", admin]);
    assert!(read(&["--cluster-tls", admin]).1.contains("secret"));

    // A stranger who trusts our authority gets as far as showing a certificate.
    let authorities =
        [own, stranger].map(|directory| std::fs::read_to_string(format!("{directory}/ca.pem")).unwrap());
    std::fs::write(format!("{stranger}/ca.pem"), authorities.concat()).unwrap();
    let data = folder.path().join("node2");
    let join = [
        "serve",
        "--data",
        data.to_str().unwrap(),
        "--listen",
        "127.0.0.1:0",
        "--http",
        "off",
        "--join",
        &node.address,
    ];
    for (more, reason) in [(&[][..], "--cluster-tls"), (&["--cluster-tls", stranger], "UnknownCA")] {
        std::thread::scope(|scope| {
            let joined = scope.spawn(|| parts(command(&[&join, more].concat()).output().unwrap()));
            for (code, out, err) in [read(more), joined.join().unwrap()] {
                assert!(code == 3 && out.is_empty() && err.contains(reason), "{more:?}: {code} {out}{err}");
            }
        });
    }
    let status =
        succeed(&["cluster", "status", "--json", "--connect", &node.address, "--cluster-tls", admin]);
    assert_eq!(status.matches("\"address\"").count(), 1, "{status}");

    if has_program("curl") {
        for method in ["/genomdb.Queries/Open", "/worker.WorkerService/CoordinatorChannel"] {
            assert!(post(&node, method, Some(admin), true).contains("grpc-status"), "{method}");
            for (certificate, is_encrypted) in [(Some(stranger.as_str()), true), (None, true), (None, false)]
            {
                assert_eq!(post(&node, method, certificate, is_encrypted), "", "{method} {certificate:?}");
            }
        }
    }

    // Once the node trusts the other authority, the stranger is welcome.
    std::fs::write(format!("{own}/ca.pem"), authorities.concat()).unwrap();
    node.hang_up();
    assert!(
        succeed_in_time(&["kv", "get", "key", "--connect", &node.address, "--cluster-tls", stranger])
            .contains("secret")
    );
}

#[test]
fn a_running_cluster_moves_to_tls_node_by_node() {
    let mut cluster = Cluster::start(tempfile::tempdir().unwrap(), 3);
    let addresses = cluster.addresses();
    succeed(&["load", BAM, "--connect", &addresses]);
    let names = certs(&cluster.folder.path().join("certs"), &["a", "b", "c"]);
    for (round, optional) in
        ["--cluster-tls-optional=true", "--cluster-tls-optional=false"].into_iter().enumerate()
    {
        for (index, own) in names.iter().enumerate() {
            let node = cluster.nodes.remove(index).restart(&["--cluster-tls", own, optional]);
            cluster.nodes.insert(index, node);
            let client = if round == 0 { &[][..] } else { &["--cluster-tls", own] };
            let run = |arguments: &[&str]| succeed(&[arguments, &["--connect", &addresses], client].concat());
            run(&["cluster", "status", "--wait", "300"]);
            run(&["kv", "put", &format!("step{round}{index}"), "done"]);
            let plan = run(&["query", COUNT]);
            assert!(plan.contains("on nodes"), "{plan}");
        }
    }
    assert_eq!(genomdb(&["query", "SELECT 1", "--connect", &addresses]).0, 3);
}
