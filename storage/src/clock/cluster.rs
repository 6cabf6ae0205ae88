//! The time of a cluster: the median of its nodes' clocks.
//!
//! Deadlines are moments of the day, set on one machine and judged on another. Nodes therefore send each other
//! the time, and each takes the median: one clock that is wrong, or jumps, changes nothing.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
    time::Duration,
};

use parking_lot::Mutex;

use super::Clock;
use crate::{kv::Timestamp, range::NodeId};

/// Responses that took longer are ignored: the time in them may be off by half of the round trip.
const WAY_MAX: Duration = Duration::from_millis(400);

/// A clock that the other nodes keep right.
///
/// Of three or more clocks it shows the median. Of two it shows the earlier: a value with a time to live stays
/// too long rather than be gone too early.
#[derive(Debug)]
pub(crate) struct ClusterClock {
    own: Arc<dyn Clock>,
    /// Whether the clock of this process counts along with the others; not that of a process that is no node.
    counts: bool,
    others: Mutex<BTreeMap<NodeId, PeerClock>>,
    /// Bounds of the time of day, in milliseconds ahead of the steady clock of this process.
    lowest: AtomicI64,
    highest: AtomicI64,
}

/// The clock of another node.
#[derive(Clone, Copy, Debug)]
struct PeerClock {
    /// Milliseconds ahead of the steady clock of this process.
    ahead: i64,
    /// Whether the node reported it itself.
    directly: bool,
}

fn millis(time: Duration) -> i64 {
    i64::try_from(time.as_millis()).unwrap_or(i64::MAX)
}

impl ClusterClock {
    /// The clock of a node.
    pub(crate) fn for_node(own: Arc<dyn Clock>) -> Self {
        Self::new(own, true)
    }

    /// The clock of a client: it goes by those of the nodes.
    pub(crate) fn for_client(own: Arc<dyn Clock>) -> Self {
        Self::new(own, false)
    }

    fn new(own: Arc<dyn Clock>, counts: bool) -> Self {
        let (lowest, highest) = (AtomicI64::new(i64::MIN), AtomicI64::new(i64::MAX));
        Self { own, counts, others: Mutex::default(), lowest, highest }
    }

    /// Returns the time that the clock of this machine shows.
    pub(crate) fn own(&self) -> Timestamp {
        self.own.wall()
    }

    /// Whether another node has reported its time.
    pub(crate) fn has_heard(&self) -> bool {
        !self.others.lock().is_empty()
    }

    /// Learns the time of a node, and of those that it knows, from its response to a request sent at `sent_at`.
    pub(crate) fn learn(
        &self,
        node: NodeId,
        reported: Timestamp,
        others: &[(NodeId, Timestamp)],
        sent_at: Duration,
    ) {
        let received_at = self.own.now();
        let way = received_at.saturating_sub(sent_at);
        if way > WAY_MAX {
            return;
        }
        let moment = millis(sent_at + way / 2);
        let ahead =
            |reported: Timestamp| i64::try_from(reported.0).unwrap_or(i64::MAX).saturating_sub(moment);
        let mut heard = self.others.lock();
        heard.insert(node, PeerClock { ahead: ahead(reported), directly: true });
        for (other, reported) in others {
            // A node's own word counts more than that of others, also while it does not respond.
            let known = heard.entry(*other).or_insert(PeerClock { ahead: 0, directly: false });
            if !known.directly {
                known.ahead = ahead(*reported);
            }
        }
        self.bound(&heard);
    }

    /// Forgets every other node but these.
    pub(crate) fn keep(&self, nodes: impl Fn(NodeId) -> bool) {
        let mut heard = self.others.lock();
        heard.retain(|node, _| nodes(*node));
        self.bound(&heard);
    }

    /// Returns the time of each node that reported it itself. Hearsay is not passed on: each step would add its error.
    pub(crate) fn others(&self) -> Vec<(NodeId, Timestamp)> {
        let now = millis(self.own.now());
        let time = |heard: &PeerClock| Timestamp(u64::try_from(now.saturating_add(heard.ahead)).unwrap_or(0));
        let heard = self.others.lock();
        heard.iter().filter(|(_, heard)| heard.directly).map(|(node, heard)| (*node, time(heard))).collect()
    }

