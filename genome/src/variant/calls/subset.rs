//! Packed genotypes of some samples, without the positions of the others.

use super::{Calls, has_bit, put, set_bit};

/// Some samples, in the order of their positions.
#[derive(Clone, Debug)]
pub struct SampleSubset {
    selected: Vec<u64>,
    /// The index among the kept samples, by position.
    indexes: Vec<usize>,
    count: usize,
}

impl SampleSubset {
    /// Takes the positions of the samples; `None` unless there are some, and they ascend.
    pub fn new(positions: &[usize]) -> Option<Self> {
        let end = positions.last().filter(|_| positions.is_sorted_by(|one, next| one < next))? + 1;
        let (mut selected, mut indexes) = (vec![0; end.div_ceil(64)], Vec::with_capacity(end));
        for (index, position) in positions.iter().enumerate() {
            set_bit(&mut selected, *position);
            indexes.resize(position + 1, index);
        }
        Some(Self { selected, indexes, count: positions.len() })
    }

    /// Appends the calls of these samples, which are the only ones that `calls` [counts](Calls::put_among).
    pub fn put(&self, calls: Calls<'_>, out: &mut Vec<u8>) {
        Calls::put_head(self.count, calls.form, (calls.palette, calls.counts.len()), out);
        out.extend_from_slice(calls.counts.as_flattened());
        for (sample, code) in calls.list().filter(|(sample, _)| has_bit(&self.selected, *sample)) {
            put(out, self.indexes.get(sample).copied().unwrap_or_default());
            put(out, code);
        }
        calls.planes().for_each(|plane| genomdb_kernels::extract_bits(plane, &self.selected, out));
    }
}
