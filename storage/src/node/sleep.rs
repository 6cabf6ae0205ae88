//! Putting idle replicas to sleep, and waking them for a request or a message.
//!
//! The placement driver wakes those that nobody uses: when a leader is gone, or a follower is back.

use std::sync::{Arc, atomic::Ordering};

use futures_util::future::join_all;
use openraft::AsyncRuntime as _;

use super::Node;
use crate::{
    kv::Key,
    raft::group::{Group, InUse, Sleeper},
    range::RangeId,
    rpc::Failure,
    runtime::Runtime,
};

/// The most replicas that a node wakes at a time for other reasons than requests, about once a second. The
/// simulation has few ranges, and must reach the limit too.
pub(crate) const WAKES_MAX: usize = if cfg!(simulation) { 2 } else { 128 };

impl Node {
    /// Returns the replica of a range for a request; wakes it if it sleeps.
    pub(crate) async fn use_group(&self, range: RangeId) -> Result<InUse, Failure> {
        let group = self.wake(range).await?;
        group.note_use();
        Ok(group)
    }

    /// As [`Node::use_group`], for a message that does not show that the range is needed.
    pub(super) async fn wake(&self, range: RangeId) -> Result<InUse, Failure> {
        loop {
            {
                let replicas = self.replicas.read();
                if let Some(group) = replicas.running.get(&range) {
                    return Ok(InUse::new(group));
                }
                if !replicas.asleep.contains_key(&range) {
                    return Err(Failure::NotHere { range });
                }
            }
            let stopping = || Failure::Busy("the node is stopping".into());
            let node = self.this.upgrade().filter(|node| !node.is_stopping()).ok_or_else(stopping)?;
            // In a task of its own: a request may be given up, a start must not.
            Runtime::spawn(node.start_sleeper(range)).await.map_err(|_| stopping())??;
        }
    }

    async fn start_sleeper(self: Arc<Self>, range: RangeId) -> Result<(), Failure> {
        self.start_group(range).await?;
        if let Ok(group) = self.group(range)
            && group.leads()
        {
            // A leader takes no writes until a quorum has responded to it again.
            let _ignored =
                Runtime::timeout(self.shared.config.raft.heartbeat_interval, group.barrier()).await;
        }
        Ok(())
    }

    /// Wakes replicas, and lets them stand for election if they hear no leader.
    pub(crate) async fn wake_all(&self, ranges: impl IntoIterator<Item = RangeId>) {
        // A replica may be gone by now.
        drop(join_all(ranges.into_iter().take(WAKES_MAX).map(|range| self.use_group(range))).await);
    }

    /// Returns the ranges of the sleeping replicas that pass a test.
    pub(crate) fn sleepers(&self, filter: impl Fn(&Sleeper) -> bool) -> Vec<RangeId> {
        let replicas = self.replicas.read();
        replicas.asleep.iter().filter(|(_, sleeper)| filter(sleeper)).map(|(range, _)| *range).collect()
    }

    #[cfg(all(test, simulation))]
    pub(crate) fn asleep(&self) -> Vec<Arc<Sleeper>> {
        self.replicas.read().asleep.values().cloned().collect()
    }

    /// Wakes the ranges that have any of these keys, if this node leads them or nobody is known to.
    pub(crate) async fn wake_leaders_of(&self, mut keys: Vec<Key>) {
        keys.sort();
        let holds = |sleeper: &Sleeper| {
            let span = &sleeper.row.descriptor.keys;
            sleeper.leader.is_none_or(|leader| leader == self.id())
                && keys
                    .get(keys.partition_point(|key| *key < span.start))
                    .is_some_and(|key| span.contains(key))
        };
        if !keys.is_empty() {
            self.wake_all(self.sleepers(holds)).await;
        }
    }

    /// Lets the idle replicas fall asleep, in the background.
    pub(super) fn put_idle_to_sleep(self: &Arc<Self>) {
        if self.may_sleep.load(Ordering::Relaxed) {
            for group in self.groups().into_iter().filter(|group| group.is_due_to_sleep()) {
                drop(Runtime::spawn(Arc::clone(self).put_to_sleep(group)));
            }
        }
    }

    /// Lets a replica fall asleep, unless it is in use or has something left to do.
    pub(crate) async fn put_to_sleep(self: Arc<Self>, group: Arc<Group>) {
        let range = group.range;
        let Some(_change) = self.changing.try_begin(range) else { return };
        let Some(sleeper) = group.as_sleeper().map(Arc::new) else { return };
        {
            let mut replicas = self.replicas.write();
            if group.is_in_use()
                || replicas.running.get(&range).is_none_or(|known| !Arc::ptr_eq(known, &group))
            {
                return;
            }
            replicas.put_to_sleep(Arc::clone(&sleeper));
        }
        if !group.stop_to_sleep(&sleeper).await && self.start_changing(range, None).await.is_err() {
            self.replicas.write().remove(range);
            self.finish_change(range);
        }
    }

    /// Drops the entries of these ranges from the log, if their replicas sleep and are durable in the state.
    pub(super) async fn purge_sleepers(&self, mut ranges: Vec<RangeId>) {
        ranges.retain(|range| self.replicas.read().asleep.contains_key(range));
        if ranges.is_empty() {
            return;
        }
        let durable = match self.shared.applier.spaced() {
            Some(durable) => durable,
            None => Arc::new(self.shared.applier.checkpoint().await.unwrap_or_default()),
        };
        for range in ranges {
            let Some(_change) = self.changing.try_begin(range) else { continue };
            let sleeper = self.replicas.read().asleep.get(&range).cloned();
            // LOG-2: the log gives up only what a durable checkpoint reaches.
            if let Some(sleeper) = sleeper.filter(|sleeper| durable.get(&range) == Some(&sleeper.row)) {
                let _stopped = self.shared.log.group(range, None).purge(sleeper.row.applied);
            }
        }
    }
}
