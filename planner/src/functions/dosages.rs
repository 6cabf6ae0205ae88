//! The genotypes of a variant as a row of a matrix.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{Array as _, ArrayRef, DictionaryArray, Int8Array, Int32Array, ListArray, StringArray},
    buffer::{BooleanBuffer, NullBuffer, OffsetBuffer},
    datatypes::{DataType, Field},
};
use datafusion::common::{Result, exec_datafusion_err};
use genomdb_genome::{
    schema::alignment::dictionary,
    variant::{Calls, Genotype, Roster, alleles},
};

use super::{Arguments, Function, Parameter};
use crate::packed_genotypes::PackedArray;

/// The value that stands for a no-call until it becomes NULL.
const NO_CALL: i8 = -1;

pub(super) static FUNCTIONS: LazyLock<[Function; 2]> = LazyLock::new(|| {
    [
        Function {
            name: "dosages",
            aliases: &[],
            forms: &[&[Parameter::Genotypes], &[Parameter::Genotypes, Parameter::Allele]],
            variadic: false,
            returns: DataType::new_list(DataType::Int8, true),
            purpose: "Lists how many ALT alleles each sample has, or how many copies of the allele with the given number. A sample with a missing allele gets NULL.",
            example: ("dosages(MAP {'a': {GT: '0|1'}, 'b': {GT: '2/1'}, 'c': {GT: '0'}})", "[1, 2, 0]"),
            evaluate: dosages,
        },
        Function {
            name: "sample_names",
            aliases: &[],
            forms: &[&[Parameter::Genotypes]],
            variadic: false,
            returns: dictionary(),
            purpose: "Returns the sample names, separated by tabs, in the same order as `dosages`.",
            example: ("replace(sample_names(MAP {'a': {GT: '0|1'}, 'b': {GT: '1'}}), chr(9), ' ')", "a b"),
            evaluate: sample_names,
        },
    ]
});

fn dosages(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let packed = PackedArray::of(&arguments.array(0)?)?;
    let wanted = (arguments.count() > 1).then(|| arguments.integers(1)).transpose()?;
    let nulls = NullBuffer::union(packed.calls.nulls(), wanted.as_ref().and_then(|wanted| wanted.nulls()));
    let kept =
        |names| Roster::names_of(names).enumerate().filter_map(|(position, name)| name.map(|_| position));
    let rosters: Vec<Vec<usize>> =
        packed.rosters.iter().map(|names| kept(names.unwrap_or_default()).collect()).collect();
    let row = |row: usize| {
        let (key, calls) =
            packed.get(row).filter(|_| nulls.as_ref().is_none_or(|nulls| nulls.is_valid(row)))?;
        Some((rosters.get(key)?, calls))
    };
    let lengths = (0..packed.calls.len()).map(|index| row(index).map_or(0, |(kept, _)| kept.len()));
    let offsets = OffsetBuffer::<i32>::try_from_lengths(lengths).map_err(|_| {
        exec_datafusion_err!("too many dosages for one batch: SET datafusion.execution.batch_size = 256")
    })?;
    let mut values = Vec::with_capacity(offsets.last() as usize);
    let (mut by_code, mut whole, mut has_no_calls) = (Vec::new(), Vec::new(), false);
    for index in 0..packed.calls.len() {
        let Some((kept, calls)) = row(index) else { continue };
        let allele = wanted.as_ref().map(|wanted| wanted.value(index));
        by_code.clear();
        for (text, count) in calls.genotypes() {
            let dosage = dosage(text, allele)?;
            has_no_calls |= dosage == NO_CALL && count > 0;
            by_code.push(dosage);
        }
        if kept.len() == calls.samples() {
            append(calls, &by_code, &mut values);
        } else {
            whole.clear();
            append(calls, &by_code, &mut whole);
            has_no_calls |= kept.last().is_some_and(|last| *last >= whole.len());
            values.extend(kept.iter().map(|position| whole.get(*position).copied().unwrap_or(NO_CALL)));
        }
    }
    let called = has_no_calls
        .then(|| BooleanBuffer::collect_bool(values.len(), |call| values.get(call) != Some(&NO_CALL)));
    let values = Arc::new(Int8Array::new(values.into(), called.map(NullBuffer::new)));
    Ok(Arc::new(ListArray::try_new(
        Field::new_list_field(DataType::Int8, true).into(),
        offsets,
        values,
        nulls,
    )?))
}

fn dosage(text: &[u8], allele: Option<i64>) -> Result<i8> {
    let Genotype { ploidy, alternative, .. } = Genotype::of(text);
    if alleles(text).count() < ploidy.max(1) as usize {
        return Ok(NO_CALL);
    }
    let copies =
        allele.map_or(alternative as usize, |allele| alleles(text).filter(|own| *own == allele).count());
    i8::try_from(copies).map_err(|_| exec_datafusion_err!("a dosage of {copies} is above the limit of 127"))
}

/// Appends the dosage of each sample.
fn append(calls: Calls<'_>, by_code: &[i8], out: &mut Vec<i8>) {
    let (start, dosage) = (out.len(), |code: usize| by_code.get(code).copied().unwrap_or(NO_CALL));
    out.resize(start + calls.samples(), dosage(0));
    let row = out.get_mut(start..).unwrap_or_default();
    calls.each(|sample, code| row.get_mut(sample).into_iter().for_each(|value| *value = dosage(code)));
}

fn sample_names(arguments: &Arguments<'_>) -> Result<ArrayRef> {
    let packed = PackedArray::of(&arguments.array(0)?)?;
    let joined = |names| Roster::names_of(names).flatten().collect::<Vec<_>>().join("\t");
    let names =
        StringArray::from_iter_values(packed.rosters.iter().map(|names| joined(names.unwrap_or_default())));
    let keys = Int32Array::new(packed.keys.values().clone(), packed.calls.nulls().cloned());
    Ok(Arc::new(DictionaryArray::try_new(keys, Arc::new(names))?))
}
