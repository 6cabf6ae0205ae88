//! Work on another runtime, which ends when its owner is dropped.

use std::{
    pin::Pin,
    task::{Context, Poll},
};

use datafusion::common::runtime::SpawnedTask;
use tokio::{runtime::Handle, task::JoinError};

/// A running task; dropping this ends it.
pub struct OwnedTask<T>(SpawnedTask<T>);

impl<T: Send + 'static> OwnedTask<T> {
    /// Does the work on the threads of `runtime`.
    pub fn spawn(runtime: &Handle, work: impl Future<Output = T> + Send + 'static) -> Self {
        let _entered = runtime.enter();
        Self(SpawnedTask::spawn(opentelemetry::context::FutureExt::with_current_context(work)))
    }
}

impl<T> Future for OwnedTask<T> {
    type Output = Result<T, JoinError>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.0).poll(context)
    }
}
