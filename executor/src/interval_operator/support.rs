//! The reads of each allele, from reads in genome order.

mod alleles;
mod haplotypes;

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, Int64Array, ListArray, RecordBatch},
    datatypes::{Int64Type, SchemaRef},
};
use datafusion::{
    common::{HashMap, Result},
    execution::memory_pool::MemoryReservation,
};
use genomdb_planner::{
    Warnings,
    functions::steps,
    table_functions::{COORDINATE_COLUMNS, VARIANT_REACH},
};
use xxhash_rust::xxh3::xxh3_64;

use self::{
    alleles::{Read, Seen, Variant, is_sequence},
    haplotypes::{Change, Flanks, Window},
};
use super::{
    interval_columns::{IntervalColumns, text, value},
    sweep::{Finished, Sweep},
    targets::Targets,
};

pub(super) struct Support {
    variants: Arc<Variants>,
    /// For each variant: other and skipped reads, and then the forward and reverse ones of each allele.
    counts: Vec<u32>,
    /// The reads whose mates may cover the same variant, by its row and the hash of their name.
    waiting: HashMap<(usize, u64), Observation>,
    /// The variants, by their rows, whose reads are counted once all have shown the flanks.
    open: HashMap<usize, Site>,
    contig: Option<String>,
    memory: MemoryReservation,
}

/// The reads so far at an indel or a complex variant.
struct Site {
    flanks: Flanks,
    reads: Vec<SiteRead>,
    /// The size of their windows.
    bytes: usize,
}

struct SiteRead {
    observation: Observation,
    window: Window,
    /// Whether its aligned bases overlap the variant. Otherwise, it counts only if its clipped bases have an allele.
    overlaps: bool,
    mate: Option<Mate>,
}

/// The pair of a read whose mate may cover the same variant.
#[derive(Clone, Copy)]
struct Mate {
    name_hash: u64,
    prefers_first: bool,
    may_come_later: bool,
}

struct Variants {
    targets: Targets,
    /// Each with the index of its first count.
    all: Vec<(Variant, usize)>,
    counts: usize,
    quality_min: i64,
    schema: SchemaRef,
}

#[derive(Clone, Copy)]
struct Observation {
    seen: Seen,
    /// The base at the start of the variant, unless that is deleted.
    base: Option<u8>,
    quality: i64,
    is_reverse: bool,
    start: i64,
}

impl Support {
    pub(super) fn new(
        schema: SchemaRef,
        quality_min: i64,
        rows: &[RecordBatch],
        (memory, warnings): (MemoryReservation, &Warnings),
    ) -> Result<Self> {
        let shared = memory.new_empty();
        shared.try_grow(rows.iter().map(|batch| 160 * batch.num_rows()).sum())?;
        let targets = Targets::new(rows, shared)?;
        let references = text(&targets.rows, COORDINATE_COLUMNS.len())?;
        let (mut all, mut counts) = (Vec::new(), 0);
        let lists = targets.rows.column(COORDINATE_COLUMNS.len() + 1).as_list::<i32>().iter();
        for ((reference, others), (start, _)) in references.iter().zip(lists).zip(&targets.intervals) {
            let others = others.iter().flat_map(|others| others.as_string::<i32>());
            let alleles = std::iter::once(reference)
                .chain(others)
                .map(|own| own.unwrap_or_default().to_ascii_uppercase());
            let variant = Variant::new(start + VARIANT_REACH, alleles.map(String::into_bytes).collect());
            let own = 2 + 2 * variant.alleles.len();
            all.push((variant, counts));
            counts += own;
        }
        warnings.skipped(
            "`allele_support` misses reads of indels that are not left-aligned",
            all.iter().filter(|(variant, _)| !variant.is_left_aligned()).count() as u64,
            Some("give it normalize(variants, reference => …)"),
        )?;
        Self::from_variants(Arc::new(Variants { targets, all, counts, quality_min, schema }), memory)
    }

    fn from_variants(variants: Arc<Variants>, memory: MemoryReservation) -> Result<Self> {
        memory.try_grow(variants.counts * size_of::<u32>())?;
        Ok(Self {
            counts: vec![0; variants.counts],
            variants,
            waiting: HashMap::default(),
            open: HashMap::default(),
            contig: None,
            memory,
        })
    }

