//! Keeps the memory of the process near the limit of its queries.
//!
//! The allocator keeps freed memory for some seconds, because new pages are expensive. A long query can collect more
//! than a gigabyte in that way, which counts for a scheduler although no operator holds it.

use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;

/// The process is measured whenever operators have taken or given back so many more bytes.
const INTERVAL_BYTES: usize = 16 << 20;
/// The bytes that the process may have beyond the limit.
const SLACK_BYTES: usize = 128 << 20;
/// The bytes by which it must grow between two releases.
const GROWTH_BYTES: usize = 32 << 20;

/// Decides when the allocator returns freed memory to the system.
#[derive(Debug, Default)]
pub(super) struct FreedMemory {
    /// The sum of all changes. It may wrap.
    changed: AtomicUsize,
    /// The least resident bytes since the last release. Caches and the program around GenomDB may exceed any limit.
    in_use: Mutex<usize>,
}

impl FreedMemory {
    /// Takes note that an operator has taken or given back `bytes` under a limit.
    pub(super) fn after_change(&self, bytes: usize, limit: usize) {
        let before = self.changed.fetch_add(bytes, Ordering::Relaxed);
        if (before % INTERVAL_BYTES).saturating_add(bytes) >= INTERVAL_BYTES {
            self.check(limit, resident_bytes, genomdb_kernels::release_freed_memory);
        }
    }

    fn check(&self, limit: usize, resident: impl Fn() -> Option<usize>, release: impl FnOnce()) {
        let Some(mut in_use) = self.in_use.try_lock().filter(|_| limit < usize::MAX) else { return };
        let Some(bytes) = resident() else { return };
        *in_use = bytes.min(*in_use);
        if bytes > limit.saturating_add(SLACK_BYTES).max(*in_use + GROWTH_BYTES) {
            release();
            *in_use = resident().unwrap_or(bytes);
        }
    }
}

/// Returns the resident memory of this process; `None` on other systems than Linux.
fn resident_bytes() -> Option<usize> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    line.split_whitespace().next()?.parse::<usize>().ok()?.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[test]
    fn memory_is_released_above_the_limit_and_again_only_after_growth() {
        let freed = FreedMemory::default();
        // The mebibytes of the process, those in use, and whether the rest is released under a limit of 500.
        let steps =
            [(600, 100, false), (700, 400, true), (1000, 900, true), (920, 900, false), (1100, 900, true)];
        for (mebibytes, in_use, is_released) in steps.into_iter().chain([(300, 200, false), (700, 200, true)])
        {
            let resident = Cell::new(mebibytes);
            freed.check(500 << 20, || Some(resident.get() << 20), || resident.set(in_use));
            assert_eq!(resident.get() == in_use, is_released, "{mebibytes}");
        }
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn the_process_is_measured() {
        let filled = std::hint::black_box(vec![1_u8; 32 << 20]);
        assert!(resident_bytes().unwrap() > filled.len());
    }
}
