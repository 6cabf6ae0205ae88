//! The sums of `polygenic_score`, for one partition.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, Float64Array, Int64Array, RecordBatch},
    datatypes::{Float64Type, SchemaRef},
};
use datafusion::common::{Result, exec_err};
use genomdb_genome::variant::{Calls, Genotype, alleles};
use genomdb_planner::genotypes::PackedArray;

use super::{alternatives, columns, rosters::Rosters, sample_qc::sample_column};
use crate::interval_operator::{Finished, Sweep};

pub(super) struct Score {
    schema: SchemaRef,
    rosters: Rosters,
    sums: Vec<Sums>,
}

/// The score and the number of no-calls of the samples of one roster.
#[derive(Default)]
struct Sums {
    variants: i64,
    /// Those of a sample that always has code 0.
    usual: [f64; 2],
    /// The part of each sample beyond these.
    beyond: Vec<[f64; 2]>,
    of_codes: Vec<[f64; 2]>,
}

/// Returns the number of the effect allele in a record, if that has the other allele, too.
///
/// A record may have further bases at the end of both, for the sake of a longer allele.
fn effect_number<'a>(
    reference: &str,
    alternatives: impl Iterator<Item = &'a str>,
    (effect, other): (&str, Option<&str>),
) -> Option<i64> {
    let are = |own: [&str; 2], named: [&str; 2]| {
        let [first, second] = [0, 1].map(|index| {
            let (own, named) = (own.get(index)?, named.get(index)?);
            own.split_at_checked(named.len())
                .filter(|(bases, _)| bases.eq_ignore_ascii_case(named))
                .map(|(_, tail)| tail)
        });
        first.is_some() && first == second
    };
    let mut numbers = alternatives.zip(1..).filter_map(|(allele, number)| match other {
        Some(other) => are([reference, allele], [other, effect]).then_some(number).or(are(
            [reference, allele],
            [effect, other],
        )
        .then_some(0)),
        None => allele.eq_ignore_ascii_case(effect).then_some(number),
    });
    numbers.next().or((other.is_none() && reference.eq_ignore_ascii_case(effect)).then_some(0))
}

impl Sums {
    fn add(&mut self, calls: Calls<'_>, effect: i64, weight: f64) {
        let dosage = |text| {
            (Genotype::of(text).missing == 0)
                .then(|| alleles(text).filter(|allele| *allele == effect).count() as f64)
        };
        let called = calls.genotypes().filter_map(|(text, count)| Some((dosage(text)?, f64::from(count))));
        let (copies, samples) = called.fold((0.0, 0.0), |(copies, samples), (dosage, count)| {
            (copies + dosage * count, samples + count)
        });
        let no_call = [if samples > 0.0 { weight * copies / samples } else { 0.0 }, 1.0];
        self.of_codes.clear();
        self.of_codes.extend(
            calls.genotypes().map(|(text, _)| dosage(text).map_or(no_call, |dosage| [weight * dosage, 0.0])),
        );
        let Some(&usual) = self.of_codes.first() else { return };
        self.of_codes.iter_mut().for_each(|own| *own = [own[0] - usual[0], own[1] - usual[1]]);
        (self.variants, self.usual) =
            (self.variants + 1, [self.usual[0] + usual[0], self.usual[1] + usual[1]]);
        self.beyond.resize(calls.samples(), [0.0; 2]);
        calls.each(|sample, code| {
            if let Some((sums, own)) = self.beyond.get_mut(sample).zip(self.of_codes.get(code)) {
                *sums = [sums[0] + own[0], sums[1] + own[1]];
            }
        });
    }
}

impl Score {
    pub(super) fn new(schema: SchemaRef) -> Self {
        Self { schema, rosters: Rosters::default(), sums: Vec::new() }
    }

    fn add(&mut self, batch: &RecordBatch) -> Result<()> {
        let ([packed, references, lists, effects, others, weights], _) = columns(batch)?;
        let [references, effects, others] =
            [references, effects, others].map(|column| column.as_string::<i32>());
        let (packed, lists, weights) =
            (PackedArray::of(packed)?, lists.as_list(), weights.as_primitive::<Float64Type>());
        if weights.null_count() + effects.null_count() > 0 {
            return exec_err!("a row of the weights has no weight or no effect allele");
        }
        let rows = self.rosters.rows(&packed);
        self.rosters.extend(&mut self.sums, |_| Sums::default());
        for (row, roster, calls) in rows {
            let named = (effects.value(row), others.is_valid(row).then(|| others.value(row)));
            if let Some((sums, effect)) = self.sums.get_mut(roster).zip(effect_number(
                references.value(row),
                alternatives(lists, row),
                named,
            )) {
                sums.add(calls, effect, weights.value(row));
            }
        }
        Ok(())
    }

    fn finish(&self, roster: usize, sums: &Sums) -> Result<RecordBatch> {
        let samples: Vec<_> =
            self.rosters.names(roster).enumerate().filter_map(|(index, name)| Some((index, name?))).collect();
        let own = || samples.iter().map(|(index, _)| sums.beyond.get(*index).copied().unwrap_or_default());
        let values: [ArrayRef; 3] = [
            Arc::new(Float64Array::from_iter_values(own().map(|own| sums.usual[0] + own[0]))),
            Arc::new(Int64Array::from_value(sums.variants, samples.len())),
            Arc::new(Int64Array::from_iter_values(own().map(|own| (sums.usual[1] + own[1]) as i64))),
        ];
        Ok(RecordBatch::try_new(
            Arc::clone(&self.schema),
            std::iter::once(sample_column(&samples)).chain(values).collect(),
        )?)
    }
}

impl Sweep for Score {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished> {
        rows.iter().try_for_each(|batch| self.add(batch))?;
        let finished = self.sums.iter().enumerate().filter(|_| rows.is_none());
        Ok(Box::new(finished.map(|(roster, sums)| self.finish(roster, sums)).collect::<Vec<_>>().into_iter()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_effect_allele_is_found_among_padded_ones() {
        let number = |effect, other| effect_number("CAA", ["C", "CA", "TAA"].into_iter(), (effect, other));
        assert_eq!(
            [number("C", Some("CAA")), number("C", Some("CA")), number("t", Some("c"))],
            [1, 2, 3].map(Some)
        );
        assert_eq!([number("CA", Some("C")), number("CAA", None), number("CA", None)], [0, 0, 2].map(Some));
        assert_eq!([number("G", Some("C")), number("T", None)], [None, None]);
    }
}
