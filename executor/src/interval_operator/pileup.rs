//! The bases that reads have at each position. Slices of the reads are counted side by side, and then added up.

mod sums;

use std::{collections::BTreeMap, sync::Arc};

use arrow::{
    array::{Array, ArrayRef, AsArray, DictionaryArray, Int32Array, Int64Array, RecordBatch, StringArray},
    datatypes::SchemaRef,
};
use datafusion::{
    common::{Result, internal_datafusion_err},
    execution::SendableRecordBatchStream,
    physical_plan::metrics::BaselineMetrics,
};
use futures::{Stream, StreamExt as _, TryStreamExt as _};
use genomdb_planner::{
    functions::steps,
    table_functions::{COORDINATE_COLUMNS, PILEUP_COLUMNS, SortedIntervals},
};

use self::sums::{Counted, Sums};
use super::{
    interval_columns::{IntervalColumns, text},
    sweep::{Finished, run_blocking},
};

/// Positions that are counted together: an intron may be long, and has no bases.
const PAGE: i64 = 256;
/// The bases of the reads of a slice, each of which may give a row of 100 bytes.
const SLICE_BASES: usize = 1 << 19;
/// The most slices that are counted at once.
const AT_ONCE_MAX: usize = 8;

/// The counts of one position: A, C, G, T and other bases of the forward strand, those of the reverse strand, and the rest.
type Counts = [u32; 16];

const REVERSE: usize = 5;
const DELETIONS: usize = 10;
const INSERTIONS: usize = 11;

/// The index of each base's count.
#[expect(clippy::indexing_slicing, reason = "the compiler runs it")]
const BASE_INDEXES: [u8; 256] = {
    let (mut coordinates, mut letter) = ([4; 256], 0);
    while letter < 256 {
        coordinates[letter] = match (letter as u8).to_ascii_uppercase() {
            b'A' => 0,
            b'C' => 1,
            b'G' => 2,
            b'T' | b'U' => 3,
            _ => 4,
        };
        letter += 1;
    }
    coordinates
};

pub(crate) struct Pileup {
    pub(super) schema: SchemaRef,
    pub(super) quality_min: i64,
    pub(super) within: Option<SortedIntervals>,
}

/// A read as it is counted.
struct Read<'a> {
    start: i64,
    cigar: &'a str,
    seq: &'a [u8],
    /// The qualities as SAM writes them; none if they are not known, or do not matter.
    qual: &'a [u8],
    reverse: bool,
}

impl Pileup {
    /// Returns the finished positions of reads in genome order.
    pub(super) fn batches(
        self,
        reads: SendableRecordBatchStream,
        at_once: usize,
        metrics: BaselineMetrics,
    ) -> impl Stream<Item = Result<Finished>> + Send {
        let (pileup, mut sums) = (Arc::new(self), Sums::default());
        let slices = reads.map_ok(|batch| futures::stream::iter(slices(&batch)).map(Ok)).try_flatten();
        let counted = slices.map(move |slice: Result<RecordBatch>| {
            let pileup = Arc::clone(&pileup);
            run_blocking(metrics.clone(), move || pileup.count(&slice?))
        });
        let all = counted.buffered(at_once.min(AT_ONCE_MAX)).map_ok(Some);
        all.chain(futures::stream::once(async { Ok(None) })).map(move |counted| {
            let finished = match counted? {
                Some(counted) => {
                    counted.into_iter().map(|counted| sums.add(counted)).collect::<Result<Vec<_>>>()?
                }
                None => vec![sums.finish()],
            };
            Ok(Box::new(finished.into_iter().flatten().map(Ok)) as Finished)
        })
    }

