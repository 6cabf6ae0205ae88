//! The rows of a query on their way to its reader: counted, limited, and ended if the query is stopped.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use datafusion::{
    error::DataFusionError,
    execution::{RecordBatchStream, SendableRecordBatchStream},
};
use futures::Stream;
use genomdb_executor::QueryOptions;
use genomdb_layout::rows::rows_bytes;

use super::{Outcome, Registration, RunningQuery, admission::Permit};
use crate::{
    Interruption,
    error::{engine_class, engine_message},
};

/// Rows that end with an error when the query is stopped or returns more than it may.
pub(super) struct Rows {
    /// `None` after the end: dropping the stream ends the work.
    rows: Option<SendableRecordBatchStream>,
    schema: SchemaRef,
    stopped: Pin<Box<dyn Future<Output = Interruption> + Send>>,
    /// The permit of the query, which is given back with the rows.
    permit: Option<Permit>,
    rows_max: u64,
    bytes_max: u64,
    query: Arc<RunningQuery>,
    /// `None` after the end: the query is no longer on the list.
    registration: Option<Registration>,
}

impl Rows {
    pub(super) fn new(Started { rows, permit, options }: Started, registration: Registration) -> Self {
        let schema = rows.schema();
        let query = Arc::clone(&registration.query);
        let (waiting, deadline) = (Arc::clone(&query), registration.deadline);
        let stopped = Box::pin(async move { super::interrupted(&waiting, deadline).await });
        let permit = Some(permit);
        Self {
            rows: Some(rows),
            schema,
            stopped,
            permit,
            rows_max: options.max_result_rows,
            bytes_max: options.max_result_bytes.0,
            query,
            registration: Some(registration),
        }
    }

    /// Counts a batch; fails if the result is larger than it may be.
    fn bounded(&self, batch: &RecordBatch) -> Result<(), Interruption> {
        let (rows, bytes) = self.query.count(batch.num_rows() as u64, rows_bytes(batch) as u64);
        match (self.rows_max, self.bytes_max) {
            (max, _) if max != 0 && rows > max => Err(Interruption::ResultRows(max)),
            (_, max) if max != 0 && bytes > max => Err(Interruption::ResultBytes(max)),
            _ => Ok(()),
        }
    }

    fn end(&mut self, outcome: Outcome) {
        self.query.end(outcome);
        (self.rows, self.permit, self.registration) = (None, None, None);
    }

    fn fail(&mut self, error: DataFusionError) -> Poll<Option<Result<RecordBatch, DataFusionError>>> {
        self.query.class.get_or_init(|| engine_class(&error));
        self.end(Outcome::of(Interruption::of(&error), &engine_message(&error)));
        Poll::Ready(Some(Err(error)))
    }
}

impl Stream for Rows {
    type Item = Result<RecordBatch, DataFusionError>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if self.rows.is_some()
            && let Poll::Ready(interruption) = self.stopped.as_mut().poll(context)
        {
            return self.fail(interruption.into());
        }
        let Some(rows) = self.rows.as_mut() else { return Poll::Ready(None) };
        let next = std::task::ready!(rows.as_mut().poll_next(context));
        match next {
            Some(Ok(batch)) => match self.bounded(&batch) {
                Ok(()) => Poll::Ready(Some(Ok(batch))),
                Err(interruption) => self.fail(interruption.into()),
            },
            Some(Err(error)) => self.fail(error),
            None => {
                self.end(Outcome::Done);
                Poll::Ready(None)
            }
        }
    }
}

impl RecordBatchStream for Rows {
    fn schema(&self) -> SchemaRef {
        self.schema.clone()
    }
}

/// The rows of a query that has started, with its permit and its options.
pub(crate) struct Started {
    pub(crate) rows: SendableRecordBatchStream,
    pub(crate) permit: Permit,
    pub(crate) options: QueryOptions,
}
