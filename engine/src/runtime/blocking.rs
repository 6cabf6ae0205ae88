//! Work on threads that may block.

use genomdb_loader::CancelToken;
use tokio::task::JoinHandle;

/// Waits for the end of such work; its panic goes on here. `None` if the runtime closed before it began.
pub(crate) async fn ended<T>(work: JoinHandle<T>) -> Option<T> {
    match work.await {
        Ok(result) => Some(result),
        Err(failure) => failure.try_into_panic().map_or(None, |panic| std::panic::resume_unwind(panic)),
    }
}

/// Runs work that blocks on a thread for it.
pub(crate) async fn off_reactor<T: Send + 'static, E: Into<crate::QueryError> + Send + 'static>(
    work: impl FnOnce() -> Result<T, E> + Send + 'static,
) -> Result<T, crate::QueryError> {
    let done = ended(tokio::task::spawn_blocking(work)).await;
    done.ok_or_else(|| crate::QueryError::invalid("the node is shutting down"))?.map_err(Into::into)
}

/// Cancels a load or an export that nobody waits for any more.
pub(crate) struct CancelOnDrop(Option<CancelToken>);

impl CancelOnDrop {
    pub(crate) fn new(cancel: &CancelToken) -> Self {
        Self(Some(cancel.clone()))
    }

    /// Gives up the token without cancelling it: the load has ended, and others may use the token, too.
    pub(crate) fn ended(mut self) {
        self.0 = None;
    }
}

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        if let Some(cancel) = &self.0 {
            cancel.cancel();
        }
    }
}
