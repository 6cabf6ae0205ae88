//! Requests that are refused, and replicas that are removed.

#![cfg(not(simulation))]
#![expect(clippy::disallowed_methods, reason = "what runs beside a test ends with it")]

mod reclaim;

use std::{path::Path, sync::Arc, time::Duration};

use bytes::Bytes;
use genomdb_test_support::{PATIENCE, Wait};

use super::{Node, NodeHandler, NodeIdentity, Opened};
use crate::{
    action::{Action, Proposal},
    config::Config,
    data_directory::DataDirectory,
    error::StorageError,
    kv::{KeyRange, Timestamp, Transaction, WriteBatch},
    log::{Entry, Vote},
    log_id::LogId,
    network::{Handler as _, Lane, NoTransport},
    raft::{
        log_store::BLANK,
        membership::encode_membership,
        message::{RaftReply, RaftRequest, SnapshotMeta},
        types::{RaftMembership, to_raft_vote},
    },
    range::{NodeId, RangeDescriptor, RangeId, Space},
    rpc::{Failure, Request, decode_result},
    state::{Group, Membership, Phase, Store},
    testing::{Fault, SimulatedDisk},
};

const RANGE: RangeId = RangeId(7);

fn put(key: &'static str) -> Bytes {
    let mut batch = WriteBatch::new();
    batch.put(key, "value");
    write(batch)
}

fn write(batch: WriteBatch) -> Bytes {
    let action = Action::Transact(Transaction { conditions: Vec::new(), batch });
    Proposal { version: 3, session: None, now: Timestamp(0), action }.encode()
}

async fn start(disk: &SimulatedDisk) -> Arc<Node> {
    let node = try_start(config(disk)).await.unwrap();
    settled(&node).await;
    node
}

/// Waits until every replica runs or is gone.
async fn settled(node: &Arc<Node>) {
    let wait = Wait::new();
    let settled = |group: &Group| group.phase == Phase::Live && node.group(group.descriptor.id).is_ok();
    while !node.store().groups().unwrap().iter().all(settled) {
        tokio::time::sleep(
            wait.next_pause(format_args!("half of a replica stays: {:?}", node.store().groups())),
        )
        .await;
    }
}

fn config(disk: &SimulatedDisk) -> Config {
    // Small files: a disk in memory is copied at every crash.
    Config { cache_bytes: 1 << 20, segment_bytes: 1 << 20, disk: Arc::new(disk.clone()), ..Config::default() }
}

async fn try_start(config: Config) -> Result<Arc<Node>, StorageError> {
    let directory = DataDirectory::open(Path::new("/data"), config.disk.as_ref())?;
    let who = NodeIdentity { node: NodeId(4), cluster: 9, incarnation: 1 };
    Node::start(Opened::open(directory, config, who, false)?, Arc::new(NoTransport)).await
}

fn descriptor() -> RangeDescriptor {
    RangeDescriptor { id: RANGE, space: Space::User, keys: KeyRange::all(), version: 3 }
}

async fn make(node: &Arc<Node>, group: Group) {
    node.shared.applier.run(move |store| store.create_group(&group)).await.unwrap();
    node.start_group(RANGE).await.unwrap();
}

/// A node with the only replica of a range.
async fn alone(disk: &SimulatedDisk) -> Arc<Node> {
    let node = start(disk).await;
    let members = RaftMembership::new_with_defaults(vec![[4].into()], []);
    let membership = Membership { id: LogId::BIRTH, bytes: encode_membership(&members) };
    make(
        &node,
        Group {
            descriptor: descriptor(),
            applied: LogId::BIRTH,
            membership,
            phase: Phase::Live,
            merging: Default::default(),
        },
    )
    .await;
    assert!(node.group(RANGE).unwrap().wait_leads(PATIENCE).await);
    node
}

/// An entry that no replica can apply must not reach the log: each would stop at it.
#[tokio::test]
async fn a_malformed_proposal_is_refused_before_it_is_in_the_log() {
    let node = alone(&SimulatedDisk::new()).await;
    let handler = NodeHandler(Arc::downgrade(&node));
    let split = Action::Split { at: "m".into(), child: RangeId(1) };
    let split = Proposal { version: 3, session: None, now: Timestamp(0), action: split }.encode();
    for proposal in [Bytes::from_static(b"x"), put("a").slice(..20), split] {
        let request = Request::Propose { range: RANGE, proposal }.encode();
        let reply = decode_result(handler.handle(Lane::Client, request).await).unwrap();
        assert!(matches!(reply, Err(Failure::Invalid(_))), "{reply:?}");
    }
    let request = Request::Propose { range: RANGE, proposal: put("a") }.encode();
    let reply = decode_result(handler.handle(Lane::Client, request).await).unwrap();
    assert!(reply.is_ok(), "{reply:?}");
    node.stop().await.unwrap();
}

