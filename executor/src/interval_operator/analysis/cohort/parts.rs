//! Divides the batches of a cohort's input into variants and reference blocks, and keeps of each only what is needed.

use std::{
    cmp::Ordering,
    collections::HashMap,
    ops::Range,
    sync::{
        Arc,
        atomic::{self, AtomicUsize},
    },
};

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, BooleanArray, LargeBinaryArray, ListArray, RecordBatch,
        StringArray, UInt32Array,
    },
    compute::{cast, take},
    datatypes::{DataType, Int32Type, Int64Type, UInt8Type},
};
use datafusion::{
    common::{Result, exec_err},
    execution::memory_pool::MemoryReservation,
};
use genomdb_genome::variant::{Allele, Calls, RecordKind, Site, spans_bases};
use genomdb_planner::{
    Warnings,
    alleles::{SharedSamples, elements},
    genotypes::PackedArray,
    table_functions::CohortOptions,
};

use super::{Cohort, input::SiteIntervals};
use crate::{
    interval_operator::{
        IntervalColumns,
        analysis::{alternatives, columns, rosters::Rosters},
    },
    scan::pieces::Pieces,
};

/// A file with its samples.
#[derive(Clone)]
pub(super) struct Source {
    pub(super) name: String,
    /// The sample of the cohort at each position of the source's genotypes.
    pub(super) samples: Vec<Option<u32>>,
}

impl Source {
    /// Returns the key that puts sources in the order of their samples.
    pub(super) fn order(&self) -> (u32, &str) {
        (self.samples.iter().flatten().next().copied().unwrap_or(u32::MAX), &self.name)
    }
}

/// Some variants, or some blocks, of one batch.
pub(super) struct Part {
    /// The number of the part among all.
    pub(super) number: usize,
    calls: LargeBinaryArray,
    references: StringArray,
    alternatives: ListArray,
    /// The length of each sample's reference block, if the table has such.
    lengths: Option<ListArray>,
    /// The columns that are merged. Blocks have only `genotypes` and `filter`.
    pub(super) columns: Vec<Option<ArrayRef>>,
    _memory: MemoryReservation,
}

/// The position of a record.
#[derive(Clone, Copy)]
pub(super) struct Head {
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) source: usize,
    pub(super) kind: RecordKind,
    /// Whether its site is returned; if not, it only reaches over others.
    pub(super) is_selected: bool,
    pub(super) is_provisional: bool,
    /// Whether each sample has a reference block of its own length (VCF 4.5 § 1.6.2).
    pub(super) has_lengths: bool,
}

/// A record, or neighbouring blocks with the same genotypes.
#[derive(Clone)]
pub(super) struct Record {
    pub(super) head: Head,
    pub(super) part: Arc<Part>,
    pub(super) row: usize,
    /// REF and ALT, if the provisional REF has become the ALT.
    pub(super) exchanged: Option<Arc<[String; 2]>>,
}

impl Record {
    pub(super) fn calls(&self) -> Calls<'_> {
        Calls::of(self.part.calls.value(self.row))
    }

    pub(super) fn reference(&self) -> &str {
        self.exchanged
            .as_deref()
            .map_or_else(|| self.part.references.value(self.row), |[reference, _]| reference)
    }

    pub(super) fn alleles(&self) -> impl Iterator<Item = Allele<'_>> {
        Site::new(self.head.start, self.head.end, self.reference()).alleles(self.alternatives())
    }

    pub(super) fn alternatives(&self) -> impl ExactSizeIterator<Item = &str> + Clone {
        let exchanged = self.exchanged.as_deref().map(|[_, alternative]| alternative.as_str());
        let texts = self.part.alternatives.values().as_string::<i32>();
        let text = |index| if texts.is_valid(index) { texts.value(index) } else { "." };
        // An exchanged record has one ALT, even if it was stored without any.
        let indexes = if exchanged.is_some() { 0..1 } else { elements(&self.part.alternatives, self.row) };
        indexes.map(move |index| exchanged.unwrap_or_else(|| text(index)))
    }

    /// Returns the values of the alleles, REF first, in the order of the numbers in the record's calls.
    pub(super) fn as_called<T>(&self, mut values: Vec<T>) -> Vec<T> {
        if self.exchanged.is_some() {
            values.reverse();
            values.truncate(1 + alternatives(&self.part.alternatives, self.row).len());
        }
        values
    }

    /// Iterates over the length of each sample's block.
    pub(super) fn lengths(&self) -> impl Iterator<Item = Option<i64>> {
        lengths(self.part.lengths.as_ref(), self.row)
    }
}

