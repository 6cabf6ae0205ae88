//! Estimates how far a long query is. It first reads its tables, and then any rows that it has spilled.

use std::time::{Duration, Instant};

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

/// The counters from which the phase of a query follows, as one node reports them to another.
///
/// The work of reading tables is counted in rows, and that of reading files in [`FILE_ROW_BYTES`].
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WorkCounts {
    /// The rows that the scans are going to read.
    pub rows_planned: u64,
    /// The rows that they have read.
    pub rows_read: u64,
    /// The bytes that have been written to spill files.
    pub spill_bytes_written: u64,
    /// The bytes that have been read from them.
    pub spill_bytes_read: u64,
}

/// The bytes of a file that count as one row.
pub(crate) const FILE_ROW_BYTES: u64 = 32;

/// The work of one query, and the starts of its phases.
#[derive(Debug, Default)]
pub(crate) struct Phases(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    counts: WorkCounts,
    tables_began: Option<Instant>,
    /// The first read of a spill file since the last read of a table, and the bytes that had been read before it.
    spills_began: Option<(Instant, u64)>,
}

impl Phases {
    pub(crate) fn plan_rows(&self, rows: u64) {
        let planned = &mut self.0.lock().counts.rows_planned;
        *planned = planned.saturating_add(rows);
    }

    pub(crate) fn read_rows(&self, rows: u64, now: Instant) {
        let state = &mut *self.0.lock();
        if rows > 0 {
            state.counts.rows_read += rows;
            state.tables_began.get_or_insert(now);
            state.spills_began = None;
        }
    }

    pub(super) fn write_spill(&self, bytes: u64) {
        self.0.lock().counts.spill_bytes_written += bytes;
    }

    pub(super) fn read_spill(&self, bytes: u64, now: Instant) {
        let state = &mut *self.0.lock();
        if bytes > 0 {
            state.spills_began.get_or_insert((now, state.counts.spill_bytes_read));
            state.counts.spill_bytes_read += bytes;
        }
    }

    pub(super) fn counts(&self) -> WorkCounts {
        self.0.lock().counts
    }

    /// Adds the work of another node between two of its reports.
    pub(super) fn add(&self, [before, after]: [&WorkCounts; 2], now: Instant) {
        let more = |of: fn(&WorkCounts) -> u64| of(after).saturating_sub(of(before));
        self.plan_rows(more(|counts| counts.rows_planned));
        self.write_spill(more(|counts| counts.spill_bytes_written));
        self.read_spill(more(|counts| counts.spill_bytes_read), now);
        self.read_rows(more(|counts| counts.rows_read), now);
    }

    /// Returns the current phase; `None` if its end is unknown.
    pub(super) fn current(&self, now: Instant) -> Option<Phase> {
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
        let State { counts, tables_began, spills_began } = *self.0.lock();
        let of_spills = |began| {
            estimate("reading spilled rows", began, counts.spill_bytes_read, counts.spill_bytes_written)
        };
        let of_tables =
            || estimate("reading tables", (tables_began?, 0), counts.rows_read, counts.rows_planned);
        spills_began.and_then(of_spills).or_else(of_tables)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_phase_has_its_own_speed() {
        let (phases, start) = (Phases::default(), Instant::now());
        let at = |seconds| start + Duration::from_secs(seconds);
        let current =
            |seconds| phases.current(at(seconds)).map(|own| (own.name, own.percent, own.remaining.as_secs()));
        phases.plan_rows(100);
        phases.read_rows(1, at(0));
        assert_eq!(current(1), None);
        phases.read_rows(24, at(9));
        assert_eq!(current(10), Some(("reading tables", 25, 30)));
        // An operator may read spilled rows while the table is still being read.
        phases.write_spill(1000);
        phases.read_spill(100, at(11));
        phases.read_rows(25, at(12));
        assert_eq!(current(20), Some(("reading tables", 50, 20)));
        phases.read_rows(50, at(39));
        assert_eq!(current(40), None);
        phases.read_spill(100, at(40));
        // Another node reads the next bytes.
        let before = WorkCounts { spill_bytes_read: 7, ..WorkCounts::default() };
        phases.add([&before, &WorkCounts { spill_bytes_read: 207, ..before }], at(45));
        assert_eq!(current(50), Some(("reading spilled rows", 40, 20)));
        phases.read_spill(600, at(70));
        assert_eq!(current(70), None);
    }
}
