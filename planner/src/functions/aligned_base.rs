//! The base and the quality that a read has at a position of its contig.

use std::sync::Arc;

use arrow::{
    array::{Int64Array, StringBuilder},
    datatypes::DataType,
};
use datafusion::common::Result;

use super::{Arguments, Function, Parameter, cigar::steps};

/// The character for a base of the contig that the read lacks.
const DELETED: &str = "-";

pub(super) const FUNCTIONS: &[Function] = &[
    Function {
        name: "base_at",
        aliases: &[],
        forms: &[
            &[Parameter::Read, Parameter::Position],
            &[Parameter::Pos, Parameter::Cigar, Parameter::Seq, Parameter::Position],
        ],
        variadic: false,
        returns: DataType::Utf8,
        purpose: "Returns the base of a read at a 1-based reference position; `-` in a deletion, NULL \
                  outside the alignment or in an intron.",
        example: ("base_at(101, '3M2D3M', 'ACGTTA', 106)", "T"),
        evaluate: |arguments| {
            let mut bases = StringBuilder::with_capacity(arguments.rows, arguments.rows);
            each(arguments, |found| {
                bases.append_option(match found {
                    Some(AlignedBase::Base(base)) => Some(base),
                    Some(AlignedBase::Deletion) => Some(DELETED),
                    None => None,
                });
            })?;
            Ok(Arc::new(bases.finish()))
        },
    },
    Function {
        name: "qual_at",
        aliases: &[],
        forms: &[
            &[Parameter::Read, Parameter::Position],
            &[Parameter::Pos, Parameter::Cigar, Parameter::Qual, Parameter::Position],
        ],
        variadic: false,
        returns: DataType::Int64,
        purpose: "Returns the quality of the base that `base_at` returns; NULL in a deletion.",
        example: ("qual_at(101, '3M2D3M', 'FFF5FF', 106)", "20"),
        evaluate: |arguments| {
            let mut qualities = Int64Array::builder(arguments.rows);
            each(arguments, |found| {
                qualities.append_option(match found {
                    Some(AlignedBase::Base(letter)) => {
                        letter.bytes().next().map(|letter| i64::from(letter) - 33)
                    }
                    _ => None,
                });
            })?;
            Ok(Arc::new(qualities.finish()))
        },
    },
];

/// The base of a read at a position of the contig.
enum AlignedBase<'a> {
    Base(&'a str),
    Deletion,
}

/// Finds the base of each row: of the read's start, CIGAR and bases, at the position that is the last argument.
fn each(arguments: &Arguments<'_>, mut take: impl FnMut(Option<AlignedBase<'_>>)) -> Result<()> {
    let (starts, cigars, bases) = (arguments.integers(0)?, arguments.text(1)?, arguments.text(2)?);
    let positions = arguments.integers(3)?;
    let reads = starts.iter().zip(&cigars).zip(&bases);
    for (((start, cigar), bases), position) in reads.zip(&positions) {
        take(match (start, cigar, bases, position) {
            (Some(start), Some(cigar), Some(bases), Some(position)) => find((start, cigar, bases), position)?,
            _ => None,
        });
    }
    Ok(())
}

fn find<'a>((start, cigar, bases): (i64, &str, &'a str), position: i64) -> Result<Option<AlignedBase<'a>>> {
    for step in steps(cigar, start) {
        let step = step?;
        if position < step.start {
            break;
        }
        if position < step.end {
            // No further than the length of an operation, which a `usize` holds.
            let offset = step.offset + (position - step.start) as usize;
            return Ok(match step.letter {
                b'D' => Some(AlignedBase::Deletion),
                _ if step.is_aligned() => bases.get(offset..offset + 1).map(AlignedBase::Base),
                _ => None,
            });
        }
    }
    Ok(None)
}