    /// With the clock of this process, the middle one is between the two in the middle of the others.
    fn bound(&self, heard: &BTreeMap<NodeId, PeerClock>) {
        let mut ahead: Vec<i64> = heard.values().map(|heard| heard.ahead).collect();
        ahead.sort_unstable();
        let at = |index: Option<usize>| index.and_then(|index| ahead.get(index).copied());
        let (lowest, highest) = if self.counts {
            let middle = ahead.len() / 2;
            (at(middle.checked_sub(1)), at(Some(middle)))
        } else {
            let middle = at(ahead.len().checked_sub(1).map(|last| last / 2));
            (middle, middle)
        };
        self.lowest.store(lowest.unwrap_or(i64::MIN), Ordering::Relaxed);
        self.highest.store(highest.unwrap_or(i64::MAX), Ordering::Relaxed);
    }
}

impl Clock for ClusterClock {
    fn now(&self) -> Duration {
        self.own.now()
    }

    fn wall(&self) -> Timestamp {
        let (lowest, highest) = (self.lowest.load(Ordering::Relaxed), self.highest.load(Ordering::Relaxed));
        let own = self.own.wall();
        if (lowest, highest) == (i64::MIN, i64::MAX) {
            return own;
        }
        let now = millis(self.own.now());
        let ahead = i64::try_from(own.0).unwrap_or(i64::MAX).saturating_sub(now);
        // Not `clamp`: the two are not read in one moment.
        let ahead = ahead.max(lowest).min(highest);
        Timestamp(u64::try_from(now.saturating_add(ahead)).unwrap_or(0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3_600_000;
    const NOON: u64 = 1_700_000_000_000;

    /// A clock that is stopped, at noon or so much later.
    #[derive(Debug)]
    struct FixedClock(AtomicI64);

    impl Clock for FixedClock {
        fn now(&self) -> Duration {
            Duration::from_secs(100)
        }

        fn wall(&self) -> Timestamp {
            Timestamp(NOON.saturating_add_signed(self.0.load(Ordering::Relaxed)))
        }
    }

    fn fixed(late: i64) -> Arc<FixedClock> {
        Arc::new(FixedClock(AtomicI64::new(late)))
    }

    #[test]
    fn the_middle_of_three_and_the_earlier_of_two() {
        let hour = i64::try_from(HOUR).unwrap();
        let own = fixed(0);
        let clock = ClusterClock::for_node(Arc::clone(&own) as Arc<dyn Clock>);
        let now = own.now();
        own.0.store(hour, Ordering::Relaxed);
        assert_eq!(clock.wall(), Timestamp(NOON + HOUR), "alone, it shows what it has");
        clock.learn(NodeId(2), Timestamp(NOON + 5), &[], now);
        assert_eq!(clock.wall(), Timestamp(NOON + 5));
        own.0.store(-hour, Ordering::Relaxed);
        assert_eq!(clock.wall(), Timestamp(NOON - HOUR));
        // The third one is known by the second.
        clock.learn(NodeId(2), Timestamp(NOON + 5), &[(NodeId(3), Timestamp(NOON + 9))], now);
        assert_eq!(clock.wall(), Timestamp(NOON + 5));
        own.0.store(hour, Ordering::Relaxed);
        assert_eq!(clock.wall(), Timestamp(NOON + 9));
        own.0.store(7, Ordering::Relaxed);
        assert_eq!(clock.wall(), Timestamp(NOON + 7));
        assert_eq!(clock.others(), [(NodeId(2), Timestamp(NOON + 5))]);
        clock.keep(|node| node == NodeId(2));
        own.0.store(hour, Ordering::Relaxed);
        assert_eq!(clock.wall(), Timestamp(NOON + 5));
    }

    #[test]
    fn what_a_node_reports_itself_counts_and_a_late_reply_does_not() {
        let own = fixed(0);
        let clock = ClusterClock::for_client(Arc::clone(&own) as Arc<dyn Clock>);
        let now = own.now();
        clock.learn(NodeId(1), Timestamp(NOON + HOUR), &[], now.saturating_sub(WAY_MAX * 2));
        assert_eq!(clock.wall(), Timestamp(NOON));
        clock.learn(NodeId(1), Timestamp(NOON + 1), &[], now);
        assert_eq!(clock.wall(), Timestamp(NOON + 1), "that of a stranger has no say");
        clock.learn(NodeId(2), Timestamp(NOON + 2), &[(NodeId(1), Timestamp(NOON + HOUR))], now);
        assert_eq!(clock.wall(), Timestamp(NOON + 1));
        clock.learn(NodeId(3), Timestamp(NOON + HOUR), &[], now);
        assert_eq!(clock.wall(), Timestamp(NOON + 2));
    }
}
