//! The OpenTelemetry spans of a query. Unless the program has installed a tracer provider, they do nothing.
//!
//! No span has the text of a statement or of an error: these may name samples.

use std::collections::HashMap;

use genomdb_executor::Used;
use opentelemetry::{
    Context, KeyValue,
    context::FutureExt as _,
    global::{self, BoxedSpan},
    trace::{SpanKind, Status, TraceContextExt as _, Tracer as _},
};
use parking_lot::Mutex;

use super::{Queries, QueryState, RunningQuery};

/// The W3C headers that name a span.
pub(crate) type Headers = HashMap<String, String>;

/// The span of a query on one node, with a child for its current state.
#[derive(Debug)]
pub(crate) struct Trace {
    whole: Context,
    state: Mutex<Option<BoxedSpan>>,
}

impl Trace {
    pub(super) fn of_query() -> Self {
        Self::new("query", &Context::current())
    }

    /// Begins the part of a worker, below the span of its coordinator.
    pub(crate) fn of_worker(coordinator: &Headers) -> Self {
        Self::new("worker", &global::get_text_map_propagator(|format| format.extract(coordinator)))
    }

    fn new(name: &'static str, parent: &Context) -> Self {
        let tracer = global::tracer("genomdb");
        let span = tracer.span_builder(name).with_kind(SpanKind::Server).start_with_context(&tracer, parent);
        let trace = Self { whole: parent.with_span(span), state: Mutex::default() };
        trace.enter(QueryState::Planning);
        trace
    }

    pub(crate) fn enter(&self, state: QueryState) {
        if self.whole.span().is_recording() {
            *self.state.lock() =
                Some(global::tracer("genomdb").start_with_context(state.name(), &self.whole));
        }
    }

    pub(crate) fn headers(&self) -> Headers {
        let mut headers = Headers::new();
        global::get_text_map_propagator(|format| format.inject_context(&self.whole, &mut headers));
        headers
    }

    pub(super) fn end_query(&self, query: &RunningQuery) {
        let span = self.whole.span();
        if let Some(outcome) = query.outcome().filter(|_| span.is_recording()) {
            span.set_attributes([
                KeyValue::new("db.system.name", "genomdb"),
                KeyValue::new("db.response.returned_rows", query.rows().cast_signed()),
                KeyValue::new("enduser.id", query.principal.name.to_string()),
                KeyValue::new("genomdb.query_id", query.id.to_string()),
                KeyValue::new("genomdb.outcome", outcome.name()),
            ]);
            span.set_status(outcome.error().map_or(Status::Unset, |_| Status::error(outcome.name())));
            self.end(&query.used());
        }
    }

    pub(crate) fn end(&self, used: &Used) {
        let counts = [
            ("genomdb.bytes_read", used.bytes_read),
            ("genomdb.rows_read", used.rows_read),
            ("genomdb.blocks_read", used.blocks_read),
            ("genomdb.memory_peak_bytes", used.memory_peak),
        ];
        *self.state.lock() = None;
        let span = self.whole.span();
        span.set_attributes(counts.map(|(name, count)| KeyValue::new(name, count.cast_signed())));
        span.end();
    }
}

impl Queries {
    /// Makes the queries that `work` begins children of the span that a `traceparent` header names.
    pub fn within_trace<F: Future>(traceparent: String, work: F) -> impl Future<Output = F::Output> {
        let headers = Headers::from([("traceparent".to_owned(), traceparent)]);
        work.with_context(global::get_text_map_propagator(|format| format.extract(&headers)))
    }
}
