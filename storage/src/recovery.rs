//! Making a new cluster of the directories that survive a lost majority.
//!
//! ```text
//! recovered/0.redb, …        the newest surviving replica of each range, with the first directory as its only voter
//! recovered/NODE             written last, with a new cluster id: the next opening finishes the recovery
//! damaged-<ms>/wal, state    the old log and state
//! ```
//! The survivors are only read until the new state is complete. Nodes refuse peers with another cluster id, which
//! fences the old members out.

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use crate::{
    config::Config,
    data_directory::{DataDirectory, allow_blob_files},
    disk::Disk,
    error::StorageError,
    kv::{Key, KeyRange},
    node::{NodeIdentity, Opened, sole_group},
    placement::quorum,
    quarantine::Quarantine,
    raft::membership::decode_membership,
    range::{NodeId, RangeDescriptor, RangeId, Space},
    runtime,
    state::{Group, Phase, Rewrite, Store, is_blob_file},
};

const DIRECTORY: &str = "recovered";

/// The keys of one range of the new cluster, and where their values came from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveredRange {
    /// The keys.
    pub keys: KeyRange,
    /// The old range and the node whose replica was taken; `None` if no survivor has these keys.
    pub origin: Option<(RangeId, NodeId)>,
    /// Whether every majority of the old range included a survivor, so that no acknowledged write is lost.
    pub is_complete: bool,
}

/// The state of a surviving node, with all entries of its log.
struct Survivor {
    identity: NodeIdentity,
    store: Arc<Store>,
    groups: Vec<Group>,
}

/// Makes the first of the directories of stopped nodes the only node of a new cluster, with the newest data of all of
/// them. The others are emptied, to join it. Their old files are quarantined. Blocks.
///
/// # Errors
///
/// If a directory is in use, damaged, or of another cluster, or the first one has no room for a copy of the data;
/// nothing is changed then.
pub fn recover(directories: &[PathBuf], config: &Config) -> Result<Vec<RecoveredRange>, StorageError> {
    let disk = config.disk.as_ref();
    let refused = |reason: String| StorageError::Refused { reason: reason.into() };
    let first = directories.first().ok_or_else(|| refused("no directory is given".to_owned()))?;
    let (mut locks, mut survivors) = (Vec::new(), Vec::<Survivor>::new());
    for path in directories {
        let identity = NodeIdentity::read(path, disk)?;
        let identity = identity.ok_or_else(|| StorageError::NoFolder { path: path.clone() })?;
        let directory = DataDirectory::open(path, disk)?;
        let store = Opened::survivor(&directory, config)?;
        let mut groups = store.groups()?;
        groups.retain(|group| {
            group.phase == Phase::Live && !group.is_empty() && group.descriptor.space == Space::User
        });
        if survivors.iter().any(|other| other.identity.cluster != identity.cluster) {
            return Err(refused(format!(
                "`{}` and `{}` belong to different clusters",
                first.display(),
                path.display()
            )));
        }
        survivors.push(Survivor { identity, store, groups });
        locks.push(directory);
    }
    let node = survivors.first().map_or(NodeId(1), |survivor| survivor.identity.node);
    let target = first.join(DIRECTORY);
    disk.create_dir(&target).map_err(|error| StorageError::io("create", &target, error))?;
    let mut rewrite = Rewrite::begin(&target, Arc::clone(&config.disk), config.blob_file_bytes())?;
    rewrite.adopt(sole_group(node, RangeId::PLACEMENT, Space::Placement, KeyRange::all()), None)?;
    let mut ranges = Vec::new();
    for (number, (keys, newest)) in (RangeId::FIRST_USER.0..).zip(newest_replicas(&survivors)) {
        let view = newest.map(|(survivor, _)| survivor.store.view()).transpose()?;
        rewrite.adopt(sole_group(node, RangeId(number), Space::User, keys.clone()), view.as_ref())?;
        let origin = newest.map(|(survivor, group)| (group.descriptor.id, survivor.identity.node));
        let is_complete = newest.is_some_and(|(_, group)| is_complete(group, &survivors));
        ranges.push(RecoveredRange { keys, origin, is_complete });
    }
    rewrite.publish(&target.join("0.redb"))?;
    drop(survivors);
    allow_blob_files(first, disk)?;
    let now = config.clock.wall();
    NodeIdentity { node, cluster: runtime::random(), incarnation: now.0 }.write(&target, disk)?;
    finish(first, disk)?;
    for path in directories.iter().skip(1) {
        leave_cluster(path, now.0, disk)?;
        remove_if_present(&path.join("NODE"), disk)?;
    }
    Ok(ranges)
}

