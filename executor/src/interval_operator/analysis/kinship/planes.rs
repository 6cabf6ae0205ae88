//! Common variants in kinship: each sample has bit planes over the variants, and a pair counts the bits of both.

use multiversion::multiversion;

use super::{Band, Call};

/// The most words of a sample's plane in a chunk, so that the planes of a band stay in the processor's cache.
const WORDS_MAX: usize = 256;

/// Common variants, of which all or none have a missing call.
pub(super) struct CommonVariants {
    samples: usize,
    planes: usize,
    chunks: Vec<Chunk>,
    /// The last variants: for each 64 of them, a word for each sample and plane.
    words: Vec<u64>,
    variants: usize,
}

/// For each sample, a plane for each [`Call`] that occurs.
pub(super) struct Chunk {
    planes: usize,
    length: usize,
    words: Vec<u64>,
}

impl CommonVariants {
    pub(super) const fn new(samples: usize, has_missing: bool) -> Self {
        Self {
            samples,
            planes: if has_missing { 3 } else { 2 },
            chunks: Vec::new(),
            words: Vec::new(),
            variants: 0,
        }
    }

    pub(super) fn add(&mut self, calls: &[(u32, Call)]) {
        let first = self.variants / 64 * self.samples * self.planes;
        self.words.resize(first + self.samples * self.planes, 0);
        for (sample, call) in calls {
            let word = self.words.get_mut(first + *sample as usize * self.planes + *call as usize);
            word.into_iter().for_each(|word| *word |= 1 << (self.variants % 64));
        }
        self.variants += 1;
        if self.variants == 64 * WORDS_MAX {
            self.seal();
        }
    }

    fn seal(&mut self) {
        let (planes, length) = (self.samples * self.planes, std::mem::take(&mut self.variants).div_ceil(64));
        let mut words = vec![0; planes * length];
        for (index, own) in std::mem::take(&mut self.words).chunks(planes.max(1)).enumerate() {
            words.iter_mut().skip(index).step_by(length).zip(own).for_each(|(word, own)| *word = *own);
        }
        self.chunks.extend((length > 0).then_some(Chunk { planes: self.planes, length, words }));
    }

    pub(super) fn bytes(&self) -> usize {
        8 * (2 * self.words.len() + self.chunks.iter().map(|chunk| chunk.words.len()).sum::<usize>())
    }

    /// Returns all variants, and begins anew.
    pub(super) fn take(&mut self) -> Vec<Chunk> {
        self.seal();
        std::mem::take(&mut self.chunks)
    }
}

impl Chunk {
    /// Adds the variants to the pairs of a band.
    pub(super) fn count(&self, band: &mut Band) {
        count(self, band);
    }
}

#[multiversion(targets("x86_64+avx2+popcnt"))]
fn count(chunk: &Chunk, band: &mut Band) {
    let samples = || {
        chunk.words.chunks_exact(chunk.planes * chunk.length).skip(band.firsts.start).map(|planes| {
            let (hets, rest) = planes.split_at(chunk.length);
            let (opposites, missing) = rest.split_at(chunk.length);
            [hets, opposites, missing]
        })
    };
    let firsts: Vec<_> = samples().take(band.firsts.len()).collect();
    for (column, second) in samples().enumerate() {
        for (row, first) in firsts.iter().enumerate().take(column) {
            let Some(pair) = band.pairs.get_mut(row * band.width + column) else { continue };
            let words = first[0].iter().zip(first[1]).zip(second[0].iter().zip(second[1]));
            let bits = |word: u64| u64::from(word.count_ones());
            let mut counts = [0_u64; 5];
            if chunk.planes == 2 {
                for ((het, opposite), (other_het, other_opposite)) in words {
                    counts[0] += bits(het & other_het);
                    counts[1] += bits((opposite ^ other_opposite) & !(het | other_het));
                }
            } else {
                for (((het, opposite), (other_het, other_opposite)), (missing, other_missing)) in
                    words.zip(first[2].iter().zip(second[2]))
                {
                    counts[0] += bits(het & other_het);
                    counts[1] +=
                        bits((opposite ^ other_opposite) & !(het | other_het | missing | other_missing));
                    counts[2] += bits(het & other_missing);
                    counts[3] += bits(other_het & missing);
                    counts[4] += bits(missing & other_missing);
                }
            }
            pair.iter_mut().zip(counts).for_each(|(total, count)| *total += count as i32);
        }
    }
}
