//! `cargo xtask verify`: runs all checks that a change must pass. It never writes into the checkout.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::Instant,
};

use clap::Args;

use crate::{TaskError, say};

/// The arguments of `cargo xtask verify`.
#[derive(Debug, Args)]
pub(crate) struct VerifyArgs {
    /// Leave out the tests, for a caller that runs them itself.
    #[arg(long)]
    without_tests: bool,
    /// Leave out rustdoc, which takes five minutes on two cores.
    #[arg(long)]
    without_rustdoc: bool,
    /// Build all targets instead of running `cargo clippy`, for a caller that has made clippy the compiler.
    #[arg(long)]
    clippy_compiles: bool,
}

/// The environment of a step: warnings of rustdoc are errors.
const STRICT_DOCS: (&str, &str) = ("RUSTDOCFLAGS", "-D warnings");

/// Runs every check, cheapest first, and stops at the first that fails.
pub(crate) fn run(args: &VerifyArgs) -> Result<(), TaskError> {
    let root = workspace_root()?;
    cargo(&root, &["fmt", "--all", "--check"])?;
    let (lint, options): (_, &[_]) =
        if args.clippy_compiles { ("build", &[]) } else { ("clippy", &["--", "-D", "warnings"]) };
    // `--tests` leaves out the tests that `cargo test` does not run.
    for targets in [&["--lib", "--bins", "--tests", "--examples"][..], &["--test=*"]] {
        cargo(&root, &[&[lint, "--workspace"], targets, options].concat())?;
    }
    if !args.without_rustdoc {
        cargo(&root, &["doc", "--workspace", "--no-deps", "--document-private-items"])?;
    }
    examples(&root)?;
    if args.without_tests { Ok(()) } else { cargo(&root, &["test", "--workspace"]) }
}

/// Returns the directory that holds the workspace.
pub(crate) fn workspace_root() -> Result<PathBuf, TaskError> {
    let own = Path::new(env!("CARGO_MANIFEST_DIR"));
    let root = own.ancestors().nth(2).map(Path::to_owned);
    root.ok_or_else(|| TaskError::Input(format!("{} is not inside a workspace", own.display())))
}

/// Returns the directory of the build products of a workspace.
pub(crate) fn target_directory(root: &Path) -> PathBuf {
    root.join(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
}

/// Runs cargo; its output goes where ours goes.
fn cargo(root: &Path, args: &[&str]) -> Result<(), TaskError> {
    let name = format!("cargo {}", args.join(" "));
    step(&name, crate::cargo().args(args).current_dir(root).env(STRICT_DOCS.0, STRICT_DOCS.1))
}

/// Runs a command that must succeed, and prints its name and its time.
pub(crate) fn step(name: &str, command: &mut Command) -> Result<(), TaskError> {
    let began = Instant::now();
    say(&format!("-- {name}"))?;
    let status = command.stdin(Stdio::null()).status();
    let status = status.map_err(|source| TaskError::Start { program: name.to_owned(), source })?;
    if !status.success() {
        return Err(TaskError::Input(format!("{name}: {status}")));
    }
    say(&format!("   ok, {:.0} s", began.elapsed().as_secs_f64()))
}

/// Combines the errors of several steps.
pub(crate) fn all_passed(results: impl IntoIterator<Item = Result<(), TaskError>>) -> Result<(), TaskError> {
    let failures = Vec::from_iter(results.into_iter().filter_map(|result| Some(result.err()?.to_string())));
    if failures.is_empty() { Ok(()) } else { Err(TaskError::Input(failures.join("; "))) }
}

/// Runs the examples: the program, and the quickstart as the README has a newcomer run it, whose output is
/// compared byte for byte. The build is that of the tests, which then need no other.
fn examples(root: &Path) -> Result<(), TaskError> {
    // Without the tests, some crates have other features, and would be compiled twice.
    cargo(root, &["build", "--workspace", "--lib", "--tests", "--bin", "gql", "--bin", "load_and_query"])?;
    let program = |name| Command::new(target_directory(root).join("debug").join(name));
    step("load_and_query", program("load_and_query").current_dir(root))?;
    say("-- examples/quickstart.gql")?;
    let directory = tempfile::tempdir().map_err(TaskError::file("a temporary folder"))?;
    let output = program("gql")
        .args(["--format", "table", "--data"])
        .arg(directory.path().join("data"))
        .args(["--file", "examples/quickstart.gql"])
        .current_dir(root)
        .stdin(Stdio::null())
        .stderr(Stdio::inherit())
        .output()
        .map_err(|source| TaskError::Start { program: "gql".to_owned(), source })?;
    if !output.status.success() {
        return Err(TaskError::Input(format!("examples/quickstart.gql: {}", output.status)));
    }
    let expected_at = root.join("examples/quickstart.out");
    let expected = fs::read_to_string(&expected_at).map_err(TaskError::file(&expected_at))?;
    let printed = String::from_utf8_lossy(&output.stdout);
    if printed == expected {
        return say("   ok");
    }
    let difference =
        printed.lines().zip(expected.lines()).position(|(printed, expected)| printed != expected);
    let line = difference.unwrap_or_else(|| printed.lines().count().min(expected.lines().count())) + 1;
    say(&printed)?;
    Err(TaskError::Input(format!(
        "examples/quickstart.gql: prints other than quickstart.out from line {line} on"
    )))
}
