//! The genome in pieces of one length, each of one task: for results in genome order, and for operators that need all
//! rows over a position.

use std::{collections::BTreeMap, fmt, ops::Range, sync::Arc};

use arrow::{
    array::{
        Array as _, ArrayRef, AsArray as _, BooleanArray, BooleanBufferBuilder, RecordBatch, UInt64Array,
    },
    compute::{cast, filter_record_batch, partition},
    datatypes::{DataType, Int32Type, Int64Type},
};
use datafusion::common::Result;
use genomdb_genome::ContigId;
use genomdb_layout::{
    catalog::TableEntry,
    key::{Position, contig_number},
};
use xxhash_rust::xxh3::Xxh3;

use super::{selection::Survey, spans::Spans};

/// The most pieces that are tested for one block; a longer block is read by every task.
const TESTED_MAX: u64 = 4096;
const BLOCKS_PER_PIECE: i64 = 16;

/// The pieces of a table's genome, as one task sees them.
#[derive(Clone, Debug)]
pub(crate) struct Pieces {
    table: Arc<TableEntry>,
    spans: Arc<Spans>,
    /// The bases of a piece.
    length: i64,
    task: usize,
    /// The distance from a piece up to which its task reads rows.
    margin: i64,
    /// The other pieces go to the tasks of their spans in turn.
    assigned: Arc<Assignment>,
}

/// The tasks of the pieces whose work is known.
#[derive(Debug, Default)]
struct Assignment {
    tasks: BTreeMap<Piece, usize>,
    /// A hash of these, since the nodes compare their plans as text.
    digest: u32,
}

impl Assignment {
    /// Gives each piece in turn to that of its possible tasks which has the least weight so far.
    fn balanced<'a>(pieces: impl IntoIterator<Item = (Piece, u64, &'a [u32])>) -> Arc<Self> {
        let (mut loads, mut hash) = (BTreeMap::<u32, u64>::new(), Xxh3::new());
        let tasks = BTreeMap::from_iter(pieces.into_iter().filter_map(|(piece, weight, possible)| {
            let task = *possible.iter().min_by_key(|task| loads.get(*task).copied())?;
            let load = loads.entry(task).or_default();
            *load = load.saturating_add(weight);
            hash.update(&piece.to_le_bytes());
            hash.update(&task.to_le_bytes());
            Some((piece, task as usize))
        }));
        Arc::new(Self { tasks, digest: hash.digest() as u32 })
    }
}

/// A piece: the number of its contig in the high half, and its index on that contig in the low half.
pub(crate) type Piece = u64;

impl Pieces {
    /// Creates pieces so long that few of the surveyed blocks, or of the margins, reach into two.
    pub(crate) fn new(
        (table, spans, task): (Arc<TableEntry>, Arc<Spans>, usize),
        survey: &Survey,
        margin: i64,
    ) -> Self {
        let placed = survey.blocks.iter().filter(|block| block.contig.is_some());
        let mut bases: Vec<i64> = placed.map(|block| block.end.saturating_sub(block.start)).collect();
        bases.sort_unstable();
        let median = bases.get(bases.len() / 2).copied().unwrap_or_default();
        let length = median.max(margin).max(1).saturating_mul(BLOCKS_PER_PIECE);
        let own = Self { table, spans, length, task, margin, assigned: Arc::default() };
        // Taking turns is even only over many pieces. If the survey lists all blocks, there are few.
        let mut rows = BTreeMap::<Piece, u64>::new();
        for block in survey.blocks.iter().filter(|_| survey.is_complete) {
            *rows.entry(own.of(block.contig, block.start)).or_default() += u64::from(block.records);
        }
        let pieces = rows.into_iter().map(|(piece, rows)| (piece, rows, own.spans.slots(own.start(piece))));
        Self { assigned: Assignment::balanced(pieces), ..own }
    }

    /// Creates a piece for each contig, and assigns the heaviest first; `None` unless two have a weight.
    pub(crate) fn whole_contigs(
        (table, spans, task): (Arc<TableEntry>, Arc<Spans>, usize),
        weights: &[u64],
        tasks: usize,
    ) -> Option<Self> {
        let all = Vec::from_iter(0..tasks as u32);
        let contigs = (0_u64..).zip(weights).filter(|(_, weight)| **weight > 0);
        let mut pieces = Vec::from_iter(contigs.map(|(contig, weight)| (contig << 32, *weight, &all[..])));
        pieces.sort_by_key(|(_, weight, _)| std::cmp::Reverse(*weight));
        pieces.get(1)?;
        Some(Self { table, spans, length: i64::MAX, task, margin: 0, assigned: Assignment::balanced(pieces) })
    }

