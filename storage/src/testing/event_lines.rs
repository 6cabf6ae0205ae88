//! Tracing events as lines of text, to find the reason of a failed test.

use std::{fmt, io, sync::Mutex, time::Duration};

use tracing::Level;
use tracing_subscriber::{
    filter::filter_fn,
    fmt::{format::Writer, time::FormatTime},
    layer::SubscriberExt as _,
};

/// Writes the tracing events of this process to `out`, with the time of `now`; only once in a process.
pub fn write_events(out: impl io::Write + Send + 'static, now: fn() -> Duration) {
    let filter = filter_fn(|metadata| {
        let is_own = metadata.target().starts_with("genomdb");
        metadata.is_event() && *metadata.level() <= if is_own { Level::DEBUG } else { Level::INFO }
    });
    let lines = tracing_subscriber::fmt::layer().with_timer(Seconds(now)).with_writer(Mutex::new(out));
    // A subscriber that was set earlier stays.
    let _set =
        tracing::subscriber::set_global_default(tracing_subscriber::registry().with(filter).with(lines));
}

struct Seconds(fn() -> Duration);

impl FormatTime for Seconds {
    fn format_time(&self, out: &mut Writer<'_>) -> fmt::Result {
        write!(out, "{:12.6}", self.0().as_secs_f64())
    }
}
