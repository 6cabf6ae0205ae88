//! Opening a data directory: every acknowledged write is in the state or in the log after it.

mod encrypt;
mod read_only;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64},
    },
};

use parking_lot::{Mutex, RwLock};
use tokio::sync::mpsc;

pub use self::encrypt::encrypt;
use super::{Node, NodeIdentity};
use crate::{
    applier::{self, Applier},
    clock::{Clock, ClusterClock},
    config::Config,
    data_directory::{DataDirectory, allows_blob_files},
    error::StorageError,
    health::Health,
    kv::{Key, KeyRange},
    log::{self, GroupLog, Log, LogOptions},
    log_id::LogId,
    network::Transport,
    quarantine::Quarantine,
    raft::{
        group::Shared,
        log_store::{BLANK, COMMAND, MEMBERSHIP},
        membership::{decode_membership, encode_membership},
        snapshot::Incoming,
        state_machine::Event,
        types::RaftMembership,
    },
    range::{NodeId, RangeDescriptor, RangeId, Space},
    state::{Detachment, Group, GroupEntries, Membership, Merging, Payload, Phase, Store},
};

/// Bytes of entries that are applied in one transaction.
const REPLAY_BYTES: u64 = 8 << 20;

/// An open directory: nothing runs yet, but its state can be read.
#[derive(Debug)]
pub(crate) struct Opened {
    pub(crate) identity: NodeIdentity,
    pub(crate) config: Config,
    /// The clock, which `config` has too.
    pub(crate) clock: Arc<ClusterClock>,
    pub(crate) store: Arc<Store>,
    pub(crate) log: Log,
    pub(crate) health: Arc<Health>,
    log_worker: log::Worker,
    directory: DataDirectory,
}

/// The groups of a new cluster of one node. RAFT-1: they are in the state before anything runs.
fn first_groups(node: NodeId) -> [Group; 2] {
    [(RangeId::PLACEMENT, Space::Placement), (RangeId::FIRST_USER, Space::User)]
        .map(|(id, space)| sole_group(node, id, space, KeyRange::all()))
}

/// Returns a new group with one voter.
pub(crate) fn sole_group(node: NodeId, id: RangeId, space: Space, keys: KeyRange) -> Group {
    let bytes = encode_membership(&RaftMembership::new_with_defaults(vec![[node.0].into()], []));
    Group {
        descriptor: RangeDescriptor { id, space, keys, version: 1 },
        applied: LogId::BIRTH,
        membership: Membership { id: LogId::BIRTH, bytes },
        phase: Phase::Live,
        merging: Merging::default(),
    }
}

impl Opened {
    /// Opens a directory, creating it if absent: then it gets the identity `new`, and `founds` decides whether it
    /// is the first node of a cluster or waits to be given replicas.
    pub(crate) fn open(
        directory: DataDirectory,
        mut config: Config,
        new: NodeIdentity,
        founds: bool,
    ) -> Result<Self, StorageError> {
        let clock = Arc::new(ClusterClock::for_node(Arc::clone(&config.clock)));
        config.clock = Arc::clone(&clock) as Arc<dyn Clock>;
        let disk = config.disk.as_ref();
        let path = directory.path().to_owned();
        let known = NodeIdentity::read(&path, disk)?;
        let (identity, store) = match (known, Quarantine::begun(&path, disk)?) {
            (Some(known), Some(_)) if founds => {
                return Err(StorageError::Member { path, node: known.node });
            }
            (Some(known), Some(quarantine)) => {
                let identity = quarantine.carry_out(&path, known, disk)?;
                let store = open_store(&directory, &config, identity.node, IfAbsent::Empty)?;
                quarantine.finish(&path, disk)?;
                (identity, store)
            }
            (Some(known), None) => (known, open_store(&directory, &config, known.node, IfAbsent::Damage)?),
            (None, _) => {
                let absent = if founds { IfAbsent::First } else { IfAbsent::Empty };
                let store = open_store(&directory, &config, new.node, absent)?;
                // Written after the state: a directory with an identity has a state.
                new.write(&path, disk)?;
                (new, store)
            }
        };
        if config.sabotage.no_version_check {
            store.check_no_versions();
        }
        let health = Arc::new(Health::new(path, Arc::clone(&config.disk), config.disk_reserve_bytes));
        let mut applied = BTreeMap::new();
        let groups = store.groups()?;
        for group in groups.iter().filter(|group| group.phase == Phase::Live) {
            applied.insert(group.descriptor.id, group.applied);
        }
        let installing = |group: &Group, name: &str| {
            group.phase == Phase::Installing && Incoming::is_whole(name, group.descriptor.id)
        };
        directory.clear_incoming(config.disk.as_ref(), |name| {
            groups.iter().any(|group| installing(group, name))
        })?;
        let options = log_options(&directory, &config);
        let (log, log_worker) = Log::open(options, &applied)?;
        let store = Arc::new(store);
        Ok(Self { identity, config, clock, store, log, health, log_worker, directory })
    }

