//! The command line of `genomdb cluster`.

use std::{path::PathBuf, time::Duration};

use clap::{Args, Subcommand};
use genomdb_engine::ByteCount;

#[expect(deprecated)]
pub use crate::compat::{Cluster, ClusterAction as Action};

/// `genomdb cluster`.
#[derive(Args, Debug)]
pub(crate) struct ClusterArgs {
    /// The command to run.
    #[command(subcommand)]
    pub(crate) command: ClusterCommand,
    /// Addresses of one or more nodes of the cluster.
    #[arg(
        long,
        value_name = "HOST:PORT",
        env = "GENOMDB_CONNECT",
        value_delimiter = ',',
        value_parser = super::node_address,
        default_value = "127.0.0.1:7400",
        global = true
    )]
    pub(crate) connect: Vec<String>,
    /// Directory with the certificate that the nodes require; `genomdb cluster certs` creates it.
    #[arg(long, value_name = "DIR", env = "GENOMDB_CLUSTER_TLS", global = true)]
    pub(crate) cluster_tls: Option<PathBuf>,
    /// Print JSON, for programs.
    #[arg(long, global = true)]
    pub(crate) json: bool,
}

/// The commands of `genomdb cluster`.
#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Creates a new cluster in a data directory, even if that directory has lost the data of an earlier cluster.
    Init(super::Data),
    /// Creates or renews the certificates for mutual TLS between nodes.
    #[command(after_help = CERTS)]
    Certs(Certs),
    /// Shows the nodes, the number of ranges with too few replicas, and the tasks in progress.
    Status(Status),
    /// Shows the ranges: their keys, replicas, size and load.
    Ranges,
    /// Waits until a node is a member and holds replicas; prints how to start the node.
    #[command(after_help = JOIN)]
    Join(Join),
    /// Removes a drained or lost node from the cluster.
    Remove(Remove),
    /// Moves leaders and replicas off a node; it stays a member.
    Drain(Drain),
    /// Puts a drained node back into service.
    Undrain(Node),
    /// Splits a range in two.
    Split(Split),
    /// Merges a range of at most 16 MiB into the one before it.
    Merge(Merge),
    /// Makes another node the leader of a range.
    TransferLeader(TransferLeader),
    /// Compares the replicas of ranges; exits with code 1 if they differ.
    Check(Check),
    /// Shows or changes the settings for ranges and replicas; the cluster applies changes in the background.
    Settings(Settings),
    /// Builds a new cluster from the surviving data directories, after a majority of the nodes is lost.
    #[command(after_help = RECOVER)]
    Recover(Recover),
    /// Makes the nodes at these addresses the only members: drains all others, and removes them once they stop.
    Resize(Resize),
    /// Turns a read replica into a voting node.
    Promote(Node),
}

/// `genomdb cluster resize`.
#[derive(Args, Clone, Debug)]
pub struct Resize {
    /// The advertised addresses of the nodes that stay; the command waits until they have joined.
    #[arg(value_name = "HOST:PORT", required = true, value_delimiter = ',', value_parser = super::node_address)]
    pub members: Vec<String>,
    /// Return when the other nodes hold no replicas and can be stopped; do not wait for new nodes to join.
    #[arg(long)]
    pub drain_only: bool,
    /// Maximum time to wait, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 3600)]
    pub timeout: u64,
}

/// `genomdb cluster settings`.
#[derive(Args, Clone, Debug)]
pub struct Settings {
    /// Number of replicas of each range: 1, 3, 5, 7 or 9.
    #[arg(long, value_name = "COUNT")]
    pub replicas: Option<usize>,
    /// Size at which a range is split: `512MiB`, `8GiB`; at least `64KiB`.
    #[arg(long, value_name = "SIZE")]
    pub range_size: Option<ByteCount>,
    /// Repair rate: how many replicas may start to be copied in one minute; at least 1.
    #[arg(long, value_name = "COUNT")]
    pub moves_per_minute: Option<usize>,
    /// Number of replicas that are copied to or from one node at the same time.
    #[arg(long, value_name = "COUNT")]
    pub moves_per_node: Option<usize>,
    /// Time after which the replicas of an unresponsive node are replaced, such as `30m`.
    #[arg(long, value_name = "TIME", value_parser = super::parse_duration)]
    pub down_after: Option<Duration>,
}

/// `genomdb cluster certs`.
#[derive(Args, Clone, Debug)]
pub struct Certs {
    /// A name for each node or client; each gets a directory of that name.
    #[arg(value_name = "NAME", required = true)]
    pub names: Vec<String>,
    /// The directory of the certificate authority, which the first run creates.
    #[arg(long, value_name = "DIR", default_value = "genomdb-certs")]
    pub out: PathBuf,
    /// Number of days for which the certificates are valid.
    #[arg(long, value_name = "DAYS", default_value_t = 825, value_parser = clap::value_parser!(u16).range(1..=7300))]
    pub days: u16,
}

