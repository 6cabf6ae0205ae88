//! The other nodes that a node knows, stored in its directory: through them it finds its cluster again.
//!
//! ```text
//! PEERS   node address                      the address of each node, as the placement driver reports it
//!         log node incarnation segment byte the end of the node's durable log, as it last reported
//!         held node incarnation segment byte the end of this node's log that the node has yet to confirm
//!         outdated incarnation              this node's directories up to this incarnation are outdated
//!         reports number                    numbers of this node's reports are below this one
//! ```
//! The file is written under another name and renamed.

use std::{
    cmp::Ordering,
    collections::{BTreeMap, BTreeSet},
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use parking_lot::Mutex;

use crate::{
    data_directory::write_text,
    disk::Disk,
    error::StorageError,
    kv::Timestamp,
    log::LogEnd,
    range::NodeId,
    rpc::{Hello, LastHeard, Peer},
};

/// The most bytes that are read of `PEERS`.
const TEXT_BYTES_MAX: u64 = 1 << 20;
/// Numbers for reports that are taken in advance: about a day's milliseconds.
const REPORTS_AHEAD: u64 = 100_000_000;

/// The file `PEERS`, and its content.
#[derive(Debug)]
pub(crate) struct PeersFile {
    directory: PathBuf,
    disk: Arc<dyn Disk>,
    own: NodeId,
    known: Mutex<PeersState>,
}

#[derive(Debug, Default)]
struct PeersState {
    stored: Stored,
    /// Whether the ends of logs have changed since they were written.
    is_newer: bool,
    /// The addresses of other nodes, as they announced them since this process began.
    announced: BTreeMap<NodeId, String>,
    /// The nodes at whose address another cluster has responded, and they have not since.
    displaced: BTreeSet<NodeId>,
    /// Number of the last report.
    report: u64,
    /// The incarnation and the end of the log with which this node started.
    start: (u64, LogEnd),
    is_closed: bool,
}

/// The content of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Stored {
    peers: Vec<Peer>,
    logs: BTreeMap<NodeId, (u64, LogEnd)>,
    held: BTreeMap<NodeId, (u64, LogEnd)>,
    outdated: Option<u64>,
    reports: u64,
}

