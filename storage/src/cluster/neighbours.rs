//! Nodes greet each other each second, and learn the time, new addresses, and whether their own directory is whole.
//!
//! A node whose log ends before the position that another one heard of has lost entries since: it runs on an older
//! copy of its directory, or on a disk that lost durable bytes. Its votes and acknowledgements are not to be trusted;
//! it counts as damaged, and is repaired as such.

use std::{
    collections::BTreeSet,
    sync::{Arc, Weak},
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::join_all;

use super::peers::PeersFile;
use crate::{
    clock::{Clock as _, ClusterClock},
    error::StorageError,
    fence::Fence,
    log::Log,
    network::{CallError, Lane, Transport},
    node::{Node, NodeIdentity, Opened},
    range::NodeId,
    rpc::{Hello, LastHeard, Peer, Request, Welcome, decode_or_default},
};

/// The time between two greetings.
const EVERY: Duration = Duration::from_secs(1);
/// The time that a node has to respond to one.
pub(super) const TIMEOUT: Duration = Duration::from_secs(1);
/// Turns after which the known addresses are written to the directory.
const SAVE_AFTER: u32 = 10;
/// Turns without a response after which the operator is warned, and then again.
const WARN_AFTER: u32 = 10;
const WARN_EVERY: u32 = 120;

/// The other nodes, as a node reaches them.
pub(crate) struct Neighbours {
    pub(crate) peers: Arc<PeersFile>,
    pub(crate) transport: Arc<dyn Transport>,
    /// The address at which others reach this node.
    pub(crate) address: String,
    /// The addresses of nodes that were given when this one was started.
    pub(crate) seeds: Vec<String>,
}

/// The parts of a node that a greeting needs, before its start or after.
#[derive(Clone, Copy)]
struct Local<'a> {
    who: NodeIdentity,
    log: &'a Log,
    clock: &'a ClusterClock,
    fence: &'a Fence,
}

impl<'a> Local<'a> {
    fn new(node: &'a Node) -> Self {
        let shared = &node.shared;
        Self { who: node.identity, log: &shared.log, clock: &node.clock, fence: &shared.health.fence }
    }
}

impl Neighbours {
    /// Raises the fence of a node that has not started yet, and greets the others for the first time.
    ///
    /// # Errors
    ///
    /// One that [is damage](StorageError::is_damage) if the directory is outdated.
    pub(super) async fn introduce(&self, opened: &mut Opened) -> Result<(), StorageError> {
        let Opened { identity: who, log, clock, health, .. } = &*opened;
        let fence = &health.fence;
        if self.peers.begin(who.incarnation, log.end()) {
            return Err(self.outdated("an earlier start found that the directory is an old copy".into()));
        }
        fence.raise(self.peers.known().is_empty() && !opened.is_alone()?);
        self.greet_all(Local { who: *who, log, clock, fence }).await;
        self.peers.hold(|node| !fence.is_confirmed(node));
        fence.outdated().map_or(Ok(()), Err)
    }

    fn outdated(&self, reason: String) -> StorageError {
        StorageError::old_copy(self.peers.directory(), reason)
    }

    /// Greets all others, and learns the time and addresses from them; returns how many responded.
    async fn greet_all(&self, local: Local<'_>) -> usize {
        let members = BTreeSet::from_iter(self.peers.known().iter().map(|peer| peer.node));
        local.clock.keep(|node| members.contains(&node));
        let addressed = BTreeSet::from_iter(self.transport.peers().iter().map(|peer| peer.node));
        let is_new = |node: &&NodeId| {
            **node != local.who.node && (!local.fence.is_confirmed(**node) || local.fence.is_restoring())
        };
        let nodes = BTreeSet::from_iter(addressed.iter().filter(is_new).chain(&members).copied());
        let mut replies = join_all(nodes.iter().map(|node| self.greet(local, *node))).await;
        let silent = nodes.iter().zip(&replies).filter(|(_, reply)| reply.is_none());
        let silent: Vec<NodeId> = silent.map(|(node, _)| *node).collect();
        if silent.len() == nodes.len() || local.fence.is_restoring() {
            let request = Request::Hello(Hello::default()).encode();
            let call =
                |seed: &String| self.transport.call_address(seed, Lane::Client, request.clone(), TIMEOUT);
            replies.extend(join_all(self.seeds.iter().map(call)).await.into_iter().map(welcome));
        }
        // A node that does not respond may have moved, and sent its new address to another one.
        let is_sought = |node: &NodeId| {
            silent.contains(node)
                || members.is_empty() && *node != local.who.node && !addressed.contains(node)
        };
        let moved = replies.iter().flatten().flat_map(|welcome| &welcome.peers);
        let moved: Vec<Peer> = moved.filter(|peer| is_sought(&peer.node)).cloned().collect();
        self.transport.learn(&moved);
        replies.iter().flatten().count()
    }

