//! The quotas of requests, running queries, scanned bytes and CPU time. All nodes count in one stored record for each grantee.
//!
//! The quota of stored bytes is a rule of the catalog (`loader/src/catalog/policy.rs`).

mod meter;

use std::{collections::HashMap, fmt::Display, sync::Arc, time::Duration};

use datafusion::error::DataFusionError;
use genomdb_layout::access::{Counter, Grantee, Policy, QuotaUse, Quotas, Rate};
use genomdb_loader::Database;
use genomdb_storage::{Condition, Key, Outcome, Transaction};
use parking_lot::Mutex;

pub(crate) use self::meter::{admit_query, charge, measure};
use crate::{
    Busy, Interruption, Principal, QueryError, Role, accounts::policy, runtime::milliseconds::duration,
};

/// A node reserves one part in this many of a period's requests at a time, so that few requests wait for a write.
const RESERVED_PART: u64 = 50;

/// The stored use of quotas.
#[derive(Clone, Debug)]
pub(crate) struct Ledger {
    database: Database,
    /// For each grantee, the turn of this node to change its record.
    turns: Arc<Mutex<HashMap<Grantee, Arc<tokio::sync::Mutex<Reserved>>>>>,
}

impl Ledger {
    pub(crate) fn new(database: Database) -> Self {
        Self { database, turns: Arc::default() }
    }

    fn turn(&self, holder: &Grantee) -> Arc<tokio::sync::Mutex<Reserved>> {
        Arc::clone(self.turns.lock().entry(holder.clone()).or_default())
    }
}

/// The requests that this node may admit without a write to the store.
#[derive(Debug, Default)]
struct Reserved {
    /// The rate, and the end of the period, for which they were reserved.
    of: Option<(Rate, u64)>,
    left: u64,
    is_exhausted: bool,
}

/// Returns the quotas that apply to a user: its own first, so that a user beyond them does not spend its tenant's.
pub(crate) fn of_user(policy: &Policy, principal: &Principal) -> Vec<(Grantee, Quotas)> {
    let holders = policy.grantees_of(&principal.name).into_iter().filter(|_| principal.role < Role::Admin);
    holders.filter_map(|holder| policy.quotas.get(&holder).map(|quotas| (holder, *quotas))).collect()
}

/// A grantee's use of its quotas.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct Record {
    pub(crate) used: QuotaUse,
    /// In milliseconds.
    pub(crate) cpu_time: Counter,
}

/// Reads a grantee's record, and stores it if `change` changes it; `change` runs again if another node came first.
pub(crate) async fn update<T>(
    database: &Database,
    holder: &Grantee,
    change: impl Fn(&mut Record, u64) -> T,
) -> Result<T, QueryError> {
    let key = Key::from(QuotaUse::key(holder));
    loop {
        let (stored, now_ms) = (database.get(key.clone()).await?, database.now().0);
        let (used, cpu_time) =
            stored.as_deref().map(QuotaUse::with_cpu_time).transpose()?.unwrap_or_default();
        let mut record = Record { used, cpu_time };
        record.used.running.retain(|(_, until_ms)| now_ms < *until_ms);
        let before = record.clone();
        let result = change(&mut record, now_ms);
        if record == before {
            return Ok(result);
        }
        let is_same =
            stored.map_or(Condition::Absent(key.clone()), |value| Condition::Equals(key.clone(), value));
        let mut transaction = Transaction { conditions: vec![is_same], ..Transaction::default() };
        // On a full disk, users must still be able to read and to drop.
        transaction.batch.put(key.clone(), record.used.to_bytes_with(record.cpu_time)).for_deleting();
        if database.transact(transaction).await? == Outcome::Committed {
            return Ok(result);
        }
    }
}

fn exceeded(quota: &str, holder: &Grantee, limit: impl Display, rate: Rate) -> String {
    format!("quota {quota} of {holder} exceeded: {limit} per {}", duration(rate.period_ms.get()))
}

fn busy(reason: String, wait_ms: u64) -> Interruption {
    Interruption::Busy(Busy { reason, retry_after: Duration::from_secs(wait_ms.div_ceil(1000).max(1)) })
}

fn refusal(reason: String, wait_ms: u64) -> QueryError {
    DataFusionError::from(busy(reason, wait_ms)).into()
}

/// Counts a request of a user, unless it has none left.
pub(crate) async fn admit_request(ledger: &Ledger, principal: &Principal) -> Result<(), QueryError> {
    if principal.role == Role::Admin {
        return Ok(());
    }
    let database = &ledger.database;
    let policy = policy::recent::<QueryError>(database).await?;
    for (holder, quotas) in of_user(&policy, principal) {
        let Some(rate) = quotas.requests else { continue };
        let mut reserved = ledger.turn(&holder).lock_owned().await;
        let now_ms = database.now().0;
        let of = Some((rate, rate.end_ms(now_ms)));
        if reserved.of != of || (reserved.left == 0 && !reserved.is_exhausted) {
            let reserve = |Record { used: QuotaUse { requests, .. }, .. }: &mut Record, now_ms| {
                let free = rate.limit.saturating_sub(requests.used(rate, now_ms));
                let taken = free.min(rate.limit.div_ceil(RESERVED_PART));
                requests.add(taken, rate, now_ms);
                taken
            };
            let left = update(database, &holder, reserve).await?;
            *reserved = Reserved { of, left, is_exhausted: left == 0 };
        }
        let refuse =
            || refusal(exceeded("requests", &holder, rate.limit, rate), rate.end_ms(now_ms) - now_ms);
        reserved.left = reserved.left.checked_sub(1).ok_or_else(refuse)?;
    }
    Ok(())
}