type Replica<'s> = (&'s Survivor, &'s Group);

/// Divides all keys into spans, each with its newest replica.
fn newest_replicas(survivors: &[Survivor]) -> Vec<(KeyRange, Option<Replica<'_>>)> {
    let replicas =
        survivors.iter().flat_map(|survivor| survivor.groups.iter().map(move |group| (survivor, group)));
    let bounds = replicas.clone().flat_map(|(_, group)| {
        let KeyRange { start, end } = group.descriptor.keys.clone();
        std::iter::once(start).chain(end)
    });
    let starts: Vec<Key> = bounds.chain([Key::new()]).collect::<BTreeSet<_>>().into_iter().collect();
    let mut newest: Vec<Option<Replica<'_>>> = vec![None; starts.len()];
    // A split raises the version, so the parts of a range are newer than a replica that missed the split.
    let age = |(_, group): Replica<'_>| (group.descriptor.version, group.applied);
    for replica in replicas {
        let keys = &replica.1.descriptor.keys;
        let first = starts.partition_point(|start| *start < keys.start);
        let spans = starts.iter().zip(&mut newest).skip(first);
        for (_, known) in spans.take_while(|(start, _)| keys.contains(start)) {
            if known.is_none_or(|known| age(known) < age(replica)) {
                *known = Some(replica);
            }
        }
    }
    let ends = starts.iter().skip(1).cloned().map(Some).chain([None]);
    starts.iter().cloned().zip(ends).map(|(start, end)| KeyRange { start, end }).zip(newest).collect()
}

/// Whether the voters that are gone are too few for a majority.
fn is_complete(group: &Group, survivors: &[Survivor]) -> bool {
    let RangeDescriptor { id, .. } = group.descriptor;
    let survives = |node: &u64| {
        let has_replica = |survivor: &Survivor| survivor.groups.iter().any(|group| group.descriptor.id == id);
        survivors.iter().any(|survivor| survivor.identity.node.0 == *node && has_replica(survivor))
    };
    decode_membership(&group.membership.bytes).is_ok_and(|members| {
        let is_covered = |voters: &BTreeSet<u64>| {
            voters.iter().filter(|node| !survives(node)).count() < quorum(voters.len())
        };
        members.get_joint_config().iter().any(is_covered)
    })
}

/// Puts a recovered state in place, if the directory has a complete one. Can be repeated after a crash.
pub(crate) fn finish(directory: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    let recovered = directory.join(DIRECTORY);
    let Some(identity) = NodeIdentity::read(&recovered, disk)? else { return Ok(()) };
    let failed = |error| StorageError::io("finish the recovery of", directory, error);
    let names = disk.read_dir(&recovered).map_err(failed)?;
    let is_left = |name: &str| names.iter().any(|known| known == name);
    if is_left("0.sums") {
        leave_cluster(directory, identity.incarnation, disk)?;
    }
    let blob_files = names.iter().map(String::as_str).filter(|name| is_blob_file(name));
    for name in ["0.sums", "0.redb"].into_iter().chain(blob_files).chain(["NODE"]) {
        let target = if name == "NODE" { directory.to_owned() } else { directory.join("state") };
        if is_left(name) {
            disk.rename(&recovered.join(name), &target.join(name)).map_err(failed)?;
            disk.sync_dir(&target).and_then(|()| disk.sync_dir(&recovered)).map_err(failed)?;
        }
    }
    disk.remove_dir(&recovered).map_err(failed)
}

/// Quarantines the log and the state, and forgets the other nodes.
fn leave_cluster(directory: &Path, now_ms: u64, disk: &dyn Disk) -> Result<(), StorageError> {
    Quarantine::at(now_ms).move_files(directory, disk)?;
    ["PEERS", "ASIDE"].into_iter().try_for_each(|name| remove_if_present(&directory.join(name), disk))
}

fn remove_if_present(path: &Path, disk: &dyn Disk) -> Result<(), StorageError> {
    match disk.remove(path).and_then(|()| disk.sync_dir(path.parent().unwrap_or(Path::new(".")))) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(StorageError::io("remove", path, error)),
        _ => Ok(()),
    }
}
