//! An index of intervals `(low, high)` in groups, which finds those with `low < end && start < high`.
//!
//! The intervals of a group are stored contiguously in order of their low ends. Each knows the nearest one before it that
//! reaches further. So a search goes backwards from the last interval that begins in time, and leaves out those that
//! end too early without a look at each.

use std::{collections::HashMap, hint::select_unpredictable, ops::Range, sync::OnceLock};

/// The number of searches that [`IntervalIndex::rests`] makes at once.
pub(super) const LANES: usize = 32;

/// Intervals by group; an interval is known by its slot in the order of all.
#[derive(Debug, Default)]
pub(crate) struct IntervalIndex {
    groups: HashMap<Box<[u8]>, Range<usize>>,
    lows: Vec<i64>,
    highs: Vec<i64>,
    /// For each interval, the number of intervals up to the last one before it that has a larger high end.
    further: OnceLock<Vec<u32>>,
    /// The high ends of each group in their own order, if intervals are to be counted.
    ends: Vec<i64>,
    /// Whether no interval ends before its beginning.
    is_forward: bool,
}

impl IntervalIndex {
    /// Makes an index of intervals that come by group, and within a group in order of their low ends.
    pub(crate) fn new(
        groups: HashMap<Box<[u8]>, Range<usize>>,
        (lows, highs): (Vec<i64>, Vec<i64>),
        counts: bool,
    ) -> Self {
        let mut ends = if counts { highs.clone() } else { Vec::new() };
        for group in groups.values() {
            if let Some(ends) = ends.get_mut(group.clone()) {
                sort(ends);
            }
        }
        let is_forward = lows.iter().zip(&highs).all(|(low, high)| low <= high);
        Self { groups, lows, highs, further: OnceLock::new(), ends, is_forward }
    }

    /// Returns the low and the high end of the interval at a slot.
    pub(crate) fn interval(&self, position: usize) -> Option<(i64, i64)> {
        self.lows.get(position).copied().zip(self.highs.get(position).copied())
    }

    /// Returns the intervals in index order.
    pub(super) fn intervals(&self) -> impl Iterator<Item = (i64, i64)> {
        self.lows.iter().copied().zip(self.highs.iter().copied())
    }

    /// Makes what [`IntervalIndex::overlapping_back`] needs, which the first search makes otherwise.
    pub(super) fn prepare(&self) {
        self.further();
    }

    fn further(&self) -> &[u32] {
        self.further.get_or_init(|| {
            let mut further = vec![0; self.highs.len()];
            self.groups.values().for_each(|group| link(&self.highs, group, &mut further));
            further
        })
    }

    /// Returns the slots of a group.
    pub(crate) fn group(&self, name: &[u8]) -> Option<Range<usize>> {
        self.groups.get(name).cloned()
    }

    /// Returns the name and the intervals of each group, in order of low ends.
    pub(super) fn groups(&self) -> impl Iterator<Item = (&[u8], impl Iterator<Item = (i64, i64)>)> {
        self.groups.iter().map(|(name, group)| {
            let lows = self.lows.get(group.clone()).unwrap_or_default();
            let highs = self.highs.get(group.clone()).unwrap_or_default();
            (&**name, lows.iter().copied().zip(highs.iter().copied()))
        })
    }

    /// Returns the slot in a group after the last interval with `low < end`; a search is quick near `near`.
    pub(crate) fn begun(&self, group: &Range<usize>, end: i64, near: usize) -> usize {
        let lows = self.lows.get(group.clone()).unwrap_or_default();
        group.start + partition_near(lows, near.saturating_sub(group.start), |low| low < end)
    }

