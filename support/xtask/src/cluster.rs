//! `cargo xtask cluster N`: runs a cluster of real processes on this machine, for trying things out.

pub(crate) mod node;
mod watch;

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::mpsc::{self, Receiver, RecvTimeoutError},
    time::{Duration, Instant, SystemTime},
};

use clap::Args;
use serde::{Deserialize, de::DeserializeOwned};
use signal_hook::{
    consts::{SIGINT, SIGTERM},
    iterator::Signals,
};

use self::{node::Node, watch::Watch};
use crate::{TaskError, say, verify::workspace_root};

/// The time that the nodes have to become a cluster.
const READY_TIMEOUT: Duration = Duration::from_secs(180);
/// The time between two looks at the state of the nodes.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// The arguments of `cargo xtask cluster`.
#[derive(Debug, Args)]
pub(crate) struct ClusterArgs {
    /// Number of nodes.
    #[arg(default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=32))]
    nodes: u64,
    /// Directory for the data of the nodes, which go on with existing data; by default a temporary directory.
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Build with optimizations.
    #[arg(long)]
    release: bool,
    /// Run this binary instead of building one.
    #[arg(long, value_name = "FILE", conflicts_with = "release")]
    binary: Option<PathBuf>,
    /// Rebuild when a source file changes, and restart the nodes one at a time; with --binary, watch that file.
    #[arg(long)]
    watch: bool,
}

/// A message of cargo about something that it built.
#[derive(Debug, Deserialize)]
struct Artefact {
    executable: Option<PathBuf>,
}

/// The fields that are read of `genomdb cluster status`.
#[derive(Debug, Deserialize)]
struct Status {
    nodes: Vec<Member>,
}

/// The fields that are read of a node.
#[derive(Debug, Deserialize)]
struct Member {
    live: bool,
}

/// The fields that are read of `genomdb cluster ranges`.
#[derive(Debug, Deserialize)]
struct Ranges {
    ranges: Vec<Range>,
}

/// The fields that are read of a range.
#[derive(Debug, Deserialize)]
struct Range {
    available: bool,
    voters: Vec<u64>,
    healthy: usize,
}

/// Runs a cluster until Ctrl-C.
pub(crate) fn run(args: &ClusterArgs) -> Result<(), TaskError> {
    // Before the build, so that no change during it is missed.
    let watched = args.watch.then(|| args.binary.clone().map_or_else(workspace_root, Ok));
    let watch = watched.transpose()?.map(Watch::new);
    let binary = match &args.binary {
        Some(binary) => binary.clone(),
        None => build(args.release)?,
    };
    let temporary = tempfile::tempdir().map_err(TaskError::file("a temporary folder"))?;
    let folder = args.dir.as_deref().unwrap_or(temporary.path());
    fs::create_dir_all(folder).map_err(TaskError::file(folder))?;
    // This cluster needs little space; a disk that others have filled must not keep copies away.
    let settings = folder.join("cluster.yaml");
    fs::write(&settings, "placement: {disk_used_percent_max: 99}\n").map_err(TaskError::file(&settings))?;
    let stop = stop_signals()?;
    let mut nodes = Vec::new();
    let ended = start(&binary, folder, args.nodes, &mut nodes)
        .and_then(|()| wait_until_ready(&binary, &mut nodes, &stop))
        .and_then(|is_ready| {
            if !is_ready {
                return Ok(());
            }
            print_usage(&binary, &nodes)?;
            supervise(args, watch, &binary, folder, &mut nodes, &stop)
        });
    say("stopping")?;
    // All nodes get the signal before any is waited for; each hands leadership over as long as others run.
    nodes.iter_mut().for_each(Node::tell_to_stop);
    let stopped = nodes.into_iter().try_for_each(Node::wait);
    ended.and(stopped)
}

/// Builds the binary, and returns its path.
fn build(release: bool) -> Result<PathBuf, TaskError> {
    let root = workspace_root()?;
    let mut command = crate::cargo();
    command.args(["build", "--bin", "genomdb", "--message-format", "json-render-diagnostics"]);
    command
        .args(release.then_some("--release"))
        .current_dir(root)
        .stdin(Stdio::null())
        .stderr(Stdio::inherit());
    let output = command.output();
    let output = output.map_err(|source| TaskError::Start { program: "cargo".to_owned(), source })?;
    if !output.status.success() {
        return Err(TaskError::Input(format!("cargo build: {}", output.status)));
    }
    let text = String::from_utf8_lossy(&output.stdout);
    // Messages of cargo about other things lack these fields.
    let artefacts = text.lines().filter_map(|line| serde_json::from_str::<Artefact>(line).ok());
    let mut found = artefacts.filter_map(|artefact| artefact.executable);
    found
        .find(|path| path.file_stem().is_some_and(|name| name == "genomdb"))
        .ok_or_else(|| TaskError::Input("cargo built no genomdb".to_owned()))
}

/// Returns a channel that receives a message for each signal to end.
fn stop_signals() -> Result<Receiver<()>, TaskError> {
    let signals = Signals::new([SIGINT, SIGTERM]);
    let mut signals = signals.map_err(TaskError::file("the signals of this process"))?;
    let (send, receive) = mpsc::channel();
    std::thread::spawn(move || {
        // The thread ends with the process, or when the receiver is gone.
        signals.forever().try_for_each(|_| send.send(()))
    });
    Ok(receive)
}