    fn count(&self, batch: &RecordBatch) -> Result<Vec<Counted>> {
        let (coordinates, first) = (IntervalColumns::from_batch(batch)?, COORDINATE_COLUMNS.len());
        let (cigars, seqs, quals) = (text(batch, first)?, text(batch, first + 1)?, text(batch, first + 2)?);
        let reverse = batch.column(first + 3).as_boolean_opt();
        let reverse = reverse.ok_or_else(|| internal_datafusion_err!("a pileup has no strands"))?;
        let mut counted = Vec::new();
        for (contig, range) in coordinates.contigs() {
            let Some(contig) = contig else { continue };
            let requested = self.within.as_ref().map_or(i64::MIN..i64::MAX, |intervals| {
                intervals
                    .iter()
                    .find(|interval| interval.0 == contig)
                    .map_or(0..0, |interval| interval.1..interval.2)
            });
            let (mut pages, from) =
                (Pages { requested, ..Pages::default() }, coordinates.interval(range.start).0);
            for row in range.filter(|row| cigars.is_valid(*row) && seqs.is_valid(*row)) {
                let (start, _) = coordinates.interval(row);
                let qual = if quals.is_valid(row) { quals.value(row).as_bytes() } else { &[] };
                let (cigar, seq) = (cigars.value(row), seqs.value(row).as_bytes());
                pages.finish(start);
                pages
                    .add(&Read { start, cigar, seq, qual, reverse: reverse.value(row) }, self.quality_min)?;
            }
            pages.finish(i64::MAX);
            let rows = positions(&self.schema, contig, pages.starts, pages.columns)?;
            counted.push(Counted { contig: contig.to_owned(), from, rows });
        }
        Ok(counted)
    }
}

/// Cuts reads into slices of about [`SLICE_BASES`].
fn slices(batch: &RecordBatch) -> Vec<RecordBatch> {
    let seqs = batch.columns().get(COORDINATE_COLUMNS.len() + 1).and_then(|seqs| seqs.as_string_opt::<i32>());
    let bases = seqs.map_or(0, |seqs| (seqs.offsets().last() - seqs.offsets().first()) as usize);
    let rows = batch.num_rows().div_ceil(bases.div_ceil(SLICE_BASES).max(1)).max(1);
    (0..batch.num_rows())
        .step_by(rows)
        .map(|from| batch.slice(from, rows.min(batch.num_rows() - from)))
        .collect()
}

/// Returns positions of one contig as rows, given the values of [`PILEUP_COLUMNS`].
fn positions(
    schema: &SchemaRef,
    contig: &str,
    starts: Vec<i64>,
    counts: [Vec<i64>; PILEUP_COLUMNS.len()],
) -> Result<RecordBatch> {
    let (keys, names) = (Int32Array::from_value(0, starts.len()), Arc::new(StringArray::from(vec![contig])));
    let ends = starts.iter().map(|start| start + 1).collect();
    let numbers =
        [starts, ends].into_iter().chain(counts).map(|column| Arc::new(Int64Array::from(column)) as _);
    let contigs: ArrayRef = Arc::new(DictionaryArray::try_new(keys, names)?);
    Ok(RecordBatch::try_new(Arc::clone(schema), std::iter::once(contigs).chain(numbers).collect())?)
}

/// The counts of one slice on one contig.
#[derive(Default)]
struct Pages {
    /// The positions that are returned.
    requested: std::ops::Range<i64>,
    /// The pages that later reads may reach, by their numbers.
    open: BTreeMap<i64, Vec<Counts>>,
    /// The finished positions.
    starts: Vec<i64>,
    columns: [Vec<i64>; PILEUP_COLUMNS.len()],
}

impl Pages {
    /// Calls `add` with the counts of so many positions, page by page, and with the number of positions before them.
    fn each_page(&mut self, start: i64, count: usize, mut add: impl FnMut(&mut [Counts], usize)) {
        let mut done = 0;
        while done < count {
            let position = start + done as i64;
            let page = self.open.entry(position.div_euclid(PAGE));
            let page = page.or_insert_with(|| vec![Counts::default(); PAGE as usize]);
            let (_, counts) = page.split_at_mut(position.rem_euclid(PAGE) as usize);
            let (counts, _) = counts.split_at_mut(counts.len().min(count - done));
            add(counts, done);
            done += counts.len();
        }
    }

