//! One record as several: for each ALT, or for each base that an MNV changes.

use std::sync::Arc;

use arrow::{
    array::ListArray,
    buffer::OffsetBuffer,
    datatypes::{DataType, Field},
};
use genomdb_genome::variant::{Allele, AlleleKind, Renumbering};

use super::records::{NewRecord, OldRecord, OldRecords, record_type};
use crate::functions::{internal::Internal, list::elements};

/// Makes a function that lists the `parts` of each record. One without parts stays.
fn lists_of(
    name: &'static str,
    parts: impl Fn(&OldRecords, usize) -> Vec<NewRecord> + Send + Sync + 'static,
) -> Internal {
    let function = Internal::new(name, move |batch| {
        let (old, mut new) = (OldRecords::from_batch(batch, 0)?, Vec::with_capacity(batch.rows));
        let offsets = OffsetBuffer::from_lengths((0..batch.rows).map(|row| {
            let before = new.len();
            new.extend(parts(&old, row).into_iter().map(Some));
            new.resize_with(new.len().max(before + 1), || None);
            new.len() - before
        }));
        let element = Arc::new(Field::new_list_field(record_type(), true));
        Ok(Arc::new(ListArray::try_new(element, offsets, NewRecord::column(&new)?, None)?))
    });
    function.returning(DataType::new_list(record_type(), true))
}

/// Returns the function that gives each ALT a record, which with `has_own_ends` ends where that ALT does.
pub(crate) fn by_allele(has_own_ends: bool) -> Internal {
    lists_of("split_alleles", move |records, row| {
        if elements(&records.alternatives, row).len() < 2 {
            return Vec::new();
        }
        let old = records.get(row);
        let parts = old.alleles.iter().zip(1..).map(|(allele, number)| {
            let end = if has_own_ends { allele.end } else { old.site.end };
            let numbers = Renumbering::split(number, old.alleles.len()).numbers().to_vec();
            old.rewritten((old.site.start, end), vec![old.site.reference.into(), allele.text.into()], numbers)
        });
        parts.collect()
    })
}

/// Returns the function that gives each substituted base a record, and the other ALTs one together.
pub(crate) fn by_base() -> Internal {
    lists_of("split_mnvs", |records, row| {
        let old = records.get(row);
        let (start, reference) = (old.site.start, old.site.reference);
        let is_substitution = |allele: &Allele<'_>| matches!(allele.kind, AlleleKind::Snv | AlleleKind::Mnv);
        if !records.has_position(row) || reference.len() < 2 || !old.alleles.iter().any(is_substitution) {
            return Vec::new();
        }
        let is_other = |allele: &Allele<'_>| allele.is_change() && !is_substitution(allele);
        let others = old.alleles.iter().any(is_other).then(|| {
            part(&old, (start, old.site.end), reference, |allele| {
                if is_substitution(allele) { reference } else { allele.text }
            })
        });
        let bases = (start..).zip(0..reference.len());
        let bases = bases.filter(|(position, _)| {
            old.alleles.iter().any(|own| is_substitution(own) && own.alters(*position))
        });
        let bases = bases.filter_map(|(position, offset)| {
            let base = reference.get(offset..=offset)?;
            Some(part(&old, (position, position + 1), base, |allele| match allele.alters(position) {
                _ if !allele.is_change() && allele.text != reference => allele.text,
                true => allele.text.get(offset..=offset).filter(|_| is_substitution(allele)).unwrap_or("*"),
                false => base,
            }))
        });
        others.into_iter().chain(bases).collect()
    })
}

/// Returns the record in which each ALT has become its `new` text; equal ones are one allele.
fn part<'a>(
    old: &OldRecord<'a>,
    interval: (i64, i64),
    reference: &str,
    new: impl Fn(&Allele<'a>) -> &'a str,
) -> NewRecord {
    let mut alleles = vec![reference.to_owned()];
    let numbers = old.alleles.iter().map(new).map(|text| {
        alleles.iter().position(|known| known.eq_ignore_ascii_case(text)).unwrap_or_else(|| {
            alleles.push(text.to_owned());
            alleles.len() - 1
        })
    });
    let numbers = [0].into_iter().chain(numbers).map(Some).collect();
    old.rewritten(interval, alleles, numbers)
}
