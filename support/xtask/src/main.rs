//! Tasks for the people who work on GenomDB: `simulate`, `simulate-cluster`, `bench`, `bench-kv`, `cluster`,
//! `package`, `verify`, `check-api`, `soak`.
//!
//! Nothing here is part of the database, and nothing of the database is linked in: the programs that are
//! measured or checked run as processes of their own.

mod bench;
mod bench_cluster;
mod bench_kv;
mod bench_serve;
mod check_api;
mod cluster;
mod last_release;
mod package;
mod simulate;
mod simulate_cluster;
mod soak;
mod verify;

use std::{
    io::{self, Write},
    path::{Path, PathBuf},
    process::{Command, ExitCode, Stdio},
};

use clap::{Parser, Subcommand};
use thiserror::Error;

/// The failure of a task.
#[derive(Debug, Error)]
pub(crate) enum TaskError {
    /// A file could not be read or written.
    #[error("{}: {source}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The error of the system.
        source: io::Error,
    },
    /// A program could not be started.
    #[error("{program} could not be started: {source}")]
    Start {
        /// The program.
        program: String,
        /// The error of the system.
        source: io::Error,
    },
    /// The task cannot work with its input.
    #[error("{0}")]
    Input(String),
}

impl TaskError {
    /// Returns a function that adds the file to an I/O error.
    pub(crate) fn file(path: impl AsRef<Path>) -> impl FnOnce(io::Error) -> Self {
        let path = path.as_ref().to_owned();
        move |source| Self::File { path, source }
    }
}

#[derive(Debug, Parser)]
#[command(name = "xtask", about = "Tasks for the people who work on GenomDB", version)]
struct Cli {
    #[command(subcommand)]
    task: Task,
}

#[derive(Debug, Subcommand)]
enum Task {
    /// Write a deterministic, realistic BAM of N reads.
    Simulate(simulate::SimulateArgs),
    /// Run the simulation of a cluster under faults: many seeds, or one.
    SimulateCluster(simulate_cluster::SimulateClusterArgs),
    /// Measure GenomDB against the tools found on this machine, side by side.
    Bench(bench::BenchArgs),
    /// Measure queries on one, two and five nodes.
    BenchCluster(bench_cluster::BenchClusterArgs),
    /// Run a cluster of processes on this machine until Ctrl-C.
    Cluster(cluster::ClusterArgs),
    /// Measure the replicated store against etcd, and the cost of idle ranges.
    BenchKv(bench_kv::BenchKvArgs),
    /// Measure a served node as its clients see it.
    BenchServe(bench_serve::BenchServeArgs),
    /// Make the packages that people install: a `.tar.gz` and a `.deb`.
    Package(package::PackageArgs),
    /// Run every check that a change must pass: format, lints, documentation, examples, tests.
    Verify(verify::VerifyArgs),
    /// Compare the public Rust API with that of the last release; needs `cargo-semver-checks`.
    CheckApi,
    /// Run the slow tests, and all others with a fresh seed; it takes hours.
    Soak(soak::SoakArgs),
}

/// Prints a line for the person who runs the task.
pub(crate) fn say(line: &str) -> Result<(), TaskError> {
    writeln!(io::stdout().lock(), "{line}")
        .map_err(|source| TaskError::File { path: PathBuf::from("standard output"), source })
}

/// Returns cargo as a shell starts it, without the variables that `cargo run` has set for this package. The build
/// script of ring watches these, so that DataFusion would be built again at each change between a task and a shell.
pub(crate) fn cargo() -> Command {
    let mut command = Command::new(env!("CARGO"));
    // Without it, rustup would obey a `rust-toolchain.toml` in the sources of a dependency.
    command.envs(option_env!("RUSTUP_TOOLCHAIN").map(|toolchain| ("RUSTUP_TOOLCHAIN", toolchain)));
    for (name, _) in std::env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            command.env_remove(name);
        }
    }
    command
}

/// Runs a command of cargo that must succeed, and returns its standard output.
pub(crate) fn output_of(cargo: &mut Command) -> Result<String, TaskError> {
    let output = cargo.stdin(Stdio::null()).stderr(Stdio::inherit()).output();
    let output = output.map_err(|source| TaskError::Start { program: "cargo".to_owned(), source })?;
    if !output.status.success() {
        let arguments = Vec::from_iter(cargo.get_args().map(|argument| argument.to_string_lossy()));
        return Err(TaskError::Input(format!("cargo {}: {}", arguments.join(" "), output.status)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

fn main() -> ExitCode {
    let result = match Cli::parse().task {
        Task::Simulate(args) => simulate::run(&args),
        Task::SimulateCluster(args) => simulate_cluster::run(&args),
        Task::Bench(args) => bench::run(&args),
        Task::BenchCluster(args) => bench_cluster::run(&args),
        Task::Cluster(args) => cluster::run(&args),
        Task::BenchKv(args) => bench_kv::run(&args),
        Task::BenchServe(args) => bench_serve::run(&args),
        Task::Package(args) => package::run(&args),
        Task::Verify(args) => verify::run(&args),
        Task::CheckApi => check_api::run(),
        Task::Soak(args) => soak::run(&args),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // If standard error is closed, the exit code alone tells of the failure.
            let _ = writeln!(io::stderr(), "error: {error}");
            ExitCode::FAILURE
        }
    }
}
