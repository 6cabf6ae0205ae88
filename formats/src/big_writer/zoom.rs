//! The summaries of a file: one of all bases, and zoom levels with one for each window. Those of a bigBed are of the
//! number of features over each base.

use std::{
    cmp::Reverse,
    collections::BinaryHeap,
    io::{self, BufReader, BufWriter, Read as _, Seek as _, Write as _},
    path::{Path, PathBuf},
};

use genomdb_encryption::TempFile;

use super::blocks::{Blocks, Span};

const LEVELS_MAX: usize = 10;
/// The window of the first level, in mean lengths of an interval; each further level has four times the one before.
const FIRST_WINDOW: u64 = 10;

/// A zoom level: the bases of its windows, and their summaries.
pub(super) type Level = (u32, Blocks);

/// The statistics of the bases that have a value.
#[derive(Clone, Copy, Default)]
struct Summary {
    bases: u64,
    /// The minimum, maximum, sum and sum of squares.
    values: [f64; 4],
}

impl Summary {
    fn add(&mut self, bases: u32, value: f32) {
        let ([min, max, sum, squares], value) = (self.values, f64::from(value));
        let (min, max) = if self.bases == 0 { (value, value) } else { (min.min(value), max.max(value)) };
        let part = f64::from(bases) * value;
        self.values = [min, max, sum + part, squares + part * value];
        self.bases += u64::from(bases);
    }
}

/// Intervals with their values, in a temporary file until their mean length is known.
pub(super) struct Signal {
    directory: PathBuf,
    file: BufWriter<TempFile>,
    intervals: u64,
    summary: Summary,
    /// The ends of the features over the current position, and its contig and start.
    ends: BinaryHeap<Reverse<u32>>,
    position: (u32, u32),
}

impl Signal {
    pub(super) fn new(directory: &Path) -> io::Result<Self> {
        let file = BufWriter::new(TempFile::new_in(directory)?);
        let (intervals, summary, ends, position) = Default::default();
        Ok(Self { directory: directory.to_owned(), file, intervals, summary, ends, position })
    }

    pub(super) fn add_value(&mut self, Span { contig, start, end }: Span, value: f32) -> io::Result<()> {
        self.intervals += 1;
        self.summary.add(end - start, value);
        self.file.write_all([contig, start, end, value.to_bits()].map(u32::to_le_bytes).as_flattened())
    }

    pub(super) fn add_feature(&mut self, Span { contig, start, end }: Span) -> io::Result<()> {
        self.add_depths(if contig == self.position.0 { start } else { u32::MAX })?;
        self.position = (contig, start);
        self.ends.push(Reverse(end));
        Ok(())
    }

    /// Adds the number of features over each base before `limit`.
    fn add_depths(&mut self, limit: u32) -> io::Result<()> {
        while let Some(&Reverse(first_end)) = self.ends.peek() {
            let ((contig, start), end) = (self.position, first_end.min(limit));
            if start < end {
                self.add_value(Span { contig, start, end }, self.ends.len() as f32)?;
                self.position.1 = end;
            }
            if first_end > limit {
                break;
            }
            self.ends.pop();
        }
        Ok(())
    }

    /// Returns the bytes of the total summary, and each level that has at most half the
    /// records of the one before; the file itself has `records`.
    pub(super) fn finish(mut self, mut records: u64) -> io::Result<(Vec<u8>, Vec<Level>)> {
        self.add_depths(u32::MAX)?;
        let mut file = BufReader::new(self.file.into_inner().map_err(io::IntoInnerError::into_error)?);
        let first = u32::try_from((self.summary.bases / self.intervals.max(1)).max(1) * FIRST_WINDOW).ok();
        let mut levels = Vec::new();
        for window in std::iter::successors(first, |window| window.checked_mul(4)) {
            if levels.len() == LEVELS_MAX || records <= 1 {
                break;
            }
            file.rewind()?;
            let blocks = level(&mut file, (self.intervals, window), Blocks::new(&self.directory, false)?)?;
            if (1..=records / 2).contains(&blocks.records()) {
                records = blocks.records();
                levels.push((window, blocks));
            }
        }
        let Summary { bases, values } = self.summary;
        Ok(([&bases.to_le_bytes()[..], &values.map(f64::to_le_bytes).concat()].concat(), levels))
    }
}

/// Summarizes intervals in windows, each of which begins at a base that has a value.
fn level(
    file: &mut BufReader<TempFile>,
    (intervals, window): (u64, u32),
    mut blocks: Blocks,
) -> io::Result<Blocks> {
    let mut push = |(span, Summary { bases, values }): (Span, Summary)| {
        let numbers = [span.contig, span.start, span.end, bases as u32].map(u32::to_le_bytes);
        blocks.push(
            span,
            &[numbers.as_flattened(), values.map(|value| (value as f32).to_le_bytes()).as_flattened()],
        )
    };
    let mut open: Option<(Span, Summary)> = None;
    for _ in 0..intervals {
        let mut fields = [[0; 4]; 4];
        file.read_exact(fields.as_flattened_mut())?;
        let [contig, mut start, end, value] = fields.map(u32::from_le_bytes);
        while start < end {
            let full = open.take_if(|(span, _)| span.contig != contig || start - span.start >= window);
            full.into_iter().try_for_each(&mut push)?;
            let (span, summary) = open.get_or_insert((Span { contig, start, end }, Summary::default()));
            span.end = end.min(span.start.saturating_add(window));
            summary.add(span.end - start, f32::from_bits(value));
            start = span.end;
        }
    }
    open.into_iter().try_for_each(push)?;
    blocks.end_block()?;
    Ok(blocks)
}
