//! Every package resolves the same features below DataFusion, so that it is compiled once.

use std::{collections::BTreeSet, process::Command};

/// Returns a line with the version and the features of each package that a selection builds.
fn packages(selection: &[&str]) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--frozen", "--prefix", "none", "--format", "{p} [{f}]"])
        .args(selection)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().lines().map(|line| line.replace(" (*)", "")).collect()
}

#[test]
fn datafusion_is_compiled_once() {
    let name = |line: &str| line.split('[').next().unwrap().to_owned();
    let below: BTreeSet<_> =
        packages(&["--package", "datafusion@56"]).iter().map(|line| name(line)).collect();
    let workspace = packages(&["--workspace"]);
    for package in ["planner", "executor", "engine", "server", "cli", "python", "tests"] {
        let own = packages(&["--package", &format!("genomdb-{package}")]);
        let different: Vec<_> =
            own.difference(&workspace).filter(|line| below.contains(&name(line))).collect();
        assert!(different.is_empty(), "{package} lacks features; add them to workspace-hack: {different:#?}");
    }
}
