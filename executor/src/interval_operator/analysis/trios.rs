//! Compares the calls of children with those of their parents.

mod rules;

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{ArrayRef, AsArray as _, RecordBatch, StringArray},
    datatypes::SchemaRef,
};
use datafusion::common::Result;
use genomdb_genome::{
    Karyotype,
    variant::{Genotype, Inheritance, alleles, is_placeholder},
};
use genomdb_planner::{
    Warning, WarningCode, Warnings,
    genotypes::{PackedArray, gt_array},
    table_functions::{Trio, TrioTest},
};

use self::rules::{Undecided, findings, only_parent};
use super::{alternatives, columns, rosters::Rosters, with_computed};
use crate::interval_operator::{Finished, IntervalColumns, Sweep};

pub(crate) struct Trios {
    schema: SchemaRef,
    test: TrioTest,
    trios: Arc<[Trio]>,
    karyotype: Arc<Karyotype>,
    warnings: Warnings,
    rosters: Rosters,
    /// For each roster, the trios that it has whole, by their index, with the positions of their members.
    positions: Vec<Vec<(usize, [usize; 3])>>,
}

/// A row of the input, a trio, its genotypes, and the parent of an inherited allele.
type Finding<'a> = (u32, &'a Trio, [&'a [u8]; 3], Option<&'static str>);

/// The numbers of the calls of children that need a warning.
#[derive(Default)]
struct Counts {
    missing: u64,
    ploidy: u64,
    heterozygous: u64,
    outside_known_regions: u64,
    multiallelic: u64,
}

impl Trios {
    pub(crate) fn new(
        schema: SchemaRef,
        (test, trios): (TrioTest, Arc<[Trio]>),
        karyotype: Arc<Karyotype>,
        warnings: Warnings,
    ) -> Self {
        Self { schema, test, trios, karyotype, warnings, rosters: Rosters::default(), positions: Vec::new() }
    }

    fn find_trios(&mut self) {
        self.rosters.extend(&mut self.positions, |names| {
            let names: HashMap<&str, usize> =
                names.zip(0..).filter_map(|(name, position)| Some((name?, position))).collect();
            let of = |trio: &Trio| match trio.members.each_ref().map(|name| names.get(name.as_str())) {
                [Some(child), Some(father), Some(mother)] => Some([*child, *father, *mother]),
                _ => None,
            };
            self.trios.iter().enumerate().filter_map(|(index, trio)| Some((index, of(trio)?))).collect()
        });
    }

    fn tested(&mut self, batch: &RecordBatch) -> Result<RecordBatch> {
        let ([.., packed, lists], shown) = columns::<6>(batch)?;
        let (packed, coordinates) = (PackedArray::of(packed)?, IntervalColumns::from_batch(batch)?);
        let contigs: Vec<_> =
            coordinates.contigs().flat_map(|(name, rows)| std::iter::repeat_n(name, rows.len())).collect();
        let (rows, mut found, mut counts) = (self.rosters.rows(&packed), Vec::new(), Counts::default());
        self.find_trios();
        for (row, roster, calls) in rows {
            let called = |text| (Genotype::of(text).missing == 0).then(|| alleles(text).collect::<Vec<_>>());
            let genotypes: Vec<_> = calls.genotypes().map(|(text, _)| (text, called(text))).collect();
            let inheritance = self
                .karyotype
                .at(contigs.get(row).copied().flatten().unwrap_or_default(), coordinates.interval(row).0);
            let changes: Vec<_> =
                alternatives(lists.as_list(), row).map(|own| own != "*" && !is_placeholder(own)).collect();
            let is_change =
                |allele: &&i64| **allele > 0 && changes.get(**allele as usize - 1) != Some(&false);
            let before = found.len();
            for (index, positions) in self.positions.get(roster).into_iter().flatten() {
                let (Some(trio), [Some(child), Some(father), Some(mother)]) =
                    (self.trios.get(*index), positions.map(|position| genotypes.get(calls.code(position))))
                else {
                    continue;
                };
                let (texts, both) =
                    ([child.0, father.0, mother.0], [father.1.as_deref(), mother.1.as_deref()]);
                let Some(child) = &child.1 else {
                    counts.missing += u64::from(inheritance != Inheritance::Y || trio.is_male);
                    continue;
                };
                let only = only_parent(inheritance, child, (trio.is_male, self.karyotype.is_zw()));
                if inheritance == Inheritance::X && trio.is_male && child.len() > 1 {
                    let is_known = self.karyotype.knows_pseudoautosomal();
                    counts.heterozygous += u64::from(is_known && only.is_none());
                    counts.outside_known_regions += u64::from(!is_known && only.is_some());
                }
                match findings(
                    self.test,
                    child,
                    only.and_then(|only| both.get(only..=only)).unwrap_or(&both),
                    is_change,
                ) {
                    Ok(parents) => {
                        found.extend(parents.into_iter().map(|parent| (row as u32, trio, texts, parent)))
                    }
                    Err(Undecided::Missing) => counts.missing += 1,
                    Err(Undecided::Ploidy) => counts.ploidy += 1,
                }
            }
            let has_several = self.test == TrioTest::Inherited
                && changes.iter().filter(|is_change| **is_change).count() > 1;
            counts.multiallelic += u64::from(has_several && found.len() > before);
        }
        self.report(&counts)?;
        self.rows(shown, &found)
    }

