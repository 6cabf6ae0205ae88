//! The audit log: a node collects entries, and writes them to the replicated store once a second.

mod follow;
mod marks;
mod table;
mod writer;

use std::sync::{Arc, OnceLock};

use genomdb_executor::SourcesRead;
use genomdb_layout::access::{AuditEntry, AuditRecord, SampleSet};
use genomdb_loader::Database;
use genomdb_storage::{KeyRange, WriteBatch};
use parking_lot::Mutex;

pub(crate) use self::table::tables;
use self::writer::Writer;
use super::policy;
use crate::{
    QueryError,
    runtime::{blocking::off_reactor, random},
};

/// The most entries that wait for a store which does not respond.
const WAITING_MAX: usize = 100_000;
/// The most entries without a user in one write: anybody can cause these.
const ANONYMOUS_MAX: usize = 100;
/// The most bytes of each text and each list of an entry.
const TEXT_BYTES_MAX: usize = 4096;

/// The audit log of a node; clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Audit(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    /// Set when the log is switched on.
    database: OnceLock<Database>,
    /// The token of entries that have none: the account of the operating system that runs a command.
    operator: OnceLock<String>,
    waiting: Mutex<Waiting>,
    writer: tokio::sync::Mutex<Writer>,
}

#[derive(Debug, Default)]
struct Waiting {
    records: Vec<(AuditRecord, Vec<SourcesRead>)>,
    anonymous: usize,
    omitted: u64,
}

impl Audit {
    pub(crate) fn is_on(&self) -> bool {
        self.0.database.get().is_some()
    }

    /// Adds an entry, with the current time.
    pub(crate) fn add(&self, record: AuditRecord) {
        self.add_with(record, Vec::new());
    }

    /// As [`Audit::add`]; the writer finds the samples of the sources.
    pub(crate) fn add_with(&self, record: AuditRecord, reads: Vec<SourcesRead>) {
        let Some(database) = self.0.database.get() else { return };
        let (record, waiting) = (self.completed(record, database), &mut *self.0.waiting.lock());
        let is_anonymous = record.entry.user.is_empty();
        waiting.anonymous += usize::from(is_anonymous);
        if waiting.records.len() >= WAITING_MAX || (is_anonymous && waiting.anonymous > ANONYMOUS_MAX) {
            waiting.omitted += 1;
        } else {
            waiting.records.push((record, reads));
        }
    }

    fn completed(&self, mut record: AuditRecord, database: &Database) -> AuditRecord {
        record.entry.time_ms = database.now().0;
        if let Some(operator) = self.0.operator.get().filter(|_| record.token.is_empty()) {
            record.token.clone_from(operator);
        }
        let AuditRecord { entry: AuditEntry { request, error, read, changed, .. }, parameters, .. } =
            &mut record;
        [request, error].into_iter().for_each(|text| shorten(text, TEXT_BYTES_MAX));
        parameters.iter_mut().for_each(|value| shorten(value, TEXT_BYTES_MAX / 4));
        for names in [read, changed, parameters] {
            let (count, mut bytes) = (names.len(), 0);
            names.retain(|name| {
                bytes += name.len();
                bytes <= TEXT_BYTES_MAX
            });
            if names.len() < count {
                names.push(format!("… {} more", count - names.len()));
            }
        }
        record
    }

    /// Returns the write of an entry that no retention deletes, for a statement that is about to take effect.
    pub(crate) async fn permanent(
        &self,
        database: &Database,
        mut record: AuditRecord,
    ) -> Result<WriteBatch, QueryError> {
        "done".clone_into(&mut record.entry.outcome);
        let (record, database, mut batch) =
            (self.completed(record, database), database.clone(), WriteBatch::new());
        let key = AuditRecord::permanent_key(record.entry.time_ms, random::number() as u16);
        let has_details = off_reactor(move || {
            Ok::<_, QueryError>(genomdb_loader::catalog::upgrade::all_read_layout_16(&database))
        });
        batch.put(key, writer::encoded(vec![record], has_details.await?));
        Ok(batch)
    }
}

fn shorten(text: &mut String, bytes_max: usize) {
    if text.len() > bytes_max {
        *text = format!("{}…", text.split_at(text.floor_char_boundary(bytes_max)).0);
    }
}

/// Deletes the entries that are older than the retention.
pub(crate) async fn expire(database: &Database) -> Result<(), QueryError> {
    let retention_ms = policy::recent::<QueryError>(database).await?.audit_retention_ms;
    let oldest_ms = database.now().0.saturating_sub(retention_ms).max(1);
    // An entry may be stored a little after the day of its samples.
    let oldest_set_ms = if retention_ms == 0 { u64::MAX } else { oldest_ms.saturating_sub(3_600_000) };
    let spans = [
        KeyRange::new(AuditEntry::key(1, 0), AuditEntry::key(oldest_ms, u64::MAX)),
        KeyRange::new(SampleSet::prefix(), SampleSet::day_prefix(oldest_set_ms)),
    ];
    for span in spans {
        let mut batch = WriteBatch::new();
        batch.delete_range(span);
        database.write(batch).await?;
    }
    Ok(())
}
