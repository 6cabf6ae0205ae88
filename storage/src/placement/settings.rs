//! The settings of placement, for operators of a cluster.

use std::time::Duration;

use bytes::Bytes;

use super::{ClusterId, codec, error::PlacementError};

/// Bounds of [`Settings::replicas`].
const REPLICAS: std::ops::RangeInclusive<usize> = 1..=9;

/// The settings of placement; stored in the registry, so that every driver decides alike.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Voters that a range shall have.
    ///
    /// Default: 3. Bounds: 1, 3, 5, 7 or 9: an even number survives no more failures than one fewer.
    pub replicas: usize,
    /// Keys of labels that name failure domains, the widest first. Voters of a range are spread over
    /// distinct values of the first key as far as possible, then of the second, and so on.
    ///
    /// Default: `zone`. Bounds: at most 8 keys.
    pub domains: Vec<String>,
    /// Size at which a range is split.
    ///
    /// Default: 512 MiB. Bounds: at least 64 KiB.
    pub range_bytes_max: u64,
    /// Writes each second at which a range is split, if they last for [`Self::load_split_after`].
    ///
    /// Default: 20,000. Bounds: at least 1.
    pub split_writes_per_second: u64,
    /// Reads each second at which a range is split, if they last for [`Self::load_split_after`].
    ///
    /// Default: 50,000. Bounds: at least 1.
    pub split_reads_per_second: u64,
    /// Time for which a range must be under load to be split. A small range is merged after ten times as long without
    /// a split or a write.
    ///
    /// Default: 60 s.
    pub load_split_after: Duration,
    /// Time without a report after which a node is not relied on: no replica is placed there, and its voters
    /// count as failed. Reports of ranges that are older are not acted on.
    ///
    /// Default: 5 s. Bounds: at least 1 ms.
    pub suspect_after: Duration,
    /// Time without a report after which the voters of a node are replaced.
    ///
    /// Default: 30 min. Bounds: at least [`Self::suspect_after`].
    pub down_after: Duration,
    /// Time after which a voter is lost whose node reports to lack the replica. This is for single replicas:
    /// a node with a new incarnation has lost all of them at once. It must be longer than a node takes to
    /// apply a split that its leader has applied.
    ///
    /// Default: 60 s.
    pub missing_after: Duration,
    /// Entries that a replica may lag and still count as up to date.
    ///
    /// Default: 1,000.
    pub lag_max: u64,
    /// Replicas being built on a node, or from a node that leads, at once.
    ///
    /// Default: 3. Bounds: at least 1.
    pub snapshots_per_node_max: usize,
    /// Replicas that begin to be built in any minute.
    ///
    /// Default: 15. Bounds: at least 1.
    pub moves_per_minute_max: usize,
    /// Changes of leaders under way at once.
    ///
    /// Default: 4. Bounds: at least 1.
    pub transfers_max: usize,
    /// Used part of a disk, in percent, above which its node gets no more replicas, unless there is room for
    /// four of the largest ranges.
    ///
    /// Default: 80. Bounds: 1..=99.
    pub disk_used_percent_max: u64,
    /// Time after which building a replica or changing voters is given up.
    ///
    /// Default: 10 min. Bounds: at least 1 ms.
    pub move_timeout: Duration,
    /// Time after which a change of leader or a split is given up; it is not tried again for as long.
    ///
    /// Default: 30 s. Bounds: at least 1 ms.
    pub step_timeout: Duration,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            replicas: 3,
            domains: vec!["zone".to_owned()],
            range_bytes_max: 512 << 20,
            split_writes_per_second: 20_000,
            split_reads_per_second: 50_000,
            load_split_after: Duration::from_secs(60),
            suspect_after: Duration::from_secs(5),
            down_after: Duration::from_secs(30 * 60),
            missing_after: Duration::from_secs(60),
            lag_max: 1_000,
            snapshots_per_node_max: 3,
            moves_per_minute_max: 15,
            transfers_max: 4,
            disk_used_percent_max: 80,
            move_timeout: Duration::from_secs(10 * 60),
            step_timeout: Duration::from_secs(30),
        }
    }
}

impl Settings {
    pub(crate) fn encode(&self) -> Bytes {
        codec::encode_cluster(ClusterId(0), self)
    }

    pub(crate) fn decode(bytes: Bytes) -> Result<Self, &'static str> {
        codec::decode_cluster(bytes).map(|(_, settings)| settings)
    }

    /// Returns the time after which reports show the effect of an order. Until then the order may wait for a
    /// quorum, a report may be on its way, and an older report still counts.
    pub(crate) fn shown_after(&self) -> Duration {
        self.suspect_after * 2
    }

    /// Checks the bounds.
    ///
    /// # Errors
    ///
    /// The error names the first field that is out of bounds.
    pub fn check(&self) -> Result<(), PlacementError> {
        match self.violation() {
            Some((field, _)) => Err(PlacementError::Setting { field }),
            None => Ok(()),
        }
    }

    /// Returns the first field that is out of bounds, and these bounds.
    pub(crate) fn violation(&self) -> Option<(&'static str, &'static str)> {
        let millisecond = Duration::from_millis(1);
        let checks = [
            ("replicas", "1, 3, 5, 7 or 9", REPLICAS.contains(&self.replicas) && self.replicas % 2 == 1),
            ("domains", "at most 8 keys", self.domains.len() <= 8),
            ("range_bytes_max", "at least 64 KiB", self.range_bytes_max >= 64 << 10),
            ("split_writes_per_second", "at least 1", self.split_writes_per_second >= 1),
            ("split_reads_per_second", "at least 1", self.split_reads_per_second >= 1),
            ("suspect_after", "at least 1 ms", self.suspect_after >= millisecond),
            ("down_after", "at least `suspect_after`", self.down_after >= self.suspect_after),
            ("snapshots_per_node_max", "at least 1", self.snapshots_per_node_max >= 1),
            ("moves_per_minute_max", "at least 1", self.moves_per_minute_max >= 1),
            ("transfers_max", "at least 1", self.transfers_max >= 1),
            ("disk_used_percent_max", "1 to 99", (1..=99).contains(&self.disk_used_percent_max)),
            ("move_timeout", "at least 1 ms", self.move_timeout >= millisecond),
            ("step_timeout", "at least 1 ms", self.step_timeout >= millisecond),
        ];
        checks.into_iter().find(|(_, _, within)| !within).map(|(field, bounds, _)| (field, bounds))
    }
}
