//! The turns of writers: a limited number run at once, and of one user half as many.

use std::sync::Arc;

use genomdb_loader::{CancelToken, LoadError};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::{Identity, identity::shares::OwnQueues};

#[derive(Debug)]
pub(super) struct Turns {
    all: Arc<Semaphore>,
    count: u32,
    own: OwnQueues<Semaphore>,
}

/// A writer runs until this is dropped.
#[derive(Debug)]
pub(crate) struct Turn {
    _permits: [Option<OwnedSemaphorePermit>; 2],
}

impl Turns {
    pub(super) fn new(count: u32) -> Self {
        Self { all: Arc::new(Semaphore::new(count as usize)), count, own: OwnQueues::default() }
    }

    /// Waits for a turn of a user, or of the node itself, unless it is cancelled.
    pub(super) async fn take(
        &self,
        user: Option<&Identity>,
        cancel: &CancelToken,
    ) -> Result<Turn, LoadError> {
        let own = user.and_then(|user| self.own.of(user, || Semaphore::new(self.count as usize / 2)));
        // Nobody closes the semaphores.
        let permit = async |queue: Option<Arc<Semaphore>>| queue?.acquire_owned().await.ok();
        let both = async { [permit(own).await, permit(Some(Arc::clone(&self.all))).await] };
        tokio::select! {
            biased;
            () = cancel.cancelled() => Err(LoadError::Cancelled),
            permits = both => Ok(Turn { _permits: permits }),
        }
    }

    /// Returns a turn if one is free now.
    pub(super) fn try_take(&self) -> Option<Turn> {
        Some(Turn { _permits: [Some(Arc::clone(&self.all).try_acquire_owned().ok()?), None] })
    }

    /// Waits until no writer runs; none begins while the result lives.
    pub(super) async fn take_all(&self) -> Turn {
        Turn { _permits: [Arc::clone(&self.all).acquire_many_owned(self.count).await.ok(), None] }
    }
}
