//! The scrub: a node slowly reads all its values, so that damage is found while the other replicas are whole.

use std::time::{Duration, Instant};

use crate::{
    error::StorageError,
    kv::{KeyRange, ScanLimit, Timestamp},
    range::Space,
    runtime,
    state::Store,
};

/// The bytes that one step reads.
const STEP_BYTES: usize = 4 << 20;
/// The longest pause between two steps, so that a small node is scrubbed between its restarts.
const PAUSE_MAX: Duration = Duration::from_secs(600);

/// The progress of the scrub.
#[derive(Debug)]
pub(super) struct Scrub {
    period: Duration,
    last_step: Instant,
    /// The pause after that step, once it is known.
    pause: Option<Duration>,
    /// The keys that this pass has not read; `None` before the first step.
    rest: Option<KeyRange>,
}

impl Scrub {
    /// Returns a scrub that reads everything once in a `period`.
    pub(super) fn new(period: Duration) -> Self {
        Self { period, last_step: Instant::now(), pause: None, rest: None }
    }

    /// Reads the next values if their time has come. The store notes any damage that a read meets.
    pub(super) fn step(&mut self, store: &Store) {
        let pause = *self.pause.get_or_insert_with(|| {
            let steps = store.allocated_bytes().unwrap_or_default() / STEP_BYTES as u64 + 1;
            (self.period / u32::try_from(steps).unwrap_or(u32::MAX)).min(PAUSE_MAX)
        });
        if self.last_step.elapsed() < pause {
            return;
        }
        (self.last_step, self.pause) = (Instant::now(), None);
        if let Err(error) = self.read(store) {
            tracing::debug!(%error, "the scrub continues in another range");
        }
    }

    fn read(&mut self, store: &Store) -> Result<(), StorageError> {
        let view = store.view()?;
        let keys = match self.rest.take() {
            Some(keys) => keys,
            // A node that restarts often must not read the same ranges each time.
            None => {
                let groups = view.groups()?;
                let first =
                    groups.iter().map(|group| &group.descriptor.keys.start).min_by_key(|_| runtime::random());
                KeyRange { start: first.cloned().unwrap_or_default(), end: None }
            }
        };
        let limit = ScanLimit { entries: usize::MAX, bytes: STEP_BYTES };
        let read = view.scan_entries(Space::User, &keys, limit, Timestamp(0))?;
        self.rest = Some(read.result.next.unwrap_or_else(KeyRange::all));
        Ok(())
    }
}
