//! The share of a read's aligned bases that are those of the contig.

use std::sync::Arc;

use arrow::{
    array::{Array, AsArray, Float64Array},
    datatypes::{DataType, Int64Type},
};
use datafusion::common::Result;

use super::{Function, Parameter, cigar::steps, tags};

pub(super) const FUNCTIONS: &[Function] = &[Function {
    name: "seq_identity",
    aliases: &[],
    forms: &[&[Parameter::Read], &[Parameter::Cigar, Parameter::Tags(&["NM"])]],
    variadic: false,
    returns: DataType::Float64,
    purpose: "Returns the fraction of a read's aligned bases that match the reference. A gap of any length counts as one mismatch (gap-compressed identity, 1 - `de` of minimap2). Needs NM, \
              or a CIGAR with `=` and `X`.",
    example: ("seq_identity('50M2D49M', {NM: 3})", "0.98"),
    evaluate: |arguments| {
        let (cigars, tags) = (arguments.text(0)?, arguments.array(1)?);
        let edits = tags::integers(tags.as_struct(), "NM")?;
        let edits = edits.as_ref().map(|edits| edits.as_primitive::<Int64Type>());
        let row = |(row, cigar): (usize, Option<&str>)| match cigar {
            Some(cigar) => {
                let edits = edits.filter(|edits| edits.is_valid(row));
                identity(cigar, edits.map(|edits| edits.value(row)))
            }
            None => Ok(None),
        };
        Ok(Arc::new(cigars.iter().enumerate().map(row).collect::<Result<Float64Array>>()?))
    },
}];

/// `edits` counts mismatches and the bases of gaps, as NM.
fn identity(cigar: &str, edits: Option<i64>) -> Result<Option<f64>> {
    let (mut aligned, mut gaps, mut gap_bases) = (0_i64, 0_i64, 0_i64);
    let (mut mismatches, mut is_exact) = (0_i64, true);
    for step in steps(cigar, 0) {
        let step = step?;
        let bases = (step.taken as i64).max(step.end - step.start);
        match step.letter {
            b'I' | b'D' => (gaps, gap_bases) = (gaps + 1, gap_bases + bases),
            letter if step.is_aligned() => {
                aligned += bases;
                mismatches += if letter == b'X' { bases } else { 0 };
                is_exact &= letter != b'M';
            }
            _ => {}
        }
    }
    let mismatches = match edits {
        _ if is_exact => mismatches,
        Some(edits) => (edits - gap_bases).clamp(0, aligned),
        None => return Ok(None),
    };
    let columns = aligned + gaps;
    Ok((aligned > 0).then(|| (aligned - mismatches) as f64 / columns as f64))
}