    fn add(&mut self, batch: &RecordBatch) -> Result<()> {
        let (coordinates, own) =
            (IntervalColumns::from_batch(batch)?, |index| COORDINATE_COLUMNS.len() + index);
        let (cigars, seqs, quals, names) =
            (text(batch, own(0))?, text(batch, own(1))?, text(batch, own(2))?, text(batch, own(3))?);
        let mate_starts = batch.column(own(4)).as_primitive::<Int64Type>();
        let [reversed, counted] = [5, 6].map(|index| batch.column(own(index)).as_boolean());
        let (variants, mut alignment) = (Arc::clone(&self.variants), Vec::new());
        for (contig, rows) in coordinates.contigs().filter(|(contig, _)| contig.is_some()) {
            if self.contig.as_deref() != contig {
                self.settle(i64::MAX);
                self.contig = contig.map(str::to_owned);
            }
            let mut search = variants.targets.lookup.on(contig);
            for row in rows.clone() {
                let (start, end) = coordinates.interval(row);
                alignment.clear();
                for (index, (variant, _)) in
                    search.find(start, end).filter_map(|index| Some((*index, variants.all.get(*index)?)))
                {
                    let (overlaps, is_counted) =
                        (start < variant.end() && variant.start < end, value(counted, row) == Some(true));
                    let is_compared = is_counted && variant.change != Change::Plain;
                    if !overlaps && !is_compared {
                        continue;
                    }
                    if alignment.is_empty() {
                        steps(value(&cigars, row).unwrap_or("*"), start)
                            .try_for_each(|step| step.map(|step| alignment.push(step)))?;
                    }
                    let [seq, qual] =
                        [&seqs, &quals].map(|own| value(own, row).unwrap_or_default().as_bytes());
                    let read = Read { steps: &alignment, seq, qual };
                    let aligned = variant.seen_in(&read).filter(|_| overlaps);
                    let (overlaps, (seen, offset)) =
                        (aligned.is_some(), aligned.unwrap_or((Seen::Unclear, None)));
                    let at = |text: &[u8]| text.get(offset?).copied();
                    let observation = Observation {
                        seen: if is_counted { seen } else { Seen::Unclear },
                        base: at(seq),
                        quality: at(qual).map_or(255, |own| i64::from(own) - 33),
                        is_reverse: value(reversed, row) == Some(true),
                        start,
                    };
                    let mate = value(&names, row).zip(value(mate_starts, row)).map(|(name, mate)| Mate {
                        name_hash: xxh3_64(name.as_bytes()),
                        prefers_first: prefers_first(name),
                        may_come_later: start <= mate,
                    });
                    match is_compared.then(|| Window::new(variant, &read)).flatten() {
                        Some(window) => {
                            let site = self.open.entry(index).or_insert_with(|| Site {
                                flanks: Flanks::new(),
                                reads: Vec::new(),
                                bytes: 0,
                            });
                            site.flanks.add(variant, &read);
                            site.bytes += window.bytes() + 2 * size_of::<SiteRead>();
                            site.reads.push(SiteRead { observation, window, overlaps, mate });
                        }
                        None if overlaps => self.count(index, observation, mate),
                        None => {}
                    }
                }
            }
            self.settle(coordinates.interval(rows.end - 1).0);
        }
        let open: usize = self.open.values().map(|site| size_of::<Site>() + site.bytes).sum();
        self.memory.try_resize(variants.counts * size_of::<u32>() + open)
    }

    fn count(&mut self, variant: usize, observation: Observation, mate: Option<Mate>) {
        match mate.filter(|_| observation.seen != Seen::Unclear) {
            Some(mate) => self.add_mate(variant, observation, mate),
            None => self.variants.count(&mut self.counts, variant, observation),
        }
    }

    /// Counts a read of a pair. If both mates cover the variant, one of them counts, as in htslib.
    fn add_mate(&mut self, variant: usize, second: Observation, mate: Mate) {
        let key = (variant, mate.name_hash);
        let Some(first) = self.waiting.remove(&key) else {
            return match mate.may_come_later {
                true => drop(self.waiting.insert(key, second)),
                false => self.variants.count(&mut self.counts, variant, second),
            };
        };
        // Mates with one start are taken in the order of `samtools sort`, whatever that of their file.
        let is_swapped = (second.start, second.is_reverse) < (first.start, first.is_reverse);
        let (first, second) = if is_swapped { (second, first) } else { (first, second) };
        let is_tie = first.base == second.base
            || first.quality == second.quality
            || first.base.and(second.base).is_none();
        let takes_first = if is_tie { mate.prefers_first } else { first.quality > second.quality };
        let (kept, other) = if takes_first { (first, second) } else { (second, first) };
        let quality =
            if first.base == second.base { kept.quality + other.quality } else { kept.quality * 4 / 5 };
        self.variants.count(&mut self.counts, variant, Observation { quality, ..kept });
        self.variants.count(&mut self.counts, variant, Observation { seen: Seen::Unclear, ..other });
    }