fn lengths(lists: Option<&ListArray>, row: usize) -> impl Iterator<Item = Option<i64>> {
    lists.into_iter().flat_map(move |lists| {
        let values = lists.values().as_primitive::<Int64Type>();
        elements(lists, row).map(|index| values.is_valid(index).then(|| values.value(index)))
    })
}

/// The records of a part that are still to come, ordered by the next one's start.
pub(super) struct Cursor {
    part: Arc<Part>,
    heads: Vec<Head>,
    next: usize,
    start: i64,
}

impl Cursor {
    pub(super) const fn start(&self) -> i64 {
        self.start
    }

    pub(super) const fn is_done(&self) -> bool {
        self.next >= self.heads.len()
    }

    pub(super) fn advance(&mut self) -> Option<Record> {
        let record = Record {
            head: *self.heads.get(self.next)?,
            part: Arc::clone(&self.part),
            row: self.next,
            exchanged: None,
        };
        self.next += 1;
        self.start = self.heads.get(self.next).map_or(self.start, |head| head.start);
        Some(record)
    }
}

impl Ord for Cursor {
    fn cmp(&self, other: &Self) -> Ordering {
        self.start.cmp(&other.start).then_with(|| self.part.number.cmp(&other.part.number))
    }
}

impl PartialOrd for Cursor {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Cursor {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for Cursor {}

/// Records of one contig, and the position before which no later ones start.
pub(super) struct Step {
    pub(super) contig: String,
    pub(super) cursors: Vec<Cursor>,
    pub(super) complete: i64,
}

/// Makes the parts of a cohort.
pub(super) struct Divider {
    samples: HashMap<String, u32>,
    options: Arc<CohortOptions>,
    /// The indexes of the merged columns that blocks need.
    of_blocks: Vec<usize>,
    shared_samples: SharedSamples,
    warnings: Warnings,
    /// Whether only the packed genotypes of blocks matter, so that equal neighbours are one.
    joins_blocks: bool,
    site_intervals: Option<SiteIntervals>,
    pieces: Option<Pieces>,
    rosters: Rosters,
    /// The index of each source by its name and roster.
    sources: HashMap<(String, usize), usize>,
    parts: usize,
    memory: MemoryReservation,
    /// The records so far, the bytes of their parts, and the ratio of these.
    totals: (usize, usize),
    row_bytes: Arc<AtomicUsize>,
}

/// The own columns of a batch.
struct Input<'a> {
    coordinates: IntervalColumns,
    packed: PackedArray,
    kinds: &'a [u8],
    sources: Vec<usize>,
    references: &'a StringArray,
    alternatives: &'a ListArray,
    provisional: &'a BooleanArray,
    lengths: Option<&'a ListArray>,
}

impl Input<'_> {
    /// Returns the head of a row, which is not selected.
    fn head(&self, row: usize, (kind, source): (u8, usize)) -> Head {
        let kind = [RecordKind::Site, RecordKind::Block].into_iter().find(|known| *known as u8 == kind);
        let (kind, (start, mut end)) = (kind.unwrap_or(RecordKind::Variant), self.coordinates.interval(row));
        let own_end = start + i64::from(self.references.value_length(row));
        // Before VCF 4.5, a field of that name does not extend its record.
        let has_lengths = (kind == RecordKind::Block || end > own_end)
            && lengths(self.lengths, row).flatten().max().is_some_and(|longest| longest <= end - start);
        if has_lengths
            && kind == RecordKind::Variant
            && !alternatives(self.alternatives, row).any(|own| spans_bases(own.as_bytes()))
        {
            end = own_end;
        }
        let is_provisional = self.provisional.is_valid(row) && self.provisional.value(row);
        Head { start, end, source, kind, is_selected: false, is_provisional, has_lengths }
    }
}