/// The groups of such a node do not respond before there is space for their votes.
#[tokio::test]
async fn a_node_that_begins_on_a_full_disk_does_not_wait_to_lead() {
    let disk = SimulatedDisk::new();
    alone(&disk).await.stop().await.unwrap();
    disk.set_capacity(disk.used_bytes(), true);
    let node = start(&disk).await;
    let wait = Wait::new();
    while node.shared.log.full().is_none() {
        tokio::time::sleep(wait.next_pause("there was space")).await;
    }
    tokio::time::timeout(PATIENCE, node.lead_alone()).await.unwrap().unwrap();
    assert!(!node.group(RANGE).unwrap().leads());
    assert!(node.stop().await.is_err());
}

/// Other nodes must not rely on a group that died of an error.
#[tokio::test]
async fn a_group_that_ended_does_not_lead() {
    let disk = SimulatedDisk::new();
    let node = alone(&disk).await;
    let group = node.group(RANGE).unwrap();
    assert!(group.lead().is_some());
    disk.inject(Fault::FailSync(0));
    assert!(group.propose(put("a")).await.is_err());
    let wait = Wait::new();
    while group.lead().is_some() {
        tokio::time::sleep(wait.next_pause("it goes on to lead")).await;
    }
    assert!(node.stop().await.is_err());
}

/// The values are more than one entry of the log removes.
#[tokio::test]
async fn a_turn_removes_all_values_whose_time_is_over() {
    let node = alone(&SimulatedDisk::new()).await;
    let mut batch = WriteBatch::new();
    for number in 0..5000 {
        batch.put_until(format!("{number}"), "value", Timestamp(1));
    }
    node.group(RANGE).unwrap().propose(write(batch)).await.unwrap();
    node.upkeep().await;
    assert_eq!(node.store().view().unwrap().keys(Space::User).unwrap(), 0);
    node.stop().await.unwrap();
}

/// A leader that is cut off gets no response to its proposals either. Its upkeep and its orders must go on.
#[tokio::test]
async fn a_turn_ends_although_its_proposal_does_not() {
    let disk = SimulatedDisk::new();
    alone(&disk).await.stop().await.unwrap();
    let config = Config { attempt_timeout: Duration::from_millis(50), ..config(&disk) };
    let node = try_start(config).await.unwrap();
    settled(&node).await;
    let group = node.group(RANGE).unwrap();
    assert!(group.wait_leads(PATIENCE).await);
    let mut batch = WriteBatch::new();
    batch.put_until("expired", "value", Timestamp(1));
    group.propose(write(batch)).await.unwrap();
    let release = hold_applier(&node).await;
    let turn = tokio::time::timeout(PATIENCE, node.upkeep()).await;
    drop(release);
    assert!(turn.is_ok());
    node.stop().await.unwrap();
}

/// Keeps the applier busy until the result is dropped.
async fn hold_applier(node: &Node) -> std::sync::mpsc::Sender<()> {
    let (release, held) = std::sync::mpsc::channel();
    let (begin, begun) = tokio::sync::oneshot::channel();
    let hold = move |_: &Store| {
        begin.send(()).unwrap();
        held.recv().unwrap_err();
        Ok(())
    };
    let applier = node.shared.applier.clone();
    drop(tokio::spawn(async move { applier.run(hold).await.unwrap() }));
    begun.await.unwrap();
    release
}

/// A node is drained while it lags in applying.
#[tokio::test]
async fn a_replica_that_is_removed_applies_nothing_more() {
    let node = alone(&SimulatedDisk::new()).await;
    let group = node.group(RANGE).unwrap();
    let release = hold_applier(&node).await;
    let wait = Wait::new();
    let committed = || node.shared.log.group(RANGE, None).state().committed;
    for key in ["a", "b", "c"] {
        let (before, group) = (committed(), Arc::clone(&group));
        drop(tokio::spawn(async move { group.propose(put(key)).await }));
        while committed() == before {
            tokio::time::sleep(wait.next_pause("the replica does not proceed")).await;
        }
    }
    let removing = Arc::clone(&node);
    let removed = tokio::spawn(async move { removing.forget(RANGE).await });
    while node.group(RANGE).is_ok() {
        tokio::time::sleep(wait.next_pause("the replica does not proceed")).await;
    }
    // Long enough for the removal to request its turn, if it does not wait.
    for _ in 0..1000 {
        tokio::task::yield_now().await;
    }
    drop(release);
    removed.await.unwrap().unwrap();
    assert!(node.shared.health.poisoned().is_none());
    node.stop().await.unwrap();
}

