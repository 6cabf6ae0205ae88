//! Functions of the alleles of a variant.

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, AsArray, BooleanArray, ListArray, StringArray},
    buffer::{NullBuffer, OffsetBuffer},
    compute::cast,
    datatypes::DataType,
};
use datafusion::common::{Result, exec_err};
use genomdb_genome::{
    bases::canonical,
    variant::{Allele, AlleleKind, Change, Site},
};

use super::{Arguments, Function, Parameter, internal::value, list::elements};
use crate::{Warning, WarningCode, diagnostics::ambiguous::Ambiguous};

/// The watch of a query that reads the kind of only those records that have one ALT.
pub(crate) const SINGLE_ALTS: &str = "single ALTs";
/// The watch of the first call of `is_snv`, `is_indel` or `is_transition`.
pub(crate) const VARIANT_KIND: &str = "kind of variant";

const FORMS: &[&[Parameter]] = &[&[Parameter::Ref, Parameter::Alt]];

pub(super) const FUNCTIONS: &[Function] = &[
    Function {
        name: "variant_type",
        aliases: &[],
        forms: FORMS,
        variadic: false,
        returns: DataType::Utf8,
        purpose: "Returns the type of an allele: `snv`, `mnv`, `insertion`, `deletion`, `complex`, \
                  `symbolic`, `breakend`, `overlapping` (the allele `*`) or `ref`. For several ALTs, the result names each type once.",
        example: ("variant_type('CA', ['C', 'TA'])", "deletion,snv"),
        evaluate: |arguments| {
            let alleles = Alleles::new(arguments, 0)?;
            let types = alleles.rows().map(|row| row.map(|(reference, alleles)| types(reference, &alleles)));
            Ok(Arc::new(types.collect::<StringArray>()))
        },
    },
    Function {
        name: "is_snv",
        aliases: &["is_snp"],
        forms: FORMS,
        variadic: false,
        returns: DataType::Boolean,
        purpose: "Whether every allele is a single-base substitution; `<NON_REF>`, `<*>` and `*` are ignored.",
        example: ("is_snv('A', 'G')", "true"),
        evaluate: |arguments| {
            all(arguments, |reference, allele| AlleleKind::of(reference, allele) == AlleleKind::Snv)
        },
    },
    Function::test(
        FORMS,
        "is_indel",
        "Whether every allele is an insertion or a deletion; `<NON_REF>`, `<*>` and `*` are ignored.",
        ("is_indel('A', ['AT', 'ATT'])", "true"),
        |arguments| {
            all(arguments, |reference, allele| {
                matches!(AlleleKind::of(reference, allele), AlleleKind::Insertion | AlleleKind::Deletion)
            })
        },
    ),
    Function::test(
        FORMS,
        "is_transition",
        "Whether every allele is a transition: between A and G, or between C and T. `<NON_REF>`, `<*>` and `*` are ignored.",
        ("is_transition('A', 'G')", "true"),
        |arguments| all(arguments, is_transition),
    ),
    Function {
        name: "normalized",
        aliases: &[],
        forms: &[&[Parameter::Chrom, Parameter::Pos, Parameter::Ref, Parameter::OneAlt]],
        variadic: false,
        returns: DataType::Utf8,
        purpose: "Removes the bases that REF and ALT share, and returns the change as `contig:start:deleted:inserted`; NULL for an allele without bases.",
        example: ("normalized('chr1', 100, 'CAA', 'CA')", "chr1:100:A:"),
        evaluate: normalized,
    },
    Function {
        name: "genotype_bases",
        aliases: &[],
        forms: &[&[Parameter::Genotype, Parameter::Ref, Parameter::Alt]],
        variadic: false,
        returns: DataType::Utf8,
        purpose: "Returns a genotype with the alleles in place of their numbers, as `%TGT` of `bcftools query` does.",
        example: ("genotype_bases('0/2', 'A', ['C', 'G'])", "A/G"),
        evaluate: genotype_bases,
    },
    Function {
        name: "matches",
        aliases: &[],
        forms: &[&[
            Parameter::Start,
            Parameter::End,
            Parameter::Ref,
            Parameter::Alt,
            Parameter::Start,
            Parameter::End,
            Parameter::Ref,
            Parameter::Alt,
        ]],
        variadic: false,
        returns: DataType::Boolean,
        purpose: "Whether two variants share an allele that changes the sequence in the same way. `a.variant MATCHES b.variant` also \
                  compares the contigs.",
        example: ("matches(99, 102, 'CAA', 'CA', 100, 102, 'AA', 'A')", "true"),
        evaluate: matches,
    },
];

/// The alleles of the rows of a batch.
struct Alleles {
    references: StringArray,
    lists: ListArray,
    strings: StringArray,
}

