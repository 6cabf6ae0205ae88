//! The other nodes that a node knows, kept in its folder: through them it finds its cluster again.
//!
//! ```text
//! PEERS   node address                      the address of each node, as the placement driver tells it
//!         log node incarnation segment byte the end of the node's durable log, as it last told
//!         reports number                    numbers of this node's reports are below this one
//! ```
//! The file is written under another name and renamed.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use parking_lot::Mutex;

use crate::{
    disk::Disk,
    error::StorageError,
    kv::Timestamp,
    log::LogEnd,
    range::NodeId,
    rpc::{Hello, Peer},
};

/// The most bytes that are read of `PEERS`.
const TEXT_BYTES_MAX: u64 = 1 << 20;
/// Numbers for reports that are taken in advance: about a day's milliseconds.
const REPORTS_AHEAD: u64 = 100_000_000;

/// The file `PEERS`, and its content.
#[derive(Debug)]
pub(crate) struct PeersFile {
    folder: PathBuf,
    disk: Arc<dyn Disk>,
    own: NodeId,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    kept: Kept,
    /// Whether the ends of logs have changed since they were written.
    is_newer: bool,
    /// The addresses of other nodes, as they told them since this process began.
    said: BTreeMap<NodeId, String>,
    /// Number of the last report.
    report: u64,
}

/// The content of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Kept {
    peers: Vec<Peer>,
    logs: BTreeMap<NodeId, (u64, LogEnd)>,
    reports: u64,
}

