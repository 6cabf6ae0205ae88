//! A request to stop, which a load looks at often.

use tokio_util::sync::CancellationToken;

use crate::LoadError;

/// Tells a running load to stop: it then deletes what it wrote and returns [`LoadError::Cancelled`].
///
/// Clones share one request, which cannot be taken back.
#[derive(Clone, Debug, Default)]
pub struct CancelToken(CancellationToken);

impl CancelToken {
    /// Creates a token that nobody has cancelled.
    pub fn new() -> Self {
        Self::default()
    }

    /// Requests the stop. May be called from a signal handler's thread.
    pub fn cancel(&self) {
        self.0.cancel();
    }

    /// Tells whether the stop was requested.
    pub fn is_cancelled(&self) -> bool {
        self.0.is_cancelled()
    }

    /// Completes when the stop is requested.
    pub async fn cancelled(&self) {
        self.0.cancelled().await;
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
