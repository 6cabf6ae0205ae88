//! Counts, for each sample, its calls of each class. The time grows with the rare calls, and with the words of planes.

use std::collections::BTreeMap;

use datafusion::common::Result;
use genomdb_genome::variant::{Calls, CallsForm};
use multiversion::multiversion;

/// The counts of the samples of one roster.
#[derive(Default)]
pub(super) struct SampleCounts {
    samples: usize,
    /// By the class of code 0: the number of such variants, and the index of the counter of each other class.
    usual: Vec<(i64, Vec<Option<usize>>)>,
    counters: Vec<Counter>,
    of_codes: Vec<Option<usize>>,
    words: Vec<u64>,
}

/// How often each sample had one class where most had another.
struct Counter {
    counts: Vec<u32>,
    /// Further counts, of listed samples. With one byte each, those of a biobank fit the processor's cache.
    listed: Vec<u8>,
    /// Carry-save adders: at each level, a plane of sums and perhaps one that waits, with bits of twice the weight before.
    levels: Vec<[Vec<u64>; 2]>,
}

/// Returns an element of a list that grows as needed.
fn grown<T: Default>(list: &mut Vec<T>, index: usize) -> Option<&mut T> {
    if list.len() <= index {
        list.resize_with(index + 1, T::default);
    }
    list.get_mut(index)
}

impl SampleCounts {
    /// Adds a variant; `class` returns a small number for each of its genotypes.
    #[inline]
    pub(super) fn add(
        &mut self,
        calls: Calls<'_>,
        mut class: impl FnMut(&[u8]) -> Result<usize>,
    ) -> Result<()> {
        let mut genotypes = calls.genotypes();
        let Some(usual) = genotypes.next().map(|(text, _)| class(text)).transpose()? else { return Ok(()) };
        let Some((variants, others)) = grown(&mut self.usual, usual) else { return Ok(()) };
        (*variants, self.samples) = (*variants + 1, calls.samples());
        self.of_codes.clear();
        self.of_codes.push(None);
        for (text, count) in genotypes {
            let own = (count > 0).then(|| class(text)).transpose()?.filter(|own| *own != usual);
            self.of_codes.push(own.and_then(|own| grown(others, own)).map(|index| {
                *index.get_or_insert_with(|| {
                    self.counters.push(Counter::new(calls.samples()));
                    self.counters.len() - 1
                })
            }));
        }
        for (sample, code) in calls.list() {
            let counter = self.of_codes.get(code).and_then(|index| self.counters.get_mut((*index)?));
            counter.into_iter().for_each(|counter| counter.add_one(sample));
        }
        for (code, index) in self.of_codes.iter().enumerate().filter(|_| calls.form() == CallsForm::Planes) {
            if let Some(counter) = index.and_then(|index| self.counters.get_mut(index)) {
                calls.samples_with(code, &mut self.words);
                counter.add(&mut self.words);
            }
        }
        Ok(())
    }

    /// Estimates the bytes of the counters.
    pub(super) fn bytes(&self) -> usize {
        self.counters.len() * self.samples * 8
    }

    /// Returns the classes that occur, with the count at each position of the roster.
    pub(super) fn finish(mut self) -> BTreeMap<usize, Vec<i64>> {
        let mut totals = BTreeMap::<usize, Vec<i64>>::new();
        let zeros = || vec![0; self.samples];
        for (usual, (variants, others)) in
            self.usual.iter().enumerate().filter(|(_, (variants, _))| *variants > 0)
        {
            totals.entry(usual).or_insert_with(zeros).iter_mut().for_each(|total| *total += variants);
            for (class, index) in others.iter().enumerate() {
                let counts = index.and_then(|index| self.counters.get_mut(index)).map(Counter::finish);
                for (class, sign, counts) in
                    counts.into_iter().flat_map(|counts| [(class, 1, counts), (usual, -1, counts)])
                {
                    let totals = totals.entry(class).or_insert_with(zeros).iter_mut();
                    totals.zip(counts).for_each(|(total, count)| *total += sign * i64::from(*count));
                }
            }
        }
        totals
    }
}

