//! The reach of a filter: regions that every row on which the filter is true overlaps.
//!
//! The filter itself is evaluated on every row that is read; a [`RowExtent`] only tells which blocks need not
//! be. It may reach too far, never too short (PLAN-1).

use genomdb_genome::{ContigId, Contigs, Interval, RegionSet};

/// Beyond this many pairs of intervals of one contig, `AND` keeps the shorter side as it is.
const PAIRS_MAX: usize = 4096;

/// Beyond this many intervals on all contigs together, one around all of them stands for those of a contig.
const SPREAD_MAX: usize = 1 << 18;

/// The positions where the rows on which a filter is true may be.
///
/// A whole contig is [`Interval::ALL`]; it holds the contig's records without a position, too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RowExtent {
    /// Anywhere, placed or not.
    Everything,
    /// In these intervals of any contig; unplaced rows are not reached, unless they have positions all the same,
    /// whose blocks are always read.
    AnyContig(Vec<Interval>),
    /// In these regions.
    Regions(RegionSet),
}

impl RowExtent {
    /// Nothing at all.
    pub(crate) fn nothing() -> Self {
        Self::Regions(RegionSet::default())
    }

    /// The rows without a contig.
    pub(crate) fn unplaced() -> Self {
        let mut set = RegionSet::default();
        set.unplaced = true;
        Self::Regions(set)
    }

    /// One whole contig.
    pub(crate) fn contig(contig: ContigId) -> Self {
        Self::Regions(RegionSet::from_iter([(contig, Interval::ALL)]))
    }

    /// Returns the reach of many filters joined by OR.
    pub(crate) fn any(extents: Vec<Self>, contigs: &Contigs) -> Self {
        if extents.contains(&Self::Everything) {
            return Self::Everything;
        }
        let (mut anywhere, mut placed, mut unplaced) = (Vec::new(), Vec::new(), false);
        for extent in extents {
            match extent {
                Self::AnyContig(list) => anywhere.extend(list),
                Self::Regions(set) => {
                    unplaced |= set.unplaced;
                    placed.extend(
                        set.contigs().flat_map(|(contig, list)| list.iter().map(move |&i| (contig, i))),
                    );
                }
                Self::Everything => return Self::Everything,
            }
        }
        if placed.is_empty() && !unplaced && !anywhere.is_empty() {
            return Self::AnyContig(anywhere);
        }
        let spread = Self::AnyContig(anywhere).spread(contigs);
        placed.extend(spread.contigs().flat_map(|(contig, list)| list.iter().map(move |&i| (contig, i))));
        let mut set: RegionSet = placed.into_iter().collect();
        set.unplaced = unplaced;
        Self::Regions(set)
    }

    /// Returns the reach of two filters joined by AND.
    ///
    /// The result is not the intersection: a row may overlap two intervals that do not touch. The row then
    /// covers the gap between them, and so the last base of the first.
    pub(crate) fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::Everything, extent) | (extent, Self::Everything) => extent,
            (Self::AnyContig(mine), Self::AnyContig(theirs)) => {
                Self::AnyContig(overlapping_both(&mine, &theirs))
            }
            (Self::AnyContig(list), Self::Regions(set)) | (Self::Regions(set), Self::AnyContig(list)) => {
                let both = set.contigs().flat_map(|(contig, mine)| {
                    overlapping_both(mine, &list).into_iter().map(move |interval| (contig, interval))
                });
                Self::Regions(both.collect())
            }
            (Self::Regions(mine), Self::Regions(theirs)) => {
                let both = mine.contigs().flat_map(|(contig, list)| {
                    overlapping_both(list, theirs.intervals(contig))
                        .into_iter()
                        .map(move |interval| (contig, interval))
                });
                let mut set: RegionSet = both.collect();
                set.unplaced = mine.unplaced && theirs.unplaced;
                Self::Regions(set)
            }
        }
    }

    /// Returns the regions, `None` for everything.
    pub(crate) fn regions(self, contigs: &Contigs) -> Option<RegionSet> {
        match self {
            Self::Everything => None,
            extent => Some(extent.spread(contigs)),
        }
    }

    fn spread(self, contigs: &Contigs) -> RegionSet {
        let everywhere = |intervals: &[Interval]| -> RegionSet {
            contigs
                .ids()
                .flat_map(|contig| intervals.iter().map(move |&interval| (contig, interval)))
                .collect()
        };
        match self {
            Self::Regions(set) => set,
            Self::AnyContig(intervals) if intervals.len().saturating_mul(contigs.len()) > SPREAD_MAX => {
                let start = intervals.iter().map(|interval| interval.start()).min();
                let end = intervals.iter().map(|interval| interval.end()).max();
                let around = start.zip(end).and_then(|(start, end)| Interval::new(start, end).ok());
                everywhere(&[around.unwrap_or(Interval::ALL)])
            }
            Self::AnyContig(intervals) => everywhere(&intervals),
            Self::Everything => {
                let mut set = everywhere(&[Interval::ALL]);
                set.unplaced = true;
                set
            }
        }
    }
}

