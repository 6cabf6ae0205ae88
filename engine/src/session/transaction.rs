//! A transaction: a node that works on a draft of the catalog.

use std::sync::Arc;

use genomdb_layout::catalog::{Catalog, TableEntry};
use genomdb_loader::{CancelToken, CommitError, Draft, Garbage, catalog::latest_catalog};

use crate::{
    Node, QueryError,
    catalog::{retain, value_indexes},
    erasure::Eraser,
    runtime::blocking::off_reactor,
};

/// The most erasures that may overtake one commit.
const REMOVALS_MAX: usize = 8;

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
        let database = node.database().clone();
        let (draft, database) = off_reactor(move || database.begin_draft()).await?;
        Ok(Self { node: node.with_database(database), draft })
    }

    /// Makes the changes visible, all or none, and returns warnings. It comes to its end even if the future is dropped.
    pub(crate) async fn commit(&self) -> Result<Vec<String>, QueryError> {
        let (running, draft) =
            (self.node.begin_ingest(None, &CancelToken::new()).await?, Arc::clone(&self.draft));
        let (executor, database) =
            (self.node.executor().clone(), self.node.database().outside_draft().clone());
        let (inside, outside) =
            (Eraser::of(&self.node), Eraser::of(&self.node.with_database(database.clone())));
        off_reactor(move || {
            let (_running, cancel, mut warnings) = (running, CancelToken::new(), Vec::new());
            let committed = commit_without_erased(&draft, &inside, &mut warnings);
            let Some((garbage, own)) = committed.inspect_err(|_| draft.roll_back())? else {
                return Ok(warnings);
            };
            retain(garbage);
            let has_changed = |table: &TableEntry| {
                let (dataset, name) = (&table.dataset, &table.name);
                draft.base().table(dataset, name) != own.table(dataset, name)
            };
            value_indexes::update((&executor, &database), &has_changed, &cancel);
            if let Err(error) = outside.archive_again(&cancel, has_changed) {
                warnings.push(format!("the new sources are not archived yet, and ARCHIVE goes on: {error}"));
            }
            let unchecked =
                |error| vec![format!("the new rows were not compared with the latest erasures: {error}")];
            warnings.extend(outside.overtaken([draft.base(), &own]).unwrap_or_else(unchecked));
            Ok::<_, QueryError>(warnings)
        })
        .await
    }

    /// Discards the changes, and waits until their data is erased.
    pub(crate) async fn roll_back(&self) {
        let draft = Arc::clone(&self.draft);
        let _stopping = tokio::task::spawn_blocking(move || draft.roll_back()).await;
    }
}

/// Commits a draft, after removing the erased samples that it has. Returns its dropped data and its catalog, unless it has
/// changed nothing. Blocks.
fn commit_without_erased(
    draft: &Draft,
    eraser: &Eraser,
    warnings: &mut Vec<String>,
) -> Result<Option<(Garbage, Arc<Catalog>)>, QueryError> {
    let mut removals = 0..REMOVALS_MAX;
    loop {
        let own = latest_catalog(&eraser.database).catalog;
        match draft.commit_unless_erased() {
            Ok(garbage) => return Ok(garbage.map(|garbage| (garbage, own))),
            Err(CommitError::Erased(tables)) if removals.next().is_some() => {
                warnings.extend(eraser.remove_erased(&tables)?)
            }
            Err(error @ CommitError::Erased(_)) => {
                return Err(QueryError::invalid(format!("{error}; nothing was committed")));
            }
            Err(CommitError::Failed(error)) => return Err(error.into()),
            Err(conflict) => return Err(QueryError::conflict(format!("{conflict}; nothing was committed"))),
        }
    }
}