/// Starts the nodes one after the other; each joins those that run.
fn start(binary: &Path, folder: &Path, count: u64, nodes: &mut Vec<Node>) -> Result<(), TaskError> {
    // Nodes of an earlier run find each other at their old addresses, in whatever order they start.
    let known = (1..=count).filter_map(|id| node::known_address(folder, id)).collect::<Vec<_>>();
    for id in 1..=count {
        let running = nodes.iter().map(|node| node.address.clone());
        let join: Vec<String> = if known.is_empty() { running.collect() } else { known.clone() };
        nodes.push(Node::start(binary, folder, id, &join)?);
    }
    Ok(())
}

/// Waits until all nodes are members and every range has its voters; false if a signal comes before.
fn wait_until_ready(binary: &Path, nodes: &mut [Node], stop: &Receiver<()>) -> Result<bool, TaskError> {
    let began = Instant::now();
    say(&format!("waiting for {} nodes to be a cluster", nodes.len()))?;
    loop {
        match stop.recv_timeout(LOOK_EVERY) {
            Err(RecvTimeoutError::Timeout) => {}
            Ok(()) | Err(RecvTimeoutError::Disconnected) => return Ok(false),
        }
        nodes.iter_mut().try_for_each(Node::check_alive)?;
        if is_ready(binary, nodes) {
            say(&format!("ready after {:.1} s", began.elapsed().as_secs_f64()))?;
            return Ok(true);
        }
        if began.elapsed() > READY_TIMEOUT {
            let limit = READY_TIMEOUT.as_secs();
            return Err(TaskError::Input(format!(
                "not a cluster after {limit} s; see the logs of the nodes"
            )));
        }
    }
}

fn is_ready(binary: &Path, nodes: &[Node]) -> bool {
    let Some(Status { nodes: members }) = ask(binary, nodes, "status") else { return false };
    let Some(Ranges { ranges }) = ask(binary, nodes, "ranges") else { return false };
    // Each range has three voters, or one if there are fewer than three nodes.
    let voters = if nodes.len() < 3 { 1 } else { 3 };
    let live = members.iter().filter(|member| member.live).count();
    live >= nodes.len()
        && ranges.iter().all(|range| range.available && range.healthy >= range.voters.len().max(voters))
}

/// Returns the answer of `genomdb cluster`, if there is one.
fn ask<T: DeserializeOwned>(binary: &Path, nodes: &[Node], what: &str) -> Option<T> {
    let mut command = Command::new(binary);
    command.args(["cluster", what, "--json", "--connect", &addresses(nodes)]);
    let output = command.stdin(Stdio::null()).stderr(Stdio::null()).output().ok()?;
    serde_json::from_slice(&output.stdout).ok()
}

fn addresses(nodes: &[Node]) -> String {
    nodes.iter().map(|node| node.address.as_str()).collect::<Vec<_>>().join(",")
}

/// Prints how to use the cluster.
fn print_usage(binary: &Path, nodes: &[Node]) -> Result<(), TaskError> {
    say("")?;
    for node in nodes {
        let Node { id, address, folder, .. } = node;
        say(&format!("node {id}: {address}, {}, log in {}", folder.display(), node.log.display()))?;
    }
    let (binary, addresses) = (binary.display(), addresses(nodes));
    say("")?;
    say(&format!("export GENOMDB_CONNECT={addresses}"))?;
    say(&format!("{binary} cluster status"))?;
    say(&format!("{binary} load examples/data/NA12878.chr11_chr20.bam"))?;
    say(&format!("{binary} query 'SELECT chrom, count(*) FROM reads GROUP BY chrom'"))?;
    say("")?;
    say("Ctrl-C stops all nodes")
}

/// Waits for Ctrl-C; meanwhile reports nodes that end, and follows the changes that `watch` finds.
fn supervise(
    args: &ClusterArgs,
    mut watch: Option<Watch>,
    binary: &Path,
    folder: &Path,
    nodes: &mut [Node],
    stop: &Receiver<()>,
) -> Result<(), TaskError> {
    let mut deployed = watch::modified(binary);
    loop {
        match stop.recv_timeout(LOOK_EVERY) {
            Err(RecvTimeoutError::Timeout) => {}
            Ok(()) | Err(RecvTimeoutError::Disconnected) => return Ok(()),
        }
        if watch.as_mut().is_some_and(Watch::has_changed) {
            match update(args, binary, &mut deployed, folder, nodes, stop) {
                Ok(true) => say("all nodes are up to date")?,
                Ok(false) => return Ok(()),
                Err(error) => say(&format!("{error}; waiting for the next change"))?,
            }
        }
        for node in nodes.iter_mut() {
            // A node that ends may be the very thing that the user tries: it is reported once, and the others
            // run on.
            if let Err(error) = node.check_alive()
                && node.is_missed()
            {
                say(&error.to_string())?;
            }
        }
    }
}

/// Rebuilds, and restarts one node at a time unless they run that build; false if a signal comes meanwhile.
fn update(
    args: &ClusterArgs,
    binary: &Path,
    deployed: &mut Option<SystemTime>,
    folder: &Path,
    nodes: &mut [Node],
    stop: &Receiver<()>,
) -> Result<bool, TaskError> {
    if args.binary.is_none() && watch::modified(&build(args.release)?) == *deployed {
        return Ok(true);
    }
    let built = watch::modified(binary);
    // Nodes that are down come first: to stop another one could cost the quorum.
    let mut order: Vec<_> = nodes.iter_mut().map(|node| node.check_alive().is_ok()).zip(0..).collect();
    order.sort_unstable();
    for (is_running, index) in order {
        if is_running && !wait_until_ready(binary, nodes, stop)? {
            return Ok(false);
        }
        if let Some(node) = nodes.get_mut::<usize>(index) {
            say(&format!("restarting node {}", node.id))?;
            node.restart(binary, folder)?;
        }
    }
    *deployed = built;
    wait_until_ready(binary, nodes, stop)
}
