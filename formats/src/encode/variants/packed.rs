//! The sample columns of a VCF, of packed genotypes. Any other field of a call is that of the row's line.

use std::collections::HashMap;

use arrow_array::{Array as _, ArrayRef, Int32Array, LargeBinaryArray, cast::AsArray as _, types::Int32Type};
use genomdb_genome::variant::SampleSubset;
use genomdb_genome::variant::{Calls, NO_VALUE, Roster};

use super::calls::{Columns, Spelled, no_call, put_column};
use crate::Fault;
use crate::packed_line;

/// The genotypes of a batch.
pub(super) struct Packed {
    keys: Int32Array,
    calls: LargeBinaryArray,
    /// For each roster that a row has, the position there of each sample of the file.
    positions: HashMap<i32, Vec<Option<usize>>>,
    /// The same for the rosters that have all samples of the file, in their order.
    subsets: foldhash::HashMap<i32, SampleSubset>,
}

impl Packed {
    /// Reads a column, if it is packed; `samples` are those of the file, with their columns.
    pub(super) fn new(column: &ArrayRef, samples: &HashMap<String, usize>) -> Result<Option<Self>, Fault> {
        let Some([rosters, calls]) = column.as_struct_opt().map(|own| own.columns()) else { return Ok(None) };
        let Some((rosters, calls)) = rosters.as_dictionary_opt::<Int32Type>().zip(calls.as_binary_opt())
        else {
            return Ok(None);
        };
        let Some(names) = rosters.values().as_binary_opt::<i32>() else { return Ok(None) };
        let keys = rosters
            .keys()
            .iter()
            .enumerate()
            .map(|(row, key)| key.filter(|_| column.is_valid(row) && calls.is_valid(row)));
        let (keys, mut positions): (Int32Array, _) = (keys.collect(), HashMap::new());
        for key in keys.iter().flatten().collect::<std::collections::BTreeSet<_>>() {
            let mut own = vec![None; samples.len()];
            for (position, name) in Roster::names_of(names.value(key as usize)).enumerate() {
                name.map_or(Ok(()), |name| super::calls::assign((name, position), samples, &mut own))?;
            }
            positions.insert(key, own);
        }
        let subset =
            |own: &[Option<usize>]| SampleSubset::new(&own.iter().copied().collect::<Option<Vec<_>>>()?);
        let subsets = positions
            .iter()
            .filter(|_| samples.len() >= packed_line::SAMPLES_MIN)
            .filter_map(|(key, own)| Some((*key, subset(own)?)))
            .collect();
        Ok(Some(Self { keys, calls: calls.clone(), positions, subsets }))
    }

    /// Appends FORMAT and the calls of so many `samples`, each after a tab; `line` has those of the row's line.
    pub(super) fn put(
        &self,
        (row, samples): (usize, usize),
        line: Option<(&[u8], &Columns)>,
        out: &mut Vec<u8>,
    ) {
        let (calls, has_only_gt) = (
            Calls::of(self.calls.value(row)),
            line.is_some_and(|(text, _)| text == b"GT" || text.starts_with(b"GT\t")),
        );
        if has_only_gt
            && self.keys.is_valid(row)
            && let Some(subset) = self.subsets.get(&self.keys.value(row))
            && calls.genotypes().all(|(text, count)| count == 0 || !matches!(text, b"" | NO_VALUE))
        {
            let mut packed = Vec::with_capacity(self.calls.value(row).len());
            subset.put(calls, &mut packed);
            put_column(b"GT", out);
            return packed_line::put(&packed, out);
        }
        let positions = self
            .positions
            .get(&self.keys.value(row))
            .filter(|_| self.keys.is_valid(row))
            .map_or(&[][..], Vec::as_slice);
        let strings: Vec<&[u8]> = calls
            .genotypes()
            .map(|(text, _)| if matches!(text, b"" | NO_VALUE) { b"." } else { text })
            .collect();
        let mut codes = vec![0_u32; calls.samples()];
        calls.each(|position, code| codes.get_mut(position).into_iter().for_each(|own| *own = code as u32));
        let genotype = |sample: usize| strings.get(*codes.get((*positions.get(sample)?)?)? as usize).copied();
        if has_only_gt {
            put_column(b"GT", out);
            for sample in 0..samples {
                match genotype(sample).unwrap_or(b"./.") {
                    &[first, separator, second] => out.extend_from_slice(&[b'\t', first, separator, second]),
                    other => put_column(other, out),
                }
            }
            return;
        }
        let spelled = line.map(Spelled::new).unwrap_or_default();
        let (index, absent) =
            (spelled.ids().position(|id| id == b"GT"), no_call(spelled.ids().find(|id| *id == b"GT")));
        put_call(spelled.format, b"GT", index, out);
        for sample in 0..samples {
            match genotype(sample).zip(spelled.calls.get(sample).copied().flatten()) {
                Some((genotype, call)) => put_call(call, genotype, index, out),
                None => put_column(absent, out),
            }
        }
    }
}

/// Appends a call, or FORMAT, with a `genotype` as its first field instead of the one at an `index`.
fn put_call(call: &[u8], genotype: &[u8], index: Option<usize>, out: &mut Vec<u8>) {
    let Some(index) = index else { return put_column(if call.is_empty() { b"." } else { call }, out) };
    put_column(genotype, out);
    if index == 0 {
        let others = genomdb_kernels::find(call, b':').unwrap_or(call.len());
        return genomdb_kernels::append_range(call, others..call.len(), out);
    }
    for (_, fields) in
        call.splitn(index + 2, |byte| *byte == b':').enumerate().filter(|(own, _)| *own != index)
    {
        out.push(b':');
        genomdb_kernels::append(fields, out);
    }
}
