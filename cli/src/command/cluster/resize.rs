//! `genomdb cluster resize`: makes the nodes at some addresses the only members.

use std::time::Instant;

use genomdb_server::cluster::{Admin, NodeId, NodeState, NodeStatus, Status};

use super::{ClusterError, Output, Progress, wait};
use crate::args::cluster::Resize;

pub(super) fn run(admin: &Admin, options: &Resize, output: Output) -> Result<(), ClusterError> {
    let began = Instant::now();
    let until = |what: &str, holds: &dyn Fn(&Status) -> bool| {
        let seconds = options.timeout.saturating_sub(began.elapsed().as_secs());
        wait(admin, seconds, what, |status| if holds(status) { Progress::Done } else { Progress::Pending })
    };
    let stays = |node: &NodeStatus| options.members.contains(&node.address) && !node.is_read_replica();
    let status = until("every address is that of a member", &|status| {
        let is_member = |address: &String| status.nodes.iter().any(|node| node.address == *address);
        options.drain_only || options.members.iter().all(is_member)
    })?;
    let (staying, leaving): (Vec<_>, Vec<_>) =
        status.nodes.iter().filter(|node| !node.is_read_replica()).partition(|node| stays(node));
    if !leaving.is_empty() && staying.len() < status.replicas {
        return Err(ClusterError::TooFewNodes { nodes: staying.len(), replicas: status.replicas });
    }
    // An earlier resize may have been abandoned.
    for node in staying.iter().filter(|node| node.state == NodeState::Draining) {
        admin.drain(node.id, false)?;
    }
    let leaving: Vec<NodeId> = leaving.iter().map(|node| node.id).collect();
    if leaving.is_empty() {
        output.done("no node has to leave");
        return Ok(());
    }
    // With too few nodes to take them, a drain would drop replicas.
    until("enough of the remaining nodes are live", &|status| {
        status.nodes.iter().filter(|node| stays(node) && node.live).count() >= status.replicas
    })?;
    leaving.iter().try_for_each(|id| admin.drain(*id, true))?;
    until("the other nodes hold nothing", &|status| {
        status.unavailable == 0
            && status.under_replicated == 0
            && status.nodes.iter().all(|node| !leaving.contains(&node.id) || node.replicas == 0)
    })?;
    if !options.drain_only {
        // A drained node still serves clients.
        until("the drained nodes are stopped", &|status| {
            status.unavailable == 0
                && status.nodes.iter().all(|node| !leaving.contains(&node.id) || !node.live)
        })?;
        leaving.iter().try_for_each(|id| admin.remove(*id, false))?;
    }
    let nodes = leaving.iter().map(|id| format!("node {id}")).collect::<Vec<_>>().join(", ");
    output.done(&format!("{} {nodes}", if options.drain_only { "drained" } else { "removed" }));
    Ok(())
}
