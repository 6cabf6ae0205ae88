//! Requests run on threads of their own, so that any thread can wait for them.

use std::{io, sync::mpsc, time::Duration};

use parking_lot::Mutex;
use tokio::runtime::{Builder, Handle, Runtime};

use crate::OwnedTask;

/// Returns the runtime of this process.
fn runtime() -> io::Result<Handle> {
    /// The child of a fork has none of its parent's threads, and must not wait for them to end.
    static RUNTIMES: Mutex<Vec<(u32, Runtime)>> = Mutex::new(Vec::new());
    let (mut runtimes, process) = (RUNTIMES.lock(), std::process::id());
    if let Some((_, runtime)) = runtimes.last().filter(|(owner, _)| *owner == process) {
        return Ok(runtime.handle().clone());
    }
    let runtime =
        Builder::new_multi_thread().worker_threads(2).thread_name("requests").enable_all().build()?;
    let handle = runtime.handle().clone();
    runtimes.push((process, runtime));
    Ok(handle)
}

/// A request in flight; dropping it cancels it.
pub(super) struct Request<T> {
    response: mpsc::Receiver<T>,
    work: OwnedTask<()>,
}

impl<T: Send + 'static> Request<T> {
    pub(super) fn begin(work: impl Future<Output = T> + Send + 'static) -> io::Result<Self> {
        let (sender, response) = mpsc::channel();
        let work = async move {
            // The query that waits for the response may have ended.
            let _gone = sender.send(work.await);
        };
        Ok(Self { response, work: OwnedTask::spawn(&runtime()?, work) })
    }

    pub(super) fn wait(self) -> io::Result<T> {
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
