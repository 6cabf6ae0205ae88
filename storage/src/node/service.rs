//! Handling requests of clients and of other nodes.

use std::{
    collections::BTreeMap,
    sync::{Weak, atomic::Ordering},
    time::Duration,
};

use bytes::Bytes;
use futures_util::future::BoxFuture;
use openraft::AsyncRuntime as _;

use super::Node;
use crate::{
    action::{Action, Proposal, Refusal, Response},
    error::StorageError,
    health::Purpose,
    kv::Operation,
    network::{Handler, Lane},
    raft::{
        group::{Group, Shared},
        message::{RaftReply, RaftRequest},
    },
    range::RangeId,
    rpc::{Failure, Identity, ReadMode, Reply, Request, encode_result},
    runtime::Runtime,
    state,
};

/// The time that a replica may take to apply the entries that a read must see.
const APPLY_TIMEOUT: Duration = Duration::from_secs(5);

/// The handler by which the network passes requests to a node.
pub(crate) struct NodeHandler(pub(crate) Weak<Node>);

impl Handler for NodeHandler {
    fn handle(&self, lane: Lane, request: Bytes) -> BoxFuture<'static, Bytes> {
        let node = self.0.upgrade();
        Box::pin(async move {
            match (node, lane) {
                (Some(node), Lane::Client) => encode_result(&node.respond_to_bytes(request).await),
                (Some(node), Lane::Raft | Lane::Snapshot) => node.receive(request).await.encode(),
                (None, Lane::Client) => encode_result(&Err(Failure::Busy("the node is stopping".into()))),
                (None, Lane::Raft | Lane::Snapshot) => {
                    RaftReply::Refused("the node is stopping".into()).encode()
                }
            }
        })
    }
}

impl Node {
    async fn receive(&self, request: Bytes) -> RaftReply {
        match RaftRequest::decode(request) {
            Err(reason) => RaftReply::Refused(format!("a malformed message: {reason}")),
            Ok((range, request)) => match self.wake(range).await {
                Ok(group) => group.receive(request).await,
                Err(_) => RaftReply::Refused(format!("range {range} is not here")),
            },
        }
    }

    async fn respond_to_bytes(&self, request: Bytes) -> Result<Reply, Failure> {
        let malformed = |reason| Failure::Invalid(format!("a malformed request: {reason}"));
        let request = Request::decode(request).map_err(malformed)?;
        if let Request::Propose { proposal, .. } | Request::ProposeToDelete { proposal, .. } = &request {
            // Checked before it is in the log: every replica would stop at an entry that it cannot apply.
            let proposal = Proposal::decode(proposal.clone()).map_err(malformed)?;
            if matches!(proposal.action, Action::Split { .. } | Action::Freeze | Action::Expire { .. }) {
                return Err(Failure::Invalid(
                    "only the nodes themselves split or freeze ranges and expire keys".into(),
                ));
            }
        }
        self.respond(request).await
    }

    /// Handles a request.
    pub(crate) async fn respond(&self, request: Request) -> Result<Reply, Failure> {
        if request.is_for_data() {
            // A sole voter needs no message of another node to serve.
            let fenced = |reason| Failure::Busy(format!("node {}: {reason}", self.id()));
            self.shared.health.fence.check_open().map_err(fenced)?;
        }
        match request {
            Request::Identify => Ok(Reply::Identity(self.identify())),
            Request::Propose { range, proposal } => {
                let (index, response) = self.propose(range, proposal).await?;
                Ok(Reply::Response { index, response: response.encode() })
            }
            Request::ProposeToDelete { range, proposal } => {
                let (index, response) = self.propose_for(Purpose::Delete, range, proposal).await?;
                Ok(Reply::Response { index, response: response.encode() })
            }
            Request::Read { range, version, mode, query } => {
                let group = self.use_group(range).await?;
                group.load.reads.fetch_add(1, Ordering::Relaxed);
                self.wait_for(&group, mode).await?;
                self.query(range, version, query).await
            }
            Request::ReadIndex { range } => {
                Ok(Reply::Index(self.use_group(range).await?.read_index().await?))
            }
            Request::Watch { range, keys, after, wait } => self.watch(range, &keys, after, wait).await,
            Request::Resume { range, after, issued } => self.resume(range, after, issued).await,
            Request::Checksum { range, index } => {
                self.use_group(range).await?.wait_applied(index, APPLY_TIMEOUT).await?;
                self.checksum(range, index).await
            }
            Request::Vacuum { ticket, everywhere } => self.vacuum_of(ticket, everywhere),
            Request::Version => {
                let (directory, disk) = (self.shared.health.directory(), self.shared.config.disk.as_ref());
                let text = self.version.get().map_or(env!("CARGO_PKG_VERSION"), String::as_str).to_owned();
                let lock = crate::data_directory::lock_text(directory, disk);
                let is_cluster_upgraded = crate::data_directory::allows_merges(directory, disk);
                Ok(Reply::Bytes(
                    crate::rpc::Version {
                        text,
                        is_cluster_upgraded,
                        knows_read_replicas: true,
                        lock,
                        layout: crate::rpc::Version::LAYOUT,
                        has_blob_files: true,
                    }
                    .encode(),
                ))
            }
            Request::Persist { range, version } => self.persist(range, version).await,
            Request::Report(_)
            | Request::Update(_)
            | Request::Join(_)
            | Request::GiveUp { .. }
            | Request::GiveUpRanges { .. }
            | Request::Hello(_)
            | Request::Inventory
            | Request::Admin(_) => {
                let placement = self.placement.read().as_ref().map(Weak::upgrade);
                match placement {
                    Some(Some(placement)) => placement.respond(request).await,
                    // The node is stopping.
                    Some(None) => Err(Failure::NotLeader { range: RangeId::PLACEMENT, leader: None }),
                    None => Err(Failure::Invalid("this node is not part of a cluster".into())),
                }
            }
        }
    }