impl Divider {
    pub(super) fn new(
        cohort: &Cohort,
        site_intervals: Option<SiteIntervals>,
        (memory, row_bytes): (MemoryReservation, Arc<AtomicUsize>),
        warnings: Warnings,
    ) -> Self {
        let (samples, genotypes) = (
            cohort.options.samples.iter().cloned().zip(0..).collect(),
            cohort.schema.index_of("genotypes").ok(),
        );
        let (joins_blocks, pieces) =
            (genotypes.is_none() && !cohort.options.has_blocks, cohort.pieces.clone());
        let (rosters, sources, parts, totals, shared_samples) = Default::default();
        let filter = cohort.schema.index_of("filter").ok().filter(|_| cohort.options.has_blocks);
        Self {
            samples,
            options: Arc::clone(&cohort.options),
            of_blocks: genotypes.into_iter().chain(filter).collect(),
            shared_samples,
            warnings,
            joins_blocks,
            site_intervals,
            pieces,
            rosters,
            sources,
            parts,
            memory,
            totals,
            row_bytes,
        }
    }

    /// Divides a batch, whose block begins at `start` if it is one of a scan; adds the `sources` that are new.
    pub(super) fn steps(
        &mut self,
        batch: &RecordBatch,
        start: Option<i64>,
        sources: &mut Arc<Vec<Source>>,
    ) -> Result<Vec<Step>> {
        let ([.., packed, kinds, references, alternatives, names, provisional, lengths], merged) =
            columns::<11>(batch)?;
        let packed = PackedArray::of(packed)?;
        let input = Input {
            coordinates: IntervalColumns::from_batch(batch)?,
            sources: self.sources_of(&packed, names, sources)?,
            packed,
            kinds: kinds.as_primitive::<UInt8Type>().values(),
            references: references.as_string(),
            alternatives: alternatives.as_list(),
            provisional: provisional.as_boolean(),
            lengths: lengths.as_list_opt(),
        };
        let mut steps = Vec::new();
        for (contig, rows) in input.coordinates.contigs() {
            let Some(contig) = contig else {
                return exec_err!(
                    "`cohort` cannot merge a record without a position, or with POS 0; leave it out with WHERE pos > 0"
                );
            };
            let (complete, mut cursors) =
                (start.unwrap_or_else(|| input.coordinates.interval(rows.end - 1).0), Vec::new());
            self.check_samples((contig, input.sources.get(rows.clone()).unwrap_or_default()), sources)?;
            for (are_blocks, (heads, rows)) in [false, true].into_iter().zip(self.heads(&input, contig, rows))
            {
                let Some(&Head { start, .. }) = heads.first() else { continue };
                let part = self.part(&input, (merged, are_blocks), (rows, heads.capacity()))?;
                cursors.push(Cursor { part: Arc::new(part), heads, next: 0, start });
            }
            steps.push(Step { contig: contig.to_owned(), cursors, complete });
        }
        self.totals.0 += batch.num_rows();
        self.row_bytes.store(self.totals.1 / self.totals.0.max(1), atomic::Ordering::Relaxed);
        Ok(steps)
    }

    /// Warns if two of the files with records on a contig have a sample in common; `rows` has the source of each record.
    fn check_samples(&mut self, (contig, rows): (&str, &[usize]), sources: &[Source]) -> Result<()> {
        let describe = |index: usize| {
            let (name, samples) = sources.get(index).map_or(("", &[][..]), |own| (&*own.name, &*own.samples));
            (
                name,
                samples
                    .iter()
                    .flatten()
                    .filter_map(|own| Some(&**self.options.samples.get(*own as usize)?))
                    .collect(),
            )
        };
        let mut files = rows.chunk_by(|a, b| a == b).filter_map(<[usize]>::first);
        files
            .find_map(|file| self.shared_samples.add((contig, *file), describe))
            .map_or(Ok(()), |own| self.warnings.report(own))
    }

    /// Keeps some `rows` of a batch, for which room for so many `heads` is in use.
    fn part(
        &mut self,
        input: &Input<'_>,
        (merged, are_blocks): (&[ArrayRef], bool),
        (rows, heads): (Vec<u32>, usize),
    ) -> Result<Part> {
        let (rows, memory) = (UInt32Array::from(rows), self.memory.new_empty());
        let kept = |column: &dyn arrow::array::Array| {
            let kept = take(column, &rows, None)?;
            memory.try_grow(kept.get_array_memory_size()).map(|()| kept)
        };
        memory.try_grow(heads * size_of::<Head>())?;
        let columns = merged.iter().enumerate();
        let columns = columns.map(|(index, column)| {
            (!are_blocks || self.of_blocks.contains(&index)).then(|| kept(column)).transpose()
        });
        let columns = columns.collect::<Result<_>>()?;
        let (calls, references) =
            (kept(&input.packed.calls)?.as_binary().clone(), kept(input.references)?.as_string().clone());
        let alternatives = kept(input.alternatives)?.as_list().clone();
        let lengths = input.lengths.map(|own| kept(own)).transpose()?.map(|own| own.as_list().clone());
        self.parts += 1;
        self.totals.1 += memory.size();
        Ok(Part { number: self.parts, calls, references, alternatives, lengths, columns, _memory: memory })
    }

