//! `/metrics`: metrics for Prometheus, as OpenMetrics text, which it reads best.

mod process;
mod traffic;

use std::{
    pin::Pin,
    sync::atomic::AtomicU64,
    task::{Context, Poll},
    time::{Duration, Instant},
};

use axum::{
    body::{Body, Bytes, HttpBody},
    extract::{MatchedPath, Request, State},
    http::header,
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use genomdb_storage::NodeMetrics;
use http_body::{Frame, SizeHint};
use prometheus_client::{
    encoding::text::encode,
    metrics::counter::ConstCounter,
    metrics::{counter::Counter, family::Family, gauge::Gauge, info::Info},
    registry::{Registry, Unit},
};

pub(super) use self::traffic::Traffic;
use super::{App, problem::Problem};
use crate::cluster::{Lag, Status};

/// The media type of the page.
const MEDIA_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
/// The longest wait for the state of the cluster; without a response, the page has no metrics of the cluster.
const CLUSTER_WITHIN: Duration = Duration::from_secs(1);
/// The label for an unknown path or method.
const UNKNOWN: &str = "unknown";

/// Returns metrics of this node for Prometheus.
#[utoipa::path(
    get, path = "/metrics", tag = "state",
    responses(
        (status = 200, description = "OpenMetrics if `Accept` names it, or else the text format of Prometheus.",
            content((String = "application/openmetrics-text"), (String = "text/plain"))),
        (status = 500, description = "The metrics cannot be written.", body = super::problem::Details, content_type = "application/problem+json"),
    ),
)]
pub(super) async fn page(
    State(app): State<App>,
    headers: axum::http::HeaderMap,
) -> Result<Response, Problem> {
    let mut registry = Registry::default();
    app.node.queries().metrics().register(&mut registry);
    app.traffic.register(&mut registry);
    let running = app.node.queries().list();
    gauge(&mut registry, "genomdb_queries_running", "Running or queued queries", running.len());
    let counts = app.node.distribution_counts();
    gauge(&mut registry, "genomdb_queries_working", "Queries of which this node runs tasks", counts.working);
    gauge(&mut registry, "genomdb_queries_memory_bytes", "Memory that queries and tasks hold", counts.memory);
    let (started, restarted) = (ConstCounter::new(counts.coordinated), ConstCounter::new(counts.restarted));
    registry.register("genomdb_queries_distributed", "Starts of queries on several nodes", started);
    registry.register(
        "genomdb_queries_restarted",
        "Queries that lost a node before their first row",
        restarted,
    );
    gauge(&mut registry, "genomdb_kv_watches", "Clients that watch keys", app.watches.taken());
    store(&app, &mut registry).await;
    if let Some((status, lags)) = cluster(&app).await {
        of_cluster(&status, &mut registry);
        of_members(&status, &lags, &mut registry);
    }
    if let Ok(figures) = app.node.storage().metrics().await {
        of_node(&figures, &mut registry);
    }
    let build = Info::new(vec![("version", env!("CARGO_PKG_VERSION"))]);
    registry.register("genomdb_build", "Build information", build);
    process::register(&mut registry);
    let mut text = String::new();
    encode(&mut text, &registry).map_err(|_| Problem::internal("the metrics cannot be written"))?;
    let mut accepted = headers.get_all(header::ACCEPT).iter().filter_map(|value| value.to_str().ok());
    let (media_type, text) = match accepted.any(|value| value.contains("application/openmetrics-text")) {
        true => (MEDIA_TYPE, text),
        false => ("text/plain; version=0.0.4; charset=utf-8", prometheus_text(&text)),
    };
    Ok(([(header::CONTENT_TYPE, media_type)], text).into_response())
}

/// Turns OpenMetrics into Prometheus' text format, in which a family has the name of its samples.
fn prometheus_text(open_metrics: &str) -> String {
    let (mut text, mut help) = (String::new(), "");
    for line in open_metrics.lines() {
        match Vec::from_iter(line.splitn(4, ' '))[..] {
            ["#", "HELP", _, own] => help = own,
            ["#", "TYPE", name, kind] => {
                let (suffix, kind) = match kind {
                    "counter" => ("_total", kind),
                    "info" => ("_info", "gauge"),
                    _ => ("", kind),
                };
                text += &format!("# HELP {name}{suffix} {help}\n# TYPE {name}{suffix} {kind}\n");
            }
            ["#", ..] => {}
            _ => text.extend([line, "\n"]),
        }
    }
    text
}

fn gauge(registry: &mut Registry, name: &str, help: &str, value: impl TryInto<i64>) {
    let gauge: Gauge = Gauge::default();
    gauge.set(value.try_into().unwrap_or(i64::MAX));
    registry.register(name, help, gauge);
}

fn bytes(registry: &mut Registry, name: &str, help: &str, value: u64) {
    let gauge: Gauge = Gauge::default();
    gauge.set(value.try_into().unwrap_or(i64::MAX));
    registry.register_with_unit(name, help, Unit::Bytes, gauge);
}

/// Adds the metrics of the store of this process.
async fn store(app: &App, registry: &mut Registry) {
    // A store that is closing has no metrics.
    let Ok(stats) = app.node.storage().stats().await else { return };
    gauge(registry, "genomdb_storage_keys", "Keys that this node has, of all its ranges", stats.keys);
    bytes(registry, "genomdb_storage_state", "Bytes of the state files", stats.state_bytes);
    bytes(registry, "genomdb_storage_log", "Bytes of the log", stats.log_bytes);
    let applied: Counter = Counter::default();
    applied.inc_by(stats.applied_index);
    registry.register(
        "genomdb_raft_first_range_applied",
        "Entries that the first range has applied here",
        applied,
    );
}

