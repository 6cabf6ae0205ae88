//! A node's reports to the placement driver, and the orders that it gets in return.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Weak,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use openraft::AsyncRuntime as _;

use super::{
    orders::{self, Busy},
    peers::PeersFile,
    readiness::REMOVED,
    restore,
};
use crate::{
    client::Client,
    clock::Clock as _,
    data_directory,
    error::StorageError,
    node::{Listed, Node},
    placement::{
        Follower, NodeReport, PlacementError, READ_REPLICA, RangeReport, ReplicaPhase, ReplicaReport,
        Supervision, Update,
    },
    raft::group::{Group, Lead, Members, Sleeper},
    range::RangeId,
    rpc::{
        Orders, Reply, Request, decode_orders, decode_reply, encode_report, encode_update, is_unknown_request,
    },
    runtime::Runtime,
    state::{self, Phase},
};

/// The time between two reports of a node.
pub(crate) const REPORT_EVERY: Duration = Duration::from_secs(1);

/// Sends the reports of a node.
pub(crate) struct Reporter {
    pub(crate) node: Weak<Node>,
    pub(crate) client: Arc<Client>,
    pub(crate) address: String,
    pub(crate) labels: BTreeMap<String, String>,
    pub(crate) every: Duration,
    pub(super) busy: Busy,
    pub(super) peers: Arc<PeersFile>,
}

/// The base of this node's next update to the placement driver.
#[derive(Default)]
struct UpdateBase {
    /// The sequence number of the last update that it has taken.
    base: Option<u64>,
    /// The replicas that fell asleep or were removed since.
    changed: BTreeSet<RangeId>,
}

/// Waits until all nodes run a release with blob files. Until then, this node can go back to the earlier release.
async fn enable_blob_files(node: Weak<Node>, client: Weak<Client>, every: Duration) {
    while let (Some(node), Some(client)) = (Node::next_turn(&node, every).await, client.upgrade())
        && node.store().blobs.file_bytes().is_none()
    {
        if client.least_of_versions(|version| version.has_blob_files).await {
            node.enable_blob_files();
        }
    }
}

impl Reporter {
    /// Reports until the node is gone.
    pub(crate) async fn run(self) {
        drop(Runtime::spawn(enable_blob_files(self.node.clone(), Arc::downgrade(&self.client), self.every)));
        let (mut update_base, mut allows_merges, mut is_restored) = (UpdateBase::default(), false, false);
        while let Some(node) = Node::next_turn(&self.node, self.every).await {
            let (orders, supervision) = match self.exchange(&node, &mut update_base).await {
                Ok(Some(reply)) => reply,
                Ok(None) => continue,
                Err(error) => {
                    note_failure(&node, &error);
                    continue;
                }
            };
            node.transport().learn(&orders.peers);
            if !node.shared.health.has_reported.swap(true, Ordering::Relaxed) {
                self.check_role(&node).await;
            }
            // Until then, a restart must compare the restored directories again.
            is_restored = is_restored || restore::is_complete(&node);
            if is_restored && let Err(error) = self.peers.keep(&orders.peers) {
                tracing::warn!(%error, "the addresses of the other nodes are not saved");
            }
            if supervision.may_merge && !allows_merges {
                // A full disk takes part in no merge, and is tried again.
                allows_merges =
                    data_directory::allow_merges(self.peers.directory(), node.shared.config.disk.as_ref())
                        .is_ok();
            }
            orders::carry_out(&node, orders, &self.busy);
            orders::supervise(&node, &self.client, supervision, &self.busy);
        }
    }

    /// Warns the operator if the node was started as a read replica, and is none.
    async fn check_role(&self, node: &Node) {
        if self.labels.contains_key(READ_REPLICA)
            && let Ok(status) = self.client.status(self.every).await
            && status.nodes.iter().any(|own| own.id == node.id() && !own.is_read_replica())
        {
            tracing::warn!("this node may vote: only one that joins with a new id becomes a read replica");
        }
    }

    /// Sends an update; `None` if the driver needs a complete one.
    async fn exchange(
        &self,
        node: &Node,
        update_base: &mut UpdateBase,
    ) -> Result<Option<(Orders, Supervision)>, StorageError> {
        let send = async |request| match self.client.call_placement(request, self.every * 2).await? {
            Reply::Bytes(bytes) => Ok(bytes),
            _ => Err(StorageError::unexpected_reply()),
        };
        let malformed = |reason| {
            tracing::warn!(reason, "the placement driver's orders are malformed");
            StorageError::unexpected_reply()
        };
        let mut update = self.update(node, update_base);
        match send(Request::Update(encode_update(&update))).await {
            Ok(reply) => {
                let reply = decode_reply(reply).map_err(malformed)?;
                *update_base = UpdateBase {
                    base: reply.as_ref().map(|_| update.report.sequence),
                    changed: BTreeSet::new(),
                };
                Ok(reply)
            }
            // The driver is of an older version, which wakes nothing.
            Err(error) if is_unknown_request(&error) && update_base.base.take().is_none() => {
                let asleep = BTreeSet::from_iter(update.asleep);
                update.report.led.retain(|range| !asleep.contains(&range.descriptor.id));
                let orders = decode_orders(send(Request::Report(encode_report(&update.report))).await?);
                Ok(Some((orders.map_err(malformed)?, Supervision::default())))
            }
            Err(error) => Err(error),
        }
    }