impl Counter {
    fn new(samples: usize) -> Self {
        Self { counts: vec![0; samples], listed: vec![0; samples], levels: Vec::new() }
    }

    #[inline]
    fn add_one(&mut self, sample: usize) {
        let Some(listed) = self.listed.get_mut(sample) else { return };
        *listed = listed.wrapping_add(1);
        if *listed == 0 {
            self.counts.get_mut(sample).into_iter().for_each(|count| *count += 1 << u8::BITS);
        }
    }

    /// Counts the samples of a plane, which it leaves with any content.
    fn add(&mut self, words: &mut Vec<u64>) {
        for [sums, waiting] in &mut self.levels {
            if waiting.is_empty() {
                return std::mem::swap(waiting, words);
            }
            add_planes(sums, waiting, words);
            waiting.clear();
        }
        self.levels.push([std::mem::take(words), Vec::new()]);
    }

    fn finish(&mut self) -> &[u32] {
        self.counts
            .iter_mut()
            .zip(self.listed.drain(..))
            .for_each(|(count, listed)| *count += u32::from(listed));
        for (planes, level) in self.levels.drain(..).zip(0..32) {
            planes.iter().for_each(|plane| add_bits(&mut self.counts, plane, level));
        }
        &self.counts
    }
}

/// Adds two planes to `sums`, and replaces the second by the carries.
#[multiversion(targets("x86_64+avx2"))]
fn add_planes(sums: &mut [u64], first: &[u64], second: &mut [u64]) {
    for ((sum, first), second) in sums.iter_mut().zip(first).zip(second) {
        let odd = *sum ^ first;
        (*sum, *second) = (odd ^ *second, *sum & first | odd & *second);
    }
}

/// Adds each bit of a plane to its count, with a weight of two to the power of `level`.
#[multiversion(targets("x86_64+avx2"))]
fn add_bits(counts: &mut [u32], plane: &[u64], level: u32) {
    for (counts, word) in counts.chunks_mut(64).zip(plane).filter(|(_, word)| **word != 0) {
        for (counts, bits) in counts.chunks_mut(32).zip([*word as u32, (word >> 32) as u32]) {
            counts.iter_mut().zip(0..32).for_each(|(count, bit)| *count += (bits >> bit & 1) << level);
        }
    }
}

#[cfg(test)]
mod tests {
    use genomdb_genome::variant::CallsBuilder;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_count_may_exceed_a_byte() {
        let mut counter = Counter::new(3);
        [[0; 256], [2; 256], [2; 256]]
            .as_flattened()
            .iter()
            .chain(&[1, 2])
            .for_each(|sample| counter.add_one(*sample));
        assert_eq!(counter.finish(), [256, 1, 513]);
    }

    proptest! {
        #[test]
        fn the_counts_are_those_of_single_calls(
            variants in prop::collection::vec((0..5_u8, 1..80_u32).prop_flat_map(|(usual, weight)| {
                prop::collection::vec(prop_oneof![weight => Just(usual), 3 => 0..5_u8], 130)
            }), 1..40),
        ) {
            let (mut counts, mut builder, mut expected) = (SampleCounts::default(), CallsBuilder::default(), BTreeMap::new());
            // Two genotypes have one class.
            let class = |text: &[u8]| usize::from(text[0] - b'0') % 4;
            for alleles in variants {
                let mut bytes = Vec::new();
                for (sample, allele) in alleles.into_iter().enumerate() {
                    builder.set(sample, &[b'0' + allele]);
                    expected.entry(class(&[b'0' + allele])).or_insert(vec![0; 130])[sample] += 1;
                }
                builder.finish(130, &mut bytes);
                counts.add(Calls::of(&bytes), |text| Ok(class(text))).unwrap();
            }
            prop_assert_eq!(counts.finish(), expected);
        }
    }
}
