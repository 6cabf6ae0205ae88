//! The upkeep that a node does by itself: it shortens its logs, removes expired values, lets idle replicas sleep, and lets others lead
//! while its disk is full.

use std::{sync::Arc, time::Duration};

use openraft::AsyncRuntime as _;

use super::Node;
use crate::{
    action::Action,
    kv::{Key, KeyRange},
    raft::group::{Group, Shared},
    range::Space,
    runtime::{self, Runtime},
};

/// The time between two turns.
const EVERY: Duration = Duration::from_millis(500);
/// Turns after which a node with a full disk again lets others lead.
const FULL_TURNS: u32 = 20;
/// Expired values that one entry removes at most.
const EXPIRE_MAX: usize = 1024;

impl Node {
    /// Begins the upkeep; it ends with the node.
    pub(super) fn start_upkeep(self: &Arc<Self>) {
        let node = Arc::downgrade(self);
        drop(Runtime::spawn(async move {
            let mut full_turns = 0_u32;
            while let Some(node) = Self::next_turn(&node, EVERY).await {
                node.upkeep().await;
                node.count_leader_changes();
                node.put_idle_to_sleep();
                if node.is_full() {
                    if node.shared.applier.spaced().is_some() {
                        // Entries that wait for a checkpoint count against the free space.
                        let _still_full = node.shared.applier.checkpoint().await;
                    }
                    // Other nodes may have space; if they have none, the lead does not go round too fast.
                    if full_turns.is_multiple_of(FULL_TURNS) {
                        node.hand_over_awake().await;
                    }
                    full_turns = full_turns.saturating_add(1);
                } else {
                    full_turns = 0;
                }
            }
        }));
    }

    /// Whether this node refuses writes because its disk is full.
    pub(crate) fn is_full(&self) -> bool {
        self.shared.health.refuses_writes(&self.shared.log)
    }

    /// Does one turn. It goes on until all expired values are removed: with a limit for each turn, their
    /// number could grow for ever.
    pub(super) async fn upkeep(&self) {
        self.shared.log.retry();
        let mut more = true;
        while more && !self.is_stopping() {
            more = false;
            let (pinned, is_full) = (self.shared.log.pinned(), self.shared.log.full().is_some());
            let due = self.due_keys().await;
            let expiring = !due.is_empty();
            self.wake_leaders_of(due).await;
            self.purge_sleepers(if is_full { self.shared.log.live_groups() } else { pinned.clone() }).await;
            for group in self.groups() {
                group.shorten_log(is_full || pinned.binary_search(&group.range).is_ok()).await;
                if expiring && group.leads() {
                    more |= self.expire(&group).await;
                }
            }
        }
    }

    /// Lets the log use its oldest segments again, where the disk has no space for another one.
    pub(super) async fn make_log_room(&self, bytes: u64) {
        const TRIES_MAX: u32 = 40;
        const LOOK_EVERY: Duration = Duration::from_millis(25);
        let _turn = self.making_room.lock().await;
        for _ in 0..TRIES_MAX {
            let Shared { log, health, .. } = &self.shared;
            if log.has_room(bytes, || health.free_bytes()) || self.is_stopping() {
                return;
            }
            self.purge_logs().await;
            Runtime::sleep(LOOK_EVERY).await;
        }
    }

    /// Purges all entries that can be. Those that the state does not have durably stay in the log.
    pub(super) async fn purge_logs(&self) {
        let _not_durable = self.shared.applier.checkpoint().await;
        self.purge_sleepers(self.shared.log.live_groups()).await;
        for group in self.groups() {
            group.shorten_log(true).await;
        }
    }

    /// Returns some keys whose values have expired. One look for all ranges keeps many idle ranges cheap.
    async fn due_keys(&self) -> Vec<Key> {
        let (store, now) = (Arc::clone(self.store()), self.shared.config.clock.wall());
        let due =
            runtime::blocking(move || store.view()?.due(Space::User, &KeyRange::all(), now, EXPIRE_MAX))
                .await;
        // Reads meet an error too, and report it.
        due.unwrap_or_default().into_iter().map(|(key, _)| key).collect()
    }

    /// Removes expired values of a range, which reads do not see anyway; returns whether there may be more.
    async fn expire(&self, group: &Group) -> bool {
        let (store, range) = (Arc::clone(self.store()), group.range);
        let now = self.shared.config.clock.wall();
        let found = runtime::blocking(move || {
            let view = store.view()?;
            let Some(group) = view.group(range)? else { return Ok(None) };
            Ok(Some((
                group.descriptor.version,
                view.due(group.descriptor.space, &group.descriptor.keys, now, EXPIRE_MAX)?,
            )))
        })
        .await;
        let Ok(Some((version, entries))) = found else { return false };
        if entries.is_empty() {
            return false;
        }
        let more = entries.len() == EXPIRE_MAX;
        // If this fails, the next turn tries again.
        let done = self.propose_own(range, version, Action::Expire { entries }).await.is_ok();
        more && done
    }
}
