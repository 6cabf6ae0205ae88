//! The variants that reach over later positions, where their carriers do not have the reference allele.

use std::collections::BTreeMap;

use genomdb_genome::variant::{AlleleKind, Genotype, RecordKind, alleles, is_placeholder};

use super::parts::{Record, Source};

/// The calls that such variants give one sample at a position.
#[derive(Clone, Copy, Default)]
pub(super) struct Overlap {
    pub(super) ploidy: u32,
    /// The chromosomes on which the base is deleted or replaced.
    pub(super) altered: u32,
    /// Whether a gVCF calls the others, and so says that they have no further allele.
    pub(super) is_complete: bool,
}

#[derive(Clone, Default)]
pub(super) struct Spans(Vec<Record>);

impl Spans {
    /// Goes on to a position, and takes the variants that start there.
    pub(super) fn advance(&mut self, start: i64, records: &[Record]) {
        self.0.retain(|record| record.head.end > start);
        self.0.extend(records.iter().filter(|record| record.head.kind == RecordKind::Variant).cloned());
    }

    /// Returns the overlaps of samples at a position, in the sources that are no `members` of its row.
    pub(super) fn at(
        &self,
        position: i64,
        (sources, members): (&[Source], &[bool]),
    ) -> BTreeMap<usize, Overlap> {
        let mut overlaps = BTreeMap::<usize, Overlap>::new();
        for record in self
            .0
            .iter()
            .filter(|own| own.head.end > position && members.get(own.head.source) == Some(&false))
        {
            // Other SNVs and indels of the same start count as REF, as after a split.
            let is_earlier = record.head.start < position;
            let altering = record
                .alleles()
                .zip(i64::from(record.exchanged.is_none())..)
                .filter(|(own, _)| (is_earlier || own.kind == AlleleKind::Mnv) && own.alters(position));
            let (altering, calls) = (Vec::from_iter(altering.map(|(_, number)| number)), record.calls());
            let is_gvcf = record.alternatives().any(is_placeholder);
            let Some(source) = sources.get(record.head.source).filter(|_| is_gvcf || !altering.is_empty())
            else {
                continue;
            };
            let of_codes = calls.genotypes().map(|(text, _)| {
                let (Genotype { ploidy, missing, .. }, altered) =
                    (Genotype::of(text), alleles(text).filter(|own| altering.contains(own)));
                Some(Overlap {
                    ploidy,
                    altered: altered.count() as u32,
                    is_complete: is_gvcf && missing == 0,
                })
                .filter(|own| own.altered > 0 || own.is_complete)
            });
            let of_codes: Vec<_> = of_codes.collect();
            for (column, sample) in source.samples.iter().enumerate() {
                if let (Some(sample), Some(Some(own))) = (sample, of_codes.get(calls.code(column))) {
                    let known = overlaps.entry(*sample as usize).or_default();
                    *known = Overlap { altered: known.altered + own.altered, ..*own };
                }
            }
        }
        overlaps
    }
}
