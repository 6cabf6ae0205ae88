//! Requests run on threads of their own, so that any thread can wait for them.

use std::{
    io,
    sync::{LazyLock, mpsc},
    time::Duration,
};

use tokio::runtime::{Builder, Runtime};

use crate::OwnedTask;

/// `None` if the system has no threads left.
static RUNTIME: LazyLock<Option<Runtime>> = LazyLock::new(|| {
    Builder::new_multi_thread().worker_threads(2).thread_name("requests").enable_all().build().ok()
});

/// A request in flight; dropping it cancels it.
pub(crate) struct Request<T> {
    response: mpsc::Receiver<T>,
    work: OwnedTask<()>,
}

impl<T: Send + 'static> Request<T> {
    pub(crate) fn begin(work: impl Future<Output = T> + Send + 'static) -> io::Result<Self> {
        let runtime = RUNTIME.as_ref().ok_or_else(|| io::Error::other("no threads are left for requests"))?;
        let (sender, response) = mpsc::channel();
        let work = async move {
            // The query that waits for the response may have ended.
            let _gone = sender.send(work.await);
        };
        Ok(Self { response, work: OwnedTask::spawn(runtime.handle(), work) })
    }

    pub(crate) fn wait(self) -> io::Result<T> {
        self.response.recv().map_err(io::Error::other)
    }

    pub(super) fn wait_for(self, timeout: Duration) -> io::Result<T> {
        self.response.recv_timeout(timeout).map_err(io::Error::other)
    }

    /// Cancels the request, and waits until nothing more of it is sent.
    pub(super) fn end(self) {
        drop(self.work);
        let _ended = self.response.recv();
    }
}
