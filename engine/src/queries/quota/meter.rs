//! Counts one query in the records of its grantees.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use genomdb_executor::Usage;
use genomdb_layout::access::{Grantee, Quotas};
use tokio::sync::oneshot;

use super::{Ledger, Record, busy, exceeded, refusal, update};
use crate::{
    QueryError, Registration,
    queries::Slot,
    runtime::{
        milliseconds::{self, duration},
        random,
    },
};

/// The time between two reports of a running query.
const REPORT_EVERY: Duration = Duration::from_secs(1);
/// The time after its last report from which the query of a lost node no longer counts.
const LEASE_MS: u64 = 20_000;
/// The longest wait for a free slot: the client's previous query may have ended, and not yet reported it.
const SLOT_WITHIN: Duration = Duration::from_secs(1);

struct Meter {
    ledger: Ledger,
    number: u64,
    usage: Arc<Usage>,
    /// Each with the bytes and the milliseconds that its record has of this query.
    holders: Vec<(Grantee, Quotas, [u64; 2])>,
}

/// Measures the CPU time of a query, if a quota limits that.
pub(crate) fn measure(quotas: &[(Grantee, Quotas)], usage: &Usage) {
    if quotas.iter().any(|(_, own)| own.cpu_time.is_some()) {
        usage.measure_cpu_time();
    }
}

/// Counts work that has ended.
pub(crate) async fn charge(ledger: &Ledger, quotas: Vec<(Grantee, Quotas)>, usage: Arc<Usage>) {
    Meter::new(ledger, quotas, usage).report(false).await;
}

/// Admits a query; `None` if no quota applies to it.
pub(crate) async fn admit_query(
    ledger: &Ledger,
    quotas: Vec<(Grantee, Quotas)>,
    registration: &Registration,
) -> Result<Option<Slot>, QueryError> {
    let query = Arc::clone(registration.query());
    measure(&quotas, &query.usage);
    let mut meter = Meter::new(ledger, quotas, registration.usage());
    if meter.holders.is_empty() {
        return Ok(None);
    }
    let ((slot, dropped), (tell, admitted)) = (oneshot::channel(), oneshot::channel());
    #[expect(clippy::disallowed_methods, reason = "the task outlives the query, to give its slot back")]
    drop(tokio::spawn(async move {
        let _abandoned = tell.send(meter.begin().await);
        // A killed query lasts until its client reads on, which a stalled one never does.
        let mut ended = futures::future::select(dropped, Box::pin(query.stopped()));
        while tokio::time::timeout(REPORT_EVERY, &mut ended).await.is_err() {
            if let Some((_, reason, wait_ms)) = meter.report(true).await {
                query.stop(busy(reason, wait_ms));
            }
        }
        meter.report(false).await;
    }));
    admitted.await.map_err(|_| QueryError::invalid("the node is shutting down"))?.map(|()| Some(slot))
}

impl Meter {
    fn new(ledger: &Ledger, quotas: Vec<(Grantee, Quotas)>, usage: Arc<Usage>) -> Self {
        let limits =
            |own: &Quotas| own.concurrent_queries.is_some() || own.bytes_scanned.or(own.cpu_time).is_some();
        let holders =
            quotas.into_iter().filter(|(_, own)| limits(own)).map(|(holder, own)| (holder, own, [0; 2]));
        Self { ledger: ledger.clone(), number: random::number(), usage, holders: holders.collect() }
    }

