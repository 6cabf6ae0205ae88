//! Rules about the manifests: the dependency table of the design, and the place of versions.

use toml::Table;

use super::tree::Tree;

/// A crate: its directory, its layer, and the crates that it may use.
struct Rule {
    name: &'static str,
    layer: u8,
    may_use: &'static [&'static str],
}

const fn rule(layer: u8, name: &'static str, may_use: &'static [&'static str]) -> Rule {
    Rule { name, layer, may_use }
}

/// The dependency table of the architecture: a crate uses only lower layers, and of those only the crates
/// named here.
const CRATES: &[Rule] = &[
    rule(0, "test-support", &[]),
    rule(2, "workspace-hack", &["storage"]),
    rule(0, "encryption", &[]),
    rule(0, "kernels", &[]),
    rule(1, "genome", &["kernels"]),
    rule(1, "grammar", &[]),
    rule(1, "storage", &["encryption"]),
    rule(2, "formats", &["kernels", "encryption", "genome"]),
    rule(2, "layout", &["kernels", "genome"]),
    rule(3, "planner", &["kernels", "genome", "grammar", "layout"]),
    rule(4, "executor", &["kernels", "genome", "layout", "planner", "storage"]),
    rule(4, "loader", &["kernels", "genome", "formats", "layout", "storage"]),
    rule(
        5,
        "engine",
        &["genome", "grammar", "storage", "formats", "layout", "planner", "executor", "loader"],
    ),
    rule(6, "server", &["grammar", "storage", "formats", "layout", "planner", "loader", "engine"]),
    // `client` knows the wire format and none of our crates, so that others can build on it.
    rule(1, "client", &[]),
    rule(7, "cli", &["kernels", "genome", "client", "formats", "engine", "server", "workspace-hack"]),
    rule(8, "python", &["client", "formats", "engine", "cli"]),
    rule(8, "tests", ALL),
    rule(8, "examples", ALL),
    rule(8, "fuzz", ALL),
    // `xtask` is light to build on purpose: it runs the binaries, and does not link them.
    rule(8, "xtask", &[]),
];

/// The crates that the topmost ones may use.
const ALL: &[&str] = &[
    "kernels", "genome", "grammar", "storage", "client", "formats", "layout", "planner", "executor",
    "loader", "engine", "server", "cli",
];

/// Dependencies by the start of their names, each with the only crates that know it. `tests`, `examples` and
/// `fuzz` may use any: they are oracles. So may `workspace-hack`, which only unifies their features.
const OWNED: &[(&str, &[&str])] = &[
    ("pest", &["grammar"]),
    // `formats` uses it in tests, `xtask` to write BAM.
    ("noodles", &["formats", "xtask"]),
    ("libdeflater", &["formats"]),
    ("bzip2", &["formats"]),
    ("lzma-rust2", &["formats"]),
    ("redb", &["storage"]),
    ("raft-engine", &["storage"]),
    ("openraft", &["storage"]),
    ("datafusion", &["planner", "executor", "engine", "server"]),
    ("sqlparser", &["planner"]),
    ("pco", &["layout"]),
    ("axum", &["server"]),
    ("arrow-flight", &["server"]),
    // The transport between nodes, and to clients.
    ("tonic", &["storage", "engine", "server"]),
    ("hyper", &["storage", "client", "server"]),
    ("clap", &["cli", "xtask"]),
    ("reedline", &["cli"]),
    ("pyo3", &["python"]),
    ("object_store", &["engine"]),
];

/// Returns the directory and the parsed text of every member's manifest.
fn members(tree: &Tree) -> Vec<(&str, Table)> {
    let manifests = tree.with_extension("/Cargo.toml").filter_map(|(path, text)| {
        let path = path.strip_prefix("support/").unwrap_or(path);
        let directory = path.strip_suffix("/Cargo.toml").filter(|directory| !directory.contains('/'))?;
        Some((directory, text.parse::<Table>().unwrap()))
    });
    manifests.collect()
}

/// Returns the entries of one dependency section.
fn section<'a>(manifest: &'a Table, name: &str) -> impl Iterator<Item = (&'a String, &'a toml::Value)> {
    manifest.get(name).and_then(toml::Value::as_table).into_iter().flatten()
}

