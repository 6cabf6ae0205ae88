//! The sums of weighted dosages.

use std::sync::Arc;

use arrow::{
    array::{Array as _, ArrayRef, AsArray as _, Float64Array, Int64Array, ListArray, RecordBatch},
    buffer::OffsetBuffer,
    compute::cast,
    datatypes::{DataType, Float64Type, SchemaRef},
};
use datafusion::common::{Result, exec_err};
use genomdb_genome::{
    schema::variant::field_id,
    variant::{Calls, Genotype, Roster, Shape, ValueKind, alleles},
};
use genomdb_planner::{alleles::elements, genotypes::PackedArray, table_functions::WeightModel};

use super::matching::Effect;
use crate::interval_operator::analysis::sample_qc::sample_column;

/// The calls of a batch.
pub(super) struct Genotypes {
    pub(super) packed: PackedArray,
    /// The calls of each row, and DS of each call.
    dosages: Option<(OffsetBuffer<i32>, ListArray)>,
}

impl Genotypes {
    pub(super) fn new(packed: &ArrayRef, maps: Option<&ArrayRef>) -> Result<Self> {
        let dosages = maps.and_then(|maps| {
            // Files that declare DS differently give it several views, and the widest has the values of all.
            let calls = maps.as_map().values().as_struct();
            let views =
                calls.fields().iter().zip(calls.columns()).filter(|(own, _)| field_id(own.name()) == "DS");
            let (_, widest) = views.max_by_key(|(own, _)| {
                let Shape { kind, is_list } = Shape::of(own.data_type());
                (kind != ValueKind::Text, is_list, kind)
            })?;
            let lists = cast(widest, &DataType::new_list(DataType::Float64, true));
            Some(lists.map(|lists| (maps.as_map().offsets().clone(), lists.as_list().clone())))
        });
        Ok(Self { packed: PackedArray::of(packed)?, dosages: dosages.transpose()? })
    }
}

/// A weight with its record.
pub(super) struct Term {
    pub(super) genotypes: Arc<Genotypes>,
    pub(super) row: usize,
    pub(super) roster: usize,
    pub(super) effect: Effect,
    /// The value and the [`WeightModel`].
    pub(super) weight: (f64, u8),
}

impl Term {
    fn counts(&self, allele: i64) -> bool {
        match &self.effect {
            Effect::One(own) => *own == allele,
            Effect::Several(own) => own.contains(&allele),
        }
    }

    fn weighted(&self, dosage: f64, ploidy: u32) -> f64 {
        let (value, model) = self.weight;
        value
            * match model {
                _ if model == WeightModel::Dominant as u8 => dosage.min(1.0),
                _ if model == WeightModel::Recessive as u8 => (dosage + 1.0 - f64::from(ploidy)).max(0.0),
                _ => dosage,
            }
    }

    fn of_genotype(&self, text: &[u8]) -> Option<f64> {
        let Genotype { ploidy, missing, .. } = Genotype::of(text);
        (missing == 0).then(|| {
            self.weighted(alleles(text).filter(|allele| self.counts(*allele)).count() as f64, ploidy)
        })
    }

    /// Returns the value of a call by the dosages of its ALTs, if it has those that count.
    fn of_dosages(&self, dosages: impl Iterator<Item = Option<f64>>, ploidy: u32) -> Option<f64> {
        let has_reference = self.counts(0);
        let others = dosages.zip(1..).filter(|(_, allele)| self.counts(*allele) != has_reference);
        let sum = others.filter_map(|(dosage, _)| dosage).reduce(|sum, more| sum + more)?;
        Some(self.weighted(if has_reference { f64::from(ploidy) - sum } else { sum }, ploidy))
    }
}

/// The score and the number of no-calls of the samples of one roster.
#[derive(Default)]
pub(super) struct Sums {
    variants: i64,
    /// Those of a sample that always has code 0.
    usual: [f64; 2],
    /// The part of each sample beyond these.
    beyond: Vec<[f64; 2]>,
    of_codes: Vec<[f64; 2]>,
    /// The positions of the roster that have a sample, once dosages need them.
    positions: Vec<usize>,
}

#[inline]
fn add(sums: &mut [f64; 2], more: &[f64; 2]) {
    *sums = [sums[0] + more[0], sums[1] + more[1]];
}

/// Returns the part of a no-call, by the values of the others with their numbers of samples.
fn no_call(called: impl Iterator<Item = (f64, f64)>) -> [f64; 2] {
    let (sum, samples) =
        called.fold((0.0, 0.0), |(sum, samples), (value, count)| (sum + value * count, samples + count));
    [if samples > 0.0 { sum / samples } else { 0.0 }, 1.0]
}

