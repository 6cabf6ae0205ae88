//! Removing a replica, and finishing what a crash, a full disk or an error cut off: its removal, or the
//! installation of a snapshot.

use std::sync::Arc;

use openraft::AsyncRuntime as _;
use tokio::sync::oneshot;

use super::{LOOK_EVERY, Node};
use crate::{
    error::StorageError,
    raft::snapshot::Incoming,
    range::RangeId,
    runtime::{self, Runtime},
    state::{Group, Phase},
};

impl Node {
    /// Finishes installing or removing a replica in the background, until it runs or is gone.
    pub(super) fn finish_change(self: &Arc<Self>, range: RangeId) {
        let node = Arc::downgrade(self);
        drop(Runtime::spawn(async move {
            let mut is_logged = false;
            while let Some(node) = node.upgrade().filter(|node| !node.is_stopping()) {
                let Err(error) = node.finish(range).await else { return };
                if !std::mem::replace(&mut is_logged, true) {
                    tracing::error!(%range, %error, "half of a replica is here; it is tried again");
                }
                drop(node);
                Runtime::sleep(LOOK_EVERY).await;
            }
        }));
    }

    async fn finish(self: &Arc<Self>, range: RangeId) -> Result<(), StorageError> {
        while let Some(group) = self.store().group(range)? {
            match group.phase {
                Phase::Live => return self.run_group(range).await,
                Phase::Installing => self.install_again(group).await?,
                Phase::Removing => {
                    self.stop_and_remove(range, |group| group.phase == Phase::Removing).await?
                }
            }
        }
        Ok(())
    }

    /// RAFT-3: neither a crash nor a passing error loses a replica.
    async fn install_again(&self, group: Group) -> Result<(), StorageError> {
        let range = group.descriptor.id;
        let (disk, directory) = (Arc::clone(&self.shared.config.disk), self.shared.incoming.clone());
        if let Some(incoming) = runtime::blocking(move || Incoming::find(&disk, &directory, &group)).await? {
            tracing::info!(%range, "the snapshot that was being installed is installed again");
            match incoming.install(&self.shared.applier).await {
                Err(error) if error.is_damage() || matches!(error, StorageError::Snapshot { .. }) => {
                    tracing::error!(%range, %error, "the snapshot is damaged");
                }
                done => return done,
            }
        }
        tracing::warn!(%range, "half of a replica is here, and not its snapshot; it is dropped");
        self.remove(range).await
    }

    /// Stops the group of a range and removes everything that this node has of it, durably.
    ///
    /// After an error, and after a crash in the middle, the node finishes the removal by itself.
    pub(crate) async fn forget(self: &Arc<Self>, range: RangeId) -> Result<(), StorageError> {
        self.forget_if(range, |_| true).await
    }

    /// As [`Node::forget`], if the replica passes a test once nothing else starts or removes it.
    pub(crate) async fn forget_if(
        self: &Arc<Self>,
        range: RangeId,
        is_obsolete: impl FnOnce(&Group) -> bool,
    ) -> Result<(), StorageError> {
        self.stop_and_remove(range, is_obsolete).await.inspect_err(|_| self.finish_change(range))
    }

    async fn stop_and_remove(
        &self,
        range: RangeId,
        is_obsolete: impl FnOnce(&Group) -> bool,
    ) -> Result<(), StorageError> {
        let _change = self.changing.begin(range).await;
        if self.store().group(range)?.is_some_and(|group| !is_obsolete(&group)) {
            return Ok(());
        }
        let group = self.replicas.write().remove(range);
        if let Some(group) = group {
            group.stop().await;
        }
        self.remove(range).await
    }

    /// Removes the replicas that a merge has taken out of use, in the background.
    pub(super) fn remove_absorbed(self: &Arc<Self>) {
        // If the state cannot be read, the next start removes them.
        for group in self.store().groups().unwrap_or_default() {
            if group.phase == Phase::Removing {
                self.finish_change(group.descriptor.id);
            }
        }
    }

    /// Removes a replica whose group does not run.
    async fn remove(&self, range: RangeId) -> Result<(), StorageError> {
        self.leaders.lock().remove(&range);
        self.checksums.lock().remove(&range);
        self.shared.applier.run(move |store| store.condemn_group(range)).await?;
        // The state is durable before the log forgets the range: otherwise the replay of an old split could
        // bring an old replica back.
        self.shared.applier.checkpoint().await?;
        // The log forgets the range before the state does: otherwise its entries could stay in the log, and
        // meet the next replica of the range.
        self.remove_log(range).await?;
        self.shared.applier.run(move |store| store.remove_group(range)).await?;
        Incoming::discard(self.shared.config.disk.as_ref(), &self.shared.incoming, range);
        Ok(())
    }

    /// Removes the log of a range, durably; an error if the disk is full.
    async fn remove_log(&self, range: RangeId) -> Result<(), StorageError> {
        let (sender, mut removed) = oneshot::channel();
        // The caller may have gone.
        self.shared.log.group(range, None).remove(Box::new(move |result| drop(sender.send(result))));
        loop {
            if let Ok(removed) = Runtime::timeout(LOOK_EVERY, &mut removed).await {
                return removed.unwrap_or(Err(StorageError::Closed));
            }
            if let Some(missing) = self.shared.log.full() {
                return Err(self.shared.health.disk_full(missing));
            }
        }
    }
}
