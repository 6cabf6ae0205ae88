//! The number of intervals over each interval of a contig.

use std::{cmp::Reverse, collections::BinaryHeap};

/// Positions that are looked at together: one for each bit of a number.
const GROUP: i64 = 64;
/// Positions ahead whose changes have a slot of their own; changes further on wait in a heap.
const WINDOW: i64 = GROUP * 256;
/// The memory of a count.
pub(super) const BYTES: usize = WINDOW as usize * size_of::<i64>();
/// The mark of a start or end at its position, above the change of the depth, which is in the lower half.
const EVENT: i64 = 1 << 32;

/// An interval with the number of intervals over it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Run {
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) depth: i64,
}

/// Intervals in the order of their starts become runs, which end where the number of intervals changes, or wherever an
/// interval starts or ends.
#[derive(Debug)]
pub(super) struct Runs {
    /// Whether runs end where the number stays the same.
    at_each_end: bool,
    /// The start of the present run, and its depth.
    start: i64,
    depth: i64,
    /// The changes before this position are counted.
    at: i64,
    /// The events at the next positions, those of position `p` at `p % WINDOW`.
    near: Vec<i64>,
    /// For each group of positions, a bit for every one that has events.
    has_events: Vec<u64>,
    /// The last position with a change in `near`.
    near_end: i64,
    /// The changes after those positions.
    far: BinaryHeap<Reverse<(i64, i64)>>,
}

impl Runs {
    pub(super) fn new(at_each_end: bool) -> Self {
        let (near, has_events) = (vec![0; WINDOW as usize], vec![0; (WINDOW / GROUP) as usize]);
        let far = BinaryHeap::new();
        Self { at_each_end, start: 0, depth: 0, at: 0, near, has_events, near_end: -1, far }
    }

    /// Adds an interval that starts at the last position of [`Runs::make_room`], or later.
    #[inline]
    pub(super) fn add(&mut self, start: i64, end: i64) {
        if start < end {
            self.change(start, EVENT + 1);
            self.change(end, EVENT - 1);
        }
    }

    /// Prepares for intervals that start at a position or later. Runs come many at a time, when there is no more room.
    pub(super) fn make_room(&mut self, start: i64, run: &mut impl FnMut(Run)) {
        if start.saturating_sub(self.at) > WINDOW / 2 {
            self.advance(start, run);
        }
    }

    /// Goes on to a position before which everything is known. Intervals without an interval are no runs.
    pub(super) fn advance(&mut self, to: i64, run: &mut impl FnMut(Run)) {
        while self.at < to {
            while let Some(&Reverse((position, by))) = self.far.peek()
                && position < self.window_end()
            {
                self.far.pop();
                self.change(position, by);
            }
            if self.at > self.near_end {
                let next = self.far.peek().map_or(to, |Reverse((position, _))| *position);
                self.at = next.min(to);
                continue;
            }
            self.count(to.min(self.near_end + 1), run);
        }
    }

    /// Ends a contig.
    pub(super) fn finish(&mut self, run: &mut impl FnMut(Run)) {
        self.advance(i64::MAX, run);
        (self.start, self.at, self.near_end) = (0, 0, -1);
    }

    /// The first position that has no slot in `near`.
    fn window_end(&self) -> i64 {
        (self.at & !(GROUP - 1)).saturating_add(WINDOW)
    }

    #[inline]
    fn change(&mut self, position: i64, by: i64) {
        if position >= self.window_end() {
            return self.put_off(position, by);
        }
        let slot = (position & (WINDOW - 1)) as usize;
        let has_events = self.has_events.get_mut(slot / GROUP as usize);
        if let (Some(events), Some(has_events)) = (self.near.get_mut(slot), has_events) {
            *events += by;
            *has_events |= 1 << (position & (GROUP - 1));
            self.near_end = self.near_end.max(position);
        }
    }

    #[cold]
    fn put_off(&mut self, position: i64, by: i64) {
        self.far.push(Reverse((position, by)));
    }

    /// Counts the changes before a position that is within reach.
    fn count(&mut self, to: i64, run: &mut impl FnMut(Run)) {
        while self.at < to {
            let first = self.at & !(GROUP - 1);
            let end = to.min(first + GROUP);
            let slot = (first & (WINDOW - 1)) as usize;
            let empty =
                self.has_events.iter().skip(slot / GROUP as usize).take_while(|bits| **bits == 0).count();
            if empty > 0 {
                self.at = to.min(first.saturating_add(empty as i64 * GROUP));
                continue;
            }
            let events = self.near.get_mut(slot..slot + GROUP as usize).unwrap_or_default();
            let Some(has_events) = self.has_events.get_mut(slot / GROUP as usize) else { return };
            let mut left = *has_events & (u64::MAX >> (first + GROUP - end));
            *has_events &= !left;
            while left != 0 {
                let bit = left.trailing_zeros();
                left &= left - 1;
                let change = events.get_mut(bit as usize).map_or(0, std::mem::take) as i32;
                if change == 0 && !self.at_each_end {
                    continue;
                }
                let position = first + i64::from(bit);
                if self.depth > 0 {
                    run(Run { start: self.start, end: position, depth: self.depth });
                }
                self.start = position;
                self.depth += i64::from(change);
            }
            self.at = end;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn every_base_has_its_depth(
            mut intervals in prop::collection::vec((prop_oneof![0_i64..40, 0_i64..20_000], prop_oneof![0_i64..12, 0_i64..20_000]), 0..20),
            at_each_end in any::<bool>(),
        ) {
            intervals.sort_unstable();
            let (mut runs, mut found) = (Runs::new(at_each_end), vec![0; 40_040]);
            let mut bounds = std::collections::BTreeSet::new();
            let mut run = |run: Run| {
                found[run.start as usize..run.end as usize].iter_mut().for_each(|depth| *depth += run.depth);
                bounds.extend([run.start, run.end]);
            };
            // The second contig begins anew.
            runs.add(7, 30_000);
            runs.finish(&mut |_| {});
            for (start, length) in &intervals {
                runs.make_room(*start, &mut run);
                runs.add(*start, start + length);
            }
            runs.finish(&mut run);
            let ends = intervals.iter().filter(|(_, length)| *length > 0);
            let ends: std::collections::BTreeSet<i64> = ends.flat_map(|(start, length)| [*start, start + length]).collect();
            let depth = |position| {
                let over = intervals.iter().filter(|(start, length)| (*start..start + length).contains(&position));
                over.count() as i64
            };
            for (position, found) in (0_i64..).zip(&found) {
                prop_assert_eq!(*found, depth(position));
            }
            let expected = ends.into_iter().filter(|end| at_each_end || depth(*end) != depth(end - 1));
            prop_assert!(bounds.into_iter().eq(expected));
        }
    }
}
