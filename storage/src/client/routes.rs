//! The ranges and their keys, as far as a client knows them.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
};

use crate::{
    kv::Key,
    range::{NodeId, RangeId, Space},
    rpc::Route,
};

/// A map of ranges that may be out of date: the ranges themselves refuse keys that are not theirs.
#[derive(Debug, Default)]
pub(super) struct Routes {
    routes: BTreeMap<(Space, Key), Route>,
    /// The index of each range in `routes`.
    starts: BTreeMap<RangeId, (Space, Key)>,
    /// Ranges whose replicas may be on other nodes by now.
    doubted: BTreeSet<RangeId>,
}

impl Routes {
    /// Returns the range that has `key`.
    pub(super) fn find(&self, space: Space, key: &[u8]) -> Option<&Route> {
        let bounds = (Bound::Unbounded, Bound::Included((space, Key::copy_from_slice(key))));
        let ((of, _), route) = self.routes.range(bounds).next_back()?;
        (*of == space && route.descriptor.keys.contains(key)).then_some(route)
    }

    /// Returns the range of this number.
    pub(super) fn by_id(&self, range: RangeId) -> Option<Route> {
        self.routes.get(self.starts.get(&range)?).cloned()
    }

    /// Returns the last range that begins before `key`.
    pub(super) fn before(&self, space: Space, key: &Key) -> Option<&Route> {
        let ((of, _), route) = self.routes.range(..(space, key.clone())).next_back()?;
        (*of == space).then_some(route)
    }

    /// Learns of a range, which replaces the known ranges of its keys, unless one of them is newer.
    pub(super) fn learn(&mut self, route: Route) {
        let space = route.descriptor.space;
        if route.descriptor.keys.is_empty() {
            return;
        }
        // Known ranges do not overlap: only one can begin before this range and overlap it.
        let start = (space, route.descriptor.keys.start.clone());
        let before = self.routes.range(..start.clone()).next_back();
        let following = self.routes.range(start..).take_while(|((of, start), _)| {
            *of == space && route.descriptor.keys.end.as_ref().is_none_or(|end| start < end)
        });
        let overlapping: Vec<(Space, Key)> = before
            .into_iter()
            .chain(following)
            .filter(|(_, known)| known.descriptor.overlaps(&route.descriptor))
            .map(|(key, _)| key.clone())
            .collect();
        let newer = overlapping
            .iter()
            .filter_map(|key| self.routes.get(key))
            .any(|known| known.descriptor.version > route.descriptor.version);
        if newer {
            return;
        }
        let mut route = route;
        for key in overlapping {
            let Some(known) = self.routes.remove(&key) else { continue };
            self.starts.remove(&known.descriptor.id);
            if known.descriptor == route.descriptor && route.leader.is_none() {
                route.leader = known.leader;
            }
        }
        let start = (space, route.descriptor.keys.start.clone());
        self.starts.insert(route.descriptor.id, start.clone());
        self.routes.insert(start, route);
    }

    /// Sets the leader of a range.
    pub(super) fn leader(&mut self, range: RangeId, leader: Option<NodeId>) {
        if let Some(route) = self.starts.get(&range).and_then(|start| self.routes.get_mut(start)) {
            route.leader = leader;
        }
    }

    /// Notes that a replica of a range was not reached: other nodes may have replaced it.
    pub(super) fn doubt(&mut self, range: RangeId) {
        self.doubted.insert(range);
    }

    /// Returns whether a range is in doubt, and ends the doubt.
    pub(super) fn resolve_doubt(&mut self, range: RangeId) -> bool {
        self.doubted.remove(&range)
    }

    /// Forgets a range that has moved, or was split or merged.
    pub(super) fn forget(&mut self, range: RangeId) {
        if let Some(start) = self.starts.remove(&range) {
            self.routes.remove(&start);
        }
    }
}
