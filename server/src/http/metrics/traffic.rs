//! The counters of requests and connections since the server's start.

use std::{sync::Arc, time::Duration};

use genomdb_engine::{Ongoing, durations};
use prometheus_client::{
    metrics::{counter::Counter, family::Family, gauge::Gauge, histogram::Histogram},
    registry::{Registry, Unit},
};

/// The labels of a request: method, path as it is documented, and status.
pub(super) type RequestLabels = [(&'static str, String); 3];

/// The counters of a server; clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Traffic(Arc<Counters>);

#[derive(Debug)]
struct Counters {
    requests: Family<RequestLabels, Counter>,
    request_seconds: Family<[(&'static str, String); 2], Histogram>,
    response_bytes: Counter,
    connections: Gauge,
}

impl Default for Counters {
    fn default() -> Self {
        Self {
            requests: Family::default(),
            request_seconds: Family::new_with_constructor(durations),
            response_bytes: Counter::default(),
            connections: Gauge::default(),
        }
    }
}

impl Traffic {
    /// Counts a request whose response begins.
    pub(super) fn response_began(&self, labels: RequestLabels, took: Duration) {
        let [method, path, _] = &labels;
        let timed = [method.clone(), path.clone()];
        self.0.request_seconds.get_or_create(&timed).observe(took.as_secs_f64());
        self.0.requests.get_or_create(&labels).inc();
    }

    /// Returns the counter for bytes of responses' bodies.
    pub(super) fn response_bytes(&self) -> Counter {
        self.0.response_bytes.clone()
    }

    /// Counts a connection as long as it is open.
    pub(crate) fn connection_begins(&self) -> Ongoing {
        Ongoing::begin(&self.0.connections)
    }

    /// Registers the counters, with names and units.
    pub(super) fn register(&self, registry: &mut Registry) {
        let all = &*self.0;
        registry.register("genomdb_http_requests", "Requests over HTTP", all.requests.clone());
        registry.register_with_unit(
            "genomdb_http_request_duration",
            "Time from a request to the beginning of its response",
            Unit::Seconds,
            all.request_seconds.clone(),
        );
        registry.register_with_unit(
            "genomdb_http_response",
            "Bytes of response bodies",
            Unit::Bytes,
            all.response_bytes.clone(),
        );
        registry.register("genomdb_http_connections", "Open connections", all.connections.clone());
    }
}
