//! `polygenic_score`: walks along the genome, and gives each weight the one record of a file that fits it best.

mod matching;
mod sums;
mod weights;

use std::{
    collections::{BTreeMap, HashMap, btree_map::Entry},
    sync::Arc,
};

use arrow::{
    array::{Array as _, AsArray as _, RecordBatch},
    datatypes::SchemaRef,
};
use datafusion::{
    common::{Result, exec_err},
    execution::memory_pool::MemoryReservation,
};
use genomdb_genome::variant::{Genotype, Site, has_bit, set_bit};
use genomdb_planner::{Warnings, table_functions::ScoreOptions};
use parking_lot::Mutex;

use self::{
    matching::{Fit, Record},
    sums::{Genotypes, Sums, Term},
    weights::{Outcome, Weights},
};
use super::{alternatives, columns, rosters::Rosters};
use crate::interval_operator::{IntervalColumns, Staged, Task};

pub(crate) struct Score {
    schema: SchemaRef,
    options: ScoreOptions,
    weights: Weights,
    memory: MemoryReservation,
    warnings: Warnings,
    rosters: Rosters,
    /// For each roster, the weights that it has used, as bits; none before it has a record at one.
    used: Vec<Vec<u64>>,
    /// The rosters of each sample, and for each roster the others that share a sample with it.
    rosters_of_samples: HashMap<String, Vec<usize>>,
    overlaps: Vec<Vec<usize>>,
    contig: Option<String>,
    /// The best record so far, by the last start at which a better one may come, the weight and the roster.
    best: BTreeMap<(i64, usize, usize), (Fit, Term)>,
    terms: Vec<Term>,
    /// For each thread, the sums of each roster.
    sums: Vec<Arc<Mutex<Vec<Sums>>>>,
}

impl Score {
    pub(crate) fn new(
        schema: SchemaRef,
        (options, weights): (ScoreOptions, &[RecordBatch]),
        threads: usize,
        (memory, warnings): (MemoryReservation, Warnings),
    ) -> Result<Arc<Mutex<Self>>> {
        let weights = Weights::from_batches(weights, options.is_by_position, &memory)?;
        let sums = std::iter::repeat_with(Arc::default).take(threads.max(1)).collect();
        let (rosters, used, rosters_of_samples, overlaps, contig, best, terms) = Default::default();
        Ok(Arc::new(Mutex::new(Self {
            schema,
            options,
            weights,
            memory,
            warnings,
            rosters,
            used,
            rosters_of_samples,
            overlaps,
            contig,
            best,
            terms,
            sums,
        })))
    }

    fn add_rosters(&mut self) {
        self.rosters.extend(&mut self.used, |_| Vec::new());
        for roster in (self.overlaps.len()..self.used.len()).filter(|_| self.used.len() > 1) {
            let mut others = std::collections::BTreeSet::new();
            for name in self.rosters.names(roster).flatten() {
                let known = self.rosters_of_samples.entry(name.to_owned()).or_default();
                others.extend(known.iter().copied().filter(|other| *other != roster));
                known.push(roster);
            }
            others
                .iter()
                .for_each(|other| self.overlaps.get_mut(*other).into_iter().for_each(|own| own.push(roster)));
            self.overlaps.push(others.into_iter().collect());
        }
    }

    fn add(&mut self, batch: &RecordBatch) -> Result<()> {
        let ([.., packed, ids, references, lists], maps) = columns::<8>(batch)?;
        let (genotypes, coordinates) =
            (Arc::new(Genotypes::new(packed, maps.first())?), IntervalColumns::from_batch(batch)?);
        let (numbers, [ids, references]) =
            (self.rosters.numbers(&genotypes.packed), [ids, references].map(|own| own.as_string::<i32>()));
        let (mut weights, mut alleles) = (Vec::new(), Vec::new());
        self.add_rosters();
        for (contig, rows) in coordinates.contigs() {
            if self.contig.as_deref() != contig {
                self.settle(i64::MAX)?;
                self.contig = contig.map(str::to_owned);
            }
            let mut candidates = self.weights.of_contig(contig);
            for row in rows {
                let ((start, end), id) =
                    (coordinates.interval(row), ids.is_valid(row).then(|| ids.value(row)));
                self.settle(start)?;
                self.weights.find(&mut candidates, (start, end), id, &mut weights);
                let found = genotypes.packed.get(row).filter(|_| !weights.is_empty());
                let Some((roster, calls)) = found.and_then(|(key, calls)| Some((*numbers.get(key)?, calls)))
                else {
                    continue;
                };
                let site = Site::new(start, end, references.value(row));
                alleles.clear();
                alleles.extend(site.alleles(alternatives(lists.as_list(), row)));
                let is_called =
                    calls.genotypes().any(|(text, count)| count > 0 && Genotype::of(text).missing == 0);
                let record =
                    Record { site, alleles: &alleles, id, is_called, is_complete: self.options.is_complete };
                weights
                    .iter()
                    .try_for_each(|weight| self.keep_best((*weight, roster), &record, (&genotypes, row)))?;
            }
        }
        Ok(())
    }

