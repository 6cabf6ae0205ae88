//! The weights of a score: an index of them, and what has become of each.

use std::{collections::HashMap, ops::Range};

use arrow::{
    array::{Array as _, AsArray as _, Float64Array, Int64Array, RecordBatch, StringArray, UInt8Array},
    compute::{cast, concat_batches},
    datatypes::DataType,
};
use datafusion::{
    common::{Result, internal_datafusion_err},
    execution::memory_pool::MemoryReservation,
};
use genomdb_genome::alias_key;
use genomdb_planner::{Warning, WarningCode, Warnings, table_functions::WeightModel};
use xxhash_rust::xxh3::{Xxh3DefaultBuilder, xxh3_64};

use crate::interval_operator::analysis::columns;

/// The result for a weight. Of those in several records or files, the last in this order counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Outcome {
    Incomplete,
    Unsupported,
    NoRecord,
    OtherAlleles,
    UnknownReference,
    Used,
    OtherStrand,
    Ambiguous,
}

/// The finding and the remedy of each outcome that is reported.
const REPORTS: [(Outcome, &str, &str); 7] = [
    (
        Outcome::Incomplete,
        "skipped weights that lack their value, their effect allele, or their key",
        "the key is the position if the weights have that column, and otherwise the ID",
    ),
    (
        Outcome::Unsupported,
        "skipped weights of haplotypes, diplotypes or interactions",
        "add these terms to the score yourself",
    ),
    (Outcome::NoRecord, "skipped weights for which the table has no call", "both must be of one assembly"),
    (
        Outcome::OtherAlleles,
        "skipped weights whose records have other alleles",
        "both must be of one assembly, with left-aligned indels",
    ),
    (
        Outcome::UnknownReference,
        "skipped weights within reference blocks, which do not tell the reference allele",
        "give reference => 'name', or the path of a FASTA",
    ),
    (
        Outcome::OtherStrand,
        "complemented weights of the other strand",
        "the strand of A/T and C/G weights cannot be checked, and they are taken as written",
    ),
    (
        Outcome::Ambiguous,
        "used weights once that fit several variants",
        "an equal `id` decides, then other_allele as REF, then the first record",
    ),
];

/// One row of the weights.
pub(super) struct Weight<'a> {
    pub(super) start: Option<i64>,
    pub(super) id: Option<&'a str>,
    pub(super) effect: &'a str,
    pub(super) other: Option<&'a str>,
    /// The bases of the reference from the start on.
    pub(super) bases: Option<&'a str>,
    pub(super) value: f64,
    pub(super) model: u8,
}

struct Columns {
    /// The contig, the ID, the effect allele, the other allele, and the bases of the reference.
    strings: [StringArray; 5],
    starts: Int64Array,
    values: Float64Array,
    models: UInt8Array,
}

#[derive(Default)]
pub(super) struct Weights {
    columns: Option<Columns>,
    is_by_position: bool,
    /// The start, or the hash of the ID, and the row of each weight; sorted within each contig.
    keys: Vec<(i64, u32)>,
    /// The keys of each contig, by its alias key.
    contigs: HashMap<String, Range<usize>>,
    outcomes: Vec<Outcome>,
}

fn text(column: &StringArray, row: usize) -> Option<&str> {
    column.is_valid(row).then(|| column.value(row)).filter(|text| !text.is_empty())
}

fn hash(id: &str) -> i64 {
    xxh3_64(id.as_bytes()) as i64
}

/// Returns the number of smaller hashes. They are evenly spread, so that a few estimates come near it.
fn first_of_hash(keys: &[(i64, u32)], hash: i64) -> usize {
    let (mut near, mut found) = (0_usize, i64::MIN);
    for _ in 0..3 {
        near = near
            .saturating_add_signed(
                (((i128::from(hash) - i128::from(found)) * keys.len() as i128) >> 64) as isize,
            )
            .min(keys.len());
        found = keys.get(near).map_or(i64::MAX, |(key, _)| *key);
    }
    let is_smaller = |(key, _): &(i64, u32)| *key < hash;
    let within = keys.get(near.wrapping_sub(16)..near + 16).map(|keys| keys.partition_point(is_smaller));
    within
        .filter(|within| (1..32).contains(within))
        .map_or_else(|| keys.partition_point(is_smaller), |within| near - 16 + within)
}

