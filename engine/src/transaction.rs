//! A transaction of several statements: a node that works on a draft of the catalog.

use std::sync::Arc;

use genomdb_layout::catalog::TableEntry;
use genomdb_loader::{CancelToken, CommitError, Draft};

use crate::{Node, QueryError, blocking::off_reactor, catalog::retain, value_indexes};

/// Changes that become visible together. Dropping it discards them.
#[derive(Debug)]
pub(crate) struct Transaction {
    /// The node on which its statements run.
    pub(crate) node: Node,
    pub(crate) draft: Arc<Draft>,
}

impl Transaction {
    /// Takes a snapshot.
    pub(crate) async fn begin(node: &Node) -> Result<Self, QueryError> {
        // A merge of small sources would conflict with the transaction; none begins while it is open.
        let _merged = node.upkeep.compacting.acquire().await;
        let storage = node.storage().clone();
        let (draft, storage) = off_reactor(move || Draft::begin(&storage)).await?;
        Ok(Self { node: node.with_storage(storage), draft })
    }

    /// Makes the changes visible, all or none. It comes to its end even if the future is dropped.
    pub(crate) async fn commit(&self) -> Result<(), QueryError> {
        let (running, draft) =
            (self.node.begin_ingest(None, &CancelToken::new()).await?, Arc::clone(&self.draft));
        let (executor, storage) = (self.node.executor().clone(), Draft::outside(self.node.storage()).clone());
        off_reactor(move || {
            let _running = running;
            let committed = draft.commit().map_err(|error| match error {
                CommitError::Failed(error) => QueryError::from(error),
                conflict => QueryError::conflict(format!("{conflict}; nothing was committed")),
            });
            if let Some(garbage) = committed? {
                retain(garbage);
                let has_changed =
                    |table: &TableEntry| draft.base().table(&table.dataset, &table.name) != Some(table);
                value_indexes::update((&executor, &storage), &has_changed, &CancelToken::new());
            }
            Ok::<_, QueryError>(())
        })
        .await
    }

    /// Discards the changes, and waits until their data is erased.
    pub(crate) async fn roll_back(&self) {
        let draft = Arc::clone(&self.draft);
        let _stopping = tokio::task::spawn_blocking(move || draft.roll_back()).await;
    }
}