impl Alleles {
    /// Reads two neighbouring arguments: the reference, and the alleles next to it.
    fn new(arguments: &Arguments<'_>, reference: usize) -> Result<Self> {
        let lists = arguments.array(reference + 1)?;
        let Some(lists) = lists.as_list_opt::<i32>().cloned() else {
            return exec_err!("alleles must be a list");
        };
        let strings = cast(lists.values(), &DataType::Utf8)?.as_string::<i32>().clone();
        Ok(Self { references: arguments.text(reference)?, lists, strings })
    }

    /// Returns the reference and the other alleles of a row; `None` if it has no others.
    fn row(&self, row: usize) -> Option<(&str, Vec<&str>)> {
        if self.references.is_null(row) || self.lists.is_null(row) {
            return None;
        }
        let bounds = self.lists.value_offsets().get(row..row + 2)?;
        let &[start, end] = bounds else { return None };
        let places = (start as usize..end as usize).filter(|&place| self.strings.is_valid(place));
        let alleles: Vec<&str> = places.map(|place| self.strings.value(place)).collect();
        (!alleles.is_empty()).then(|| (self.references.value(row), alleles))
    }

    fn rows(&self) -> impl Iterator<Item = Option<(&str, Vec<&str>)>> {
        (0..self.references.len()).map(|row| self.row(row))
    }
}

fn all(arguments: &Arguments<'_>, test: fn(&str, &str) -> bool) -> Result<ArrayRef> {
    let (alleles, mut has_mixed) = (Alleles::new(arguments, 0)?, false);
    let tested = alleles.rows().map(|row| {
        let (reference, alleles) = row?;
        // `<NON_REF>`, `<*>` and `*` stand for no change at this site.
        let is_change = |allele: &&str| {
            !matches!(AlleleKind::of(reference, allele), AlleleKind::Reference | AlleleKind::Overlapping)
        };
        let tests = alleles.into_iter().filter(is_change).map(|allele| test(reference, allele));
        let (any, every) = tests.fold((false, true), |(any, every), passes| (any || passes, every && passes));
        has_mixed |= any && !every;
        Some(any && every)
    });
    let tested = tested.collect::<BooleanArray>();
    if has_mixed && arguments.warnings.watched(WarningCode::OtherAllele, SINGLE_ALTS).is_none() {
        let warning = Warning::new(
            WarningCode::OtherAllele,
            "`is_snv`, `is_indel` and `is_transition` are false for a record of which only some ALTs are of that kind",
        );
        let hint = "variant_type(ref, alt) LIKE '%snv%' finds these too, as bcftools view -v snps does, and = 'snv' \
                    does not; likewise '%insertion%' and '%deletion%'. split_multiallelic(…) gives each ALT a row";
        let span = arguments.warnings.watched(WarningCode::OtherAllele, VARIANT_KIND).flatten();
        arguments.warnings.report(warning.with_hint(hint).at(span))?;
    }
    Ok(Arc::new(tested))
}

const fn name(kind: AlleleKind) -> &'static str {
    match kind {
        AlleleKind::Reference => "ref",
        AlleleKind::Snv => "snv",
        AlleleKind::Mnv => "mnv",
        AlleleKind::Insertion => "insertion",
        AlleleKind::Deletion => "deletion",
        AlleleKind::Complex => "complex",
        AlleleKind::Symbolic => "symbolic",
        AlleleKind::Breakend => "breakend",
        AlleleKind::Overlapping => "overlapping",
    }
}

/// Returns the types of alleles, each once.
fn types(reference: &str, alleles: &[&str]) -> String {
    let mut types: Vec<&str> = Vec::new();
    for allele in alleles {
        let name = name(AlleleKind::of(reference, allele));
        if !types.contains(&name) {
            types.push(name);
        }
    }
    types.join(",")
}

fn is_transition(reference: &str, allele: &str) -> bool {
    let Change { deleted, inserted, .. } = Change::of(0, reference.as_bytes(), allele.as_bytes());
    let bases = [deleted, inserted].map(|bases| Vec::from_iter(bases.iter().copied().map(canonical)));
    let [deleted, inserted] = bases.each_ref().map(Vec::as_slice);
    matches!((deleted, inserted), (b"A", b"G") | (b"G", b"A") | (b"C", b"T") | (b"T", b"C"))
}

fn normalized(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let (chroms, positions) = (arguments.text(0)?, arguments.integers(1)?);
    let (references, alleles) = (arguments.text(2)?, arguments.text(3)?);
    let strings = chroms.iter().zip(&positions).zip(references.iter().zip(&alleles));
    let strings = strings.map(|((chrom, position), (reference, allele))| {
        let (chrom, position, reference, allele) = (chrom?, position?, reference?, allele?);
        if !AlleleKind::of(reference, allele).has_bases() {
            return None;
        }
        let Change { start, deleted, inserted } =
            Change::of(position.saturating_sub(1), reference.as_bytes(), allele.as_bytes());
        let [deleted, inserted] = [deleted, inserted].map(|bases| bases.to_ascii_uppercase());
        Some(format!("{chrom}:{start}:{}:{}", deleted.escape_ascii(), inserted.escape_ascii()))
    });
    Ok(Arc::new(strings.collect::<StringArray>()))
}

