//! Rare variants in kinship: only the pairs of their few unusual calls are counted.

use super::{Call, Pair};

/// The unusual calls of rare variants, each variant's by their samples.
#[derive(Default)]
pub(super) struct RareVariants {
    /// A sample, shifted left by two, and its call.
    calls: Vec<u32>,
    ends: Vec<u32>,
}

/// The same, with the calls of each sample.
pub(super) struct IndexedVariants {
    calls: Vec<u32>,
    /// For each sample: the indexes of its calls, and of the ends of their variants.
    of_samples: Vec<Vec<[u32; 2]>>,
}

/// By the calls of the first and the second sample: the count of a [`Pair`] that changes, and by how much.
const CHANGES: [[(usize, i32); 4]; 3] = [
    [(0, 1), (1, -1), (2, 1), (0, 0)],
    [(1, -1), (1, -2), (1, -1), (0, 0)],
    [(3, 1), (1, -1), (4, 1), (0, 0)],
];

impl RareVariants {
    pub(super) fn add(&mut self, calls: &mut [(u32, Call)]) {
        if calls.len() > 1 {
            calls.sort_unstable();
            self.calls.extend(calls.iter().map(|(sample, call)| sample << 2 | *call as u32));
            self.ends.push(self.calls.len() as u32);
        }
    }

    /// Returns the bytes that the variants take once they are indexed.
    pub(super) const fn bytes(&self) -> usize {
        16 * self.calls.len()
    }
}

impl IndexedVariants {
    pub(super) fn new(RareVariants { calls, ends }: RareVariants, samples: usize) -> Self {
        let (mut of_samples, mut ends) = (vec![Vec::new(); samples], ends.into_iter().peekable());
        for (index, call) in (0..).zip(&calls) {
            ends.next_if_eq(&index);
            let own =
                of_samples.get_mut(*call as usize >> 2).zip(ends.peek().filter(|end| **end > index + 1));
            own.into_iter().for_each(|(own, end)| own.push([index, *end]));
        }
        Self { calls, of_samples }
    }

    /// Counts the pairs of a sample with the later ones.
    pub(super) fn count(&self, first: usize, pairs: &mut [Pair]) {
        for [index, end] in self.of_samples.get(first).into_iter().flatten() {
            let Some([own, later @ ..]) = self.calls.get(*index as usize..*end as usize) else { continue };
            let Some(changes) = CHANGES.get(*own as usize & 3) else { continue };
            for call in later {
                let (count, change) = changes.get(*call as usize & 3).copied().unwrap_or_default();
                let pair = pairs.get_mut((*call as usize >> 2) - first - 1);
                pair.and_then(|pair| pair.get_mut(count)).into_iter().for_each(|count| *count += change);
            }
        }
    }
}