    /// Makes sure that the state durably has a range in this version or a later one.
    async fn persist(&self, range: RangeId, version: u64) -> Result<Reply, Failure> {
        let has_it = |groups: &BTreeMap<RangeId, state::Group>| {
            groups.get(&range).is_some_and(|group| group.descriptor.version >= version)
        };
        let applier = &self.shared.applier;
        if applier.spaced().is_some_and(|groups| has_it(&groups))
            || has_it(&applier.checkpoint().await.map_err(|error| self.failure(error))?)
        {
            return Ok(Reply::Done);
        }
        Err(Failure::Busy(format!("node {} does not have version {version} of range {range}", self.id())))
    }

    /// The checksum that this replica computed when it applied `index`.
    async fn checksum(&self, range: RangeId, index: u64) -> Result<Reply, Failure> {
        const LOOK_EVERY: Duration = Duration::from_millis(10);
        let mut waited = Duration::ZERO;
        // The checksum is computed in the background, which takes as long as reading the range.
        while waited < self.shared.config.attempt_timeout {
            waited += LOOK_EVERY;
            match self.checksums.lock().get(&range) {
                Some((at, checksum)) if *at == index => return Ok(Reply::Index(*checksum)),
                Some((at, _)) if *at > index => break,
                _ => {}
            }
            Runtime::sleep(LOOK_EVERY).await;
        }
        Err(Failure::Busy(format!("no checksum as of entry {index} of range {range}")))
    }

    /// Returns the identity of this node, and the nodes that it knows.
    fn identify(&self) -> Identity {
        let placement = self.group(RangeId::PLACEMENT).ok();
        let mut peers = self.transport().peers();
        // Clients of 089b5a2c would follow such an address into the other cluster.
        if let Some(service) = self.placement.read().as_ref().and_then(Weak::upgrade) {
            peers.retain(|peer| !service.is_displaced(peer.node));
        }
        Identity {
            cluster: self.identity.cluster,
            node: self.id(),
            peers,
            placement_leader: placement.as_ref().and_then(|group| group.leader()),
            placement_nodes: placement
                .map_or_else(Vec::new, |group| group.members().voters.into_iter().collect()),
        }
    }

    /// Proposes an encoded proposal to a range that this node leads.
    pub(crate) async fn propose(&self, range: RangeId, proposal: Bytes) -> Result<(u64, Response), Failure> {
        self.propose_for(Purpose::Store, range, proposal).await
    }

    /// Proposes an action of this node itself to a range that it leads.
    ///
    /// The wait is limited: a leader whose followers have dropped the range never learns that it was replaced.
    pub(crate) async fn propose_own(
        &self,
        range: RangeId,
        version: u64,
        action: Action,
    ) -> Result<(), Failure> {
        let config = &self.shared.config;
        let proposal = Proposal { version, session: None, now: config.clock.wall(), action }.encode();
        let proposed = Runtime::timeout(config.attempt_timeout, self.propose(range, proposal));
        proposed.await.unwrap_or(Err(Failure::LeaderChanged { range, leader: None })).map(drop)
    }

    /// Waits, once in the node's life, until another node has reported the time: by a wrong clock, a new leader
    /// could remove values and sessions that have not expired.
    async fn wait_for_time(&self) {
        const TIMEOUT: Duration = Duration::from_secs(2);
        const LOOK_EVERY: Duration = Duration::from_millis(20);
        let mut waited = Duration::ZERO;
        let has_others = || self.transport().peers().iter().any(|peer| peer.node != self.id());
        while !self.has_time.load(Ordering::Relaxed) {
            if self.clock.has_heard() || waited >= TIMEOUT || !has_others() {
                self.has_time.store(true, Ordering::Relaxed);
                return;
            }
            Runtime::sleep(LOOK_EVERY).await;
            waited += LOOK_EVERY;
        }
    }

