//! The registry in memory, and the keys that are not written yet.
//!
//! Every change is one transaction that writes a mark of its own at the key of the driver, and is
//! conditional on the mark before it. So a driver that has been replaced can write nothing any more. If it
//! still wrote after its successor had read, the first change of the successor fails.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use super::{
    codec::{self, Mark},
    error::PlacementError,
    record::{ClusterId, NodeRecord, NodeState, RangeRecord},
    report::RangeReport,
    settings::Settings,
};
use crate::{
    kv::{Condition, Key, Transaction, Value, WriteBatch},
    range::{NodeId, RangeDescriptor, RangeId, Space},
};

/// Range ids reserved by one write; ids that are unused when the driver changes are left out for ever.
const IDS_RESERVED: u64 = 64;

/// A change of the registry that waits to be written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// Number of the change, for [`Driver::saved`](super::Driver::saved).
    pub number: u64,
    /// The transaction to run in [`Space::Placement`], in range 1. If its condition
    /// fails, another driver runs: this driver must be dropped, or loaded anew if range 1 is led here.
    pub transaction: Transaction,
}

/// A key of the registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Entry {
    Cluster,
    Ids,
    Node(NodeId),
    Range(RangeId),
}

/// The registry, as read when the driver began and as changed since.
#[derive(Debug)]
pub(crate) struct Registry {
    pub(crate) cluster: ClusterId,
    pub(crate) settings: Settings,
    pub(crate) nodes: BTreeMap<NodeId, NodeRecord>,
    pub(crate) ranges: BTreeMap<RangeId, RangeRecord>,
    /// The ranges by their first keys, which never change. Their records do not overlap.
    starts: BTreeSet<(Space, Key, RangeId)>,
    /// Ranges that were found to be absorbed, until the driver has forgotten them.
    absorbed: Vec<RangeId>,
    /// The value of the driver's key that a change must find.
    stored_mark: Option<Value>,
    /// The mark that the next change writes at that key.
    mark: Mark,
    next_range: u64,
    /// Ids below are reserved in memory; below `reserved_saved`, durably.
    reserved: u64,
    reserved_saved: u64,
    dirty: BTreeSet<Entry>,
    /// Number of the last change taken, and the ids that it reserves.
    taken: u64,
    in_flight: Option<u64>,
    saved: u64,
}

impl Registry {
    /// Reads every key of the registry; `term` is that of the leadership of range 1.
    pub(crate) fn load(
        entries: impl IntoIterator<Item = (Key, Value)>,
        term: u64,
    ) -> Result<Self, PlacementError> {
        let (mut cluster, mut ids, mut stored_mark) = (None, None, None);
        let (mut nodes, mut ranges) = (BTreeMap::new(), BTreeMap::new());
        for (key, value) in entries {
            let corrupt = |reason| PlacementError::Corrupt { key: key.clone(), reason };
            match codec::parse_key(&key).ok_or_else(|| corrupt("no such key"))? {
                codec::RegistryKey::Cluster => {
                    cluster = Some(codec::decode_cluster(value).map_err(corrupt)?);
                }
                codec::RegistryKey::Driver => stored_mark = Some(value),
                codec::RegistryKey::Ids => ids = Some(codec::decode_ids(value).map_err(corrupt)?),
                codec::RegistryKey::Node(id) => {
                    nodes.insert(id, codec::decode_node(id, value).map_err(corrupt)?);
                }
                codec::RegistryKey::Range(id) => {
                    ranges.insert(id, codec::decode_range(id, value).map_err(corrupt)?);
                }
            }
        }
        let (cluster, settings) = cluster.ok_or(PlacementError::Incomplete { key: "cluster" })?;
        settings.check()?;
        let reserved = ids.ok_or(PlacementError::Incomplete { key: "ids" })?;
        let before = stored_mark.clone().map(codec::decode_mark).transpose();
        let before = before.map_err(|reason| PlacementError::Corrupt { key: codec::driver_key(), reason })?;
        // The same leader may load twice in one term.
        let change = before.filter(|mark| mark.term == term).map_or(0, |mark| mark.change.wrapping_add(1));
        Ok(Self {
            cluster,
            settings,
            nodes,
            starts: ranges.values().map(|range: &RangeRecord| start_of(&range.descriptor)).collect(),
            absorbed: Vec::new(),
            ranges,
            stored_mark,
            mark: Mark { term, change },
            next_range: reserved,
            reserved,
            reserved_saved: reserved,
            dirty: BTreeSet::new(),
            taken: 0,
            in_flight: None,
            saved: 0,
        })
    }

