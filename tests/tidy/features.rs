//! Every package resolves the same features below DataFusion, so that it is compiled once.

use std::{collections::BTreeSet, process::Command};

/// Returns a line with the version and the features of each package below DataFusion, as some packages build it.
fn below_datafusion(packages: &[&str]) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args(["tree", "--frozen", "--prefix", "none", "--format", "{p} [{f}]"])
        .args(packages.iter().map(|package| format!("--package=genomdb-{package}")))
        .arg("--package=datafusion@56")
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    // Its tree comes first, and ends with an empty line.
    let trees = String::from_utf8(output.stdout).unwrap();
    assert!(trees.starts_with("datafusion v56"), "{trees}");
    trees.lines().take_while(|line| !line.is_empty()).map(|line| line.replace(" (*)", "")).collect()
}

/// Returns a line with the version and the features of each package that a command builds.
fn packages(selection: &[&str]) -> BTreeSet<String> {
    let mut tree = Command::new(env!("CARGO"));
    let output = tree
        .args(["tree", "--frozen", "--prefix", "none", "--format", "{p} [{f}]"])
        .args(selection)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().lines().map(|line| line.replace(" (*)", "")).collect()
}

#[test]
fn the_tests_reuse_the_build_of_the_programs() {
    // In the whole tree, the copy of a package that a build script uses can hide that the programs' copy differs.
    for edges in ["--edges=normal,build", "--edges=normal,no-proc-macro"] {
        let programs = packages(&["--package=genomdb-cli", edges]);
        let tests = packages(&["--workspace", edges, "--edges=dev"]);
        let different = Vec::from_iter(programs.difference(&tests));
        assert!(different.is_empty(), "the tests add features; add them to workspace-hack: {different:#?}");
    }
}

#[test]
fn datafusion_is_compiled_once() {
    let packages = ["planner", "executor", "engine", "server", "cli", "python", "tests"];
    let together = below_datafusion(&packages);
    for package in packages {
        let own = below_datafusion(&[package]);
        let different: Vec<_> = own.difference(&together).collect();
        assert!(different.is_empty(), "{package} lacks features; add them to workspace-hack: {different:#?}");
    }
}
