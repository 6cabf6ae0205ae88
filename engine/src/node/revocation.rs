//! Ends what is under way when a token, a user or a grant is taken away, and results that outlive their data.

use std::sync::Arc;

use datafusion::{
    error::DataFusionError, execution::SendableRecordBatchStream,
    physical_plan::stream::RecordBatchStreamAdapter,
};
use futures::TryStreamExt as _;
use genomdb_layout::{catalog::Catalog, erasure::Purge, key::TableId};
use genomdb_loader::catalog::latest_catalog;

use crate::{
    Identity, Interruption, Node, QueryError, Role, RunningQuery,
    accounts::{CHECK_EVERY, REVOKED, policy, rights::Rights},
    statement::bind::Need,
};

/// Whether a right on which a query relies is still there.
fn remains(rights: &Rights<'_>, catalog: &Catalog, (need, table): &(Need, Option<TableId>)) -> bool {
    // Grants follow a table to a new name. Those on a dropped one end without being revoked.
    let is_elsewhere = |id| {
        catalog
            .tables
            .iter()
            .find(|own| own.id == id)
            .is_none_or(|own| rights.may_read(&own.dataset, &own.name))
    };
    rights.lack(need).is_none() || table.is_some_and(is_elsewhere)
}

impl Node {
    /// Checks that a sender still has access, and the rights on which a query has relied.
    ///
    /// # Errors
    ///
    /// With the class `Forbidden` if it has not; with another if the store does not respond.
    pub async fn confirm(&self, sender: &Identity, query: Option<&RunningQuery>) -> Result<(), QueryError> {
        if !self.accounts().holds(sender).await? {
            return Err(QueryError::denied(REVOKED));
        }
        let needed =
            query.filter(|_| sender.role < Role::Admin).map(|query| query.noted.lock().rights.clone());
        let Some(needed) = needed.filter(|needed| !needed.is_empty()) else { return Ok(()) };
        let is_met = |policy: &_| {
            let catalog = latest_catalog(self.database().outside_draft()).catalog;
            Rights::of(policy, sender)
                .is_none_or(|rights| needed.iter().all(|need| remains(&rights, &catalog, need)))
        };
        // The query may have seen a newer grant than this node has.
        if is_met(&*policy::recent::<QueryError>(self.database()).await?)
            || is_met(
                &policy::read_stored::<QueryError>(self.database().outside_draft())
                    .await?
                    .catalog
                    .lifecycle
                    .policy,
            )
        {
            return Ok(());
        }
        Err(QueryError::denied(format!("{} has lost a right that the query needs", sender.name)))
    }

    /// Returns the stored rows of a query, which end with an error once the sender has lost its access.
    pub fn while_allowed(
        self: &Arc<Self>,
        sender: &Identity,
        query: Arc<RunningQuery>,
        rows: SendableRecordBatchStream,
    ) -> SendableRecordBatchStream {
        let (schema, state) = (rows.schema(), Arc::new((Arc::clone(self), sender.clone(), query)));
        let checked = rows.and_then(move |batch| {
            let state = Arc::clone(&state);
            async move {
                let (node, sender, query) = &*state;
                let confirmed = node.confirm(sender, Some(query)).await;
                confirmed.map(|()| batch).map_err(|error| DataFusionError::External(Box::new(error)))
            }
        });
        Box::pin(RecordBatchStreamAdapter::new(schema, checked))
    }

    /// Stops the running queries whose access has ended, for ever.
    pub async fn enforce_revocations(self: Arc<Self>) {
        loop {
            tokio::time::sleep(CHECK_EVERY).await;
            for query in self.queries().list() {
                match self.confirm(&query.identity, Some(&query)).await {
                    Err(refusal) if refusal.class() == crate::ErrorClass::Forbidden => {
                        query.noted.lock().revocation = Some(refusal.to_string());
                        query.stop(Interruption::Cancelled);
                    }
                    Err(_) => break,
                    Ok(()) => {}
                }
            }
        }
    }

    /// Returns the test whether `VACUUM` has erased data that the result of a query may show.
    ///
    /// # Errors
    ///
    /// If the store does not respond.
    pub async fn erased_results(&self) -> Result<impl Fn(&RunningQuery) -> bool + use<>, QueryError> {
        let stored = self.database().get(Purge::key()).await?;
        let oldest = stored.as_deref().map(Purge::from_bytes).transpose()?.unwrap_or_default().version;
        Ok(move |query: &RunningQuery| query.noted.lock().version.is_some_and(|version| version < oldest))
    }
}
