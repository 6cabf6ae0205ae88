//! Merging a range into the one on its left, by its leader; `state/merge.rs` has the entries.

use std::{sync::Arc, time::Duration};

use futures_util::future::try_join_all;
use openraft::AsyncRuntime as _;

use super::{Client, RetryPolicy, write::ProposalResponse};
use crate::{
    action::{Action, Response},
    error::StorageError,
    node::Node,
    range::{NodeId, RangeDescriptor, RangeId},
    rpc::{Failure, Request, Route},
    runtime::{self, Runtime},
    state::Group,
};

fn refused(reason: impl std::fmt::Display) -> StorageError {
    StorageError::Refused { reason: reason.to_string().into() }
}

fn stored(node: &Node, range: RangeId) -> Result<Group, StorageError> {
    node.store().group(range)?.ok_or(StorageError::RangeAbsent { range })
}

impl Client {
    /// Merges a range that the node of this process leads.
    pub(crate) async fn merge(&self, range: RangeId) -> Result<(), StorageError> {
        let (node, mut retry) = (self.node()?, self.retry());
        let failed = |failure| refused(format_args!("{failure:?}"));
        let group = node.use_group(range).await.map_err(failed)?;
        let Some(left) = self.left_of(&stored(node, range)?.descriptor, &mut retry).await? else {
            return Ok(());
        };
        // RANGE-3: if the range is not frozen after `left` was read, that version of `left` is from before the merge.
        let barrier = Runtime::timeout(self.config.attempt_timeout, group.barrier()).await;
        barrier.unwrap_or(Err(Failure::NotLeader { range, leader: None })).map_err(failed)?;
        let Group { descriptor, merging, .. } = stored(node, range)?;
        if !merging.is_frozen {
            let members = group.members();
            let nodes = members.voters.iter().chain(&members.outgoing).chain(&members.learners);
            // The merge removes replicas as they are. One that lags may still owe its node the child of a split.
            try_join_all(nodes.map(|node| self.persist_on(*node, &descriptor, retry.left()))).await?;
            let expect = Action::Expect { at: descriptor.keys.start.clone(), right: range };
            let (_, expected) = self.propose_at(&left, expect, &mut retry).await?;
            if !matches!(expected, Response::Done(_)) {
                return Err(refused(format_args!(
                    "range {} does not end where range {range} begins",
                    left.descriptor.id
                )));
            }
            node.propose_own(range, descriptor.version, Action::Freeze).await.map_err(failed)?;
        }
        self.finish_merge(range).await
    }

    async fn persist_on(
        &self,
        node: NodeId,
        range: &RangeDescriptor,
        timeout: Duration,
    ) -> Result<(), StorageError> {
        let request = Request::Persist { range: range.id, version: range.version };
        let reply =
            self.send(node, request, timeout.min(self.config.attempt_timeout)).await.map_err(refused)?;
        reply.map(drop).map_err(|failure| refused(format_args!("{failure:?}")))
    }

    /// Sends the rows of a range to the one on its left, if it is frozen.
    pub(super) async fn finish_merge(&self, range: RangeId) -> Result<(), StorageError> {
        let (store, mut retry) = (Arc::clone(self.node()?.store()), self.retry());
        if store.group(range)?.is_none_or(|group| !group.merging.is_frozen) {
            return Ok(());
        }
        let Some(frozen) = runtime::blocking(move || store.frozen(range)).await? else { return Ok(()) };
        while let Some(left) = self.left_of(&frozen.descriptor, &mut retry).await? {
            match self.propose(&left, Action::Merge(frozen.clone()), &mut retry).await? {
                // A refusal means that an earlier attempt has succeeded.
                ProposalResponse::Response(_) => break,
                ProposalResponse::Moved => retry.wait("the range on the left has changed").await?,
            }
        }
        Ok(())
    }

    /// Returns the range that ends where `right` begins; `None` if `right` is known to be absorbed.
    async fn left_of(
        &self,
        right: &RangeDescriptor,
        retry: &mut RetryPolicy,
    ) -> Result<Option<Route>, StorageError> {
        let mut is_refreshed = false;
        loop {
            match self.routes.read().before(right.space, &right.keys.start) {
                Some(left) if left.descriptor.has_absorbed(right) => return Ok(None),
                Some(left) if left.descriptor.keys.end.as_ref() == Some(&right.keys.start) => {
                    return Ok(Some(left.clone()));
                }
                _ => {}
            }
            if std::mem::replace(&mut is_refreshed, true) {
                retry.wait(format!("the range before range {} is not known", right.id)).await?;
            }
            if let Err(reason) = self.learn_local() {
                retry.wait(reason).await?;
            }
            self.refresh(right.space, retry.left()).await;
        }
    }
}
