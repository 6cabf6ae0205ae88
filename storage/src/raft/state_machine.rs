//! openraft's state machine of one group, on the state that all groups share.

use std::{io, sync::Arc};

use futures_util::{Stream, StreamExt as _};
use openraft::{
    AsyncRuntime as _, EntryPayload, OptionalSend, RaftSnapshotBuilder,
    entry::RaftEntry as _,
    storage::{EntryResponder, RaftStateMachine},
};
use tokio::sync::{mpsc, watch};

use super::{
    membership::{decode_membership, encode_membership},
    snapshot::{Outgoing, SnapshotData},
    types::{
        Applied, RaftLogId, RaftSnapshot, RaftSnapshotMeta, RaftStoredMembership, TypeConfig,
        from_raft_log_id, to_raft_log_id,
    },
};
use crate::{
    action::{Proposal, Response},
    applier::Applier,
    error::StorageError,
    log::GroupLog,
    log_id::LogId,
    range::RangeId,
    runtime::{self, Runtime},
    state::{Group, Payload, Store, View},
};

/// Bytes and number of entries from which on they are applied in one go.
const APPLY_BYTES: usize = 4 << 20;
const APPLY_ENTRIES: usize = 1024;

/// An effect of an applied entry beyond its own group.
#[derive(Debug)]
pub(crate) enum Event {
    /// A range was split: its child waits to be started.
    Born { parent: RangeId, child: RangeId },
    /// A range has absorbed another: the replicas that it took out of use wait to be removed.
    Merged,
    /// The checksum of a range as of an entry is known.
    Verified { range: RangeId, index: u64, checksum: u64 },
}

/// The state machine of a group.
pub(crate) struct Machine {
    pub(crate) range: RangeId,
    pub(crate) store: Arc<Store>,
    pub(crate) log: GroupLog,
    pub(crate) applier: Applier,
    pub(crate) events: mpsc::UnboundedSender<Event>,
    /// Whether a snapshot is known to exist: only then is the log purged.
    pub(crate) built: bool,
    /// Whether the replica has slept: it is durable in the state, and starts without a checkpoint.
    pub(crate) has_slept: bool,
    /// The receiver that is dropped with the state machine: its group waits for that.
    #[expect(dead_code, reason = "what counts is that it is there")]
    pub(crate) running: watch::Receiver<()>,
}

/// The builder of a snapshot: returns the last entry that the snapshot has, and makes the state durable.
pub(crate) struct Builder {
    /// The group as of the creation of the builder. While the builder waits for the disk, a snapshot of the
    /// leader may come: then the group is not live for a while.
    group: Result<Group, StorageError>,
    /// The last purged entry of the log, for a group that starts: it must not wait for space, else the group
    /// could not be read on a full disk.
    purged: Option<LogId>,
    /// The last purged entry as of the creation of the builder.
    floor: Option<LogId>,
    has_slept: bool,
    applier: Applier,
}

fn other(error: StorageError) -> io::Error {
    io::Error::other(error)
}

/// Returns the last applied entry and the membership of a group, for openraft; an empty group has neither.
fn applied(group: &Group) -> Result<(Option<RaftLogId>, RaftStoredMembership), io::Error> {
    if group.applied == LogId::default() {
        return Ok((None, RaftStoredMembership::default()));
    }
    let membership = decode_membership(&group.membership.bytes)
        .map_err(|reason| io::Error::new(io::ErrorKind::InvalidData, reason))?;
    let id = Some(to_raft_log_id(group.membership.id));
    Ok((Some(to_raft_log_id(group.applied)), RaftStoredMembership::new(id, membership)))
}

impl Machine {
    fn group(&self) -> Result<Group, StorageError> {
        self.store.group(self.range)?.ok_or(StorageError::RangeAbsent { range: self.range })
    }

    async fn apply_some(&mut self, entries: &mut Vec<(LogId, Payload)>) -> Result<Vec<Applied>, io::Error> {
        let entries = std::mem::take(entries);
        let first = entries.first().map_or(0, |(id, _)| id.index);
        let responses = self.applier.apply(self.range, entries).await.map_err(other)?;
        for (response, index) in responses.iter().zip(first..) {
            if response == &Some(Response::Verified) {
                // No entry after this one has been applied yet, so the view is as of this entry.
                self.verify(index, self.store.view().map_err(other)?);
            }
            if let Some(Response::Split { parent, child }) = response {
                // No task receives this while the node is being opened or closed: opening starts all groups.
                let _ignored = self.events.send(Event::Born { parent: parent.id, child: child.id });
            }
            if response == &Some(Response::Merged) {
                let _ignored = self.events.send(Event::Merged);
            }
        }
        Ok(responses.into_iter().map(Applied).collect())
    }
}

impl Machine {
    /// Computes the checksum of a view in a task of its own, and sends it as an event.
    fn verify(&self, index: u64, view: View) {
        let (range, events) = (self.range, self.events.clone());
        drop(Runtime::spawn(async move {
            match runtime::blocking(move || view.checksum(range)).await {
                // No task receives this while the node is being closed.
                Ok(checksum) => drop(events.send(Event::Verified { range, index, checksum })),
                Err(error) => tracing::error!(%range, %error, "the replica cannot be checked"),
            }
        }));
    }
}