    async fn begin(&self) -> Result<(), QueryError> {
        let (began, mut rooms) = (Instant::now(), Vec::new());
        for (holder, quotas, _) in &self.holders {
            let enter = |record: &mut Record, now_ms| {
                let is_free =
                    quotas.concurrent_queries.is_none_or(|limit| (record.used.running.len() as u64) < limit);
                self.renew(record, quotas, is_free.then_some(now_ms));
                (is_free, room(record, (holder, quotas), now_ms))
            };
            loop {
                match self.update(holder, enter).await? {
                    (_, [Some((0, reason, wait_ms)), _] | [_, Some((0, reason, wait_ms))]) => {
                        return Err(refusal(reason, wait_ms));
                    }
                    (true, [bytes, _]) => break rooms.extend(bytes),
                    _ if began.elapsed() < SLOT_WITHIN => tokio::time::sleep(SLOT_WITHIN / 20).await,
                    _ => {
                        let limit = quotas.concurrent_queries.unwrap_or_default();
                        return Err(refusal(
                            format!("quota concurrent_queries of {holder} exceeded: {limit} at a time"),
                            0,
                        ));
                    }
                }
            }
        }
        self.limit(0, rooms);
        Ok(())
    }

    /// Adds the use since the last report, and learns what other queries have left. Returns a quota of CPU time that is
    /// used up.
    async fn report(&mut self, is_running: bool) -> Option<Room> {
        let (read, cpu_ms) = (self.usage.now().bytes_read, self.usage.cpu_time().unwrap_or_default());
        let cpu_ms = milliseconds::of(cpu_ms + Duration::from_micros(500));
        let (mut rooms, mut used_up, mut holders) = (Vec::new(), None, std::mem::take(&mut self.holders));
        for (holder, quotas, counted) in &mut holders {
            let count = |record: &mut Record, now_ms| {
                self.renew(record, quotas, is_running.then_some(now_ms));
                quotas
                    .bytes_scanned
                    .inspect(|rate| record.used.bytes_scanned.add(read - counted[0], *rate, now_ms));
                quotas.cpu_time.inspect(|rate| record.cpu_time.add(cpu_ms - counted[1], *rate, now_ms));
                room(record, (holder, quotas), now_ms)
            };
            match self.update(holder, count).await {
                Ok([bytes, cpu_time]) => {
                    *counted = [read, cpu_ms];
                    rooms.extend(bytes);
                    used_up = used_up.or(cpu_time.filter(|(left, ..)| *left == 0));
                }
                Err(error) => tracing::warn!(%error, %holder, "the use of a quota was not recorded"),
            }
        }
        self.holders = holders;
        self.limit(read, rooms);
        used_up
    }

    /// Lets the query count as running from a time on, or no longer.
    fn renew(&self, Record { used, .. }: &mut Record, quotas: &Quotas, from_ms: Option<u64>) {
        used.running.retain(|(number, _)| *number != self.number);
        used.running
            .extend(quotas.concurrent_queries.and(from_ms).map(|from_ms| (self.number, from_ms + LEASE_MS)));
    }

    fn limit(&self, read: u64, rooms: Vec<Room>) {
        if let Some((left, reason, _)) = rooms.into_iter().min() {
            self.usage.set_quota(read.saturating_add(left), reason);
        }
    }

    async fn update<T>(
        &self,
        holder: &Grantee,
        change: impl Fn(&mut Record, u64) -> T,
    ) -> Result<T, QueryError> {
        let _turn = self.ledger.turn(holder).lock_owned().await;
        update(&self.ledger.database, holder, change).await
    }
}

/// The amount that is left, the refusal beyond it, and the milliseconds until the next period.
type Room = (u64, String, u64);

/// Returns the room for scanned bytes, and for CPU time.
fn room(record: &Record, (holder, quotas): (&Grantee, &Quotas), now_ms: u64) -> [Option<Room>; 2] {
    let all = [
        quotas
            .bytes_scanned
            .map(|rate| ("bytes_scanned", record.used.bytes_scanned, rate.limit.to_string(), rate)),
        quotas.cpu_time.map(|rate| ("cpu_time", record.cpu_time, duration(rate.limit), rate)),
    ];
    all.map(|quota| {
        let (name, counter, limit, rate) = quota?;
        let left = rate.limit.saturating_sub(counter.used(rate, now_ms));
        Some((left, exceeded(name, holder, limit, rate), rate.end_ms(now_ms) - now_ms))
    })
}