impl Weights {
    pub(super) fn from_batches(
        batches: &[RecordBatch],
        is_by_position: bool,
        memory: &MemoryReservation,
    ) -> Result<Self> {
        let Some(first) = batches.first() else { return Ok(Self::default()) };
        let rows = concat_batches(first.schema_ref(), batches)?;
        memory.try_grow(rows.get_array_memory_size() + 32 * rows.num_rows())?;
        let ([_, chrom, starts, _, id, effect, other, bases, values, models], _) = columns(&rows)?;
        let strings = [&cast(chrom, &DataType::Utf8)?, id, effect, other, bases]
            .map(|column| column.as_string().clone());
        let (starts, values, models) =
            (starts.as_primitive().clone(), values.as_primitive().clone(), models.as_primitive().clone());
        let own = Columns { strings, starts, values, models };
        let mut by_contig = HashMap::<&str, Vec<(i64, u32)>, Xxh3DefaultBuilder>::default();
        let outcomes = own.starts.iter().zip(&own.values).enumerate().map(|(row, (start, value))| {
            let [contig, id, effect, ..] = own.strings.each_ref().map(|column| text(column, row));
            let key =
                if is_by_position { contig.map(alias_key).zip(start) } else { id.map(|id| ("", hash(id))) };
            match key.filter(|_| effect.is_some() && value.is_some_and(f64::is_finite)) {
                _ if own.models.value(row) == WeightModel::Unsupported as u8 => return Outcome::Unsupported,
                None => return Outcome::Incomplete,
                Some((contig, key)) => by_contig.entry(contig).or_default().push((key, row as u32)),
            }
            Outcome::NoRecord
        });
        let mut weights = Self { is_by_position, outcomes: outcomes.collect(), ..Self::default() };
        for (contig, mut keys) in by_contig {
            keys.sort_unstable();
            weights.contigs.insert(contig.to_owned(), weights.keys.len()..weights.keys.len() + keys.len());
            weights.keys.append(&mut keys);
        }
        Ok(Self { columns: Some(own), ..weights })
    }

    pub(super) const fn len(&self) -> usize {
        self.outcomes.len()
    }

    /// Returns the candidates for the records of a contig.
    pub(super) fn of_contig(&self, contig: Option<&str>) -> Range<usize> {
        let key = if self.is_by_position { contig.map(alias_key) } else { Some("") };
        key.and_then(|key| self.contigs.get(key)).cloned().unwrap_or_default()
    }

    /// Replaces `found` by the weights of a record, and removes the candidates that no later record can have.
    pub(super) fn find(
        &self,
        candidates: &mut Range<usize>,
        (start, end): (i64, i64),
        id: Option<&str>,
        found: &mut Vec<usize>,
    ) {
        let keys = self.keys.get(candidates.clone()).unwrap_or_default();
        let rows = |from: usize, last: i64| {
            keys.iter().skip(from).take_while(move |(key, _)| *key <= last).map(|(_, row)| *row as usize)
        };
        found.clear();
        if self.is_by_position {
            let near = keys.iter().take(4).position(|(key, _)| *key >= start);
            let before = near.unwrap_or_else(|| keys.partition_point(|(key, _)| *key < start));
            candidates.start += before;
            return found.extend(rows(before, end.saturating_sub(1)));
        }
        let parts = id.filter(|id| id.contains(';')).into_iter().flat_map(|id| id.split(';'));
        for (id, hash) in id.into_iter().chain(parts).map(|id| (id, hash(id))) {
            let is_equal =
                |row: &usize| self.columns.as_ref().is_some_and(|own| own.strings[1].value(*row) == id);
            found.extend(rows(first_of_hash(keys, hash), hash).filter(is_equal));
        }
    }

    pub(super) fn get(&self, row: usize) -> Option<Weight<'_>> {
        let Columns { strings, starts, values, models } = self.columns.as_ref()?;
        let ([_, id, effect, other, bases], start) =
            (strings.each_ref().map(|own| text(own, row)), starts.is_valid(row).then(|| starts.value(row)));
        Some(Weight {
            start,
            id,
            effect: effect?,
            other,
            bases,
            value: values.value(row),
            model: models.value(row),
        })
    }

    /// Returns the position or the ID of a weight, for messages.
    pub(super) fn name(&self, row: usize) -> String {
        let name =
            self.columns.as_ref().and_then(|Columns { strings: [contigs, ids, ..], starts, .. }| {
                let contig = text(contigs, row).filter(|_| starts.is_valid(row));
                contig
                    .map(|contig| format!("{contig}:{}", starts.value(row) + 1))
                    .or_else(|| text(ids, row).map(str::to_owned))
            });
        name.unwrap_or_else(|| format!("row {}", row + 1))
    }

    pub(super) fn note(&mut self, row: usize, outcome: Outcome) -> Result<()> {
        let known =
            self.outcomes.get_mut(row).ok_or_else(|| internal_datafusion_err!("there is no weight {row}"))?;
        *known = outcome.max(*known);
        Ok(())
    }

    pub(super) fn report(&self, warnings: &Warnings) -> Result<()> {
        for (outcome, finding, remedy) in REPORTS {
            let rows = || (0..).zip(&self.outcomes).filter(|(_, own)| **own == outcome);
            let first: Vec<_> = rows().take(3).map(|(row, _)| self.name(row)).collect();
            let code =
                if outcome < Outcome::Used { WarningCode::SkippedInput } else { WarningCode::AssumedInput };
            let warning =
                Warning::new(code, format!("`polygenic_score` {finding}")).with_count(rows().count() as u64);
            warnings.report(warning.with_hint(format!(
                "such as {}, of {} weights; {remedy}",
                first.join(", "),
                self.len()
            )))?;
        }
        Ok(())
    }
}
