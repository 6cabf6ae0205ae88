//! The nearest intervals to a query interval of the same contig, with distances and ties as `bedtools closest` has them.

use std::{collections::HashMap, sync::OnceLock};

use super::index::{IntervalIndex, partition_near};

/// Intervals of one contig, to be searched for the nearest.
#[derive(Debug)]
pub(crate) struct NearestIntervals {
    /// One group, in order of the starts.
    index: IntervalIndex,
    /// The number of the interval at each slot of the index; empty if the intervals came in this order.
    numbers: Vec<u32>,
    /// For each slot, the largest end up to there.
    max_ends: Vec<i64>,
    /// The intervals by their ends, with their numbers; made for the first search that needs them.
    by_end: OnceLock<Vec<(i64, u32)>>,
}

/// A found interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Neighbour {
    /// The number of the interval, from 0, in the order in which they came.
    pub(crate) number: u32,
    /// The bases between the two and one more: 0 if they overlap, 1 if they touch; negative if this one comes first.
    pub(crate) distance: i64,
}

/// The slot where a search ended, from which the next one is quick if it is nearby.
#[derive(Debug, Default)]
pub(crate) struct Trail {
    /// The number of intervals that begin before the last query ends.
    begun: usize,
    /// The number of intervals, all at the front, that end before the last query begins.
    ended: usize,
    /// Room for the slots of intervals.
    positions: Vec<u32>,
}

/// The neighbours that a search returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NeighbourFilter {
    /// How many; with all ties, those at the last distance may be more.
    pub(crate) count: usize,
    /// The choice among several at the same distance.
    pub(crate) ties: Ties,
    /// Those that overlap.
    pub(crate) overlapping: bool,
    /// Those that end before the query begins.
    pub(crate) before: bool,
    /// Those that begin after the query.
    pub(crate) after: bool,
}

/// The intervals that are returned of those at the same distance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ties {
    /// Every one.
    All,
    /// The one that came first.
    First,
    /// The one that came last.
    Last,
}

/// An interval without bases is between two of them, and counts as both.
fn widened((start, end): (i64, i64)) -> (i64, i64) {
    if start == end { (start.saturating_sub(1), end.saturating_add(1)) } else { (start, end) }
}

impl NearestIntervals {
    /// Takes at most 2^32 - 1 intervals `(start, end)`, 0-based and half-open.
    pub(crate) fn new(intervals: &[(i64, i64)]) -> Self {
        let mut numbers = Vec::new();
        if !intervals.iter().map(|interval| widened(*interval).0).is_sorted() {
            numbers = (0_u32..).zip(intervals).map(|(number, _)| number).collect();
            let start = |number: &u32| intervals.get(*number as usize).map(|interval| widened(*interval).0);
            numbers.sort_by_key(start);
        }
        let in_order = numbers.iter().filter_map(|number| intervals.get(*number as usize));
        let in_order =
            if numbers.is_empty() { intervals.iter().chain(in_order) } else { [].iter().chain(in_order) };
        let (lows, highs): (Vec<i64>, Vec<i64>) = in_order.map(|interval| widened(*interval)).unzip();
        let largest = |largest: &mut i64, end: &i64| {
            *largest = (*largest).max(*end);
            Some(*largest)
        };
        let max_ends = highs.iter().scan(i64::MIN, largest).collect();
        let groups = HashMap::from([(Box::default(), 0..intervals.len())]);
        let index = IntervalIndex::new(groups, (lows, highs), false);
        Self { index, numbers, max_ends, by_end: OnceLock::new() }
    }

