//! Divides the records of each position into those that become one, and finds the alleles of that record.

use std::ops::Range;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, ListArray, StringArray, UInt64Array},
    compute::cast,
    datatypes::DataType,
};
use datafusion::common::Result;
use genomdb_genome::{
    bases::agree,
    variant::{Allele, AlleleKind, Renumbering, Site, spans_bases},
};
use genomdb_planner::alleles::strings;

use crate::interval_operator::IntervalColumns;

/// The columns that decide which records are joined.
pub(super) struct Records<'a> {
    coordinates: &'a IntervalColumns,
    numbers: &'a UInt64Array,
    references: &'a StringArray,
    alternatives: &'a ListArray,
    sources: StringArray,
}

/// A row of the result.
#[derive(Clone, Copy)]
pub(super) enum Row {
    /// A row of the input.
    Alone(usize),
    /// The index of a group.
    Joined(usize),
}

/// Several records that become one.
pub(super) struct Group {
    /// The row of each, and the mapping of its alleles.
    pub(super) members: Vec<(usize, Renumbering)>,
    /// REF and the ALTs.
    pub(super) alleles: Vec<String>,
    pub(super) end: i64,
}

impl<'a> Records<'a> {
    pub(super) fn new(
        coordinates: &'a IntervalColumns,
        [numbers, references, alternatives, sources]: [&'a ArrayRef; 4],
    ) -> Result<Self> {
        let (numbers, references, alternatives) =
            (numbers.as_primitive(), references.as_string(), alternatives.as_list());
        Ok(Self {
            coordinates,
            numbers,
            references,
            alternatives,
            sources: cast(sources, &DataType::Utf8)?.as_string().clone(),
        })
    }

    fn site(&self, row: usize) -> Site<'a> {
        let (start, end) = self.coordinates.interval(row);
        Site::new(start, end, self.references.value(row))
    }

    fn alleles(&self, row: usize) -> impl Iterator<Item = Allele<'a>> + use<'a> {
        self.site(row).alleles(strings(self.alternatives, row))
    }

    /// Returns the end of a record, if that is beyond its REF and only the END of the whole record states it.
    fn fixed_end(&self, row: usize) -> Option<i64> {
        let Site { start, end, reference, .. } = self.site(row);
        let spanning = strings(self.alternatives, row).filter(|own| spans_bases(own.as_bytes()));
        let lengths = spanning
            .flat_map(|own| own.split('\t'))
            .filter_map(|own| own.strip_prefix("SVLEN=")?.parse().ok());
        let has_length = lengths.max() == Some(end - start - 1);
        (end - start > reference.len() as i64 && !has_length).then_some(end)
    }

    /// Returns the type by which `bcftools norm -m +` keeps records apart: SNV, MNV, indel, other or `*`.
    fn type_of(&self, row: usize) -> Option<u8> {
        let has_type = |allele: &Allele<'_>| allele.is_change() || allele.kind == AlleleKind::Overlapping;
        let types = self.alleles(row).filter(has_type).map(|allele| match allele.kind {
            AlleleKind::Overlapping => 4,
            AlleleKind::Snv => 0,
            AlleleKind::Mnv => 1,
            AlleleKind::Insertion | AlleleKind::Deletion => 2,
            _ => 3,
        });
        types.min()
    }

    fn can_join(&self, [one, other]: [usize; 2], is_mixed: bool) -> bool {
        let source = |row| self.sources.is_valid(row).then(|| self.sources.value(row));
        source(one) == source(other)
            && [one, other].iter().all(|row| self.references.is_valid(*row))
            && agree(self.references.value(one).as_bytes(), self.references.value(other).as_bytes())
            && self.fixed_end(one) == self.fixed_end(other)
            && (is_mixed
                || self.type_of(one).zip(self.type_of(other)).is_none_or(|(own, others)| own == others))
    }

    fn group(&self, rows: &[usize]) -> Group {
        let references = rows.iter().map(|row| self.references.value(*row));
        let reference = references.rev().max_by_key(|own| own.len()).unwrap_or_default();
        let (mut distinct, mut alleles) = (Vec::<Allele<'_>>::new(), vec![reference.to_owned()]);
        let numbers = Vec::from_iter(rows.iter().map(|row| {
            let has_reference = self.references.value(*row) == reference;
            let numbers = self.alleles(*row).map(|allele| {
                let index = distinct.iter().position(|known| known.is_same(&allele)).unwrap_or_else(|| {
                    alleles.push(if has_reference {
                        allele.text.to_owned()
                    } else {
                        allele.for_reference(reference)
                    });
                    distinct.push(allele);
                    distinct.len() - 1
                });
                Some(index + 1)
            });
            Vec::from_iter([Some(0)].into_iter().chain(numbers))
        }));
        let members = rows.iter().zip(numbers).map(|(row, numbers)| {
            let Site { start, reference, .. } = self.site(*row);
            let old =
                [reference].into_iter().chain(self.alleles(*row).map(|own| own.text)).map(str::to_owned);
            let renumbering =
                Renumbering::new(numbers, alleles.len()).with_alleles(old.collect(), alleles.clone());
            (*row, renumbering.with_position(start + 1))
        });
        let end = rows.iter().map(|row| self.site(*row).end).max().unwrap_or_default();
        Group { members: members.collect(), alleles, end }
    }
}

/// Returns the rows of the result, and their groups; `positions` are the rows of the input at each position.
pub(super) fn groups(
    records: &Records<'_>,
    positions: impl Iterator<Item = Range<usize>>,
    is_mixed: bool,
) -> (Vec<Row>, Vec<Group>) {
    let (mut result, mut groups) = (Vec::new(), Vec::new());
    for rows in positions {
        if rows.len() == 1 {
            result.push(Row::Alone(rows.start));
            continue;
        }
        let (mut rows, mut parts) = (Vec::from_iter(rows), Vec::<Vec<usize>>::new());
        rows.sort_by_key(|row| records.numbers.value(*row));
        for row in rows {
            match parts
                .iter_mut()
                .find(|part| part.iter().all(|other| records.can_join([*other, row], is_mixed)))
            {
                Some(part) => part.push(row),
                None => parts.push(vec![row]),
            }
        }
        for part in parts {
            result.push(if let [only] = part[..] { Row::Alone(only) } else { Row::Joined(groups.len()) });
            groups.extend((part.len() > 1).then(|| records.group(&part)));
        }
    }
    (result, groups)
}
