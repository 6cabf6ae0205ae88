//! The events of a run, in order: always hashed, and printed when requested.

use std::{fmt, time::Duration};

use parking_lot::Mutex;
use xxhash_rust::xxh3::Xxh3;

use crate::runtime::Instant;

/// The events of a run.
pub(super) struct Trace(Mutex<State>);

struct State {
    hash: Xxh3,
    events: u64,
    last: Duration,
    print: bool,
}

/// Returns the virtual time since the beginning; zero outside of a runtime.
pub(super) fn now() -> Duration {
    Instant::try_now().map_or(Duration::ZERO, |now| now.elapsed_since_start())
}

impl Trace {
    pub(super) fn new(print: bool) -> Self {
        Self(Mutex::new(State { hash: Xxh3::new(), events: 0, last: Duration::ZERO, print }))
    }

    /// Notes an event.
    pub(super) fn event(&self, event: fmt::Arguments<'_>) {
        let now = now();
        let text = event.to_string();
        let mut state = self.0.lock();
        state.events += 1;
        state.last = now.max(state.last);
        state.hash.update(&now.as_nanos().to_le_bytes());
        state.hash.update(text.as_bytes());
        if state.print {
            eprintln!("{:>12.6} {text}", now.as_secs_f64());
        }
    }

    /// Returns the hash, the number of events, and the time of the last one.
    pub(super) fn finish(&self) -> (u64, u64, Duration) {
        let state = self.0.lock();
        (state.hash.digest(), state.events, state.last)
    }
}
