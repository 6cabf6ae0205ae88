//! The work of a node on its audit log.

use std::{
    collections::{BTreeSet, HashSet, VecDeque},
    time::{Duration, Instant},
};

use genomdb_executor::SourcesRead;
use genomdb_layout::access::{AuditEntry, AuditRecord, SampleSet};
use genomdb_loader::Database;
use genomdb_storage::WriteBatch;

use super::{Audit, Waiting, expire, follow::LATE_MS, marks::Mark, policy};
use crate::{
    QueryError,
    runtime::{blocking::off_reactor, random},
};

const WRITE_EVERY: Duration = Duration::from_secs(1);
const EXPIRE_EVERY: Duration = Duration::from_secs(3600);
/// The most entries of a stored value.
const BATCH_MAX: usize = 256;
/// The most sets of samples that a writer remembers to have stored.
const SETS_MAX: usize = 65_536;
/// The number of earlier entries of a write whose reads are compared, to spare listing the same samples again.
const COMPARED: usize = 16;

#[derive(Debug, Default)]
pub(super) struct Writer {
    /// `None` until all nodes read marks, and entries with details.
    mark: Option<Mark>,
    /// The id for the mark.
    id: u64,
    /// The parts of sets of samples that wait, with their keys.
    parts: Vec<(Vec<u8>, Vec<u8>)>,
    sets: HashSet<u64>,
    /// The batches that wait, each with the keys that it was given, so that a repeated write stores no entry twice.
    batches: VecDeque<(Vec<Vec<u8>>, Vec<u8>)>,
}

pub(super) fn encoded(records: Vec<AuditRecord>, has_details: bool) -> Vec<u8> {
    match has_details {
        true => AuditRecord::to_bytes(&records),
        false => AuditEntry::to_bytes(&Vec::from_iter(records.into_iter().map(|record| record.entry))),
    }
}

impl Writer {
    /// Returns the id of the samples of some reads, or 0.
    fn sample_set(&mut self, reads: &[SourcesRead], time_ms: u64) -> u64 {
        let names = BTreeSet::from_iter(reads.iter().flat_map(SourcesRead::samples));
        if names.is_empty() || self.mark.is_none() {
            return 0;
        }
        let set = SampleSet::new(time_ms, names.into_iter().map(str::to_owned).collect());
        if self.sets.len() >= SETS_MAX {
            self.sets.clear();
        }
        if self.sets.insert(set.id) {
            self.parts.extend(set.parts(time_ms));
        }
        set.id
    }

    fn take(&mut self, Waiting { records, omitted, .. }: Waiting, time_ms: u64) {
        let (mut all, mut known) = (Vec::new(), VecDeque::<(Vec<SourcesRead>, u64)>::new());
        for (mut record, reads) in records {
            let same = known.iter().find(|(own, _)| *own == reads).map(|(_, id)| *id);
            record.sample_set = same.unwrap_or_else(|| self.sample_set(&reads, time_ms));
            if same.is_none() {
                known.truncate(COMPARED - 1);
                known.push_front((reads, record.sample_set));
            }
            all.push(record);
        }
        let outcome = "omitted".to_owned();
        all.extend(
            (omitted > 0)
                .then(|| AuditEntry { time_ms, outcome, rows: omitted, ..AuditEntry::default() }.into()),
        );
        let has_details = self.mark.is_some();
        self.batches
            .extend(all.chunks(BATCH_MAX).map(|own| (Vec::new(), encoded(own.to_vec(), has_details))));
    }

