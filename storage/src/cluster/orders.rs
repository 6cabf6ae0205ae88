//! Carrying out the orders of the placement driver, except those that do not fit what the node knows.

use std::{
    collections::BTreeSet,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use openraft::{AsyncRuntime as _, Instant as _};
use parking_lot::Mutex;

use super::reporter::range_report;
use crate::{
    action::Action,
    client::Client,
    node::Node,
    placement::{Knowledge, Order, Supervision, may_drop, voters_are_safe},
    range::{NodeId, RangeDescriptor, RangeId},
    rpc::{Failure, Orders, Peer},
    runtime::{self, Instant, Runtime},
    state::{self, Phase},
};

/// The ranges for which an order is being carried out.
#[derive(Clone, Default)]
pub(super) struct Busy(Arc<Mutex<BTreeSet<RangeId>>>);

impl Busy {
    /// Carries out an order in the background, unless its range has another one.
    fn spawn(
        &self,
        (node, range): (NodeId, RangeId),
        order: String,
        work: impl Future<Output = Result<(), Failure>> + Send + 'static,
    ) {
        if !self.0.lock().insert(range) {
            return;
        }
        let busy = self.clone();
        drop(Runtime::spawn(async move {
            match work.await {
                Ok(()) => tracing::info!(%node, order, "done"),
                Err(failure) => tracing::debug!(%node, order, ?failure, "not done"),
            }
            busy.0.lock().remove(&range);
        }));
    }
}

/// Carries out orders in the background, one at a time for each range.
pub(super) fn carry_out(node: &Arc<Node>, orders: Orders, busy: &Busy) {
    let Orders { orders, lag_max, silent_max, .. } = orders;
    for order in orders {
        let node = Arc::clone(node);
        busy.spawn((node.id(), order.range()), format!("{order:?}"), async move {
            carry(&node, order, lag_max, silent_max).await
        });
    }
}

/// As [`carry_out`], for the orders about sleep and merges.
pub(super) fn supervise(node: &Arc<Node>, client: &Arc<Client>, supervision: Supervision, busy: &Busy) {
    let Supervision { may_sleep, wake, merge, absorbed, .. } = supervision;
    node.may_sleep.store(may_sleep, Ordering::Relaxed);
    let (waking, wake) = (Arc::clone(node), if may_sleep { wake } else { node.sleepers(|_| true) });
    drop(Runtime::spawn(async move { waking.wake_all(wake).await }));
    for range in merge {
        let client = Arc::clone(client);
        busy.spawn((node.id(), range), format!("merge range {range}"), async move {
            client.merge(range).await.map_err(|error| no(&error.to_string()))
        });
    }
    for (range, by) in absorbed {
        let node = Arc::clone(node);
        busy.spawn((node.id(), range), format!("drop the absorbed range {range}"), async move {
            let forgotten = node.forget_if(range, |replica| by.has_absorbed(&replica.descriptor)).await;
            forgotten.map_err(|error| node.failure(error))
        });
    }
}

fn no(reason: &str) -> Failure {
    Failure::Busy(reason.to_owned())
}

async fn carry(node: &Arc<Node>, order: Order, lag_max: u64, silent_max: Duration) -> Result<(), Failure> {
    match order {
        Order::CreateReplica { descriptor, incarnation, configuration } => {
            if incarnation != node.identity.incarnation {
                return Err(no("the order is for another data directory"));
            }
            create(node, descriptor, configuration).await
        }
        Order::DropReplica { range, incarnation, configuration, settled_term } => {
            if incarnation != node.identity.incarnation {
                return Err(no("the order is for another data directory"));
            }
            let group = node.use_group(range).await?;
            let replica = Knowledge {
                configuration: group.members().configuration,
                made_under: node.made_under(range)?,
                term: group.term(),
                is_empty: node.is_empty_replica(range)?,
            };
            if !may_drop(configuration, settled_term, replica) {
                return Err(no("a newer membership is known"));
            }
            node.forget(range).await.map_err(|error| node.failure(error))
        }
        Order::AddLearner { range, configuration, node: learner, address } => {
            let group = node.use_group(range).await?;
            group.expect(configuration)?;
            node.transport().learn(&[Peer { node: learner, address }]);
            group.add_learner(learner).await
        }
        Order::RemoveLearner { range, configuration, node: learner } => {
            let group = node.use_group(range).await?;
            group.expect(configuration)?;
            group.remove_learner(learner).await
        }
        Order::ChangeVoters { range, configuration, voters } => {
            change_voters(node, range, configuration, &voters, lag_max, silent_max).await
        }
        Order::TransferLeader { range, term, to } => {
            let group = node.use_group(range).await?;
            match group.lead() {
                Some(lead) if lead.term == term => group.transfer(to).await,
                _ => Err(no("another term")),
            }
        }
        Order::Split { range, version, at, child } => {
            let group = node.use_group(range).await?;
            if !group.leads() {
                return Err(no("this node does not lead the range"));
            }
            let store = Arc::clone(node.store());
            let at = match at {
                Some(at) => Some(at),
                None => runtime::blocking(move || store.view()?.middle_key(range))
                    .await
                    .map_err(|error| node.failure(error))?,
            };
            let at = at.ok_or_else(|| no("the range has no key to be split at"))?;
            node.propose_own(range, version, Action::Split { at, child }).await
        }
    }
}

async fn create(node: &Arc<Node>, descriptor: RangeDescriptor, configuration: u64) -> Result<(), Failure> {
    let range = descriptor.id;
    let is_there = node.has_replica(range);
    if is_there && (!node.is_empty_replica(range)? || node.made_under(range)? >= configuration) {
        return Ok(());
    }
    // A range whose split is not applied here still has the keys of the child: only the split may make that.
    node.store().check_installable(&descriptor).map_err(|error| node.failure(error))?;
    let known = node.store().group(range).map_err(|error| node.failure(error))?;
    if !is_there && known.is_some_and(|group| group.phase != Phase::Live) {
        return Err(no("an earlier replica is half here, and being removed or installed"));
    }
    let group = state::Group::empty(&descriptor, configuration);
    node.make_under(range, configuration);
    let created = node.shared.applier.run(move |store| store.create_group(&group)).await;
    created.map_err(|error| node.failure(error))?;
    if is_there { Ok(()) } else { node.start_group(range).await }
}

async fn change_voters(
    node: &Arc<Node>,
    range: RangeId,
    configuration: u64,
    voters: &BTreeSet<NodeId>,
    lag_max: u64,
    silent_max: Duration,
) -> Result<(), Failure> {
    /// Heartbeats within which a healthy follower responds.
    const HEARTBEATS: u32 = 4;
    let group = node.use_group(range).await?;
    group.expect(configuration)?;
    let heartbeat = node.shared.config.raft.heartbeat_interval;
    // A follower that was heard before the order may be gone. A change that needs it would never end, and if
    // its disk is lost, nothing could be written to the range again: so the followers have to respond now.
    let sent_at = Instant::now();
    loop {
        let report = range_report(node, &group).ok_or_else(|| no("this node does not lead"))?;
        let silent_max = silent_max.min(sent_at.elapsed());
        if voters_are_safe(&report, node.id(), voters, lag_max, silent_max) {
            return group.set_voters(voters).await;
        }
        if sent_at.elapsed() > heartbeat * HEARTBEATS {
            return Err(no("the range would not keep a quorum"));
        }
        Runtime::sleep(heartbeat / 8).await;
    }
}
