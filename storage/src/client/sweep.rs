//! Finishing what others have left in the ranges that this node leads: transactions whose sender is gone, and merges.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use openraft::AsyncRuntime as _;

use super::Client;
use crate::{
    error::StorageError,
    kv::KeyRange,
    node::Node,
    range::{RangeId, Space},
    rpc::Lock,
    runtime::{self, Runtime},
    state::ObservedLock,
};

/// The time between two sweeps.
const EVERY: Duration = Duration::from_secs(1);
/// Locks of a range that are looked at in one go.
const LOCKS_MAX: usize = 64;

/// Finishes transactions and merges that were left, until the client is gone or its node stops.
pub(crate) async fn sweep(client: Weak<Client>) {
    let locks = async {
        while let Some((client, node)) = next_turn(&client).await {
            if let Err(error) = client.settle_left(&node).await {
                tracing::debug!(%error, "locks that were left cannot be read");
            }
        }
    };
    let merges = async {
        while let Some((client, node)) = next_turn(&client).await {
            for group in node.groups().into_iter().filter(|group| group.leads()) {
                if let Err(error) = client.finish_merge(group.range).await {
                    tracing::debug!(%error, range = %group.range, "a merge is not finished");
                }
            }
        }
    };
    futures_util::join!(locks, merges);
}

async fn next_turn(client: &Weak<Client>) -> Option<(Arc<Client>, Arc<Node>)> {
    Runtime::sleep(EVERY).await;
    let client = client.upgrade()?;
    let node = client.local.clone().filter(|node| !node.is_stopping())?;
    Some((client, node))
}

impl Client {
    /// Settles overdue locks in all ranges that a node leads.
    async fn settle_left(&self, node: &Node) -> Result<(), StorageError> {
        let anywhere = self.overdue_locks(node, None).await?;
        if anywhere.is_empty() {
            return Ok(());
        }
        node.wake_leaders_of(anywhere.into_iter().map(|lock| lock.key).collect()).await;
        for group in node.groups().into_iter().filter(|group| group.leads()) {
            for ObservedLock { key, id, primary, deadline } in
                self.overdue_locks(node, Some(group.range)).await?
            {
                let lock = Lock { key, id, primary, deadline };
                // A lock whose transaction cannot be decided now must not keep the others from being settled.
                if let Err(error) = self.settle(Space::User, &lock, &mut self.retry()).await {
                    tracing::debug!(%error, range = %group.range, "a lock that was left is not settled");
                }
            }
        }
        Ok(())
    }

    /// Returns some overdue locks of a range, or of all. The placement driver's keys have none: they are in one range.
    async fn overdue_locks(
        &self,
        node: &Node,
        range: Option<RangeId>,
    ) -> Result<Vec<ObservedLock>, StorageError> {
        let (store, now) = (Arc::clone(node.store()), self.config.clock.wall());
        runtime::blocking(move || {
            let view = store.view()?;
            let keys = match range.map(|range| view.group(range)).transpose()? {
                None => KeyRange::all(),
                Some(Some(group)) if group.descriptor.space == Space::User => group.descriptor.keys,
                Some(_) => return Ok(Vec::new()),
            };
            view.overdue_locks(Space::User, &keys, now, LOCKS_MAX)
        })
        .await
    }
}
