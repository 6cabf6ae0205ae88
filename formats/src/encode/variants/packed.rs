//! The sample columns of a VCF, of packed genotypes. Any other field of a call is that of the row's line.

use std::{collections::BTreeSet, sync::Arc};

use arrow_array::{Array as _, ArrayRef, Int32Array, LargeBinaryArray, cast::AsArray as _, types::Int32Type};
use foldhash::HashMap;
use genomdb_genome::variant::{Calls, NO_VALUE};

use super::{
    calls::{Columns, Spelled, no_call, put_column},
    samples::{Positions, Samples},
};
use crate::{Fault, packed_line};

/// To look up the code of one sample takes as long as to unpack those of so many.
const SEARCH_COST: usize = 32;

/// The genotypes of a batch.
pub(super) struct Packed {
    keys: Int32Array,
    calls: LargeBinaryArray,
    /// For each roster that a row has, the position there of each sample of the file.
    positions: HashMap<i32, Arc<Positions>>,
}

impl Packed {
    /// Reads a column, if it is packed; `samples` are those of the file.
    pub(super) fn new(column: &ArrayRef, samples: &Samples) -> Result<Option<Self>, Fault> {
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
        let (keys, mut positions): (Int32Array, _) = (keys.collect(), HashMap::default());
        for key in keys.iter().flatten().collect::<BTreeSet<_>>() {
            let start = names.value_offsets().get(key as usize).map_or(0, |start| *start as usize);
            let roster = names.values().slice_with_length(start, names.value(key as usize).len());
            positions.insert(key, samples.positions(roster)?);
        }
        Ok(Some(Self { keys, calls: calls.clone(), positions }))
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
        let positions = self.positions.get(&self.keys.value(row)).filter(|_| self.keys.is_valid(row));
        if has_only_gt
            && let Some(subset) = positions.and_then(|own| own.subset.as_ref())
            && calls.genotypes().all(|(text, count)| count == 0 || !matches!(text, b"" | NO_VALUE))
        {
            put_column(b"GT", out);
            if calls.samples() == samples {
                return packed_line::put(self.calls.value(row), out);
            }
            let mut packed = Vec::with_capacity(self.calls.value(row).len());
            subset.put(calls, &mut packed);
            return packed_line::put(&packed, out);
        }
        let positions = positions.map_or(&[][..], |own| &own.of_samples);
        let strings: Vec<&[u8]> = calls
            .genotypes()
            .map(|(text, _)| if matches!(text, b"" | NO_VALUE) { b"." } else { text })
            .collect();
        let mut codes =
            vec![0_u32; if samples * SEARCH_COST < calls.samples() { 0 } else { calls.samples() }];
        if !codes.is_empty() {
            calls.each(|position, code| {
                codes.get_mut(position).into_iter().for_each(|own| *own = code as u32)
            });
        }
        let code = |position: usize| match codes.get(position) {
            Some(code) => Some(*code as usize),
            None => (position < calls.samples()).then(|| calls.code(position)),
        };
        let genotype = |sample: usize| strings.get(code((*positions.get(sample)?)?)?).copied();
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
