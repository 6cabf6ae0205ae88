//! The options of a run.

use std::time::Duration;

use crate::{
    config::{Config, RaftConfig, Sabotage},
    placement::Settings,
    range::NodeId,
};

/// Largest error of a clock, either way.
pub(super) const SKEW_MAX: Duration = Duration::from_millis(400);
/// Error of a single clock that all others correct.
pub(super) const STEP: Duration = Duration::from_secs(3600);
/// Largest difference between nodes that take the middle of their clocks: the longest time of a response.
pub(super) const AGREEMENT: Duration = Duration::from_millis(400);
/// Largest age of a stale read, as the store promises it.
pub(super) const STALE_BOUND: Duration = Duration::from_millis(700);

/// The options of a run.
#[derive(Clone, Debug)]
pub(crate) struct Options {
    /// Number of nodes.
    pub(crate) nodes: usize,
    /// Whether the last node joins as a read replica.
    pub(crate) has_read_replica: bool,
    /// Time for which there are faults.
    pub(crate) faults_for: Duration,
    /// Longest time that the cluster may take to recover afterwards.
    pub(crate) heal_within: Duration,
    /// The faults; a fault that is named more often is more likely.
    pub(crate) faults: Vec<Fault>,
    /// The accident that comes before the faults.
    pub(crate) accident: Option<Accident>,
    /// Longest pause between two faults.
    pub(crate) pause_max: Duration,
    /// Probability that a request is delivered twice.
    pub(crate) duplicates: f64,
    pub(crate) sabotage: Sabotage,
    /// Whether the placement driver repairs and moves; if not, it has a timeout of an hour.
    pub(crate) hasty: bool,
    /// Whether small ranges are merged after some seconds without a write.
    pub(crate) merges: bool,
    /// Prints every event.
    pub(crate) print: bool,
}

/// A fault, or an action of an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// A node neither hears nor reaches any other node.
    Isolate,
    /// Two sets of nodes do not hear each other.
    Partition,
    /// One node does not hear another.
    OneWay,
    /// Messages take long, and overtake each other.
    Slow,
    /// Messages get lost.
    Lossy,
    /// All messages from and to a node wait for a while.
    Pause,
    /// A process dies.
    Kill,
    /// A machine loses power, at any write of its disk.
    PowerCut,
    /// All machines lose power.
    PowerCutAll,
    /// A node is stopped in order and started again.
    Restart,
    /// A machine comes back with an empty disk.
    LostDisk,
    /// A disk has no space.
    DiskFull,
    /// A clock is wrong.
    Skew,
    /// One clock is wrong by an hour, while all nodes hear each other.
    Step,
    /// A range is split.
    Split,
    /// A range is merged into the one before it.
    Merge,
    /// Replicas fall asleep in the midst of requests.
    Sleep,
    /// The callers pause for so long that ranges fall asleep.
    Lull,
    /// A value is damaged on one node.
    Damage,
    /// Large values are written again, so that blob files have space to reclaim.
    Overwrite,
    /// All nodes vacuum their files.
    Vacuum,
    /// A node is drained, and used again later.
    Drain,
    /// A read replica is promoted.
    Promote,
    /// A range gets another leader.
    Transfer,
}

/// An accident of an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Accident {
    /// A disk is restored from a snapshot, once or twice.
    OldSnapshot,
    /// A disk is replaced, and comes back.
    OldDisk,
    /// All disks are restored from snapshots of different moments.
    RestoreAll,
    /// A machine starts a second cluster at its address.
    Reinstall,
    /// A copy of a disk starts while the original runs.
    Clone,
    /// Two machines get each other's addresses.
    SwapAddresses,
    /// A node is removed, and its machine joins again.
    AddAgain,
}

impl Accident {
    /// Returns each accident in turn.
    pub(crate) const fn from_seed(seed: u64) -> Self {
        use Accident::*;
        [OldDisk, OldSnapshot, RestoreAll, Clone, Reinstall, SwapAddresses, AddAgain][(seed % 7) as usize]
    }
}

impl Options {
    /// Returns the options of a run of `nodes` nodes with every kind of fault.
    pub(crate) fn new(nodes: usize) -> Self {
        use Fault::*;
        Self {
            nodes,
            has_read_replica: false,
            faults_for: Duration::from_secs(30),
            heal_within: Duration::from_secs(180),
            faults: vec![
                Isolate,
                Isolate,
                Partition,
                Partition,
                OneWay,
                Slow,
                Slow,
                Lossy,
                Pause,
                Kill,
                Kill,
                PowerCut,
                PowerCut,
                PowerCutAll,
                Restart,
                LostDisk,
                DiskFull,
                Skew,
                Skew,
                Step,
                Split,
                Split,
                Split,
                Split,
                Merge,
                Merge,
                Merge,
                Merge,
                Sleep,
                Sleep,
                Lull,
                Damage,
                Overwrite,
                Overwrite,
                Overwrite,
                Vacuum,
                Drain,
                Promote,
                Transfer,
                Transfer,
            ],
            accident: None,
            pause_max: Duration::from_millis(2500),
            duplicates: 0.03,
            sabotage: Sabotage::default(),
            hasty: true,
            merges: false,
            print: false,
        }
    }

    pub(super) const fn joins_as_read_replica(&self, machine: NodeId) -> bool {
        self.has_read_replica && machine.0 == self.nodes as u64
    }

    /// Returns the settings of the store: all sizes are small, so that a minute has a bit of everything.
    pub(super) fn config(&self) -> Config {
        Config {
            cache_bytes: 1 << 20,
            segment_bytes: 16 << 10,
            group_bytes_max: 8 << 10,
            checkpoint_bytes: 16 << 10,
            checkpoint_interval: Duration::from_millis(700),
            disk_reserve_bytes: 64 << 10,
            request_timeout: Duration::from_secs(5),
            attempt_timeout: Duration::from_millis(1500),
            transaction_timeout: Duration::from_secs(2),
            raft: RaftConfig {
                heartbeat_interval: Duration::from_millis(150),
                election_timeout: Duration::from_millis(600),
                snapshot_timeout: Duration::from_secs(2),
                log_bytes_max: 8 << 10,
            },
            sabotage: self.sabotage,
            ..Config::default()
        }
    }

    /// Settings of placement: repairs within seconds.
    pub(super) fn placement(&self) -> Settings {
        let hour = Duration::from_secs(3600);
        Settings {
            suspect_after: Duration::from_millis(1500),
            down_after: if self.hasty { Duration::from_secs(8) } else { hour },
            missing_after: if self.hasty { Duration::from_secs(6) } else { hour },
            load_split_after: if self.merges { Duration::from_millis(600) } else { hour },
            move_timeout: Duration::from_secs(20),
            step_timeout: Duration::from_secs(5),
            moves_per_minute_max: 600,
            ..Settings::default()
        }
    }
}