    pub(crate) const fn length(&self) -> i64 {
        self.length
    }

    /// Returns the bases that a typical block spans.
    pub(crate) const fn block_bases(&self) -> i64 {
        self.length / BLOCKS_PER_PIECE
    }

    pub(crate) fn contig(&self, name: &str) -> Option<ContigId> {
        self.table.contigs.id(name)
    }

    /// Returns the piece of a position. All rows without a contig are in the last one.
    pub(crate) fn of(&self, contig: Option<ContigId>, position: i64) -> Piece {
        let index = contig.map_or(0, |_| (position.max(0) / self.length).min(u32::MAX.into()));
        u64::from(contig_number(contig)) << 32 | index as u64
    }

    /// Returns the position after a piece.
    pub(crate) fn end(&self, piece: Piece) -> i64 {
        match piece as u32 {
            u32::MAX => i64::MAX,
            index => (i64::from(index) + 1).saturating_mul(self.length),
        }
    }

    fn start(&self, piece: Piece) -> Position {
        ((piece >> 32) as u32, u64::from(piece as u32).saturating_mul(self.length as u64))
    }

    pub(crate) fn is_own(&self, piece: Piece) -> bool {
        let in_turn = || self.spans.task(self.start(piece), (piece >> 32) + u64::from(piece as u32));
        self.assigned.tasks.get(&piece).copied().unwrap_or_else(in_turn) == self.task
    }

    /// Whether a position from `start` to `end`, both included, is in a piece of this task.
    pub(crate) fn has_any(&self, contig: Option<ContigId>, start: i64, end: i64) -> bool {
        let (first, last) = (
            self.of(contig, start.saturating_sub(self.margin)),
            self.of(contig, end.max(start).saturating_add(self.margin)),
        );
        last - first > TESTED_MAX || (first..=last).any(|piece| self.is_own(piece))
    }

    /// Returns the runs of equal names, each with its contig.
    pub(crate) fn contigs(&self, names: &ArrayRef) -> Result<Vec<(Option<ContigId>, Range<usize>)>> {
        let names = cast(names, &DataType::Dictionary(DataType::Int32.into(), DataType::Utf8.into()))?;
        let names = names.as_dictionary::<Int32Type>();
        let values = names.values().as_string::<i32>();
        let contig = |row| self.contig(values.value(names.key(row).filter(|key| values.is_valid(*key))?));
        let runs = partition(&[Arc::new(names.keys().clone())])?.ranges();
        Ok(runs.into_iter().map(|rows| (contig(rows.start), rows)).collect())
    }

    /// Returns the rows that start in pieces of this task, and the piece of each.
    pub(crate) fn own_rows(
        &self,
        batch: &RecordBatch,
        names: &ArrayRef,
        starts: &ArrayRef,
    ) -> Result<(RecordBatch, ArrayRef)> {
        let starts = cast(starts, &DataType::Int64)?;
        let starts = match starts.as_primitive::<Int64Type>() {
            starts if starts.null_count() == 0 => starts.values().clone(),
            starts => starts.iter().map(Option::unwrap_or_default).collect(),
        };
        let (mut own, mut is_own) = (Vec::new(), BooleanBufferBuilder::new(starts.len()));
        for (contig, rows) in self.contigs(names)? {
            let mut starts = starts.get(rows).unwrap_or_default();
            while let Some((first, others)) = starts.split_first() {
                let piece = self.of(contig, *first);
                let positions = i64::from(piece as u32).saturating_mul(self.length)..self.end(piece);
                let count = 1 + others.iter().take_while(|start| positions.contains(start)).count();
                let is_kept = self.is_own(piece);
                is_own.append_n(count, is_kept);
                own.extend(std::iter::repeat_n(piece, if is_kept { count } else { 0 }));
                starts = starts.get(count..).unwrap_or_default();
            }
        }
        let is_own = BooleanArray::new(is_own.finish(), None);
        Ok((filter_record_batch(batch, &is_own)?, Arc::new(UInt64Array::from(own))))
    }
}

impl fmt::Display for Pieces {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let assigned = self.assigned.digest;
        match self.length {
            i64::MAX => write!(f, "contigs ({assigned:08x})"),
            length => write!(f, "pieces of {length} bases ({assigned:08x})"),
        }
    }
}
