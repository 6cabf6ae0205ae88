//! Starts a node from a list of members that all nodes share, in whatever order they start.
//!
//! A node with an empty directory cannot tell a new cluster from one that is down. So while it waits, it informs
//! the others that it is empty, and the first member creates a cluster only when all others have reported that.

mod probe;

use std::{
    fs, io,
    net::TcpListener,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use genomdb_server::cluster::{Admin, ClusterNode, NodeConfig, NodeId, NodeOptions, StorageError};

use self::probe::State;
use super::membership_note::{self, EmptyDirectoryError};

const PROBE_INTERVAL: Duration = Duration::from_millis(250);
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// A node cannot start.
#[derive(Debug, thiserror::Error)]
pub(super) enum StartError {
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    EmptyDirectoryError(#[from] EmptyDirectoryError),
    #[error("cannot listen at `{0}`")]
    Listen(String, #[source] io::Error),
    #[error("`{}` belongs to a node that was removed; empty it, since it cannot be renamed", .0.display())]
    Removed(PathBuf, #[source] io::Error),
}

/// The way of an empty node into its cluster.
enum Entry {
    Create,
    /// Join; with an id, in place of the node that had this address and lost its data.
    Join(Option<NodeId>),
}

/// Starts a node. With `members` and an empty directory, it waits until it can create or join their cluster.
pub(super) fn start(
    mut config: NodeConfig,
    options: NodeOptions,
    members: &[String],
) -> Result<ClusterNode, StartError> {
    if !members.is_empty() {
        let own = config.advertise.clone().unwrap_or_else(|| config.listen.clone());
        config.join = members.iter().filter(|member| **member != own).cloned().collect();
        if !membership_note::is_new(&config.folder) {
            let node = ClusterNode::start_with(config.clone(), options.clone())?;
            if !is_removed(&node) {
                return Ok(node);
            }
            retire(&node, &config.folder)?;
        }
        let may_create = members.first() == Some(&own);
        let entry = TcpListener::bind(&config.listen).and_then(|listener| {
            probe::respond_during(listener, || wait(&config, &options, &own, may_create))
        });
        match entry.map_err(|error| StartError::Listen(config.listen.clone(), error))? {
            Entry::Create => config.join.clear(),
            Entry::Join(replaced) => config.node = config.node.or(replaced),
        }
    }
    if config.join.is_empty() {
        membership_note::check(&config.folder)?;
    }
    Ok(ClusterNode::start_with(config, options)?)
}

/// Returns whether the cluster responds, and no longer has the node.
fn is_removed(node: &ClusterNode) -> bool {
    let admin = node.storage().admin().filter(|_| node.has_others());
    let status = admin.and_then(|admin| admin.status().ok());
    status.is_some_and(|status| status.nodes.iter().all(|member| member.id != node.id()))
}

/// Stops a removed node and renames its directory, which after a forced removal may hold the last copy of data.
fn retire(node: &ClusterNode, directory: &Path) -> Result<(), StartError> {
    let kept = directory.with_added_extension(format!("removed-{}", node.id()));
    node.stop()?;
    fs::rename(directory, &kept).map_err(|error| StartError::Removed(directory.to_owned(), error))?;
    tracing::warn!(kept = %kept.display(), "this node was removed from the cluster; it joins as a new one");
    Ok(())
}

fn wait(config: &NodeConfig, options: &NodeOptions, own: &str, may_create: bool) -> Entry {
    let mut logged: Option<Instant> = None;
    loop {
        let others: Vec<_> = config.join.iter().map(|address| (address, probe::state(address))).collect();
        if may_create && others.iter().all(|(_, state)| *state == State::Empty) {
            return Entry::Create;
        }
        let running = others.iter().filter(|(_, state)| *state == State::Running);
        let running: Vec<String> = running.map(|(address, _)| (*address).clone()).collect();
        if !running.is_empty() {
            match Admin::connect_with(&running, options.tls.clone()).and_then(|admin| admin.status()) {
                Ok(status) => {
                    return Entry::Join(
                        status.nodes.iter().rfind(|node| node.address == own).map(|node| node.id),
                    );
                }
                Err(error) => tracing::warn!(%error, "the cluster cannot be joined yet"),
            }
        }
        if logged.is_none_or(|logged| logged.elapsed() >= LOG_INTERVAL) {
            tracing::info!(?others, "the data directory is empty: waiting for the other members");
            logged = Some(Instant::now());
        }
        thread::sleep(PROBE_INTERVAL);
    }
}