    /// For each of several searches, a group and an interval, returns a `rest` for [`IntervalIndex::overlapping_back`].
    ///
    /// The searches advance in step and without branches, so that their cache misses overlap.
    pub(super) fn rests(&self, searches: &[(Range<usize>, (i64, i64)); LANES]) -> [usize; LANES] {
        let mut left = searches.each_ref().map(|(group, (_, end))| (group.start, group.len(), *end));
        let longest = left.iter().map(|(_, length, _)| *length).max().unwrap_or(0);
        for _ in 0..usize::BITS - longest.leading_zeros() {
            for (first, length, end) in &mut left {
                let half = *length / 2;
                if let Some(low) = self.lows.get(*first + half) {
                    *first = select_unpredictable(low < end, *first + *length - half, *first);
                }
                *length = half;
            }
        }
        // The first step back is taken here too, which brings the memory of the next ones into the cache.
        let (further, mut rests) = (self.further(), left.map(|(first, ..)| first));
        for (rest, (group, (start, _))) in rests.iter_mut().zip(searches) {
            let last = rest.wrapping_sub(1);
            if let Some((high, further)) = self.highs.get(last).zip(further.get(last)) {
                *rest = select_unpredictable(start < high, *rest, *further as usize).max(group.start);
            }
        }
        rests
    }

    /// Adds the slots of intervals with `start < high`, from the last before `rest` backwards, until `found` has
    /// `count_max`; returns the slot before which the search is to go on.
    pub(crate) fn overlapping_back(
        &self,
        group: &Range<usize>,
        mut rest: usize,
        start: i64,
        found: &mut Vec<u32>,
        count_max: usize,
    ) -> usize {
        let further = self.further();
        while rest > group.start && found.len() < count_max {
            let last = rest - 1;
            if self.highs.get(last).is_some_and(|&high| start < high) {
                // Indexes fit, because an index has fewer intervals than 2^32.
                found.push(last as u32);
                rest = last;
            } else {
                rest = further.get(last).map_or(0, |&further| further as usize);
            }
        }
        rest.max(group.start)
    }

    /// Counts the intervals of a group with `low < end && start < high`; the index must be made for it. `near` has the
    /// slots at which the last search ended.
    pub(super) fn count(
        &self,
        group: &Range<usize>,
        (start, end): (i64, i64),
        near: &mut (usize, usize),
    ) -> usize {
        near.0 = self.begun(group, end, near.0);
        if !self.is_forward || end <= start {
            let mut found = Vec::new();
            self.overlapping_back(group, near.0, start, &mut found, usize::MAX);
            return found.len();
        }
        // An interval that ends before another one begins has also begun before that one ends.
        let ends = self.ends.get(group.clone()).unwrap_or_default();
        near.1 = partition_near(ends, near.1, |high| high <= start);
        (near.0 - group.start).saturating_sub(near.1)
    }
}

/// Sorts numbers. Many that are close together, as ends of intervals do, are sorted by their digits.
fn sort(numbers: &mut [i64]) {
    const DIGIT_BITS: u32 = 10;
    const DIGITS: u32 = 3;
    /// Fewer numbers are sorted sooner by comparison.
    const MANY: usize = 1 << 12;
    let (min, max) =
        numbers.iter().fold((i64::MAX, i64::MIN), |(min, max), &number| (min.min(number), max.max(number)));
    if numbers.len() < MANY || max.saturating_sub(min) >= 1 << (DIGITS * DIGIT_BITS) {
        return numbers.sort_unstable();
    }
    let mut keys: Vec<u32> = numbers.iter().map(|number| (number - min) as u32).collect();
    let mut sorted = vec![0; keys.len()];
    for shift in (0..DIGITS).map(|digit| digit * DIGIT_BITS) {
        let digit = |key: u32| ((key >> shift) & ((1 << DIGIT_BITS) - 1)) as usize;
        let mut positions = [0_usize; 1 << DIGIT_BITS];
        for &key in &keys {
            positions.get_mut(digit(key)).into_iter().for_each(|count| *count += 1);
        }
        let mut before = 0;
        for position in &mut positions {
            (*position, before) = (before, before + *position);
        }
        for &key in &keys {
            let Some(position) = positions.get_mut(digit(key)) else { continue };
            sorted.get_mut(*position).into_iter().for_each(|slot| *slot = key);
            *position += 1;
        }
        std::mem::swap(&mut keys, &mut sorted);
    }
    numbers.iter_mut().zip(keys).for_each(|(number, key)| *number = min + i64::from(key));
}

/// Finds, for each slot of a group, the nearest one before it with a larger high end.
fn link(highs: &[i64], group: &Range<usize>, further: &mut [u32]) {
    // The slots that no later one has hidden yet; their high ends fall.
    let mut open: Vec<(i64, u32)> = Vec::new();
    let positions = highs.iter().zip(further).enumerate().take(group.end).skip(group.start);
    for (position, (&high, further)) in positions {
        while open.pop_if(|(before, _)| *before <= high).is_some() {}
        *further = open.last().map_or(group.start as u32, |(_, position)| position + 1);
        open.push((high, position as u32));
    }
}

