//! Waits for work of other threads without the GIL, and attends to Ctrl-C meanwhile.

use std::{
    pin::{Pin, pin},
    sync::Arc,
    task::{Context, Poll, Wake, Waker},
    thread::{self, Thread},
    time::{Duration, Instant},
};

use pyo3::prelude::*;

/// The longest time in which Python handles no signal.
const SLICE: Duration = Duration::from_millis(50);

/// Waits for a future that needs no runtime, such as a channel or a task.
pub(crate) fn wait<T: Send>(py: Python<'_>, future: impl Future<Output = T> + Send) -> PyResult<T> {
    let mut future = pin!(future);
    loop {
        if let Some(value) = wait_briefly(py, future.as_mut())? {
            return Ok(value);
        }
    }
}

/// As [`wait`], for one slice of time.
pub(crate) fn wait_briefly<T: Send>(
    py: Python<'_>,
    future: impl Future<Output = T> + Send,
) -> PyResult<Option<T>> {
    py.check_signals()?;
    Ok(py.detach(|| poll_one_slice(pin!(future))))
}

/// Uses no timer of a runtime, whose threads may all be busy.
fn poll_one_slice<T>(mut future: Pin<&mut impl Future<Output = T>>) -> Option<T> {
    let (waker, end) = (Waker::from(Arc::new(Unpark(thread::current()))), Instant::now() + SLICE);
    loop {
        if let Poll::Ready(value) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
            return Some(value);
        }
        thread::park_timeout(end.checked_duration_since(Instant::now())?);
    }
}

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}
