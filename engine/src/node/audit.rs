//! The entries that a node adds to the audit log, and its work on that log.

use std::{pin::pin, time::Duration};

use futures::Stream;
use genomdb_layout::access::{AuditEntry, AuditRecord, AuditWriter};
use genomdb_storage::Freshness;

use super::Node;
use crate::{Identity, QueryError, RunningQuery};

impl Node {
    /// Records a request that the engine does not see, if the audit log is on.
    pub fn audit(&self, entry: AuditEntry) {
        self.audit_record(entry.into());
    }

    /// As [`Node::audit`], with the details of its sender.
    pub fn audit_record(&self, record: AuditRecord) {
        self.queries().audit().add(record);
    }

    /// Records a command of the embedding program, if the audit log is on.
    pub fn audit_command(&self, request: String) {
        let entry = AuditEntry { request, outcome: "begun".to_owned(), ..AuditEntry::default() };
        self.audit_record(Identity::from(crate::Principal::local()).record(entry));
    }

    /// Records that a sender gets rows of the stored result of a query.
    pub fn audit_download(&self, sender: &Identity, query: &RunningQuery, rows: u64) {
        let of_query = query.audit_record();
        let (outcome, error, changed) = ("downloaded".to_owned(), String::new(), Vec::new());
        let mut record = sender.record(AuditEntry { outcome, error, changed, rows, ..of_query.entry });
        record.parameters = of_query.parameters;
        self.queries().audit().add_with(record, query.usage.reads());
    }

    /// Returns the batches of the audit log that were stored from a time on, each with that time. With `follows`, it has no
    /// end, and has an empty batch whenever it has found nothing more.
    pub fn read_audit(
        &self,
        since_ms: u64,
        follows: bool,
    ) -> impl Stream<Item = Result<(u64, Vec<AuditRecord>), QueryError>> + Send + use<> {
        self.queries().audit().follow(self.storage().clone(), since_ms, follows)
    }

    /// Switches the audit log on, and returns the endless work that writes it.
    pub fn start_audit(&self) -> impl Future<Output = ()> + Send + use<> {
        // A data directory is node 1.
        self.queries().audit().start(self.database(), self.peers().map_or(Some(1), |peers| peers.own_id()))
    }

    /// Records the statements of this process, which is no node, if the servers of its cluster keep a log. Blocks.
    pub(crate) fn join_audit(&self) {
        /// Any replica knows: the mark is never removed.
        const ANY: Freshness = Freshness::Stale(Duration::from_secs(3600));
        let database = self.database().with_freshness(ANY);
        if !database.block_on(database.get(AuditWriter::prefix())).is_ok_and(|mark| mark.is_some()) {
            return;
        }
        self.queries().audit().name_operator();
        let (writing, closed) = (self.start_audit(), self.upkeep.cancel.clone());
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            drop(runtime.spawn(async move {
                futures::future::select(pin!(writing), pin!(closed.cancelled())).await;
            }));
        }
    }

    /// Writes the entries of the audit log that are still in memory.
    ///
    /// # Errors
    ///
    /// If the store does not take them.
    pub async fn flush_audit(&self) -> Result<(), QueryError> {
        self.queries().audit().flush().await
    }

    /// As [`Node::flush_audit`], when no further request will come: the log has no gap after these entries.
    ///
    /// # Errors
    ///
    /// If the store does not take them.
    pub async fn end_audit(&self) -> Result<(), QueryError> {
        self.queries().audit().end(self.database()).await
    }
}
