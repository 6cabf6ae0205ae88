//! Functions that count the alleles of a variant over all samples.

use std::sync::Arc;

use arrow::{
    array::{Array, AsArray, Float64Array, Int64Array, MapArray, StringArray},
    datatypes::{DataType, FieldRef, Int64Type},
};
use datafusion::common::{Result, exec_err};
use genomdb_genome::variant::alleles;

use super::{Arguments, Function, Parameter};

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
        purpose: "Counts how often an allele is called, in all samples (AC of VCF) or in one genotype: 1 is the first of `alt`, 0 is `ref`; without a number, all of `alt`.",
        example: ("allele_count(MAP {'a': {GT: '0|1'}, 'b': {GT: '1|2'}}, 1)", "2"),
        evaluate: |arguments| {
            let counts = counts(arguments)?.into_iter().map(|(wanted, _)| wanted);
            Ok(Arc::new(counts.collect::<Int64Array>()))
        },
    },
    Function {
        name: "allele_frequency",
        aliases: &[],
        forms: FORMS,
        variadic: false,
        returns: DataType::Float64,
        purpose: "Returns the frequency of an allele among all called alleles (AF of VCF), as \
                  `allele_count` counts them; NULL if none is called.",
        example: ("allele_frequency(MAP {'a': {GT: '0|1'}, 'b': {GT: '0|0'}})", "0.25"),
        evaluate: |arguments| {
            let share =
                |(wanted, all): (Option<i64>, i64)| Some(wanted? as f64 / all as f64).filter(|_| all > 0);
            Ok(Arc::new(counts(arguments)?.into_iter().map(share).collect::<Float64Array>()))
        },
    },
    Function {
        name: "allele_number",
        aliases: &[],
        forms: &[&[Parameter::Genotypes]],
        variadic: false,
        returns: DataType::Int64,
        purpose: "Counts the alleles that are called in all samples, `ref` included (AN of VCF).",
        example: ("allele_number(MAP {'a': {GT: '0|1'}, 'b': {GT: './1'}})", "3"),
        evaluate: |arguments| {
            let counts = counts(arguments)?.into_iter().map(|(wanted, all)| wanted.map(|_| all));
            Ok(Arc::new(counts.collect::<Int64Array>()))
        },
    },
];

/// Returns for each row the count of the allele that is asked for, NULL if that is NULL, and the count of all.
fn counts(arguments: &Arguments<'_>) -> Result<Vec<(Option<i64>, i64)>> {
    let genotypes = arguments.array(0)?;
    let wanted = if arguments.count() > 1 { Some(arguments.integers(1)?) } else { None };
    let is_wanted = |row: usize, allele: i64| match &wanted {
        Some(wanted) => wanted.is_valid(row).then(|| wanted.value(row) == allele),
        None => Some(allele > 0),
    };
    let mut counts: Vec<(Option<i64>, i64)> =
        (0..genotypes.len()).map(|row| (is_wanted(row, 0).map(|_| 0), 0)).collect();
    let take = |row: usize, allele, count| {
        if let Some((wanted, all)) = counts.get_mut(row) {
            *all += count;
            *wanted = wanted.zip(is_wanted(row, allele)).map(|(sum, is)| if is { sum + count } else { sum });
        }
    };
    match (genotypes.as_map_opt(), genotypes.as_string_opt()) {
        (Some(genotypes), _) => each(genotypes, take)?,
        (None, Some(texts)) => each_of_texts(texts, take),
        (None, None) => return exec_err!("genotypes must be a map or a string"),
    }
    for (row, (count, _)) in counts.iter_mut().enumerate() {
        *count = count.filter(|_| genotypes.is_valid(row));
    }
    Ok(counts)
}

/// Calls `take` with the row, the number and the count of each allele of single genotypes.
fn each_of_texts(texts: &StringArray, mut take: impl FnMut(usize, i64, i64)) {
    for (row, text) in texts.iter().enumerate() {
        alleles(text.unwrap_or_default().as_bytes()).for_each(|allele| take(row, allele, 1));
    }
}

/// Calls `take` with the row, the number and the count of alleles: of genotypes by sample, or of counts by number, as
/// a scan returns them that has counted.
fn each(genotypes: &MapArray, mut take: impl FnMut(usize, i64, i64)) -> Result<()> {
    let (keys, values) = (genotypes.keys(), genotypes.values());
    let texts: Option<&StringArray> = match values.as_struct_opt() {
        Some(fields) => fields.column_by_name("GT").and_then(|texts| texts.as_string_opt()),
        None => None,
    };
    let counted = keys.as_primitive_opt::<Int64Type>().zip(values.as_primitive_opt::<Int64Type>());
    for (row, bounds) in genotypes.offsets().windows(2).enumerate() {
        let &[start, end] = bounds else { continue };
        for place in start as usize..end as usize {
            match (texts, counted) {
                (Some(texts), _) if texts.is_valid(place) => {
                    alleles(texts.value(place).as_bytes()).for_each(|allele| take(row, allele, 1));
                }
                (Some(_), _) => {}
                (None, Some((numbers, counts))) => take(row, numbers.value(place), counts.value(place)),
                (None, None) => return exec_err!("the genotypes have no GT field of string type"),
            }
        }
    }
    Ok(())
}

/// Returns the calls of genotypes by sample, a struct of the fields of FORMAT; `None` for any other type.
pub(crate) fn calls_of(data_type: &DataType) -> Option<&FieldRef> {
    let DataType::Map(entries, _) = data_type else { return None };
    let DataType::Struct(entry) = entries.data_type() else { return None };
    entry.get(1).filter(|call| matches!(call.data_type(), DataType::Struct(_)))
}

/// Whether values of a type are genotypes by sample, whose field GT is text.
pub(super) fn has_genotypes(data_type: &DataType) -> bool {
    let Some(DataType::Struct(fields)) = calls_of(data_type).map(|call| call.data_type()) else {
        return false;
    };
    fields.find("GT").is_some_and(|(_, field)| *field.data_type() == DataType::Utf8)
}

/// Whether a function counts the alleles of genotypes, its first argument.
pub fn counts_alleles(name: &str) -> bool {
    FUNCTIONS.iter().any(|function| function.name == name)
}
