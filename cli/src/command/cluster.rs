//! `genomdb cluster`: shows the state of a cluster, and changes it for an operator.

mod certs;
mod recover;
mod resize;
mod show;

use std::{
    cell::OnceCell,
    path::Path,
    process::ExitCode,
    time::{Duration, Instant},
};

use genomdb_server::cluster::{
    Admin, ClusterNode, NodeConfig, NodeId, NodeState, RangeId, ReplicaChecksum, Status, StorageError,
    key_text::{self, BadKey},
    quorum, report,
};
use serde_json::{Value, json};

#[expect(deprecated)]
pub use crate::compat::run_cluster as run;
use crate::{
    args::cluster::{self, Check, ClusterArgs, ClusterCommand, Drain, Join, Settings, Split},
    command::serve::membership_note,
    exit,
};

/// The time between two polls of a state that a command waits for.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The failure of a command.
#[derive(Debug, thiserror::Error)]
enum ClusterError {
    /// The cluster refuses, or does not respond.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The cluster did not reach the awaited state in time.
    #[error("timed out after {} s of waiting until {what}", limit.as_secs())]
    NotInTime { what: String, limit: Duration },
    /// Replicas of a range have different contents.
    #[error(
        "replicas of range {ranges} differ; a replica is rebuilt when its node starts with an empty \
         directory"
    )]
    Differ { ranges: String },
    /// Replicas of a range did not respond.
    #[error("not every replica of range {ranges} responded; those that did are identical")]
    Silent { ranges: String },
    /// Not every range has all its copies.
    #[error("{under_replicated} ranges have too few replicas, and {unavailable} are unavailable")]
    Unhealthy { under_replicated: usize, unavailable: usize },
    /// A resize would lower the number of replicas.
    #[error(
        "only {nodes} of the members would stay, too few for {replicas} replicas; check the addresses, or first \
         lower `cluster settings --replicas`"
    )]
    TooFewNodes { nodes: usize, replicas: usize },
    #[error("node {0} is no read replica")]
    NoReadReplica(u64),
    #[error(transparent)]
    Key(#[from] BadKey),
}

impl ClusterError {
    fn report(&self) -> ExitCode {
        let code = match self {
            Self::Key(_) => exit::USAGE,
            Self::Storage(StorageError::Unavailable { .. } | StorageError::Io { .. }) => exit::UNREACHABLE,
            _ => exit::FAILED,
        };
        exit::fail(code, self)
    }
}

/// Runs `genomdb cluster`.
pub(crate) fn execute(arguments: &ClusterArgs) -> ExitCode {
    let output = Output { json: arguments.json };
    match &arguments.command {
        ClusterCommand::Init(data) => init(&data.data),
        ClusterCommand::Certs(options) => certs::run(options, output),
        ClusterCommand::Recover(options) => recover::run(options, output),
        ClusterCommand::Settings(options) => connect(arguments, |admin| settings(admin, options, output)),
        ClusterCommand::Status(options) => connect(arguments, |admin| status(admin, options, output)),
        ClusterCommand::Ranges => connect(arguments, |admin| {
            let status = admin.status()?;
            output.print(|| show::ranges(&status), || json!(report::Ranges::from(&status)));
            Ok(())
        }),
        ClusterCommand::Join(options) => {
            let addresses = super::present(&arguments.connect).join(",");
            connect(arguments, |admin| join(admin, options, &addresses, output))
        }
        ClusterCommand::Remove(options) => connect(arguments, |admin| {
            if options.force {
                warn_of_lost_majorities(&admin.status()?, NodeId(options.node));
            }
            admin.remove(NodeId(options.node), options.force)?;
            output.done(&format!("node {} is no longer a member", options.node));
            Ok(())
        }),
        ClusterCommand::Drain(options) => connect(arguments, |admin| drain(admin, options, output)),
        ClusterCommand::Resize(options) => connect(arguments, |admin| resize::run(admin, options, output)),
        ClusterCommand::Undrain(options) => connect(arguments, |admin| {
            admin.drain(NodeId(options.node), false)?;
            output.done(&format!("node {} is back in service", options.node));
            Ok(())
        }),
        ClusterCommand::Split(options) => connect(arguments, |admin| split(admin, options, output)),
        ClusterCommand::Merge(options) => connect(arguments, |admin| {
            admin.merge(RangeId(options.range))?;
            output.done(&format!("range {} is being merged", options.range));
            Ok(())
        }),
        ClusterCommand::TransferLeader(options) => connect(arguments, |admin| {
            let (range, node) = (RangeId(options.range), NodeId(options.node));
            admin.transfer_leader(range, node)?;
            output.done(&format!("range {range} is being handed to node {node}"));
            Ok(())
        }),
        ClusterCommand::Check(options) => connect(arguments, |admin| check(admin, options, output)),
        ClusterCommand::Promote(options) => connect(arguments, |admin| promote(admin, options.node, output)),
    }
}

