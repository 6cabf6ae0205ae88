//! The parts of a contig that a spliced read covers, and the introns between them.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{Array, ArrayRef, BooleanArray, Int64Array},
    datatypes::{DataType, Field},
};
use datafusion::common::Result;

use super::{
    Arguments, Function, Parameter,
    cigar::{Step, steps},
    interval::touching,
    list::{Lists, list_of},
};

const READ: &[&[Parameter]] = &[&[Parameter::Read], &[Parameter::Start, Parameter::Cigar]];

/// Lists of intervals, 0-based and half-open.
static INTERVALS: LazyLock<DataType> =
    LazyLock::new(|| list_of(["start", "end"].map(|name| Field::new(name, DataType::Int64, false))));

pub(super) static FUNCTIONS: LazyLock<Vec<Function>> = LazyLock::new(|| {
    vec![
        Function {
            name: "aligned_blocks",
            aliases: &[],
            forms: READ,
            variadic: false,
            returns: INTERVALS.clone(),
            purpose: "Lists the reference intervals that a read covers, split at its introns as with `bedtools -split`. The intervals are 0-based and half-open, and include deletions.",
            example: (
                "aligned_blocks(100, '5M2D5M1000N10M')",
                "[{start: 100, end: 112}, {start: 1112, end: 1122}]",
            ),
            evaluate: |arguments| intervals(arguments, blocks),
        },
        Function {
            name: "introns",
            aliases: &[],
            forms: READ,
            variadic: false,
            returns: INTERVALS.clone(),
            purpose: "Lists the introns that a read skips (N of the CIGAR), 0-based and half-open.",
            example: ("introns(100, '5M2D5M1000N10M')", "[{start: 112, end: 1112}]"),
            evaluate: |arguments| {
                intervals(arguments, |cigar, start, found| {
                    for step in steps(cigar, start) {
                        let step = step?;
                        if step.letter == b'N' {
                            found(step.start, step.end);
                        }
                    }
                    Ok(())
                })
            },
        },
        Function {
            name: "blocks_intersect",
            aliases: &[],
            forms: &[&[
                Parameter::Chrom,
                Parameter::Start,
                Parameter::End,
                Parameter::Cigar,
                Parameter::Region,
            ]],
            variadic: true,
            returns: DataType::Boolean,
            purpose: "Whether an aligned block of a read overlaps one of the regions: `reads.aligned_blocks \
                      INTERSECTS …`.",
            example: ("blocks_intersect('chr1', 100, 1120, '10M1000N10M', 'chr1:500-600')", "false"),
            evaluate: |arguments| {
                let (starts, cigars) = (arguments.integers(1)?, arguments.text(3)?);
                touching(arguments, 4, |row, region| {
                    if starts.is_null(row) || cigars.is_null(row) {
                        return Ok(false);
                    }
                    touches(cigars.value(row), starts.value(row), region)
                })
            },
        },
        Function {
            name: "blocks_overlap",
            aliases: &[],
            forms: &[&[Parameter::Start, Parameter::Cigar, Parameter::Start, Parameter::End]],
            variadic: false,
            returns: DataType::Boolean,
            purpose: "Whether an aligned block of a read overlaps an interval on the same contig.",
            example: ("blocks_overlap(100, '10M1000N10M', 500, 1111)", "true"),
            evaluate: |arguments| {
                let (starts, cigars) = (arguments.integers(0)?, arguments.text(1)?);
                let (from, to) = (arguments.integers(2)?, arguments.integers(3)?);
                let rows = starts.iter().zip(&cigars).zip(from.iter().zip(&to));
                let found = rows.map(|((start, cigar), (from, to))| match (start, cigar, from, to) {
                    (Some(start), Some(cigar), Some(from), Some(to)) => {
                        touches(cigar, start, (from, to)).map(Some)
                    }
                    // An unmapped read at the position of its mate.
                    (Some(_), None, Some(_), Some(_)) => Ok(Some(false)),
                    _ => Ok(None),
                });
                Ok(Arc::new(found.collect::<Result<BooleanArray>>()?))
            },
        },
    ]
});

/// Whether an operation belongs to a block: all that takes bases of the contig, but introns.
const fn is_in_block(step: &Step) -> bool {
    step.start < step.end && step.letter != b'N'
}

/// Tells whether a read that begins at `start` shares a base with an interval.
fn touches(cigar: &str, start: i64, (from, to): (i64, i64)) -> Result<bool> {
    for step in steps(cigar, start) {
        let step = step?;
        if to <= step.start {
            break;
        }
        if is_in_block(&step) && from < step.end {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Finds the runs of operations between introns.
fn blocks(cigar: &str, start: i64, found: &mut dyn FnMut(i64, i64)) -> Result<()> {
    let mut block: Option<(i64, i64)> = None;
    for step in steps(cigar, start) {
        let step = step?;
        if is_in_block(&step) {
            let start = block.map_or(step.start, |block| block.0);
            block = Some((start, step.end));
        } else if step.letter == b'N'
            && let Some((start, end)) = block.take()
        {
            found(start, end);
        }
    }
    if let Some((start, end)) = block {
        found(start, end);
    }
    Ok(())
}

/// Lists the intervals that `find` finds for the start and the CIGAR of each row.
fn intervals(
    arguments: &Arguments<'_>,
    find: impl Fn(&str, i64, &mut dyn FnMut(i64, i64)) -> Result<()>,
) -> Result<ArrayRef> {
    let (starts, cigars) = (arguments.integers(0)?, arguments.text(1)?);
    let (mut from, mut to) = (Vec::with_capacity(arguments.rows), Vec::with_capacity(arguments.rows));
    let mut lists = Lists::new(arguments.rows);
    for (start, cigar) in starts.iter().zip(&cigars) {
        let read = start.zip(cigar);
        if let Some((start, cigar)) = read {
            find(cigar, start, &mut |start, end| {
                from.push(start);
                to.push(end);
            })?;
        }
        lists.end(from.len(), read.is_some())?;
    }
    lists.finish(&INTERVALS, vec![Arc::new(Int64Array::from(from)), Arc::new(Int64Array::from(to))])
}