impl Sums {
    /// Adds terms to the sums of their rosters.
    pub(super) fn add_all(sums: &mut Vec<Self>, terms: &[Term]) -> Result<()> {
        for term in terms {
            sums.resize_with(sums.len().max(term.roster + 1), Self::default);
            let Genotypes { packed, dosages } = &*term.genotypes;
            let Some((sums, (key, calls))) = sums.get_mut(term.roster).zip(packed.get(term.row)) else {
                continue;
            };
            sums.variants += 1;
            sums.beyond.resize(calls.samples(), [0.0; 2]);
            match dosages
                .as_ref()
                .and_then(|(offsets, lists)| Some((*offsets.get(term.row)? as usize, lists)))
            {
                Some(dosages) => sums.add_dosages(term, (calls, packed.rosters.value(key)), dosages)?,
                None => sums.add_genotypes(term, calls),
            }
        }
        Ok(())
    }

    fn add_genotypes(&mut self, term: &Term, calls: Calls<'_>) {
        let no_call = || {
            no_call(
                calls
                    .genotypes()
                    .filter_map(|(text, count)| Some((term.of_genotype(text)?, f64::from(count)))),
            )
        };
        self.of_codes.clear();
        self.of_codes.extend(
            calls
                .genotypes()
                .map(|(text, _)| term.of_genotype(text).map_or_else(no_call, |value| [value, 0.0])),
        );
        let Some(&usual) = self.of_codes.first() else { return };
        self.of_codes.iter_mut().for_each(|own| add(own, &usual.map(|part| -part)));
        add(&mut self.usual, &usual);
        let (beyond, of_codes) = (&mut self.beyond[..], &self.of_codes[..]);
        calls.each(|sample, code| {
            if let Some((sums, own)) = beyond.get_mut(sample).zip(of_codes.get(code)) {
                add(sums, own);
            }
        });
    }

    /// Adds DS of the calls from the `first` on, and GT of those without it.
    fn add_dosages(
        &mut self,
        term: &Term,
        (calls, roster): (Calls<'_>, &[u8]),
        (first, lists): (usize, &ListArray),
    ) -> Result<()> {
        if self.positions.is_empty() {
            self.positions.extend(
                Roster::names_of(roster).enumerate().filter_map(|(position, name)| name.map(|_| position)),
            );
        }
        // A lone `.` does not tell the ploidy.
        let ploidy = |text: &[u8]| if matches!(text, b"" | b".") { 2 } else { Genotype::of(text).ploidy };
        let genotypes: Vec<_> =
            calls.genotypes().map(|(text, _)| (term.of_genotype(text), ploidy(text))).collect();
        let numbers = lists.values().as_primitive::<Float64Type>();
        let mut invalid = None;
        let values = self.positions.iter().zip(first..).map(|(position, call)| {
            let (called, ploidy) = genotypes.get(calls.code(*position))?;
            let dosages =
                elements(lists, call).map(|index| numbers.is_valid(index).then(|| numbers.value(index)));
            // Dosages are rounded.
            invalid = invalid.or(dosages
                .clone()
                .flatten()
                .find(|own| !(0.0..f64::from(*ploidy) + 0.01).contains(own))
                .zip(Some(*ploidy)));
            term.of_dosages(dosages, *ploidy).or(*called)
        });
        let values: Vec<_> = values.collect();
        if let Some((dosage, ploidy)) = invalid {
            return exec_err!(
                "DS {dosage} does not fit a call of ploidy {ploidy}; dosages => false takes GT instead"
            );
        }
        let no_call = no_call(values.iter().flatten().map(|value| (*value, 1.0)));
        for (position, value) in self.positions.iter().zip(values) {
            self.beyond
                .get_mut(*position)
                .into_iter()
                .for_each(|sums| add(sums, &value.map_or(no_call, |value| [value, 0.0])));
        }
        Ok(())
    }

    pub(super) fn merge(&mut self, other: &Self) {
        self.variants += other.variants;
        add(&mut self.usual, &other.usual);
        self.beyond.resize(self.beyond.len().max(other.beyond.len()), [0.0; 2]);
        self.beyond.iter_mut().zip(&other.beyond).for_each(|(sums, more)| add(sums, more));
    }

    pub(super) fn rows<'a>(
        &self,
        schema: &SchemaRef,
        names: impl Iterator<Item = Option<&'a str>>,
    ) -> Result<RecordBatch> {
        let samples: Vec<_> = names.enumerate().filter_map(|(index, name)| Some((index, name?))).collect();
        let own = || samples.iter().map(|(index, _)| self.beyond.get(*index).copied().unwrap_or_default());
        let columns = vec![
            sample_column(&samples),
            Arc::new(Float64Array::from_iter_values(own().map(|own| self.usual[0] + own[0]))),
            Arc::new(Int64Array::from_value(self.variants, samples.len())),
            Arc::new(Int64Array::from_iter_values(own().map(|own| (self.usual[1] + own[1]) as i64))),
        ];
        Ok(RecordBatch::try_new(Arc::clone(schema), columns)?)
    }
}
