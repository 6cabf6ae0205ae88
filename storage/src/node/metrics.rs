//! Metrics of a node, for its operator.

use std::{sync::atomic::Ordering, time::Duration};

use super::Node;

/// The metrics of a node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeMetrics {
    /// Replicas that it has.
    pub replicas: usize,
    /// Ranges that it leads.
    pub led: usize,
    /// Entries that the slowest follower lacks, over all ranges that the node leads.
    pub follower_lag: u64,
    /// Changes of leader among its replicas, since the process began.
    pub leader_changes: u64,
    /// Syncs of the log, since the process began.
    pub log_syncs: u64,
    /// The total time of these syncs.
    pub log_sync_time: Duration,
    /// Bytes that are free on the disk of the data directory.
    pub disk_free_bytes: u64,
}

impl Node {
    pub(crate) fn metrics(&self) -> NodeMetrics {
        let groups = self.groups();
        let leads: Vec<_> = groups.iter().filter_map(|group| group.lead()).collect();
        let lags = leads.iter().flat_map(|lead| {
            lead.followers.iter().map(|(_, progress)| lead.last_index.saturating_sub(progress.matched))
        });
        let (log_syncs, log_sync_time) = self.shared.log.syncs();
        NodeMetrics {
            replicas: groups.len() + self.sleepers(|_| true).len(),
            led: leads.len() + self.sleepers(|sleeper| sleeper.lead.is_some()).len(),
            follower_lag: lags.max().unwrap_or(0),
            leader_changes: self.leader_changes.load(Ordering::Relaxed),
            log_syncs,
            log_sync_time,
            disk_free_bytes: self.shared.health.free_bytes(),
        }
    }

    /// Counts the replicas whose leader has changed since the last call.
    pub(super) fn count_leader_changes(&self) {
        let mut known = self.leaders.lock();
        for group in self.groups() {
            let Some(leader) = group.leader() else { continue };
            if known.insert(group.range, leader).is_some_and(|before| before != leader) {
                self.leader_changes.fetch_add(1, Ordering::Relaxed);
            }
        }
    }
}
