//! Functions of bases, IUPAC codes included.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{Array, ArrayRef, Float64Array, ListBuilder, StringArray, StringBuilder},
    datatypes::{DataType, Field},
};
use datafusion::common::{Result, exec_err};

use super::{Arguments, Function, Parameter};
use crate::{ReferenceLocus, Warning, WarningCode};

/// The error of a call outside a data directory.
const NO_REFERENCES: &str = "references are not available here";

pub(super) const FUNCTIONS: &[Function] = &[
    Function {
        name: "sequence",
        aliases: &[],
        forms: &[
            &[Parameter::Reference, Parameter::Region],
            &[Parameter::Reference, Parameter::Chrom, Parameter::Start, Parameter::End],
        ],
        variadic: false,
        returns: DataType::Utf8,
        purpose: "Returns the bases of a reference in a region, or from a start to an end (0-based, half-open). The result stops at the end of the contig.",
        example: ("sequence('grch38', 'chr1:10,001-10,010')", "TAACCCTAAC"),
        evaluate: sequence,
    },
    Function {
        name: "gc_content",
        aliases: &[],
        forms: &[&[Parameter::Seq]],
        variadic: false,
        returns: DataType::Float64,
        purpose: "Returns the fraction of bases that are G, C or S. Ambiguous codes that could be either GC or AT, such as N, are ignored. NULL if no base remains.",
        example: ("gc_content('GGCAN')", "0.75"),
        evaluate: gc_contents,
    },
    Function {
        name: "reverse_complement",
        aliases: &["revcomp"],
        forms: &[&[Parameter::Seq]],
        variadic: false,
        returns: DataType::Utf8,
        purpose: "Returns the reverse complement; case and IUPAC codes are kept.",
        example: ("reverse_complement('ACCTn')", "nAGGT"),
        evaluate: |arguments| {
            let seqs = arguments.text(0)?;
            let strands = seqs.iter().map(|seq| seq.map(reverse_complement).transpose());
            Ok(Arc::new(strands.collect::<Result<StringArray>>()?))
        },
    },
];

/// Lists of strings.
static STRINGS: LazyLock<DataType> =
    LazyLock::new(|| DataType::List(Arc::new(Field::new("item", DataType::Utf8, true))));

pub(super) static FUNCTIONS_OF_LISTS: LazyLock<Vec<Function>> = LazyLock::new(|| {
    vec![Function {
        name: "kmers",
        aliases: &[],
        forms: &[&[Parameter::Seq, Parameter::Bases]],
        variadic: false,
        returns: STRINGS.clone(),
        purpose: "Lists the overlapping k-mers of a sequence, in order.",
        example: ("kmers('ACGTA', 3)", "[ACG, CGT, GTA]"),
        evaluate: kmers,
    }]
});

/// The most bases that a call returns for the rows of one batch.
const BASES_MAX: usize = 256 << 20;

/// Reads the bases of each row's locus.
fn sequence(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let Some(references) = arguments.references else { return exec_err!("{NO_REFERENCES}") };
    let (names, chroms) = (arguments.text(0)?, arguments.text(1)?);
    let bounds = match arguments.count() {
        2 => None,
        _ => Some((arguments.integers(2)?, arguments.integers(3)?)),
    };
    let mut letters = StringBuilder::new();
    for (row, (name, chrom)) in names.iter().zip(chroms.iter()).enumerate() {
        let bounds = bounds.as_ref().map(|(starts, ends)| {
            (starts.is_valid(row) && ends.is_valid(row)).then(|| (starts.value(row), ends.value(row)))
        });
        letters.append_option(match (name.zip(chrom), bounds) {
            (Some((name, region)), None) => Some(references.letters(name, ReferenceLocus::Region(region))?),
            (Some((name, chrom)), Some(Some((start, end)))) => {
                Some(references.letters(name, ReferenceLocus::Bases { chrom, start, end })?)
            }
            _ => None,
        });
        if letters.values_slice().len() > BASES_MAX {
            return exec_err!(
                "`sequence` returns at most {BASES_MAX} bases per batch: query less data at a time"
            );
        }
    }
    Ok(Arc::new(letters.finish()))
}

