//! The progress of a load while it runs.

use std::time::{Duration, Instant};

/// The phase of a load.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Reading a sorted file and writing its blocks.
    Loading,
    /// Reading a file that is not sorted, and sorting its records.
    Sorting,
    /// Merging the sorted records and writing the blocks.
    Merging,
    /// Writing the index and making the load visible.
    Publishing,
}

/// The progress of a load.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The phase of the load.
    pub phase: Phase,
    /// Records that went through this phase.
    pub records: u64,
    /// Records of the file; known once it is read.
    pub records_total: Option<u64>,
    /// Bytes of the file, as it is stored, that have been read.
    pub bytes_read: u64,
    /// Bytes of the file; unknown for a stream.
    pub bytes_total: Option<u64>,
}

/// Calls back at most ten times a second, and at each change of phase.
pub(crate) struct Reporter<'a> {
    callback: &'a (dyn Fn(Progress) + Sync),
    last: Option<(Phase, Instant)>,
}

const INTERVAL: Duration = Duration::from_millis(100);

impl<'a> Reporter<'a> {
    pub(crate) fn new(callback: &'a (dyn Fn(Progress) + Sync)) -> Self {
        Self { callback, last: None }
    }

    pub(crate) fn report(&mut self, progress: Progress) {
        let now = Instant::now();
        let soon = |(phase, at): (Phase, Instant)| phase == progress.phase && now < at + INTERVAL;
        if !self.last.is_some_and(soon) {
            self.last = Some((progress.phase, now));
            (self.callback)(progress);
        }
    }
}
