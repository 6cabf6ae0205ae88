//! The rows of a result, decoded as they arrive.

use std::{
    pin::Pin,
    task::{Context, Poll, ready},
};

use arrow::{
    array::RecordBatch, buffer::Buffer, datatypes::SchemaRef, error::ArrowError, ipc::reader::StreamDecoder,
};
use futures_util::{Stream, future::poll_fn};
use hyper::{
    HeaderMap,
    body::{Body as _, Incoming},
};

use crate::{Error, QueryId, Warning, connection::Lease, warning};

/// The rows of a result, as batches. Dropping them ends the query.
#[derive(derive_more::Debug)]
#[debug("Rows {{ id: {id:?}, schema: {schema:?}, .. }}")]
pub struct Rows {
    id: Option<QueryId>,
    schema: SchemaRef,
    source: Source,
    /// The batch that arrived with the schema, if any did.
    first: Option<RecordBatch>,
}

/// The server's totals of a result, sent after its last row.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// The number of rows.
    pub rows: Option<u64>,
    /// The time of the query in milliseconds.
    pub elapsed_ms: Option<u64>,
}

impl Rows {
    /// Reads up to the schema.
    pub(crate) async fn begin(
        id: Option<QueryId>,
        body: Incoming,
        lease: Lease,
        warnings: Vec<Warning>,
    ) -> Result<Self, Error> {
        let mut source = Source {
            body,
            lease: Some(lease),
            decoder: StreamDecoder::new(),
            bytes: Buffer::from(Vec::<u8>::new()),
            rows: 0,
            totals: Totals::default(),
            warnings,
            is_over: false,
        };
        let first = poll_fn(|context| source.poll_batch(context)).await.transpose()?;
        let schema = source.decoder.schema().ok_or(Error::Truncated("it has no schema"))?;
        Ok(Self { id, schema, source, first })
    }

    /// Returns the id of the query on the server.
    pub const fn id(&self) -> Option<QueryId> {
        self.id
    }

    /// Returns the schema.
    pub const fn schema(&self) -> &SchemaRef {
        &self.schema
    }

    /// Returns the warnings; those that depend on the data may come only after the last row.
    pub fn warnings(&self) -> &[Warning] {
        &self.source.warnings
    }

    /// Returns the server's totals; they are empty before the last row was read.
    pub const fn totals(&self) -> Totals {
        self.source.totals
    }
}

impl Stream for Rows {
    type Item = Result<RecordBatch, Error>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = self.get_mut();
        match this.first.take() {
            Some(batch) => Poll::Ready(Some(Ok(batch))),
            None => this.source.poll_batch(context),
        }
    }
}

struct Source {
    body: Incoming,
    /// The connection, given back at the end of the body.
    lease: Option<Lease>,
    decoder: StreamDecoder,
    /// Received bytes that are not decoded yet.
    bytes: Buffer,
    rows: u64,
    totals: Totals,
    warnings: Vec<Warning>,
    is_over: bool,
}

impl Source {
    fn poll_batch(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<RecordBatch, Error>>> {
        if self.is_over {
            return Poll::Ready(None);
        }
        let next = ready!(self.poll_next_batch(context));
        match next {
            Ok(Some(batch)) => {
                self.rows += batch.num_rows() as u64;
                Poll::Ready(Some(Ok(batch)))
            }
            Ok(None) => {
                self.is_over = true;
                let whole = self.end();
                Poll::Ready(whole.err().map(Err))
            }
            Err(error) => {
                self.is_over = true;
                self.lease = None;
                Poll::Ready(Some(Err(error)))
            }
        }
    }

    fn poll_next_batch(&mut self, context: &mut Context<'_>) -> Poll<Result<Option<RecordBatch>, Error>> {
        loop {
            while !self.bytes.is_empty() {
                if let Some(batch) = self.decoder.decode(&mut self.bytes).map_err(Error::Decode)? {
                    return Poll::Ready(Ok(Some(batch)));
                }
            }
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                None => return Poll::Ready(Ok(None)),
                Some(Err(error)) => return Poll::Ready(Err(Error::Broken(error))),
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => self.bytes = Buffer::from(data),
                    Err(frame) => {
                        self.totals = frame.trailers_ref().map(totals).unwrap_or_default();
                        if let Some(all) = frame.trailers_ref().and_then(warning::from_headers) {
                            self.warnings = all;
                        }
                    }
                },
            }
        }
    }

    /// Checks at the end of the body that the Arrow stream in it is complete.
    fn end(&mut self) -> Result<(), Error> {
        self.decoder.finish().map_err(|_| Error::Truncated("it ends in the middle of a batch"))?;
        // The decoder accepts an end between two batches. To tell whether the mark of the end was there, it
        // gets one more byte: after the mark it refuses any.
        let mut probe = Buffer::from(vec![0_u8]);
        let is_marked = matches!(self.decoder.decode(&mut probe), Err(ArrowError::IpcError(_)));
        if !is_marked {
            return Err(Error::Truncated("it has no end-of-stream marker"));
        }
        if self.totals.rows.is_some_and(|rows| rows != self.rows) {
            return Err(Error::Truncated("rows are missing"));
        }
        if let Some(lease) = self.lease.take() {
            lease.give_back();
        }
        Ok(())
    }
}

fn totals(trailers: &HeaderMap) -> Totals {
    let number = |name| trailers.get(name)?.to_str().ok()?.parse().ok();
    Totals { rows: number("x-genomdb-rows"), elapsed_ms: number("x-genomdb-elapsed-ms") }
}