fn kmers(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let (seqs, lengths) = (arguments.text(0)?, arguments.integers(1)?);
    let mut lists = ListBuilder::new(StringBuilder::new());
    for (seq, length) in seqs.iter().zip(&lengths) {
        let Some((seq, length)) = seq.zip(length) else {
            lists.append(false);
            continue;
        };
        let Some(length) = usize::try_from(length).ok().filter(|length| *length > 0) else {
            return exec_err!("a k-mer must have at least one base");
        };
        for start in 0..(seq.len() + 1).saturating_sub(length) {
            lists.values().append_option(seq.get(start..start + length));
        }
        lists.append(true);
    }
    Ok(Arc::new(lists.finish()))
}

fn gc_contents(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let mut skipped = 0;
    let mut fraction = |seq: &str| {
        let (mut strong, mut weak) = (0_u64, 0_u64);
        for base in seq.bytes() {
            match base.to_ascii_uppercase() {
                b'G' | b'C' | b'S' => strong += 1,
                b'A' | b'T' | b'U' | b'W' => weak += 1,
                _ => {}
            }
        }
        skipped += seq.len() as u64 - strong - weak;
        (strong + weak > 0).then(|| strong as f64 / (strong + weak) as f64)
    };
    let seqs = arguments.text(0)?;
    let fractions = Float64Array::from_iter(seqs.iter().map(|seq| seq.and_then(&mut fraction)));
    if skipped > 0 {
        let warning = Warning::new(
            WarningCode::SkippedInput,
            "ambiguous bases, such as N, that `gc_content` leaves out",
        );
        let hint = "regexp_count(seq, '[GCgc]') * 1.0 / length(seq) is the fraction of all bases, as in bedtools nuc";
        arguments.warnings.report(warning.with_hint(hint).with_count(skipped))?;
    }
    Ok(Arc::new(fractions))
}

/// Returns the bases of the other strand, in its direction.
///
/// # Errors
///
/// If a character is not a base.
pub fn reverse_complement(seq: &str) -> Result<String> {
    /// The complement of each byte, in its case; 0 for one that is no base.
    static COMPLEMENTS: std::sync::LazyLock<[u8; 256]> = std::sync::LazyLock::new(|| {
        std::array::from_fn(|byte| {
            let base = char::from(byte as u8);
            complement(base.to_ascii_uppercase()).map_or(0, |other| {
                if base.is_ascii_lowercase() { other.to_ascii_lowercase() as u8 } else { other as u8 }
            })
        })
    });
    let (table, mut is_valid) = (&*COMPLEMENTS, true);
    let strand = seq.bytes().rev().map(|base| {
        let other = table.get(usize::from(base)).copied().unwrap_or(0);
        is_valid &= other != 0;
        other
    });
    match String::from_utf8(strand.collect()) {
        Ok(strand) if is_valid => Ok(strand),
        _ => exec_err!(
            "invalid base: `{}`",
            seq.chars().rfind(|base| complement(base.to_ascii_uppercase()).is_none()).unwrap_or_default()
        ),
    }
}

/// The complement of an IUPAC code; `=` ("as the reference") is its own.
fn complement(base: char) -> Option<char> {
    Some(match base {
        'A' => 'T',
        'C' => 'G',
        'G' => 'C',
        'T' | 'U' => 'A',
        'R' => 'Y',
        'Y' => 'R',
        'K' => 'M',
        'M' => 'K',
        'B' => 'V',
        'V' => 'B',
        'D' => 'H',
        'H' => 'D',
        'S' | 'W' | 'N' | '=' | '-' | '.' | '*' => base,
        _ => return None,
    })
}