    /// Returns the wanted variants among some rows, and the blocks: their heads, and their rows.
    fn heads(&self, input: &Input<'_>, contig: &str, rows: Range<usize>) -> [(Vec<Head>, Vec<u32>); 2] {
        let site_intervals = self
            .site_intervals
            .as_ref()
            .map(|site_intervals| site_intervals.get(contig).map_or(&[][..], Vec::as_slice));
        let pieces = self.pieces.as_ref().map(|pieces| (pieces, pieces.contig(contig)));
        let is_selected = |start: i64| {
            let is_within = |intervals: &[(i64, i64)]| {
                intervals
                    .get(intervals.partition_point(|(_, end)| *end <= start))
                    .is_some_and(|(first, _)| *first <= start)
            };
            site_intervals.is_none_or(is_within)
                && pieces.is_none_or(|(pieces, contig)| pieces.is_own(pieces.of(contig, start)))
        };
        let (mut variants, mut blocks) = <((Vec<Head>, Vec<u32>), (Vec<Head>, Vec<u32>))>::default();
        let calls = |row: usize| input.packed.calls.value(row);
        for (row, (kind, source)) in
            input.kinds.iter().zip(&input.sources).enumerate().take(rows.end).skip(rows.start)
        {
            let head @ Head { start, end, kind, has_lengths, .. } = input.head(row, (*kind, *source));
            let (heads, rows) = if kind == RecordKind::Block { &mut blocks } else { &mut variants };
            match heads.last_mut().zip(rows.last()).filter(|_| kind == RecordKind::Block && self.joins_blocks)
            {
                Some((last, first))
                    if (last.end, last.source) == (start, *source)
                        && !(has_lengths || last.has_lengths)
                        && calls(*first as usize) == calls(row) =>
                {
                    last.end = end
                }
                _ if kind != RecordKind::Block && end - start <= 1 && !has_lengths && !is_selected(start) => {
                }
                _ => {
                    let is_selected = kind != RecordKind::Block && is_selected(start);
                    heads.push(Head { is_selected, ..head });
                    rows.push(row as u32);
                }
            }
        }
        [variants, blocks]
    }

    /// Returns the index of each row's source.
    fn sources_of(
        &mut self,
        packed: &PackedArray,
        names: &ArrayRef,
        sources: &mut Arc<Vec<Source>>,
    ) -> Result<Vec<usize>> {
        let (rosters, names) = (self.rosters.numbers(packed), names.as_dictionary::<Int32Type>());
        let (texts, mut last) = (cast(names.values(), &DataType::Utf8)?, None);
        let mut indexes = Vec::with_capacity(names.len());
        for (row, keys) in names.keys().iter().zip(packed.keys.values()).enumerate() {
            let keys = (keys.0, packed.calls.is_valid(row).then_some(*keys.1));
            if let Some((_, index)) = last.filter(|(known, _)| *known == keys) {
                indexes.push(index);
                continue;
            }
            let name = keys.0.map_or("", |key| texts.as_string::<i32>().value(key as usize)).to_owned();
            let roster = keys.1.and_then(|key| rosters.get(key as usize).copied()).unwrap_or(usize::MAX);
            let index = *self.sources.entry((name.clone(), roster)).or_insert(sources.len());
            if index == sources.len() {
                let sample = |sample: &str| match self.samples.get(sample) {
                    Some(index) => Ok(*index),
                    None => {
                        exec_err!("'{name}' has sample `{sample}`, which the table of `cohort` does not list")
                    }
                };
                let samples = self
                    .rosters
                    .names(roster)
                    .map(|name| name.map(sample).transpose())
                    .collect::<Result<_>>()?;
                Arc::make_mut(sources).push(Source { name, samples });
            }
            last = Some((keys, index));
            indexes.push(index);
        }
        Ok(indexes)
    }
}
