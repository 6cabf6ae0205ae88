//! Compares the calls of children with those of their parents.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{ArrayRef, RecordBatch, StringArray},
    datatypes::SchemaRef,
};
use datafusion::common::Result;
use genomdb_genome::variant::{Genotype, Inheritance, alleles};
use genomdb_planner::{
    genotypes::{PackedArray, gt_array},
    table_functions::{Trio, TrioTest},
};

use super::{beside, columns, rosters::Rosters};
use crate::interval_operator::{Finished, Places, Sweep};

pub(super) struct Trios {
    schema: SchemaRef,
    test: TrioTest,
    trios: Arc<[Trio]>,
    rosters: Rosters,
    /// For each roster, the trios that it has whole, by their index, with the positions of their members.
    positions: Vec<Vec<(usize, [usize; 3])>>,
}

/// The alleles of a call; `None` if one is missing.
type Alleles<'a> = Option<&'a [i64]>;

/// Returns a row for each finding, with the parent of an inherited allele.
fn findings(
    test: TrioTest,
    [child, father, mother]: [Alleles<'_>; 3],
    contig: Inheritance,
    is_male: bool,
) -> Vec<Option<&'static str>> {
    let Some(child @ [first, ..]) = child.filter(|alleles| alleles.len() <= 2) else { return Vec::new() };
    let last = child.last().unwrap_or(first);
    // A heterozygous male is in a pseudoautosomal region.
    let only_parent = match contig {
        Inheritance::X if child.len() == 1 || is_male && first == last => Some(mother),
        Inheritance::Mitochondrial => Some(mother),
        Inheritance::Y => Some(father),
        _ => None,
    };
    let may_give = |parent: Alleles<'_>, allele| parent.is_none_or(|alleles| alleles.contains(allele));
    let is_reference =
        |call: Alleles<'_>| call.is_some_and(|alleles| alleles.iter().all(|allele| *allele == 0));
    let is_found = match (test, only_parent) {
        (TrioTest::MendelError, Some(parent)) => !(may_give(parent, first) && may_give(parent, last)),
        (TrioTest::MendelError, None) if child.len() == 1 => {
            !(may_give(father, first) || may_give(mother, first))
        }
        (TrioTest::MendelError, None) => ![[first, last], [last, first]]
            .iter()
            .any(|[own, other]| may_give(father, own) && may_give(mother, other)),
        (TrioTest::DeNovo, parent) => {
            !is_reference(Some(child))
                && parent.map_or(is_reference(father) && is_reference(mother), is_reference)
        }
        (TrioTest::Inherited, parent) => {
            let own = child.iter().filter(|allele| **allele > 0 && first != last && parent.is_none());
            let parents =
                own.filter_map(|allele| match (father?.contains(allele), mother?.contains(allele)) {
                    (true, false) => Some(Some("father")),
                    (false, true) => Some(Some("mother")),
                    _ => None,
                });
            return parents.collect();
        }
    };
    vec![None; usize::from(is_found)]
}

impl Trios {
    pub(super) fn new(schema: SchemaRef, test: TrioTest, trios: Arc<[Trio]>) -> Self {
        Self { schema, test, trios, rosters: Rosters::default(), positions: Vec::new() }
    }

    fn tested(&mut self, batch: &RecordBatch) -> Result<RecordBatch> {
        let ([.., packed], shown) = columns::<5>(batch)?;
        let (packed, places) = (PackedArray::of(packed)?, Places::of(batch)?);
        let contigs = places.contigs().flat_map(|(name, rows)| {
            std::iter::repeat_n(Inheritance::of(name.unwrap_or_default()), rows.len())
        });
        let (contigs, rows): (Vec<_>, _) = (contigs.collect(), self.rosters.rows(&packed));
        self.rosters.extend(&mut self.positions, |names| {
            let names: HashMap<&str, usize> =
                names.zip(0..).filter_map(|(name, position)| Some((name?, position))).collect();
            let of = |trio: &Trio| match trio.members.each_ref().map(|name| names.get(name.as_str())) {
                [Some(child), Some(father), Some(mother)] => Some([*child, *father, *mother]),
                _ => None,
            };
            self.trios.iter().enumerate().filter_map(|(index, trio)| Some((index, of(trio)?))).collect()
        });
        let mut found = Vec::new();
        for (row, roster, calls) in rows {
            let called = |text| (Genotype::of(text).missing == 0).then(|| alleles(text).collect::<Vec<_>>());
            let genotypes: Vec<_> = calls.genotypes().map(|(text, _)| (text, called(text))).collect();
            let contig = contigs.get(row).copied().unwrap_or(Inheritance::Autosomal);
            for (index, positions) in self.positions.get(roster).into_iter().flatten() {
                let (Some(trio), [Some(child), Some(father), Some(mother)]) =
                    (self.trios.get(*index), positions.map(|position| genotypes.get(calls.code(position))))
                else {
                    continue;
                };
                let own = [child, father, mother];
                let parents =
                    findings(self.test, own.map(|(_, alleles)| alleles.as_deref()), contig, trio.is_male);
                found.extend(
                    parents.into_iter().map(|parent| (row as u32, trio, own.map(|(text, _)| *text), parent)),
                );
            }
        }
        let names = |member: usize| -> ArrayRef {
            Arc::new(found.iter().map(|(_, trio, ..)| trio.members.get(member)).collect::<StringArray>())
        };
        let texts = |member: usize| -> ArrayRef {
            Arc::new(gt_array(found.iter().filter_map(|(_, _, texts, _)| texts.get(member).copied())))
        };
        let parents: ArrayRef = Arc::new(found.iter().map(|(.., parent)| *parent).collect::<StringArray>());
        let rows = found.iter().map(|(row, ..)| *row).collect();
        beside(&self.schema, (shown, rows), (0..3).map(names).chain((0..3).map(texts)).chain([parents]))
    }
}

impl Sweep for Trios {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished> {
        Ok(Box::new(rows.map(|batch| self.tested(&batch)).into_iter()))
    }
}
