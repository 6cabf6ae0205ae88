//! The samples of a variant by the class of their genotype.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{Array as _, ArrayRef, Int64Array, ListBuilder, StringBuilder, StructArray},
    datatypes::{DataType, Field, Fields},
};
use datafusion::common::Result;
use genomdb_genome::variant::{GenotypeClass, Roster, alleles};

use super::{Arguments, Function, Parameter, genotype::each_variant};
use crate::packed_genotypes::PackedArray;

pub(super) const CARRIERS: &str = "carriers";

pub(super) static FUNCTIONS: LazyLock<[Function; 2]> = LazyLock::new(|| {
    [
        Function {
            name: "genotype_counts",
            aliases: &[],
            forms: &[&[Parameter::Genotypes]],
            variadic: false,
            returns: DataType::Struct(fields()),
            purpose: "Counts the samples that are `hom_ref`, `het`, `hom_alt`, `haploid_ref`, `haploid_alt` and `missing`.",
            example: (
                "genotype_counts(MAP {'a': {GT: '0|1'}, 'b': {GT: '1'}})",
                "{hom_ref: 0, het: 1, hom_alt: 0, haploid_ref: 0, haploid_alt: 1, missing: 0}",
            ),
            evaluate: counts,
        },
        Function {
            name: CARRIERS,
            aliases: &[],
            forms: &[&[Parameter::Genotypes], &[Parameter::Genotypes, Parameter::Allele]],
            variadic: false,
            returns: DataType::new_list(DataType::Utf8, true),
            purpose: "Lists the samples that carry any ALT allele, or the allele with the given number.",
            example: ("carriers(MAP {'a': {GT: '0|1'}, 'b': {GT: '0|0'}})", "[a]"),
            evaluate: carriers,
        },
    ]
});

fn fields() -> Fields {
    GenotypeClass::NAMES.iter().map(|name| Field::new(*name, DataType::Int64, true)).collect()
}

fn counts(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let rows = each_variant(arguments, |calls, _| {
        let mut counts = [0; GenotypeClass::NAMES.len()];
        for &(text, count) in calls {
            counts.get_mut(GenotypeClass::of(text) as usize).into_iter().for_each(|total| *total += count);
        }
        Some(counts)
    })?;
    let nulls = Some(arrow::buffer::NullBuffer::from_iter(rows.iter().map(Option::is_some)))
        .filter(|nulls| nulls.null_count() > 0);
    let column = |class: usize| -> ArrayRef {
        let counts =
            rows.iter().map(|row| row.as_ref().and_then(|counts| counts.get(class)).copied().unwrap_or(0));
        Arc::new(Int64Array::new(counts.collect(), nulls.clone()))
    };
    Ok(Arc::new(StructArray::try_new(
        fields(),
        (0..GenotypeClass::NAMES.len()).map(column).collect(),
        nulls.clone(),
    )?))
}

fn carriers(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let packed = PackedArray::of(&arguments.array(0)?)?;
    let wanted = (arguments.count() > 1).then(|| arguments.integers(1)).transpose()?;
    let rosters: Vec<Vec<_>> =
        packed.rosters.iter().map(|names| Roster::names_of(names.unwrap_or_default()).collect()).collect();
    let (mut lists, mut found) = (ListBuilder::new(StringBuilder::new()), Vec::new());
    for row in 0..packed.calls.len() {
        let known = packed.get(row).filter(|_| wanted.as_ref().is_none_or(|wanted| wanted.is_valid(row)));
        let Some((names, calls)) = known.and_then(|(key, calls)| Some((rosters.get(key)?, calls))) else {
            lists.append_null();
            continue;
        };
        let is_wanted = |allele| wanted.as_ref().map_or(allele > 0, |wanted| wanted.value(row) == allele);
        let carries: Vec<bool> = calls.genotypes().map(|(text, _)| alleles(text).any(is_wanted)).collect();
        let carries = |code: usize| carries.get(code) == Some(&true);
        found.clear();
        if carries(0) {
            found.extend((0..calls.samples()).filter(|sample| carries(calls.code(*sample))));
        } else {
            calls.each(|sample, code| found.extend(carries(code).then_some(sample)));
            found.sort_unstable();
        }
        lists.append_value(found.iter().filter_map(|sample| *names.get(*sample)?).map(Some));
    }
    Ok(Arc::new(lists.finish()))
}