/// Adds the metrics of this node: its replicas, its log and its disk.
fn of_node(figures: &NodeMetrics, registry: &mut Registry) {
    let help = "Bytes that are free on the disk of the data directory";
    bytes(registry, "genomdb_disk_free", help, figures.disk_free_bytes);
    gauge(registry, "genomdb_raft_replicas", "Ranges that this node has a replica of", figures.replicas);
    gauge(registry, "genomdb_raft_led", "Ranges that this node leads", figures.led);
    let help = "Largest follower lag in log entries, over all ranges that this node leads";
    gauge(registry, "genomdb_raft_follower_lag", help, figures.follower_lag);
    let (changes, syncs): (Counter, Counter) = (Counter::default(), Counter::default());
    changes.inc_by(figures.leader_changes);
    let help = "Leader changes observed by this node";
    registry.register("genomdb_raft_leader_changes", help, changes);
    syncs.inc_by(figures.log_syncs);
    registry.register("genomdb_log_syncs", "Log syncs", syncs);
    let took: Counter<f64, AtomicU64> = Counter::default();
    took.inc_by(figures.log_sync_time.as_secs_f64());
    registry.register_with_unit("genomdb_log_sync", "Total time of log syncs", Unit::Seconds, took);
}

async fn cluster(app: &App) -> Option<(Status, Vec<Lag>)> {
    let admin = app.node.storage().admin()?;
    let asking = tokio::task::spawn_blocking(move || {
        admin.status().map(|status| (status, admin.lags().unwrap_or_default()))
    });
    tokio::time::timeout(CLUSTER_WITHIN, asking).await.ok()?.ok()?.ok()
}

/// Adds the metrics of the cluster, which are the same on all nodes.
fn of_cluster(status: &Status, registry: &mut Registry) {
    let live = status.nodes.iter().filter(|node| node.live).count();
    gauge(registry, "genomdb_cluster_nodes", "Nodes of the cluster", status.nodes.len());
    gauge(registry, "genomdb_cluster_nodes_live", "Nodes that report", live);
    gauge(registry, "genomdb_cluster_ranges", "Ranges of keys", status.ranges.len());
    let help = "Ranges with fewer healthy voters than configured";
    gauge(registry, "genomdb_cluster_ranges_under_replicated", help, status.under_replicated);
    let help = "Ranges without a leader or a quorum";
    gauge(registry, "genomdb_cluster_ranges_unavailable", help, status.unavailable);
    gauge(registry, "genomdb_cluster_operators", "Changes of ranges under way", status.operators.len());
    let bytes_in_all = status.ranges.iter().map(|range| range.bytes).sum();
    bytes(
        registry,
        "genomdb_cluster_data",
        "Approximate bytes of keys and values in all ranges, before replication",
        bytes_in_all,
    );
}

/// Adds the state of each member of the cluster, labelled with its id.
fn of_members(status: &Status, lags: &[Lag], registry: &mut Registry) {
    type ByNode = Family<[(&'static str, String); 1], Gauge<f64, AtomicU64>>;
    let (live, used, behind) = (ByNode::default(), ByNode::default(), ByNode::default());
    for node in &status.nodes {
        let labels = [("node_id", node.id.to_string())];
        live.get_or_create(&labels).set(f64::from(node.live));
        let entries: u64 = lags.iter().filter(|lag| lag.node == node.id).map(|lag| lag.entries).sum();
        behind.get_or_create(&labels).set(entries as f64);
        if node.live && node.capacity_bytes > 0 {
            used.get_or_create(&labels).set(1.0 - node.free_bytes as f64 / node.capacity_bytes as f64);
        }
    }
    registry.register("genomdb_cluster_member_live", "Whether a node reports", live);
    registry.register(
        "genomdb_cluster_member_lag_entries",
        "Log entries that a node's replicas lack",
        behind,
    );
    registry.register("genomdb_cluster_member_disk_used_ratio", "Used part of a node's disk", used);
}

/// Counts a request, the time until its response begins, and the bytes of the response.
pub(super) async fn count(State(app): State<App>, request: Request, next: Next) -> Response {
    let began = Instant::now();
    let method = match request.method().as_str() {
        known @ ("GET" | "HEAD" | "POST" | "PUT" | "DELETE" | "PATCH" | "OPTIONS") => known,
        // Clients can invent methods, and each would be a figure for ever.
        _ => UNKNOWN,
    };
    let method = method.to_owned();
    let path = request.extensions().get::<MatchedPath>().map_or(UNKNOWN, MatchedPath::as_str).to_owned();
    let response = next.run(request).await;
    let status = response.status().as_u16().to_string();
    app.traffic.response_began([("method", method), ("path", path), ("status", status)], began.elapsed());
    let sent = app.traffic.response_bytes();
    response.map(|body| Body::new(Sent { body, sent }))
}

/// A body whose bytes are counted as they go.
struct Sent {
    body: Body,
    sent: Counter,
}

impl HttpBody for Sent {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = std::task::ready!(Pin::new(&mut self.body).poll_frame(context));
        if let Some(Ok(frame)) = &frame
            && let Some(data) = frame.data_ref()
        {
            self.sent.inc_by(data.len() as u64);
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    // The known length is passed on, so that the response can state it.
    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