impl PeersFile {
    /// Reads the file of the node `own`; a missing file counts as empty.
    pub(crate) fn open(folder: &Path, own: NodeId, disk: &Arc<dyn Disk>) -> Result<Self, StorageError> {
        let path = folder.join("PEERS");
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
        let mut kept = Kept::default();
        for line in text.lines() {
            if kept.read(line, own).is_none() {
                // The other nodes tell their addresses and the ends of their logs again.
                tracing::warn!(line, path = %path.display(), "a line is damaged");
            }
        }
        let known = Known { report: kept.reports, kept, ..Known::default() };
        Ok(Self { folder: folder.to_owned(), disk: Arc::clone(disk), own, known: Mutex::new(known) })
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Returns the other nodes.
    pub(crate) fn known(&self) -> Vec<Peer> {
        self.known.lock().kept.peers.clone()
    }

    /// Keeps the nodes of the cluster and their addresses, durably.
    pub(crate) fn keep(&self, peers: &[Peer]) -> Result<(), StorageError> {
        let mut peers: Vec<Peer> = peers.iter().filter(|peer| peer.node != self.own).cloned().collect();
        peers.sort_by_key(|peer| peer.node);
        let mut known = self.known.lock();
        if known.kept.peers == peers {
            return Ok(());
        }
        let mut next = known.kept.clone();
        next.logs.retain(|node, _| peers.iter().any(|peer| peer.node == *node));
        next.peers = peers;
        self.write(&mut known, next)
    }

    /// Returns the addresses of other nodes, as they told them since this process began.
    pub(crate) fn said(&self) -> Vec<Peer> {
        let known = self.known.lock();
        known.said.iter().map(|(node, address)| Peer { node: *node, address: address.clone() }).collect()
    }

    /// Notes the address of a node and the end of its log; returns the end that it told before.
    pub(crate) fn heard(&self, hello: &Hello) -> LogEnd {
        let mut known = self.known.lock();
        if hello.node == self.own || !known.kept.peers.iter().any(|peer| peer.node == hello.node) {
            return LogEnd::default();
        }
        let (incarnation, end) = known.kept.logs.get(&hello.node).copied().unwrap_or_default();
        // A folder that was made later has a log of its own.
        let before = if incarnation == hello.incarnation { end } else { LogEnd::default() };
        // A node with an old copy of its folder may have another address than the right one.
        if hello.incarnation >= incarnation && hello.log_end >= before {
            known.said.insert(hello.node, hello.address.clone());
        }
        if hello.incarnation >= incarnation && hello.log_end > before {
            known.kept.logs.insert(hello.node, (hello.incarnation, hello.log_end));
            known.is_newer = true;
        }
        before
    }

    /// Writes the ends of the logs to the file, if they are new.
    pub(crate) fn keep_heard(&self) -> Result<(), StorageError> {
        let mut known = self.known.lock();
        let next = known.kept.clone();
        if known.is_newer { self.write(&mut known, next) } else { Ok(()) }
    }

    /// Returns the number of the next report, which grows whatever the clock does, through restarts too.
    pub(crate) fn next_report(&self, now: Timestamp) -> u64 {
        let mut known = self.known.lock();
        known.report = now.0.max(known.report + 1);
        if known.report >= known.kept.reports {
            let next = Kept { reports: known.report.saturating_add(REPORTS_AHEAD), ..known.kept.clone() };
            if let Err(error) = self.write(&mut known, next) {
                // The number only matters to a restart with a clock that was set back.
                tracing::debug!(%error, "the number of the next report is not saved");
            }
        }
        known.report
    }

    fn write(&self, known: &mut Known, next: Kept) -> Result<(), StorageError> {
        let (path, draft) = (self.folder.join("PEERS"), self.folder.join("PEERS.new"));
        let text = next.text();
        let written = (|| {
            let file = self.disk.open(&draft, true)?;
            file.set_len(0)?;
            file.write_all_at(text.as_bytes(), 0)?;
            file.sync_data()?;
            self.disk.rename(&draft, &path)?;
            self.disk.sync_dir(&self.folder)
        })();
        written.map_err(|error| StorageError::io("write", &path, error))?;
        (known.kept, known.is_newer) = (next, false);
        Ok(())
    }
}

impl Kept {
    /// Takes over a line of the file; `None` if the line is damaged.
    fn read(&mut self, line: &str, own: NodeId) -> Option<()> {
        let mut words = line.split(' ');
        let first = words.next()?;
        let mut number = || words.next()?.parse::<u64>().ok();
        match first {
            "log" => {
                let (node, incarnation) = (NodeId(number()?), number()?);
                let end = LogEnd { segment: number()?, offset: number()? };
                self.logs.insert(node, (incarnation, end));
            }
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
        let logs = self.logs.iter().map(|(node, (incarnation, LogEnd { segment, offset }))| {
            format!("log {node} {incarnation} {segment} {offset}\n")
        });
        let reports = (self.reports > 0).then(|| format!("reports {}\n", self.reports));
        peers.chain(logs).chain(reports).collect()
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
    fn what_is_kept_is_known_after_a_power_cut() {
        let simulated = SimulatedDisk::new();
        let file = open(&simulated);
        assert_eq!(file.known(), []);
        file.keep(&[peer(3, "c:3"), peer(2, "b:2"), peer(1, "a:1")]).unwrap();
        let known = [peer(1, "a:1"), peer(3, "c:3")];
        assert_eq!(file.known(), known);
        let operations = simulated.operations();
        file.keep(&known).unwrap();
        file.keep_heard().unwrap();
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
        assert_eq!(file.heard(&hello(7, end(4, 100))), end(0, 0));
        file.keep(&[peer(3, "c:3")]).unwrap();
        // At the first greeting, no node was known.
        assert_eq!(file.heard(&hello(7, end(4, 100))), end(0, 0));
        assert_eq!(file.heard(&hello(7, end(3, 999))), end(4, 100));
        assert_eq!(file.said(), [peer(3, "c:4")]);
        file.keep_heard().unwrap();
        let file = open(&simulated.after_power_cut(1));
        assert_eq!(file.heard(&hello(7, end(5, 0))), end(4, 100));
        // An empty folder begins again, and the former one is forgotten.
        assert_eq!(file.heard(&hello(8, end(1, 64))), end(0, 0));
        assert_eq!(file.heard(&hello(8, end(1, 64))), end(1, 64));
        assert_eq!(file.heard(&hello(7, end(9, 0))), end(0, 0));
        assert_eq!(file.heard(&hello(8, end(1, 64))), end(1, 64));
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
            let mut kept = Kept::default();
            kept.read(line, NodeId(2)).map(|()| kept.peers)
        };
        assert_eq!(read("7 [::1]:99"), Some(vec![peer(7, "[::1]:99")]));
        for line in ["", "7", "x y:1", "7 nowhere", "log 3 1", "reports many"] {
            assert_eq!(read(line), None, "{line}");
        }
    }
}
