//! Waiting for a condition, with a sleep between two polls.

use std::{
    fmt::Display,
    thread,
    time::{Duration, Instant},
};

/// The time after which a wait counts as a hang. No step takes this long, even on a busy machine.
pub const PATIENCE: Duration = Duration::from_secs(300);
const PAUSE_MIN: Duration = Duration::from_millis(1);
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// The pauses of a loop that polls. They grow with the time that it has waited.
#[derive(Debug)]
pub struct Wait {
    began: Instant,
    pause_max: Duration,
}

impl Wait {
    /// Begins to wait.
    #[must_use]
    #[expect(clippy::new_without_default, reason = "it reads the clock")]
    pub fn new() -> Self {
        Self { began: Instant::now(), pause_max: PAUSE_MAX }
    }

    /// Begins to wait for a state that passes quickly: the pauses do not grow.
    #[must_use]
    pub fn brief() -> Self {
        Self { pause_max: PAUSE_MIN, ..Self::new() }
    }

    /// Returns the time until the next poll, for a loop that sleeps by other means.
    ///
    /// # Panics
    ///
    /// With the `state` as its message, after [`PATIENCE`].
    #[must_use]
    #[track_caller]
    pub fn next_pause(&self, state: impl Display) -> Duration {
        let waited = self.began.elapsed();
        assert!(waited < PATIENCE, "after {PATIENCE:?}: {state}");
        (waited / 8).clamp(PAUSE_MIN, self.pause_max)
    }

    /// Sleeps until the next poll.
    ///
    /// # Panics
    ///
    /// As [`Wait::next_pause`].
    #[track_caller]
    pub fn pause(&self, state: impl Display) {
        thread::sleep(self.next_pause(state));
    }
}

/// Polls until a condition is true.
///
/// # Panics
///
/// If it is not after [`PATIENCE`].
#[track_caller]
pub fn eventually(condition: &str, mut is_true: impl FnMut() -> bool) {
    let wait = Wait::new();
    while !is_true() {
        wait.pause(format_args!("still false: {condition}"));
    }
}
