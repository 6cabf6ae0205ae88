//! Handling the messages of the other replicas of the group.

use std::sync::Arc;

use futures_util::{
    FutureExt as _,
    future::{BoxFuture, Shared},
};
use openraft::{
    AsyncRuntime as _,
    async_runtime::watch::WatchReceiver as _,
    raft::{AppendEntriesRequest, SnapshotResponse},
};

use super::Group;
use crate::{
    error::StorageError,
    health::Purpose,
    raft::{
        membership::decode_membership,
        message::{Confirmed, RaftReply, RaftRequest, SnapshotMeta},
        snapshot::{Incoming, SnapshotData},
        types::{
            RaftSnapshot, RaftSnapshotMeta, RaftStoredMembership, RaftVote, TypeConfig, from_raft_log_id,
            to_raft_log_id,
        },
    },
    range::RangeDescriptor,
    runtime::Runtime,
};

/// A snapshot that was sent to this replica.
pub(super) enum Arrival {
    /// Pieces of the snapshot are missing.
    Partial(Box<Incoming>),
    /// The snapshot is whole, and was given to Raft.
    Whole { transfer: u64, installed: Installed },
}

/// The result of installing a snapshot. The installation may take longer than a connection lives, so the
/// result can be requested again.
type Installed = Shared<BoxFuture<'static, Result<SnapshotResponse<TypeConfig>, String>>>;

fn refuse(reason: &dyn std::fmt::Display) -> RaftReply {
    RaftReply::Refused(reason.to_string())
}

impl Group {
    /// Handles a message of another replica.
    pub(crate) async fn receive(&self, request: RaftRequest) -> RaftReply {
        let fence = &self.shared.health.fence;
        if let Some(Err(reason)) = request.sender().map(|sender| fence.admit(sender)) {
            return refuse(&reason);
        }
        self.note_message(&request);
        match request {
            RaftRequest::Vote(request) | RaftRequest::PreVote(request)
                if !fence.may_lead(self.range, request.last_log_id.as_ref().map(from_raft_log_id)) =>
            {
                refuse(&"a newer replica was restored")
            }
            RaftRequest::Vote(_) | RaftRequest::PreVote(_) if self.is_empty() => {
                refuse(&"an empty replica does not vote")
            }
            RaftRequest::Append { confirmed, request } => self.append(confirmed, request).await,
            RaftRequest::Vote(request) => self
                .wait_for_reply(self.raft.vote(request))
                .await
                .map_or_else(|error| refuse(&error), RaftReply::Vote),
            RaftRequest::PreVote(request) => self
                .wait_for_reply(self.raft.pre_vote(request))
                .await
                .map_or_else(|error| refuse(&error), RaftReply::Vote),
            RaftRequest::Transfer(request) => {
                match self.wait_for_reply(self.raft.handle_transfer_leader(request)).await {
                    Ok(Ok(())) => RaftReply::Transferred(Ok(())),
                    Ok(Err(error)) => RaftReply::Transferred(Err(error.to_string())),
                    Err(error) => refuse(&error),
                }
            }
            RaftRequest::SnapshotBegin { transfer, descriptor, meta } => {
                self.begin(transfer, descriptor, meta)
            }
            RaftRequest::SnapshotChunk { transfer, number, chunk } => {
                self.piece(transfer, number, |incoming| incoming.push(&chunk))
            }
            RaftRequest::SnapshotEnd { vote, transfer, chunks } => self.end(vote, transfer, chunks).await,
        }
    }

    /// Removes the file of a snapshot whose sender has not finished it.
    pub(crate) fn discard_partial_snapshot(&self) {
        drop(self.arrival.lock().take_if(|arrival| matches!(arrival, Arrival::Partial(_))));
    }

    /// Returns whether the replica still has no data, or cannot be read.
    ///
    /// RAFT-2: an empty replica may have been dropped and made anew. The entries that it acknowledged before
    /// are gone, so its vote could make a node lead that lacks committed entries.
    fn is_empty(&self) -> bool {
        !matches!(self.shared.store.group(self.range), Ok(Some(group)) if !group.is_empty())
    }