    /// The keys of a new cluster: one node, and its ranges.
    pub(crate) fn first(
        cluster: ClusterId,
        settings: &Settings,
        node: &NodeRecord,
        ranges: &[RangeRecord],
    ) -> Vec<(Key, Value)> {
        let next = ranges.iter().map(|range| range.descriptor.id.0.saturating_add(1)).max().unwrap_or(1);
        let mut entries = vec![
            (codec::cluster_key(), codec::encode_cluster(cluster, settings)),
            (codec::ids_key(), codec::encode_ids(next)),
            (codec::node_key(node.id), codec::encode_node(node)),
        ];
        entries.extend(
            ranges.iter().map(|range| (codec::range_key(range.descriptor.id), codec::encode_range(range))),
        );
        entries
    }

    /// Returns the next change to write; `None` if there is none, or another one is on its way.
    pub(crate) fn change(&mut self) -> Option<Change> {
        if self.in_flight.is_some() || (self.dirty.is_empty() && self.taken > 0) {
            return None;
        }
        let (key, mark) = (codec::driver_key(), codec::encode_mark(self.mark));
        self.mark.change = self.mark.change.wrapping_add(1);
        let condition = match self.stored_mark.replace(mark.clone()) {
            Some(stored_mark) => Condition::Equals(key.clone(), stored_mark),
            None => Condition::Absent(key.clone()),
        };
        let mut batch = WriteBatch::new();
        batch.put(key, mark);
        for entry in std::mem::take(&mut self.dirty) {
            match entry {
                Entry::Cluster => {
                    batch.put(codec::cluster_key(), codec::encode_cluster(self.cluster, &self.settings))
                }
                Entry::Ids => batch.put(codec::ids_key(), codec::encode_ids(self.reserved)),
                Entry::Node(id) => match self.nodes.get(&id) {
                    Some(node) => batch.put(codec::node_key(id), codec::encode_node(node)),
                    None => batch.delete(codec::node_key(id)),
                },
                Entry::Range(id) => match self.ranges.get(&id) {
                    Some(range) => batch.put(codec::range_key(id), codec::encode_range(range)),
                    None => batch.delete(codec::range_key(id)),
                },
            };
        }
        self.taken += 1;
        self.in_flight = Some(self.reserved);
        Some(Change { number: self.taken, transaction: Transaction { conditions: vec![condition], batch } })
    }

    /// Notes that a change is durable.
    pub(crate) fn saved(&mut self, number: u64) {
        if number == self.taken
            && let Some(reserved) = self.in_flight.take()
        {
            self.reserved_saved = reserved;
            self.saved = number;
        }
    }

    /// Number of the last change that is durable.
    pub(crate) const fn saved_number(&self) -> u64 {
        self.saved
    }

    /// Returns the number of the change that will have the latest edits, or of the last change if there are
    /// no new edits.
    pub(crate) fn next_number(&self) -> u64 {
        let waits = !self.dirty.is_empty() || self.taken == 0;
        self.taken + u64::from(waits)
    }

    /// Returns an id that no range has had; `None` until a reservation is durable. If the id were given out
    /// before, the next driver could give it out again.
    pub(crate) fn allocate(&mut self) -> Option<RangeId> {
        if self.next_range < self.reserved_saved {
            self.next_range += 1;
            return Some(RangeId(self.next_range - 1));
        }
        self.reserve();
        None
    }

    fn reserve(&mut self) {
        if self.reserved <= self.reserved_saved.max(self.next_range) {
            self.reserved = self.next_range.saturating_add(IDS_RESERVED);
            self.dirty.insert(Entry::Ids);
        }
    }

    /// Stores the settings.
    pub(crate) fn set_settings(&mut self, settings: Settings) {
        self.settings = settings;
        self.dirty.insert(Entry::Cluster);
    }

    /// Stores a node, if its record has changed.
    pub(crate) fn set_node(&mut self, node: NodeRecord) {
        if self.nodes.get(&node.id) != Some(&node) {
            self.dirty.insert(Entry::Node(node.id));
            self.nodes.insert(node.id, node);
        }
    }

    /// The node's state; [`NodeState::Removed`] if it never joined.
    pub(crate) fn state(&self, node: NodeId) -> NodeState {
        self.nodes.get(&node).map_or(NodeState::Removed, |record| record.state)
    }

    pub(crate) fn takes_voters(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(NodeRecord::takes_voters)
    }

