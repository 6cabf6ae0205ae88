//! The released command line of `genomdb cluster`, which lacks `promote`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::args::{
    Data,
    cluster::{
        CERTS, Certs, Check, ClusterArgs, ClusterCommand, Drain, JOIN, Join, Merge, Node, RECOVER, Recover,
        Remove, Resize, Settings, Split, Status, TransferLeader,
    },
    node_address,
};

/// `genomdb cluster`.
#[derive(Args, Clone, Debug)]
pub struct Cluster {
    /// The command to run.
    #[command(subcommand)]
    pub action: Action,
    /// Addresses of one or more nodes of the cluster.
    #[arg(
        long,
        value_name = "HOST:PORT",
        env = "GENOMDB_CONNECT",
        value_delimiter = ',',
        value_parser = node_address,
        default_value = "127.0.0.1:7400",
        global = true
    )]
    pub connect: Vec<String>,
    /// Directory with the certificate that the nodes require; `genomdb cluster certs` creates it.
    #[arg(long, value_name = "DIR", env = "GENOMDB_CLUSTER_TLS", global = true)]
    pub cluster_tls: Option<PathBuf>,
    /// Print JSON, for programs.
    #[arg(long, global = true)]
    pub json: bool,
}

/// The commands of `genomdb cluster`.
#[derive(Clone, Debug, Subcommand)]
pub enum Action {
    /// Creates a cluster in a data directory, even if the directory's earlier data is lost.
    Init(Data),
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
    /// Shows the settings of placement, and changes those that are given; the ranges follow in the background.
    Settings(Settings),
    /// Makes a new cluster of the directories that survive a lost majority.
    #[command(after_help = RECOVER)]
    Recover(Recover),
    /// Makes the nodes at these addresses the only members: drains all others, and removes them once they stop.
    Resize(Resize),
}

impl From<Cluster> for ClusterArgs {
    fn from(Cluster { action, connect, cluster_tls, json }: Cluster) -> Self {
        let command = match action {
            Action::Init(options) => ClusterCommand::Init(options),
            Action::Certs(options) => ClusterCommand::Certs(options),
            Action::Status(options) => ClusterCommand::Status(options),
            Action::Ranges => ClusterCommand::Ranges,
            Action::Join(options) => ClusterCommand::Join(options),
            Action::Remove(options) => ClusterCommand::Remove(options),
            Action::Drain(options) => ClusterCommand::Drain(options),
            Action::Undrain(options) => ClusterCommand::Undrain(options),
            Action::Split(options) => ClusterCommand::Split(options),
            Action::Merge(options) => ClusterCommand::Merge(options),
            Action::TransferLeader(options) => ClusterCommand::TransferLeader(options),
            Action::Check(options) => ClusterCommand::Check(options),
            Action::Settings(options) => ClusterCommand::Settings(options),
            Action::Recover(options) => ClusterCommand::Recover(options),
            Action::Resize(options) => ClusterCommand::Resize(options),
        };
        Self { command, connect, cluster_tls, json, ..super::defaults(&["status"]) }
    }
}
