//! The search for the matches of one batch's rows, and the rows that follow from them.

use std::{ops::Range, sync::Arc};

use arrow::{
    array::{
        ArrayRef, AsArray, RecordBatch, RecordBatchOptions, UInt32Array, new_empty_array, new_null_array,
    },
    compute::{filter, take},
};
use datafusion::common::Result;

use super::{
    Column, IntervalJoinExec,
    index::LANES,
    keys::{Keys, Run},
    kind::Alone,
    part::Part,
    rounds::Rounds,
};

/// A batch of the side that streams, and how far its rows have been looked up.
pub(super) struct Lookup {
    join: Arc<IntervalJoinExec>,
    parts: Arc<Vec<Part>>,
    rows_max: usize,
    batch: RecordBatch,
    keys: Keys,
    runs: Vec<Run>,
    cursor: Cursor,
    /// The number of matches of each row, where the join needs it.
    match_counts: Vec<u64>,
    /// The number of pairs that are still to be shown where no column tells them apart.
    plain_rows: u64,
}

/// The next pair to look for.
#[derive(Default)]
struct Cursor {
    part: usize,
    /// The group of each run in that part.
    groups: Option<Vec<Option<Range<usize>>>>,
    /// The `rest` of the first row of some runs. Of unsorted rows, nearly each is the first of a run.
    rests: [usize; LANES],
    run: usize,
    row: usize,
    /// The slot in the part's order before which matches of the row remain.
    rest: Option<usize>,
    /// The slots at which the last searches ended.
    near: (usize, usize),
}

/// A result of some work on a batch.
pub(super) enum Step {
    Rows(RecordBatch),
    /// The work found nothing to show.
    Nothing,
    /// Every match in the parts is known.
    Done,
}

/// Pairs of a row of a part and a row of the batch.
struct Pairs {
    build: Vec<u32>,
    probe: Vec<u32>,
}

impl Lookup {
    /// Begins with a batch; `match_counts` are those that its rows have found in other parts.
    pub(super) fn new(
        join: Arc<IntervalJoinExec>,
        parts: Arc<Vec<Part>>,
        rows_max: usize,
        (batch, mut match_counts): (RecordBatch, Vec<u64>),
    ) -> Result<Self> {
        let keys = Keys::from_batch(&batch, join.side(join.probe()).1)?;
        if join.kind.shown.probe != Alone::None {
            match_counts.resize(batch.num_rows(), 0);
        }
        let runs = keys.runs();
        Ok(Self {
            join,
            parts,
            rows_max,
            batch,
            keys,
            runs,
            cursor: Cursor::default(),
            match_counts,
            plain_rows: 0,
        })
    }

    /// Does a bounded part of the work.
    pub(super) fn step(&mut self) -> Result<Step> {
        if self.plain_rows > 0 {
            let rows = self.plain_rows.min(self.rows_max as u64);
            self.plain_rows -= rows;
            return Ok(Step::Rows(
                self.join.rows(rows as usize, |_, data_type| Ok(new_empty_array(data_type)))?,
            ));
        }
        let parts = Arc::clone(&self.parts);
        let Some(part) = parts.get(self.cursor.part) else { return Ok(Step::Done) };
        if self.join.usage.counts {
            self.count(part);
            return Ok(Step::Nothing);
        }
        let pairs = self.pairs(part);
        let (build, probe) = self.checked(part, pairs.build.into(), pairs.probe.into())?;
        part.note(build.values(), self.join.usage.match_counts);
        if !self.match_counts.is_empty() {
            for row in probe.values() {
                self.match_counts
                    .get_mut(*row as usize)
                    .into_iter()
                    .for_each(|match_counts| *match_counts += 1);
            }
        }
        if build.is_empty() || !self.join.kind.shown.pairs {
            return Ok(Step::Nothing);
        }
        let rows = self.join.rows(build.len(), |column, data_type| match column {
            Column::Build(index) => part.take(index, &build),
            Column::Probe(index) => Ok(take(self.batch.column(index), &probe, None)?),
            _ => Ok(new_null_array(data_type, build.len())),
        });
        rows.map(Step::Rows)
    }

    /// Counts the matches of every row in a part.
    fn count(&mut self, part: &Part) {
        let mut all = 0;
        for (run, group) in self.runs.iter().zip(self.keys.of_runs(&self.runs, |name| part.index.group(name)))
        {
            let Some(group) = group else { continue };
            let mut near = (group.start, 0);
            for row in run.rows.clone() {
                let Some(interval) = self.keys.interval(row) else { continue };
                let count = part.index.count(&group, interval, &mut near) as u64;
                all += count;
                self.match_counts.get_mut(row).into_iter().for_each(|match_counts| *match_counts += count);
            }
        }
        if self.join.kind.shown.pairs {
            self.plain_rows = all;
        }
        self.cursor.part += 1;
    }