    #[expect(
        clippy::indexing_slicing,
        reason = "a byte indexes a table of 256, and the place is a remainder"
    )]
    fn add(&mut self, read: &Read<'_>, quality_min: i64) -> Result<()> {
        let strand = if read.reverse { REVERSE } else { 0 };
        let index = |letter: &u8| (usize::from(BASE_INDEXES[usize::from(*letter)]) + strand) % 16;
        let passes = |offset: usize| {
            let quality = read.qual.get(offset).map_or(0, |quality| quality.saturating_sub(b'!'));
            read.qual.is_empty() || i64::from(quality) >= quality_min
        };
        // As in samtools, a deletion has the quality of the next base, and an insertion that of the position before it.
        let mut last_offset = 0;
        for step in steps(read.cigar, read.start) {
            let step = step?;
            let length = (step.end - step.start) as usize;
            if length > 0 {
                last_offset = step.offset + if step.is_aligned() { length - 1 } else { 0 };
            }
            match step.letter {
                _ if step.is_aligned() => {
                    let bases = read.seq.get(step.offset..).unwrap_or_default();
                    self.each_page(step.start, length.min(bases.len()), |counts, before| {
                        let bases = bases.get(before..).unwrap_or_default();
                        counts.iter_mut().zip(bases).for_each(|(counts, letter)| counts[index(letter)] += 1);
                        let qualities = read.qual.get(step.offset + before..).unwrap_or_default();
                        for ((counts, letter), quality) in counts.iter_mut().zip(bases).zip(qualities) {
                            counts[index(letter)] -=
                                u32::from(i64::from(quality.saturating_sub(b'!')) < quality_min);
                        }
                    });
                }
                b'D' if passes(last_offset) => self.each_page(step.start, length, |counts, _| {
                    counts.iter_mut().for_each(|counts| counts[DELETIONS] += 1);
                }),
                b'I' if step.start > read.start && passes(last_offset) => {
                    self.each_page(step.start - 1, 1, |counts, _| {
                        counts.iter_mut().for_each(|counts| counts[INSERTIONS] += 1);
                    })
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Finishes the pages that end before a position.
    fn finish(&mut self, to: i64) {
        while let Some(page) = self.open.first_entry().filter(|page| *page.key() < to.div_euclid(PAGE)) {
            let (page, mut counts) = page.remove_entry();
            let mut positions = page * PAGE..;
            counts.retain(|counts| {
                let position = positions.next().filter(|position| self.requested.contains(position));
                let position = position.filter(|_| counts.iter().fold(0, |any, count| any | count) != 0);
                self.starts.extend(position);
                position.is_some()
            });
            let sum = |counts: &Counts, coordinates: std::ops::Range<usize>| {
                i64::from(counts.get(coordinates).unwrap_or_default().iter().sum::<u32>())
            };
            let [depth, a, c, g, t, n, deletions, insertions, forward, reverse] = &mut self.columns;
            for (letter, column) in [a, c, g, t, n].into_iter().enumerate() {
                let (own, other) = (letter..letter + 1, letter + REVERSE..letter + REVERSE + 1);
                column.extend(
                    counts.iter().map(|counts| sum(counts, own.clone()) + sum(counts, other.clone())),
                );
            }
            depth.extend(counts.iter().map(|counts| sum(counts, 0..DELETIONS)));
            deletions.extend(counts.iter().map(|counts| i64::from(counts[DELETIONS])));
            insertions.extend(counts.iter().map(|counts| i64::from(counts[INSERTIONS])));
            forward.extend(counts.iter().map(|counts| sum(counts, 0..REVERSE)));
            reverse.extend(counts.iter().map(|counts| sum(counts, REVERSE..DELETIONS)));
        }
    }
}
