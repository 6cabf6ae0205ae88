//! openraft's network of one group, on the store's transport.

use std::{collections::BTreeMap, future::Future, sync::Arc, time::Duration};

use bytes::Bytes;
use futures_util::FutureExt as _;
use openraft::{
    AsyncRuntime as _, EmptyNode, Instant as _, OptionalSend, RaftNetworkFactory,
    errors::{ErrorSource as _, NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable},
    impls::BoxedErrorSource,
    network::{Backoff, RPCOption, v2::RaftNetworkV2},
    raft::{
        AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, TransferLeaderRequest,
        TransferLeaderResponse, VoteRequest, VoteResponse,
    },
};
use parking_lot::Mutex;

use super::{
    membership::encode_membership,
    message::{Confirmed, RaftReply, RaftRequest, SnapshotMeta},
    snapshot::{Outgoing, SnapshotData},
    types::{RaftSnapshot, RaftVote, TypeConfig, entry_bytes, from_raft_log_id},
};
use crate::{
    fence::Fence,
    network::{CallError, Lane, Transport},
    range::{NodeId, RangeId},
    runtime::{Instant, Runtime},
};

/// The slowest link between nodes that carries entries of any size: 8 Mbit/s.
const BYTES_PER_SECOND_MIN: u64 = 1_000_000;

/// Number of times in a row that a receiver may fail to report whether it has installed a snapshot, and the
/// pause before it is polled again.
const FAILED_POLLS_MAX: u32 = 30;
const POLL_AGAIN_AFTER: Duration = Duration::from_millis(500);

/// The times at which replicas last responded while they were sent a snapshot: a replica responds to no heartbeat
/// while it installs one.
#[derive(Clone, Debug, Default)]
pub(crate) struct Receivers(Arc<Mutex<BTreeMap<NodeId, Instant>>>);

impl Receivers {
    fn note_reply(&self, node: NodeId) {
        self.0.lock().insert(node, Instant::now());
    }

    /// Returns whether the replica responded within this time.
    pub(crate) fn is_heard(&self, node: NodeId, within: Duration) -> bool {
        self.0.lock().get(&node).is_some_and(|at| at.elapsed() < within)
    }
}

/// Makes the connections of one group.
#[derive(Clone)]
pub(crate) struct Network {
    pub(crate) range: RangeId,
    pub(crate) transport: Arc<dyn Transport>,
    pub(crate) fence: Arc<Fence>,
    /// The confirmation of its lead that a leader sends to followers.
    pub(crate) confirmed: Arc<Mutex<Option<Confirmed>>>,
    /// The replicas that take a snapshot.
    pub(crate) receivers: Receivers,
    /// Time for a follower to respond to a heartbeat, or to entries, in addition to the time that their bytes take:
    /// a lost message must not hold up the next one.
    pub(crate) append_timeout: Duration,
}

/// The connection to one replica.
pub(crate) struct Connection {
    peer: NodeId,
    group: Network,
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Connection;

    async fn new_client(&mut self, target: u64, _: &EmptyNode) -> Connection {
        Connection { peer: NodeId(target), group: self.clone() }
    }
}

fn unexpected(reply: &RaftReply) -> RPCError<TypeConfig> {
    let text = match reply {
        RaftReply::Refused(reason) => reason.clone(),
        other => format!("an unexpected response: {other:?}"),
    };
    RPCError::Unreachable(Unreachable::from_string(text))
}

impl Connection {
    async fn call(
        &self,
        lane: Lane,
        request: &RaftRequest,
        timeout: Duration,
    ) -> Result<RaftReply, RPCError<TypeConfig>> {
        let fenced = |reason| RPCError::Unreachable(Unreachable::from_string(reason));
        self.group.fence.admit(self.peer).map_err(fenced)?;
        if let RaftRequest::Vote(vote) | RaftRequest::PreVote(vote) = request
            && !self.group.fence.may_lead(self.group.range, vote.last_log_id.as_ref().map(from_raft_log_id))
        {
            return Err(fenced("a newer replica was restored"));
        }
        let bytes: Bytes = request.encode(self.group.range);
        let reply = self.group.transport.call(self.peer, lane, bytes, timeout).await;
        let reply = reply.map_err(|error| match error {
            // Backing off costs less than calling a node that is down again and again.
            CallError::Unreachable { .. } => RPCError::Unreachable(Unreachable::new(&error)),
            error => RPCError::Network(NetworkError::new(&error)),
        })?;
        RaftReply::decode(reply).map_err(|reason| {
            RPCError::Network(NetworkError::from_string(format!("malformed response: {reason}")))
        })
    }