    /// Adds the nearest intervals to a query interval, by distance and then as they came.
    pub(crate) fn find(
        &self,
        query: (i64, i64),
        wanted: NeighbourFilter,
        trail: &mut Trail,
        found: &mut Vec<Neighbour>,
    ) {
        let (start, end) = widened(query);
        let from = found.len();
        let group = 0..self.max_ends.len();
        trail.begun = self.index.begun(&group, end, trail.begun);
        if wanted.overlapping && wanted.ties == Ties::First && self.numbers.is_empty() {
            trail.ended = partition_near(&self.max_ends, trail.ended, |max_ends| max_ends <= start);
            if trail.ended < trail.begun {
                found.push(Neighbour { number: trail.ended as u32, distance: 0 });
            } else if wanted.count == 1 {
                found.extend(self.closest_disjoint((start, end), trail.begun, wanted));
                return;
            }
        } else if wanted.overlapping {
            trail.positions.clear();
            self.index.overlapping_back(&group, trail.begun, start, &mut trail.positions, usize::MAX);
            found.extend(
                trail
                    .positions
                    .iter()
                    .map(|query| Neighbour { number: self.number(*query as usize), distance: 0 }),
            );
            settle(found, from, wanted.ties);
        }
        if found.len() - from < wanted.count {
            self.apart((start, end), trail.begun, (wanted, from), found);
        }
    }

    /// Returns the number of the interval at a slot of the index.
    fn number(&self, query: usize) -> u32 {
        self.numbers.get(query).copied().unwrap_or(query as u32)
    }

    /// Returns the neighbour of a query interval that nothing overlaps, the first one of several: all that have begun have ended.
    fn closest_disjoint(
        &self,
        (start, end): (i64, i64),
        begun: usize,
        wanted: NeighbourFilter,
    ) -> Option<Neighbour> {
        let before = begun.checked_sub(1).filter(|_| wanted.before).and_then(|last| {
            let max_ends = *self.max_ends.get(last)?;
            let number = partition_near(&self.max_ends, last, |other| other < max_ends) as u32;
            Some(Neighbour { number, distance: max_ends - start - 1 })
        });
        let after = self.index.interval(begun).map(|(low, _)| low).filter(|_| wanted.after);
        let after = after.map(|low| Neighbour { number: begun as u32, distance: low - end + 1 });
        before.into_iter().chain(after).min_by_key(|neighbour| (neighbour.distance.abs(), neighbour.number))
    }

    /// Adds neighbours that do not overlap a query interval, until there are enough from `from` on.
    fn apart(
        &self,
        (start, end): (i64, i64),
        begun: usize,
        (wanted, from): (NeighbourFilter, usize),
        found: &mut Vec<Neighbour>,
    ) {
        let by_end = self.by_end.get_or_init(|| {
            let ends = self.index.intervals().enumerate().map(|(query, (_, end))| (end, self.number(query)));
            let mut by_end: Vec<_> = ends.collect();
            by_end.sort_unstable();
            by_end
        });
        let before = by_end.partition_point(|(other, _)| *other <= start);
        let before = by_end.get(..before).filter(|_| wanted.before).unwrap_or_default();
        let before = before.iter().rev().map(|&(other, number)| (start - other + 1, number));
        let last = if wanted.after { self.max_ends.len() } else { begun };
        let after = (begun..last)
            .filter_map(|query| Some((self.index.interval(query)?.0 - end + 1, self.number(query))));
        let (mut before, mut after) = (before.peekable(), after.peekable());
        while found.len() - from < wanted.count {
            let distances =
                [before.peek(), after.peek()].into_iter().flatten().map(|(distance, _)| *distance);
            let Some(distance) = distances.min() else { break };
            let tied = found.len();
            while let Some((_, number)) = before.next_if(|(other, _)| *other == distance) {
                found.push(Neighbour { number, distance: -distance });
            }
            while let Some((_, number)) = after.next_if(|(other, _)| *other == distance) {
                found.push(Neighbour { number, distance });
            }
            settle(found, tied, wanted.ties);
        }
    }
}

/// Puts the neighbours from a slot on, all at one distance, in order, and leaves those that are wanted.
fn settle(found: &mut Vec<Neighbour>, from: usize, ties: Ties) {
    let tied = found.get_mut(from..).unwrap_or_default();
    let only = match ties {
        Ties::All => return tied.sort_unstable(),
        Ties::First => tied.iter().min().copied(),
        Ties::Last => tied.iter().max().copied(),
    };
    found.truncate(from);
    found.extend(only);
}

#[cfg(test)]
mod tests {
    use std::{fmt::Write as _, process::Command};

    use proptest::prelude::*;

    use super::*;

    const NEAREST: NeighbourFilter =
        NeighbourFilter { count: 1, ties: Ties::All, overlapping: true, before: true, after: true };

