//! Divides the records of one position into rows, so that each allele is in one row.
//!
//! Records that share an allele belong together. If one row cannot hold them, because two are of one file or their
//! symbolic alleles have different ends, they are split: each allele gets a row, in which the others count as REF.

use std::cmp::Reverse;

use genomdb_genome::variant::{Allele, AlleleKind, RecordKind, is_placeholder};

use super::parts::Record;

/// The records that may be merged without a common allele; the rows of a position come in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Class {
    Substitution,
    Indel,
    /// Symbolic alleles and breakends, with their end. These are not merged.
    Other(i64),
    /// Records without an ALT, which join any row.
    Reference,
}

/// The indexes of the alleles and of the records of one row, both ascending.
#[derive(Default)]
pub(super) struct Row {
    pub(super) alleles: Vec<usize>,
    pub(super) records: Vec<usize>,
}

/// A distinct allele. A file that has it twice has two, so that no record is lost.
struct Distinct<'a> {
    allele: Allele<'a>,
    records: Vec<usize>,
    /// The first allele that records link it with.
    group: usize,
}

/// The alleles of the records at a position.
#[derive(Default)]
pub(super) struct Grouping<'a> {
    pub(super) records: &'a [Record],
    alleles: Vec<Distinct<'a>>,
    /// For each record, the index of each ALT; `None` for a placeholder.
    indexes: Vec<Vec<Option<usize>>>,
}

impl<'a> Grouping<'a> {
    /// Takes records in the order of their sources.
    pub(super) fn new(records: &'a [Record]) -> Self {
        let mut grouping = Self { records, ..Self::default() };
        for (index, record) in records.iter().enumerate() {
            let own = record
                .alleles()
                .map(|allele| (!is_placeholder(allele.text)).then(|| grouping.add(allele, index)));
            let own: Vec<_> = own.collect();
            if own.len() > 1 {
                let groups: Vec<_> =
                    own.iter().filter_map(|own| Some(grouping.alleles.get((*own)?)?.group)).collect();
                let linked = grouping.alleles.iter_mut().filter(|known| groups.contains(&known.group));
                linked.for_each(|known| known.group = groups.iter().copied().min().unwrap_or(known.group));
            }
            grouping.indexes.push(own);
        }
        grouping
    }

    fn source(&self, record: &usize) -> Option<usize> {
        self.records.get(*record).map(|record| record.head.source)
    }

    fn add(&mut self, allele: Allele<'a>, record: usize) -> usize {
        let is_free = |known: &Distinct<'_>| {
            known.records.last().and_then(|last| self.source(last)) != self.source(&record)
        };
        let index = self.alleles.iter().position(|known| known.allele.is_same(&allele) && is_free(known));
        let index = index.unwrap_or(self.alleles.len());
        match self.alleles.get_mut(index) {
            Some(known) => known.records.push(record),
            None => self.alleles.push(Distinct { allele, records: vec![record], group: index }),
        }
        index
    }

    /// Counts the alleles that are an earlier one again.
    pub(super) fn duplicates(&self) -> usize {
        let is_again = |(index, own): &(usize, &Distinct<'_>)| {
            self.alleles.iter().take(*index).any(|known| known.allele.is_same(&own.allele))
        };
        self.alleles.iter().enumerate().filter(|(_, own)| own.allele.is_change()).filter(is_again).count()
    }

    pub(super) fn alleles_of<'r>(&'r self, row: &'r Row) -> impl Iterator<Item = &'r Allele<'a>> + Clone {
        row.alleles.iter().filter_map(|index| Some(&self.alleles.get(*index)?.allele))
    }

    /// Returns the records of a row, each with the index of each of its ALTs.
    pub(super) fn records_of<'r>(
        &'r self,
        row: &'r Row,
    ) -> impl Iterator<Item = (&'a Record, &'r [Option<usize>])> + Clone {
        row.records
            .iter()
            .filter_map(|index| Some((self.records.get(*index)?, self.indexes.get(*index)?.as_slice())))
    }

    /// Returns the row of some alleles and of the records that have them.
    fn row(&self, alleles: Vec<usize>) -> Row {
        let mut records: Vec<_> = alleles
            .iter()
            .filter_map(|index| self.alleles.get(*index))
            .flat_map(|own| &own.records)
            .copied()
            .collect();
        records.sort();
        records.dedup();
        Row { alleles, records }
    }

    fn has_each_source_once(&self, row: &Row) -> bool {
        row.records.array_windows().all(|[first, second]| self.source(first) != self.source(second))
    }

    fn class(&self, row: &Row) -> Class {
        let classes = self.alleles_of(row).map(|allele| match allele.kind {
            AlleleKind::Symbolic | AlleleKind::Breakend => Class::Other(allele.end),
            AlleleKind::Snv | AlleleKind::Mnv | AlleleKind::Reference => Class::Substitution,
            _ => Class::Indel,
        });
        classes
            .clone()
            .filter(|class| matches!(class, Class::Other(_)))
            .max()
            .or(classes.min())
            .unwrap_or(Class::Reference)
    }

    /// Returns the rows. Unless these may be `multiallelic`, none has more ALTs than one of its records.
    pub(super) fn rows(&self, is_multiallelic: bool) -> Vec<Row> {
        let mut groups = vec![Vec::new(); self.alleles.len()];
        (0..).zip(&self.alleles).for_each(|(index, own)| {
            groups.get_mut(own.group).into_iter().for_each(|group| group.push(index))
        });
        let mut parts = Vec::new();
        for row in groups.into_iter().filter(|alleles| !alleles.is_empty()).map(|alleles| self.row(alleles)) {
            let mut ends =
                self.alleles_of(&row).filter(|own| own.kind == AlleleKind::Symbolic).map(|own| own.end);
            let has_one_end =
                row.records.len() == 1 || ends.next().is_none_or(|first| ends.all(|end| end == first));
            drop(ends);
            let has_all = |(_, own): (_, &[Option<usize>])| own.iter().flatten().count() == row.alleles.len();
            match has_one_end
                && (is_multiallelic || self.records_of(&row).any(has_all))
                && self.has_each_source_once(&row)
            {
                true => parts.push(row),
                false => parts.extend(row.alleles.iter().map(|allele| self.row(vec![*allele]))),
            }
        }
        parts.sort_by_key(|row| (self.class(row), Reverse(row.records.len())));
        let mut rows = Vec::<Row>::new();
        for part in parts {
            let class = self.class(&part);
            let mut alike = rows
                .iter_mut()
                .filter(|row| is_multiallelic && class <= Class::Indel && self.class(row) == class);
            let joined = alike.find_map(|row| {
                let mut both = self.row([&row.alleles[..], &part.alleles].concat());
                both.alleles.sort_unstable();
                self.has_each_source_once(&both).then(|| *row = both)
            });
            rows.extend(joined.is_none().then_some(part));
        }
        self.add_reference_calls(&mut rows);
        rows
    }

    /// Puts each record without an ALT into the first row that lacks its source.
    fn add_reference_calls(&self, rows: &mut Vec<Row>) {
        for (index, _) in
            self.records.iter().enumerate().filter(|(_, record)| record.head.kind == RecordKind::Site)
        {
            let joined = rows.iter_mut().find_map(|row| {
                let position = row.records.partition_point(|other| *other < index);
                let mut neighbours = row.records.iter().skip(position.saturating_sub(1)).take(2);
                neighbours
                    .all(|other| self.source(other) != self.source(&index))
                    .then(|| row.records.insert(position, index))
            });
            rows.extend(joined.is_none().then(|| Row { alleles: Vec::new(), records: vec![index] }));
        }
    }
}
