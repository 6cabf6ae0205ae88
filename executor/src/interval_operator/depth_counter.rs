//! Reads, or other rows, in genome order become runs of one depth.

use arrow::array::{Array, AsArray, RecordBatch};
use arrow::datatypes::Int64Type;
use datafusion::common::Result;
use genomdb_planner::{
    functions::steps,
    table_functions::{COORDINATE_COLUMNS, DepthOptions},
};

use super::{
    interval_columns::{IntervalColumns, text},
    mates::Mates,
    runs::{Run, Runs},
};

/// The use that an operation makes of depths.
pub(super) trait Depths {
    /// The rows and runs that follow are of this contig.
    fn contig(&mut self, name: &str);

    /// A row covers the interval from `start` to `end`, gaps included. The runs over it come later.
    fn row(&mut self, start: i64, end: i64);

    /// A read covers an interval, except for the introns in its CIGAR.
    fn read(&mut self, start: i64, end: i64, _cigar: &str) -> Result<()> {
        self.row(start, end);
        Ok(())
    }

    /// An interval has a depth; it does not reach into the next one.
    fn run(&mut self, run: Run);
}

pub(super) struct DepthCounter {
    options: DepthOptions,
    runs: Runs,
    mates: Mates,
    contig: Option<String>,
    /// The aligned blocks of one read.
    blocks: Vec<(i64, i64)>,
}

impl DepthCounter {
    pub(super) fn new(options: DepthOptions) -> Self {
        Self::with(options, false)
    }

    /// Counts rows whose runs end at each start and end.
    pub(super) fn at_each_end() -> Self {
        Self::with(DepthOptions::default(), true)
    }

    fn with(options: DepthOptions, at_each_end: bool) -> Self {
        Self {
            options,
            runs: Runs::new(at_each_end),
            mates: Mates::default(),
            contig: None,
            blocks: Vec::new(),
        }
    }

    /// Takes rows.
    pub(super) fn take(&mut self, batch: &RecordBatch, depths: &mut impl Depths) -> Result<()> {
        let coordinates = IntervalColumns::from_batch(batch)?;
        let mut columns = COORDINATE_COLUMNS.len()..;
        let mut next = |is_there: bool| if is_there { columns.next() } else { None };
        let cigars = next(self.options.has_cigar).map(|column| text(batch, column)).transpose()?;
        let quals = next(self.options.quality_min > 0).map(|column| text(batch, column)).transpose()?;
        let names = next(self.options.mates_once).map(|column| text(batch, column)).transpose()?;
        let mate_starts = next(self.options.mates_once).and_then(|column| batch.columns().get(column));
        let mates = names.zip(mate_starts.map(|starts| starts.as_primitive::<Int64Type>()));
        for (contig, range) in coordinates.contigs() {
            let Some(contig) = contig else { continue };
            if self.contig.as_deref() != Some(contig) {
                self.end(depths);
                self.contig = Some(contig.to_owned());
                depths.contig(contig);
            }
            for row in range {
                let (start, end) = coordinates.interval(row);
                self.runs.make_room(start, &mut |run| depths.run(run));
                let Some(cigars) = &cigars else {
                    depths.row(start, end);
                    self.runs.add(start, end);
                    continue;
                };
                if cigars.is_null(row) {
                    depths.row(start, end);
                    continue;
                }
                let (cigar, deletions) = (cigars.value(row), self.options.deletions);
                depths.read(start, end, cigar)?;
                if quals.is_none() && mates.is_none() {
                    aligned(cigar, start, deletions, &mut |from, to| self.runs.add(from, to))?;
                    continue;
                }
                self.blocks.clear();
                let blocks = &mut self.blocks;
                match quals.as_ref().filter(|quals| quals.is_valid(row)) {
                    None => aligned(cigar, start, deletions, &mut |from, to| blocks.push((from, to)))?,
                    Some(quals) => {
                        let good = |quality: &u8| {
                            i64::from(quality.saturating_sub(b'!')) >= self.options.quality_min
                        };
                        well_read(cigar, start, (deletions, quals.value(row), &good), blocks)?;
                    }
                }
                if let Some((names, mate_starts)) = &mates
                    && names.is_valid(row)
                {
                    let mate_start = mate_starts.is_valid(row).then(|| mate_starts.value(row));
                    self.mates.take(names.value(row), (start, end), mate_start, blocks);
                }
                blocks.iter().for_each(|&(from, to)| self.runs.add(from, to));
            }
        }
        Ok(())
    }

    /// Ends a contig, or all.
    pub(super) fn end(&mut self, depths: &mut impl Depths) {
        self.runs.finish(&mut |run| depths.run(run));
        self.mates.clear();
    }
}

/// Calls `block` with each interval of the reference that a read covers without a gap.
pub(super) fn aligned(
    cigar: &str,
    start: i64,
    deletions: bool,
    block: &mut impl FnMut(i64, i64),
) -> Result<()> {
    // Most reads are aligned as a whole.
    if let Some(length) = cigar.strip_suffix('M').and_then(|length| length.parse::<u32>().ok()) {
        block(start, start + i64::from(length));
        return Ok(());
    }
    let (mut from, mut to) = (start, start);
    for step in steps(cigar, start) {
        let step = step?;
        if step.is_aligned() || deletions && step.letter == b'D' {
            to = step.end;
        } else if step.start < step.end {
            if from < to {
                block(from, to);
            }
            (from, to) = (step.end, step.end);
        }
    }
    if from < to {
        block(from, to);
    }
    Ok(())
}

/// Adds the intervals of the reference on which a read has good bases.
fn well_read(
    cigar: &str,
    start: i64,
    (deletions, qual, good): (bool, &str, &impl Fn(&u8) -> bool),
    blocks: &mut Vec<(i64, i64)>,
) -> Result<()> {
    for step in steps(cigar, start) {
        let step = step?;
        if step.is_aligned() {
            let bases = qual.as_bytes().get(step.offset..step.offset + step.taken).unwrap_or_default();
            let mut from = step.start;
            for interval in bases.chunk_by(|a, b| good(a) == good(b)) {
                let to = from + interval.len() as i64;
                blocks.extend(interval.first().is_some_and(good).then_some((from, to)));
                from = to;
            }
        } else if deletions && step.letter == b'D' {
            blocks.push((step.start, step.end));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_divide_a_read() {
        let blocks = |cigar, deletions| {
            let mut blocks = Vec::new();
            aligned(cigar, 100, deletions, &mut |from, to| blocks.push((from, to))).unwrap();
            blocks
        };
        assert_eq!(blocks("5S10M2I10M3H", false), [(100, 120)]);
        assert_eq!(blocks("10M5D10=100N1X", false), [(100, 110), (115, 125), (225, 226)]);
        assert_eq!(blocks("10M5D10M100N1M", true), [(100, 125), (225, 226)]);
        assert_eq!(blocks("*", false), []);
        assert_eq!(blocks("7M", false), [(100, 107)]);
    }
}
