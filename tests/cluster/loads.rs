//! Loads of several processes at once into one cluster.

use std::{fs, process::Stdio};

use crate::cluster::process::{BAM, Cluster, command, parts, succeed};

/// Returns a SAM text of `count` reads.
fn sam(name: &str, count: usize) -> String {
    let mut text = "@HD\tVN:1.6\tSO:coordinate\n@SQ\tSN:chr1\tLN:1000000\n".to_owned();
    for number in 0..count {
        let position = 1 + number * 7;
        text.push_str(&format!("{name}{number}\t0\tchr1\t{position}\t60\t4M\t*\t0\t0\tACGT\tIIII\n"));
    }
    text
}

/// LOAD-3: each load looks for leftovers when it begins, and must not take the rows of another load for some.
#[test]
fn two_processes_make_one_table_together() {
    let cluster = Cluster::start(tempfile::tempdir().unwrap(), 1);
    let addresses = cluster.addresses();
    let loads: Vec<_> = ["a", "b", "c"]
        .into_iter()
        .map(|name| {
            let file = cluster.folder.path().join(format!("{name}.sam"));
            fs::write(&file, sam(name, 20_000)).unwrap();
            command(&["load", file.to_str().unwrap(), "--quiet", "--connect", &addresses])
                .stdout(Stdio::piped())
                .stderr(Stdio::piped())
                .spawn()
                .unwrap()
        })
        .collect();
    for load in loads {
        let (code, out, err) = parts(load.wait_with_output().unwrap());
        assert_eq!((code, out.as_str(), err.as_str()), (0, "", ""));
    }
    let count = ["query", "SELECT count(*) AS n FROM reads", "--connect", &addresses];
    assert_eq!(succeed(&count), "n\n60000\n");
}

#[test]
fn a_load_that_is_killed_is_not_seen_and_another_one_goes_on() {
    let cluster = Cluster::start(tempfile::tempdir().unwrap(), 1);
    let addresses = cluster.addresses();
    // The load holds a lease and waits for its input when it is killed.
    let mut killed = command(&["load", "-", "--name", "killed", "--quiet", "--connect", &addresses])
        .stdin(Stdio::piped())
        .spawn()
        .unwrap();
    succeed(&["load", BAM, "--quiet", "--into", "other", "--connect", &addresses]);
    killed.kill().unwrap();
    killed.wait().unwrap();
    succeed(&["load", BAM, "--quiet", "--connect", &addresses]);
    let tables = succeed(&["query", "SELECT count(*) AS n FROM reads", "--connect", &addresses]);
    assert_eq!(tables, "n\n3278\n");
}