    fn report(&self, counts: &Counts) -> Result<()> {
        use WarningCode::{AssumedInput, OtherAllele, SkippedInput, UnclearKaryotype};
        let function = match self.test {
            TrioTest::MendelError => "mendel_errors",
            TrioTest::DeNovo => "de_novo",
            TrioTest::Inherited => "compound_hets",
        };
        let report = |code, count, finding: &str, hint: &str| {
            self.warnings.report(
                Warning::new(code, format!("`{function}` {finding}")).with_hint(hint).with_count(count),
            )
        };
        let hint = "a call without GQ or DP fails any threshold but min_gq => 0, min_depth => 0";
        report(
            SkippedInput,
            counts.missing,
            "skipped calls of children for which one of the trio is missing, or fails min_gq or min_depth",
            hint,
        )?;
        report(
            SkippedInput,
            counts.ploidy,
            "skipped calls of children whose ploidy does not fit that of their parents",
            "each parent gives half of its chromosomes",
        )?;
        report(
            AssumedInput,
            counts.heterozygous,
            "compared heterozygous calls of a single X or Z with both parents",
            "check the sex in the pedigree, or mask these calls",
        )?;
        let hint =
            "declare the regions, as in karyotype => 'GRCh38' or 'XY PAR=1-5000000'; 'XY' and 'ZW' have none";
        report(
            UnclearKaryotype,
            counts.outside_known_regions,
            "knows no pseudoautosomal regions, and compared homozygous calls on X or Z with one parent",
            hint,
        )?;
        report(
            OtherAllele,
            counts.multiallelic,
            "took rows with several ALTs, whose annotation may be that of another allele",
            "annotate and filter split_multiallelic(table)",
        )
    }

    fn rows(&self, shown: &[ArrayRef], found: &[Finding<'_>]) -> Result<RecordBatch> {
        let names = |member: usize| -> ArrayRef {
            Arc::new(found.iter().map(|(_, trio, ..)| trio.members.get(member)).collect::<StringArray>())
        };
        let texts = |member: usize| -> ArrayRef {
            Arc::new(gt_array(found.iter().filter_map(|(_, _, texts, _)| texts.get(member).copied())))
        };
        let parents: ArrayRef = Arc::new(found.iter().map(|(.., parent)| *parent).collect::<StringArray>());
        let rows = found.iter().map(|(row, ..)| *row).collect();
        with_computed(
            &self.schema,
            (shown, rows),
            (0..3).map(names).chain((0..3).map(texts)).chain([parents]),
        )
    }
}

impl Sweep for Trios {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished> {
        Ok(Box::new(rows.map(|batch| self.tested(&batch)).into_iter()))
    }
}