    /// Finds the next pairs in a part, at most as many as make a batch.
    fn pairs(&mut self, part: &Part) -> Pairs {
        let room = || Vec::with_capacity(self.rows_max);
        let mut pairs = Pairs { build: room(), probe: room() };
        let cursor = &mut self.cursor;
        let groups =
            cursor.groups.get_or_insert_with(|| self.keys.of_runs(&self.runs, |name| part.index.group(name)));
        while let Some(run) = self.runs.get(cursor.run) {
            if cursor.run.is_multiple_of(LANES) {
                cursor.rests = part.index.rests(&std::array::from_fn(|lane| {
                    let run = cursor.run + lane;
                    let first = self.runs.get(run).and_then(|run| self.keys.interval(run.rows.start));
                    groups.get(run).cloned().flatten().zip(first).unwrap_or_default()
                }));
            }
            if let Some(Some(group)) = groups.get(cursor.run) {
                cursor.row = cursor.row.max(run.rows.start);
                while cursor.row < run.rows.end {
                    let Some((start, end)) = self.keys.interval(cursor.row) else {
                        cursor.row += 1;
                        continue;
                    };
                    let before = pairs.build.len();
                    let rest = cursor.rest.take().unwrap_or_else(|| {
                        let known = cursor
                            .rests
                            .get(cursor.run % LANES)
                            .filter(|_| cursor.row == run.rows.start)
                            .copied();
                        cursor.near.0 = known.unwrap_or_else(|| part.index.begun(group, end, cursor.near.0));
                        cursor.near.0
                    });
                    let rest =
                        part.index.overlapping_back(group, rest, start, &mut pairs.build, self.rows_max);
                    // The search goes backwards, but rows are shown in index order.
                    pairs.build.get_mut(before..).into_iter().for_each(<[u32]>::reverse);
                    pairs.probe.resize(pairs.build.len(), cursor.row as u32);
                    if rest > group.start {
                        cursor.rest = Some(rest);
                        return pairs;
                    }
                    cursor.row += 1;
                }
            }
            cursor.run += 1;
        }
        self.cursor = Cursor { part: self.cursor.part + 1, ..Cursor::default() };
        pairs
    }

    /// Keeps the pairs that also meet the residual condition.
    fn checked(
        &self,
        part: &Part,
        build: UInt32Array,
        probe: UInt32Array,
    ) -> Result<(UInt32Array, UInt32Array)> {
        let Some(residual) = self.join.condition.residual.as_ref().filter(|_| !build.is_empty()) else {
            return Ok((build, probe));
        };
        let columns = residual.column_indices().iter().map(|column| {
            if column.side == self.join.kind.build {
                part.take(column.index, &build)
            } else {
                Ok(take(self.batch.column(column.index), &probe, None)?)
            }
        });
        let columns = columns.collect::<Result<Vec<ArrayRef>>>()?;
        let options = RecordBatchOptions::new().with_row_count(Some(build.len()));
        let pairs = RecordBatch::try_new_with_options(Arc::clone(residual.schema()), columns, &options)?;
        let mask = residual.expression().evaluate(&pairs)?.into_array(build.len())?;
        let (build, probe) = (filter(&build, mask.as_boolean())?, filter(&probe, mask.as_boolean())?);
        Ok((build.as_primitive().clone(), probe.as_primitive().clone()))
    }

    /// Puts the batch aside if its rows may find matches in a later round, from number `from` on.
    pub(super) fn keep(&self, rounds: &Rounds, from: usize) -> Result<bool> {
        rounds.keep(&self.batch, &self.match_counts, &self.keys, from)
    }

    /// Returns the rows that are shown on their own, once all of their matches are known.
    pub(super) fn alone(&self) -> Result<Option<RecordBatch>> {
        let rows = (0_u32..).zip(self.match_counts.iter().copied());
        self.join.alone(self.join.kind.shown.probe, rows, |column, rows| match column {
            Column::Probe(index) if rows.len() == self.batch.num_rows() => {
                Some(Ok(ArrayRef::clone(self.batch.column(index))))
            }
            Column::Probe(index) => Some(take(self.batch.column(index), rows, None).map_err(Into::into)),
            _ => None,
        })
    }
}
