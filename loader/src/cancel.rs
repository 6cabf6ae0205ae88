//! A request to stop, which a load looks at often.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use tokio::sync::Notify;

use crate::LoadError;

/// Tells a running load to stop: it then deletes what it wrote and returns [`LoadError::Cancelled`].
///
/// Clones share one request, which cannot be taken back.
#[derive(Clone, Debug, Default)]
pub struct CancelToken(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    is_cancelled: AtomicBool,
    notify: Notify,
}

impl CancelToken {
    /// Creates a token that nobody has cancelled.
    pub fn new() -> Self {
        Self::default()
    }

    /// Requests the stop. May be called from a signal handler's thread.
    pub fn cancel(&self) {
        // This store and the load in `cancelled` are ordered: one of the two sees the other.
        self.0.is_cancelled.store(true, Ordering::SeqCst);
        self.0.notify.notify_waiters();
    }

    /// Tells whether the stop was requested.
    pub fn is_cancelled(&self) -> bool {
        self.0.is_cancelled.load(Ordering::Relaxed)
    }

    /// Completes when the stop is requested.
    pub async fn cancelled(&self) {
        let notified = self.0.notify.notified();
        if !self.0.is_cancelled.load(Ordering::SeqCst) {
            notified.await;
        }
    }

    /// Returns the error if the stop was requested.
    ///
    /// # Errors
    ///
    /// If the work was cancelled.
    pub fn check(&self) -> Result<(), LoadError> {
        if self.is_cancelled() { Err(LoadError::Cancelled) } else { Ok(()) }
    }
}
