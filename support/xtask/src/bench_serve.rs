//! `cargo xtask bench-serve`: measures the answers that a served node gives in a second over HTTP and Flight
//! SQL, the time of a region beside the same query without a server, and the speed of a large result.

use std::{path::PathBuf, process::Command};

use clap::Args;

use crate::{
    TaskError,
    verify::{target_directory, workspace_root},
};

/// The arguments of `cargo xtask bench-serve`.
#[derive(Debug, Args)]
pub(crate) struct BenchServeArgs {
    /// Data folder with a sorted table `reads`.
    #[arg(long)]
    data: PathBuf,
    /// Duration of each measurement, in seconds.
    #[arg(long, default_value_t = 5)]
    seconds: u64,
}

/// Builds the server and its client, and runs them.
pub(crate) fn run(args: &BenchServeArgs) -> Result<(), TaskError> {
    let root = workspace_root()?;
    let build = ["build", "--release", "--workspace", "--bin", "genomdb", "--bin", "bench_serve"];
    run_to_end(crate::cargo().args(build).current_dir(&root))?;
    let release = target_directory(&root).join("release");
    let mut command = Command::new(release.join("bench_serve"));
    command.arg(release.join("genomdb")).arg(&args.data).arg(args.seconds.to_string());
    run_to_end(&mut command)
}

fn run_to_end(command: &mut Command) -> Result<(), TaskError> {
    let program = command.get_program().to_string_lossy().into_owned();
    let status = command.status().map_err(|source| TaskError::Start { program: program.clone(), source })?;
    if status.success() { Ok(()) } else { Err(TaskError::Input(format!("{program}: {status}"))) }
}
