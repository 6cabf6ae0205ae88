//! The reads or pairs of each gene, in one partition.

mod exons;

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, BinaryArray, Int64Array, RecordBatch, StringArray, new_null_array},
    datatypes::{DataType, Int64Type, UInt16Type},
};
use datafusion::common::{HashMap, Result, ScalarValue, internal_err};
use genomdb_planner::table_functions::{Assignment, COORDINATE_COLUMNS, CountOptions, Mate, Status};
use xxhash_rust::xxh3::xxh3_128_with_seed;

pub(super) use self::exons::{Exons, GeneDetails};
use super::{
    depth_counter::aligned,
    flags::{MATE_UNMAPPED, PAIRED, READ_1, READ_2, REVERSE, SECONDARY, UNMAPPED},
    interval_columns::{IntervalColumns, value},
    tally::{Counted, Counters},
};

type Read = Mate<u32>;

pub(super) struct ReadCounts {
    options: CountOptions,
    /// `None` if the reads name their genes themselves.
    exons: Option<Arc<Exons>>,
    counts: Counts,
    /// The reads whose mates have not come yet, by their groups and the hashes of their pairs.
    waiting: HashMap<(u32, u128), Read>,
}

#[derive(Default)]
struct Counts {
    all: HashMap<(u32, Assignment<u32>), i64>,
    /// The last reads, which are alike and not yet among all.
    run: Option<((u32, Assignment<u32>), i64)>,
}

impl Counts {
    #[inline]
    fn add(&mut self, key: (u32, Assignment<u32>)) {
        match &mut self.run {
            Some((last, count)) if *last == key => *count += 1,
            _ => {
                self.end_run();
                self.run = Some((key, 1));
            }
        }
    }

    fn end_run(&mut self) {
        if let Some((key, count)) = self.run.take() {
            *self.all.entry(key).or_default() += count;
        }
    }
}

impl ReadCounts {
    pub(super) fn new(options: CountOptions, exons: Option<Arc<Exons>>) -> Self {
        Self { options, exons, counts: Counts::default(), waiting: HashMap::default() }
    }

    /// Returns the rows of the genes without reads, for those groups for which no other partition has.
    fn zeros(&self, keys: &[ArrayRef]) -> Result<impl Iterator<Item = Counted> + use<>> {
        let (exons, mut groups) = (self.exons.as_ref().filter(|_| self.options.zeros), Vec::new());
        for (exons, group) in exons
            .iter()
            .flat_map(|own| (0..keys.first().map_or(1, |key| key.len())).map(move |group| (own, group)))
        {
            let key =
                keys.iter().map(|key| ScalarValue::try_from_array(key, group)).collect::<Result<_>>()?;
            groups.extend(exons.zeroed.lock().insert(key).then_some(group as u32));
        }
        let genes = exons.filter(|_| !groups.is_empty()).into_iter().flat_map(|exons| &exons.genes);
        let columns = columns(genes.map(|gene| (Ok(gene.as_str()), 0)));
        Ok(groups
            .into_iter()
            .map(move |group| (vec![group; columns.first().map_or(0, |own| own.len())], columns.clone())))
    }
}

/// Returns the marks of a read.
fn marks(options: &CountOptions, flag: usize, mapq: i64, alignments: Option<i64>) -> u8 {
    let (is_mapped, has_mate) =
        (flag & UNMAPPED == 0, options.pairs && flag & (PAIRED | MATE_UNMAPPED) == PAIRED);
    let when = |holds: bool, mark: u8| u8::from(holds) * mark;
    when(!is_mapped && !has_mate, Read::UNMAPPED)
        | when(mapq < options.mapq_min, Read::LOW_QUALITY)
        | when(is_mapped && !options.multi_mapping && alignments > Some(1), Read::MULTI_MAPPING)
        | when(is_mapped && options.primary_only && flag & SECONDARY != 0, Read::SECONDARY)
        | when(has_mate, Read::WITH_MATE)
}

/// Returns a hash that only the mates of one alignment of a pair share.
fn pair_of(name: &str, flag: usize, starts: [Option<i64>; 2], hit: Option<i64>) -> u128 {
    let [own, other] = [(starts[0], UNMAPPED), (starts[1], MATE_UNMAPPED)]
        .map(|(start, unmapped)| start.filter(|_| flag & unmapped == 0).unwrap_or(-1) as u64);
    let (first, last) = if flag & READ_1 != 0 { (own, other) } else { (other, own) };
    let name = name.strip_suffix("/1").or_else(|| name.strip_suffix("/2")).unwrap_or(name);
    let seed = first ^ last.rotate_left(32) ^ (hit.unwrap_or(0) as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    xxh3_128_with_seed(name.as_bytes(), seed)
}

/// Returns the columns of assigned reads.
fn columns<'a>(rows: impl Iterator<Item = (Assignment<&'a str>, i64)> + Clone) -> Vec<ArrayRef> {
    let genes = rows.clone().map(|(gene, _)| gene.ok()).collect::<StringArray>();
    let statuses = rows.clone().map(|(gene, _)| Some(gene.err().unwrap_or(Status::Assigned).name()));
    let counts = Int64Array::from_iter_values(rows.map(|(_, count)| count));
    let [pairs, mates] = [DataType::Binary, DataType::Utf8].map(|own| new_null_array(&own, counts.len()));
    vec![Arc::new(genes), Arc::new(statuses.collect::<StringArray>()), Arc::new(counts), pairs, mates]
}

