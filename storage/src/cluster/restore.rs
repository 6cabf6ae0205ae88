//! Starting a cluster whose directories were all restored, perhaps from snapshots of different moments.
//!
//! A majority of older snapshots would elect a leader that lacks entries which a newer one has applied. So a node
//! without `PEERS` waits for all others, and then votes only for replicas that have the last entry (HEAL-6).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Weak, atomic::Ordering},
    time::Duration,
};

use futures_util::future::join_all;

use crate::{
    fence::LastEntries,
    network::Lane,
    node::Node,
    raft::group::Members,
    range::NodeId,
    rpc::{Failure, Inventory, Request, Route, decode_or_default},
};

const RETRY_INTERVAL: Duration = Duration::from_millis(500);
const TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the inventory of this node.
pub(super) fn inventory(node: &Node) -> Result<Inventory, Failure> {
    let health = &node.shared.health;
    let own = node.last_entries().map_err(|error| node.failure(error))?;
    let last_entries = latest([&own, &health.fence.last_entries()]);
    if health.has_reported.load(Ordering::Relaxed) && !health.fence.is_restoring() {
        return Ok(Inventory { last_entries, ..Inventory::default() });
    }
    let groups = node.store().groups().map_err(|error| node.failure(error))?;
    let learners = BTreeSet::from_iter(groups.iter().flat_map(|group| Members::applied(group).learners));
    Ok(Inventory { last_entries, learners: Vec::from_iter(learners), replicas: Some(node.routes()?) })
}

fn latest<'e>(all: impl IntoIterator<Item = &'e LastEntries>) -> LastEntries {
    let mut latest = LastEntries::new();
    for (range, last) in all.into_iter().flatten() {
        latest.entry(*range).and_modify(|known| *known = *last.max(known)).or_insert(*last);
    }
    latest
}

/// Whether every replica of the node has all that was restored of its range.
pub(super) fn is_complete(node: &Node) -> bool {
    let fence = &node.shared.health.fence;
    let has_all = |(range, last)| fence.may_lead(range, Some(last));
    !fence.is_restoring() && node.last_entries().is_ok_and(|own| own.into_iter().all(has_all))
}

/// Compares the directories until the node may take part, or stops.
pub(super) async fn run(node: Weak<Node>) {
    let mut logged = String::new();
    while let Some(node) = Node::next_turn(&node, RETRY_INTERVAL).await {
        let Ok(own) = inventory(&node) else { continue };
        let others = node.transport().peers().into_iter().filter(|peer| peer.node != node.id());
        let others =
            join_all(others.map(|peer| fetch_inventory(&node, peer.node))).await.into_iter().flatten();
        match compare(&others.chain([(node.id(), own)]).collect()) {
            Ok(last_entries) => {
                tracing::info!("the restored node takes part in its cluster");
                return node.shared.health.fence.end_restore(last_entries);
            }
            Err(reason) if reason == logged => {}
            Err(reason) => {
                tracing::warn!("this directory has no PEERS, and counts as restored: {reason}");
                logged = reason;
            }
        }
    }
}

async fn fetch_inventory(node: &Node, other: NodeId) -> Option<(NodeId, Inventory)> {
    let reply = node.transport().call(other, Lane::Client, Request::Inventory.encode(), TIMEOUT).await;
    Some((other, decode_or_default(reply.ok()?, Inventory::decode)?))
}

/// Returns the last entry of each range; the error explains why the node cannot take part.
fn compare(inventories: &BTreeMap<NodeId, Inventory>) -> Result<LastEntries, String> {
    const RECOVER: &str = "stop all nodes and give their directories to `genomdb cluster recover`";
    let last_entries = latest(inventories.values().map(|inventory| &inventory.last_entries));
    // The cluster runs: other nodes have compared the directories, or only this one has lost its file.
    if inventories.values().any(|inventory| inventory.replicas.is_none()) {
        return Ok(last_entries);
    }
    let mut replicas: Vec<&Route> =
        inventories.values().flat_map(|inventory| inventory.replicas.iter().flatten()).collect();
    let learners = inventories.values().flat_map(|inventory| &inventory.learners);
    let mut members = replicas.iter().flat_map(|replica| &replica.nodes).chain(learners);
    if let Some(missing) = members.find(|node| !inventories.contains_key(node)) {
        return Err(format!(
            "it waits for node {missing}. Start that node with --join; if it is lost, {RECOVER}"
        ));
    }
    replicas.retain(|replica| !replica.descriptor.keys.is_empty());
    replicas.sort_by_key(|replica| (replica.descriptor.space, &replica.descriptor.keys.start));
    for (a, b) in replicas.iter().zip(replicas.iter().skip(1)) {
        if a.descriptor.overlaps(&b.descriptor) && (&a.descriptor, &a.nodes) != (&b.descriptor, &b.nodes) {
            let range = a.descriptor.id;
            return Err(format!("range {range} was split, merged or moved between the snapshots; {RECOVER}"));
        }
    }
    for Route { descriptor, nodes, .. } in replicas {
        let range = descriptor.id;
        let of_voters = nodes.iter().filter_map(|node| inventories.get(node)?.last_entries.get(&range));
        if of_voters.max() < last_entries.get(&range) {
            return Err(format!(
                "a read replica has later writes to range {range} than its voters; {RECOVER}"
            ));
        }
    }
    Ok(last_entries)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{KeyRange, RangeDescriptor, RangeId, Space, log_id::LogId};

    /// Compares replicas of one range, each with its version and the index of its last entry.
    fn last_index(replicas: &[(u64, u64)]) -> Result<u64, String> {
        let id = RangeId::FIRST_USER;
        let inventories = replicas.iter().map(|&(version, index)| {
            let descriptor = RangeDescriptor { id, space: Space::User, keys: KeyRange::all(), version };
            let replica = Route { descriptor, nodes: [1, 2, 3].map(NodeId).into(), leader: None };
            let last_entries = [(id, LogId { term: 1, index })].into();
            Inventory::decode(
                Inventory { replicas: Some(vec![replica]), last_entries, learners: Vec::new() }.encode(),
            )
            .unwrap()
        });
        compare(&(1..).map(NodeId).zip(inventories).collect()).map(|last| last[&id].index)
    }

    /// HEAL-6.
    #[test]
    fn a_restore_needs_all_nodes_with_the_same_ranges() {
        assert_eq!(last_index(&[(1, 10), (1, 30), (1, 20)]), Ok(30));
        assert!(last_index(&[(1, 10), (1, 30)]).unwrap_err().contains("waits for node 3"));
        assert!(last_index(&[(1, 10), (2, 30), (1, 20)]).unwrap_err().contains("was split"));
        assert!(last_index(&[(1, 10), (1, 30), (1, 20), (1, 31)]).unwrap_err().contains("a read replica"));
    }
}