    /// Stores the report of `leader`; returns false if it is older than the known record.
    pub(crate) fn observe(&mut self, leader: NodeId, report: &RangeReport) -> bool {
        let id = report.descriptor.id;
        // All three numbers only ever grow. If one is smaller, the report is from a leader that has been
        // replaced, or that has not yet applied the entries of its predecessor's report.
        if self.ranges.get(&id).is_some_and(|known| {
            report.term < known.term
                || report.configuration < known.configuration
                || report.descriptor.version < known.descriptor.version
        }) {
            return false;
        }
        if id.0 >= self.next_range {
            self.next_range = id.0.saturating_add(1);
            self.reserve();
        }
        let mut record = RangeRecord {
            descriptor: report.descriptor.clone(),
            voters: report.voters.union(&report.outgoing).copied().collect(),
            learners: report.learners.clone(),
            configuration: report.configuration,
            term: report.term,
            leader: Some(leader),
        };
        if self.ranges.get(&id) == Some(&record) {
            // Most reports bring no change. The other ranges were compared when this record was new.
            return true;
        }
        if self.absorber_of(&record.descriptor).is_some() {
            return false;
        }
        self.resolve_overlaps(&mut record.descriptor);
        if self.ranges.get(&id) != Some(&record) {
            self.dirty.insert(Entry::Range(id));
            self.starts.insert(start_of(&record.descriptor));
            self.ranges.insert(id, record);
        }
        true
    }

    /// Gives each key that a reported range shares with another one to the one with the higher version (RANGE-2).
    fn resolve_overlaps(&mut self, reported: &mut RangeDescriptor) {
        let start = start_of(reported);
        let before = self.starts.range(..&start).next_back();
        let within = self
            .starts
            .range(&start..)
            .take_while(|(space, key, _)| *space == reported.space && reported.keys.contains(key));
        let others: Vec<RangeId> = before.into_iter().chain(within).map(|(_, _, id)| *id).collect();
        for id in others {
            let Some(RangeRecord { descriptor: known, .. }) = self.ranges.get_mut(&id) else { continue };
            if id == reported.id || !known.overlaps(reported) {
                continue;
            }
            if reported.has_absorbed(known) {
                self.starts.remove(&start_of(known));
                self.ranges.remove(&id);
                self.absorbed.push(id);
            } else if known.keys.start < reported.keys.start {
                known.keys.end = Some(reported.keys.start.clone());
            } else {
                reported.keys.end = Some(known.keys.start.clone());
                continue;
            }
            self.dirty.insert(Entry::Range(id));
        }
    }

    /// Returns the last range that begins at or before a key.
    fn at_or_before(&self, space: Space, key: &Key, id_max: RangeId) -> Option<&RangeDescriptor> {
        let (_, _, id) = self.starts.range(..=(space, key.clone(), id_max)).next_back()?;
        self.ranges.get(id).map(|range| &range.descriptor)
    }

    /// Returns the range that has the first key of another one now, if that proves the other to be absorbed.
    pub(crate) fn absorber_of(&self, range: &RangeDescriptor) -> Option<&RangeDescriptor> {
        self.at_or_before(range.space, &range.keys.start, RangeId(u64::MAX))
            .filter(|owner| owner.has_absorbed(range))
    }

    /// Returns the range that ends where another one begins.
    pub(crate) fn left_of(&self, range: &RangeDescriptor) -> Option<RangeId> {
        let left = self.at_or_before(range.space, &range.keys.start, RangeId(0))?;
        (left.space == range.space && left.keys.end.as_ref() == Some(&range.keys.start)).then_some(left.id)
    }

    /// Returns the ranges that were found to be absorbed since the last call.
    pub(crate) fn take_absorbed(&mut self) -> Vec<RangeId> {
        std::mem::take(&mut self.absorbed)
    }

    /// Returns the time between two looks at all ranges, so that these take a small share of a core.
    pub(crate) fn survey_pause(&self) -> Duration {
        const RANGES_PER_SECOND: usize = 2000;
        Duration::from_secs((self.ranges.len() / RANGES_PER_SECOND) as u64)
    }

    /// Ranges by space and first key.
    pub(crate) fn by_keys(&self) -> Vec<&RangeRecord> {
        self.starts.iter().filter_map(|(_, _, id)| self.ranges.get(id)).collect()
    }
}

fn start_of(range: &RangeDescriptor) -> (Space, Key, RangeId) {
    (range.space, range.keys.start.clone(), range.id)
}

#[cfg(test)]
mod tests;
