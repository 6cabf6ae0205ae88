//! The intervals of the genome that hold rows of the collected side: the other side need not be read elsewhere.

use std::collections::HashMap;

use super::{
    part::Part,
    rounds::{ContigExtents, Rounds},
};

/// The most intervals that a scan is given. Blocks have thousands of rows, so finer ones leave out little more.
const INTERVALS_MAX: usize = 1000;

/// Returns, by contig, intervals that every row with a match overlaps.
pub(super) fn probe_regions(
    parts: &[Part],
    rounds: &Rounds,
    gap_limit: i64,
) -> HashMap<String, Vec<(i64, i64)>> {
    let mut contigs: HashMap<String, Vec<(i64, i64)>> = HashMap::new();
    for (name, intervals) in parts.iter().flat_map(|part| part.index.groups()) {
        let Ok(name) = std::str::from_utf8(name) else { continue };
        let regions = contigs.entry(name.to_owned()).or_default();
        // A match of an interval that does not end after its start covers the base before its end. A match
        // without bases, or one that only has to touch, may be at an edge.
        let interval = |(low, high): (i64, i64)| {
            (low.min(high.saturating_sub(1)).saturating_sub(1), high.saturating_add(1))
        };
        add(regions, intervals.map(interval), 0);
    }
    for (name, extent) in rounds.extents().flat_map(ContigExtents::contigs) {
        let Ok(name) = std::str::from_utf8(name) else { continue };
        contigs
            .entry(name.to_owned())
            .or_default()
            .push((extent.0.saturating_sub(1), extent.1.saturating_add(1)));
    }
    let mut gap_max = 1;
    while gap_max < gap_limit && are_too_many(&contigs) {
        for intervals in contigs.values_mut() {
            let mut all = std::mem::take(intervals);
            all.sort_unstable();
            add(intervals, all.into_iter(), gap_max);
        }
        gap_max *= 8;
    }
    contigs
}

/// Whether testing rows against the intervals costs more than it saves. Between sparse ones, whole blocks are skipped.
fn are_too_many(contigs: &HashMap<String, Vec<(i64, i64)>>) -> bool {
    const SPARSE: usize = 100;
    let length = |(low, high): (i64, i64)| high as f64 - low as f64;
    let covered: f64 = contigs.values().flatten().copied().map(length).sum();
    let spans = contigs.values().filter_map(|own| Some(length((own.first()?.0, own.last()?.1))));
    let limit = if covered * (SPARSE as f64) < spans.sum() { INTERVALS_MAX * SPARSE } else { INTERVALS_MAX };
    contigs.values().map(Vec::len).sum::<usize>() > limit.max(contigs.len())
}

/// Adds intervals in order of their starts, each to the last one if the gap between them is small enough.
fn add(intervals: &mut Vec<(i64, i64)>, more: impl Iterator<Item = (i64, i64)>, gap_max: i64) {
    for (low, high) in more {
        match intervals.last_mut() {
            Some(last) if last.0 <= low && low.saturating_sub(gap_max) <= last.1 => last.1 = last.1.max(high),
            _ => intervals.push((low, high)),
        }
    }
}
