//! Mates of a pair that overlap each other, so that the bases of both count once.

use datafusion::common::HashMap;

/// A read whose mate begins within it.
struct First {
    mate_start: i64,
    blocks: Vec<(i64, i64)>,
}

/// The reads of a contig whose mates are still to come.
#[derive(Default)]
pub(super) struct Mates {
    waiting: HashMap<String, First>,
    /// The number of reads at which those whose mates did not come are dropped.
    sweep_at: usize,
    /// The bases of the longest read.
    longest: i64,
}

impl Mates {
    /// Takes the aligned blocks of a read, and leaves those parts that its mate does not cover.
    pub(super) fn take(
        &mut self,
        name: &str,
        (start, end): (i64, i64),
        mate_start: Option<i64>,
        blocks: &mut Vec<(i64, i64)>,
    ) {
        self.longest = self.longest.max(end - start);
        let Some(mate_start) = mate_start else { return };
        // No read that begins further back reaches this one.
        let may_wait = mate_start <= start && start - mate_start < self.longest;
        if may_wait && let Some(first) = self.waiting.remove(name) {
            for (from, to) in first.blocks {
                without(blocks, from, to);
            }
            return;
        }
        if !(start..end).contains(&mate_start) {
            return;
        }
        if self.waiting.len() > self.sweep_at {
            self.waiting.retain(|_, first| first.mate_start >= start);
            self.sweep_at = self.waiting.len() * 2 + 1024;
        }
        self.waiting.insert(name.to_owned(), First { mate_start, blocks: blocks.clone() });
    }

    /// Forgets the reads of a contig.
    pub(super) fn clear(&mut self) {
        self.waiting.clear();
        self.longest = 0;
    }
}

/// Cuts an interval out of blocks.
fn without(blocks: &mut Vec<(i64, i64)>, from: i64, to: i64) {
    let cut = blocks.iter().flat_map(|&(start, end)| [(start, end.min(from)), (start.max(to), end)]);
    // A block that is outside the interval is whole in one of the two parts.
    *blocks = cut.filter(|(start, end)| start < end).collect();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interval_is_cut_out() {
        let cut = |from, to| {
            let mut blocks = vec![(0, 10), (20, 30)];
            without(&mut blocks, from, to);
            blocks
        };
        assert_eq!(cut(5, 25), [(0, 5), (25, 30)]);
        assert_eq!(cut(2, 4), [(0, 2), (4, 10), (20, 30)]);
        assert_eq!(cut(10, 20), [(0, 10), (20, 30)]);
        assert_eq!(cut(0, 30), []);
    }
}
