//! One stream of an interval join: batches of the side that streams in, rows of the result out.

use std::sync::{Arc, atomic::Ordering};

use arrow::array::RecordBatch;
use datafusion::{
    common::Result,
    execution::{SendableRecordBatchStream, TaskContext},
    physical_plan::{
        EmptyRecordBatchStream, ExecutionPlan,
        coop::make_cooperative,
        metrics::{BaselineMetrics, RecordOutput},
        stream::RecordBatchStreamAdapter,
    },
};
use futures::TryStreamExt;

use super::{
    Column, IntervalJoinExec,
    collect::{Built, parts},
    kind::Alone,
    lookup::{Lookup, Step},
    part::Part,
    rounds::without_match_counts,
};

/// A stream of the result.
struct Search {
    join: Arc<IntervalJoinExec>,
    built: Arc<Built>,
    /// The number of the round; the first one is 0.
    round: usize,
    /// The rows of the collected side that take part in the round.
    parts: Arc<Vec<Part>>,
    /// The rows of the other side.
    input: SendableRecordBatchStream,
    stage: Stage,
    rows_max: usize,
    metrics: BaselineMetrics,
}

/// The next step of a stream.
enum Stage {
    /// Reads a batch.
    Read,
    /// Looks for matches of a batch's rows.
    Look(Box<Lookup>),
    /// Shows rows of the collected side on their own: from a row of a part on.
    Alone(usize, usize),
    /// Begins the next round.
    Turn,
    End,
}

/// Joins one stream of the side that is not collected.
pub(super) async fn search(
    join: Arc<IntervalJoinExec>,
    partition: usize,
    context: Arc<TaskContext>,
) -> Result<SendableRecordBatchStream> {
    let built = join.built(&context).await?;
    // The collected side comes first: its regions are what the scan below reads when it is first polled.
    let input = join.side(join.probe()).0.execute(partition, Arc::clone(&context))?;
    let schema = join.schema();
    let metrics = BaselineMetrics::new(&join.metrics, partition);
    let (parts, rows_max) = (Arc::clone(&built.parts.lock()), context.session_config().batch_size());
    let search = Search { join, built, round: 0, parts, input, stage: Stage::Read, rows_max, metrics };
    let rows = futures::stream::try_unfold(search, |mut search| async move {
        let batch = search.next().await?;
        Ok(batch.map(|batch| (batch, search)))
    });
    // One row may have matches for many batches, between which other tasks have their turn.
    Ok(make_cooperative(Box::pin(RecordBatchStreamAdapter::new(schema, rows))))
}

impl Search {
    async fn next(&mut self) -> Result<Option<RecordBatch>> {
        loop {
            let metrics = self.metrics.clone();
            let timer = metrics.elapsed_compute().timer();
            let batch = match std::mem::replace(&mut self.stage, Stage::End) {
                Stage::Read => {
                    drop(timer);
                    self.read().await?;
                    continue;
                }
                Stage::Look(lookup) => self.look(lookup)?,
                Stage::Alone(part, row) => self.alone(part, row)?,
                Stage::Turn => {
                    drop(timer);
                    self.turn().await?;
                    continue;
                }
                Stage::End => return Ok(None),
            };
            drop(timer);
            if let Some(batch) = batch {
                return Ok(Some(batch.record_output(&self.metrics)));
            }
            // A condition may refuse very many pairs before it accepts one.
            tokio::task::yield_now().await;
        }
    }

    async fn read(&mut self) -> Result<()> {
        self.stage = match self.input.try_next().await? {
            Some(batch) => {
                let (join, parts) = (Arc::clone(&self.join), Arc::clone(&self.parts));
                let batch = match self.round {
                    0 => (batch, Vec::new()),
                    _ => without_match_counts(&batch, self.join.side(self.join.probe()).0.schema())?,
                };
                Stage::Look(Box::new(Lookup::new(join, parts, self.rows_max, batch)?))
            }
            // The last stream does what is left when all rows have been looked up.
            None if self.round > 0 || self.built.searching.fetch_sub(1, Ordering::AcqRel) == 1 => {
                Stage::Alone(0, 0)
            }
            None => {
                self.parts = Arc::default();
                Stage::End
            }
        };
        Ok(())
    }

    fn look(&mut self, mut lookup: Box<Lookup>) -> Result<Option<RecordBatch>> {
        let batch = match lookup.step()? {
            Step::Rows(batch) => Some(batch),
            Step::Nothing => None,
            Step::Done => {
                self.stage = Stage::Read;
                return if lookup.keep(&self.built.rounds, self.round)? { Ok(None) } else { lookup.alone() };
            }
        };
        self.stage = Stage::Look(lookup);
        Ok(batch)
    }

    /// Returns the next rows of the collected side that are shown on their own.
    fn alone(&mut self, number: usize, from: usize) -> Result<Option<RecordBatch>> {
        let part = self.parts.get(number).filter(|_| self.join.kind.shown.build != Alone::None);
        let Some(part) = part else {
            self.stage = Stage::Turn;
            return Ok(None);
        };
        let to = part.rows.min(from + self.rows_max);
        self.stage = if to == part.rows { Stage::Alone(number + 1, 0) } else { Stage::Alone(number, to) };
        let rows = (from as u32..).zip(part.match_counts(from..to));
        self.join.alone(self.join.kind.shown.build, rows, |column, rows| match column {
            Column::Build(index) => Some(part.take(index, rows)),
            _ => None,
        })
    }

    /// Begins the next round, if there is one.
    async fn turn(&mut self) -> Result<()> {
        let Some(files) = self.built.rounds.open(self.round)? else { return Ok(()) };
        self.round += 1;
        self.parts = Arc::default();
        *self.built.parts.lock() = Arc::default();
        self.built.memory.resize(files.bytes);
        let mut streams = Vec::new();
        for file in files.build {
            streams.push(file.try_collect::<Vec<_>>().await?);
        }
        self.parts = Arc::new(parts(&self.join, streams).await?);
        self.input = match files.probe {
            Some(probe) => probe,
            None => Box::pin(EmptyRecordBatchStream::new(self.join.schema())),
        };
        self.stage = Stage::Read;
        Ok(())
    }
}
