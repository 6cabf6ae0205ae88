//! The admission of queries: few heavy ones run at a time, many light ones, and a limited number wait.
//!
//! A query gets its permit when its plan is known, and returns it after the last row or when its reader
//! leaves. Light and heavy queries wait in separate lines, so that a lookup never waits for a scan. A user first
//! passes lines of its own, with half as many permits.

use std::{
    collections::VecDeque,
    sync::Arc,
    time::{Duration, Instant},
};

use genomdb_executor::Priority;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::{Busy, Identity, identity::shares::OwnQueues};

/// The limits on queries that run and wait on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdmissionConfig {
    /// The most light queries, which read little, that run at a time.
    ///
    /// Default: 32 for each processor. Bounds: from 1.
    pub light_max: usize,
    /// The most heavy queries, which read much or join all rows with all, that run at a time.
    ///
    /// Default: 4 for each processor. Bounds: from 1.
    pub heavy_max: usize,
    /// The most queries that wait in each of the two lines; more are refused.
    ///
    /// Default: 1,024. 0 refuses all queries that cannot run at once.
    pub queued_max: usize,
    /// The longest time that a query waits before it is refused.
    ///
    /// Default: 30 s.
    pub queue_timeout: Duration,
    /// The most bytes of stored values that a light query reads.
    ///
    /// Default: 8 MiB.
    pub light_bytes_max: u64,
}

impl Default for AdmissionConfig {
    fn default() -> Self {
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        Self {
            light_max: 32 * processors,
            heavy_max: 4 * processors,
            queued_max: 1024,
            queue_timeout: Duration::from_secs(30),
            light_bytes_max: 8 << 20,
        }
    }
}

/// A line of queries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lane {
    Light,
    Heavy,
}

/// The waiting time that makes a query one class more urgent, so that none waits for ever.
const PROMOTION_WAIT: Duration = Duration::from_secs(10);

/// The lines of light and heavy queries; clones share them.
#[derive(Clone, Debug)]
pub(crate) struct Admission(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    config: AdmissionConfig,
    light: Mutex<Line>,
    heavy: Mutex<Line>,
    own: OwnQueues<Self>,
}

#[derive(Debug, Default)]
struct Line {
    running: usize,
    waiting: VecDeque<Waiter>,
}

#[derive(Debug)]
struct Waiter {
    priority: Priority,
    since: Instant,
    turn: oneshot::Sender<()>,
}

impl Line {
    /// Removes and returns the query whose turn it is: the most urgent, and of those the first.
    fn next(&mut self) -> Option<Waiter> {
        let urgency = |waiter: &Waiter| {
            waiter.priority as u64 + waiter.since.elapsed().as_secs() / PROMOTION_WAIT.as_secs()
        };
        let most = self.waiting.iter().map(urgency).max()?;
        let place = self.waiting.iter().position(|waiter| urgency(waiter) >= most)?;
        self.waiting.remove(place)
    }
}

impl Admission {
    pub(crate) fn new(config: AdmissionConfig) -> Self {
        Self(Arc::new(Shared::new(config)))
    }

    /// Returns the line for a query that reads so many bytes; `None` stands for an unknown number.
    pub(crate) fn lane(&self, bytes: Option<u64>) -> Lane {
        match bytes {
            Some(bytes) if bytes <= self.0.config.light_bytes_max => Lane::Light,
            _ => Lane::Heavy,
        }
    }

    /// Waits until a query of a user may run.
    pub(crate) async fn admit_user(
        &self,
        user: &Identity,
        lane: Lane,
        priority: Priority,
    ) -> Result<Permit, Busy> {
        let all = &self.0.config;
        let half = || {
            Shared::new(AdmissionConfig {
                light_max: all.light_max / 2,
                heavy_max: all.heavy_max / 2,
                ..all.clone()
            })
        };
        let own = match self.0.own.of(user, half) {
            Some(own) => Some(Box::new(Self(own).admit(lane, priority).await?)),
            None => None,
        };
        let mut permit = self.admit(lane, priority).await?;
        permit.own = own;
        Ok(permit)
    }

    async fn admit(&self, lane: Lane, priority: Priority) -> Result<Permit, Busy> {
        let (turn, receiver) = oneshot::channel();
        {
            let mut line = self.0.line(lane);
            if line.running < self.0.max(lane) {
                line.running += 1;
                return Ok(Permit { shared: Arc::clone(&self.0), lane, own: None });
            }
            if line.waiting.len() >= self.0.config.queued_max {
                // Queries that were given up need no permit.
                line.waiting.retain(|waiter| !waiter.turn.is_closed());
            }
            if line.waiting.len() >= self.0.config.queued_max {
                let reason =
                    format!("{} queries are running and {} are queued", line.running, line.waiting.len());
                return Err(Busy { reason, retry_after: Duration::from_secs(1) });
            }
            line.waiting.push_back(Waiter { priority, since: Instant::now(), turn });
        }
        let mut waiting = Waiting { shared: &self.0, lane, receiver };
        let timeout = self.0.config.queue_timeout;
        match tokio::time::timeout(timeout, &mut waiting.receiver).await {
            Ok(Ok(())) => Ok(Permit { shared: Arc::clone(&self.0), lane, own: None }),
            // The sender is dropped only with the node.
            Ok(Err(_)) | Err(_) => {
                let reason = format!("the query was still queued after {} s", timeout.as_secs());
                Err(Busy { reason, retry_after: Duration::from_secs(5) })
            }
        }
    }

    /// Returns how many queries run, and how many wait.
    pub(crate) fn counts(&self) -> (usize, usize) {
        let count = |lane| {
            let line = self.0.line(lane);
            (line.running, line.waiting.len())
        };
        let (light, heavy) = (count(Lane::Light), count(Lane::Heavy));
        let of_users: usize = self.0.own.all().into_iter().map(|own| Self(own).counts().1).sum();
        (light.0 + heavy.0, light.1 + heavy.1 + of_users)
    }
}

impl Shared {
    fn new(config: AdmissionConfig) -> Self {
        Self { config, light: Mutex::default(), heavy: Mutex::default(), own: OwnQueues::default() }
    }

    fn line(&self, lane: Lane) -> parking_lot::MutexGuard<'_, Line> {
        match lane {
            Lane::Light => self.light.lock(),
            Lane::Heavy => self.heavy.lock(),
        }
    }

    fn max(&self, lane: Lane) -> usize {
        match lane {
            Lane::Light => self.config.light_max.max(1),
            Lane::Heavy => self.config.heavy_max.max(1),
        }
    }

    /// Gives a free permit to the next query that still waits.
    fn release(&self, lane: Lane) {
        let mut line = self.line(lane);
        while let Some(waiter) = line.next() {
            if waiter.turn.send(()).is_ok() {
                return;
            }
        }
        line.running -= 1;
    }
}

/// A waiting query. When dropped, it passes on a permit that came too late.
struct Waiting<'a> {
    shared: &'a Shared,
    lane: Lane,
    receiver: oneshot::Receiver<()>,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.receiver.close();
        // The permit came after the last poll. A permit that was received already reads as closed here.
        if self.receiver.try_recv().is_ok() {
            self.shared.release(self.lane);
        }
    }
}

/// The permit of a running query, which is free again when this is dropped.
#[derive(Debug)]
pub(crate) struct Permit {
    shared: Arc<Shared>,
    lane: Lane,
    /// Its permit among the queries of its user.
    own: Option<Box<Self>>,
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.shared.release(self.lane);
    }
}

#[cfg(test)]
mod tests;
