//! The replicas of a node, running or asleep.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::Node;
use crate::{
    kv::Key,
    raft::group::{Group, Members, Sleeper},
    range::RangeId,
    rpc::Failure,
};

/// The replicas of a node; each is in one of the two maps, also while it wakes or falls asleep.
#[derive(Default)]
pub(super) struct Replicas {
    pub(super) running: BTreeMap<RangeId, Arc<Group>>,
    pub(super) asleep: BTreeMap<RangeId, Arc<Sleeper>>,
    /// Those that fell asleep or were removed since they were last listed.
    unlisted: BTreeSet<RangeId>,
}

impl Replicas {
    pub(super) fn run(&mut self, group: Arc<Group>) {
        self.asleep.remove(&group.range);
        self.running.insert(group.range, group);
    }

    pub(super) fn put_to_sleep(&mut self, sleeper: Arc<Sleeper>) {
        let range = sleeper.row.descriptor.id;
        self.remove(range);
        self.asleep.insert(range, sleeper);
    }

    /// Removes a replica; returns its group if that runs.
    pub(super) fn remove(&mut self, range: RangeId) -> Option<Arc<Group>> {
        self.unlisted.insert(range);
        self.asleep.remove(&range);
        self.running.remove(&range)
    }
}

/// Some replicas of a node, as of one moment.
pub(crate) struct Listed {
    pub(crate) running: Vec<Arc<Group>>,
    pub(crate) asleep: Vec<Arc<Sleeper>>,
    pub(crate) removed: Vec<RangeId>,
}

/// The ranges whose replica is being started, stopped or removed.
#[derive(Default)]
pub(super) struct Changing {
    ranges: Mutex<BTreeSet<RangeId>>,
    ended: Notify,
}

/// The sole right to start, stop or remove a replica.
pub(super) struct Change<'c>(&'c Changing, RangeId);

impl Changing {
    pub(super) fn try_begin(&self, range: RangeId) -> Option<Change<'_>> {
        let is_first = self.ranges.lock().insert(range);
        is_first.then(|| Change(self, range))
    }

    pub(super) async fn begin(&self, range: RangeId) -> Change<'_> {
        loop {
            let ended = self.ended.notified();
            match self.try_begin(range) {
                Some(change) => return change,
                None => ended.await,
            }
        }
    }
}

impl Drop for Change<'_> {
    fn drop(&mut self) {
        self.0.ranges.lock().remove(&self.1);
        self.0.ended.notify_waiters();
    }
}

impl Node {
    /// The replica of a range, if it is awake.
    pub(crate) fn group(&self, range: RangeId) -> Result<Arc<Group>, Failure> {
        self.replicas.read().running.get(&range).cloned().ok_or(Failure::NotHere { range })
    }

    /// The replicas that are awake, by range.
    pub(crate) fn groups(&self) -> Vec<Arc<Group>> {
        self.replicas.read().running.values().cloned().collect()
    }

    pub(crate) fn has_replica(&self, range: RangeId) -> bool {
        let replicas = self.replicas.read();
        replicas.running.contains_key(&range) || replicas.asleep.contains_key(&range)
    }

    /// Whether this node has a replica that gets the log, as far as that knows.
    pub(crate) fn is_member(&self, range: RangeId) -> bool {
        let replicas = self.replicas.read();
        let running = replicas.running.get(&range).map(|group| group.members());
        let members =
            running.or_else(|| replicas.asleep.get(&range).map(|slept| Members::applied(&slept.row)));
        members.is_some_and(|members| {
            members.voters.contains(&self.id()) || members.learners.contains(&self.id())
        })
    }

    /// Returns the ranges of all replicas, each with its first key.
    pub(crate) fn ranges(&self) -> BTreeMap<RangeId, Key> {
        let replicas = self.replicas.read();
        let running = replicas.running.iter().map(|(range, group)| (*range, group.start.clone()));
        let asleep = replicas
            .asleep
            .iter()
            .map(|(range, sleeper)| (*range, sleeper.row.descriptor.keys.start.clone()));
        running.chain(asleep).collect()
    }

    /// Lists the running replicas, and of the others all or those in `changed`. The ranges whose replicas fell asleep
    /// or were removed since the last call are first added to `changed`.
    pub(crate) fn list_replicas(&self, changed: &mut BTreeSet<RangeId>, all: bool) -> Listed {
        let mut replicas = self.replicas.write();
        changed.append(&mut replicas.unlisted);
        let Replicas { running, asleep, .. } = &*replicas;
        let is_removed = |range: &RangeId| !running.contains_key(range) && !asleep.contains_key(range);
        Listed {
            running: running.values().cloned().collect(),
            asleep: match all {
                true => asleep.values().cloned().collect(),
                false => changed.iter().filter_map(|range| asleep.get(range)).cloned().collect(),
            },
            removed: changed.iter().copied().filter(is_removed).collect(),
        }
    }
}