/// Finds dependencies that the table forbids; tests may use any crate of a lower layer.
pub(crate) fn edges(tree: &Tree) -> Vec<String> {
    let mut violations = Vec::new();
    for (directory, manifest) in members(tree) {
        let Some(rule) = CRATES.iter().find(|rule| rule.name == directory) else {
            violations.push(format!("{directory}: not in the dependency table"));
            continue;
        };
        let name = manifest.get("package").and_then(|package| package.get("name")?.as_str());
        if name != Some(directory) && name != Some(&format!("genomdb-{directory}")) {
            violations.push(format!("{directory}: its package is named {}", name.unwrap_or("nothing")));
        }
        let ours = |name: &String| name.strip_prefix("genomdb-").map(str::to_owned);
        for section_name in ["dependencies", "build-dependencies"] {
            for used in section(&manifest, section_name).filter_map(|(name, _)| ours(name)) {
                if !rule.may_use.contains(&used.as_str()) {
                    violations.push(format!("{directory}: may not use {used}"));
                }
            }
        }
        for used in section(&manifest, "dev-dependencies").filter_map(|(name, _)| ours(name)) {
            let below = CRATES.iter().any(|other| other.name == used && other.layer < rule.layer);
            if !below && used != directory {
                violations.push(format!("{directory}: its tests may not use {used}, which is not below"));
            }
        }
    }
    violations
}

/// Finds dependencies that belong to one crate and are used by another.
pub(crate) fn owned_dependencies(tree: &Tree) -> Vec<String> {
    let mut violations = Vec::new();
    for (directory, manifest) in members(tree) {
        if ["tests", "examples", "fuzz", "workspace-hack"].contains(&directory) {
            continue;
        }
        for section_name in ["dependencies", "build-dependencies", "dev-dependencies"] {
            for (name, _) in section(&manifest, section_name) {
                for (owned, owners) in OWNED {
                    let matches = name == owned
                        || name.strip_prefix(owned).is_some_and(|rest| rest.starts_with(['-', '_']));
                    if matches && !owners.contains(&directory) {
                        violations.push(format!("{directory}: {name} belongs to {}", owners.join(", ")));
                    }
                }
            }
        }
    }
    violations
}

/// Finds versions outside of the workspace's manifest.
pub(crate) fn versions(tree: &Tree) -> Vec<String> {
    let mut violations = Vec::new();
    for (directory, manifest) in members(tree) {
        for section_name in ["dependencies", "build-dependencies", "dev-dependencies"] {
            for (name, value) in section(&manifest, section_name) {
                let inherited = value.get("workspace").and_then(toml::Value::as_bool) == Some(true);
                let is_itself = *name == format!("genomdb-{directory}");
                if !inherited && !is_itself {
                    violations
                        .push(format!("{directory}: {name} does not take its version from the workspace"));
                }
            }
        }
    }
    violations
}

/// Finds crates without the lints of the workspace. `kernels` has its own, which allow `unsafe`, and
/// `workspace-hack` allows unused dependencies.
pub(crate) fn lints(tree: &Tree) -> Vec<String> {
    let obeys = |manifest: &Table| {
        manifest.get("lints").and_then(|lints| lints.get("workspace")?.as_bool()) == Some(true)
    };
    let members = members(tree).into_iter();
    let disobeying = members.filter(|(directory, manifest)| {
        !["kernels", "workspace-hack"].contains(directory) && !obeys(manifest)
    });
    disobeying
        .map(|(directory, _)| format!("{directory}: does not take the lints of the workspace"))
        .collect()
}

mod broken {
    use super::*;
    use crate::check_breaks;

    fn manifest(name: &str, rest: &str) -> String {
        format!("[package]\nname = \"{name}\"\n{rest}")
    }

    #[test]
    fn an_edge_upwards_or_unticked() {
        let grammar = manifest("genomdb-grammar", "[dependencies]\ngenomdb-planner.workspace = true");
        let layout = manifest("genomdb-layout", "[dev-dependencies]\ngenomdb-formats.workspace = true");
        let common = manifest("genomdb-common", "");
        let xtask = manifest("tasks", "");
        check_breaks(
            edges,
            &[
                ("common/Cargo.toml", &common),
                ("grammar/Cargo.toml", &grammar),
                ("layout/Cargo.toml", &layout),
                ("xtask/Cargo.toml", &xtask),
            ],
            &[
                "common: not in the dependency table",
                "grammar: may not use planner",
                "layout: its tests may not use formats, which is not below",
                "xtask: its package is named tasks",
            ],
        );
    }

    #[test]
    fn a_dependency_that_belongs_to_another() {
        let text =
            manifest("genomdb-server", "[dependencies]\npest_derive.workspace = true\npestilence = '1'");
        check_breaks(
            owned_dependencies,
            &[("server/Cargo.toml", &text)],
            &["server: pest_derive belongs to grammar"],
        );
    }

    #[test]
    fn a_version_of_its_own() {
        let text =
            manifest("genomdb-genome", "[dependencies]\narrow-schema = '60'\nthiserror.workspace = true");
        check_breaks(
            versions,
            &[("genome/Cargo.toml", &text)],
            &["genome: arrow-schema does not take its version from the workspace"],
        );
    }

    #[test]
    fn lints_left_out() {
        let text = manifest("genomdb-genome", "");
        check_breaks(
            lints,
            &[("genome/Cargo.toml", &text)],
            &["genome: does not take the lints of the workspace"],
        );
    }
}