    /// Checks that the present leader has not replaced an entry that is applied here. Only directories that forgot
    /// the entry can elect such a leader, and Raft would go on with replicas that differ.
    fn check_history(&self, request: &AppendEntriesRequest<TypeConfig>) -> Result<(), StorageError> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let applied = metrics.last_applied.as_ref().map(from_raft_log_id);
        let Some(applied) = applied.filter(|_| request.vote.leader_id.term >= metrics.current_term) else {
            return Ok(());
        };
        let ids = request.prev_log_id.iter().chain(request.entries.iter().map(|entry| &entry.log_id));
        let mut ids = ids.map(from_raft_log_id).take_while(|id| id.index <= applied.index);
        let Some(other) = ids.find(|id| id.term > applied.term) else { return Ok(()) };
        let reason = format!(
            "the directory has acknowledged writes that the other nodes have lost, since they run on older copies: \
             range {} is applied up to {applied}, and its leader has {other}",
            self.range
        );
        Err(StorageError::old_copy(self.shared.health.directory(), reason))
    }

    async fn append(
        &self,
        confirmed: Option<Confirmed>,
        request: AppendEntriesRequest<TypeConfig>,
    ) -> RaftReply {
        if let Err(error) = self.check_history(&request) {
            self.shared.health.fence.close(error.clone());
            return refuse(&error);
        }
        let bytes: u64 = request.entries.iter().map(crate::raft::types::entry_bytes).sum();
        // A full disk refuses entries before Raft has them; the leader sends them again. A leader whose own
        // disk is full too passes on only deletes, and these must get through.
        if bytes > 0
            && let Err(error) = self.shared.health.check_space(bytes, Purpose::Delete, &self.shared.log)
        {
            return refuse(&error);
        }
        match self.wait_for_reply(self.raft.append_entries(request)).await {
            Ok(response) => {
                if response.is_success()
                    && let Some(confirmed) = confirmed
                {
                    self.freshness.contact(confirmed, self.shared.config.clock.as_ref());
                }
                RaftReply::Append(response)
            }
            Err(error) => refuse(&error),
        }
    }

    /// Begins to receive a snapshot; an unfinished one before it is forgotten.
    fn begin(&self, transfer: u64, descriptor: RangeDescriptor, meta: SnapshotMeta) -> RaftReply {
        if let Err(error) = self.shared.health.check_space(0, Purpose::Store, &self.shared.log) {
            return refuse(&error);
        }
        if let Err(error) = self.shared.store.check_installable(&descriptor) {
            return refuse(&error);
        }
        match self.shared.store.group(self.range) {
            // RAFT-2: with this snapshot, the replica would know less than when it was made, and would vote.
            Ok(Some(group)) if meta.applied.index < group.made_under() => {
                return refuse(&"the snapshot is older than the replica");
            }
            Ok(_) => {}
            Err(error) => return refuse(&error),
        }
        if let Err(error) = &self.raft.metrics().borrow_watched().running_state {
            // Raft ended by an error: it would install nothing.
            return refuse(error);
        }
        let mut arrival = self.arrival.lock();
        if let Some(Arrival::Whole { installed, .. }) = &*arrival
            // The installation is polled here: no other task may be waiting for it any more.
            && installed.clone().now_or_never().is_none()
        {
            return refuse(&"another snapshot is being installed");
        }
        // The file of the old snapshot makes room for the new one.
        drop(arrival.take());
        let disk = Arc::clone(&self.shared.config.disk);
        match Incoming::create(disk, &self.shared.incoming, transfer, descriptor, meta) {
            Ok(incoming) => {
                *arrival = Some(Arrival::Partial(Box::new(incoming)));
                RaftReply::More
            }
            Err(error) => refuse(&error),
        }
    }

    fn piece(
        &self,
        transfer: u64,
        number: u64,
        keep: impl FnOnce(&mut Incoming) -> Result<(), StorageError>,
    ) -> RaftReply {
        let mut arrival = self.arrival.lock();
        match arrival.as_mut() {
            Some(Arrival::Partial(incoming)) if incoming.is(transfer, number) => match keep(incoming) {
                Ok(()) => RaftReply::More,
                Err(error) => {
                    *arrival = None;
                    refuse(&error)
                }
            },
            _ => refuse(&"another piece of the snapshot was expected"),
        }
    }

    /// Handles the end of a snapshot: has it installed, and reports whether that is done.
    async fn end(&self, vote: RaftVote, transfer: u64, chunks: u64) -> RaftReply {
        let installed = match self.install(vote, transfer, chunks) {
            Ok(installed) => installed,
            Err(reason) => return refuse(&reason),
        };
        // The response comes well before the leader's timeout: so the leader knows that this node is alive.
        match Runtime::timeout(self.shared.config.raft.snapshot_timeout / 2, installed).await {
            Ok(Ok(response)) => RaftReply::Snapshot(response),
            Ok(Err(reason)) => RaftReply::Refused(reason),
            Err(_) => RaftReply::More,
        }
    }

    /// Gives a snapshot to Raft, only once for repeated requests.
    fn install(&self, vote: RaftVote, transfer: u64, chunks: u64) -> Result<Installed, &'static str> {
        let mut arrival = self.arrival.lock();
        if let Some(Arrival::Whole { transfer: known, installed }) = &*arrival
            && *known == transfer
        {
            return Ok(installed.clone());
        }
        let is_whole = |arrival: &mut Arrival| match arrival {
            Arrival::Partial(incoming) => incoming.is(transfer, chunks),
            Arrival::Whole { .. } => false,
        };
        let Some(Arrival::Partial(incoming)) = arrival.take_if(is_whole) else {
            return Err("the snapshot did not arrive whole");
        };
        let membership = decode_membership(&incoming.meta.membership)?;
        let (range, applied) = (self.range, incoming.meta.applied);
        let meta = RaftSnapshotMeta {
            last_log_id: Some(to_raft_log_id(applied)),
            last_membership: RaftStoredMembership::new(
                incoming.meta.membership_id.map(to_raft_log_id),
                membership,
            ),
        };
        let snapshot = RaftSnapshot { meta, snapshot: SnapshotData::Incoming(incoming) };
        let raft = self.raft.clone();
        let response = self.wait_for_reply(async move { raft.install_full_snapshot(vote, snapshot).await });
        let installed = async move {
            let response = response.await.map_err(|error| error.to_string())?;
            tracing::info!(%range, ?applied, "a snapshot was installed");
            Ok(response)
        };
        let installed = installed.boxed().shared();
        *arrival = Some(Arrival::Whole { transfer, installed: installed.clone() });
        Ok(installed)
    }
}
