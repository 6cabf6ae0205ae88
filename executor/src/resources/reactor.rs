//! Long work on threads that also run other tasks.

use std::{pin::pin, task::Context};

use tokio::runtime::{Handle, RuntimeFlavor};

/// Computes, while another thread takes over the tasks of this one.
pub(crate) fn off_the_reactor<T>(compute: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|handle| handle.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(compute),
        _ => compute(),
    }
}

/// Waits for a future that computes between its waits, each time as [`off_the_reactor`].
pub(crate) async fn awaited_off_the_reactor<T>(work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    std::future::poll_fn(|context: &mut Context<'_>| off_the_reactor(|| work.as_mut().poll(context))).await
}
