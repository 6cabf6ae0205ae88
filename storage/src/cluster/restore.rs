//! Starting a cluster whose directories were all restored, perhaps from snapshots of different moments.
//!
//! A majority of older snapshots would elect a leader that lacks entries which a newer one has applied. So a node
//! without `PEERS` waits for all others, and then votes only for replicas that have the last entry (HEAL-6).

use std::{collections::BTreeMap, sync::Weak, time::Duration};

use futures_util::future::join_all;

use crate::{
    fence::LastEntries,
    network::Lane,
    node::Node,
    range::NodeId,
    rpc::{Answer, Failure, Inventory, Request, Route, decode_result},
};

const RETRY_INTERVAL: Duration = Duration::from_millis(500);
const TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the inventory of this node.
pub(super) fn inventory(node: &Node) -> Result<Inventory, Failure> {
    let fence = &node.shared.health.fence;
    if !fence.is_restoring() {
        return Ok(Inventory { replicas: None, last_entries: fence.last_entries() });
    }
    let groups = node.store().groups().map_err(|error| node.failure(error))?;
    let last_entries = groups.iter().filter(|group| group.is_serving()).map(|group| {
        let last = node.shared.log.group(group.descriptor.id, Some(group.applied)).state().last;
        (group.descriptor.id, last.unwrap_or_default().max(group.applied))
    });
    Ok(Inventory { last_entries: last_entries.collect(), replicas: Some(node.routes()?) })
}

/// Compares the directories until the node may take part, or stops.
pub(super) async fn run(node: Weak<Node>) {
    let mut logged = String::new();
    while let Some(node) = Node::next_turn(&node, RETRY_INTERVAL).await {
        let Ok(own) = inventory(&node) else { continue };
        let others = node.transport().peers().into_iter().filter(|peer| peer.node != node.id());
        let others = join_all(others.map(|peer| ask(&node, peer.node))).await.into_iter().flatten();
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

async fn ask(node: &Node, other: NodeId) -> Option<(NodeId, Inventory)> {
    let answer = node.transport().call(other, Lane::Client, Request::Inventory.encode(), TIMEOUT).await;
    match decode_result(answer.ok()?).ok()? {
        Ok(Answer::Bytes(bytes)) => Some((other, Inventory::decode(bytes).ok()?)),
        Err(failure) if failure.is_unknown_request() => Some((other, Inventory::default())),
        _ => None,
    }
}

/// Returns the last entry of each range; the error says why the node cannot take part.
fn compare(inventories: &BTreeMap<NodeId, Inventory>) -> Result<LastEntries, String> {
    const RECOVER: &str = "stop all nodes and give their directories to `genomdb cluster recover`";
    let mut last_entries = LastEntries::new();
    for (range, last) in inventories.values().flat_map(|inventory| &inventory.last_entries) {
        last_entries.entry(*range).and_modify(|known| *known = *last.max(known)).or_insert(*last);
    }
    // Another node has compared them, or only this one has lost its file.
    if inventories.values().any(|inventory| inventory.replicas.is_none()) {
        return Ok(last_entries);
    }
    let mut replicas: Vec<&Route> =
        inventories.values().flat_map(|inventory| inventory.replicas.iter().flatten()).collect();
    let mut voters = replicas.iter().flat_map(|replica| &replica.nodes);
    if let Some(missing) = voters.find(|node| !inventories.contains_key(node)) {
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
            Inventory::decode(Inventory { replicas: Some(vec![replica]), last_entries }.encode()).unwrap()
        });
        compare(&(1..).map(NodeId).zip(inventories).collect()).map(|last| last[&id].index)
    }

    /// HEAL-6.
    #[test]
    fn a_restore_needs_all_nodes_with_the_same_ranges() {
        assert_eq!(last_index(&[(1, 10), (1, 30), (1, 20)]), Ok(30));
        assert!(last_index(&[(1, 10), (1, 30)]).unwrap_err().contains("waits for node 3"));
        assert!(last_index(&[(1, 10), (2, 30), (1, 20)]).unwrap_err().contains("was split"));
    }
}
