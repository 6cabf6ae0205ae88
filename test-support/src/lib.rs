//! The one way to skip a test, or a part of one.
//!
//! A skip is visible even though its test passes. With `GENOMDB_ORACLES=required`, as in the gate, a missing
//! oracle fails the test instead. An oracle that is installed but fails is never a reason to skip.

mod seaweed;
mod small_disk;

use std::{
    env,
    io::{self, Write as _},
    path::{Path, PathBuf},
    process::Command,
    thread,
};

pub use seaweed::Seaweed;
pub use small_disk::SmallDisk;

/// The kind of prerequisite that a test lacks.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Missing {
    /// A program or package that the gate installs.
    Oracle,
    /// A resource that the gate cannot install, such as the public corpus or a privilege.
    Resource,
}

/// Reports that the current test skips some or all of its checks.
///
/// # Panics
///
/// If an oracle is missing and `GENOMDB_ORACLES` is `required`.
#[track_caller]
pub fn skip(missing: Missing, reason: &str) {
    let is_required = env::var_os("GENOMDB_ORACLES").is_some_and(|value| value == "required");
    let line = skip_line(missing, reason, is_required);
    // The test runner captures `eprintln!`, but not writes to the handle.
    io::stderr().write_all(line.as_bytes()).expect("standard error is writable");
}

/// Returns whether a program is installed, and calls [`skip`] if it is not.
///
/// The exit status is ignored: a broken program counts as installed, and fails the test that runs it.
///
/// # Panics
///
/// If the program exists but cannot be started, or as [`skip`] does.
#[must_use]
#[track_caller]
pub fn has_program(name: &str) -> bool {
    let Err(error) = Command::new(name).arg("--version").output() else { return true };
    assert!(error.kind() == io::ErrorKind::NotFound, "cannot start {name}: {error}");
    skip(Missing::Oracle, &format!("{name} is not installed"));
    false
}

/// Returns whether the tests that take minutes are wanted, and calls [`skip`] if they are not.
#[must_use]
pub fn is_exhaustive() -> bool {
    let is_set = env::var_os("GENOMDB_EXHAUSTIVE").is_some();
    if !is_set {
        skip(Missing::Resource, "GENOMDB_EXHAUSTIVE is not set");
    }
    is_set
}

/// Returns a file or directory of the public corpus, and calls [`skip`] if it does not exist.
///
/// The corpus is in `$GENOMDB_CORPUS`, or in `../shared/data` relative to the repository.
#[must_use]
pub fn corpus_path(relative: &str) -> Option<PathBuf> {
    let default = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared/data");
    let path = env::var_os("GENOMDB_CORPUS").map_or(default, PathBuf::from).join(relative);
    if path.try_exists().unwrap_or(false) {
        return Some(path);
    }
    skip(Missing::Resource, &format!("no corpus at {}", path.display()));
    None
}

/// Returns the root of the public corpus, and calls [`skip`] if its list of files does not exist.
#[must_use]
pub fn corpus_root() -> Option<PathBuf> {
    corpus_path("ORACLE.tsv")?.parent().map(Path::to_owned)
}

#[track_caller]
fn skip_line(missing: Missing, reason: &str, is_required: bool) -> String {
    assert!(!is_required || missing != Missing::Oracle, "GENOMDB_ORACLES=required, but {reason}");
    format!("SKIPPED in {}: {reason}\n", thread::current().name().unwrap_or("a test"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn optional_oracles_and_resources_are_skipped() {
        assert!(skip_line(Missing::Oracle, "x is missing", false).ends_with(": x is missing\n"));
        assert!(skip_line(Missing::Resource, "x is missing", true).starts_with("SKIPPED in "));
    }

    #[test]
    #[should_panic(expected = "GENOMDB_ORACLES=required, but x is missing")]
    fn a_missing_required_oracle_fails() {
        skip_line(Missing::Oracle, "x is missing", true);
    }
}
