//! Three nodes of the previous release, upgraded one at a time under reads, writes and loads.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    process::Command,
    sync::{
        Mutex,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    thread,
};

use genomdb_test_support::{Missing, blob_files, eventually, skip};

use super::{
    operators::{position, resume},
    process::{BAM, Cluster, Node, genomdb, parts, succeed},
};

const READS: usize = 3278;

#[test]
#[ignore = "soak"]
fn a_rolling_upgrade_loses_nothing() {
    upgrade(&[]);
}

#[test]
#[ignore = "soak"]
fn a_rolling_upgrade_of_encrypted_nodes_loses_nothing() {
    upgrade(&["--encryption-key-command", &format!("echo {}", "5a".repeat(32))]);
}

/// Upgrades a cluster whose nodes start with these options.
#[expect(clippy::too_many_lines, reason = "one scenario, whose steps share their state")]
#[expect(clippy::indexing_slicing, clippy::print_stdout, reason = "a test may panic, and reports its rounds")]
fn upgrade(options: &[&str]) {
    let Ok(released) = std::env::var("GENOMDB_RELEASED") else {
        return skip(Missing::Resource, "GENOMDB_RELEASED does not name the `genomdb` of a release");
    };
    let old = |arguments: &[&str]| parts(Command::new(&released).args(arguments).output().unwrap());
    let mut cluster = Cluster { nodes: Vec::new(), folder: tempfile::tempdir().unwrap() };
    for id in ["1", "2", "3"] {
        let join = cluster.nodes.first().map(|first| ["--join".to_owned(), first.address.clone()]);
        let more: Vec<&str> = ["--node-id", id]
            .into_iter()
            .chain(join.iter().flatten().map(String::as_str))
            .chain(options.iter().copied())
            .collect();
        let node = Node::start_with(&cluster.folder.path().join(id), &more, |command| {
            let arguments: Vec<_> = command.get_args().map(ToOwned::to_owned).collect();
            *command = Command::new(&released);
            command.args(arguments).env("XDG_STATE_HOME", "/dev/null").stdout(std::process::Stdio::piped());
        });
        cluster.nodes.push(node);
    }
    cluster.wait_until_settled();
    let addresses = cluster.addresses();
    let connect = ["--connect", addresses.as_str()];
    assert_eq!(old(&[&["query", "CREATE TABLE t (n BIGINT)"][..], &connect].concat()).0, 0);
    assert_eq!(old(&[&["load", BAM][..], &connect].concat()).0, 0);

    // Clients of both releases work until the last node is upgraded, and new ones after that.
    let (is_done, old_clients, rounds) = (AtomicBool::new(false), Mutex::new(true), AtomicUsize::new(0));
    let work = || {
        let mut acknowledged = Vec::new();
        while !is_done.load(Ordering::Relaxed) {
            let (round, may_be_old) = (rounds.fetch_add(1, Ordering::Relaxed), old_clients.lock().unwrap());
            let is_old = round % 2 == 0 && *may_be_old;
            let _held = is_old.then_some(may_be_old);
            let run = |arguments: &[&str]| {
                if is_old {
                    old(&[arguments, &connect].concat())
                } else {
                    genomdb(&[arguments, &connect].concat())
                }
            };
            let name = format!("round{round}");
            let (key, row) = (
                run(&["kv", "put", &name, "written"]),
                run(&["query", &format!("INSERT INTO t VALUES ({round})")]),
            );
            let load = run(&["load", BAM, "--into", &name]);
            let read =
                run(&["query", "--format", "csv", "SELECT count(*) AS n FROM reads WHERE qname <> ''"]);
            assert_eq!(read.1, format!("n\n{READS}\n"), "round {round}: {read:?}");
            acknowledged.push((round, [key, row, load].map(|(code, ..)| code == 0)));
        }
        acknowledged
    };
    let acknowledged = thread::scope(|scope| {
        let worker = scope.spawn(work);
        let after_more_rounds = || {
            let goal = rounds.load(Ordering::Relaxed) + 4;
            eventually("four more rounds", || rounds.load(Ordering::Relaxed) >= goal || worker.is_finished());
        };
        let upgrade = || {
            for index in 0..3 {
                after_more_rounds();
                if index == 2 {
                    let versions = [1, 2, 3].map(|id| cluster.node(id)["version"].to_string());
                    assert!(versions[0].contains('+') && versions[2] != versions[0], "{versions:?}");
                    expect_mixed_releases_to_work(&cluster);
                    assert_eq!(nodes_with_blob_files(&cluster), 0, "an upgraded node could not go back");
                    *old_clients.lock().unwrap() = false;
                }
                let node = cluster.nodes.remove(index).restart(options);
                cluster.nodes.insert(index, node);
                cluster.wait_until_settled();
            }
            after_more_rounds();
        };
        // The worker must end even if a check fails.
        let upgraded = catch_unwind(AssertUnwindSafe(upgrade));
        is_done.store(true, Ordering::Relaxed);
        upgraded.unwrap();
        worker.join().unwrap()
    });

    let run = |arguments: &[&str]| succeed(&[arguments, &connect].concat());
    eventually("the conversion", || {
        run(&["query", "VACUUM"]);
        nodes_with_blob_files(&cluster) == 3
    });
    let count =
        |query: &str| run(&["query", "--format", "csv", &format!("SELECT count(*) AS n FROM {query}")]);
    for (round, [key, row, load]) in &acknowledged {
        assert!(!key || run(&["kv", "get", &format!("round{round}")]).contains("written"), "{round}");
        assert!(!row || count(&format!("t WHERE n = {round}")) == "n\n1\n", "{round}");
        assert!(
            !load || count(&format!("round{round} WHERE qname <> ''")) == format!("n\n{READS}\n"),
            "{round}"
        );
    }
    let refused = acknowledged.iter().flat_map(|(_, writes)| writes).filter(|is_done| !**is_done).count();
    println!(
        "{} rounds of a key, a row, a load and a query; {refused} writes were not acknowledged",
        acknowledged.len()
    );
    assert!(refused < acknowledged.len());
    assert!(run(&["query", "ERASE SAMPLE 'NA12878'"]).contains("erased"));
    assert_eq!(count("reads"), "n\n0\n");
    run(&["cluster", "check", "--all"]);
}

fn nodes_with_blob_files(cluster: &Cluster) -> usize {
    let has_one = |id: &&str| !blob_files(&cluster.folder.path().join(id)).unwrap().is_empty();
    ["1", "2", "3"].into_iter().filter(has_one).count()
}

/// Checks the features that the last node, which is not upgraded yet, does not know.
fn expect_mixed_releases_to_work(Cluster { nodes, .. }: &Cluster) {
    let (new, old) = (nodes.first().unwrap(), nodes.last().unwrap());
    for (from, to) in [(new, old), (old, new)] {
        let position = position(from);
        from.request("PUT /v1/kv/watched", "once");
        let (status, events) = resume(to, &position);
        assert_eq!((status, events.matches("once").count()), (200, 1), "{events}");
    }
    let query = |node: &Node, text| genomdb(&["query", "--no-header", text, "--connect", &node.address]);
    assert_eq!(query(new, "ALTER TABLE reads RENAME SAMPLE 'NA12878' TO 'P1'").0, 0);
    let count = "SELECT count(*) AS n FROM reads WHERE sample = 'P1'";
    assert!(old.request("POST /v1/query", count).1.contains(&READS.to_string()));
    let (code, _, refusal) = query(new, "ERASE SAMPLE 'P1'");
    assert!(code == 1 && refusal.contains("until every node has been upgraded"), "{refusal}");
}