    /// Greets a node, which confirms this directory or shows that it is outdated (HEAL-3).
    async fn greet(&self, local: Local<'_>, other: NodeId) -> Option<Welcome> {
        let Local { who: NodeIdentity { node, incarnation, .. }, log, clock, fence } = local;
        let end = || self.peers.end_for(other, fence.is_confirmed(other).then(|| log.end()));
        let hello = Hello { node, incarnation, address: self.address.clone(), log_end: end() };
        let sent_at = clock.now();
        let reply = self.transport.call(other, Lane::Client, Request::Hello(hello).encode(), TIMEOUT);
        let reply = reply.await;
        if reply.as_ref().err().is_none_or(CallError::is_other_cluster) {
            self.peers.set_displaced(other, reply.is_err());
        }
        let welcome = welcome(reply)?;
        // A later greeting may have overtaken this one.
        let end = end();
        let (newest, reason) = match welcome.last_heard {
            LastHeard::Successor(newest) => (newest, "another directory has replaced it".to_owned()),
            LastHeard::LogEnd(known) if known > end => {
                (incarnation, format!("its log went on to {known}, and ends at {end}"))
            }
            LastHeard::LogEnd(_) => {
                fence.confirm(other);
                self.peers.release(other);
                if !welcome.peers.is_empty() {
                    let times: Vec<_> = welcome.times.iter().filter(|(of, _)| *of != node).copied().collect();
                    clock.learn(other, welcome.time, &times, sent_at);
                }
                return Some(welcome);
            }
        };
        fence.close(
            self.outdated(format!("the directory is older than what node {other} knows of it: {reason}")),
        );
        self.peers.mark_outdated(newest);
        Some(welcome)
    }

    /// Greets a node that has greeted this one.
    pub(super) async fn greet_back(self: Arc<Self>, node: Arc<Node>, other: NodeId) {
        let local = Local::new(&node);
        if local.fence.outdated().is_none() {
            self.greet(local, other).await;
        }
    }

    /// Greets the others each second, until the node is gone.
    pub(super) async fn keep_in_touch(self: Arc<Self>, node: Weak<Node>) {
        let (mut turns, mut silent) = (0_u32, 0_u32);
        while let Some(node) = Node::next_turn(&node, EVERY).await {
            match self.greet_all(Local::new(&node)).await {
                0 if !self.peers.known().is_empty() => silent = silent.saturating_add(1),
                _ => silent = 0,
            }
            if silent % WARN_EVERY == WARN_AFTER {
                let known = self.peers.known();
                let known: Vec<_> =
                    known.iter().map(|peer| format!("node {} at {}", peer.node, peer.address)).collect();
                tracing::warn!(
                    known = known.join(", "),
                    "no other node responds; if they have new addresses, start this one with one of them to \
                     join"
                );
            }
            turns = turns.wrapping_add(1);
            if turns.is_multiple_of(SAVE_AFTER) {
                self.peers.keep_heard();
            }
        }
    }
}

fn welcome(reply: Result<Bytes, CallError>) -> Option<Welcome> {
    decode_or_default(reply.ok()?, Welcome::decode)
}
