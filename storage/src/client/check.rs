//! Comparing the replicas of a range.

use std::{collections::BTreeSet, time::Duration};

use futures_util::future::join_all;

use super::{Client, RetryPolicy};
use crate::{
    action::{Action, Response},
    cluster::ReplicaChecksum,
    error::StorageError,
    network::CallError,
    placement::{Status, quorum},
    range::{NodeId, RangeId, Space},
    rpc::{Admin, Failure, Reply, Request, decode_status},
};

/// The most times that a checksum is requested, as long as a replica does not respond.
const CHECKS_MAX: usize = 4;

impl Client {
    pub(crate) async fn status(&self, timeout: Duration) -> Result<Status, StorageError> {
        match self.call_placement(Request::Admin(Admin::Status), timeout).await? {
            Reply::Bytes(bytes) => decode_status(bytes).map_err(|_| StorageError::unexpected_reply()),
            _ => Err(StorageError::unexpected_reply()),
        }
    }

    /// Returns the checksums of all replicas of a range, as of one entry of its log, and notifies the placement driver
    /// of a difference.
    ///
    /// A replica that does not respond is asked again: it may have been busy, or have made way for another.
    pub(crate) async fn check(&self, range: RangeId) -> Result<Vec<ReplicaChecksum>, StorageError> {
        let (mut checked, mut voters) = self.check_once(range).await?;
        for _ in 1..CHECKS_MAX {
            if checked.iter().all(|replica| replica.checksum.is_some()) {
                break;
            }
            (checked, voters) = self.check_once(range).await?;
        }
        for node in differing(&checked, &voters) {
            let request = Request::Admin(Admin::Differs { range, node });
            if let Err(error) = self.call_placement(request, self.config.request_timeout).await {
                tracing::error!(%range, %node, %error, "a replica differs, and the cluster has not noted it");
            }
        }
        Ok(checked)
    }

    /// Returns the checksums of the voters and the live read replicas, and the voters.
    async fn check_once(
        &self,
        range: RangeId,
    ) -> Result<(Vec<ReplicaChecksum>, BTreeSet<NodeId>), StorageError> {
        let mut retry = self.retry();
        // The placement driver knows the present members: nodes that left the range return nothing, and the
        // registry is written a moment later.
        let Status { nodes, ranges, .. } = self.status(retry.left()).await?;
        let members = ranges.into_iter().find(|known| known.descriptor.id == range);
        let members = members.ok_or(StorageError::RangeAbsent { range })?;
        let route = loop {
            self.refresh(Space::User, retry.left()).await;
            let known = self.routes.read().by_id(range);
            match known {
                Some(route) => break route,
                None => retry.wait(format!("range {range} is not known")).await?,
            }
        };
        let index = match self.propose_at(&route, Action::Verify, &mut retry).await? {
            (index, Response::Verified) => index,
            (_, other) => return Err(super::write::unexpected(&other)),
        };
        let mut targets = members.voters.clone();
        let readers = nodes.iter().filter(|node| node.live && node.is_read_replica());
        targets.extend(readers.map(|node| node.id).filter(|node| members.learners.contains(node)));
        let checked = join_all(targets.into_iter().map(|node| async move {
            ReplicaChecksum {
                node,
                checksum: self.checksum(node, Request::Checksum { range, index }, members.bytes).await,
            }
        }));
        Ok((checked.await, members.voters))
    }

    /// Requests a checksum for as long as a slow disk may take to read the range.
    async fn checksum(&self, node: NodeId, request: Request, bytes: u64) -> Option<u64> {
        const BYTES_PER_SECOND_MIN: u64 = 32 << 20;
        let mut retry = RetryPolicy::new(Duration::from_secs(bytes / BYTES_PER_SECOND_MIN));
        loop {
            match self.send(node, request.clone(), self.config.attempt_timeout).await {
                Ok(Ok(Reply::Index(checksum))) => return Some(checksum),
                Ok(Err(Failure::Busy(_))) | Err(CallError::TimedOut { .. }) => {
                    retry.wait("the range is being read").await.ok()?;
                }
                _ => return None,
            }
        }
    }
}

/// Returns the nodes whose checksum is neither that of all that responded, nor that of a majority of the voters.
fn differing(checked: &[ReplicaChecksum], voters: &BTreeSet<NodeId>) -> Vec<NodeId> {
    let replies = || checked.iter().filter(|replica| replica.checksum.is_some());
    let differs = |replica: &&ReplicaChecksum| {
        let agrees = |other: &ReplicaChecksum| other.checksum == replica.checksum;
        let votes = replies().filter(|other| agrees(other) && voters.contains(&other.node)).count();
        votes < quorum(voters.len()) && !replies().all(agrees)
    };
    replies().filter(differs).map(|replica| replica.node).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_of_the_voters_decides_which_replicas_differ() {
        let of = |sums: &[u64], voters| {
            let replica = |(node, sum): (u64, &u64)| ReplicaChecksum {
                node: NodeId(node),
                checksum: Some(*sum).filter(|sum| *sum > 0),
            };
            let checked = Vec::from_iter((1..).zip(sums).map(replica));
            Vec::from_iter(differing(&checked, &(1..=voters).map(NodeId).collect()).iter().map(|node| node.0))
        };
        assert_eq!(of(&[7, 0, 0], 3), [0; 0]);
        assert_eq!(of(&[7, 8, 7], 3), [2]);
        assert_eq!(of(&[7, 8, 0], 3), [1, 2]);
        assert_eq!(of(&[7, 8, 8], 1), [2, 3]);
    }
}
