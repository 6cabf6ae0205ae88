//! Functions of one genotype, the field GT of a call, and of the contigs that decide its ploidy.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, BooleanArray, Int64Array},
    datatypes::DataType,
};
use datafusion::common::Result;
use genomdb_genome::{
    Contigs, Karyotype,
    variant::{Genotype, Inheritance},
};

use super::{Arguments, Function, Parameter};

const FORMS: &[&[Parameter]] = &[&[Parameter::Genotype]];

pub(super) const FUNCTIONS: &[Function] = &[
    Function::test(
        FORMS,
        "is_het",
        "Whether all alleles of a genotype are known, and two of them differ.",
        ("is_het('0/1')", "true"),
        |arguments| tested(arguments, Genotype::is_heterozygous),
    ),
    Function::test(
        FORMS,
        "is_hom_ref",
        "Whether a genotype has several alleles, all of them the reference allele.",
        ("is_hom_ref('0|0')", "true"),
        |arguments| tested(arguments, |genotype| genotype.is_homozygous() && genotype.alternative == 0),
    ),
    Function::test(
        FORMS,
        "is_hom_alt",
        "Whether a genotype has several alleles, all of them the same and not the reference allele.",
        ("is_hom_alt('1/1')", "true"),
        |arguments| tested(arguments, |genotype| genotype.is_homozygous() && genotype.alternative > 0),
    ),
    Function::test(
        FORMS,
        "is_phased",
        "Whether a genotype has several alleles and is phased.",
        ("is_phased('0|1')", "true"),
        |arguments| tested(arguments, |genotype| genotype.is_phased),
    ),
    Function::test(
        FORMS,
        "is_missing",
        "Whether a genotype is NULL, or has at least one missing allele.",
        ("is_missing('./1')", "true"),
        |arguments| {
            let genotypes = arguments.text(0)?;
            let missing = genotypes.iter().map(|text| Some(text.is_none_or(|text| of(text).missing > 0)));
            Ok(Arc::new(missing.collect::<BooleanArray>()))
        },
    ),
    Function::test(
        &[&[Parameter::Name]],
        "is_autosome",
        "Whether a contig is neither a sex chromosome nor MT. The karyotype of the contig's table decides if it is known, and otherwise the contig's name.",
        ("is_autosome('chrX')", "false"),
        |arguments| {
            let (names, by_name) = (arguments.text(0)?, Karyotype::of(&Contigs::default()));
            Ok(Arc::new(BooleanArray::from_unary(&names, |name| {
                by_name.of_contig(name) == Inheritance::Autosomal
            })))
        },
    ),
    Function {
        name: "ploidy",
        aliases: &[],
        forms: FORMS,
        variadic: false,
        returns: DataType::Int64,
        purpose: "Counts the alleles of a genotype, missing ones included.",
        example: ("ploidy('0/1')", "2"),
        evaluate: |arguments| {
            let genotypes = arguments.text(0)?;
            let counts = genotypes.iter().map(|text| Some(i64::from(of(text?).ploidy)));
            Ok(Arc::new(counts.collect::<Int64Array>()))
        },
    },
];

fn of(text: &str) -> Genotype {
    Genotype::of(text.as_bytes())
}

fn tested(arguments: &Arguments<'_>, test: fn(&Genotype) -> bool) -> Result<ArrayRef> {
    let genotypes = arguments.text(0)?;
    let tested = genotypes.iter().map(|text| Some(test(&of(text?))));
    Ok(Arc::new(tested.collect::<BooleanArray>()))
}
