//! The progress of a load, as a line about once a second.

use std::{convert::Infallible, time::Duration};

use axum::body::{Body, Bytes};
use futures::stream;
use genomdb_engine::{Observer, milliseconds};
use genomdb_loader::{Phase, Progress};
use parking_lot::Mutex;
use serde::Serialize;
use utoipa::ToSchema;

use super::{Report, Running};
use crate::http::problem::{Details, Problem};

/// The time between two lines.
const EVERY: Duration = Duration::from_secs(1);

/// The latest progress of a load.
#[derive(Debug, Default)]
pub(super) struct Latest(Mutex<Option<Progress>>);

impl Observer for Latest {
    fn loading(&self, _: &str, progress: &Progress) {
        *self.0.lock() = Some(*progress);
    }
}

/// A line of the response: the progress of the load, or its end.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = Told)]
pub(super) enum LoadEvent {
    /// The progress of the load.
    Progress(LoadProgress),
    /// The report of the completed load; the last line.
    Report(Report),
    /// The error of the failed load, of which nothing is kept; the last line.
    Error(Details),
}

/// The progress of a load.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Far)]
pub(super) struct LoadProgress {
    /// Phase of the load: loading, sorting, merging or publishing; null before the first record.
    phase: Option<&'static str>,
    /// Records that went through this phase.
    records: u64,
    /// Records of the file; null while they are not known.
    records_total: Option<u64>,
    /// Bytes of the file that were read.
    bytes_read: u64,
    /// Bytes of the file; null for an upload.
    bytes_total: Option<u64>,
    /// Time since the load began, in milliseconds.
    elapsed_ms: u64,
}

/// Returns a body that reports the progress of a load, up to its end.
pub(super) fn lines(running: Running) -> Body {
    Body::from_stream(stream::unfold(Some(running), |state| async move {
        let mut running = state?;
        let told = tokio::select! {
            biased;
            loaded = &mut running.work => match running.report(loaded) {
                Ok(report) => LoadEvent::Report(report),
                Err(problem) => LoadEvent::Error(Problem::of_query(problem, running.id).into_details()),
            },
            () = tokio::time::sleep(EVERY) => LoadEvent::Progress(far(&running)),
        };
        let goes_on = matches!(told, LoadEvent::Progress(_));
        // A line has only strings and numbers, which can always be written.
        let line = serde_json::to_string(&told).unwrap_or_default() + "\n";
        Some((Ok::<_, Infallible>(Bytes::from(line)), goes_on.then_some(running)))
    }))
}

fn far(running: &Running) -> LoadProgress {
    let latest = *running.latest.0.lock();
    LoadProgress {
        phase: latest.map(|progress| match progress.phase {
            Phase::Loading => "loading",
            Phase::Sorting => "sorting",
            Phase::Merging => "merging",
            Phase::Publishing => "publishing",
        }),
        records: latest.map_or(0, |progress| progress.records),
        records_total: latest.and_then(|progress| progress.records_total),
        bytes_read: latest.map_or(0, |progress| progress.bytes_read),
        bytes_total: latest.and_then(|progress| progress.bytes_total),
        elapsed_ms: milliseconds::of(running.began.elapsed()),
    }
}
