//! Jobs that run on other threads, and give their results in order.

use std::{
    collections::VecDeque,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::{
        Arc, Mutex, PoisonError,
        mpsc::{self, Receiver, Sender},
    },
    thread,
};

type Job = Box<dyn FnOnce() + Send>;

/// Threads that start with the first jobs, and end when this is dropped and their jobs are done.
///
/// # Examples
///
/// ```
/// let mut workers = genomdb_formats::Workers::new(2);
/// (1..4).for_each(|number| workers.push(move || number * number));
/// assert!(std::iter::from_fn(|| workers.pop()).eq([1, 4, 9]));
/// ```
#[derive(Debug)]
pub struct Workers<T> {
    threads_max: usize,
    threads: usize,
    jobs: Sender<Job>,
    queue: Arc<Mutex<Receiver<Job>>>,
    pending: VecDeque<Receiver<thread::Result<T>>>,
}

impl<T: Send + 'static> Workers<T> {
    /// Allows so many threads, but at most 8: the caller's own thread feeds them, and each job holds memory.
    pub fn new(threads: usize) -> Self {
        Self::with_threads(threads.clamp(1, 8))
    }

    /// Allows so many threads, for a caller that limits the memory of its jobs itself.
    pub(crate) fn with_threads(threads_max: usize) -> Self {
        let (jobs, queue) = mpsc::channel();
        Self { threads_max, threads: 0, jobs, queue: Arc::new(Mutex::new(queue)), pending: VecDeque::new() }
    }

    /// Whether another job would keep a thread from waiting.
    pub fn has_room(&self) -> bool {
        self.pending.len() <= self.threads_max
    }

    /// Adds a job.
    pub fn push(&mut self, job: impl FnOnce() -> T + Send + 'static) {
        if self.threads < self.threads_max {
            let queue = Arc::clone(&self.queue);
            let jobs =
                std::iter::from_fn(move || queue.lock().unwrap_or_else(PoisonError::into_inner).recv().ok());
            thread::spawn(move || jobs.for_each(|job| job()));
            self.threads += 1;
        }
        let (done, result) = mpsc::channel();
        // The queue is always there, and nobody awaits the result after a drop.
        _ = self.jobs.send(Box::new(move || _ = done.send(catch_unwind(AssertUnwindSafe(job)))));
        self.pending.push_back(result);
    }

    /// Waits for the result of the oldest job, and passes on its panic; `None` without a job.
    pub fn pop(&mut self) -> Option<T> {
        let result = self.pending.pop_front()?.recv().expect("every job is run, and sends its result");
        Some(result.unwrap_or_else(|panic| resume_unwind(panic)))
    }
}
