//! Nodes greet each other each second, and learn the time, new addresses, and whether their own folder is whole.
//!
//! A node whose log ends before the place that another one heard of has lost entries since: it runs on an older
//! copy of its folder, or on a disk that lost durable bytes. Its votes and acknowledgements are not to be trusted;
//! it counts as damaged, and is repaired as such.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::join_all;

use super::peers::PeersFile;
use crate::{
    clock::{Clock as _, ClusterClock},
    error::StorageError,
    log::Log,
    network::{CallError, Lane, Transport},
    node::{Node, NodeIdentity},
    range::NodeId,
    rpc::{Answer, Hello, Peer, Request, Welcome, decode_result},
};

/// The time between two greetings.
const EVERY: Duration = Duration::from_secs(1);
/// The time that a node has to answer one.
const TIMEOUT: Duration = Duration::from_secs(1);
/// Turns after which the known addresses are written to the folder.
const KEPT_AFTER: u32 = 10;
/// Turns without an answer after which the operator is told, and then again.
const TOLD_AFTER: u32 = 10;
const TOLD_EVERY: u32 = 120;

/// The other nodes, as a node reaches them.
pub(crate) struct Neighbours {
    pub(crate) peers: Arc<PeersFile>,
    pub(crate) transport: Arc<dyn Transport>,
    /// The address at which others reach this node.
    pub(crate) address: String,
    /// The addresses of nodes that were given when this one was started.
    pub(crate) seeds: Vec<String>,
}

impl Neighbours {
    /// Greets all others, and learns the time from them; returns how many answered.
    ///
    /// # Errors
    ///
    /// One that [is damage](StorageError::is_damage) if one of them knows more of this node than its log has.
    pub(crate) async fn greet(
        &self,
        who: &NodeIdentity,
        log: &Log,
        clock: &ClusterClock,
    ) -> Result<usize, StorageError> {
        let log_end = log.end();
        let (node, incarnation) = (who.node, who.incarnation);
        let hello = Hello { node, incarnation, address: self.address.clone(), log_end };
        let request = Request::Hello(hello).encode();
        let peers = self.peers.known();
        clock.keep(|node| peers.iter().any(|peer| peer.node == node));
        let asked = clock.now();
        let call = |peer: &Peer| self.transport.call(peer.node, Lane::Client, request.clone(), TIMEOUT);
        let mut answers = join_all(peers.iter().map(call)).await.into_iter().map(welcome).collect::<Vec<_>>();
        let silent = peers.iter().zip(&answers).filter(|(_, answer)| answer.is_none());
        let silent: Vec<NodeId> = silent.map(|(peer, _)| peer.node).collect();
        for (peer, welcome) in peers.iter().zip(&answers) {
            let Some(welcome) = welcome.as_ref().filter(|welcome| !welcome.peers.is_empty()) else {
                continue;
            };
            // HEAL-3: before it takes part, or soon after.
            if welcome.log_end > log_end {
                let reason = format!(
                    "the directory is older than what node {} knows of it: its log went on to {}, and ends \
                     at {log_end}",
                    peer.node, welcome.log_end
                );
                return Err(StorageError::corrupt(self.peers.folder(), 0, reason));
            }
            let others: Vec<_> = welcome.times.iter().filter(|(of, _)| *of != node).copied().collect();
            clock.learn(peer.node, welcome.time, &others, asked);
        }
        if silent.len() == peers.len() {
            let call =
                |seed: &String| self.transport.call_address(seed, Lane::Client, request.clone(), TIMEOUT);
            answers = join_all(self.seeds.iter().map(call)).await.into_iter().map(welcome).collect();
        }
        // A node that does not answer may have moved, and told another one where it is.
        let moved = answers.iter().flatten().flat_map(|welcome| &welcome.peers);
        let moved: Vec<Peer> = moved.filter(|peer| silent.contains(&peer.node)).cloned().collect();
        self.transport.learn(&moved);
        Ok(answers.iter().flatten().count())
    }

    /// Greets the others each second, until the node is gone.
    pub(crate) async fn keep_in_touch(self, node: Weak<Node>) {
        let (mut turns, mut silent) = (0_u32, 0_u32);
        while let Some(node) = Node::next_turn(&node, EVERY).await {
            match self.greet(&node.identity, &node.shared.log, &node.clock).await {
                Ok(0) if !self.peers.known().is_empty() => silent = silent.saturating_add(1),
                Ok(_) => silent = 0,
                Err(damage) => node.shared.health.damaged(&damage),
            }
            if silent % TOLD_EVERY == TOLD_AFTER {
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
            if turns.is_multiple_of(KEPT_AFTER)
                && let Err(error) = self.peers.keep_heard()
            {
                tracing::debug!(%error, "peer information was not saved");
            }
        }
    }
}

/// Reads an answer; that of a node that has only just begun, or is of an older version, is empty.
fn welcome(answer: Result<Bytes, CallError>) -> Option<Welcome> {
    match decode_result(answer.ok()?).ok()? {
        Ok(Answer::Bytes(bytes)) => Welcome::decode(bytes).ok(),
        Ok(_) | Err(_) => Some(Welcome::default()),
    }
}
