//! The nodes with which this one may exchange Raft messages.
//!
//! A directory cannot know that it is an old copy; the nodes that knew its successor do. So after each start, a
//! node of a cluster has to ask each other node before it takes that node's messages or sends it any (HEAL-5).

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::RwLock;

use crate::{
    error::StorageError,
    log_id::LogId,
    range::{NodeId, RangeId},
};

/// The last entry of each range in any directory of a restored cluster.
pub(crate) type LastEntries = BTreeMap<RangeId, LogId>;

/// Admits every node until it is raised.
#[derive(Debug, Default)]
pub(crate) struct Fence(RwLock<State>);

#[derive(Debug, Default)]
struct State {
    /// The nodes that know nothing newer of this directory; `None` stands for all.
    confirmed_by: Option<BTreeSet<NodeId>>,
    is_restoring: bool,
    last_entries: LastEntries,
    outdated: Option<StorageError>,
}

impl Fence {
    /// Admits no node until it confirms this directory, nor before the end of a restore.
    pub(crate) fn raise(&self, is_restoring: bool) {
        *self.0.write() = State { confirmed_by: Some(BTreeSet::new()), is_restoring, ..State::default() };
    }

    pub(crate) fn confirm(&self, by: NodeId) {
        self.0.write().confirmed_by.as_mut().map(|nodes| nodes.insert(by));
    }

    pub(crate) fn is_confirmed(&self, by: NodeId) -> bool {
        self.0.read().is_confirmed(by)
    }

    /// Checks that Raft messages may be exchanged with a node.
    pub(crate) fn admit(&self, node: NodeId) -> Result<(), &'static str> {
        let state = self.0.read();
        state.check_open()?;
        state.is_confirmed(node).then_some(()).ok_or("the directory is not confirmed yet")
    }

    /// Checks that the node may serve its data.
    pub(crate) fn check_open(&self) -> Result<(), &'static str> {
        self.0.read().check_open()
    }

    /// Admits no node any more; the first reason stays.
    pub(crate) fn close(&self, reason: StorageError) {
        self.0.write().outdated.get_or_insert(reason);
    }

    /// Returns the reason for which the fence was closed.
    pub(crate) fn outdated(&self) -> Option<StorageError> {
        self.0.read().outdated.clone()
    }

    pub(crate) fn is_restoring(&self) -> bool {
        self.0.read().is_restoring
    }

    pub(crate) fn end_restore(&self, last_entries: LastEntries) {
        let mut state = self.0.write();
        (state.is_restoring, state.last_entries) = (false, last_entries);
    }

    pub(crate) fn last_entries(&self) -> LastEntries {
        self.0.read().last_entries.clone()
    }

    /// Returns whether a replica whose log ends at `last` has all that was restored of its range (HEAL-6).
    pub(crate) fn may_lead(&self, range: RangeId, last: Option<LogId>) -> bool {
        last >= self.0.read().last_entries.get(&range).copied()
    }
}

impl State {
    const fn check_open(&self) -> Result<(), &'static str> {
        match self {
            Self { outdated: Some(_), .. } => Err("the directory is outdated"),
            Self { is_restoring: true, .. } => {
                Err("the directory was restored, and waits for the others; see its log")
            }
            _ => Ok(()),
        }
    }

    fn is_confirmed(&self, by: NodeId) -> bool {
        self.confirmed_by.as_ref().is_none_or(|nodes| nodes.contains(&by))
    }
}