/// Starts a node with a replica whose log no longer has the entries that it applied.
async fn with_replica(disk: &SimulatedDisk) -> Arc<Node> {
    let node = start(disk).await;
    let applied = LogId { term: 2, index: 11 };
    let members = RaftMembership::new_with_defaults(vec![[2, 3, 4].into()], []);
    let membership = Membership { id: applied, bytes: encode_membership(&members) };
    make(
        &node,
        Group {
            descriptor: descriptor(),
            applied,
            membership,
            phase: Phase::Live,
            merging: Default::default(),
        },
    )
    .await;
    node
}

/// The state and the log forget a replica together: a range that only one of them has could not be created
/// again, nor opened, if it is in the log.
#[tokio::test]
async fn a_range_can_be_had_again_wherever_a_crash_comes_while_it_is_removed() {
    let disk = SimulatedDisk::new();
    let node = with_replica(&disk).await;
    let before = disk.operations();
    node.forget(RANGE).await.unwrap();
    let operations = disk.operations() - before;
    assert!(operations > 4, "{operations}");
    node.stop().await.unwrap();
    // The number of operations differs a little, as checkpoints come by the clock.
    for number in 0.. {
        let disk = SimulatedDisk::new();
        let node = with_replica(&disk).await;
        disk.inject(Fault::Crash(number));
        let forgotten = node.forget(RANGE).await;
        let left = disk.after_power_cut(number);
        let _crashed = node.stop().await;

        let node = start(&left).await;
        if node.group(RANGE).is_ok() {
            assert!(forgotten.is_err(), "crash at {number}");
            node.forget(RANGE).await.unwrap();
        }
        assert_eq!(node.store().group(RANGE).unwrap(), None, "crash at {number}");
        make(&node, Group::empty(&descriptor(), 12)).await;
        node.stop().await.unwrap();
        start(&left).await.stop().await.unwrap();
        if forgotten.is_ok() && number >= operations {
            break;
        }
    }
}

/// Sends the state of another node to a replica, as a snapshot as of entry 40.
async fn send_snapshot(node: &Arc<Node>, store: &Store, transfer: u64) -> RaftReply {
    let (group, mut reader) = store.snapshot(RANGE).unwrap();
    let (applied, members) = (LogId { term: 3, index: 40 }, vec![[2, 3, 4].into()]);
    let membership = encode_membership(&RaftMembership::new_with_defaults(members, []));
    let meta =
        SnapshotMeta { merging: Default::default(), applied, membership_id: Some(applied), membership };
    let replica = node.group(RANGE).unwrap();
    let begin = RaftRequest::SnapshotBegin { transfer, descriptor: group.descriptor, meta };
    let mut reply = replica.receive(begin).await;
    let mut number = 0;
    while let Some(chunk) = reader.next_chunk().unwrap() {
        reply = replica.receive(RaftRequest::SnapshotChunk { transfer, number, chunk }).await;
        number += 1;
    }
    if matches!(reply, RaftReply::More) {
        let vote = to_raft_vote(Vote { term: 3, node: NodeId(2), committed: true });
        reply = replica.receive(RaftRequest::SnapshotEnd { vote, transfer, chunks: number }).await;
    }
    reply
}

/// A node whose power is cut at an operation of its disk while it is sent a snapshot as of entry 40.
struct CutOff {
    reply: RaftReply,
    left: SimulatedDisk,
    /// The phase of the replica on the disk that is left.
    phase: Phase,
}

impl CutOff {
    async fn at(number: u64, source: &Node) -> Self {
        let disk = SimulatedDisk::new();
        let node = with_replica(&disk).await;
        disk.inject(Fault::Crash(number));
        let reply = send_snapshot(&node, source.store(), 7).await;
        let left = disk.after_power_cut(number);
        let _crashed = node.stop().await;
        let state = Path::new("/data/state/0.redb").into();
        let store = Store::open(state, Arc::new(left.after_kill()), 1 << 20).unwrap().unwrap();
        let phase = store.group(RANGE).unwrap().expect("the replica is lost").phase;
        Self { reply, left, phase }
    }

    /// Returns the disk of a node that was cut off while it installed the snapshot.
    async fn half_installed(bytes: usize) -> SimulatedDisk {
        let source = source(bytes).await;
        for number in 0.. {
            let cut_off = Self::at(number, &source).await;
            if cut_off.phase == Phase::Installing {
                source.stop().await.unwrap();
                return cut_off.left;
            }
        }
        unreachable!("an installation takes some operations")
    }
}

/// Starts a node with a value of so many bytes, to be sent.
async fn source(bytes: usize) -> Arc<Node> {
    let source = alone(&SimulatedDisk::new()).await;
    let mut batch = WriteBatch::new();
    batch.put("a", vec![b'x'; bytes]);
    source.group(RANGE).unwrap().propose(write(batch)).await.unwrap();
    source
}

