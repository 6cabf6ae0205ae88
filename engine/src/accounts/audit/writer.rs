//! The work of a node on its audit log.

use std::time::Instant;

use genomdb_layout::access::AuditEntry;

use super::{EXPIRE_EVERY, WRITE_EVERY, expire};
use crate::{Node, QueryError};

impl Node {
    /// Switches the audit log on, and returns the endless work that writes it.
    pub fn start_audit(&self) -> impl Future<Output = ()> + Send + use<> {
        let audit = self.queries().audit();
        let storage = audit.0.storage.get_or_init(|| self.storage().clone()).clone();
        async move {
            let mut expired = Instant::now();
            loop {
                tokio::time::sleep(WRITE_EVERY).await;
                let mut done = audit.flush().await;
                if expired.elapsed() > EXPIRE_EVERY {
                    (done, expired) = (done.and(expire(&storage).await), Instant::now());
                }
                if let Err(error) = done {
                    tracing::warn!(%error, "the audit log was not written; its entries wait");
                }
            }
        }
    }

    /// Records a request that the engine does not see, if the audit log is on.
    pub fn audit(&self, entry: AuditEntry) {
        self.queries().audit().add(entry);
    }

    /// Writes the entries of the audit log that are still in memory.
    ///
    /// # Errors
    ///
    /// If the store does not take them.
    pub async fn flush_audit(&self) -> Result<(), QueryError> {
        self.queries().audit().flush().await
    }
}
