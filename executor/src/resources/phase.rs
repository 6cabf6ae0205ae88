//! Estimates how far a long query is. It first reads its tables, and then any rows that it has spilled.

use std::{
    sync::{
        OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use parking_lot::Mutex;

/// The time for which a phase must have run before its speed is known.
const SETTLED: Duration = Duration::from_secs(2);

/// The current phase of a query.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Phase {
    /// `reading tables` or `reading spilled rows`.
    pub name: &'static str,
    /// The share of the phase that is done, from 0 to 99.
    pub percent: u8,
    /// The time until the phase ends, at its speed so far.
    pub remaining: Duration,
}

/// The starts of the phases of one query, and the bytes of its spill files.
#[derive(Debug, Default)]
pub(crate) struct Phases {
    tables_began: OnceLock<Instant>,
    /// The first read of a spill file since the last read of a table, and the bytes that had been read before it.
    spills_began: Mutex<Option<(Instant, u64)>>,
    written: AtomicU64,
    read: AtomicU64,
}

impl Phases {
    pub(super) fn read_table(&self, now: Instant) {
        self.tables_began.get_or_init(|| now);
        *self.spills_began.lock() = None;
    }

    pub(super) fn write_spill(&self, bytes: u64) {
        self.written.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(super) fn read_spill(&self, bytes: u64, now: Instant) {
        self.spills_began.lock().get_or_insert((now, self.read.fetch_add(bytes, Ordering::Relaxed)));
    }

    /// Returns the phase of a query that has read so many of its planned blocks; `None` if its end is unknown.
    pub(super) fn current(&self, (blocks, planned): (u64, u64), now: Instant) -> Option<Phase> {
        let estimate = |name, (began, before): (Instant, u64), done: u64, all: u64| {
            let elapsed = now.saturating_duration_since(began);
            (elapsed >= SETTLED && before < done && done < all).then(|| Phase {
                name,
                percent: (u128::from(done) * 100 / u128::from(all)) as u8,
                remaining: Duration::try_from_secs_f64(
                    elapsed.as_secs_f64() * (all - done) as f64 / (done - before) as f64,
                )
                .unwrap_or(Duration::MAX),
            })
        };
        let [read, written] = [&self.read, &self.written].map(|bytes| bytes.load(Ordering::Relaxed));
        let spills =
            self.spills_began.lock().and_then(|began| estimate("reading spilled rows", began, read, written));
        spills.or_else(|| estimate("reading tables", (*self.tables_began.get()?, 0), blocks, planned))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_phase_has_its_own_speed() {
        let (phases, start) = (Phases::default(), Instant::now());
        let at = |seconds| start + Duration::from_secs(seconds);
        let current = |blocks, seconds| {
            phases
                .current((blocks, 100), at(seconds))
                .map(|own| (own.name, own.percent, own.remaining.as_secs()))
        };
        phases.read_table(at(0));
        assert_eq!([current(1, 1), current(25, 10)], [None, Some(("reading tables", 25, 30))]);
        // An operator may read spilled rows while the table is still being read.
        phases.write_spill(1000);
        phases.read_spill(100, at(11));
        phases.read_table(at(12));
        assert_eq!([current(50, 20), current(100, 40)], [Some(("reading tables", 50, 20)), None]);
        phases.read_spill(100, at(40));
        phases.read_spill(200, at(45));
        assert_eq!(current(100, 50), Some(("reading spilled rows", 40, 20)));
        phases.read_spill(600, at(70));
        assert_eq!(current(100, 70), None);
    }
}