    /// Keeps a record for a weight, unless a better one has come.
    fn keep_best(
        &mut self,
        (index, roster): (usize, usize),
        record: &Record<'_>,
        (genotypes, row): (&Arc<Genotypes>, usize),
    ) -> Result<()> {
        let Some((used, weight)) = self.used.get_mut(roster).zip(self.weights.get(index)) else {
            return Ok(());
        };
        if used.is_empty() {
            self.memory.try_grow(self.weights.len() / 8)?;
            used.resize(self.weights.len().div_ceil(64), 0);
        }
        let (start, model) = (weight.start.unwrap_or(record.site.start), (weight.value, weight.model));
        let (fit, effect) = match record.fit(&weight, start) {
            Ok(_) if has_bit(used, index) => return self.weights.note(index, Outcome::Ambiguous),
            Ok(found) => found,
            Err(outcome) => return self.weights.note(index, outcome),
        };
        let term = Term { genotypes: Arc::clone(genotypes), row, roster, effect, weight: model };
        match self.best.entry((start, index, roster)) {
            Entry::Vacant(free) => _ = free.insert((fit, term)),
            Entry::Occupied(mut known) => {
                let known = known.get_mut();
                let is_ambiguous = fit.rivals(known.0);
                if fit.is_better_than(known.0) {
                    *known = (fit, term);
                }
                known.0.is_ambiguous |= is_ambiguous;
            }
        }
        Ok(())
    }

    /// Uses the weights for which no record can come from a start on.
    fn settle(&mut self, start: i64) -> Result<()> {
        while let Some(first) = self.best.first_entry().filter(|first| first.key().0 < start) {
            let ((_, index, roster), (fit, term)) = first.remove_entry();
            let mut others =
                self.overlaps.get(roster).into_iter().flatten().filter_map(|other| self.used.get(*other));
            if others.any(|used| has_bit(used, index)) {
                let weight = self.weights.name(index);
                return exec_err!(
                    "two files call one sample at the weight of {weight}; choose one of them by `source`"
                );
            }
            self.used.get_mut(roster).into_iter().for_each(|used| set_bit(used, index));
            self.weights.note(index, fit.outcome())?;
            self.terms.push(term);
        }
        Ok(())
    }

    /// Returns the sums of all threads.
    fn finish(&mut self) -> Result<Vec<Task>> {
        self.settle(i64::MAX)?;
        self.weights.report(&self.warnings)?;
        let mut totals = Vec::new();
        totals.resize_with(self.used.len(), Sums::default);
        Sums::add_all(&mut totals, &self.terms)?;
        for sums in &self.sums {
            totals.iter_mut().zip(&*sums.lock()).for_each(|(total, own)| total.merge(own));
        }
        let totals = totals.iter().zip(&self.used).enumerate().filter(|(_, (_, used))| !used.is_empty());
        let batches = totals.map(|(roster, (sums, _))| sums.rows(&self.schema, self.rosters.names(roster)));
        Ok(batches.map(|batch| Box::new(|| batch) as Task).collect())
    }
}

/// The variants of a batch are matched while the terms of the one before it are added.
impl Staged for Arc<Mutex<Score>> {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Vec<Task>> {
        let (shared, own) = (Self::clone(self), &mut *self.lock());
        let Some(batch) = rows else { return own.finish() };
        let empty = RecordBatch::new_empty(Arc::clone(&own.schema));
        let matching: Task = Box::new(move || shared.lock().add(&batch).map(|()| empty));
        let share = own.terms.len().div_ceil(own.sums.len());
        let tasks = own.sums.iter().map_while(|sums| {
            let terms = own.terms.split_off(own.terms.len().saturating_sub(share));
            let (sums, schema) = (Arc::clone(sums), Arc::clone(&own.schema));
            (!terms.is_empty()).then(|| -> Task {
                Box::new(move || {
                    Sums::add_all(&mut sums.lock(), &terms)?;
                    Ok(RecordBatch::new_empty(schema))
                })
            })
        });
        Ok(std::iter::once(matching).chain(tasks).collect())
    }
}
