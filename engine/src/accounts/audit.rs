//! The audit log: a node collects entries, and writes them to the replicated store once a second.

mod table;
mod writer;

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use genomdb_layout::access::AuditEntry;
use genomdb_storage::{KeyRange, Storage, WriteBatch};
use parking_lot::Mutex;

use super::policy;
use crate::{QueryError, random};

pub(crate) use self::table::table;

const WRITE_EVERY: Duration = Duration::from_secs(1);
const EXPIRE_EVERY: Duration = Duration::from_secs(3600);
/// The most entries that wait for a store which does not answer.
const WAITING_MAX: usize = 100_000;
/// The most entries without a user in one write: anybody can cause these.
const ANONYMOUS_MAX: usize = 100;
/// The most entries of a stored value.
const BATCH_MAX: usize = 256;
/// The most bytes of each text and each list of an entry.
const TEXT_BYTES_MAX: usize = 4096;

/// The audit log of a node; clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Audit(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    /// Set when the log is switched on.
    storage: OnceLock<Storage>,
    waiting: Mutex<Waiting>,
    /// The batches that have their keys, so that a write which is repeated stores no entry twice.
    unwritten: tokio::sync::Mutex<Vec<WriteBatch>>,
}

#[derive(Debug, Default)]
struct Waiting {
    entries: Vec<AuditEntry>,
    anonymous: usize,
    omitted: u64,
}

impl Audit {
    pub(crate) fn is_on(&self) -> bool {
        self.0.storage.get().is_some()
    }

    /// Adds an entry, with the current time.
    pub(crate) fn add(&self, mut entry: AuditEntry) {
        let Some(storage) = self.0.storage.get() else { return };
        entry.time_ms = storage.now().0;
        shorten(&mut entry);
        let waiting = &mut *self.0.waiting.lock();
        waiting.anonymous += usize::from(entry.user.is_empty());
        if waiting.entries.len() >= WAITING_MAX
            || (entry.user.is_empty() && waiting.anonymous > ANONYMOUS_MAX)
        {
            waiting.omitted += 1;
        } else {
            waiting.entries.push(entry);
        }
    }

    /// Writes all entries so far; after an error, they wait for the next call.
    async fn flush(&self) -> Result<(), QueryError> {
        let Some(storage) = self.0.storage.get() else { return Ok(()) };
        let mut unwritten = self.0.unwritten.lock().await;
        write(storage, &mut unwritten).await?;
        if self.0.waiting.lock().entries.is_empty() {
            return Ok(());
        }
        let is_kept = policy::recent::<QueryError>(storage).await?.audit_retention_ms > 0;
        let Waiting { mut entries, omitted, .. } = std::mem::take(&mut *self.0.waiting.lock());
        let time_ms = storage.now().0;
        if omitted > 0 {
            entries.push(AuditEntry {
                time_ms,
                outcome: "omitted".to_owned(),
                rows: omitted,
                ..AuditEntry::default()
            });
        }
        for (entries, number) in entries.chunks(BATCH_MAX).filter(|_| is_kept).zip(random::number() / 2..) {
            let mut batch = WriteBatch::new();
            batch.put(AuditEntry::key(time_ms, number), AuditEntry::to_bytes(entries));
            unwritten.push(batch);
        }
        write(storage, &mut unwritten).await
    }
}

async fn write(storage: &Storage, batches: &mut Vec<WriteBatch>) -> Result<(), QueryError> {
    while let Some(batch) = batches.last() {
        storage.write(batch.clone()).await?;
        batches.pop();
    }
    Ok(())
}

fn shorten(entry: &mut AuditEntry) {
    for text in [&mut entry.request, &mut entry.error] {
        if text.len() > TEXT_BYTES_MAX {
            *text = format!("{}…", text.split_at(text.floor_char_boundary(TEXT_BYTES_MAX)).0);
        }
    }
    for names in [&mut entry.read, &mut entry.changed] {
        let (count, mut bytes) = (names.len(), 0);
        names.retain(|name| {
            bytes += name.len();
            bytes <= TEXT_BYTES_MAX
        });
        if names.len() < count {
            names.push(format!("… {} more", count - names.len()));
        }
    }
}

/// Deletes the entries that are older than the retention.
pub(crate) async fn expire(storage: &Storage) -> Result<(), QueryError> {
    let retention_ms = policy::recent::<QueryError>(storage).await?.audit_retention_ms;
    let end = AuditEntry::key(storage.now().0.saturating_sub(retention_ms), u64::MAX);
    let mut batch = WriteBatch::new();
    batch.delete_range(KeyRange::new(AuditEntry::key(0, 0), end));
    Ok(storage.write(batch).await?)
}