/// Returns how many of the first values are `before`, as `partition_point` does, but looks around `near` first.
pub(super) fn partition_near(sorted: &[i64], near: usize, before: impl Fn(i64) -> bool) -> usize {
    /// The values on each side of `near` among which the searches of neighbouring positions end.
    const WINDOW: usize = 64;
    let near = near.min(sorted.len());
    let window = near.saturating_sub(WINDOW)..sorted.len().min(near + WINDOW);
    let is_after = |position: Option<usize>| {
        position.and_then(|position| sorted.get(position)).is_none_or(|&value| before(value))
    };
    if is_after(window.start.checked_sub(1)) && sorted.get(window.end).is_none_or(|&value| !before(value)) {
        let values = sorted.get(window.clone()).unwrap_or_default();
        return window.start + values.partition_point(|&value| before(value));
    }
    sorted.partition_point(|&value| before(value))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn index(mut pairs: Vec<(u8, i64, i64)>) -> (IntervalIndex, Vec<(u8, i64, i64)>) {
        pairs.sort_by_key(|pair| (pair.0, pair.1));
        let mut groups = HashMap::new();
        for name in 0..3_u8 {
            let from = pairs.partition_point(|pair| pair.0 < name);
            groups.insert([name].into(), from..pairs.partition_point(|pair| pair.0 <= name));
        }
        let ends = pairs.iter().map(|pair| (pair.1, pair.2)).unzip();
        (IntervalIndex::new(groups, ends, true), pairs)
    }

    #[test]
    fn many_numbers_are_sorted() {
        for (spread, low) in [(1 << 29, -7), (1 << 40, 3), (5, i64::MIN), (1, i64::MAX - 1)] {
            let numbers =
                (0..9_000_i64).map(|number| low + number.wrapping_mul(0x9e37_79b9).rem_euclid(spread));
            let mut numbers: Vec<i64> = numbers.collect();
            let mut expected = numbers.clone();
            expected.sort_unstable();
            sort(&mut numbers);
            assert!(numbers == expected, "{spread} from {low}");
        }
    }

    proptest! {
        #[test]
        fn agrees_with_brute_force(
            pairs in prop::collection::vec((0..3_u8, -5_i64..60, -5_i64..60), 0..60),
            forward in any::<bool>(),
            queries in prop::collection::vec((0..3_u8, -6_i64..62, -6_i64..62), 0..20),
            count_max in 1..9_usize,
        ) {
            let pairs = pairs.into_iter().map(|(name, low, high)| match forward {
                true => (name, low.min(high), low.max(high) + 1),
                false => (name, low, high),
            });
            let (index, pairs) = index(pairs.collect());
            let mut near = [(0, 0); 3];
            for (name, start, end) in queries {
                let group = index.group(&[name]).unwrap();
                let mut rest = index.begun(&group, end, near[0].0);
                let mut found = Vec::new();
                while rest > group.start {
                    let mut some = Vec::new();
                    rest = index.overlapping_back(&group, rest, start, &mut some, count_max);
                    prop_assert!(some.len() <= count_max);
                    found.extend(some);
                }
                found.reverse();
                let expected = (0_u32..).zip(&pairs);
                let expected = expected.filter(|(_, (of, low, high))| *of == name && *low < end && start < *high);
                let expected: Vec<u32> = expected.map(|(position, _)| position).collect();
                prop_assert_eq!(&found, &expected);
                let mut searches = std::array::from_fn(|lane| (index.group(&[lane as u8 % 3]).unwrap(), (0, 9)));
                searches[count_max] = (group.clone(), (start, end));
                let mut in_step = Vec::new();
                index.overlapping_back(&group, index.rests(&searches)[count_max], start, &mut in_step, usize::MAX);
                prop_assert!(in_step.iter().rev().eq(&expected));
                let near = &mut near[usize::from(name)];
                prop_assert_eq!(index.count(&group, (start, end), near), expected.len());
            }
        }
    }
}