    fn update(&self, node: &Node, update_base: &mut UpdateBase) -> Update {
        let Listed { running, asleep, removed } =
            node.list_replicas(&mut update_base.changed, update_base.base.is_none());
        let (mut report, mut descriptors) = (self.report(node), Vec::new());
        // One view of the state for all groups, opened after they are listed, so that it has each of them.
        let view = node.store().view();
        let per_second = |count: &AtomicU64| {
            count.swap(0, Ordering::Relaxed) * 1000
                / u64::try_from(self.every.as_millis()).unwrap_or(1).max(1)
        };
        for group in running {
            let row = view.as_ref().ok().and_then(|view| view.group_and_bytes(group.range).ok()?);
            let (configuration, phase) = match &row {
                Some((row, _)) if row.is_empty() => (row.made_under(), ReplicaPhase::Empty),
                _ => (group.members().configuration, ReplicaPhase::Live),
            };
            report.replicas.insert(group.range, ReplicaReport { configuration, term: group.term(), phase });
            descriptors.extend(row.as_ref().map(|(row, _)| row.descriptor.clone()));
            report.led.extend(row.and_then(|row| led(&group, row)).map(|range| RangeReport {
                writes_per_second: per_second(&group.load.writes),
                reads_per_second: per_second(&group.load.reads),
                ..range
            }));
        }
        for sleeper in &asleep {
            let Sleeper { row, bytes, term, lead, .. } = sleeper.as_ref();
            let replica = ReplicaReport {
                configuration: row.membership.id.index,
                term: *term,
                phase: ReplicaPhase::Live,
            };
            report.replicas.insert(row.descriptor.id, replica);
            report.led.extend(
                lead.clone().map(|lead| range_report_of(row.clone(), *bytes, Members::applied(row), lead)),
            );
        }
        let asleep = asleep.iter().map(|sleeper| sleeper.row.descriptor.id).collect();
        Update { report, base: update_base.base, asleep, removed, descriptors }
    }

    /// Returns a report without replicas.
    fn report(&self, node: &Node) -> NodeReport {
        let (disk, directory) = (node.shared.config.disk.as_ref(), node.shared.health.directory());
        let capacity_bytes = disk.total_bytes(directory).unwrap_or(0);
        let free = disk.free_bytes(directory).unwrap_or(0).min(capacity_bytes);
        NodeReport {
            node: node.id(),
            incarnation: node.identity.incarnation,
            sequence: self.peers.next_report(node.clock.wall()),
            address: self.address.clone(),
            labels: self.labels.clone(),
            capacity_bytes,
            // Space that is left when writes are refused is of no use.
            free_bytes: if node.is_full() { 0 } else { free },
            replicas: BTreeMap::new(),
            led: Vec::new(),
        }
    }
}

/// Acts on a report that has failed.
fn note_failure(node: &Node, error: &StorageError) {
    let (health, node) = (&node.shared.health, node.id());
    let is = |refusal: PlacementError| matches!(error, StorageError::Refused { reason } if **reason == refusal.to_string());
    if is(PlacementError::OldIncarnation { node }) {
        health.fence.close(StorageError::old_copy(health.directory(), error.to_string()));
    } else if is(PlacementError::NodeRemoved { node }) && !health.is_removed.swap(true, Ordering::Relaxed) {
        tracing::error!("{REMOVED}");
    } else {
        tracing::debug!(%error, "the placement driver takes no report");
    }
}

/// Returns the leader's report on a range, without its load, which is counted from report to report; `None`
/// if this node does not lead it.
pub(crate) fn range_report(node: &Node, group: &Group) -> Option<RangeReport> {
    let row = node.store().view().and_then(|view| view.group_and_bytes(group.range)).ok()??;
    led(group, row)
}

/// As [`range_report`], with the group and the bytes that the state has for the range.
fn led(group: &Group, (row, bytes): (state::Group, u64)) -> Option<RangeReport> {
    let lead = group.lead().filter(|_| row.phase == Phase::Live)?;
    let report = range_report_of(row, bytes, group.committed_members(), lead);
    Some(RangeReport { changing: group.members().configuration != report.configuration, ..report })
}

fn range_report_of(row: state::Group, bytes: u64, members: Members, lead: Lead) -> RangeReport {
    let Lead { term, established, last_index, followers } = lead;
    RangeReport {
        descriptor: row.descriptor,
        voters: members.voters,
        outgoing: members.outgoing,
        learners: members.learners,
        configuration: members.configuration,
        changing: false,
        term,
        established,
        last_index,
        bytes,
        writes_per_second: 0,
        reads_per_second: 0,
        followers: followers
            .into_iter()
            .map(|(node, progress)| (node, Follower { matched: progress.matched, silent: progress.silent }))
            .collect(),
    }
}