impl PeersFile {
    /// Reads the file of the node `own`; a missing file counts as empty.
    pub(crate) fn open(directory: &Path, own: NodeId, disk: &Arc<dyn Disk>) -> Result<Self, StorageError> {
        let path = directory.join("PEERS");
        let text = match disk.open(&path, false) {
            Ok(file) => (|| {
                let length = file.len()?.min(TEXT_BYTES_MAX);
                let mut bytes = vec![0; usize::try_from(length).unwrap_or(0)];
                file.read_exact_at(&mut bytes, 0)?;
                Ok(String::from_utf8_lossy(&bytes).into_owned())
            })(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(String::new()),
            Err(error) => Err(error),
        };
        let text = text.map_err(|error| StorageError::io("read", &path, error))?;
        let mut stored = Stored::default();
        for line in text.lines() {
            if stored.read(line, own).is_none() {
                // The other nodes announce their addresses and the ends of their logs again.
                tracing::warn!(line, path = %path.display(), "a line is damaged");
            }
        }
        let known = PeersState { report: stored.reports, stored, ..PeersState::default() };
        Ok(Self { directory: directory.to_owned(), disk: Arc::clone(disk), own, known: Mutex::new(known) })
    }

    pub(crate) fn directory(&self) -> &Path {
        &self.directory
    }

    /// Returns the other nodes.
    pub(crate) fn known(&self) -> Vec<Peer> {
        self.known.lock().stored.peers.clone()
    }

    /// Keeps the nodes of the cluster and their addresses, durably.
    pub(crate) fn keep(&self, peers: &[Peer]) -> Result<(), StorageError> {
        let mut peers: Vec<Peer> = peers.iter().filter(|peer| peer.node != self.own).cloned().collect();
        peers.sort_by_key(|peer| peer.node);
        let mut known = self.known.lock();
        if known.stored.peers == peers {
            return Ok(());
        }
        let mut next = known.stored.clone();
        for ends in [&mut next.logs, &mut next.held] {
            ends.retain(|node, _| peers.iter().any(|peer| peer.node == *node));
        }
        next.peers = peers;
        self.write(&mut known, next)
    }

    /// Returns the addresses of other nodes, as they announced them since this process began.
    pub(crate) fn announced(&self) -> Vec<Peer> {
        let known = self.known.lock();
        known.announced.iter().map(|(node, address)| Peer { node: *node, address: address.clone() }).collect()
    }

    pub(super) fn set_displaced(&self, node: NodeId, is_displaced: bool) {
        let displaced = &mut self.known.lock().displaced;
        let _changed = if is_displaced { displaced.insert(node) } else { displaced.remove(&node) };
    }

    pub(super) fn is_displaced(&self, node: NodeId) -> bool {
        self.known.lock().displaced.contains(&node)
    }

    /// Notes the address of a node and the end of its log; returns what was heard of its directory before.
    pub(crate) fn heard(&self, hello: &Hello) -> LastHeard {
        if hello.node == self.own || hello.node == NodeId(0) {
            return LastHeard::default();
        }
        let mut known = self.known.lock();
        let before = known.stored.logs.get(&hello.node).copied().unwrap_or_default();
        let reported = (hello.incarnation, hello.log_end);
        // A node with an old copy of its directory may have another address than the right one.
        if reported >= before {
            known.announced.insert(hello.node, hello.address.clone());
            known.stored.logs.insert(hello.node, reported);
            known.is_newer |= reported > before;
        }
        match hello.incarnation.cmp(&before.0) {
            Ordering::Less => LastHeard::Successor(before.0),
            Ordering::Equal => LastHeard::LogEnd(before.1),
            // A directory that was made later has a log of its own.
            Ordering::Greater => {
                self.save(&mut known);
                LastHeard::default()
            }
        }
    }

    /// Writes the ends of the logs to the file, if they are new.
    pub(crate) fn keep_heard(&self) {
        let mut known = self.known.lock();
        if known.is_newer {
            self.save(&mut known);
        }
    }

    /// Writes the file for the last time: tasks that end later must leave the directory to the next start.
    pub(crate) fn close(&self) {
        self.keep_heard();
        self.known.lock().is_closed = true;
    }

    /// Notes the directory and the log with which the node starts; returns whether they are known to be outdated.
    pub(super) fn begin(&self, incarnation: u64, end: LogEnd) -> bool {
        let mut known = self.known.lock();
        known.start = (incarnation, end);
        known.stored.held.retain(|_, (of, _)| *of == incarnation);
        known.stored.outdated.take_if(|newest| *newest < incarnation);
        known.stored.outdated.is_some()
    }

    /// Notes that this directory is outdated, and that its successor needs a higher incarnation than `newest`.
    pub(crate) fn mark_outdated(&self, newest: u64) {
        let mut known = self.known.lock();
        known.stored.outdated = known.stored.outdated.max(Some(newest));
        self.save(&mut known);
    }

    /// Returns the lowest incarnation that a successor of this directory may have.
    pub(super) fn next_incarnation(&self) -> u64 {
        self.known.lock().stored.outdated.map_or(0, |newest| newest.saturating_add(1))
    }

    /// Keeps the log end of this start for the nodes that have not confirmed it: the log of an old copy grows, and
    /// would hide what it lacks.
    pub(super) fn hold(&self, is_unconfirmed: impl Fn(NodeId) -> bool) {
        let mut known = self.known.lock();
        let PeersState { stored: Stored { peers, held, .. }, start, .. } = &mut *known;
        let before = held.len();
        for peer in peers.iter().filter(|peer| is_unconfirmed(peer.node)) {
            held.entry(peer.node).or_insert(*start);
        }
        if held.len() > before {
            self.save(&mut known);
        }
    }

    /// Ends [`Self::hold`] for a node, if that can be made durable.
    pub(super) fn release(&self, node: NodeId) {
        let mut known = self.known.lock();
        if known.stored.held.contains_key(&node) {
            let mut next = known.stored.clone();
            next.held.remove(&node);
            let _again_at_the_next_greeting = self.write(&mut known, next);
        }
    }

    /// Returns the end of this node's log that is sent to another; `current` is given if that has confirmed it.
    pub(super) fn end_for(&self, node: NodeId, current: Option<LogEnd>) -> LogEnd {
        let known = self.known.lock();
        known.stored.held.get(&node).map(|(_, end)| *end).or(current).unwrap_or(known.start.1)
    }

    /// Writes the file; on a full disk, [`Self::keep_heard`] does that later.
    fn save(&self, known: &mut PeersState) {
        if let Err(error) = self.write(known, known.stored.clone()) {
            known.is_newer = true;
            tracing::debug!(%error, "peer information was not saved");
        }
    }

    /// Returns the number of the next report, which grows whatever the clock does, through restarts too.
    pub(crate) fn next_report(&self, now: Timestamp) -> u64 {
        let mut known = self.known.lock();
        known.report = now.0.max(known.report + 1);
        if known.report >= known.stored.reports {
            let next = Stored { reports: known.report.saturating_add(REPORTS_AHEAD), ..known.stored.clone() };
            if let Err(error) = self.write(&mut known, next) {
                // The number only matters to a restart with a clock that was set back.
                tracing::debug!(%error, "the number of the next report is not saved");
            }
        }
        known.report
    }

    fn write(&self, known: &mut PeersState, next: Stored) -> Result<(), StorageError> {
        if known.is_closed {
            return Err(StorageError::Closed);
        }
        write_text(&self.directory, "PEERS", &next.text(), self.disk.as_ref())?;
        (known.stored, known.is_newer) = (next, false);
        Ok(())
    }
}

impl Stored {
    /// Takes over a line of the file; `None` if the line is damaged.
    fn read(&mut self, line: &str, own: NodeId) -> Option<()> {
        let mut words = line.split(' ');
        let first = words.next()?;
        let mut number = || words.next()?.parse::<u64>().ok();
        match first {
            "log" | "held" => {
                let (node, incarnation) = (NodeId(number()?), number()?);
                let end = LogEnd { segment: number()?, offset: number()? };
                let ends = if first == "log" { &mut self.logs } else { &mut self.held };
                ends.insert(node, (incarnation, end));
            }
            "outdated" => self.outdated = Some(number()?),
            "reports" => self.reports = number()?,
            node => {
                let node = NodeId(node.parse().ok()?);
                let address = words.next().filter(|address| address.contains(':'))?.to_owned();
                if node != own {
                    self.peers.push(Peer { node, address });
                }
            }
        }
        Some(())
    }

