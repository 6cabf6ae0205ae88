//! Walks along each contig, and cuts its records into jobs. A job has all that its sites need, so any core can take it.
//!
//! The rows of all sources need not be merged one by one for that. The blocks of a scan come in the order of their first
//! starts, so every position before the last block's start is complete.

use std::{
    cmp::Reverse,
    collections::{BinaryHeap, VecDeque, binary_heap::PeekMut},
};

use genomdb_genome::variant::RecordKind;
use genomdb_planner::alleles::Ambiguous;

use super::{
    input::SiteIntervals,
    open_records::OpenRecords,
    parts::{Cursor, Record, Source, Step},
    provisional,
};

/// Neighbouring positions of one contig.
#[derive(Default)]
pub(super) struct Job {
    pub(super) contig: String,
    /// The records that began before them.
    pub(super) open: OpenRecords,
    pub(super) events: Vec<Event>,
    pub(super) ambiguous: Ambiguous,
    sites: usize,
    records: usize,
}

pub(super) enum Event {
    /// All records that start at a position.
    Records(i64, Vec<Record>),
    /// A position that gets a row although it has no record.
    Position(i64),
    EndOfContig,
}

/// The records that have come and are not yet part of a job.
#[derive(Default)]
pub(super) struct Walk {
    pub(super) steps: VecDeque<Step>,
    /// Whether any record was a reference block.
    pub(super) has_met_blocks: bool,
    /// The sites or the records at which a job ends.
    job_sites: usize,
    job_records: usize,
    /// Whether blocks are sites.
    shows_blocks: bool,
    /// The positions that get a row in any case and have none yet, in descending order.
    positions: Option<SiteIntervals>,
    /// The records of the current contig.
    cursors: BinaryHeap<Reverse<Cursor>>,
    /// No record of this contig is still to come that starts before this position.
    complete: i64,
    /// `None` before the first record of a contig.
    open: Option<OpenRecords>,
    job: Job,
}

impl Walk {
    pub(super) fn new(
        mut positions: Option<SiteIntervals>,
        (job_sites, job_records): (usize, usize),
        shows_blocks: bool,
    ) -> Self {
        positions.iter_mut().flat_map(SiteIntervals::values_mut).for_each(|intervals| intervals.reverse());
        Self { positions, job_sites, job_records, shows_blocks, complete: i64::MIN, ..Self::default() }
    }

    /// Returns the next job; `None` if more records are needed, or if there are none after the `last`.
    pub(super) fn next(&mut self, is_last: bool, sources: &[Source]) -> Option<Job> {
        loop {
            let ends_contig = self.steps.front().map_or(is_last, |step| step.contig != self.job.contig);
            let start = self.cursors.peek().map(|cursor| cursor.0.start());
            let start = start.filter(|start| ends_contig || *start < self.complete);
            if self.job.sites >= self.job_sites || self.job.records >= self.job_records {
                return Some(self.take());
            }
            if let Some(position) =
                start.or(ends_contig.then_some(i64::MAX)).and_then(|end| self.next_position(end))
            {
                self.job.sites += 1;
                self.job.events.push(Event::Position(position));
            } else if let Some(start) = start {
                self.add_records(start, sources);
            } else if ends_contig && (self.open.take().is_some() || !self.job.events.is_empty()) {
                self.job.events.push(Event::EndOfContig);
                return Some(self.take());
            } else {
                let Step { contig, cursors, complete } =
                    self.steps.pop_front().or_else(|| self.without_records().filter(|_| is_last))?;
                (self.job.contig, self.complete) = (contig, complete);
                self.cursors.extend(cursors.into_iter().map(Reverse));
            }
        }
    }

    fn add_records(&mut self, start: i64, sources: &[Source]) {
        let mut records = Vec::new();
        while let Some(mut cursor) = self.cursors.peek_mut().filter(|cursor| cursor.0.start() == start) {
            records.extend(cursor.0.advance());
            if cursor.0.is_done() {
                PeekMut::pop(cursor);
            }
        }
        provisional::align(&mut records, sources, &mut self.job.ambiguous);
        let has_site = records.iter().any(|record| record.head.is_selected);
        if has_site {
            self.next_position(start + 1);
        }
        self.has_met_blocks |= records.iter().any(|record| record.head.kind == RecordKind::Block);
        self.open.get_or_insert_default().advance(start, &records);
        self.job.sites += usize::from(has_site || self.shows_blocks);
        self.job.records += records.len();
        self.job.events.push(Event::Records(start, records));
    }

    fn take(&mut self) -> Job {
        let (contig, open) = (self.job.contig.clone(), self.open.clone().unwrap_or_default());
        std::mem::replace(&mut self.job, Job { contig, open, ..Job::default() })
    }

    /// Removes the next position that needs a row, if it is before `end`.
    fn next_position(&mut self, end: i64) -> Option<i64> {
        let intervals = self.positions.as_mut()?.get_mut(&self.job.contig)?;
        let (first, last) = intervals.pop_if(|(first, _)| *first < end)?;
        intervals.extend((first + 1 < last).then_some((first + 1, last)));
        Some(first)
    }

    /// Returns a contig that still has positions which need a row.
    fn without_records(&self) -> Option<Step> {
        let unvisited = self.positions.iter().flatten().filter(|(_, intervals)| !intervals.is_empty());
        let contig = unvisited.map(|(contig, _)| contig).min()?.clone();
        Some(Step { contig, cursors: Vec::new(), complete: i64::MAX })
    }
}
