//! `cargo xtask bench`: builds a release, and times the workloads of `tests/benchmark` beside their peers.

use std::{ffi::OsString, path::PathBuf, process::Command};

use clap::Args;

use crate::{
    TaskError,
    verify::{target_directory, workspace_root},
};

/// The arguments of `cargo xtask bench`.
#[derive(Debug, Args)]
pub(crate) struct BenchArgs {
    /// Those of `tests/benchmark/run.py`: `--sources DIR --work DIR [--tier large] [--only REGEX] [--runs N]`.
    #[arg(required = true, allow_hyphen_values = true)]
    arguments: Vec<OsString>,
}

/// Runs the task.
pub(crate) fn run(args: &BenchArgs) -> Result<(), TaskError> {
    let mut command = Command::new(std::env::var_os("GENOMDB_PYTHON").unwrap_or_else(|| "python3".into()));
    command.arg(workspace_root()?.join("tests/benchmark/run.py")).arg("--genomdb").arg(build("genomdb")?);
    run_to_end(command.args(&args.arguments))
}

/// Builds a program for release, and returns its path.
pub(crate) fn build(program: &str) -> Result<PathBuf, TaskError> {
    let root = workspace_root()?;
    run_to_end(
        crate::cargo().args(["build", "--release", "--workspace", "--bin", program]).current_dir(&root),
    )?;
    Ok(target_directory(&root).join("release").join(program))
}

pub(crate) fn run_to_end(command: &mut Command) -> Result<(), TaskError> {
    let program = command.get_program().to_string_lossy().into_owned();
    let status = command.status().map_err(|source| TaskError::Start { program: program.clone(), source })?;
    if status.success() { Ok(()) } else { Err(TaskError::Input(format!("{program}: {status}"))) }
}
