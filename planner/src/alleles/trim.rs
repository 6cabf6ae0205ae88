//! Records without the ALTs that none of their calls has.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, ListArray},
    buffer::OffsetBuffer,
    compute::cast,
    datatypes::{DataType, Field},
};
use datafusion::common::{Result, exec_datafusion_err};
use genomdb_genome::variant::RecordKind;

use super::records::{NewRecord, OldRecord, OldRecords, record_type};
use crate::functions::internal::{Internal, value};

/// The fate of a record.
pub(super) enum Trimmed {
    Same,
    Changed(NewRecord),
    /// No variant is left of it.
    Gone,
}

impl Trimmed {
    /// Takes out the ALTs that `go`, by their numbers. One that stands for any other allele stays.
    pub(super) fn new(old: &OldRecord<'_>, goes: impl Fn(usize) -> bool) -> Self {
        let is_variant = |texts: &[String]| {
            RecordKind::of(texts.iter().skip(1).map(String::as_str), false) == RecordKind::Variant
        };
        let (mut left, mut numbers) = (Vec::new(), Vec::new());
        for (number, text) in old.allele_strings().into_iter().enumerate() {
            let stays = number == 0 || matches!(&*text, "<NON_REF>" | "<*>" | ".") || !goes(number);
            numbers.push(stays.then_some(left.len()));
            left.extend(stays.then_some(text));
        }
        match left.len() == numbers.len() {
            true => Self::Same,
            false if is_variant(&left) => {
                Self::Changed(old.rewritten((old.site.start, old.site.end), left, numbers))
            }
            false => Self::Gone,
        }
    }
}

/// Counts the alleles of each row, REF first, in the calls of the samples that `count`. `None` for a row without GT.
pub(super) fn allele_counts(
    genotypes: &ArrayRef,
    counts: impl Fn(&str) -> bool,
) -> Result<Vec<Option<Vec<u64>>>> {
    let maps =
        genotypes.as_map_opt().ok_or_else(|| exec_datafusion_err!("`genotypes` is no map of calls"))?;
    let texts = maps.values().as_struct_opt().and_then(|calls| calls.column_by_name("GT"));
    let Some(texts) = texts.map(|texts| cast(texts, &DataType::Utf8)).transpose()? else {
        return Ok(vec![None; genotypes.len()]);
    };
    let (names, texts) = (cast(maps.keys(), &DataType::Utf8)?, texts.as_string::<i32>());
    let (names, offsets) = (names.as_string::<i32>(), maps.value_offsets());
    let of_row = |(start, end): (&i32, &i32)| {
        let mut found = None;
        for (name, text) in
            (*start as usize..*end as usize).filter_map(|call| Some((names.value(call), value(texts, call)?)))
        {
            let found: &mut Vec<u64> = found.get_or_insert_default();
            for allele in text
                .split(['/', '|'])
                .filter_map(|allele| allele.parse::<u16>().ok())
                .filter(|_| counts(name))
            {
                found.resize(found.len().max(usize::from(allele) + 1), 0);
                found.get_mut(usize::from(allele)).into_iter().for_each(|count| *count += 1);
            }
        }
        found
    };
    Ok(offsets.iter().zip(offsets.iter().skip(1)).map(of_row).collect())
}

/// Returns the function of the columns of a record and its genotypes that lists it anew, or not at all.
pub(crate) fn by_calls() -> Internal {
    let function = Internal::new("trim_alleles", |batch| {
        let (old, mut new) = (OldRecords::from_batch(batch, 0)?, Vec::with_capacity(batch.rows));
        let counts = allele_counts(batch.column(4)?, |_| true)?;
        let offsets = OffsetBuffer::from_lengths(counts.iter().enumerate().map(|(row, counts)| {
            let is_absent =
                |allele| counts.as_ref().and_then(|own| own.get(allele)).is_none_or(|count| *count == 0);
            let record = match Trimmed::new(&old.get(row), is_absent) {
                Trimmed::Same => None,
                Trimmed::Changed(record) => Some(record),
                Trimmed::Gone => return 0,
            };
            new.push(record);
            1
        }));
        let element = Arc::new(Field::new_list_field(record_type(), true));
        Ok(Arc::new(ListArray::try_new(element, offsets, NewRecord::column(&new)?, None)?))
    });
    function.returning(DataType::new_list(record_type(), true))
}
