//! `cargo xtask check-api`: compares the public Rust API with that of the last release, by `cargo-semver-checks`.
//!
//! That tool would build both versions without their lock files and patches, so it is given rustdoc's JSON instead.

use std::{
    fs,
    path::{Path, PathBuf},
};

use crate::{
    TaskError, last_release,
    verify::{all_passed, step, target_directory, workspace_root},
};

/// The libraries of the last release.
const CRATES: [&str; 13] = [
    "encryption",
    "genome",
    "grammar",
    "storage",
    "client",
    "formats",
    "layout",
    "planner",
    "executor",
    "loader",
    "engine",
    "server",
    "cli",
];

const RUSTDOC_FLAGS: &str = "-Zunstable-options --output-format=json --document-private-items --document-hidden-items --cap-lints=allow";

/// Checks every crate, also after one has failed.
pub(crate) fn run() -> Result<(), TaskError> {
    let root = workspace_root()?;
    step("cargo-semver-checks", crate::cargo().args(["semver-checks", "--version"]))?;
    let (target, released) =
        (target_directory(&root).join("api"), last_release::directory(&root)?.join("api"));
    if !released.is_dir() {
        let written = write_json(last_release::sources(&root)?.path(), &target, true)?;
        fs::rename(written, &released).map_err(TaskError::file(&released))?;
    }
    let current = write_json(&root, &target, false)?;
    all_passed(CRATES.map(|name| {
        let (file, mut check) = (format!("genomdb_{name}.json"), crate::cargo());
        check.args(["semver-checks", "--release-type", "minor"]);
        check
            .arg("--baseline-rustdoc")
            .arg(released.join(&file))
            .arg("--current-rustdoc")
            .arg(current.join(&file));
        step(&format!("the API of {name}"), &mut check)
    }))
}

/// Writes rustdoc's JSON for the crates of a workspace; returns its directory.
fn write_json(workspace: &Path, target: &Path, is_release: bool) -> Result<PathBuf, TaskError> {
    let mut doc = crate::cargo();
    doc.args(["doc", "--locked", "--no-deps", "--lib", "--target-dir"]).arg(target).current_dir(workspace);
    doc.args(CRATES.map(|name| format!("--package=genomdb-{name}")));
    // This variable enables the JSON output, as `cargo-semver-checks` does itself.
    doc.env("RUSTC_BOOTSTRAP", "1").envs([("RUSTDOCFLAGS", RUSTDOC_FLAGS), ("GENOMDB_PAGE", "off")]);
    // Both workspaces share their dependencies. With equal profiles, cargo would also confuse their own crates.
    doc.args(["--config", "profile.dev.package.'*'.debug-assertions=false"]);
    doc.env("CARGO_INCREMENTAL", if is_release { "0" } else { "1" });
    step("cargo doc", &mut doc)?;
    Ok(target.join("doc"))
}
