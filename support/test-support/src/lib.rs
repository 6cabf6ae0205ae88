//! The parts that all tests share: skips, seeds, waits, ports, child processes and generated pages.
//!
//! `cargo test` uses no outside tool and no outside file. `GENOMDB_ORACLES=required`, as in the gate, turns the oracles
//! on, and a missing one then fails its test. A skip is visible even though its test passes.

mod generated;
mod ports;
mod seaweed;
mod small_disk;
mod wait;

use std::{
    env,
    ffi::OsString,
    io::{self, Write as _},
    path::{Path, PathBuf},
    process::Command,
    thread,
};

pub use generated::check_generated_parts;
pub use ports::reserved_address;
pub use seaweed::Seaweed;
pub use small_disk::SmallDisk;
pub use wait::{PATIENCE, Wait, eventually};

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

/// Returns whether tests may use an outside tool, and calls [`skip`] if not.
#[must_use]
pub fn may_use(oracle: &str) -> bool {
    let is_set = env::var_os("GENOMDB_ORACLES").is_some();
    if !is_set {
        skip(Missing::Oracle, &format!("{oracle} is used only with GENOMDB_ORACLES"));
    }
    is_set
}

/// Returns whether a program is installed and may be used, and calls [`skip`] if not.
///
/// The exit status is ignored: a broken program counts as installed, and fails the test that runs it.
///
/// # Panics
///
/// If the program exists but cannot be started, or as [`skip`] does.
#[must_use]
#[track_caller]
pub fn has_program(name: &str) -> bool {
    if !may_use(name) {
        return false;
    }
    let Err(error) = Command::new(name).arg("--version").output() else { return true };
    assert!(error.kind() == io::ErrorKind::NotFound, "cannot start {name}: {error}");
    skip(Missing::Oracle, &format!("{name} is not installed"));
    false
}

/// Returns the Python with the packages of `tests/clients/requirements.txt`, and calls [`skip`] if there is none.
#[must_use]
#[track_caller]
pub fn python() -> Option<OsString> {
    let python = env::var_os("GENOMDB_PYTHON");
    if python.is_none() {
        skip(Missing::Oracle, "GENOMDB_PYTHON does not name a Python with tests/clients/requirements.txt");
    }
    python
}

/// Returns the seed of a test's random numbers, and prints it: `GENOMDB_SEED`, or else 1.
///
/// # Panics
///
/// If the variable is no number.
#[must_use]
pub fn seed() -> u64 {
    let seed = env::var("GENOMDB_SEED").map_or(1, |text| text.parse().expect("GENOMDB_SEED is a number"));
    eprintln!("GENOMDB_SEED={seed}");
    seed
}

/// Returns the size of a long test: `usual`, or `in_soak` if `GENOMDB_SOAK` is set.
pub fn sized<T>(usual: T, in_soak: T) -> T {
    if env::var_os("GENOMDB_SOAK").is_some() { in_soak } else { usual }
}

/// Returns the arguments with which a test executable runs only the test `name` of a `module_path!()`.
#[must_use]
pub fn only_test(module: &str, name: &str) -> [String; 4] {
    let path = Vec::from_iter(module.split("::").skip(1).chain([name])).join("::");
    ["--exact", &path, "--include-ignored", "--nocapture"].map(str::to_owned)
}

/// Runs the test `name` of a `module_path!()` in another process, as `prepare` sets it up; returns its output.
///
/// # Panics
///
/// Unless that test passes.
#[track_caller]
pub fn run_in_child(module: &str, name: &str, prepare: impl FnOnce(&mut Command) -> &mut Command) -> String {
    let mut command = Command::new(env::current_exe().expect("a test has an executable"));
    let output = prepare(command.args(only_test(module, name))).output().expect("the executable starts");
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success() && printed.contains("1 passed"), "{printed}");
    printed
}

/// Returns a file or directory of the public corpus in `$GENOMDB_CORPUS`, and calls [`skip`] if it does not exist.
///
/// # Panics
///
/// If it does not exist, and `GENOMDB_SOAK` is set.
#[must_use]
pub fn corpus_path(relative: &str) -> Option<PathBuf> {
    let path = env::var_os("GENOMDB_CORPUS").map(|root| Path::new(&root).join(relative));
    let path = path.filter(|path| path.try_exists().unwrap_or(false));
    if path.is_none() {
        let reason = format!("GENOMDB_CORPUS does not name a directory with {relative}");
        assert!(sized(true, false), "{reason}");
        skip(Missing::Resource, &reason);
    }
    path
}

/// Returns the root of the public corpus, and calls [`skip`] if its list of files does not exist.
#[must_use]
pub fn corpus_root() -> Option<PathBuf> {
    corpus_path("ORACLE.tsv")?.parent().map(Path::to_owned)
}

/// Lists the blob files of a data directory that is not encrypted.
///
/// # Errors
///
/// If its directory `state` cannot be read.
pub fn blob_files(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let paths = std::fs::read_dir(directory.join("state"))?.map(|entry| Ok(entry?.path()));
    let mut paths = paths.collect::<io::Result<Vec<PathBuf>>>()?;
    paths
        .retain(|path| path.extension().is_some_and(|extension| extension == "blob" || extension == "eblob"));
    Ok(paths)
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
