//! `cargo xtask bench-serve`: measures the answers that a served node gives in a second over HTTP and Flight
//! SQL, the time of a region beside the same query without a server, and the speed of a large result.

use std::{path::PathBuf, process::Command};

use clap::Args;

use crate::{
    TaskError,
    bench::{build, run_to_end},
};

/// The arguments of `cargo xtask bench-serve`.
#[derive(Debug, Args)]
pub(crate) struct BenchServeArgs {
    /// Data directory with a sorted table `reads`.
    #[arg(long)]
    data: PathBuf,
    /// Duration of each measurement, in seconds.
    #[arg(long, default_value_t = 5)]
    seconds: u64,
}

/// Builds the server and its client, and runs them.
pub(crate) fn run(args: &BenchServeArgs) -> Result<(), TaskError> {
    let mut command = Command::new(build("bench_serve")?);
    run_to_end(command.arg(build("genomdb")?).arg(&args.data).arg(args.seconds.to_string()))
}
