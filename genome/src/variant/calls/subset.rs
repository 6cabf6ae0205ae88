//! Packed genotypes of some samples, without the positions of the others.

use super::{Calls, entry, has_bit, put, set_bit};

/// Some samples, in the order of their positions.
#[derive(Clone, Debug)]
pub struct SampleSubset {
    selected: Vec<u64>,
    /// For each word of `selected`, the number of samples in those before it.
    before: Vec<usize>,
    /// The indexes of the words that have a sample, and those words, if most have none.
    sparse: Option<(Vec<usize>, Vec<u64>)>,
    positions: Vec<usize>,
}

impl SampleSubset {
    /// Takes the positions of the samples; `None` unless there are some, and they ascend.
    pub fn new(positions: &[usize]) -> Option<Self> {
        let end = positions.last().filter(|_| positions.is_sorted_by(|one, next| one < next))? + 1;
        let mut selected = vec![0_u64; end.div_ceil(64)];
        positions.iter().for_each(|position| set_bit(&mut selected, *position));
        let before = |count: &mut usize, word: &u64| {
            Some(std::mem::replace(count, *count + word.count_ones() as usize))
        };
        let used = || selected.iter().copied().enumerate().filter(|(_, word)| *word != 0);
        let sparse = (2 * used().count() < selected.len()).then(|| used().unzip());
        Some(Self {
            before: selected.iter().scan(0, before).collect(),
            selected,
            sparse,
            positions: positions.to_vec(),
        })
    }

    /// Returns the positions of the samples.
    #[doc(hidden)]
    pub fn positions(&self) -> &[usize] {
        &self.positions
    }

    /// Appends the calls of these samples, with the counts of `calls`. [`Calls::put_among`] corrects the counts.
    pub fn put(&self, calls: Calls<'_>, out: &mut Vec<u8>) {
        Calls::put_head(self.positions.len(), calls.form, (calls.palette, calls.counts.len()), out);
        out.extend_from_slice(calls.counts.as_flattened());
        self.put_entries(calls.entries(), out);
        calls.planes().for_each(|plane| self.put_plane(plane, out));
    }

    /// Appends the entries that these samples have in a list of codes.
    #[doc(hidden)]
    pub fn put_entries(&self, entries: &[[u8; 8]], out: &mut Vec<u8>) {
        for (sample, code) in entries.iter().map(entry).filter(|(sample, _)| has_bit(&self.selected, *sample))
        {
            let earlier =
                self.selected.get(sample / 64).map_or(0, |word| word & !(u64::MAX << (sample % 64)));
            put(
                out,
                self.before.get(sample / 64).copied().unwrap_or_default() + earlier.count_ones() as usize,
            );
            put(out, code);
        }
    }

    /// Appends the bits that these samples have in a plane.
    #[doc(hidden)]
    pub fn put_plane(&self, plane: &[[u8; 8]], out: &mut Vec<u8>) {
        match &self.sparse {
            Some((indexes, masks)) => {
                let words = indexes.iter().map_while(|index| plane.get(*index).copied());
                genomdb_kernels::extract_bits(&Vec::from_iter(words), masks, out);
            }
            None => genomdb_kernels::extract_bits(plane, &self.selected, out),
        }
    }
}
