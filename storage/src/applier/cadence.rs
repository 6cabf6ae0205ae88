//! The spacing of checkpoints. Each writes redb's whole allocator, so those of a large state file are rarer.

use std::time::Duration;

/// Bytes of the state file for each byte of its allocator.
const FILE_BYTES_PER_ALLOCATOR_BYTE: u64 = 8192;
/// Bytes that are applied for each byte that a checkpoint costs.
const APPLIED_PER_COST: u64 = 8;
/// The most bytes between two checkpoints, which a crash has to replay.
const BYTES_MAX: u64 = 8 << 30;
/// The bytes per second that checkpoints by the clock may write.
const COST_PER_SECOND: u64 = 8 << 20;

/// The bytes and the time after which a checkpoint is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Cadence {
    pub(super) bytes: u64,
    pub(super) interval: Duration,
}

impl Cadence {
    /// Returns the cadence for a state file of a length, if its checkpoints cost too much for this one.
    pub(super) fn spaced_for(self, file_bytes: u64) -> Option<Self> {
        /// A checkpoint that costs less is not worth delaying.
        const COST_MIN: u64 = 4 << 20;
        let cost = file_bytes / FILE_BYTES_PER_ALLOCATOR_BYTE;
        (cost >= COST_MIN).then(|| Self {
            bytes: self.bytes.max((cost * APPLIED_PER_COST).min(BYTES_MAX)),
            interval: self.interval.max(Duration::from_millis(cost * 1000 / COST_PER_SECOND)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checkpoints_of_a_large_file_are_spaced_by_their_cost() {
        let usual = Cadence { bytes: 48 << 20, interval: Duration::from_secs(1) };
        assert_eq!(usual.spaced_for(20 << 30), None);
        assert_eq!(
            usual.spaced_for(2 << 40),
            Some(Cadence { bytes: 2 << 30, interval: Duration::from_secs(32) })
        );
        assert_eq!(usual.spaced_for(16 << 40).map(|spaced| spaced.bytes), Some(BYTES_MAX));
    }
}
