//! Heartbeats of all groups that a node leads.
//!
//! The node wakes once for many of them. Each group by itself would wake many times a heartbeat, and with
//! hundreds of idle ranges that is most of what they cost.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use openraft::AsyncRuntime as _;

use super::Node;
use crate::runtime::Runtime;

impl Node {
    /// Begins the heartbeats; they end with the node.
    pub(super) fn start_heartbeats(self: &Arc<Self>) {
        let interval = self.shared.config.raft.heartbeat_interval;
        let node = Arc::downgrade(self);
        drop(Runtime::spawn(async move {
            while let Some(node) = Self::next_turn(&node, interval).await {
                node.beat(interval).await;
            }
        }));
    }

    async fn beat(&self, interval: Duration) {
        for group in self.groups() {
            // A group that hangs does not silence the others.
            let _hangs =
                Runtime::timeout(interval / 8, group.beat(self.may_sleep.load(Ordering::Relaxed))).await;
        }
    }
}
