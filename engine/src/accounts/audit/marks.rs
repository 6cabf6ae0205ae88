//! Gaps in the audit log. Each writer keeps a mark in the store, and removes it when it ends in order.

use genomdb_layout::access::{AuditEntry, AuditWriter};
use genomdb_storage::{Condition, Key, KeyRange, ScanLimit, Storage, Transaction, Value, WriteBatch};

use crate::{QueryError, runtime::random};

/// The longest time between two renewals of a mark.
const RENEW_MS: u64 = 60_000;
/// The age from which a mark is that of a lost writer.
const LOST_MS: u64 = 5 * RENEW_MS;
/// The ids from this one on are not those of nodes.
const FIRST_PROCESS: u64 = 1 << 63;

#[derive(Debug)]
pub(super) struct Mark {
    id: u64,
    /// The time of the last look for lost writers.
    looked_ms: Option<u64>,
    /// The marks whose gaps are among the entries that wait.
    lost: Vec<(Key, Value)>,
    is_stored: bool,
    has_ended: bool,
}

impl Mark {
    pub(super) const fn new(id: u64) -> Self {
        Self { id, looked_ms: None, lost: Vec::new(), is_stored: false, has_ended: false }
    }

    pub(super) fn id_of_process() -> u64 {
        random::number() | FIRST_PROCESS
    }

    pub(super) const fn has_ended(&self) -> bool {
        self.has_ended
    }

    pub(super) fn is_due(&self, storage: &Storage) -> bool {
        !self.has_ended && self.looked_ms.is_none_or(|looked_ms| looked_ms + RENEW_MS <= storage.now().0)
    }

    /// Returns an entry for the earlier process of this node, and for each other writer that has not ended in order.
    pub(super) async fn find_gaps(&mut self, storage: &Storage) -> Result<Vec<AuditEntry>, QueryError> {
        let (now_ms, mut gaps) = (storage.now().0, Vec::new());
        if !self.is_due(storage) {
            return Ok(gaps);
        }
        let marks = storage.scan(KeyRange::prefix(AuditWriter::prefix()), ScanLimit::default()).await?;
        for (key, value) in marks.entries {
            let Some(id) = key.last_chunk().map(|id| u64::from_be_bytes(*id)) else { continue };
            let time_ms = AuditWriter::from_bytes(&value)?.written_ms;
            if if id == self.id { self.looked_ms.is_none() } else { time_ms + LOST_MS < now_ms } {
                let writer = if id < FIRST_PROCESS { format!("node {id}") } else { "a command".to_owned() };
                let error = format!("{writer} has ended without writing its entries after this time");
                gaps.push(AuditEntry { time_ms, outcome: "gap".to_owned(), error, ..AuditEntry::default() });
                self.lost.extend((id != self.id).then_some((key, value)));
            }
        }
        self.looked_ms = Some(now_ms);
        Ok(gaps)
    }

    /// Notes that all entries up to a time are stored.
    pub(super) async fn renew(&mut self, storage: &Storage, time_ms: u64) -> Result<(), QueryError> {
        while let Some((key, value)) = self.lost.last().cloned() {
            let mut removal = Transaction {
                conditions: vec![Condition::Equals(key.clone(), value)],
                ..Transaction::default()
            };
            removal.batch.delete(key);
            let _renewed_meanwhile = storage.transact(removal).await?;
            self.lost.pop();
        }
        if self.has_ended {
            return Ok(());
        }
        let (mut batch, mark) = (WriteBatch::new(), AuditWriter::new(time_ms).to_bytes());
        if !self.is_stored {
            batch.put(AuditWriter::prefix(), mark.clone());
        }
        batch.put(AuditWriter::key(self.id), mark);
        storage.write(batch).await?;
        self.is_stored = true;
        Ok(())
    }

    pub(super) async fn remove(&mut self, storage: &Storage) -> Result<(), QueryError> {
        self.has_ended = true;
        let mut batch = WriteBatch::new();
        batch.delete(AuditWriter::key(self.id)).for_deleting();
        Ok(storage.write(batch).await?)
    }
}
