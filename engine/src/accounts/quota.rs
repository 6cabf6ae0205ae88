//! The quotas of requests, running queries and scanned bytes. All nodes count in one stored record for each holder.
//!
//! The quota of stored bytes is a rule of the catalog (`loader/src/catalog/policy.rs`).

use std::{
    collections::HashMap,
    sync::Arc,
    time::{Duration, Instant},
};

use datafusion::error::DataFusionError;
use genomdb_executor::Usage;
use genomdb_layout::access::{Grantee, Policy, QuotaUse, Quotas, Rate};
use genomdb_storage::{Condition, Key, Outcome, Storage, Transaction};
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::policy;
use crate::{
    Busy, Interruption, Node, Principal, QueryError, Registration, Role, milliseconds::duration,
    queries::Slot, random,
};

/// A node reserves one part in this many of a period's requests at a time, so that few requests wait for a write.
const RESERVED_PART: u64 = 50;
/// The time between two reports of a running query.
const REPORT_EVERY: Duration = Duration::from_secs(1);
/// The time after its last report from which the query of a lost node no longer counts.
const LEASE_MS: u64 = 20_000;
/// The longest wait for a free slot: the client's previous query may have ended, and not yet reported it.
const SLOT_WITHIN: Duration = Duration::from_secs(1);

/// For each holder, the turn of this node to change its record.
#[derive(Default)]
struct Turns(Mutex<HashMap<Grantee, Arc<tokio::sync::Mutex<Reserved>>>>);

/// The requests that this node may admit without asking the store.
#[derive(Default)]
struct Reserved {
    /// The rate, and the end of the period, for which they were reserved.
    of: Option<(Rate, u64)>,
    left: u64,
    is_exhausted: bool,
}

fn turn(storage: &Storage, holder: &Grantee) -> Arc<tokio::sync::Mutex<Reserved>> {
    Arc::clone(storage.companion::<Turns>().0.lock().entry(holder.clone()).or_default())
}

/// Returns the quotas that apply to a user: its own first, so that a user beyond them does not spend its tenant's.
pub(crate) fn of_user(policy: &Policy, principal: &Principal) -> Vec<(Grantee, Quotas)> {
    let holders = policy.grantees_of(&principal.name).into_iter().filter(|_| principal.role < Role::Admin);
    holders.filter_map(|holder| policy.quotas.get(&holder).map(|quotas| (holder, *quotas))).collect()
}

/// Reads a holder's record, and stores it if `change` changes it; `change` runs again if another node came first.
pub(crate) async fn update<T>(
    storage: &Storage,
    holder: &Grantee,
    change: impl Fn(&mut QuotaUse, u64) -> T,
) -> Result<T, QueryError> {
    let key = Key::from(QuotaUse::key(holder));
    loop {
        let (stored, now_ms) = (storage.get(key.clone()).await?, storage.now().0);
        let mut record = stored.as_deref().map(QuotaUse::from_bytes).transpose()?.unwrap_or_default();
        record.running.retain(|(_, until_ms)| now_ms < *until_ms);
        let before = record.clone();
        let result = change(&mut record, now_ms);
        if record == before {
            return Ok(result);
        }
        let is_same =
            stored.map_or(Condition::Absent(key.clone()), |value| Condition::Equals(key.clone(), value));
        let mut transaction = Transaction { conditions: vec![is_same], ..Transaction::default() };
        // On a full disk, users must still be able to read and to drop.
        transaction.batch.put(key.clone(), record.to_bytes()).for_deleting();
        if storage.transact(transaction).await? == Outcome::Committed {
            return Ok(result);
        }
    }
}

fn exceeded(quota: &str, holder: &Grantee, rate: Rate) -> String {
    format!("quota {quota} of {holder} exceeded: {} per {}", rate.limit, duration(rate.period_ms.get()))
}

fn refusal(reason: String, wait_ms: u64) -> QueryError {
    let retry_after = Duration::from_secs(wait_ms.div_ceil(1000).max(1));
    DataFusionError::from(Interruption::Busy(Busy { reason, retry_after })).into()
}

impl Node {
    /// Counts a request of a user.
    ///
    /// # Errors
    ///
    /// If the user or its tenant has no requests left in this period, or the store does not answer.
    pub async fn admit_request(&self, principal: &Principal) -> Result<(), QueryError> {
        if principal.role == Role::Admin {
            return Ok(());
        }
        let storage = self.storage();
        let policy = policy::recent::<QueryError>(storage).await?;
        for (holder, quotas) in of_user(&policy, principal) {
            let Some(rate) = quotas.requests else { continue };
            let mut reserved = turn(storage, &holder).lock_owned().await;
            let now_ms = storage.now().0;
            let of = Some((rate, rate.end_ms(now_ms)));
            if reserved.of != of || (reserved.left == 0 && !reserved.is_exhausted) {
                let reserve = |QuotaUse { requests, .. }: &mut QuotaUse, now_ms| {
                    let free = rate.limit.saturating_sub(requests.used(rate, now_ms));
                    let taken = free.min(rate.limit.div_ceil(RESERVED_PART));
                    requests.add(taken, rate, now_ms);
                    taken
                };
                let left = update(storage, &holder, reserve).await?;
                *reserved = Reserved { of, left, is_exhausted: left == 0 };
            }
            let refuse = || refusal(exceeded("requests", &holder, rate), rate.end_ms(now_ms) - now_ms);
            reserved.left = reserved.left.checked_sub(1).ok_or_else(refuse)?;
        }
        Ok(())
    }
}