fn overlapping_both(left: &[Interval], right: &[Interval]) -> Vec<Interval> {
    if left.len().saturating_mul(right.len()) > PAIRS_MAX {
        return if left.len() < right.len() { left.to_vec() } else { right.to_vec() };
    }
    let pairs = left.iter().flat_map(|&mine| right.iter().map(move |&theirs| (mine, theirs)));
    pairs.filter_map(|(mine, theirs)| common_bases(mine, theirs)).collect()
}

/// Returns bases of which every row that overlaps both intervals covers at least one.
fn common_bases(left: Interval, right: Interval) -> Option<Interval> {
    if left.start() == left.end() || right.start() == right.end() {
        return None;
    }
    let (start, end) = (left.start().max(right.start()), left.end().min(right.end()));
    match Interval::new(start, end) {
        Ok(shared) if shared.start() < shared.end() => Some(shared),
        // `end` is the end of the first interval, whose last base is one before.
        _ => Interval::new(end - 1, end).ok(),
    }
}

#[cfg(test)]
mod tests {
    use genomdb_genome::Contig;

    use super::*;

    fn interval(start: u64, end: u64) -> Interval {
        Interval::new(start, end).unwrap()
    }

    #[test]
    fn a_row_over_a_gap_is_included() {
        let extent = RowExtent::AnyContig(vec![interval(5000, 9000)])
            .and(RowExtent::AnyContig(vec![interval(0, 2000)]));
        let RowExtent::AnyContig(list) = extent else { panic!("both sides name no contig") };
        let row = interval(1500, 6000);
        assert!(list.iter().any(|range| range.overlaps(row)), "{list:?}");
    }

    #[test]
    fn many_intervals_on_many_contigs_become_few() {
        let contig = |number| Contig { name: format!("c{number}").into(), length: None, md5: None };
        let contigs = Contigs::new((0..1000).map(contig)).unwrap();
        let intervals =
            |count| RowExtent::AnyContig((0..count).map(|n| interval(10 * n, 10 * n + 1)).collect());
        let few = intervals(2).regions(&contigs).unwrap();
        assert_eq!(few.intervals(ContigId(999)), [interval(0, 1), interval(10, 11)]);
        let many = intervals(1000).regions(&contigs).unwrap();
        assert_eq!(many.intervals(ContigId(999)), [interval(0, 9991)]);
    }

    #[test]
    fn and_is_sound_for_all_small_intervals() {
        let all = || (0..6_u64).flat_map(|s| (s + 1..7).map(move |e| interval(s, e)));
        for left in all() {
            for right in all() {
                let both = overlapping_both(&[left], &[right]);
                for row in all().filter(|row| row.overlaps(left) && row.overlaps(right)) {
                    assert!(both.iter().any(|range| range.overlaps(row)), "{left} {right} {row}");
                }
            }
        }
    }
}
