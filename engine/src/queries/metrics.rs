//! The counters of the node since its start, for dashboards and alarms.
//!
//! Counting is a few atomic additions; a server adds the metrics that must be requested.

use std::{sync::Arc, time::Duration};

use prometheus_client::{
    metrics::{
        counter::Counter,
        family::Family,
        gauge::Gauge,
        histogram::{Histogram, exponential_buckets},
    },
    registry::{Registry, Unit},
};

use crate::{LoadError, LoadReport, queries::RunningQuery};

/// The label with the outcome of a query or a load.
type Ended = [(&'static str, &'static str); 1];

/// The counters of a node; clones share them.
#[derive(Clone, Debug, Default)]
pub struct Metrics(Arc<Counters>);

#[derive(Debug)]
struct Counters {
    queries: Family<Ended, Counter>,
    query_seconds: Histogram,
    queue_seconds: Histogram,
    rows_returned: Counter,
    result_bytes: Counter,
    rows_read: Counter,
    bytes_read: Counter,
    blocks_read: Counter,
    blocks_pruned: Counter,
    loads: Family<Ended, Counter>,
    loads_running: Gauge,
    load_seconds: Histogram,
    load_records: Counter,
    load_bytes: Counter,
}

/// Returns a histogram from a tenth of a millisecond to seven minutes.
pub fn durations() -> Histogram {
    Histogram::new(exponential_buckets(0.0001, 4.0, 12))
}

impl Default for Counters {
    fn default() -> Self {
        Self {
            queries: Family::default(),
            query_seconds: durations(),
            queue_seconds: durations(),
            rows_returned: Counter::default(),
            result_bytes: Counter::default(),
            rows_read: Counter::default(),
            bytes_read: Counter::default(),
            blocks_read: Counter::default(),
            blocks_pruned: Counter::default(),
            loads: Family::default(),
            loads_running: Gauge::default(),
            load_seconds: durations(),
            load_records: Counter::default(),
            load_bytes: Counter::default(),
        }
    }
}

/// Something that goes on, and is counted until this is dropped.
#[derive(Debug)]
pub struct Ongoing(Gauge);

impl Ongoing {
    /// Begins to count.
    pub fn begin(gauge: &Gauge) -> Self {
        gauge.inc();
        Self(gauge.clone())
    }
}

impl Drop for Ongoing {
    fn drop(&mut self) {
        self.0.dec();
    }
}

impl Metrics {
    /// Counts a query that has ended.
    pub(crate) fn query_ended(&self, query: &RunningQuery) {
        let Counters { queries, query_seconds, queue_seconds, .. } = &*self.0;
        let outcome = query.outcome().map_or("abandoned", |outcome| outcome.name());
        queries.get_or_create(&[("outcome", outcome)]).inc();
        query_seconds.observe(query.elapsed().as_secs_f64());
        queue_seconds.observe(query.queued().as_secs_f64());
        let used = query.used();
        self.0.rows_returned.inc_by(query.rows());
        self.0.result_bytes.inc_by(query.result_bytes());
        self.0.rows_read.inc_by(used.rows_read);
        self.0.bytes_read.inc_by(used.bytes_read);
        self.0.blocks_read.inc_by(used.blocks_read);
        self.0.blocks_pruned.inc_by(used.blocks_pruned());
    }

    /// Counts a load as long as it runs.
    pub(crate) fn load_begins(&self) -> Ongoing {
        Ongoing::begin(&self.0.loads_running)
    }

    /// Counts a load that has ended.
    pub(crate) fn load_ended(&self, took: Duration, result: &Result<LoadReport, LoadError>) {
        let outcome = match result {
            Ok(_) => "done",
            Err(LoadError::Cancelled) => "cancelled",
            Err(_) => "failed",
        };
        self.0.loads.get_or_create(&[("outcome", outcome)]).inc();
        self.0.load_seconds.observe(took.as_secs_f64());
        if let Ok(report) = result {
            self.0.load_records.inc_by(report.records);
            self.0.load_bytes.inc_by(report.bytes_read);
        }
    }

    /// Registers all counters, with names and units.
    pub fn register(&self, registry: &mut Registry) {
        let all = &*self.0;
        registry.register("genomdb_queries", "Completed queries", all.queries.clone());
        registry.register_with_unit(
            "genomdb_query_duration",
            "Query duration",
            Unit::Seconds,
            all.query_seconds.clone(),
        );
        registry.register_with_unit(
            "genomdb_query_queue_duration",
            "Time that a query spent in the queue",
            Unit::Seconds,
            all.queue_seconds.clone(),
        );
        registry.register(
            "genomdb_query_rows_returned",
            "Rows that queries returned",
            all.rows_returned.clone(),
        );
        registry.register_with_unit(
            "genomdb_query_result",
            "Bytes of rows that queries returned, in memory",
            Unit::Bytes,
            all.result_bytes.clone(),
        );
        registry.register("genomdb_query_rows_read", "Rows that scans decoded", all.rows_read.clone());
        registry.register_with_unit(
            "genomdb_query_read",
            "Bytes that scans read from the store",
            Unit::Bytes,
            all.bytes_read.clone(),
        );
        registry.register(
            "genomdb_query_blocks_read",
            "Column blocks that scans read",
            all.blocks_read.clone(),
        );
        registry.register(
            "genomdb_query_blocks_pruned",
            "Column blocks pruned by the index",
            all.blocks_pruned.clone(),
        );
        registry.register("genomdb_loads", "Completed loads", all.loads.clone());
        registry.register("genomdb_loads_running", "Running or queued loads", all.loads_running.clone());
        registry.register_with_unit(
            "genomdb_load_duration",
            "Load duration",
            Unit::Seconds,
            all.load_seconds.clone(),
        );
        registry.register("genomdb_load_records", "Records that were loaded", all.load_records.clone());
        registry.register_with_unit(
            "genomdb_load_read",
            "Bytes of files that were loaded",
            Unit::Bytes,
            all.load_bytes.clone(),
        );
    }
}