    fn text(&self) -> String {
        let peers = self.peers.iter().map(|Peer { node, address }| format!("{node} {address}\n"));
        let logs = [("log", &self.logs), ("held", &self.held)].into_iter().flat_map(|(name, ends)| {
            ends.iter().map(move |(node, (incarnation, LogEnd { segment, offset }))| {
                format!("{name} {node} {incarnation} {segment} {offset}\n")
            })
        });
        let outdated = self.outdated.map(|newest| format!("outdated {newest}\n"));
        let reports = (self.reports > 0).then(|| format!("reports {}\n", self.reports));
        peers.chain(logs).chain(outdated).chain(reports).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::SimulatedDisk;

    fn peer(node: u64, address: &str) -> Peer {
        Peer { node: NodeId(node), address: address.into() }
    }

    fn open(disk: &SimulatedDisk) -> PeersFile {
        let disk: Arc<dyn Disk> = Arc::new(disk.clone());
        PeersFile::open(Path::new("/data"), NodeId(2), &disk).unwrap()
    }

    #[test]
    fn what_is_saved_is_known_after_a_power_cut() {
        let simulated = SimulatedDisk::new();
        let file = open(&simulated);
        assert_eq!(file.known(), []);
        file.keep(&[peer(3, "c:3"), peer(2, "b:2"), peer(1, "a:1")]).unwrap();
        let known = [peer(1, "a:1"), peer(3, "c:3")];
        assert_eq!(file.known(), known);
        let operations = simulated.operations();
        file.keep(&known).unwrap();
        file.keep_heard();
        assert_eq!(simulated.operations(), operations, "nothing changed");
        assert_eq!(open(&simulated.after_power_cut(1)).known(), known);
    }

    #[test]
    fn a_log_that_went_on_further_is_remembered() {
        let simulated = SimulatedDisk::new();
        let file = open(&simulated);
        let end = |segment, offset| LogEnd { segment, offset };
        let hello =
            |incarnation, log_end| Hello { node: NodeId(3), incarnation, log_end, address: "c:4".into() };
        let heard = |segment, offset| LastHeard::LogEnd(end(segment, offset));
        assert_eq!(file.heard(&hello(7, end(4, 0))), heard(0, 0));
        assert_eq!(file.heard(&hello(7, end(4, 100))), heard(4, 0));
        assert_eq!(file.heard(&hello(7, end(3, 999))), heard(4, 100));
        assert_eq!(file.announced(), [peer(3, "c:4")]);
        file.keep_heard();
        let simulated = simulated.after_power_cut(1);
        let file = open(&simulated);
        assert_eq!(file.heard(&hello(7, end(5, 0))), heard(4, 100));
        // An empty directory begins again, and is known at once.
        assert_eq!(file.heard(&hello(8, end(0, 0))), heard(0, 0));
        let file = open(&simulated.after_power_cut(1));
        assert_eq!(file.heard(&hello(7, end(9, 0))), LastHeard::Successor(8));
        assert_eq!(file.heard(&hello(8, end(1, 64))), heard(0, 0));
    }

    /// HEAL-5.
    #[test]
    fn a_log_that_grows_through_restarts_hides_nothing() {
        let (disk, end) = (SimulatedDisk::new(), |segment| LogEnd { segment, offset: 64 });
        open(&disk).keep(&[peer(3, "c:3")]).unwrap();
        let start = |incarnation, segment| {
            let file = open(&disk);
            assert!(!file.begin(incarnation, end(segment)));
            file.hold(|_| true);
            file
        };
        assert_eq!([4, 5].map(|segment| start(7, segment).end_for(NodeId(3), None)), [end(4); 2]);
        start(7, 6).release(NodeId(3));
        assert_eq!(start(7, 7).end_for(NodeId(3), None), end(7));
        open(&disk).mark_outdated(9);
        assert!(open(&disk).begin(7, end(8)));
        assert_eq!(start(open(&disk).next_incarnation(), 1).end_for(NodeId(3), None), end(1));
    }

    #[test]
    fn reports_are_numbered_upwards_whatever_the_clock_does() {
        let simulated = SimulatedDisk::new();
        let file = open(&simulated);
        let numbers: Vec<u64> = [5_000, 5_001, 7, 7_000].map(|now| file.next_report(Timestamp(now))).into();
        assert_eq!(numbers, [5_000, 5_001, 5_002, 7_000]);
        let again = open(&simulated.after_power_cut(1)).next_report(Timestamp(8));
        assert!(again > 7_000, "{again}");
    }

    #[test]
    fn a_damaged_line_loses_one_peer() {
        let read = |line| {
            let mut stored = Stored::default();
            stored.read(line, NodeId(2)).map(|()| stored.peers)
        };
        assert_eq!(read("7 [::1]:99"), Some(vec![peer(7, "[::1]:99")]));
        for line in ["", "7", "x y:1", "7 nowhere", "log 3 1", "reports many"] {
            assert_eq!(read(line), None, "{line}");
        }
    }
}