/// Runs a command on the cluster of `--connect`.
fn connect(arguments: &ClusterArgs, command: impl FnOnce(&Admin) -> Result<(), ClusterError>) -> ExitCode {
    let addresses = super::present(&arguments.connect);
    if addresses.is_empty() {
        eprintln!("error: --connect (GENOMDB_CONNECT) names no node");
        return ExitCode::from(exit::USAGE);
    }
    let tls = match super::cluster_tls(arguments.cluster_tls.as_deref()) {
        Ok(tls) => tls,
        Err(error) => return exit::fail(exit::USAGE, &error),
    };
    let result =
        Admin::connect_with(&addresses, tls).map_err(ClusterError::from).and_then(|admin| command(&admin));
    match result {
        Ok(()) => ExitCode::from(exit::DONE),
        Err(error) => error.report(),
    }
}

/// Makes a directory the first node of a new cluster.
fn init(directory: &Path) -> ExitCode {
    if let Err(error) = membership_note::forget(directory) {
        return exit::fail(exit::FAILED, &error);
    }
    let mut config = NodeConfig::new(directory);
    if let Err(error) = crate::args::encryption::add_keys(&mut config.storage) {
        return exit::fail(exit::UNREACHABLE, &error);
    }
    let node = match ClusterNode::start(config) {
        Ok(node) => node,
        Err(error) => return exit::fail(exit::UNREACHABLE, &error),
    };
    let (directory, id, cluster) = (directory.display(), node.id(), node.cluster());
    match node.stop() {
        Ok(()) => {
            println!(
                "`{directory}` is node {id} of cluster {cluster:016x}; `genomdb serve --data {directory}` starts it"
            );
            ExitCode::from(exit::DONE)
        }
        Err(error) => exit::fail(exit::FAILED, &error),
    }
}

fn status(admin: &Admin, options: &cluster::Status, output: Output) -> Result<(), ClusterError> {
    let status = match options.wait {
        Some(seconds) => wait_until_settled(admin, seconds).inspect_err(|_| explain(admin))?,
        None => admin.status()?,
    };
    let report = report::Cluster::with_versions(&status, admin);
    output.print(|| show::status(&status, &report, &admin.lags().unwrap_or_default()), || json!(report));
    let Status { under_replicated, unavailable, .. } = status;
    let healthy = under_replicated == 0 && unavailable == 0;
    if options.healthy && !healthy {
        return Err(ClusterError::Unhealthy { under_replicated, unavailable });
    }
    Ok(())
}

fn promote(admin: &Admin, node: u64, output: Output) -> Result<(), ClusterError> {
    if !admin.status()?.nodes.iter().any(|member| member.id.0 == node && member.is_read_replica()) {
        return Err(ClusterError::NoReadReplica(node));
    }
    admin.promote(NodeId(node))?;
    output.done(&format!("node {node} may now vote"));
    Ok(())
}

/// Names the ranges whose other voters are no running majority.
fn warn_of_lost_majorities(status: &Status, node: NodeId) {
    let is_left = |voter: &&NodeId| {
        **voter != node && status.nodes.iter().any(|other| other.id == **voter && other.live)
    };
    let lost = status.ranges.iter().filter(|range| {
        range.voters.contains(&node)
            && range.voters.iter().filter(is_left).count() < quorum(range.voters.len())
    });
    let lost = Vec::from_iter(lost.map(|range| range.descriptor.id.to_string())).join(", ");
    if !lost.is_empty() {
        eprintln!(
            "warning: without node {node}, range {lost} has no majority; keep the node's directory, and start the \
             other nodes that are down, or run `genomdb cluster recover`"
        );
    }
}