impl RaftStateMachine<TypeConfig> for Machine {
    type SnapshotData = SnapshotData;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> Result<(Option<RaftLogId>, RaftStoredMembership), io::Error> {
        applied(&self.group().map_err(other)?)
    }

    async fn apply<Strm>(&mut self, mut stream: Strm) -> Result<(), io::Error>
    where
        Strm: Stream<Item = Result<EntryResponder<TypeConfig>, io::Error>> + Unpin + OptionalSend,
    {
        let (mut entries, mut responders, mut bytes, mut alone) = (Vec::new(), Vec::new(), 0, false);
        loop {
            let next = stream.next().await.transpose()?;
            let ended = next.is_none();
            if let Some((entry, responder)) = next {
                let id = from_raft_log_id(&entry.log_id());
                let payload = match entry.payload {
                    EntryPayload::Blank => Payload::Blank,
                    EntryPayload::Normal(command) => Payload::Command(command.0),
                    EntryPayload::Membership(membership) => {
                        Payload::Membership(encode_membership(&membership))
                    }
                };
                bytes += payload.len();
                alone = matches!(&payload, Payload::Command(command) if Proposal::is_verify(command));
                entries.push((id, payload));
                responders.push(responder);
            }
            let enough = alone || entries.len() >= APPLY_ENTRIES || bytes >= APPLY_BYTES;
            if !entries.is_empty() && (ended || enough) {
                bytes = 0;
                let responses = self.apply_some(&mut entries).await?;
                for (responder, response) in responders.drain(..).zip(responses) {
                    if let Some(responder) = responder {
                        responder.send(response);
                    }
                }
            }
            if ended {
                return Ok(());
            }
        }
    }

    async fn try_create_snapshot_builder(&mut self, force: bool) -> Option<Builder> {
        let builder = self.get_snapshot_builder().await;
        // openraft insists on a snapshot only while the group starts, if the first entries are purged.
        let purged = if force { self.log.state().purged } else { None };
        Some(Builder { purged, ..builder })
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        self.built = true;
        Builder {
            group: self.group(),
            purged: None,
            floor: self.log.state().purged,
            has_slept: self.has_slept,
            applier: self.applier.clone(),
        }
    }

    async fn install_snapshot(
        &mut self,
        meta: &RaftSnapshotMeta,
        snapshot: SnapshotData,
    ) -> Result<(), io::Error> {
        let SnapshotData::Incoming(mut incoming) = snapshot else {
            return Err(io::Error::other("a snapshot that did not arrive cannot be installed"));
        };
        if meta.last_log_id.as_ref().map(from_raft_log_id) != Some(incoming.meta.applied) {
            return Err(io::Error::other("a snapshot of another state than was told cannot be installed"));
        }
        loop {
            // RAFT-3: the snapshot is durable before the replica loses any data.
            let (saved, rest) =
                runtime::blocking(move || Ok((incoming.keep(), incoming))).await.map_err(other)?;
            incoming = rest;
            match saved {
                Err(error) if error.is_full() => self.applier.wait_for_space().await.map_err(other)?,
                saved => break saved.map_err(other)?,
            }
        }
        incoming.install(&self.applier).await.map_err(other)?;
        self.built = true;
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<RaftSnapshot>, io::Error> {
        if !self.built {
            return Ok(None);
        }
        let (group, reader) = self.store.snapshot(self.range).map_err(other)?;
        let (last_log_id, last_membership) = applied(&group)?;
        let reader = Box::new(Outgoing::new(reader));
        // A random number: a receiver must not take pieces of one leader for those of another.
        let transfer = runtime::random();
        let snapshot = SnapshotData::Outgoing { descriptor: group.descriptor, reader, transfer };
        Ok(Some(RaftSnapshot { meta: RaftSnapshotMeta { last_log_id, last_membership }, snapshot }))
    }
}

impl RaftSnapshotBuilder<TypeConfig> for Builder {
    type SnapshotData = SnapshotData;

    async fn build_snapshot(&mut self) -> Result<RaftSnapshot, io::Error> {
        let group = self.group.as_ref().map_err(|error| other(error.clone()))?;
        let spaced = self.applier.spaced();
        let durable = spaced.as_ref().and_then(|groups| groups.get(&group.descriptor.id));
        // An older checkpoint may be of an earlier replica of the range.
        let durable =
            durable.filter(|durable| Some(durable.applied) > self.floor && durable.applied <= group.applied);
        let (mut last_log_id, last_membership) = applied(durable.unwrap_or(group))?;
        // LOG-2: the log is purged up to a snapshot, so the snapshot must be durable. Any error here ends
        // the group for good.
        match self.purged {
            _ if durable.is_some() => {}
            Some(purged) if spaced.is_some() || self.has_slept => last_log_id = Some(to_raft_log_id(purged)),
            None => drop(self.applier.checkpoint_when_space().await.map_err(other)?),
            Some(purged) => match self.applier.checkpoint().await {
                // The purged entries are durable, and no more are purged before there is another snapshot.
                Err(error) if error.is_full() => last_log_id = Some(to_raft_log_id(purged)),
                done => drop(done.map_err(other)?),
            },
        }
        let meta = RaftSnapshotMeta { last_log_id, last_membership };
        Ok(RaftSnapshot { meta, snapshot: SnapshotData::Known })
    }
}