    /// Refuses a proposal for which the disk has no space, not even after reclaiming some.
    async fn check_space_for(&self, purpose: Purpose, proposal: &Bytes) -> Result<(), StorageError> {
        let (Shared { health, log, .. }, bytes) = (&self.shared, proposal.len() as u64);
        let checked = if log.has_room(bytes, || health.free_bytes()) {
            health.check_space(bytes, Purpose::Store, log)
        } else {
            self.make_log_room(bytes).await;
            health.check_write(bytes, log)
        };
        match checked {
            Err(full) if full.is_full() && (purpose == Purpose::Delete || deletes(proposal)) => {
                health.check_space(bytes, Purpose::Delete, log)
            }
            Err(full) if full.is_full() => {
                self.make_room().await;
                health.check_write(bytes, log).inspect_err(|_| health.note_refusal(bytes))
            }
            checked => checked,
        }
    }

    async fn propose_for(
        &self,
        purpose: Purpose,
        range: RangeId,
        proposal: Bytes,
    ) -> Result<(u64, Response), Failure> {
        let group = self.use_group(range).await?;
        let bytes = proposal.len() as u64;
        let bytes_max = self.shared.config.proposal_bytes_max();
        if bytes > bytes_max {
            // In the log such an entry would hold up all later ones: it could not be sent to other replicas.
            let reason = format!("a write of {bytes} bytes; node {} takes {bytes_max}", self.id());
            return Err(Failure::Invalid(reason));
        }
        // Before the checks of this node's disk, which say nothing about that of the leader.
        if let leader @ Some(_) = group.leader().filter(|leader| *leader != self.id()) {
            return Err(Failure::NotLeader { range, leader });
        }
        group.load.writes.fetch_add(u64::from(!Proposal::is_merge_step(&proposal)), Ordering::Relaxed);
        if self.shared.log.full().is_some() {
            // There may be space by now.
            self.shared.log.retried().await;
        }
        if let Some(error) = self.shared.health.stopped(&self.shared.log) {
            return Err(self.failure(error));
        }
        self.wait_for_time().await;
        self.check_space_for(purpose, &proposal).await.map_err(|error| self.failure(error))?;
        let proposal = Proposal::stamp(proposal, self.shared.config.clock.wall());
        let (index, response) = group.propose(proposal).await?;
        match response {
            Response::Refused(Refusal::Version(_) | Refusal::NotInRange { .. }) => {
                Err(self.other_version(range))
            }
            response => Ok((index, response)),
        }
    }

    /// Returns the failure that other processes get for an error of this node's storage.
    pub(crate) fn failure(&self, error: StorageError) -> Failure {
        match error {
            StorageError::DiskFull { available, needed, .. } => {
                Failure::DiskFull { node: self.id(), available, needed }
            }
            error => Failure::Broken(format!("node {}: {error}", self.id())),
        }
    }

    /// Returns when a read of this mode may look at the state.
    pub(super) async fn wait_for(&self, group: &Group, mode: ReadMode) -> Result<(), Failure> {
        let range = group.range;
        match mode {
            ReadMode::Linearizable => group.barrier().await,
            // A leader that was cut off believes for a while that it still leads.
            ReadMode::Stale(bound) if group.is_leading() && !group.led_within(bound) => group.barrier().await,
            ReadMode::Stale(bound) if group.is_leading() || group.is_fresh(bound) => Ok(()),
            ReadMode::Stale(_) => Err(Failure::TooStale { range }),
            ReadMode::Follower => {
                let leader = group.leader().ok_or(Failure::NotLeader { range, leader: None })?;
                if leader == self.id() {
                    return group.barrier().await;
                }
                let request = Request::ReadIndex { range }.encode();
                let reply = self.transport().call(leader, Lane::Client, request, APPLY_TIMEOUT).await;
                let reply = reply.map_err(|error| Failure::Busy(error.to_string()))?;
                match crate::rpc::decode_result(reply) {
                    Ok(Ok(Reply::Index(index))) => group.wait_applied(index, APPLY_TIMEOUT).await,
                    Ok(Err(failure)) => Err(failure),
                    Ok(Ok(_)) | Err(_) => Err(Failure::Broken("an unexpected response".into())),
                }
            }
        }
    }
}

/// Whether a proposal only deletes, or finishes a transaction or a merge.
fn deletes(proposal: &Bytes) -> bool {
    let is_delete =
        |operation: &Operation| matches!(operation, Operation::Delete(_) | Operation::DeleteRange(_));
    match Proposal::decode(proposal.clone()).map(|proposal| proposal.action) {
        Ok(Action::Transact(transaction)) => transaction.batch.operations().iter().all(is_delete),
        Ok(action) => matches!(
            action,
            Action::Decide { .. }
                | Action::Resolve { .. }
                | Action::Forget { .. }
                | Action::Expire { .. }
                | Action::Merge(_)
        ),
        Err(_) => false,
    }
}
