//! The division of a table among tasks, by the nodes that store its ranges.

use std::sync::Arc;

use genomdb_layout::{
    catalog::{TableEntry, TableKind},
    index::IndexLine,
    key::{Position, contig_number, start_number, table_keys},
};
use genomdb_planner::BlockGet;
use genomdb_storage::KeyRange;

use super::pieces::Pieces;
use crate::dataset::Dataset;

/// With fewer ranges than this for each task, the holders of a range share it.
const RANGES_PER_TASK_MIN: usize = 16;
/// The slots of a shared range: divisible by 2, 3 and 4.
const SLOTS: usize = 12;

/// The blocks from a position up to the next span.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    /// The first position.
    pub from: Position,
    /// The tasks that take the blocks in turn.
    pub slots: Vec<u32>,
}

/// The task of every position of a table, in ascending spans. Positions before the first span belong to it, too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spans(pub Vec<Span>);

impl Spans {
    /// Divides a table among `tasks`, given the ranges in key order, each with its bytes and the tasks that hold it.
    pub fn new<'a>(
        table: &TableEntry,
        ranges: impl Iterator<Item = (&'a KeyRange, u64, impl Iterator<Item = u32>)>,
        tasks: usize,
    ) -> Self {
        let keys = table_keys(table.id, table.kind == TableKind::Rows);
        let ranges: Vec<_> =
            ranges.filter(|(range, ..)| keys.meets(&range.start, range.end.as_deref())).collect();
        let stored: u64 = ranges.iter().map(|(_, bytes, _)| bytes).sum();
        // Every node reads an archive or a linked file equally well.
        let is_archived =
            table.is_linked() || stored < table.sources.iter().map(|source| source.bytes).sum::<u64>() / 2;
        let is_shared = is_archived || ranges.len() < RANGES_PER_TASK_MIN * tasks;
        let (all, mut loads) = (Vec::from_iter(0..tasks as u32), vec![0_u64; tasks]);
        let mut spans: Vec<Span> = Vec::new();
        for (range, bytes, replicas) in ranges {
            let replicas = Vec::from_iter(replicas);
            let replicas = if is_archived || replicas.is_empty() { &all } else { &replicas };
            let count = if is_shared { SLOTS.next_multiple_of(replicas.len()) } else { 1 };
            // The least loaded holder keeps every part of the genome balanced, not only the whole.
            let mut slot = |_| {
                let task = replicas.iter().copied().min_by_key(|task| loads.get(*task as usize)).unwrap_or(0);
                loads.get_mut(task as usize).into_iter().for_each(|load| *load += bytes / count as u64 + 1);
                task
            };
            let slots: Vec<u32> = (0..count).map(&mut slot).collect();
            if spans.last().is_none_or(|last| last.slots != slots) {
                spans.push(Span { from: keys.position(&range.start), slots });
            }
        }
        Self(spans)
    }

    /// Returns the spans that hold positions from `first` to `last`.
    fn between(&self, first: Position, last: Position) -> &[Span] {
        let index = |position| self.0.partition_point(|span| span.from <= position).saturating_sub(1);
        self.0.get(index(first)..=index(last.max(first))).unwrap_or_default()
    }

    /// Returns the tasks that take turns at a position.
    pub(super) fn slots(&self, position: Position) -> &[u32] {
        self.between(position, position).first().map_or(&[][..], |span| &span.slots)
    }

    /// Returns the task of a position; `turn` chooses among the slots.
    pub(super) fn task(&self, position: Position, turn: u64) -> usize {
        let slots = self.slots(position);
        slots.get((turn % slots.len().max(1) as u64) as usize).map_or(0, |task| *task as usize)
    }
}

/// The blocks that one task reads.
#[derive(Clone, Debug, derive_more::Display)]
pub(crate) enum Share {
    /// Each block is read by one task.
    #[display("blocks")]
    Blocks(Arc<Spans>, usize),
    /// A task reads every block that reaches into one of its pieces of the genome.
    Pieces(Pieces),
}

impl Share {
    pub(crate) fn has(&self, dataset: &Dataset, block: &BlockGet) -> bool {
        match self {
            Self::Pieces(pieces) => pieces.has_any(block.contig, block.start, block.end),
            Self::Blocks(spans, task) => {
                let number = u64::from(block.page.summary(block.index).map_or(0, |entry| entry.number));
                let position = match dataset.source(block.source).filter(|_| !dataset.has_coordinates()) {
                    Some(source) => (source.id.0, number),
                    None => (contig_number(block.contig), start_number(block.start)),
                };
                spans.task(position, number + block.source as u64) == *task
            }
        }
    }

    /// Whether a task reads the linked file that has a turn among those of a scan.
    pub(crate) fn has_file(&self, turn: usize) -> bool {
        match self {
            Self::Blocks(spans, task) => spans.task((0, 0), turn as u64) == *task,
            Self::Pieces(_) => true,
        }
    }

    /// Whether an index page may name a block of the share.
    pub(crate) fn may_have(&self, line: &IndexLine) -> bool {
        match self {
            Self::Pieces(pieces) => pieces.has_any(line.contig, line.start, line.end),
            Self::Blocks(spans, task) => {
                let contig = contig_number(line.contig);
                // Records without a contig are in no order of their positions.
                let (first, last) = match line.contig {
                    Some(_) => (start_number(line.start), start_number(line.end)),
                    None => (0, u64::MAX),
                };
                let spans = spans.between((contig, first), (contig, last));
                spans.is_empty() || spans.iter().any(|span| span.slots.contains(&(*task as u32)))
            }
        }
    }
}

/// Marks the session of a query that is planned for several nodes.
#[derive(Debug)]
pub(crate) struct Dividing;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_position_has_one_task() {
        let span = |from, slots: &[u32]| Span { from, slots: slots.to_vec() };
        let spans = Spans(vec![span((0, 5), &[1]), span((0, 100), &[2, 0]), span((3, 0), &[3])]);
        let tasks = [((0, 0), 0), ((0, 99), 1), ((0, 100), 0), ((2, 7), 1), ((u32::MAX, 0), 9)];
        assert_eq!(tasks.map(|(position, turn)| spans.task(position, turn)), [1, 1, 2, 0, 3]);
        assert_eq!(spans.between((0, 99), (0, 100)).len(), 2);
        assert_eq!(Spans(Vec::new()).task((1, 1), 1), 0);
    }
}