    /// Sends a snapshot and waits until it is installed, unless the replica has its last entry.
    async fn send_snapshot(
        &self,
        vote: RaftVote,
        snapshot: RaftSnapshot,
        timeout: Duration,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let RaftSnapshot { meta, snapshot } = snapshot;
        let SnapshotData::Outgoing { descriptor, reader, transfer } = snapshot else {
            return Err(StreamingError::Closed(ReplicationClosed::new("the snapshot is not for sending")));
        };
        let Some(applied) = meta.last_log_id.as_ref().map(from_raft_log_id) else {
            return Err(StreamingError::Closed(ReplicationClosed::new("a snapshot of nothing")));
        };
        // A leader that wakes with an empty log has no entry to probe with, and takes every follower for far behind.
        let last = meta.last_log_id;
        let request =
            AppendEntriesRequest { vote, prev_log_id: last, entries: Vec::new(), leader_commit: last };
        match self.call(Lane::Raft, &RaftRequest::Append { confirmed: None, request }, timeout).await? {
            RaftReply::Append(AppendEntriesResponse::Success) => return Ok(SnapshotResponse::new(vote)),
            RaftReply::Append(AppendEntriesResponse::HigherVote(higher)) => {
                return Ok(SnapshotResponse::new(higher));
            }
            _ => {}
        }
        let meta = SnapshotMeta {
            applied,
            membership_id: meta.last_membership.log_id().as_ref().map(from_raft_log_id),
            membership: encode_membership(meta.last_membership.membership()),
            merging: reader.merging(),
        };
        let begin = RaftRequest::SnapshotBegin { transfer, descriptor, meta };
        self.expect_more(self.call(Lane::Snapshot, &begin, timeout).await?)?;
        let chunks = self.send_chunks(transfer, reader, timeout).await?;
        self.wait_installed(vote, transfer, chunks, timeout).await
    }

    /// Sends the pieces one after the other, so that a slow receiver slows the sender; returns their number.
    async fn send_chunks(
        &self,
        transfer: u64,
        mut reader: Box<Outgoing>,
        timeout: Duration,
    ) -> Result<u64, StreamingError<TypeConfig>> {
        let mut number = 0;
        loop {
            let (chunk, rest) = reader.next_chunk().await.map_err(|error| {
                let error = std::io::Error::other(error);
                StreamingError::StorageError(openraft::StorageError::read_snapshot(
                    None,
                    BoxedErrorSource::from_error(&error),
                ))
            })?;
            reader = rest;
            let Some(chunk) = chunk else { return Ok(number) };
            let request = RaftRequest::SnapshotChunk { transfer, number, chunk };
            self.expect_more(self.call(Lane::Snapshot, &request, timeout).await?)?;
            number += 1;
        }
    }

    /// Polls the receiver until the snapshot is installed, for as long as that takes. A connection that
    /// breaks meanwhile is no reason to send everything again.
    async fn wait_installed(
        &self,
        vote: RaftVote,
        transfer: u64,
        chunks: u64,
        timeout: Duration,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let end = RaftRequest::SnapshotEnd { vote, transfer, chunks };
        let mut failed_polls = 0;
        loop {
            match self.call(Lane::Snapshot, &end, timeout).await {
                Ok(RaftReply::Snapshot(response)) => {
                    self.group.receivers.note_reply(self.peer);
                    return Ok(response);
                }
                Ok(RaftReply::More) => {
                    self.group.receivers.note_reply(self.peer);
                    failed_polls = 0;
                }
                Ok(other) => return Err(unexpected(&other).into()),
                Err(error) if failed_polls == FAILED_POLLS_MAX => return Err(error.into()),
                Err(_) => {
                    failed_polls += 1;
                    Runtime::sleep(POLL_AGAIN_AFTER).await;
                }
            }
        }
    }

    fn expect_more(&self, reply: RaftReply) -> Result<(), StreamingError<TypeConfig>> {
        match reply {
            RaftReply::More => {
                self.group.receivers.note_reply(self.peer);
                Ok(())
            }
            other => Err(unexpected(&other).into()),
        }
    }
}

impl RaftNetworkV2<TypeConfig> for Connection {
    type SnapshotData = SnapshotData;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<TypeConfig>, RPCError<TypeConfig>> {
        let bytes: u64 = rpc.entries.iter().map(entry_bytes).sum();
        let on_the_way = Duration::from_millis(bytes.saturating_mul(1000) / BYTES_PER_SECOND_MIN);
        // Heartbeats queued after longer messages would come too late.
        let lane = if on_the_way > self.group.append_timeout { Lane::Snapshot } else { Lane::Raft };
        let request = RaftRequest::Append { confirmed: *self.group.confirmed.lock(), request: rpc };
        let timeout = self.group.append_timeout.min(option.hard_ttl()) + on_the_way;
        match self.call(lane, &request, timeout).await? {
            RaftReply::Append(response) => Ok(response),
            other => Err(unexpected(&other)),
        }
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        match self.call(Lane::Raft, &RaftRequest::Vote(rpc), option.hard_ttl()).await? {
            RaftReply::Vote(response) => Ok(response),
            other => Err(unexpected(&other)),
        }
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        match self.call(Lane::Raft, &RaftRequest::PreVote(rpc), option.hard_ttl()).await? {
            RaftReply::Vote(response) => Ok(response),
            other => Err(unexpected(&other)),
        }
    }

    async fn full_snapshot(
        &mut self,
        vote: RaftVote,
        snapshot: RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let mut send = std::pin::pin!(self.send_snapshot(vote, snapshot, option.hard_ttl()).fuse());
        let mut cancel = std::pin::pin!(cancel.fuse());
        futures_util::select_biased! {
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = send => sent,
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        match self.call(Lane::Raft, &RaftRequest::Transfer(request), option.hard_ttl()).await? {
            RaftReply::Transferred(Ok(())) => Ok(Ok(())),
            RaftReply::Transferred(Err(reason)) => {
                // The receiver's error has its expected vote and log; here only the refusal matters.
                Err(RPCError::Network(NetworkError::from_string(reason)))
            }
            other => Err(unexpected(&other)),
        }
    }

    fn backoff(&self) -> Option<Backoff> {
        None
    }
}

#[cfg(all(test, not(simulation)))]
mod tests;