/// The form of the printed results.
#[derive(Clone, Copy)]
struct Output {
    json: bool,
}

impl Output {
    fn print(self, text: impl FnOnce() -> String, value: impl FnOnce() -> Value) {
        if self.json {
            println!("{:#}", value());
        } else {
            print!("{}", text());
        }
    }

    fn done(self, text: &str) {
        self.print(|| format!("{text}\n"), || json!({ "done": text }));
    }
}

/// Prints the state that a command has waited for in vain, since it names the cause.
fn explain(admin: &Admin) {
    if let Ok(status) = admin.status() {
        eprint!("{}", show::status(&status, &report::Cluster::with_versions(&status, admin), &[]));
    }
}

/// Returns whether every range has all its copies, and nothing is under way.
fn is_settled(status: &Status) -> bool {
    // The driver moves nothing to a node until it knows its disk.
    let have_reported =
        status.nodes.iter().all(|node| !node.live || node.replicas > 0 || node.capacity_bytes > 0);
    status.under_replicated == 0 && status.unavailable == 0 && status.operators.is_empty() && have_reported
}

/// The progress towards the state that a command waits for.
enum Progress {
    Pending,
    /// Done, unless the driver only pauses between two moves.
    Likely,
    Done,
}

fn settling(status: &Status) -> Progress {
    // A node that has just joined is not live before its first report.
    let copies = status.nodes.iter().filter(|node| node.takes_voters()).map(|node| node.replicas);
    let mut readers =
        status.nodes.iter().filter(|node| node.is_read_replica() && node.state == NodeState::Active);
    let is_copying = readers.any(|node| node.live && node.replicas < status.ranges.len());
    match (is_settled(status) && !is_copying, copies.clone().max() <= copies.min().map(|fewest| fewest + 1)) {
        (false, _) => Progress::Pending,
        (true, false) => Progress::Likely,
        (true, true) => Progress::Done,
    }
}

/// Waits until every range has its replicas, by reports from after the call: a node that has just stopped still counts
/// as live for some seconds.
fn wait_until_settled(admin: &Admin, seconds: u64) -> Result<Status, ClusterError> {
    let (began, first_status) = (Instant::now(), OnceCell::new());
    wait(admin, seconds, "every range has all its replicas", |status| {
        let since = first_status.get_or_init(Instant::now).elapsed();
        let is_stale = status.nodes.iter().any(|node| node.live && node.silent >= since);
        if is_stale && began.elapsed().as_secs() < seconds { Progress::Pending } else { settling(status) }
    })
}

