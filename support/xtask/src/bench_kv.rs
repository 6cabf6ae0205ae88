//! `cargo xtask bench-kv`: measures the replicated store against etcd, three processes of each on loopback,
//! the cost of idle ranges, and that of a load through three nodes beside an embedded one.

use std::path::PathBuf;

use clap::Args;

use crate::{TaskError, verify::workspace_root};

/// The arguments of `cargo xtask bench-kv`.
#[derive(Debug, Args)]
pub(crate) struct BenchKvArgs {
    /// Duration of each run, in seconds.
    #[arg(long, default_value_t = 4)]
    seconds: u64,
    /// Number of runs of each load, with GenomDB and etcd in turn; the medians are printed.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Numbers of clients to measure with.
    #[arg(long, default_value = "1,16,256")]
    clients: String,
    /// Measure this many idle ranges instead.
    #[arg(long)]
    idle_ranges: Option<usize>,
    /// Measure loads of this file instead, embedded and through three nodes in turn.
    #[arg(long, conflicts_with = "idle_ranges")]
    load: Option<PathBuf>,
    /// Directory for the data, on the disk to measure.
    #[arg(long)]
    folder: Option<PathBuf>,
}

/// Builds the examples of `storage` that measure, and runs them.
pub(crate) fn run(args: &BenchKvArgs) -> Result<(), TaskError> {
    if let Some(file) = &args.load {
        let folder = args.folder.clone().unwrap_or_else(|| std::env::temp_dir().join("genomdb-bench-load"));
        let words = [file.display().to_string(), folder.display().to_string(), args.rounds.to_string()];
        return cargo(["run", "--release", "-p", "genomdb-loader", "--example", "load_three", "--"], &words);
    }
    // `kv_load` starts processes of `node`.
    cargo(["build", "--release", "-p", "genomdb-storage", "--example", "node", "--example", "kv_load"], &[])?;
    let seconds = args.seconds.to_string();
    let mut words = match args.idle_ranges {
        Some(ranges) => vec!["idle".to_owned(), ranges.to_string(), seconds],
        None => vec!["compare".to_owned(), seconds, args.rounds.to_string(), args.clients.clone()],
    };
    words.extend(args.folder.as_ref().map(|folder| folder.display().to_string()));
    cargo(["run", "--release", "-p", "genomdb-storage", "--example", "kv_load", "--"], &words)
}

fn cargo<const N: usize>(words: [&str; N], more: &[String]) -> Result<(), TaskError> {
    let mut command = crate::cargo();
    command.args(words).args(more).current_dir(workspace_root()?);
    let status =
        command.status().map_err(|source| TaskError::Start { program: "cargo".to_owned(), source })?;
    if status.success() {
        Ok(())
    } else {
        Err(TaskError::Input(format!("cargo {}: {status}", words.join(" "))))
    }
}