fn genotype_bases(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let (genotypes, Alleles { references, lists, strings }) =
        (arguments.text(0)?, Alleles::new(arguments, 1)?);
    let (mut bytes, mut lengths) =
        (Vec::with_capacity(genotypes.value_data().len()), Vec::with_capacity(genotypes.len()));
    for (row, (genotype, reference)) in genotypes.iter().zip(&references).enumerate() {
        let start = bytes.len();
        if let Some((genotype, reference)) = genotype.zip(reference) {
            let alternative =
                |number: usize| Some(value(&strings, elements(&lists, row).nth(number - 1)?).unwrap_or("."));
            if put_bases(
                genotype.as_bytes(),
                |number| if number == 0 { Some(reference) } else { alternative(number) },
                &mut bytes,
            )
            .is_none()
            {
                return exec_err!("the genotype `{genotype}` has an allele that ALT lacks");
            }
        }
        lengths.push(bytes.len() - start);
    }
    let Ok(offsets) = OffsetBuffer::try_from_lengths(lengths) else {
        return exec_err!("the genotypes are too long");
    };
    let nulls = NullBuffer::union(genotypes.nulls(), references.nulls());
    Ok(Arc::new(StringArray::try_new(offsets, bytes.into(), nulls)?))
}

/// Appends a genotype with each number replaced by its `allele`; `None` if one has none.
#[inline]
fn put_bases<'a>(
    genotype: &[u8],
    allele: impl Fn(usize) -> Option<&'a str>,
    out: &mut Vec<u8>,
) -> Option<()> {
    let mut number = None;
    for &byte in genotype {
        if byte.is_ascii_digit() {
            number = Some(number.unwrap_or(0_usize).saturating_mul(10).saturating_add((byte - b'0').into()));
            continue;
        }
        if let Some(number) = number.take() {
            genomdb_kernels::append(allele(number)?.as_bytes(), out);
        }
        out.push(byte);
    }
    genomdb_kernels::append(number.map_or(Some(""), allele)?.as_bytes(), out);
    Some(())
}

fn matches(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let (left, right) = (Alleles::new(arguments, 2)?, Alleles::new(arguments, 6)?);
    let places = [0, 1, 4, 5].map(|place| arguments.integers(place));
    let [left_starts, left_ends, right_starts, right_ends] = places;
    let left_places = left_starts?.iter().zip(&left_ends?).collect::<Vec<_>>();
    let right_places = right_starts?.iter().zip(&right_ends?).collect::<Vec<_>>();
    let may_be_provisional = [&left, &right].iter().any(|own| own.strings.value_data().contains(&b'\t'));
    let rows = left.rows().zip(left_places).zip(right.rows().zip(right_places));
    let (mut has_others, mut has_exchanged, mut ambiguous) = (false, false, Ambiguous::default());
    let matched = rows.map(|((left, (start, end)), (right, (other_start, other_end)))| {
        let ((reference, own), (other, others)) = (left?, right?);
        let may_have_others = own.len() + others.len() > 2;
        let sites = [
            (Site::new(start?, end?, reference), &own),
            (Site::new(other_start?, other_end?, other), &others),
        ];
        let [own, others] = sites
            .map(|(site, strings)| site.alleles(strings.iter().copied()).filter(|allele| allele.is_change()));
        let is_match = own.clone().any(|own| others.clone().any(|other| own.is_same(&other)));
        let mut pairs = own.clone().flat_map(|own| others.clone().map(move |other| (own, other)));
        let uncertain = |(own, other): &(Allele<'_>, Allele<'_>)| {
            (own.is_provisional() || other.is_provisional())
                && if is_match { own.is_same(other) } else { own.is_inverse(other) }
        };
        if may_be_provisional && let Some((own, other)) = pairs.find(uncertain) {
            ambiguous.strands += u64::from(own.is_strand_ambiguous());
            ambiguous.indels += u64::from(!is_match && own.text.len() != reference.len());
            if !is_match && own.is_exchanged(&other) {
                has_exchanged = true;
                return Some(true);
            }
        }
        drop(pairs);
        has_others = has_others || may_have_others && is_match && own.count() + others.count() > 2;
        Some(is_match)
    });
    let matched: BooleanArray = matched.collect();
    ambiguous.report(&arguments.warnings)?;
    if has_exchanged {
        let message = "MATCHES joined records whose REF and ALT are exchanged, so the ALT of one is the REF of the other";
        let hint = "normalize(…, reference => …) corrects a provisional REF before the join";
        arguments.warnings.report(Warning::new(WarningCode::OtherAllele, message).with_hint(hint))?;
    }
    if has_others && arguments.warnings.watches(WarningCode::OtherAllele) {
        let message = "MATCHES joined records with several ALTs, so a value or consequence may be that of another allele";
        let hint = "join split_multiallelic(…) of both tables";
        arguments.warnings.report(Warning::new(WarningCode::OtherAllele, message).with_hint(hint))?;
    }
    Ok(Arc::new(matched))
}