/// Polls the status until a state is reached, or has been likely for a while, or is likely when the `seconds` are over.
fn wait(
    admin: &Admin,
    seconds: u64,
    what: &str,
    progress: impl Fn(&Status) -> Progress,
) -> Result<Status, ClusterError> {
    const PAUSE_MAX: Duration = Duration::from_secs(4);
    let limit = Duration::from_secs(seconds);
    let (began, mut pending_at) = (Instant::now(), Instant::now());
    loop {
        let survey = admin.survey();
        let is_over = began.elapsed() >= limit;
        match survey {
            Ok(status) => match progress(&status) {
                Progress::Pending => pending_at = Instant::now(),
                Progress::Likely if !is_over && pending_at.elapsed() < PAUSE_MAX => {}
                Progress::Likely | Progress::Done => return Ok(status),
            },
            // A leader that changes meanwhile is no reason to give up early.
            Err(StorageError::Unavailable { .. }) if !is_over => {}
            Err(error) => return Err(error.into()),
        }
        if is_over {
            return Err(ClusterError::NotInTime { what: what.to_owned(), limit });
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn join(admin: &Admin, options: &Join, addresses: &str, output: Output) -> Result<(), ClusterError> {
    let id = NodeId(options.node);
    let is_member = |status: &Status| status.nodes.iter().any(|node| node.id == id && node.live);
    if !admin.status().is_ok_and(|status| is_member(&status)) {
        eprintln!("waiting for node {id}; run this on its machine:");
        eprintln!("  genomdb serve --data DIR --node-id {id} --listen HOST:PORT --join {addresses}");
    }
    let holds = |status: &Status| {
        let node = status.nodes.iter().find(|node| node.id == id && node.live);
        // Where the ranges are balanced already, the new node need not get any.
        node.map_or(
            Progress::Pending,
            |node| if node.replicas > 0 { Progress::Done } else { settling(status) },
        )
    };
    let status = wait(admin, options.timeout, &format!("node {id} is a member and holds replicas"), holds)?;
    let replicas = status.nodes.iter().find(|node| node.id == id).map_or(0, |node| node.replicas);
    let copies = if replicas == 1 { "1 copy".to_owned() } else { format!("{replicas} copies") };
    output.done(&format!("node {id} is a member and holds {copies}"));
    Ok(())
}

fn drain(admin: &Admin, options: &Drain, output: Output) -> Result<(), ClusterError> {
    let id = NodeId(options.node);
    admin.drain(id, true)?;
    let Some(seconds) = options.wait else {
        output.done(&format!("node {id} is being drained; `cluster status` shows what it still holds"));
        return Ok(());
    };
    let is_empty = |status: &Status| {
        let holds_any = status.nodes.iter().any(|node| node.id == id && node.replicas > 0);
        if holds_any { Progress::Pending } else { Progress::Done }
    };
    wait(admin, seconds, &format!("node {id} holds nothing"), is_empty)?;
    output.done(&format!("node {id} holds nothing"));
    Ok(())
}

fn settings(admin: &Admin, options: &Settings, output: Output) -> Result<(), ClusterError> {
    let before = admin.settings()?;
    let mut after = before.clone();
    after.replicas = options.replicas.unwrap_or(before.replicas);
    after.range_bytes_max = options.range_size.map_or(before.range_bytes_max, |size| size.0);
    after.moves_per_minute_max = options.moves_per_minute.unwrap_or(before.moves_per_minute_max);
    after.snapshots_per_node_max = options.moves_per_node.unwrap_or(before.snapshots_per_node_max);
    after.down_after = options.down_after.unwrap_or(before.down_after);
    if after != before {
        admin.set_settings(&after)?;
    }
    let (replicas, size, seconds) = (after.replicas, after.range_bytes_max, after.down_after.as_secs_f64());
    let (per_minute, per_node) = (after.moves_per_minute_max, after.snapshots_per_node_max);
    output.print(
        || format!("replicas          {replicas}\nrange-size        {}\nmoves-per-minute  {per_minute}\nmoves-per-node    {per_node}\ndown-after        {seconds}s\n", genomdb_engine::ByteCount(size)),
        || json!({ "replicas": replicas, "range_bytes": size, "moves_per_minute": per_minute, "moves_per_node": per_node, "down_after_seconds": seconds }),
    );
    Ok(())
}

fn split(admin: &Admin, options: &Split, output: Output) -> Result<(), ClusterError> {
    let at = options.at.as_deref().map(key_text::parse).transpose()?;
    admin.split(RangeId(options.range), at)?;
    output.done(&format!("range {} is being split", options.range));
    Ok(())
}

fn check(admin: &Admin, options: &Check, output: Output) -> Result<(), ClusterError> {
    let ranges = match options.range {
        Some(range) => vec![RangeId(range)],
        None => admin.status()?.ranges.iter().map(|range| range.descriptor.id).collect(),
    };
    let mut checked = Vec::new();
    for range in ranges {
        match admin.check(range) {
            // The range was merged meanwhile.
            Err(StorageError::RangeAbsent { .. }) if options.all => {}
            replicas => checked.push((range, replicas?)),
        }
    }
    output.print(|| show::checks(&checked), || json!(report::Checks::from(checked.as_slice())));
    let ranges_where = |is_so: fn(&[ReplicaChecksum]) -> bool| {
        let matching = checked.iter().filter(|(_, replicas)| is_so(replicas));
        matching.map(|(range, _)| range.to_string()).collect::<Vec<_>>().join(", ")
    };
    match (ranges_where(differ), ranges_where(|replicas| !report::are_equal(replicas))) {
        (ranges, _) if !ranges.is_empty() => Err(ClusterError::Differ { ranges }),
        (_, ranges) if !ranges.is_empty() => Err(ClusterError::Silent { ranges }),
        _ => Ok(()),
    }
}

/// Returns whether the replicas that responded have different contents.
fn differ(replicas: &[ReplicaChecksum]) -> bool {
    let mut checksums = replicas.iter().filter_map(|replica| replica.checksum);
    checksums.next().is_some_and(|first| checksums.any(|other| other != first))
}