    /// Counts the reads that wait at the variants which no read from a position on can reach.
    fn settle(&mut self, position: i64) {
        let variants = Arc::clone(&self.variants);
        let is_past = |index: usize| {
            variants.all.get(index).is_none_or(|(own, _)| own.end() + VARIANT_REACH <= position)
        };
        for (index, site) in Vec::from_iter(self.open.extract_if(|index, _| is_past(*index))) {
            let haplotypes =
                variants.all.get(index).map(|(own, _)| site.flanks.haplotypes(own)).unwrap_or_default();
            for SiteRead { observation, window, overlaps, mate } in site.reads {
                let seen = window.seen(&haplotypes, observation.seen);
                if overlaps || seen != Seen::Unclear {
                    self.count(index, Observation { seen, ..observation }, mate);
                }
            }
        }
        let Self { counts, waiting, .. } = self;
        for ((index, _), observation) in waiting.extract_if(|(index, _), _| is_past(*index)) {
            variants.count(counts, index, observation);
        }
    }
}

/// Chooses among two equal mates by a bit of the hash that htslib takes of their name, so that the strands agree with it.
fn prefers_first(name: &str) -> bool {
    let own = name.rsplit('\t').next().unwrap_or(name);
    let mut hash = own.bytes().fold(0_u32, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()));
    hash = hash.wrapping_add(!(hash << 15));
    hash ^= hash >> 10;
    hash = hash.wrapping_add(hash << 3);
    hash ^= hash >> 6;
    hash = hash.wrapping_add(!(hash << 11));
    (hash ^ hash >> 16) & 1 == 1
}

impl Variants {
    fn count(&self, counts: &mut [u32], variant: usize, observation: Observation) {
        let own = match observation.seen {
            Seen::Unclear => 1,
            _ if observation.quality < self.quality_min => 1,
            Seen::Other => 0,
            Seen::Allele(index) => 2 + 2 * index + usize::from(observation.is_reverse),
        };
        if let Some(count) = self.all.get(variant).and_then(|(_, first)| counts.get_mut(first + own)) {
            *count = count.saturating_add(1);
        }
    }

    fn rows(&self, counts: &[u32]) -> Result<RecordBatch> {
        let rows = || {
            self.all.iter().map(|(variant, first)| {
                (variant, counts.get(*first..first + 2 + 2 * variant.alleles.len()).unwrap_or_default())
            })
        };
        let sum = |counts: Option<&[u32]>| counts.into_iter().flatten().copied().map(i64::from).sum::<i64>();
        let lists = [0..2, 0..1, 1..2].map(|strands| {
            let lists = rows().map(|(variant, own)| {
                let (alleles, strands) = (variant.alleles.iter().zip(own.chunks(2).skip(1)), strands.clone());
                Some(alleles.map(move |(allele, own)| {
                    (is_sequence(allele) || allele == b"*").then(|| sum(own.get(strands.clone())))
                }))
            });
            Arc::new(ListArray::from_iter_primitive::<Int64Type, _, _>(lists)) as ArrayRef
        });
        let totals = [0..1, 1..2, 0..usize::MAX].map(|part| {
            Arc::new(Int64Array::from_iter_values(
                rows().map(|(_, own)| sum(own.get(part.start..part.end.min(own.len())))),
            )) as ArrayRef
        });
        let computed = [lists, totals].concat();
        let shown = self.targets.shown(self.schema.fields().len() - computed.len());
        Ok(RecordBatch::try_new(Arc::clone(&self.schema), [shown, &computed].concat())?)
    }
}

impl Sweep for Support {
    fn take(&mut self, rows: Option<RecordBatch>) -> Result<Finished> {
        if let Some(batch) = rows {
            return self.add(&batch).map(|()| Box::new(std::iter::empty()) as Finished);
        }
        self.settle(i64::MAX);
        Ok(Box::new(std::iter::once(self.variants.rows(&self.counts))))
    }

    fn for_other_key(&self, memory: MemoryReservation) -> Result<Option<Box<dyn Sweep>>> {
        Ok(Some(Box::new(Self::from_variants(Arc::clone(&self.variants), memory)?)))
    }
}
