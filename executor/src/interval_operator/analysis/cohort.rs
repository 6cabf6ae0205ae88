//! `cohort(t)`: walks along each contig, remembers each source's reference block, and makes a row of the records at a
//! position and the blocks over it.
//!
//! The rows of all sources need not be merged one by one for that. The blocks of a scan come in the order of their first
//! starts, so every position before the last block's start is complete.

mod grouping;
mod info;
mod input;
mod parts;
mod ploidy;
mod rows;
mod sites;
mod spans;

use std::{
    cmp::Reverse,
    collections::{BinaryHeap, VecDeque},
    sync::Arc,
};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use datafusion::{
    common::{DataFusionError, Result},
    execution::{TaskContext, memory_pool::MemoryConsumer},
    physical_plan::ExecutionPlan,
};
use futures::{Stream, TryStreamExt as _};
use genomdb_genome::Karyotype;
use genomdb_planner::table_functions::CohortOptions;

use self::{
    input::Input,
    parts::{Cursor, Divider, Step},
    sites::Sites,
};
use crate::{
    resources::{reactor::off_the_reactor, usage::Usage},
    scan::pieces::Pieces,
};

/// The rows of one cohort, or of a task's pieces of it.
pub(crate) struct Cohort {
    pub(crate) options: Arc<CohortOptions>,
    pub(crate) karyotype: Arc<Karyotype>,
    /// Positions that get a row even without a record. Rows that overlap none need not be returned.
    pub(crate) positions: Option<Arc<dyn ExecutionPlan>>,
    /// The rows in genome order, with their coordinates first.
    pub(crate) input: Arc<dyn ExecutionPlan>,
    /// Whether these coordinates are those of a scan.
    pub(crate) is_scanned: bool,
    pub(crate) pieces: Option<Pieces>,
    pub(crate) schema: SchemaRef,
}

impl Cohort {
    /// Returns the sites.
    pub(crate) fn batches(self, context: Arc<TaskContext>) -> impl Stream<Item = Result<RecordBatch>> + Send {
        let begun = async move {
            let positions = match &self.positions {
                Some(rows) => Some(crate::interval_operator::positions(
                    &rows.execute(0, Arc::clone(&context))?.try_collect::<Vec<_>>().await?,
                )?),
                None => None,
            };
            let (rows, wanted) = Input::open(&self, positions.as_ref(), &context).await?;
            let memory = MemoryConsumer::new("cohort").register(context.memory_pool());
            let warnings = Usage::from_context(&context).warnings().clone();
            let sites = off_the_reactor(|| Sites::new(&self, positions, warnings))?;
            let divider = Divider::new(&self, wanted, memory);
            let walk = Walk {
                sites,
                divider,
                steps: VecDeque::new(),
                cursors: BinaryHeap::new(),
                complete: i64::MIN,
            };
            let batches =
                futures::stream::try_unfold((walk, Some(rows)), |(mut walk, mut rows)| async move {
                    loop {
                        if let Some(batch) = walk.next(rows.is_none())? {
                            return Ok::<_, DataFusionError>(Some((batch, (walk, rows))));
                        }
                        let Some(more) = &mut rows else { return walk.sites.finish().map(|()| None) };
                        match more.next(walk.sites.ploidies.as_mut()).await? {
                            Some((batch, start)) => walk.steps.extend(walk.divider.steps(
                                &batch,
                                start,
                                &mut walk.sites.sources,
                            )?),
                            None => rows = None,
                        }
                    }
                });
            Ok::<_, DataFusionError>(batches)
        };
        futures::stream::once(begun).try_flatten()
    }
}

/// The records that have come and are not yet part of a site.
struct Walk {
    sites: Sites,
    divider: Divider,
    steps: VecDeque<Step>,
    /// The records of the current contig.
    cursors: BinaryHeap<Reverse<Cursor>>,
    /// No record of this contig is still to come that starts before this position.
    complete: i64,
}

impl Walk {
    /// Returns the next rows; `None` if more records are needed, or if there are none after the `last`.
    fn next(&mut self, is_last: bool) -> Result<Option<RecordBatch>> {
        let mut records = Vec::new();
        loop {
            let ends_contig = self.steps.front().map_or(is_last, |step| step.contig != self.sites.contig);
            let start = self.cursors.peek().map(|cursor| cursor.0.start());
            let start = start.filter(|start| ends_contig || *start < self.complete);
            self.sites.add_positions_before(start.unwrap_or(if ends_contig {
                i64::MAX
            } else {
                i64::MIN
            }))?;
            if self.sites.rows.is_full() {
                return self.sites.take();
            }
            if let Some(start) = start {
                while let Some(mut cursor) =
                    self.cursors.peek_mut().filter(|cursor| cursor.0.start() == start)
                {
                    records.extend(cursor.0.advance());
                    if cursor.0.is_done() {
                        std::collections::binary_heap::PeekMut::pop(cursor);
                    }
                }
                self.sites.add_position(start, &mut records)?;
                continue;
            }
            if ends_contig {
                self.sites.end_contig()?;
                if let Some(batch) = self.sites.take()? {
                    return Ok(Some(batch));
                }
            }
            let without_records = || {
                let contig = self.sites.unvisited_contig().filter(|_| is_last)?;
                Some(Step { contig, cursors: Vec::new(), complete: i64::MAX })
            };
            let Some(Step { contig, cursors, complete }) = self.steps.pop_front().or_else(without_records)
            else {
                return Ok(None);
            };
            (self.sites.contig, self.complete) = (contig, complete);
            self.cursors.extend(cursors.into_iter().map(Reverse));
        }
    }
}