/// Counts one query in the records of its holders.
struct Meter {
    storage: Storage,
    number: u64,
    usage: Arc<Usage>,
    /// Each with the bytes that its record has of this query.
    holders: Vec<(Grantee, Quotas, u64)>,
}

/// Admits a query; `None` if no quota applies to it.
pub(crate) async fn admit_query(
    storage: &Storage,
    quotas: Vec<(Grantee, Quotas)>,
    registration: &Registration,
) -> Result<Option<Slot>, QueryError> {
    let limited =
        quotas.into_iter().filter(|(_, own)| own.concurrent_queries.is_some() || own.bytes_scanned.is_some());
    let holders: Vec<_> = limited.map(|(holder, quotas)| (holder, quotas, 0)).collect();
    if holders.is_empty() {
        return Ok(None);
    }
    let (usage, query) = (registration.usage(), Arc::clone(registration.query()));
    let mut meter = Meter { storage: storage.clone(), number: random::number(), usage, holders };
    let ((slot, dropped), (tell, admitted)) = (oneshot::channel(), oneshot::channel());
    #[expect(clippy::disallowed_methods, reason = "the task outlives the query, to give its slot back")]
    drop(tokio::spawn(async move {
        let _abandoned = tell.send(meter.begin().await);
        // A killed query lasts until its client reads on, which a stalled one never does.
        let mut ended = futures::future::select(dropped, Box::pin(query.stopped()));
        while tokio::time::timeout(REPORT_EVERY, &mut ended).await.is_err() {
            meter.report(true).await;
        }
        meter.report(false).await;
    }));
    admitted.await.map_err(|_| QueryError::invalid("the node is shutting down"))?.map(|()| Some(slot))
}

impl Meter {
    async fn begin(&self) -> Result<(), QueryError> {
        let (began, mut rooms) = (Instant::now(), Vec::new());
        for (holder, quotas, _) in &self.holders {
            let enter = |record: &mut QuotaUse, now_ms| {
                let is_free =
                    quotas.concurrent_queries.is_none_or(|limit| (record.running.len() as u64) < limit);
                self.renew(record, quotas, is_free.then_some(now_ms));
                (is_free, room(record, (holder, quotas), now_ms))
            };
            loop {
                match self.update(holder, enter).await? {
                    (_, Some((0, reason, wait_ms))) => return Err(refusal(reason, wait_ms)),
                    (true, room) => break rooms.extend(room),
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

    /// Adds the bytes that were read since the last report, and learns what other queries have left.
    async fn report(&mut self, is_running: bool) {
        let (read, mut rooms, mut holders) =
            (self.usage.now().bytes_read, Vec::new(), std::mem::take(&mut self.holders));
        for (holder, quotas, counted) in &mut holders {
            let count = |record: &mut QuotaUse, now_ms| {
                self.renew(record, quotas, is_running.then_some(now_ms));
                record.bytes_scanned.add(read - *counted, quotas.bytes_scanned?, now_ms);
                room(record, (holder, quotas), now_ms)
            };
            match self.update(holder, count).await {
                Ok(room) => {
                    *counted = read;
                    rooms.extend(room);
                }
                Err(error) => tracing::warn!(%error, %holder, "the use of a quota was not recorded"),
            }
        }
        self.holders = holders;
        self.limit(read, rooms);
    }

    /// Lets the query count as running from a time on, or no longer.
    fn renew(&self, record: &mut QuotaUse, quotas: &Quotas, from_ms: Option<u64>) {
        record.running.retain(|(number, _)| *number != self.number);
        record
            .running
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
        change: impl Fn(&mut QuotaUse, u64) -> T,
    ) -> Result<T, QueryError> {
        let _turn = turn(&self.storage, holder).lock_owned().await;
        update(&self.storage, holder, change).await
    }
}

/// The bytes that may still be scanned, the refusal beyond them, and the milliseconds until the next period.
type Room = (u64, String, u64);

fn room(record: &QuotaUse, (holder, quotas): (&Grantee, &Quotas), now_ms: u64) -> Option<Room> {
    let rate = quotas.bytes_scanned?;
    let left = rate.limit.saturating_sub(record.bytes_scanned.used(rate, now_ms));
    Some((left, exceeded("bytes_scanned", holder, rate), rate.end_ms(now_ms) - now_ms))
}
