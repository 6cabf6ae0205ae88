//! Functions that count the alleles of a variant over all samples.

use std::sync::Arc;

use arrow::{
    array::{Array, AsArray, Float64Array, Int64Array},
    datatypes::{DataType, FieldRef},
};
use datafusion::common::Result;
use genomdb_genome::variant::{Calls, alleles};

use super::{Arguments, Function, Parameter, dosages, exact_tests, genotype_counts};
use crate::packed_genotypes::counts_of;

const FORMS: &[&[Parameter]] = &[&[Parameter::Genotypes], &[Parameter::Genotypes, Parameter::Allele]];

pub(super) const FUNCTIONS: &[Function] = &[
    Function {
        name: "allele_count",
        aliases: &[],
        forms: &[
            &[Parameter::Genotypes],
            &[Parameter::Genotypes, Parameter::Allele],
            &[Parameter::Genotype],
            &[Parameter::Genotype, Parameter::Allele],
        ],
        variadic: false,
        returns: DataType::Int64,
        purpose: "Counts the called ALT alleles in all samples (AC in a VCF), or in one genotype. With `allele`, counts only that allele: 0 is REF, and 1 is the first ALT.",
        example: ("allele_count(MAP {'a': {GT: '0|1'}, 'b': {GT: '1|2'}}, 1)", "2"),
        evaluate: |arguments| {
            let counts = counts(arguments)?.into_iter().map(|counts| Some(counts?.0));
            Ok(Arc::new(counts.collect::<Int64Array>()))
        },
    },
    Function {
        name: "allele_frequency",
        aliases: &[],
        forms: FORMS,
        variadic: false,
        returns: DataType::Float64,
        purpose: "Returns the allele frequency (AF in a VCF): `allele_count` divided by `allele_number`. NULL if no allele is called.",
        example: ("allele_frequency(MAP {'a': {GT: '0|1'}, 'b': {GT: '0|0'}})", "0.25"),
        evaluate: |arguments| {
            let share = |counts: Option<(i64, i64)>| {
                counts.filter(|(_, all)| *all > 0).map(|(own, all)| own as f64 / all as f64)
            };
            Ok(Arc::new(counts(arguments)?.into_iter().map(share).collect::<Float64Array>()))
        },
    },
    Function {
        name: "allele_number",
        aliases: &[],
        forms: &[&[Parameter::Genotypes]],
        variadic: false,
        returns: DataType::Int64,
        purpose: "Counts the called alleles of all samples, including REF (AN in a VCF).",
        example: ("allele_number(MAP {'a': {GT: '0|1'}, 'b': {GT: './1'}})", "3"),
        evaluate: |arguments| {
            let counts = counts(arguments)?.into_iter().map(|counts| Some(counts?.1));
            Ok(Arc::new(counts.collect::<Int64Array>()))
        },
    },
    exact_tests::HWE,
];

/// Returns for each row the count of the allele that is requested, and the count of all.
fn counts(arguments: &Arguments<'_>) -> Result<Vec<Option<(i64, i64)>>> {
    each_variant(arguments, |genotypes, wanted| {
        let (mut own, mut all) = (0, 0);
        for &(text, count) in genotypes {
            for allele in alleles(text) {
                own += count * i64::from(wanted.map_or(allele > 0, |wanted| wanted == allele));
                all += count;
            }
        }
        Some((own, all))
    })
}

/// Computes a value of each row's genotypes, each with its number of samples, and of the allele that is the second
/// argument, if there is one. A row with a NULL argument has no value.
pub(super) fn each_variant<T>(
    arguments: &Arguments<'_>,
    mut value: impl FnMut(&[(&[u8], i64)], Option<i64>) -> Option<T>,
) -> Result<Vec<Option<T>>> {
    let genotypes = arguments.array(0)?;
    let alleles = (arguments.count() > 1).then(|| arguments.integers(1)).transpose()?;
    let allele = |row: usize| {
        alleles.as_ref().map_or(Some(None), |alleles| alleles.is_valid(row).then(|| Some(alleles.value(row))))
    };
    if let Some(texts) = genotypes.as_string_opt::<i32>() {
        let rows = texts.iter().enumerate();
        return Ok(rows.map(|(row, text)| value(&[(text?.as_bytes(), 1)], allele(row)?)).collect());
    }
    let packed = counts_of(&genotypes)?;
    let mut found = Vec::new();
    let rows = packed.iter().enumerate().map(|(row, calls)| {
        found.clear();
        for (text, count) in Calls::of(calls?).genotypes().filter(|(_, count)| *count > 0) {
            found.push((text, i64::from(count)));
        }
        value(&found, allele(row)?)
    });
    Ok(rows.collect())
}

/// Returns the calls of genotypes by sample, a struct of the fields of FORMAT; `None` for any other type.
#[doc(hidden)]
pub fn calls_of(data_type: &DataType) -> Option<&FieldRef> {
    let DataType::Map(entries, _) = data_type else { return None };
    let DataType::Struct(entry) = entries.data_type() else { return None };
    entry.get(1).filter(|call| matches!(call.data_type(), DataType::Struct(_)))
}

/// Whether values of a type are genotypes by sample, whose field GT is text.
pub(crate) fn has_genotypes(data_type: &DataType) -> bool {
    let Some(DataType::Struct(fields)) = calls_of(data_type).map(|call| call.data_type()) else {
        return false;
    };
    fields.find("GT").is_some_and(|(_, field)| *field.data_type() == DataType::Utf8)
}

/// Whether a function counts the alleles of genotypes, its first argument.
pub fn counts_alleles(name: &str) -> bool {
    FUNCTIONS
        .iter()
        .chain(&*genotype_counts::FUNCTIONS)
        .chain(&*dosages::FUNCTIONS)
        .any(|function| function.name == name)
}

/// For a function that takes packed genotypes, returns whether it needs more than their counts.
pub(crate) fn reads_codes(name: &str) -> Option<bool> {
    let lists_samples = dosages::FUNCTIONS.iter().any(|function| function.name == name);
    counts_alleles(name).then_some(lists_samples || name == genotype_counts::CARRIERS)
}