pub(crate) const CERTS: &str = "\
Examples:
  genomdb cluster certs node1 node2 node3 admin
  genomdb serve --data DIR --cluster-tls genomdb-certs/node1
  genomdb cluster status --cluster-tls genomdb-certs/admin

Run it again to add a name or to renew one; a node reads its directory again on SIGHUP.";

/// `genomdb cluster recover`.
#[derive(Args, Clone, Debug)]
pub struct Recover {
    /// The data directories of all surviving nodes, which must be stopped; the first one receives the data.
    #[arg(value_name = "DIR", required = true)]
    pub directories: Vec<PathBuf>,
}

pub(crate) const RECOVER: &str = "\
The first directory becomes the only node of a new cluster, with the newest replica of each range that any of the
directories has; it needs room for a copy of all data. The others are emptied, and can join it. Nodes of the old
cluster are refused from then on. The old files stay in `damaged-*` until VACUUM.";

/// `genomdb cluster status`.
#[derive(Args, Clone, Debug)]
pub struct Status {
    /// Wait until every range has all its replicas and no task is in progress, for at most this many seconds.
    #[arg(long, value_name = "SECONDS")]
    pub wait: Option<u64>,
    /// Exit with code 1 unless every range has all its replicas.
    #[arg(long)]
    pub healthy: bool,
}

/// A command about one node.
#[derive(Args, Clone, Debug)]
pub struct Node {
    /// The id of the node.
    pub node: u64,
}

/// `genomdb cluster join`.
#[derive(Args, Clone, Debug)]
pub struct Join {
    /// The id of the node.
    pub node: u64,
    /// Maximum time to wait for the node, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 120)]
    pub timeout: u64,
}

/// `genomdb cluster remove`.
#[derive(Args, Clone, Debug)]
pub struct Remove {
    /// The node id; it is never reused.
    pub node: u64,
    /// Remove a node whose disk is lost; other nodes make new replicas of its data.
    #[arg(long)]
    pub force: bool,
}

/// `genomdb cluster drain`.
#[derive(Args, Clone, Debug)]
pub struct Drain {
    /// The id of the node.
    pub node: u64,
    /// Wait until the node holds no replicas, for at most this many seconds.
    #[arg(long, value_name = "SECONDS")]
    pub wait: Option<u64>,
}

/// `genomdb cluster split`.
#[derive(Args, Clone, Debug)]
pub struct Split {
    /// The id of the range.
    pub range: u64,
    /// The first key of the second part, written as in the output of `ranges`; by default the middle of the
    /// range.
    #[arg(long, value_name = "KEY")]
    pub at: Option<String>,
}

/// `genomdb cluster merge`.
#[derive(Args, Clone, Debug)]
pub struct Merge {
    /// The id of the range.
    pub range: u64,
}

/// `genomdb cluster transfer-leader`.
#[derive(Args, Clone, Debug)]
pub struct TransferLeader {
    /// The id of the range.
    pub range: u64,
    /// The id of the node that becomes the leader.
    pub node: u64,
}

/// `genomdb cluster check`.
#[derive(Args, Clone, Debug)]
pub struct Check {
    /// The id of the range.
    #[arg(required_unless_present = "all")]
    pub range: Option<u64>,
    /// Check every range.
    #[arg(long, conflicts_with = "range")]
    pub all: bool,
}

pub(crate) const JOIN: &str = "\
A node joins by itself when it is started:
  genomdb serve --data DIR --node-id 4 --listen HOST:PORT --join 127.0.0.1:7400
This command waits until the node is a member and holds replicas, so that a script can continue.";

pub(crate) const EXAMPLES: &str = "\
Examples:
  genomdb cluster status
  genomdb cluster status --connect node1:7400,node2:7400 --json
  genomdb cluster ranges
  genomdb cluster certs node1 node2 node3 admin
  genomdb cluster join 4                 waits until node 4 is a member and holds replicas
  genomdb cluster drain 2 --wait 600 && genomdb cluster remove 2
  genomdb cluster resize node1:7400 node2:7400 node3:7400 --drain-only
  genomdb cluster split 2 --at '\\x06\\x00\\x00\\x00\\x02'
  genomdb cluster transfer-leader 2 3
  genomdb cluster check --all
  genomdb cluster settings --replicas 5 --moves-per-minute 60
  genomdb cluster recover /data/node1    after a majority is lost for good

Exit codes: 0 done, 1 refused, timed out, or replicas differ, 2 wrong usage, 3 the cluster does not respond,
130 interrupted.";