impl Counters for ReadCounts {
    fn add(&mut self, batch: &RecordBatch, groups: &[usize]) -> Result<()> {
        let Some([flags, mapqs, cigars, alignments, rest @ ..]) =
            batch.columns().get(COORDINATE_COLUMNS.len()..)
        else {
            return internal_err!("reads lack their columns");
        };
        let (flags, cigars) = (flags.as_primitive::<UInt16Type>(), cigars.as_string::<i32>());
        let [mapqs, alignments] = [mapqs, alignments].map(|own| own.as_primitive::<Int64Type>());
        let of_pairs = rest.first_chunk().filter(|_| self.options.pairs).map(|[names, hits, starts]| {
            (names.as_string::<i32>(), hits.as_primitive::<Int64Type>(), starts.as_primitive::<Int64Type>())
        });
        let (coordinates, mut read) = (IntervalColumns::from_batch(batch)?, Read::default());
        for (contig, rows) in coordinates.contigs() {
            let mut search = self.exons.as_ref().map(|exons| exons.lookup.on(contig));
            for (row, group) in rows.clone().zip(groups.get(rows).unwrap_or_default()) {
                let flag = usize::from(value(flags, row).unwrap_or(0));
                let interval = contig.map(|_| coordinates.interval(row));
                read.marks =
                    marks(&self.options, flag, value(mapqs, row).unwrap_or(0), value(alignments, row));
                read.genes.clear();
                match (&mut search, interval.filter(|_| flag & UNMAPPED == 0)) {
                    (None, _) => read.genes.push(0),
                    (Some(search), Some((start, end))) => {
                        let is_reverse = (flag & REVERSE != 0) != (flag & READ_2 != 0);
                        let wanted = self.options.is_same_strand.map(|is_same| is_same == is_reverse);
                        let mut block = |start, end| {
                            for (gene, strand) in search.find(start, end) {
                                if wanted.zip(*strand).is_none_or(|(wanted, own)| wanted == own)
                                    && !read.genes.contains(gene)
                                {
                                    read.genes.push(*gene);
                                }
                            }
                        };
                        match value(cigars, row) {
                            Some(cigar) => aligned(cigar, start, false, &mut block)?,
                            None => block(start, end),
                        }
                    }
                    (Some(_), None) => {}
                }
                let pair = of_pairs.filter(|_| flag & PAIRED != 0).and_then(|(names, hits, mate_starts)| {
                    let starts = [interval.map(|(start, _)| start), value(mate_starts, row)];
                    Some((*group as u32, pair_of(value(names, row)?, flag, starts, value(hits, row))))
                });
                match pair.map(|pair| self.waiting.remove(&pair).ok_or(pair)).transpose() {
                    Ok(mate) => self.counts.add((*group as u32, read.assign(mate.as_ref()))),
                    Err(pair) => drop(self.waiting.insert(pair, read.clone())),
                }
            }
        }
        Ok(())
    }

    fn bytes(&self) -> usize {
        32 * self.counts.all.capacity() + 96 * self.waiting.capacity()
    }

    fn finish(&mut self, keys: &[ArrayRef]) -> Result<Box<dyn Iterator<Item = Counted> + Send>> {
        self.counts.end_run();
        let (counts, waiting) = (std::mem::take(&mut self.counts.all), std::mem::take(&mut self.waiting));
        let name = |gene: u32| {
            self.exons
                .as_ref()
                .and_then(|exons| exons.genes.get_index(gene as usize))
                .map_or("", String::as_str)
        };
        let assigned = columns(counts.iter().map(|((_, gene), count)| (gene.map(name), *count)));
        let nothing = new_null_array(&DataType::Utf8, waiting.len());
        let open: Vec<ArrayRef> = vec![
            Arc::clone(&nothing),
            nothing,
            Arc::new(Int64Array::from_value(1, waiting.len())),
            Arc::new(BinaryArray::from_iter_values(waiting.keys().map(|(_, pair)| pair.to_le_bytes()))),
            Arc::new(StringArray::from_iter_values(
                waiting.values().map(|read| read.with_genes(name).to_string()),
            )),
        ];
        let rows = [
            (counts.keys().map(|(group, _)| *group).collect(), assigned),
            (waiting.keys().map(|(group, _)| *group).collect(), open),
        ];
        Ok(Box::new(rows.into_iter().chain(self.zeros(keys)?)))
    }
}