    /// Whether this node has every range, and the only replica of each.
    ///
    /// A node that was drained has no ranges, which is not the same as an empty store. Entries that are not
    /// applied yet count too: one of them may bring in another node.
    pub(crate) fn is_alone(&self) -> Result<bool, StorageError> {
        let node = self.identity.node;
        if !has_all_alone(&self.store, node)? {
            return Ok(false);
        }
        for group in self.store.groups()? {
            let log = self.log.group(group.descriptor.id, Some(group.applied));
            let (mut from, end) = (group.applied.index + 1, next_index(&log));
            while from < end {
                let entries = log.entries(from, end, REPLAY_BYTES)?;
                let Some(last) = entries.last() else { break };
                from = last.id.index + 1;
                if entries.iter().any(|entry| entry.tag == MEMBERSHIP && !is_only(node, &entry.payload)) {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Applies the entries that the log has and the state has not; only right for a node that is alone, whose
    /// whole log is committed. Returns whether there were any.
    pub(crate) fn replay(&self) -> Result<bool, StorageError> {
        replay(&self.store, &self.log)
    }

    /// Makes a node of the open directory; its groups and workers are not running yet.
    pub(crate) fn into_node(
        self,
        transport: Arc<dyn Transport>,
    ) -> (Arc<Node>, log::Worker, applier::Worker) {
        let (applier, worker) = Applier::new(
            Arc::clone(&self.store),
            Arc::clone(&self.health),
            self.log.clone(),
            self.config.checkpoint_bytes,
            self.config.checkpoint_interval,
        );
        let (events, born) = mpsc::unbounded_channel::<Event>();
        let incoming: PathBuf = self.directory.incoming();
        let shared = Shared {
            node: self.identity.node,
            config: self.config,
            store: self.store,
            log: self.log,
            applier,
            health: self.health,
            transport,
            events,
            incoming,
        };
        let node = Arc::new_cyclic(|this| Node {
            this: this.clone(),
            vacuums: Default::default(),
            identity: self.identity,
            clock: self.clock,
            shared,
            replicas: RwLock::default(),
            changing: Default::default(),
            may_sleep: AtomicBool::new(false),
            stopping: AtomicBool::new(false),
            directory: Mutex::new(Some(self.directory)),
            workers: Mutex::default(),
            events: Mutex::new(Some(born)),
            leaders: Mutex::default(),
            leader_changes: AtomicU64::new(0),
            has_time: AtomicBool::new(false),
            making_room: tokio::sync::Mutex::default(),
            made_under: Mutex::default(),
            start: std::sync::OnceLock::new(),
            checksums: Mutex::default(),
            placement: RwLock::new(None),
            version: std::sync::OnceLock::new(),
        });
        (node, self.log_worker, worker)
    }

    /// Closes a directory that nothing was written to.
    pub(crate) fn close(&self) {
        self.store.close();
    }
}

/// Applies all entries that a log has and a state has not; returns whether there were any.
fn replay(store: &Store, log: &Log) -> Result<bool, StorageError> {
    // A split that is applied here makes one more group, which may have entries of its own.
    let mut done = BTreeSet::new();
    let mut is_any = false;
    loop {
        let mut groups = store.groups()?;
        groups.retain(|group| {
            group.phase == Phase::Live && !group.is_empty() && done.insert(group.descriptor.id)
        });
        if groups.is_empty() {
            return Ok(is_any);
        }
        for group in &groups {
            is_any |= replay_group(store, log, group)?;
        }
    }
}

fn replay_group(store: &Store, log: &Log, group: &Group) -> Result<bool, StorageError> {
    let range = group.descriptor.id;
    let log = log.group(range, Some(group.applied));
    let (mut from, end) = (group.applied.index + 1, next_index(&log));
    // A crash may have come before the log dropped the entries that a snapshot contradicts.
    let is_any = from < end && log.state().last > Some(group.applied);
    if is_any {
        store.cut_blob_files()?;
        // If there is no space, the entries are held in memory, where they can be read.
        if let Err(Detachment::Failed(error)) = store.pages().attach() {
            return Err(error);
        }
    }
    while is_any && from < end {
        let entries = log.entries(from, end, REPLAY_BYTES)?;
        let Some(last) = entries.last() else { break };
        from = last.id.index + 1;
        let entries = entries.into_iter().map(payload).collect::<Result<Vec<_>, _>>()?;
        store.apply(&[GroupEntries { range, entries }])?;
    }
    Ok(is_any)
}

/// The index after the last entry.
fn next_index(log: &GroupLog) -> u64 {
    log.state().last.map_or(0, |last| last.index + 1)
}

/// The payload of an entry of the log, for the state.
fn payload(entry: log::Entry) -> Result<(LogId, Payload), StorageError> {
    let payload = match entry.tag {
        BLANK => Payload::Blank,
        COMMAND => Payload::Command(entry.payload),
        MEMBERSHIP => Payload::Membership(entry.payload),
        tag => {
            let reason = format!("entry {} is of the unknown kind {tag}", entry.id);
            return Err(StorageError::corrupt("wal", 0, reason));
        }
    };
    Ok((entry.id, payload))
}

fn log_options(directory: &DataDirectory, config: &Config) -> LogOptions {
    /// Newest segments whose entries may stay.
    const RETAINED_SEGMENTS: u64 = 4;
    /// Entries cached in memory for followers and for applying.
    const CACHE_BYTES: u64 = 32 << 20;
    LogOptions {
        directory: directory.wal(),
        disk: Arc::clone(&config.disk),
        segment_bytes: config.segment_bytes,
        spare_segments_max: usize::try_from(config.spare_segments_max).unwrap_or(0),
        batch_bytes_max: config.group_bytes_max,
        cache_bytes_max: CACHE_BYTES,
        retained_segments: RETAINED_SEGMENTS,
        reserve_bytes: config.disk_reserve_bytes,
        salt: crate::runtime::random(),
        clock: Arc::clone(&config.clock),
        no_fsync: config.sabotage.no_fsync,
    }
}

/// The meaning of a missing state file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum IfAbsent {
    /// The directory is that of a new cluster.
    First,
    /// The node waits to be given replicas.
    Empty,
    /// The state file is lost.
    Damage,
}

/// Opens the state, or creates it.
fn open_store(
    directory: &DataDirectory,
    config: &Config,
    node: NodeId,
    absent: IfAbsent,
) -> Result<Store, StorageError> {
    let (path, disk) = (directory.state(), config.disk.as_ref());
    let groups = first_groups(node);
    let store = match Store::open(path.clone(), Arc::clone(&config.disk), config.cache_bytes)? {
        Some(store) => store,
        None if absent == IfAbsent::Damage => {
            return Err(StorageError::corrupt(path, 0, "the state file is missing"));
        }
        None => {
            Store::create(
                &path,
                Arc::clone(&config.disk),
                if absent == IfAbsent::First { &groups } else { &[] },
            )?;
            Store::open(path.clone(), Arc::clone(&config.disk), config.cache_bytes)?
                .ok_or_else(|| StorageError::io("open", path, std::io::ErrorKind::NotFound.into()))?
        }
    };
    store.upgrade(directory.newest_segment(disk)?, &groups)?;
    directory.write_format(disk)?;
    if allows_blob_files(directory.path(), disk)? {
        store.blobs.enable(config.blob_file_bytes());
    }
    Ok(store)
}

/// Whether a state has every range, and the only replica of each.
pub(crate) fn has_all_alone(store: &Store, node: NodeId) -> Result<bool, StorageError> {
    let mut groups = store.groups()?;
    groups.retain(|group| !group.descriptor.keys.is_empty());
    let is_own = |group: &Group| group.phase == Phase::Live && is_only(node, &group.membership.bytes);
    Ok(is_everything(groups.iter().map(|group| &group.descriptor)) && groups.iter().all(is_own))
}

/// Whether a membership has no other node.
fn is_only(node: NodeId, membership: &[u8]) -> bool {
    decode_membership(membership).is_ok_and(|members| members.nodes().all(|(member, _)| *member == node.0))
}

/// Whether these ranges have every key of both spaces; ranges never overlap.
fn is_everything<'a>(ranges: impl Iterator<Item = &'a RangeDescriptor>) -> bool {
    let mut keys: Vec<_> = ranges.map(|range| (range.space, &range.keys)).collect();
    keys.sort_by(|a, b| (a.0, &a.1.start).cmp(&(b.0, &b.1.start)));
    [Space::User, Space::Placement].into_iter().all(|space| {
        let of_space = keys.iter().filter(|(whose, _)| *whose == space).map(|(_, keys)| *keys);
        // Each range has to begin where the one before ends, and the last one has no end.
        let mut next = Some(Key::new());
        for keys in of_space {
            if next.as_ref() != Some(&keys.start) {
                return false;
            }
            next = keys.end.clone();
        }
        next.is_none()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_lacks_a_range_has_not_everything() {
        let range = |space, start: &'static str, end: Option<&'static str>| RangeDescriptor {
            id: RangeId(1),
            space,
            keys: KeyRange { start: start.into(), end: end.map(Into::into) },
            version: 1,
        };
        let placement = range(Space::Placement, "", None);
        let (first, second) = (range(Space::User, "", Some("m")), range(Space::User, "m", None));
        assert!(is_everything([&second, &placement, &first].into_iter()));
        for lacking in [vec![], vec![&placement], vec![&first, &second], vec![&placement, &first]] {
            assert!(!is_everything(lacking.iter().copied()), "{lacking:?}");
        }
        assert!(!is_everything([&placement, &second].into_iter()));
    }
}