    fn found(index: &NearestIntervals, query: (i64, i64), wanted: NeighbourFilter) -> Vec<Neighbour> {
        let mut found = Vec::new();
        // A search may begin anywhere.
        let mut trail = Trail { begun: query.0 as usize, ended: query.1 as usize, ..Trail::default() };
        index.find(query, wanted, &mut trail, &mut found);
        found
    }

    fn interval() -> impl Strategy<Value = (i64, i64)> {
        (1..60_i64, 0..7_i64).prop_map(|(start, length)| (start, start + length))
    }

    fn distance(query: (i64, i64), other: (i64, i64)) -> i64 {
        let (query, other) = (widened(query), widened(other));
        match (other.0 - query.1, query.0 - other.1) {
            (following @ 0.., _) => following + 1,
            (_, ahead @ 0..) => -ahead - 1,
            _ => 0,
        }
    }

    proptest! {
        #[test]
        fn agrees_with_brute_force(
            mut intervals in prop::collection::vec(interval(), 0..30),
            in_order in any::<bool>(),
            query in interval(),
            count in 1..6_usize,
            [overlapping, before, after] in any::<[bool; 3]>(),
            ties in prop::sample::select(vec![Ties::All, Ties::First, Ties::Last]),
        ) {
            if in_order {
                intervals.sort_unstable();
            }
            let wanted = NeighbourFilter { count, ties, overlapping, before, after };
            let all = intervals.iter().zip(0..);
            let all = all.map(|(other, number)| Neighbour { number, distance: distance(query, *other) });
            let is_wanted = |neighbour: &Neighbour| match neighbour.distance {
                0 => overlapping,
                ..0 => before,
                _ => after,
            };
            let mut all: Vec<_> = all.filter(is_wanted).collect();
            all.sort_by_key(|neighbour| (neighbour.distance.abs(), neighbour.number));
            let mut expected = Vec::new();
            for tied in all.chunk_by(|a, b| a.distance.abs() == b.distance.abs()) {
                if expected.len() < count {
                    match ties {
                        Ties::All => expected.extend(tied),
                        Ties::First => expected.extend(tied.first()),
                        Ties::Last => expected.extend(tied.last()),
                    }
                }
            }
            prop_assert_eq!(found(&NearestIntervals::new(&intervals), query, wanted), expected);
        }
    }

    /// Distances, ties and intervals without bases are as in `bedtools closest`.
    #[test]
    fn agrees_with_bedtools() {
        let positions: Vec<(i64, i64)> = (2..40).step_by(3).map(|start| (start, start + start % 4)).collect();
        let intervals: Vec<(i64, i64)> = (0..9).map(|number| (number * 5, number * 5 + number % 3)).collect();
        let folder = tempfile::tempdir().unwrap();
        let file = |name: &str, intervals: &[(i64, i64)]| {
            let path = folder.path().join(name);
            let lines = intervals.iter().zip(0..).fold(String::new(), |mut text, ((start, end), number)| {
                writeln!(text, "c\t{start}\t{end}\t{number}").unwrap();
                text
            });
            std::fs::write(&path, lines).unwrap();
            path
        };
        let (a, b) = (file("a.bed", &positions), file("b.bed", &intervals));
        let options = ["closest", "-D", "ref", "-k", "3", "-a"];
        if !genomdb_test_support::has_program("bedtools") {
            return;
        }
        let output = Command::new("bedtools").args(options).arg(a).arg("-b").arg(b).output().unwrap();
        assert!(output.status.success());
        let index = NearestIntervals::new(&intervals);
        let ours = positions.iter().zip(0..).flat_map(|(query, number)| {
            let found = found(&index, *query, NeighbourFilter { count: 3, ..NEAREST });
            found.into_iter().map(move |found| format!("{number} {} {}", found.number, found.distance))
        });
        let mut ours: Vec<String> = ours.collect();
        let mut theirs: Vec<String> = String::from_utf8(output.stdout)
            .unwrap()
            .lines()
            .map(|line| {
                let fields: Vec<&str> = line.split('\t').collect();
                format!("{} {} {}", fields[3], fields[7], fields[8])
            })
            .collect();
        ours.sort_unstable();
        theirs.sort_unstable();
        assert_eq!(ours, theirs);
    }
}