    async fn write(&mut self, database: &Database) -> Result<(), QueryError> {
        while let Some((key, value)) = self.parts.last() {
            let mut batch = WriteBatch::new();
            batch.put(key.clone(), value.clone());
            database.write(batch).await?;
            self.parts.pop();
        }
        // Readers that follow the log look back only so far: a late batch moves to the present.
        let is_late = |key: &Vec<u8>| AuditRecord::time_of_key(key) + LATE_MS < database.now().0;
        let mut number = random::number() / 2;
        while let Some((keys, value)) = self.batches.front_mut() {
            if keys.last().is_none_or(is_late) {
                number += 1;
                keys.push(AuditEntry::key(database.now().0, number));
            }
            let mut batch = WriteBatch::new();
            if let Some((key, earlier)) = keys.split_last() {
                earlier.iter().for_each(|key| _ = batch.delete(key.clone()));
                batch.put(key.clone(), value.clone());
            }
            database.write(batch).await?;
            if keys.len() > 1 || !keys.iter().any(is_late) {
                self.batches.pop_front();
            }
        }
        Ok(())
    }
}

impl Audit {
    /// Writes all entries so far; after an error, they wait for the next call.
    pub(crate) async fn flush(&self) -> Result<(), QueryError> {
        let Some(database) = self.0.database.get() else { return Ok(()) };
        let writer = &mut *self.0.writer.lock().await;
        writer.write(database).await?;
        let is_idle = self.0.waiting.lock().records.is_empty();
        if is_idle && writer.mark.as_ref().is_some_and(|mark| !mark.is_due(database)) {
            return Ok(());
        }
        let requested = database.clone();
        if writer.mark.is_none()
            && off_reactor(move || {
                Ok::<_, QueryError>(genomdb_loader::catalog::upgrade::all_read_layout_16(&requested))
            })
            .await?
        {
            writer.mark = Some(Mark::new(writer.id));
        }
        if let Some(mark) = &mut writer.mark {
            let gaps = mark.find_gaps(database).await?.into_iter().map(|gap| (gap.into(), Vec::new()));
            self.0.waiting.lock().records.extend(gaps);
        }
        let is_kept = policy::recent::<QueryError>(database).await?.audit_retention_ms > 0;
        let (time_ms, waiting) = (database.now().0, std::mem::take(&mut *self.0.waiting.lock()));
        if is_kept {
            writer.take(waiting, time_ms);
        } else {
            writer.sets.clear();
        }
        writer.write(database).await?;
        let Some(mark) = &mut writer.mark else { return Ok(()) };
        mark.renew(database, time_ms).await
    }

    /// Switches the log on, and returns the endless work that writes it. `node` is `None` for a process that is no node.
    pub(crate) fn start(
        self,
        database: &Database,
        node: Option<u64>,
    ) -> impl Future<Output = ()> + Send + use<> {
        let database = self.0.database.get_or_init(|| database.clone()).clone();
        if let Ok(mut writer) = self.0.writer.try_lock() {
            writer.id = node.unwrap_or_else(Mark::id_of_process);
        }
        async move {
            let mut expired = Instant::now();
            loop {
                let mut done = self.flush().await;
                if expired.elapsed() > EXPIRE_EVERY {
                    (done, expired) = (done.and(expire(&database).await), Instant::now());
                }
                if let Err(error) = done {
                    tracing::warn!(%error, "the audit log was not written; its entries wait");
                }
                tokio::time::sleep(WRITE_EVERY).await;
            }
        }
    }

    /// Names the account of the operating system in the entries without a token.
    pub(crate) fn name_operator(&self) {
        let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
        let account =
            std::env::var("USER").unwrap_or_else(|_| rustix::process::getuid().as_raw().to_string());
        self.0.operator.get_or_init(|| format!("{account}@{}", host.trim()));
    }

    /// Writes the last entries, and removes the mark of this writer.
    pub(crate) async fn end(&self, database: &Database) -> Result<(), QueryError> {
        if self.0.writer.lock().await.mark.as_ref().is_some_and(Mark::has_ended) {
            return Ok(());
        }
        self.flush().await?;
        let mut writer = self.0.writer.lock().await;
        let Some(mark) = &mut writer.mark else { return Ok(()) };
        mark.remove(database).await
    }
}