/// RAFT-3: if another node has lost its disk, a crash must not cost a second replica.
#[tokio::test]
async fn a_replica_outlives_a_crash_while_a_snapshot_is_installed() {
    let source = source(1).await;
    let (mut before, mut after, mut again) = (0, 0, 0);
    for number in 0.. {
        let CutOff { reply, left, phase } = CutOff::at(number, &source).await;
        again += u32::from(phase == Phase::Installing);
        let node = start(&left).await;
        let applied = node.group(RANGE).expect("the replica is lost").applied();
        let keys = node.store().view().unwrap().keys(Space::User).unwrap();
        match applied {
            11 => (before, _) = (before + 1, assert_eq!(keys, 0)),
            40 => (after, _) = (after + 1, assert_eq!(keys, 1)),
            other => panic!("as of {other} after a crash at {number}"),
        }
        node.stop().await.unwrap();
        assert!(left.files().iter().all(|(path, _)| !path.starts_with("/data/incoming")), "{number}");
        if matches!(reply, RaftReply::Snapshot(_)) && after > 8 {
            break;
        }
    }
    assert!(before > 2 && again > 2, "{before} before, {again} in the middle, {after} after");
    source.stop().await.unwrap();
}

fn is_installed(node: &Node) -> bool {
    node.group(RANGE).is_ok_and(|group| group.applied() == 40)
}

#[tokio::test]
async fn a_read_error_that_passes_costs_no_replica() {
    let half = CutOff::half_installed(1).await;
    for number in 0.. {
        let disk = half.after_kill();
        disk.inject(Fault::FailRead(number));
        if let Ok(node) = try_start(config(&disk)).await {
            let wait = Wait::new();
            // After an error of its state a node does nothing more before it is opened again.
            let stopped =
                || node.store().pages().read_failure().is_some() || node.shared.health.poisoned().is_some();
            while !is_installed(&node) && !stopped() {
                tokio::time::sleep(wait.next_pause(format_args!("read {number}"))).await;
            }
            let _failed = node.stop().await;
        }
        let is_after_all = disk.heal();
        let node = start(&disk).await;
        assert!(is_installed(&node), "read {number}");
        node.stop().await.unwrap();
        if is_after_all {
            assert!(number > 10, "{number}");
            return;
        }
    }
}

#[tokio::test]
async fn a_replica_that_a_full_disk_holds_up_runs_once_there_is_space() {
    // The snapshot takes more than is free within the state file.
    let disk = CutOff::half_installed(4 << 20).await;
    disk.set_capacity(disk.used_bytes(), true);
    let node = try_start(config(&disk)).await.unwrap();
    let wait = Wait::new();
    while !node.shared.health.is_full() {
        tokio::time::sleep(wait.next_pause("there was space")).await;
    }
    assert!(node.group(RANGE).is_err());
    disk.set_capacity(1 << 40, true);
    settled(&node).await;
    assert!(is_installed(&node));
    node.stop().await.unwrap();
}

/// The log is ordered to drop these entries, but a power cut may come before it has.
#[tokio::test]
async fn a_log_gives_up_what_a_snapshot_shows_to_be_no_part_of_it() {
    let source = alone(&SimulatedDisk::new()).await;
    let disk = SimulatedDisk::new();
    let node = with_replica(&disk).await;
    node.stop().await.unwrap();

    let node = start(&disk).await;
    let entry = |index| Entry { id: LogId { term: 2, index }, tag: BLANK, payload: Bytes::new() };
    let (sender, appended) = tokio::sync::oneshot::channel();
    let log = node.shared.log.group(RANGE, None);
    log.append((12..60).map(entry).collect(), Box::new(|done| sender.send(done).unwrap()));
    appended.await.unwrap().unwrap();
    let (mut group, mut reader) = source.store().snapshot(RANGE).unwrap();
    group.applied = LogId { term: 3, index: 40 };
    let install = move |store: &Store| {
        let mut installer = store.installer(&group)?;
        while let Some(chunk) = reader.next_chunk()? {
            installer.chunk(store, chunk)?;
        }
        installer.finish(store).map(drop)
    };
    node.shared.applier.run(install).await.unwrap();
    let left = disk.after_power_cut(1);
    let _stopped = node.stop().await;

    let node = start(&left).await;
    assert_eq!(node.group(RANGE).unwrap().applied(), 40);
    assert_eq!(node.shared.log.group(RANGE, None).state().last.unwrap().term, 3);
    node.stop().await.unwrap();
    source.stop().await.unwrap();
}

#[tokio::test]
async fn an_empty_replica_stays_empty_through_a_stop() {
    let disk = SimulatedDisk::new();
    let node = start(&disk).await;
    node.shared.applier.run(|store| store.create_group(&Group::empty(&descriptor(), 1))).await.unwrap();
    node.stop().await.unwrap();
    let node = start(&disk.after_kill()).await;
    assert_eq!(node.shared.log.group(RANGE, None).state().purged, None);
    node.stop().await.unwrap();
}
