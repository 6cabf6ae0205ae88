//! Regions that only the running query knows: the intervals of the other side of an interval join.

use std::{collections::HashMap, sync::Arc};

use genomdb_genome::{Contigs, Interval, RegionSet};
use parking_lot::Mutex;

/// Pairs `(low, high)` by the names of their contigs.
type Pairs = HashMap<String, Vec<(i64, i64)>>;

/// Regions that a join sets before it first polls the scan below it.
///
/// A scan reads everything until the regions are set. Each round of a recursive query sets its own.
#[derive(Clone, Debug, Default)]
pub(crate) struct DynamicRegions(Arc<Mutex<Option<Arc<Pairs>>>>);

impl DynamicRegions {
    /// Returns regions that are set already.
    pub(crate) fn new(pairs: Pairs) -> Self {
        Self(Arc::new(Mutex::new(Some(Arc::new(pairs)))))
    }

    /// Sets, by contig, the pairs `(low, high)`: a row is wanted if `start < high && low < end`.
    pub(crate) fn set(&self, pairs: Pairs) {
        *self.0.lock() = Some(Arc::new(pairs));
    }

    /// Returns the regions in terms of a table's contigs; `None` while they are not set.
    pub(crate) fn regions(&self, contigs: &Contigs) -> Option<RegionSet> {
        let pairs = self.0.lock().clone()?;
        let named = pairs.iter().filter_map(|(name, pairs)| Some((contigs.id(name)?, pairs)));
        Some(
            named
                .flat_map(|(contig, pairs)| {
                    pairs.iter().filter_map(move |&pair| Some((contig, covered_interval(pair)?)))
                })
                .collect(),
        )
    }
}

/// Bases of which each wanted row covers at least one.
///
/// If `high <= low`, a wanted row starts before `high` and ends after `high`, and so covers the base before
/// `high`.
fn covered_interval((low, high): (i64, i64)) -> Option<Interval> {
    let low = low.min(high.saturating_sub(1)).max(0);
    Interval::new(u64::try_from(low).ok()?, u64::try_from(high).ok()?)
        .ok()
        .filter(|found| found.start() < found.end())
}
